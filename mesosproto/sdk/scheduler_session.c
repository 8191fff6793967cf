#include "sdk/scheduler_session.h"

#include "api/value.h"
#include "framework/calls.h"
#include "mesosproto/fields.h"

#define CALL(type) MESOS__SCHEDULER__CALL__TYPE__##type

enum phase {
	PHASE_UNSUBSCRIBED,
	PHASE_SUBSCRIBED,
	PHASE_TEARING_DOWN, /* subscribed, and TEARDOWN is on its way */
	PHASE_ENDED,
};

struct scheduler_session {
	struct scheduler_session_config cfg;
	struct scheduler_session_effects out;
	enum phase phase;
	bool aborted;
	/* Heap messages. `previous` returns if the master refuses an UPDATE_FRAMEWORK. */
	Mesos__Scheduler__Call__Subscribe *subscription, *previous;
	Mesos__FrameworkID *id;
	bool outdated;    /* the subscription has changed since it was last handed out */
	json_t *offers;   /* the set of the ids that the program has not answered */
	json_t *doubtful; /* the set of the tasks whose launch may have been lost */
};

static bool is_manual(const struct scheduler_session *s)
{
	return s->cfg.flags & PADDOCK_MANUAL;
}

static bool is_subscribed(const struct scheduler_session *s)
{
	return s->phase == PHASE_SUBSCRIBED || s->phase == PHASE_TEARING_DOWN;
}

static void end(struct scheduler_session *s)
{
	s->phase = PHASE_ENDED;
	json_object_clear(s->offers);
	s->out.connect(s->out.owner, false);
	s->out.tell(s->out.owner, PADDOCK_STOPPED, "");
}

/* ---- the subscription ------------------------------------------------------------------------ */

static const char *text_or(const char *text, const char *fallback)
{
	return (text != NULL && *text != '\0') || fallback == NULL ? text : fallback;
}

/* Stores a copy, completed by what the driver knows. `wanted` may point into the stored one. */
static void remember(struct scheduler_session *s, Mesos__Scheduler__Call__Subscribe wanted)
{
	Mesos__FrameworkInfo info = *wanted.framework_info;

	info.user = text_or(info.user, s->cfg.user);
	info.hostname = text_or(info.hostname, s->cfg.hostname);
	info.principal = text_or(info.principal, s->cfg.principal);
	if (s->id != NULL)
		info.id = s->id;
	else if (info.id != NULL && *info.id->value == '\0')
		info.id = NULL;
	wanted.framework_info = &info;
	Mesos__Scheduler__Call__Subscribe *copy = heap_message(&wanted);
	heap_message_free(s->subscription);
	s->subscription = copy;
}

static bool lists(const char *const *names, size_t count, const char *name)
{
	for (size_t i = 0; i < count; i++)
		if (strcmp(names[i], name) == 0)
			return true;
	return false;
}

/* Records that offers for these roles are suppressed or revived. No role means all roles. */
static void set_suppressed(struct scheduler_session *s, const char *const *roles, size_t count,
			   bool suppress)
{
	Mesos__Scheduler__Call__Subscribe next = *s->subscription;
	const Mesos__FrameworkInfo *info = next.framework_info;
	bool multi_role = field_capable(info, MESOS__FRAMEWORK_INFO__CAPABILITY__TYPE__MULTI_ROLE);
	const char *const *own = multi_role ? info->roles : &info->role;
	size_t own_count = multi_role ? info->n_roles : 1;

	next.suppressed_roles = pk_alloc((own_count + 1) * sizeof(*next.suppressed_roles));
	next.n_suppressed_roles = 0;
	for (size_t i = 0; i < own_count; i++) {
		bool named = count == 0 || lists(roles, count, own[i]);

		if (named ? suppress
			  : lists(s->subscription->suppressed_roles,
				  s->subscription->n_suppressed_roles, own[i]))
			next.suppressed_roles[next.n_suppressed_roles++] = own[i];
	}
	remember(s, next);
	free(next.suppressed_roles);
	s->outdated = true;
}

static void update_framework(struct scheduler_session *s,
			     const Mesos__Scheduler__Call__UpdateFramework *u)
{
	Mesos__Scheduler__Call__Subscribe next = MESOS__SCHEDULER__CALL__SUBSCRIBE__INIT;

	next.framework_info = u->framework_info;
	next.suppressed_roles = u->suppressed_roles;
	next.n_suppressed_roles = u->n_suppressed_roles;
	next.offer_constraints = u->offer_constraints;
	heap_message_free(s->previous);
	s->previous = heap_message(s->subscription);
	remember(s, next);
	s->outdated = true;
}

static void send_subscription_as_update(struct scheduler_session *s)
{
	Mesos__Scheduler__Call call = MESOS__SCHEDULER__CALL__INIT;
	Mesos__Scheduler__Call__UpdateFramework u = MESOS__SCHEDULER__CALL__UPDATE_FRAMEWORK__INIT;

	u.framework_info = s->subscription->framework_info;
	u.suppressed_roles = s->subscription->suppressed_roles;
	u.n_suppressed_roles = s->subscription->n_suppressed_roles;
	u.offer_constraints = s->subscription->offer_constraints;
	FIELD_SET(&call, type, CALL(UPDATE_FRAMEWORK));
	call.update_framework = &u;
	s->out.send(s->out.owner, &call);
}

Mesos__Scheduler__Call__Subscribe *scheduler_session_subscription(struct scheduler_session *s)
{
	s->outdated = false;
	return s->subscription;
}

/* ---- offers and launches --------------------------------------------------------------------- */

static void forget_offers(struct scheduler_session *s, Mesos__OfferID *const *ids, size_t count)
{
	for (size_t i = 0; i < count; i++)
		json_object_del(s->offers, ids[i]->value);
}

static void decline(struct scheduler_session *s, Mesos__OfferID **ids, size_t count,
		    Mesos__Filters *filters)
{
	Mesos__Scheduler__Call call = MESOS__SCHEDULER__CALL__INIT;
	Mesos__Scheduler__Call__Decline member = MESOS__SCHEDULER__CALL__DECLINE__INIT;

	member.offer_ids = ids;
	member.n_offer_ids = count;
	member.filters = filters;
	FIELD_SET(&call, type, CALL(DECLINE));
	call.decline = &member;
	if (count > 0)
		s->out.send(s->out.owner, &call);
}

static void decline_held_offers(struct scheduler_session *s)
{
	Mesos__OfferID id = MESOS__OFFER_ID__INIT, *ids = &id;
	json_t *member;

	json_object_foreach (s->offers, id.value, member)
		decline(s, &ids, 1, NULL);
	json_object_clear(s->offers);
}

typedef void launch_f(struct scheduler_session *s, const Mesos__TaskInfo *task, const void *arg);

static void each_launch(struct scheduler_session *s, const Mesos__Scheduler__Call__Accept *accept,
			launch_f *visit, const void *arg)
{
	for (size_t i = 0; i < accept->n_operations; i++) {
		const Mesos__Offer__Operation *op = accept->operations[i];
		const Mesos__TaskGroupInfo *group = op->launch_group != NULL
							    ? op->launch_group->task_group
							    : NULL;

		for (size_t k = 0; op->launch != NULL && k < op->launch->n_task_infos; k++)
			visit(s, op->launch->task_infos[k], arg);
		for (size_t k = 0; group != NULL && k < group->n_tasks; k++)
			visit(s, group->tasks[k], arg);
	}
}

struct loss {
	Mesos__TaskStatus__Reason reason;
	const char *message;
	double now_s;
};

static void report_lost(struct scheduler_session *s, const Mesos__TaskInfo *task, const void *arg)
{
	const struct loss *loss = arg;
	Mesos__Scheduler__Event e = MESOS__SCHEDULER__EVENT__INIT;
	Mesos__Scheduler__Event__Update update = MESOS__SCHEDULER__EVENT__UPDATE__INIT;
	Mesos__TaskStatus status = MESOS__TASK_STATUS__INIT;
	bool partition_aware = field_capable(
		s->subscription->framework_info,
		MESOS__FRAMEWORK_INFO__CAPABILITY__TYPE__PARTITION_AWARE);

	status.task_id = task->task_id;
	status.agent_id = task->agent_id;
	status.state = partition_aware ? TASK(DROPPED) : TASK(LOST);
	status.message = loss->message;
	FIELD_SET(&status, source, MESOS__TASK_STATUS__SOURCE__SOURCE_MASTER);
	FIELD_SET(&status, reason, loss->reason);
	FIELD_SET(&status, timestamp, loss->now_s);
	update.status = &status;
	FIELD_SET(&e, type, EVENT(UPDATE));
	e.update = &update;
	s->out.deliver(s->out.owner, &e, NULL);
}

static void doubt(struct scheduler_session *s, const Mesos__TaskInfo *task, const void *arg)
{
	pk_ignore(arg, "all doubts are alike");
	json_object_set_new_nocheck(s->doubtful, task->task_id->value,
				    json_string_nocheck(task->agent_id->value));
}

/* The master answers with the state of each task, or says that it does not know the task. */
static void reconcile_doubtful(struct scheduler_session *s)
{
	struct calls_task *tasks = pk_alloc((json_object_size(s->doubtful) + 1) * sizeof(*tasks));
	const char *task_id;
	json_t *agent_id;
	size_t count = 0;

	json_object_foreach (s->doubtful, task_id, agent_id)
		tasks[count++] = (struct calls_task){ task_id, json_string_value(agent_id) };
	if (count > 0)
		calls_reconcile(&(struct calls){ s->out.send, s->out.owner }, tasks, count);
	free(tasks);
	json_object_clear(s->doubtful);
}

/* ---- the program's side ---------------------------------------------------------------------- */

static void tell_failure(struct scheduler_session *s, const Mesos__Scheduler__Call *call,
			 const char *what, const char *reason)
{
	const char *type = message_enum_name(&mesos__scheduler__call__type__descriptor, call->type);
	char *text = pk_asprintf("%s %s: %s", type, what, reason);

	s->out.tell(s->out.owner, PADDOCK_CALL_FAILED, text);
	free(text);
}

/* Returns whether the call changes the subscription, so that it also counts without a master. */
static bool note_call(struct scheduler_session *s, const Mesos__Scheduler__Call *call)
{
	const Mesos__Scheduler__Call__Suppress *suppress = call->suppress;
	const Mesos__Scheduler__Call__Revive *revive = call->revive;

	if (call->type == CALL(SUPPRESS))
		set_suppressed(s, suppress != NULL ? suppress->roles : NULL,
			       suppress != NULL ? suppress->n_roles : 0, true);
	else if (call->type == CALL(REVIVE))
		set_suppressed(s, revive != NULL ? revive->roles : NULL,
			       revive != NULL ? revive->n_roles : 0, false);
	else if (call->type == CALL(UPDATE_FRAMEWORK))
		update_framework(s, call->update_framework);
	else
		return false;
	return true;
}

static void send_call(struct scheduler_session *s, const Mesos__Scheduler__Call *call)
{
	if (call->type == CALL(ACCEPT))
		forget_offers(s, call->accept->offer_ids, call->accept->n_offer_ids);
	else if (call->type == CALL(DECLINE))
		forget_offers(s, call->decline->offer_ids, call->decline->n_offer_ids);
	else if (call->type == CALL(TEARDOWN) && !is_manual(s))
		s->phase = PHASE_TEARING_DOWN;
	if (call->type == CALL(UPDATE_FRAMEWORK) && !is_manual(s))
		send_subscription_as_update(s);
	else
		s->out.send(s->out.owner, call);
}

void scheduler_session_call(struct scheduler_session *s, const Mesos__Scheduler__Call *call,
			    double now_s)
{
	const struct loss loss = { MESOS__TASK_STATUS__REASON__REASON_MASTER_DISCONNECTED,
				   "Master disconnected", now_s };

	if (s->phase == PHASE_ENDED || s->phase == PHASE_TEARING_DOWN)
		return;
	if (call->type == CALL(SUBSCRIBE)) {
		if (s->subscription != NULL) {
			tell_failure(s, call, "was dropped", "the driver already has one");
			return;
		}
		remember(s, *call->subscribe);
		s->out.connect(s->out.owner, true);
		return;
	}
	bool automatic = s->subscription != NULL && !is_manual(s);
	bool remembered = automatic && note_call(s, call);

	if (is_subscribed(s))
		send_call(s, call);
	else if (automatic && call->type == CALL(ACCEPT))
		each_launch(s, call->accept, report_lost, &loss);
	else if (!remembered && call->type != CALL(ACKNOWLEDGE)) /* the update comes again */
		tell_failure(s, call, "was dropped", "the framework is not subscribed");
}

void scheduler_session_abort(struct scheduler_session *s)
{
	Mesos__Scheduler__Call suppress = MESOS__SCHEDULER__CALL__INIT;

	FIELD_SET(&suppress, type, CALL(SUPPRESS));
	s->aborted = true;
	scheduler_session_call(s, &suppress, 0);
	decline_held_offers(s);
}

/* ---- the connection's side ------------------------------------------------------------------- */

static void on_subscribed(struct scheduler_session *s, const Mesos__Scheduler__Event__Subscribed *e)
{
	s->phase = PHASE_SUBSCRIBED;
	if (is_manual(s))
		return;
	heap_message_free(s->id);
	s->id = heap_message(e->framework_id);
	remember(s, *s->subscription);
	if (s->outdated)
		send_subscription_as_update(s);
	reconcile_doubtful(s);
}

struct delivery {
	struct scheduler_session *session;
	const Mesos__Scheduler__Event *event;
	bool done;
};

static void deliver_with(void *delivery, const Mesos__Scheduler__Call *acknowledgement)
{
	struct delivery *d = delivery;

	d->session->out.deliver(d->session->out.owner, d->event, acknowledgement);
	d->done = true;
}

static void deliver(struct scheduler_session *s, const Mesos__Scheduler__Event *e)
{
	struct delivery d = { s, e, false };

	if (e->type == EVENT(UPDATE) &&
	    !(s->cfg.flags & (PADDOCK_EXPLICIT_ACKNOWLEDGEMENTS | PADDOCK_MANUAL)))
		calls_acknowledge(&(struct calls){ deliver_with, &d }, e->update->status);
	if (!d.done)
		deliver_with(&d, NULL);
}

/* In manual mode the program sends a new SUBSCRIBE for each attempt. */
static void forget_subscription(struct scheduler_session *s)
{
	heap_message_free(s->subscription);
	s->subscription = NULL;
}

void scheduler_session_event(struct scheduler_session *s, const Mesos__Scheduler__Event *e)
{
	if (s->phase == PHASE_ENDED || s->subscription == NULL ||
	    (e->type == EVENT(HEARTBEAT) && !is_manual(s)))
		return;
	if (e->type == EVENT(SUBSCRIBED))
		on_subscribed(s, e->subscribed);
	if (e->type == EVENT(RESCIND))
		forget_offers(s, &e->rescind->offer_id, 1);
	for (size_t i = 0; e->type == EVENT(OFFERS) && is_subscribed(s) && i < e->offers->n_offers;
	     i++)
		value_set_add(s->offers, e->offers->offers[i]->id->value);
	if (s->aborted)
		decline_held_offers(s);
	/* The program has asked for the removal of which this ERROR tells. */
	if (e->type != EVENT(ERROR) || s->phase != PHASE_TEARING_DOWN)
		deliver(s, e);
	if (e->type == EVENT(ERROR) && !is_manual(s))
		end(s);
	else if (e->type == EVENT(ERROR) && !is_subscribed(s))
		scheduler_session_disconnected(s);
}

void scheduler_session_disconnected(struct scheduler_session *s)
{
	if (s->phase == PHASE_TEARING_DOWN)
		end(s);
	if (s->phase == PHASE_ENDED)
		return;
	s->phase = PHASE_UNSUBSCRIBED;
	json_object_clear(s->offers);
	if (is_manual(s))
		forget_subscription(s);
	s->out.tell(s->out.owner, PADDOCK_DISCONNECTED, "");
}

void scheduler_session_reconnecting(struct scheduler_session *s)
{
	if (is_manual(s))
		scheduler_session_disconnected(s);
}

void scheduler_session_refused(struct scheduler_session *s, const char *reason)
{
	Mesos__Scheduler__Event e = MESOS__SCHEDULER__EVENT__INIT;
	Mesos__Scheduler__Event__Error error = MESOS__SCHEDULER__EVENT__ERROR__INIT;

	if (s->phase == PHASE_ENDED)
		return;
	error.message = reason;
	FIELD_SET(&e, type, EVENT(ERROR));
	e.error = &error;
	deliver(s, &e);
	end(s);
}

void scheduler_session_call_failed(struct scheduler_session *s, const Mesos__Scheduler__Call *call,
				   bool in_doubt, const char *reason, double now_s)
{
	const struct loss loss = { MESOS__TASK_STATUS__REASON__REASON_TASK_INVALID, reason, now_s };

	if (s->phase == PHASE_ENDED)
		return;
	tell_failure(s, call, in_doubt ? "may have been lost" : "was refused", reason);
	if (is_manual(s))
		return;
	if (call->type == CALL(TEARDOWN) && s->phase == PHASE_TEARING_DOWN)
		s->phase = PHASE_SUBSCRIBED;
	if (call->type == CALL(UPDATE_FRAMEWORK) && s->previous != NULL)
		remember(s, *s->previous);
	if (call->type != CALL(ACCEPT))
		return;
	each_launch(s, call->accept, in_doubt ? doubt : report_lost, &loss);
	if (is_subscribed(s)) {
		decline(s, call->accept->offer_ids, call->accept->n_offer_ids,
			call->accept->filters);
		reconcile_doubtful(s);
	}
}

/* ---- life ------------------------------------------------------------------------------------ */

void scheduler_session_check(const struct scheduler_session *s)
{
	PK_ASSERT(!is_subscribed(s) || s->subscription != NULL);
	PK_ASSERT(is_subscribed(s) || json_object_size(s->offers) == 0);
	PK_ASSERT(!s->aborted || json_object_size(s->offers) == 0);
	PK_ASSERT(s->id == NULL || message_equal(s->id, s->subscription->framework_info->id));
}

struct scheduler_session *scheduler_session_new(const struct scheduler_session_config *cfg,
						const struct scheduler_session_effects *out)
{
	struct scheduler_session *s = pk_alloc(sizeof(*s));

	*s = (struct scheduler_session){
		.cfg = *cfg, .out = *out, .offers = json_object(), .doubtful = json_object()
	};
	return s;
}

void scheduler_session_free(struct scheduler_session *s)
{
	if (s == NULL)
		return;
	heap_message_free(s->subscription);
	heap_message_free(s->previous);
	heap_message_free(s->id);
	json_decref(s->offers);
	json_decref(s->doubtful);
	free(s);
}
