/* v0 scheduler drivers: their messages become v1 calls, and v1 events become their messages. */
#include "master/master_impl.h"

static struct framework *sender(struct master *m, const char *from, const Mesos__FrameworkID *id)
{
	struct framework *f = framework_find(m, id->value);

	if (f == NULL || f->removed || f->pid == NULL || strcmp(f->pid, from) != 0) {
		COUNT(m, DROPPED);
		return NULL;
	}
	if (!f->connected) { /* our link broke, and it has not noticed */
		driver_error(m, from, "Framework disconnected");
		return NULL;
	}
	return f;
}

static void on_call(struct master *m, const char *from, void *message)
{
	const Mesos__Scheduler__Call *c = message;
	const char *fault = call_fault(m, c);
	struct framework *f = fault == NULL ? sender(m, from, c->framework_id) : NULL;
	struct pk_err err = PK_ERR_INIT;

	if (f != NULL && call_dispatch(m, f, c, &err) >= 400)
		fault = err.text;
	if (fault != NULL)
		master_notef(m, PK_LOG_WARN, "framework.call", "pid=%s error=\"%s\"", from, fault);
}

/* Only SUBSCRIBE differs from v1; the bodies of other calls are unknown fields of CallV0. */
static void on_call_v0(struct master *m, const char *from, void *message)
{
	const Mesos__Scheduler__CallV0 *old = message;
	struct pk_buf bytes = PK_BUF_INIT;

	if (old->type == CALL(SUBSCRIBE) && old->subscribe != NULL) {
		Mesos__Scheduler__Call__Subscribe *s = NEW(m, scheduler__call__subscribe);

		s->framework_info = old->subscribe->framework_info;
		s->suppressed_roles = old->subscribe->suppressed_roles;
		s->n_suppressed_roles = old->subscribe->n_suppressed_roles;
		s->offer_constraints = old->subscribe->offer_constraints;
		driver_subscribe(m, from, s, old->subscribe->force);
		return;
	}
	message_encode(old, &bytes);
	void *call = message_decode(&mesos__scheduler__call__descriptor, pk_buf_bytes(&bytes),
				    &m->input, NULL);
	if (call != NULL)
		on_call(m, from, call);
	else
		COUNT(m, DROPPED);
	pk_buf_release(&bytes);
}

static void subscribe(struct master *m, const char *from, Mesos__FrameworkInfo *info, bool force)
{
	Mesos__Scheduler__Call__Subscribe *s = NEW(m, scheduler__call__subscribe);

	s->framework_info = info;
	driver_subscribe(m, from, s, force);
}

static void on_register(struct master *m, const char *from, void *message)
{
	const Mesos__Internal__RegisterFrameworkMessage *r = message;

	subscribe(m, from, r->framework, false);
}

static void on_reregister(struct master *m, const char *from, void *message)
{
	const Mesos__Internal__ReregisterFrameworkMessage *r = message;

	subscribe(m, from, r->framework, r->failover);
}

static void on_deactivate(struct master *m, const char *from, void *message)
{
	const Mesos__Internal__DeactivateFrameworkMessage *d = message;
	struct framework *f = sender(m, from, d->framework_id);

	COUNT(m, DEACTIVATE_FRAMEWORK);
	if (f == NULL)
		return;
	framework_activate(m, f, false);
	watch_framework_updated(m, f);
}

static Mesos__Scheduler__Call *call_new(struct master *m, Mesos__Scheduler__Call__Type type,
					Mesos__FrameworkID *id)
{
	Mesos__Scheduler__Call *c = NEW(m, scheduler__call);

	SET(c, type, type);
	c->framework_id = id;
	return c;
}

static void on_unregister(struct master *m, const char *from, void *message)
{
	const Mesos__Internal__UnregisterFrameworkMessage *u = message;

	on_call(m, from, call_new(m, CALL(TEARDOWN), u->framework_id));
}

static void on_request(struct master *m, const char *from, void *message)
{
	const Mesos__Internal__ResourceRequestMessage *r = message;
	Mesos__Scheduler__Call *c = call_new(m, CALL(REQUEST), r->framework_id);

	c->request = NEW(m, scheduler__call__request);
	c->request->requests = r->requests;
	c->request->n_requests = r->n_requests;
	on_call(m, from, c);
}

static void on_launch(struct master *m, const char *from, void *message)
{
	const Mesos__Internal__LaunchTasksMessage *l = message;
	Mesos__Scheduler__Call *c = call_new(m, CALL(ACCEPT), l->framework_id);
	Mesos__Offer__Operation *op = NEW(m, offer__operation);

	SET(op, type, OPERATION(LAUNCH));
	op->launch = NEW(m, offer__operation__launch);
	op->launch->task_infos = l->tasks;
	op->launch->n_task_infos = l->n_tasks;
	c->accept = NEW(m, scheduler__call__accept);
	c->accept->offer_ids = l->offer_ids;
	c->accept->n_offer_ids = l->n_offer_ids;
	c->accept->filters = l->filters;
	c->accept->operations = &op;
	c->accept->n_operations = l->n_tasks > 0;
	on_call(m, from, c);
}

static void on_revive(struct master *m, const char *from, void *message)
{
	const Mesos__Internal__ReviveOffersMessage *r = message;
	Mesos__Scheduler__Call *c = call_new(m, CALL(REVIVE), r->framework_id);

	c->revive = NEW(m, scheduler__call__revive);
	c->revive->roles = r->roles;
	c->revive->n_roles = r->n_roles;
	on_call(m, from, c);
}

static void on_kill(struct master *m, const char *from, void *message)
{
	const Mesos__Internal__KillTaskMessage *k = message;
	Mesos__Scheduler__Call *c = call_new(m, CALL(KILL), k->framework_id);

	c->kill = NEW(m, scheduler__call__kill);
	c->kill->task_id = k->task_id;
	c->kill->kill_policy = k->kill_policy;
	on_call(m, from, c);
}

static void on_acknowledge(struct master *m, const char *from, void *message)
{
	const Mesos__Internal__StatusUpdateAcknowledgementMessage *a = message;
	Mesos__Scheduler__Call *c = call_new(m, CALL(ACKNOWLEDGE), a->framework_id);

	c->acknowledge = NEW(m, scheduler__call__acknowledge);
	c->acknowledge->agent_id = a->slave_id;
	c->acknowledge->task_id = a->task_id;
	c->acknowledge->uuid = a->uuid;
	on_call(m, from, c);
}

static void on_message(struct master *m, const char *from, void *message)
{
	const Mesos__Internal__FrameworkToExecutorMessage *x = message;
	Mesos__Scheduler__Call *c = call_new(m, CALL(MESSAGE), x->framework_id);

	c->message = NEW(m, scheduler__call__message);
	c->message->agent_id = x->slave_id;
	c->message->executor_id = x->executor_id;
	c->message->data = x->data;
	on_call(m, from, c);
}

static void on_reconcile(struct master *m, const char *from, void *message)
{
	const Mesos__Internal__ReconcileTasksMessage *r = message;
	Mesos__Scheduler__Call *c = call_new(m, CALL(RECONCILE), r->framework_id);

	c->reconcile = NEW(m, scheduler__call__reconcile);
	c->reconcile->tasks = pk_arena_alloc(&m->scratch, r->n_statuses * sizeof(void *));
	for (size_t i = 0; i < r->n_statuses; i++) {
		Mesos__Scheduler__Call__Reconcile__Task *t = NEW(m,
								 scheduler__call__reconcile__task);

		t->task_id = r->statuses[i]->task_id;
		t->agent_id = r->statuses[i]->agent_id;
		c->reconcile->tasks[c->reconcile->n_tasks++] = t;
	}
	on_call(m, from, c);
}

const struct message_route driver_routes[] = {
	{ &mesos__scheduler__call_v0__descriptor, on_call_v0 },
	{ &mesos__internal__register_framework_message__descriptor, on_register },
	{ &mesos__internal__reregister_framework_message__descriptor, on_reregister },
	{ &mesos__internal__unregister_framework_message__descriptor, on_unregister },
	{ &mesos__internal__deactivate_framework_message__descriptor, on_deactivate },
	{ &mesos__internal__resource_request_message__descriptor, on_request },
	{ &mesos__internal__launch_tasks_message__descriptor, on_launch },
	{ &mesos__internal__revive_offers_message__descriptor, on_revive },
	{ &mesos__internal__kill_task_message__descriptor, on_kill },
	{ &mesos__internal__status_update_acknowledgement_message__descriptor, on_acknowledge },
	{ &mesos__internal__framework_to_executor_message__descriptor, on_message },
	{ &mesos__internal__reconcile_tasks_message__descriptor, on_reconcile },
	{ NULL, NULL },
};

/* ---- events ---------------------------------------------------------------------------------- */

static const char *agent_pid(const struct master *m, const Mesos__AgentID *id)
{
	const struct agent *g = id != NULL ? agent_find(m, id->value) : NULL;

	return g != NULL ? g->pid : NOBODY_PID;
}

static void *offers_message(struct master *m, const Mesos__Scheduler__Event__Offers *e)
{
	Mesos__Internal__ResourceOffersMessage *out = NEW(m, internal__resource_offers_message);

	out->offers = e->offers;
	out->n_offers = out->n_pids = e->n_offers;
	out->pids = pk_arena_alloc(&m->scratch, e->n_offers * sizeof(*out->pids));
	for (size_t i = 0; i < e->n_offers; i++)
		out->pids[i] = agent_pid(m, e->offers[i]->agent_id);
	return out;
}

/* Drivers acknowledge an update that names its agent's pid. */
static void *update_message(struct master *m, Mesos__FrameworkID *id, Mesos__TaskStatus *s)
{
	Mesos__Internal__StatusUpdateMessage *out = NEW(m, internal__status_update_message);

	out->pid = s->has_uuid ? agent_pid(m, s->agent_id) : NOBODY_PID;
	out->update = NEW(m, internal__status_update);
	out->update->framework_id = id;
	out->update->executor_id = s->executor_id;
	out->update->slave_id = s->agent_id;
	out->update->status = s;
	out->update->timestamp = s->timestamp;
	out->update->has_uuid = s->has_uuid;
	out->update->uuid = s->uuid;
	return out;
}

static void *failure_message(struct master *m, Mesos__FrameworkID *id,
			     const Mesos__Scheduler__Event__Failure *e)
{
	if (e->executor_id == NULL) {
		Mesos__Internal__LostSlaveMessage *lost = NEW(m, internal__lost_slave_message);

		lost->slave_id = e->agent_id;
		return lost;
	}
	Mesos__Internal__ExitedExecutorMessage *out = NEW(m, internal__exited_executor_message);
	out->slave_id = e->agent_id;
	out->framework_id = id;
	out->executor_id = e->executor_id;
	out->status = e->status;
	return out;
}

static void *executor_message(struct master *m, Mesos__FrameworkID *id,
			      const Mesos__Scheduler__Event__Message *e)
{
	Mesos__Internal__ExecutorToFrameworkMessage *out = NEW(
		m, internal__executor_to_framework_message);

	out->slave_id = e->agent_id;
	out->framework_id = id;
	out->executor_id = e->executor_id;
	out->data = e->data;
	return out;
}

static void *rescind_message(struct master *m, Mesos__OfferID *id)
{
	Mesos__Internal__RescindResourceOfferMessage *out = NEW(
		m, internal__rescind_resource_offer_message);

	out->offer_id = id;
	return out;
}

void driver_send(struct master *m, const struct framework *f, const Mesos__Scheduler__Event *e)
{
	const void *message = NULL;

	if (e->offers != NULL)
		message = offers_message(m, e->offers);
	else if (e->rescind != NULL)
		message = rescind_message(m, e->rescind->offer_id);
	else if (e->update != NULL)
		message = update_message(m, f->info->id, e->update->status);
	else if (e->failure != NULL)
		message = failure_message(m, f->info->id, e->failure);
	else if (e->message != NULL)
		message = executor_message(m, f->info->id, e->message);
	if (message != NULL)
		m->out.send(m->out.owner, f->pid, "master", message);
}

void driver_error(struct master *m, const char *pid, const char *why)
{
	Mesos__Internal__FrameworkErrorMessage *error = NEW(m, internal__framework_error_message);

	error->message = why;
	m->out.send(m->out.owner, pid, "master", &error->base);
}
