/* libprocess messages: routing by name, and the small ones of agents. */
#include "master/master_impl.h"

#include "mesosproto/libprocess.h"

/* The registered agent at that address, unless the message names another. */
static struct agent *sender(const struct master *m, const char *from, const Mesos__AgentID *id)
{
	struct agent *g = agent_at(m, from);

	if (g == NULL || g->state != AGENT_REGISTERED)
		return NULL;
	return id == NULL || strcmp(id->value, g->id) == 0 ? g : NULL;
}

static void on_status_update(struct master *m, const char *from, void *message)
{
	const Mesos__Internal__StatusUpdateMessage *s = message;
	struct agent *g = sender(m, from, s->update->slave_id);

	COUNT(m, STATUS_UPDATE);
	if (g != NULL)
		task_updated(m, g, s->update);
	else
		COUNT(m, INVALID_STATUS_UPDATES);
}

static void on_operation_update(struct master *m, const char *from, void *message)
{
	const Mesos__Internal__UpdateOperationStatusMessage *u = message;
	struct agent *g = sender(m, from, u->slave_id);

	COUNT(m, OPERATION_UPDATE);
	if (g != NULL && u->operation_uuid != NULL && u->status->uuid != NULL)
		operation_reported(m, g, u);
	else
		COUNT(m, INVALID_OPERATION_UPDATES);
}

static void on_executor_exited(struct master *m, const char *from, void *message)
{
	const Mesos__Internal__ExitedExecutorMessage *exited = message;
	struct agent *g = sender(m, from, exited->slave_id);
	struct framework *f = framework_find(m, exited->framework_id->value);
	struct executor *x = g != NULL ? executor_find(g, f, exited->executor_id->value) : NULL;
	Mesos__Scheduler__Event *e = NEW(m, scheduler__event);

	COUNT(m, EXITED_EXECUTOR);
	if (x == NULL)
		return;
	executor_remove(m, x);
	e->failure = NEW(m, scheduler__event__failure);
	e->failure->agent_id = exited->slave_id;
	e->failure->executor_id = exited->executor_id;
	SET(e->failure, status, exited->status);
	framework_send(m, f, EVENT(FAILURE), e);
}

static void on_executor_message(struct master *m, const char *from, void *message)
{
	const Mesos__Internal__ExecutorToFrameworkMessage *x = message;
	struct framework *f = framework_find(m, x->framework_id->value);
	Mesos__Scheduler__Event *e = NEW(m, scheduler__event);

	COUNT(m, EXECUTOR_TO_FRAMEWORK);
	if (f == NULL || !f->connected || sender(m, from, x->slave_id) == NULL) {
		COUNT(m, INVALID_EXECUTOR_TO_FRAMEWORK);
		return;
	}
	COUNT(m, VALID_EXECUTOR_TO_FRAMEWORK);
	e->message = NEW(m, scheduler__event__message);
	e->message->agent_id = x->slave_id;
	e->message->executor_id = x->executor_id;
	e->message->data = x->data;
	framework_send(m, f, EVENT(MESSAGE), e);
}

static void on_unregister(struct master *m, const char *from, void *message)
{
	const Mesos__Internal__UnregisterSlaveMessage *u = message;
	struct agent *g = sender(m, from, u->slave_id);

	COUNT(m, UNREGISTER_AGENT);
	if (g == NULL)
		return;
	COUNT(m, AGENT_REMOVALS_UNREGISTERED);
	agent_remove(m, g, "the agent unregistered");
}

/* Mesos sends this message only to agents. Ours send it back when their machine shuts down. */
static void on_halting(struct master *m, const char *from, void *message)
{
	struct agent *g = sender(m, from, NULL);

	pk_ignore(message, "the agent decides how its tasks end");
	if (g == NULL || g->halting)
		return;
	master_notef(m, PK_LOG_INFO, "agent.halt", "id=%s host=%s", g->id, g->info->hostname);
	g->halting = true;
	agent_refresh(m, g);
	agent_rescind(m, g);
}

static void on_agent_update(struct master *m, const char *from, void *message)
{
	const Mesos__Internal__UpdateSlaveMessage *u = message;
	struct agent *g = sender(m, from, u->slave_id);
	struct resources estimate = { 0 };

	COUNT(m, UPDATE_AGENT);
	if (g == NULL ||
	    (u->has_update_oversubscribed_resources && !u->update_oversubscribed_resources))
		return;
	if (resources_add_messages(&estimate, m->kinds, u->oversubscribed_resources,
				   u->n_oversubscribed_resources, NULL) == 0)
		agent_take_estimate(m, g, &estimate);
	else
		COUNT(m, DROPPED);
	resources_release(&estimate);
}

static const struct message_route agent_routes[] = {
	{ &mesos__internal__status_update_message__descriptor, on_status_update },
	{ &mesos__internal__pong_slave_message__descriptor, agent_on_pong },
	{ &mesos__internal__register_slave_message__descriptor, agent_on_register },
	{ &mesos__internal__reregister_slave_message__descriptor, agent_on_reregister },
	{ &mesos__internal__unregister_slave_message__descriptor, on_unregister },
	{ &mesos__internal__drain_slave_message__descriptor, on_halting },
	{ &mesos__internal__update_slave_message__descriptor, on_agent_update },
	{ &mesos__internal__update_operation_status_message__descriptor, on_operation_update },
	{ &mesos__internal__exited_executor_message__descriptor, on_executor_exited },
	{ &mesos__internal__executor_to_framework_message__descriptor, on_executor_message },
	{ NULL, NULL },
};

static const struct message_route *route_of(const char *name)
{
	static const struct message_route *const tables[] = { agent_routes, driver_routes };

	if (strcmp(name, mesos__scheduler__call__descriptor.name) == 0)
		name = mesos__scheduler__call_v0__descriptor.name;
	for (size_t i = 0; i < PK_COUNT(tables); i++)
		for (const struct message_route *r = tables[i]; r->kind != NULL; r++)
			if (strcmp(r->kind->name, name) == 0)
				return r;
	return NULL;
}

bool master_is_agent_message(const char *name)
{
	for (const struct message_route *r = agent_routes; r->kind != NULL; r++)
		if (strcmp(r->kind->name, name) == 0)
			return true;
	return false;
}

int master_message(struct master *m, const char *from, const char *to, const char *name,
		   struct pk_bytes body, struct pk_err *err)
{
	const struct message_route *route = route_of(name);
	struct pid pid;

	if (route == NULL)
		return pk_err_set(err, PK_EPROTO, "%.100s is no message for %.100s", name, to);
	if (pid_parse(&pid, pk_bytes_str(from), NULL) != 0)
		return pk_err_set(err, PK_EPROTO, "the sender %.100s is not NAME@IP:PORT", from);
	void *message = message_decode(route->kind, body, &m->input, err);
	if (message != NULL && m->leads)
		route->handle(m, from, message);
	else
		COUNT(m, DROPPED);
	pk_arena_reset(&m->input);
	pk_arena_reset(&m->scratch);
	return message != NULL ? 0 : PK_EPROTO;
}

void master_link_lost(struct master *m, const char *pid)
{
	struct agent *g = agent_at(m, pid);

	if (g != NULL) {
		agent_disconnect(m, g);
		return;
	}
	for (struct framework *f = m->frameworks; f != NULL; f = f->hh.next)
		if (f->connected && f->pid != NULL && strcmp(f->pid, pid) == 0)
			framework_lost(m, f);
}
