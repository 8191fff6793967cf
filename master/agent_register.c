/* Registration and re-registration of agents: who is let in, and with which resources. */
#include "master/master_impl.h"
#include "master/missed_changes.h"

/* The fields that the registration and the re-registration message have in common. */
struct application {
	const char *pid, *version;
	const Mesos__AgentInfo *info;
	Mesos__AgentInfo__Capability *const *capabilities;
	size_t capability_count;
	Mesos__Resource *const *checkpointed;
	size_t checkpointed_count;
	struct resources total; /* made by admit, released by join */
};
#define APPLICATION(from, r)                                                                       \
	{                                                                                          \
		(from), (r)->version, (r)->slave, (r)->agent_capabilities,                         \
			(r)->n_agent_capabilities, (r)->checkpointed_resources,                    \
			(r)->n_checkpointed_resources,                                             \
		{                                                                                  \
			0                                                                          \
		}                                                                                  \
	}

/* Returns why the agent is not admitted, or NULL. Such an agent gets no answer and keeps its tasks,
 * so that the operator can fix the cause. */
static const char *admission_fault(const struct master *m, const struct application *a)
{
	const char *principal = master_principal(m, a->pid);

	if (m->cfg.authenticate_agents && principal == NULL)
		return "it is not authenticated: give it --credential";
	if (!master_allows(m, "register_agents", principal, NULL))
		return "its principal is not authorized to register agents";
	if (a->info->domain != NULL && m->cfg.domain == NULL)
		return "it has a --domain, and the master has none";
	if (a->info->domain == NULL && m->cfg.require_agent_domain)
		return "it has no --domain, which the master requires";
	return a->info->id != NULL ? id_fault(a->info->id->value) : NULL;
}

static bool is_same_host(const char *pid, const char *other)
{
	const char *host = strchr(pid, '@');

	return strncmp(host, strchr(other, '@'), (size_t)(strrchr(pid, ':') - host) + 1) == 0;
}

static const char *shutdown_reason(struct master *m, const struct application *a,
				   const struct agent *known)
{
	const struct machine *machine = machine_of(m, a->info->hostname, a->pid);

	if (machine != NULL && machine->down)
		return "Machine is `DOWN`";
	if (known != NULL && known->state == AGENT_GONE)
		return "Agent has been marked gone";
	if (known != NULL && known->state == AGENT_REGISTERED &&
	    (!is_same_host(known->pid, a->pid) ||
	     strcmp(known->info->hostname, a->info->hostname) != 0))
		return "Agent attempted to reregister with different IP / hostname";
	if (known != NULL && m->cfg.pins_agents && agent_has_address(known) &&
	    !is_same_host(known->pid, a->pid))
		return "Agent attempted to reregister with different IP";
	return NULL;
}

static bool admit(struct master *m, struct application *a, const struct agent *known)
{
	const char *fault = admission_fault(m, a), *reason = shutdown_reason(m, a, known);
	struct pk_err err = PK_ERR_INIT;

	if (fault == NULL && reason != NULL) {
		agent_shut_down(m, a->pid, reason);
		return false;
	}
	if (fault == NULL && agent_read_total(m, a->info, a->checkpointed, a->checkpointed_count,
					      &a->total, &err) != 0)
		fault = err.text;
	if (fault != NULL)
		master_notef(m, PK_LOG_WARN, "agent.refused", "pid=%s why=\"%s\"", a->pid, fault);
	return fault == NULL;
}

static void join(struct master *m, struct agent *g, struct application *a)
{
	g->capabilities = 0;
	for (size_t i = 0; i < a->capability_count; i++)
		if ((unsigned)a->capabilities[i]->type <=
		    MESOS__AGENT_INFO__CAPABILITY__TYPE__TASK_RESOURCE_LIMITS)
			g->capabilities |= 1ull << a->capabilities[i]->type;
	if (g->registered_s == 0)
		g->registered_s = master_wall_s(m);
	agent_set_info(m, g, a->info, a->pid, a->version);
	agent_set_total(m, g, &a->total);
	resources_release(&a->total);
	g->connected = true;
	g->halting = false;
	agent_set_state(m, g, AGENT_REGISTERED);
	agent_heard(m, g);
	agent_refresh(m, g);
	agent_save(m, g);
	outbox_hold(m, &g->gate);
	outbox_hold(m, &g->total_gate);
	master_notef(m, PK_LOG_INFO, "agent.register", "id=%s host=%s pid=%s", g->id,
		     g->info->hostname, g->pid);
}

static Mesos__Internal__MasterSlaveConnection *connection(struct master *m)
{
	Mesos__Internal__MasterSlaveConnection *c = NEW(m, internal__master_slave_connection);

	SET(c, total_ping_timeout_seconds,
	    (double)m->cfg.ping_timeout_ms * m->cfg.ping_timeouts_max / 1000);
	return c;
}

void agent_on_register(struct master *m, const char *from, void *message)
{
	const Mesos__Internal__RegisterSlaveMessage *r = message;
	Mesos__Internal__SlaveRegisteredMessage *answer = NEW(m,
							      internal__slave_registered_message);
	struct application a = APPLICATION(from, r);
	struct agent *g = agent_at(m, from);

	COUNT(m, REGISTER_AGENT);
	/* A connected agent only repeats its request, because the answer has not arrived. */
	if (g == NULL || !g->connected) {
		if (!admit(m, &a, NULL))
			return;
		if (g != NULL) {
			COUNT(m, AGENT_REMOVALS_REGISTERED);
			agent_remove(m, g, "a new agent registered at the same address");
		}
		COUNT(m, AGENT_REGISTRATIONS);
		g = agent_add(m, NULL);
		join(m, g, &a);
		agent_ping_soon(m, g);
		watch_agent_added(m, g);
	}
	answer->slave_id = g->info->id;
	answer->connection = connection(m);
	agent_send(m, g, answer);
}

/*
 * Chooses whose reservations and volumes count. Normally the agent's do, since an Apache Mesos
 * master may have changed them. The master's count while the agent may have missed a change.
 */
static void settle_checkpoint(struct master *m, struct agent *g, struct application *a)
{
	struct resources kept = { 0 }, ours = { 0 };

	g->unconfirmed = missed_changes_explain(g, &a->total);
	if (!g->unconfirmed)
		return;
	missed_changes_note(g, &a->total);
	resources_checkpointed(&g->total, &kept);
	g->unconfirmed = agent_read_total(m, a->info, NULL, 0, &ours, NULL) == 0 &&
			 resources_restore(&ours, m->kinds, &kept, NULL) == 0;
	if (g->unconfirmed)
		resources_copy(&a->total, &ours);
	resources_release(&kept);
	resources_release(&ours);
}

static enum agent_past past_of(const struct agent *g)
{
	if (g == NULL)
		return WAS_UNKNOWN;
	if (g->state == AGENT_REGISTERED)
		return g->connected ? WAS_CONNECTED : WAS_DISCONNECTED;
	return g->state == AGENT_RECOVERED ? WAS_RECOVERED : WAS_UNREACHABLE;
}

/* A new agent gets two ids if the link to it fails between two of its requests, and it may keep the first. */
static bool is_second_id(const struct agent *g, const struct application *a)
{
	return g->state == AGENT_REGISTERED && g->reregistered_s == 0 &&
	       strcmp(g->info->hostname, a->info->hostname) == 0;
}

void agent_on_reregister(struct master *m, const char *from, void *message)
{
	const Mesos__Internal__ReregisterSlaveMessage *r = message;
	Mesos__Internal__SlaveReregisteredMessage *answer = NEW(
		m, internal__slave_reregistered_message);
	struct application a = APPLICATION(from, r);

	COUNT(m, REREGISTER_AGENT);
	if (r->slave->id == NULL)
		return;
	struct agent *g = agent_find(m, r->slave->id->value), *at_address = agent_at(m, from);
	enum agent_past past = past_of(g);
	if (!admit(m, &a, g))
		return;
	if (at_address != NULL && g == NULL && is_second_id(at_address, &a))
		agent_remove(m, at_address, "it has kept its earlier id");
	else if (at_address != NULL && at_address != g)
		agent_mark_unreachable(m, at_address, "another agent has its address");
	if (g == NULL)
		g = agent_add(m, r->slave->id->value);
	g->reregistered_s = master_wall_s(m);
	settle_checkpoint(m, g, &a);
	agent_rescind(m, g);
	agent_let_go_all(m, g);
	join(m, g, &a);
	if (past != WAS_CONNECTED)
		COUNT(m, AGENT_REREGISTRATIONS);
	if (past != WAS_CONNECTED && past != WAS_DISCONNECTED)
		watch_agent_added(m, g);
	answer->slave_id = g->info->id;
	answer->connection = connection(m);
	agent_take_report(m, g, past, r, answer);
	drain_send(m, g);
	drain_check(m, g);
}
