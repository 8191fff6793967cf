/* SUBSCRIBE, by a stream or a v0 driver, and UPDATE_FRAMEWORK. */
#include "master/master_impl.h"
#include "master/rights.h"

#include <stdio.h>

#include "mesosproto/fields.h"

#define HEARTBEAT_S 15

/* The settings that a framework asks for when it subscribes or updates itself. */
struct proposal {
	Mesos__FrameworkInfo *info; /* a copy */
	struct role_list suppressed;
	const Mesos__Scheduler__OfferConstraints *offer_constraints;
	const char *star_role;           /* the role that it gets in place of "*", or NULL */
	struct constraints *constraints; /* made by proposal_fault, taken by proposal_apply */
	bool forbidden;                  /* the fault is one of authorisation */
};

static const char *or_empty(const char *text)
{
	return text != NULL ? text : "";
}

/* Drivers send an empty id for "none". */
static const char *id_text(const Mesos__FrameworkID *id)
{
	return id != NULL ? id->value : "";
}

static const char *roles_fault(struct master *m, struct proposal *p)
{
	struct role_list roles = framework_info_roles(p->info);
	const Mesos__Scheduler__OfferConstraints *c = p->offer_constraints;

	for (size_t i = 0; i < p->suppressed.count; i++)
		if (!texts_contain(roles.all, roles.count, p->suppressed.all[i]))
			return scratch_printf(
				m, "Suppressed role '%.100s' is not contained in the list of roles",
				p->suppressed.all[i]);
	for (size_t i = 0; c != NULL && i < c->n_role_constraints; i++)
		if (!texts_contain(roles.all, roles.count, or_empty(c->role_constraints[i]->key)))
			return "Offer constraints name a role that is not contained in the list of "
			       "roles";
	for (size_t i = 0; i < roles.count; i++) {
		if (!role_is_allowed(m, roles.all[i]))
			return scratch_printf(m, "Role '%s' is not present in the master's --roles",
					      roles.all[i]);
		p->forbidden = !master_allows(m, "register_frameworks", p->info->principal,
					      roles.all[i]);
		if (p->forbidden)
			return scratch_printf(m, "Not authorized to use role '%s'", roles.all[i]);
	}
	return NULL;
}

static const char *role_meant(const struct proposal *p, const char *name)
{
	return name != NULL && strcmp(name, "*") == 0 ? p->star_role : name;
}

/* Puts p->star_role in the place of "*" in suppressed roles, offer filters and offer constraints. */
static void rename_star(struct master *m, struct proposal *p)
{
	const char **suppressed = pk_arena_alloc(&m->scratch,
						 p->suppressed.count * sizeof(*suppressed));

	for (size_t i = 0; i < p->suppressed.count; i++)
		suppressed[i] = role_meant(p, p->suppressed.all[i]);
	p->suppressed.all = suppressed;
	p->info = message_copy(p->info, &m->scratch);
	for (size_t i = 0; i < p->info->n_offer_filters; i++)
		p->info->offer_filters[i]->key = role_meant(p, p->info->offer_filters[i]->key);
	if (p->offer_constraints == NULL)
		return;
	Mesos__Scheduler__OfferConstraints *c = message_copy(p->offer_constraints, &m->scratch);

	for (size_t i = 0; i < c->n_role_constraints; i++)
		c->role_constraints[i]->key = role_meant(p, c->role_constraints[i]->key);
	p->offer_constraints = c;
}

/* Finds out whether rights_framework_fault has replaced "*" among the roles that were `asked` for. */
static const char *star_fault(struct master *m, struct proposal *p, struct role_list asked)
{
	struct role_list given = framework_info_roles(p->info);

	for (size_t i = 0; i < asked.count; i++)
		if (strcmp(asked.all[i], given.all[i]) != 0)
			p->star_role = given.all[i];
	if (p->star_role == NULL)
		return NULL;
	if (texts_contain(asked.all, asked.count, p->star_role))
		return scratch_printf(m,
				      "The role '*' stands for the group's role '%.100s': name "
				      "only one of the two",
				      p->star_role);
	rename_star(m, p);
	return framework_info_fault(m, p->info);
}

/* Returns why the proposal is refused, or NULL. `known` is the framework with that id, or NULL. */
static const char *proposal_fault(struct master *m, struct proposal *p,
				  const struct framework *known)
{
	const Mesos__FrameworkInfo asked = *p->info;
	const char *fault = framework_info_fault(m, p->info);

	if (fault != NULL)
		return fault;
	if (known != NULL && known->removed)
		return "Framework has been removed";
	fault = known != NULL && !rights_may_drive(m, known)
			? RIGHTS_NOT_YOUR_FRAMEWORK
			: rights_framework_fault(m, p->info, known);
	p->forbidden = fault != NULL;
	if (fault == NULL)
		fault = star_fault(m, p, framework_info_roles(&asked));
	if (fault != NULL)
		return fault;
	if (known != NULL && !rights_may_adopt(m, known) &&
	    strcmp(or_empty(known->info->principal), or_empty(p->info->principal)) != 0)
		return "Changing framework's principal is not allowed";
	if (m->cfg.refuse_root && strcmp(p->info->user, "root") == 0)
		return "User 'root' is not allowed to run frameworks without --root_submissions "
		       "set";
	fault = roles_fault(m, p);
	return fault != NULL ? fault : constraints_new(m, p->offer_constraints, &p->constraints);
}

/* To the framework, a role with another name is another role, so the offers of that role end. */
static void set_star_role(struct master *m, struct framework *f, const struct framework_role *role)
{
	TAILQ_FOREACH_SAFE (o, &f->offers, of_framework)
		if ((o->role == f->star_role) != (o->role == role))
			offer_rescind(m, o);
	f->star_role = role;
}

static void proposal_apply(struct master *m, struct framework *f, const struct proposal *p)
{
	constraints_free(f->constraints);
	f->constraints = p->constraints;
	framework_set_info(m, f, p->info, p->suppressed);
	set_star_role(m, f, p->star_role != NULL ? framework_role(m, f, p->star_role) : NULL);
	framework_save(m, f);
	framework_tell_agents(m, f);
}

/* A framework that names no principal gets the principal that it authenticated as. */
static struct proposal proposal_of(struct master *m, const Mesos__Scheduler__Call__Subscribe *s,
				   const char *principal)
{
	Mesos__FrameworkInfo *info = NEW(m, framework_info);

	*info = *s->framework_info;
	if (info->principal == NULL)
		info->principal = principal;
	return (struct proposal){ .info = info,
				  .suppressed = { s->suppressed_roles, s->n_suppressed_roles },
				  .offer_constraints = s->offer_constraints };
}

static const char *login_fault(struct master *m, const struct proposal *p, const char *principal)
{
	if (principal == NULL || strcmp(principal, p->info->principal) == 0)
		return NULL;
	return scratch_printf(m,
			      "Authenticated principal '%.100s' does not match principal '%.100s' "
			      "set in `FrameworkInfo`",
			      principal, p->info->principal);
}

/* Sends a final error to the stream or, if `stream` is NULL, to the driver at `pid`. */
static void dismiss(struct master *m, void *stream, const char *pid, const char *why)
{
	Mesos__Scheduler__Event *e = NEW(m, scheduler__event);

	if (stream == NULL) {
		driver_error(m, pid, why);
		return;
	}
	SET(e, type, EVENT(ERROR));
	e->error = NEW(m, scheduler__event__error);
	e->error->message = why;
	m->out.event(m->out.owner, stream, e);
	m->out.end_stream(m->out.owner, stream);
}

static bool is_driver_at(const struct framework *f, const char *pid)
{
	return pid != NULL && f->pid != NULL && strcmp(f->pid, pid) == 0;
}

static struct framework *framework_create(struct master *m, const Mesos__FrameworkInfo *info)
{
	const char *id = id_text(info->id);

	while (*id == 0 || framework_find(m, id) != NULL)
		id = scratch_printf(m, "%s-%04u", m->cfg.id, m->next_framework++);
	return framework_new(m, id, info);
}

/* Connects the stream or driver to the framework, in place of any earlier connection. */
static struct framework *attach(struct master *m, struct framework *known, const struct proposal *p,
				void *stream, const char *pid)
{
	struct framework *f = known != NULL ? known : framework_create(m, p->info);

	if (f->connected && is_driver_at(f, pid))
		framework_activate(m, f, false); /* it hears that its offers are rescinded */
	else if (f->connected)
		dismiss(m, f->stream, f->pid, "Framework failed over");
	framework_disconnect(m, f);
	free(f->pid);
	f->pid = pid != NULL ? pk_strdup(pid) : NULL;
	f->stream = stream;
	f->connection = ++m->next_connection;
	f->connected = true;
	f->recovered = false;
	*(f->registered_s == 0 ? &f->registered_s : &f->reregistered_s) = master_wall_s(m);
	f->counts.calls[CALL(SUBSCRIBE)]++;
	f->counts.events[EVENT(SUBSCRIBED)]++;
	proposal_apply(m, f, p);
	framework_activate(m, f, true);
	master_notef(m, PK_LOG_INFO, "framework.subscribe", "id=%s name=\"%s\"", f->id,
		     f->info->name);
	if (known != NULL)
		watch_framework_updated(m, f);
	else
		watch_framework_added(m, f);
	return f;
}

static struct framework *look_up(struct master *m, const struct proposal *p)
{
	const char *id = id_text(p->info->id);

	m->counts.counters[*id == 0 ? COUNT_REGISTER_FRAMEWORK : COUNT_REREGISTER_FRAMEWORK]++;
	return *id == 0 ? NULL : framework_find(m, id);
}

void framework_lost(struct master *m, struct framework *f)
{
	master_notef(m, PK_LOG_INFO, "framework.disconnect", "id=%s failover_timeout_s=%.0f", f->id,
		     f->info->failover_timeout);
	m->counts.framework_disconnections++;
	framework_disconnect(m, f);
	watch_framework_updated(m, f);
}

/* ---- by a stream ----------------------------------------------------------------------------- */

static void make_stream_id(struct master *m, char *text)
{
	uint8_t uuid[UUID_BYTES];

	master_uuid(m, uuid);
	pk_uuid_text(uuid, text);
}

static void send_subscribed(struct master *m, struct framework *f)
{
	Mesos__Scheduler__Event *e = NEW(m, scheduler__event);

	SET(e, type, EVENT(SUBSCRIBED));
	e->subscribed = NEW(m, scheduler__event__subscribed);
	e->subscribed->framework_id = f->info->id;
	e->subscribed->master_info = m->info;
	SET(e->subscribed, heartbeat_interval_seconds, HEARTBEAT_S);
	m->out.event(m->out.owner, f->stream, e);
}

unsigned master_subscribe(struct master *m, const Mesos__Scheduler__Call *call,
			  const char *principal, void *stream, char stream_id[37],
			  struct pk_err *err)
{
	static const char invalid[] = "Failed to validate scheduler::Call";

	pk_arena_reset(&m->scratch);
	if (call->subscribe == NULL)
		return master_refuse(err, 400, "%s: Expecting 'subscribe' to be present", invalid);
	struct proposal p = proposal_of(m, call->subscribe, principal);
	const char *fault = login_fault(m, &p, principal);
	if (strcmp(id_text(call->framework_id), id_text(p.info->id)) != 0)
		fault = "'framework_id' differs from 'subscribe.framework_info.id'";
	if (fault != NULL)
		return master_refuse(err, 400, "%s: %s", invalid, fault);
	make_stream_id(m, stream_id);
	struct framework *f = look_up(m, &p);
	fault = proposal_fault(m, &p, f);
	if (fault != NULL && p.forbidden && m->caller != NULL)
		return master_refuse(err, 403, "%s", fault);
	if (fault != NULL) {
		dismiss(m, stream, NULL, fault);
		return 0;
	}
	f = attach(m, f, &p, stream, NULL);
	memcpy(f->stream_id, stream_id, sizeof(f->stream_id));
	send_subscribed(m, f);
	operations_retry(m, f, true);
	return 0;
}

void master_stream_closed(struct master *m, void *stream)
{
	for (struct framework *f = m->frameworks; f != NULL; f = f->hh.next) {
		if (f->stream == stream) {
			framework_lost(m, f);
			return;
		}
	}
}

/* ---- by a driver ----------------------------------------------------------------------------- */

static void send_registered(struct master *m, const struct framework *f, bool again)
{
	Mesos__Internal__FrameworkRegisteredMessage *first = NEW(
		m, internal__framework_registered_message);
	Mesos__Internal__FrameworkReregisteredMessage *later = NEW(
		m, internal__framework_reregistered_message);

	first->framework_id = later->framework_id = f->info->id;
	first->master_info = later->master_info = m->info;
	m->out.send(m->out.owner, f->pid, "master", again ? &later->base : &first->base);
}

/* A driver repeats its first registration until it hears the answer. */
static bool answer_repetition(struct master *m, const char *pid)
{
	for (const struct framework *f = m->frameworks; f != NULL; f = f->hh.next) {
		if (f->connected && is_driver_at(f, pid)) {
			send_registered(m, f, false);
			return true;
		}
	}
	return false;
}

void driver_subscribe(struct master *m, const char *pid, const Mesos__Scheduler__Call__Subscribe *s,
		      bool force)
{
	const char *principal = master_principal(m, pid);
	struct proposal p = proposal_of(m, s, principal);
	struct framework *f = look_up(m, &p);
	const char *fault = login_fault(m, &p, principal);
	bool again = f != NULL && !f->recovered && !force;

	if (m->cfg.authenticate_frameworks && principal == NULL)
		fault = scratch_printf(m, "Framework at %s is not authenticated", pid);
	if (fault == NULL && *id_text(p.info->id) == 0 && answer_repetition(m, pid))
		return;
	if (fault == NULL && again && !f->removed && !is_driver_at(f, pid))
		fault = "Framework failed over";
	if (fault == NULL)
		fault = proposal_fault(m, &p, f);
	if (fault != NULL)
		dismiss(m, NULL, pid, fault);
	else
		send_registered(m, attach(m, f, &p, NULL, pid), again);
}

/* ---- UPDATE_FRAMEWORK ------------------------------------------------------------------------ */

unsigned framework_update(struct master *m, struct framework *f,
			  const Mesos__Scheduler__Call__UpdateFramework *u, struct pk_err *err)
{
	struct proposal p = { .info = NEW(m, framework_info),
			      .suppressed = { u->suppressed_roles, u->n_suppressed_roles },
			      .offer_constraints = u->offer_constraints };
	const char *fault;

	*p.info = *u->framework_info;
	if (m->caller != NULL && p.info->principal == NULL) /* as at its subscription */
		p.info->principal = f->info->principal;
	if (strcmp(f->info->user, p.info->user) != 0)
		fault = scratch_printf(m,
				       "Updating 'FrameworkInfo.user' is unsupported; attempted to "
				       "update from '%.100s' to '%.100s'",
				       f->info->user, p.info->user);
	else if (f->info->checkpoint != p.info->checkpoint)
		fault = "Updating 'FrameworkInfo.checkpoint' is unsupported";
	else
		fault = proposal_fault(m, &p, f);
	if (fault != NULL)
		return master_refuse(err, p.forbidden ? 403 : 400,
				     "FrameworkInfo update is not valid: %s", fault);
	proposal_apply(m, f, &p);
	watch_framework_updated(m, f);
	allocator_ask(m->allocator, NULL);
	return 200;
}
