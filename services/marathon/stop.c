/*
 * Stopping an instance, and the balancers and nodes (network.h) that must let go of it first.
 *
 *     goal set ──> draining ──all confirm, leave, or --drain_timeout──> KILL, repeated until it ends
 */
#include "marathon/network.h"
#include "marathon/trace.h"
#include "marathon/volumes.h"

static uint64_t bit(int balancer)
{
	return UINT64_C(1) << balancer;
}

bool stop_is_draining(const struct instance *i)
{
	return i->draining != 0 || i->network.awaited;
}

void stop_review(struct marathon *m, struct instance *i)
{
	if (stop_is_draining(i))
		return;
	i->kill_at = m->now_ms;
	instance_plan(m, i);
}

void stop_begin(struct marathon *m, struct instance *i)
{
	if (i->phase == PHASE_RUNNING && i->spec->port_count > 0 && !i->spec->pod)
		for (int b = 0; b < MARATHON_BALANCERS_MAX; b++)
			i->draining |= m->balancers[b].name != NULL ? bit(b) : 0;
	network_drain(m, i);
	i->kill_at = m->now_ms + (stop_is_draining(i) ? m->options->drain_timeout_ms : 0);
	if (i->draining != 0)
		event_send(m, MARATHON_DRAINING,
			   json_pack("{ss ss}", "appId", i->service->id, "taskId",
				     instance_task_id(i, 0).text));
}

void stop_instance(struct marathon *m, struct instance *i, bool wipe)
{
	enum goal goal = i->spec->resident && !wipe ? GOAL_STOP : GOAL_REMOVE;

	if (i->goal >= goal)
		return;
	i->goal = goal;
	if (!stop_is_draining(i))
		stop_begin(m, i);
	instance_changed(m, i);
}

void stop_kill(struct marathon *m, struct instance *i)
{
	if (stop_is_draining(i)) {
		pk_counter_add(m->metrics, METRIC_DRAIN_TIMEOUTS, 1);
		marathon_note(m, PK_LOG_WARN, "task.drain_timeout", "instance=%s",
			      instance_id(i).text);
		i->draining = 0;
		network_drain_expired(m, i);
	}
	trace_instance(m, i);
	for (size_t k = 0; k < i->spec->task_count; k++)
		if (!calls_state_ended(i->tasks[k].state))
			calls_kill(&m->calls, instance_task_id(i, k).text, instance_agent(i));
	bool blocks_successor = i->spec->awaits_end && !i->spec->resident &&
				i->service->active != NULL;

	/* Nobody would answer. If the task comes back, it is unknown and killed then. */
	if (i->goal == GOAL_REMOVE && (i->phase == PHASE_UNREACHABLE || i->phase == PHASE_IDLE) &&
	    !volumes_are_held(i) && !blocks_successor) {
		instance_forget(m, i);
		return;
	}
	i->kill_at = i->phase != PHASE_IDLE ? m->now_ms + m->options->kill_retry_ms : 0;
	instance_plan(m, i);
}

int balancer_find(const struct marathon *m, const char *name)
{
	for (int b = 0; b < MARATHON_BALANCERS_MAX; b++)
		if (m->balancers[b].name != NULL && strcmp(m->balancers[b].name, name) == 0)
			return b;
	return -1;
}

void balancer_drained(struct marathon *m, int balancer, struct instance *i)
{
	if ((i->draining & bit(balancer)) == 0)
		return;
	i->draining &= ~bit(balancer);
	stop_review(m, i);
}

static int balancer_ensure(struct marathon *m, const char *name)
{
	json_auto_t *storable = json_string(name);
	int found = balancer_find(m, name);

	for (int b = 0; found < 0 && storable != NULL && b < MARATHON_BALANCERS_MAX; b++) {
		if (m->balancers[b].name == NULL) {
			m->balancers[b].name = pk_strdup(name);
			record_framework(m);
			found = b;
		}
	}
	return found;
}

static void balancer_remove(struct marathon *m, int b)
{
	for (struct instance *i = m->instances; i != NULL; i = i->hh.next)
		balancer_drained(m, b, i);
	free(m->balancers[b].name);
	m->balancers[b].name = NULL;
	record_framework(m);
}

bool marathon_balancer_attach(struct marathon *m, const char *name)
{
	int b = balancer_ensure(m, name);

	if (b >= 0)
		m->balancers[b].streams++;
	return b >= 0;
}

void marathon_balancer_detach(struct marathon *m, const char *name)
{
	int b = balancer_find(m, name);

	PK_ASSERT(b >= 0 && m->balancers[b].streams > 0);
	if (--m->balancers[b].streams == 0)
		balancer_remove(m, b);
}

static void on_balancers_overdue(void *core, struct alarm *a)
{
	struct marathon *m = core;

	pk_ignore(a, "there is only one");
	for (int b = 0; b < MARATHON_BALANCERS_MAX; b++)
		if (m->balancers[b].name != NULL && m->balancers[b].streams == 0)
			balancer_remove(m, b);
}

/* The last leader's balancers still route to tasks while they look for the new leader. */
void balancers_expect(struct marathon *m, const json_t *names)
{
	json_t *name;
	size_t i;

	json_array_foreach (names, i, name) {
		if (json_is_string(name))
			balancer_ensure(m, json_string_value(name));
	}
	m->balancers_overdue.ring = on_balancers_overdue;
	alarm_set(&m->alarms, &m->balancers_overdue, m->now_ms + m->options->drain_timeout_ms);
}
