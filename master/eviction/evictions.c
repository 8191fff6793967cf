/* The victims of eviction: their kill, their last update and their history. */
#include <sys/param.h>

#include "base/mutant.h"
#include "master/eviction/eviction.h"
#include "master/master_impl.h"
#include "mesosproto/fields.h"

#define TICK_MS 100

const char *const eviction_cause_names[EVICTION_CAUSES] = {
	[EVICTED_BY_PRIORITY] = "priority",
	[EVICTED_FOR_MEMORY] = "memory",
};

struct evictions *evictions_new(void)
{
	struct evictions *e = pk_alloc(sizeof(*e));

	TAILQ_INIT(&e->places);
	return e;
}

void evictions_free(struct evictions *e)
{
	PK_ASSERT(TAILQ_EMPTY(&e->places) && LIST_EMPTY(&e->under_way));
	for (size_t i = 0; i < EVICTION_HISTORY; i++)
		pk_arena_release(&e->history[i].memory);
	free(e);
}

/* ---- history --------------------------------------------------------------------------------- */

static const char *message_for(struct master *m, const char *role)
{
	return scratch_printf(m, "Evicted: role '%s' has a higher priority and needed the place",
			      role);
}

static void remember(struct master *m, const struct task *t, enum eviction_cause cause,
		     const char *message)
{
	struct evictions *e = m->evictions;
	struct past_eviction *past = &e->history[e->history_count++ % EVICTION_HISTORY];
	struct pk_arena *a = &past->memory;

	e->counts[cause]++;
	pk_arena_reset(a);
	past->cause = cause;
	past->time_s = master_wall_s(m);
	past->framework_id = pk_arena_text(a, pk_bytes_str(t->framework->id));
	past->task_id = pk_arena_text(a, pk_bytes_str(t->id));
	past->role = pk_arena_text(a, pk_bytes_str(t->usage.role->name));
	past->agent_id = pk_arena_text(a, pk_bytes_str(t->agent->id));
	past->hostname = pk_arena_text(a, pk_bytes_str(t->agent->info->hostname));
	past->message = pk_arena_text(a, pk_bytes_str(scratch_printf(m, "%s", message)));
	master_notef(m, PK_LOG_INFO, "task.evict",
		     "framework=%s task=%s agent=%s cause=%s why=\"%s\"", past->framework_id,
		     past->task_id, past->agent_id, eviction_cause_names[cause], past->message);
}

void eviction_count_reported(struct master *m, const struct task *t, const Mesos__TaskStatus *s)
{
	if (t->eviction == NULL && state_is_terminal(s->state) && s->has_reason &&
	    s->reason == REASON(CONTAINER_PREEMPTED))
		remember(m, t, EVICTED_FOR_MEMORY,
			 s->message != NULL ? s->message : "Evicted by its agent");
}

/* ---- the kill -------------------------------------------------------------------------------- */

void eviction_mark(struct master *m, struct task *t, const char *role)
{
	size_t len = strlen(role);
	struct eviction *e = pk_alloc(sizeof(*e) + len + 1);

	PK_ASSERT(t->eviction == NULL);
	memcpy(e->role, role, len);
	e->task = t;
	e->since_ms = m->now_ms;
	e->listed = true;
	LIST_INSERT_HEAD(&m->evictions->under_way, e, of_master);
	t->eviction = e;
}

static void unlist(struct eviction *e)
{
	if (e->listed)
		LIST_REMOVE(e, of_master);
	e->listed = false;
}

void eviction_free(struct eviction *e)
{
	if (e != NULL)
		unlist(e);
	free(e);
}

static int64_t grace_ms_of(const Mesos__KillPolicy *policy, int64_t absent_ms)
{
	return field_duration_ms(policy != NULL ? policy->grace_period : NULL, absent_ms);
}

Mesos__KillPolicy *eviction_kill_policy(struct master *m, const struct task *t,
					const Mesos__KillPolicy *asked)
{
	const Mesos__Task *info = blob_decode(&t->info, &mesos__task__descriptor, &m->scratch);
	const Mesos__Internal__KillTaskMessage *earlier =
		t->kill.len > 0
			? blob_decode(&t->kill, &mesos__internal__kill_task_message__descriptor,
				      &m->scratch)
			: NULL;
	int64_t own_ms = grace_ms_of(info->kill_policy, INT64_MAX);
	int64_t granted_ms = earlier != NULL ? grace_ms_of(earlier->kill_policy, own_ms) : own_ms;
	int64_t grace_ms = MIN(granted_ms, grace_ms_of(asked, INT64_MAX));

	if (grace_ms == INT64_MAX)
		return NULL;
	grace_ms = MIN(grace_ms, EVICTION_GRACE_MS);
	Mesos__KillPolicy *policy = NEW(m, kill_policy);
	policy->grace_period = NEW(m, duration_info);
	policy->grace_period->nanoseconds = grace_ms * 1000000;
	return policy;
}

void task_evict(struct master *m, struct task *t, const char *role)
{
	Mesos__Scheduler__Call__Kill *kill = NEW(m, scheduler__call__kill);

	eviction_mark(m, t, role);
	remember(m, t, EVICTED_BY_PRIORITY, message_for(m, role));
	kill->task_id = task_id_of(&m->scratch, t->id);
	if (!MUTANT(master_evicts_before_stored))
		outbox_hold(m, &t->agent->gate);
	task_kill(m, t->framework, kill);
	task_save(m, t);
}

/* ---- the end --------------------------------------------------------------------------------- */

Mesos__TaskState eviction_state(const struct task *t, Mesos__TaskState reported)
{
	return t->eviction != NULL && state_is_terminal(reported) && reported != STATE(FINISHED)
		       ? STATE(KILLED)
		       : reported;
}

void eviction_relabel(struct master *m, const struct framework *f, const struct task *t,
		      Mesos__TaskStatus *s)
{
	if (!state_is_terminal(s->state))
		return;
	if (t == NULL) /* an agent repeats the update if the acknowledgement got lost */
		t = task_find_completed(f, s->task_id->value);
	if (t == NULL || t->eviction == NULL || s->state == STATE(FINISHED))
		return;
	s->state = STATE(KILLED);
	SET(s, reason, REASON(CONTAINER_PREEMPTED));
	s->message = message_for(m, t->eviction->role);
}

bool task_is_leaving(const struct master *m, const struct task *t)
{
	return t->eviction != NULL && m->now_ms - t->eviction->since_ms < EVICTION_ENDS_MS;
}

static bool has_only_victims(const struct master *m, const struct executor *x)
{
	TAILQ_FOREACH_SAFE (t, &x->agent->tasks, of_agent)
		if (t->usage.held && task_runs_in(t, x) && !task_is_leaving(m, t))
			return false;
	return true;
}

bool executor_is_leaving(const struct master *m, const struct executor *x)
{
	return x->runs_groups && has_only_victims(m, x);
}

/* A framework's own executor may ignore a kill. Its agent ends it by force after a shutdown, which
 * is possible unless other tasks would end with it. */
static void stop_executor(struct master *m, struct eviction *e)
{
	const struct task *t = e->task;
	const struct executor *x = t->executor_id != NULL
					   ? executor_find(t->agent, t->framework, t->executor_id)
					   : NULL;

	if (x == NULL || !has_only_victims(m, x))
		return;
	Mesos__Internal__ShutdownExecutorMessage *msg = NEW(m, internal__shutdown_executor_message);
	msg->framework_id = t->framework->info->id;
	msg->executor_id = NEW(m, executor_id);
	msg->executor_id->value = x->id;
	agent_send(m, t->agent, msg);
	e->executor_stopped = true;
}

static void victims_step(struct master *m)
{
	for (struct eviction *e = LIST_FIRST(&m->evictions->under_way), *next; e != NULL;
	     e = next) {
		next = LIST_NEXT(e, of_master);
		if (state_is_terminal(e->task->state)) {
			unlist(e);
		} else if (!e->task->agent->connected) { /* the kill is repeated at its return */
			e->since_ms = m->now_ms;
			e->executor_stopped = false;
		} else if (m->now_ms - e->since_ms >= EVICTION_GRACE_MS && !e->executor_stopped &&
			   task_is_leaving(m, e->task)) {
			stop_executor(m, e);
		}
	}
}

/* ---- time ------------------------------------------------------------------------------------ */

void evictions_lead(struct master *m)
{
	struct eviction *e;

	m->evictions->led_ms = m->now_ms;
	LIST_FOREACH (e, &m->evictions->under_way, of_master)
		e->since_ms = m->now_ms;
	places_lead(m);
}

void evictions_wake(struct master *m)
{
	m->evictions->due_ms = m->now_ms;
}

int64_t evictions_step(struct master *m)
{
	struct evictions *e = m->evictions;

	if (m->priority_count == 0 && TAILQ_EMPTY(&e->places) && LIST_EMPTY(&e->under_way))
		return INT64_MAX;
	if (m->now_ms < e->due_ms)
		return e->due_ms;
	victims_step(m);
	if (m->priority_count > 0)
		requests_search(m);
	places_step(m);
	e->due_ms = m->now_ms + TICK_MS;
	return e->due_ms;
}
