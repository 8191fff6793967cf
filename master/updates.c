/* Status updates: those of agents with their acknowledgements, the master's own, reconciliation. */
#include "master/eviction/eviction.h"
#include "master/master_impl.h"

#include "base/mutant.h"

/* A framework that is not partition-aware knows only TASK_LOST for all uncertain ends. */
Mesos__TaskState state_for(const struct framework *f, Mesos__TaskState s)
{
	bool newer = s == STATE(DROPPED) || s == STATE(UNREACHABLE) || s == STATE(GONE) ||
		     s == STATE(GONE_BY_OPERATOR) || s == STATE(UNKNOWN);

	return newer && !CAN(f, PARTITION_AWARE) ? STATE(LOST) : s;
}

static void tell(struct master *m, struct framework *f, Mesos__TaskStatus *status)
{
	Mesos__Scheduler__Event e = MESOS__SCHEDULER__EVENT__INIT;
	Mesos__Scheduler__Event__Update update = MESOS__SCHEDULER__EVENT__UPDATE__INIT;

	update.status = status;
	e.update = &update;
	framework_send(m, f, EVENT(UPDATE), &e);
}

static void count_reason(struct master *m, const Mesos__TaskStatus *s)
{
	if (state_is_terminal(s->state) && s->has_reason && (unsigned)s->source < TASK_SOURCES &&
	    (unsigned)s->reason < TASK_REASONS)
		m->counts.task_reasons[s->state][s->source][s->reason]++;
}

static const Mesos__TaskStatus *last_status(const struct task *t, struct pk_arena *a)
{
	if (t->last_status_at == t->statuses.len)
		return NULL;
	struct pk_bytes bytes = pk_bytes(t->statuses.data + t->last_status_at,
					 t->statuses.len - t->last_status_at);
	const Mesos__Registry__StatusList *list = message_decode(
		&mesos__registry__status_list__descriptor, bytes, a, NULL);
	return list != NULL && list->n_statuses > 0 ? list->statuses[0] : NULL;
}

/* ---- the master's own updates, which nobody acknowledges ------------------------------------- */

static Mesos__TaskStatus *status_new(const struct master *m, const struct framework *f,
				     struct verdict v, struct pk_arena *a)
{
	Mesos__TaskStatus *s = message_new(&mesos__task_status__descriptor, a);

	s->state = state_for(f, v.state);
	s->message = v.message;
	SET(s, source, MESOS__TASK_STATUS__SOURCE__SOURCE_MASTER);
	SET(s, reason, v.reason);
	SET(s, timestamp, master_wall_s(m));
	return s;
}

static Mesos__TaskStatus *status_of(const struct master *m, const struct task *t, struct verdict v,
				    struct pk_arena *a)
{
	Mesos__TaskStatus *s = status_new(m, t->framework, v, a);
	const Mesos__Task *info = blob_decode(&t->info, &mesos__task__descriptor, a);
	const Mesos__TaskStatus *last = v.state == t->told ? last_status(t, a) : NULL;

	s->task_id = info->task_id;
	s->agent_id = info->agent_id;
	s->executor_id = info->executor_id;
	if (v.state == STATE(UNREACHABLE))
		s->unreachable_time = time_of(a, t->agent->removed_ns);
	if (last != NULL) {
		s->has_healthy = last->has_healthy;
		s->healthy = last->healthy;
		s->check_status = last->check_status;
		s->container_status = last->container_status;
	}
	return s;
}

void task_refuse(struct master *m, struct framework *f, const Mesos__TaskInfo *info,
		 struct verdict v)
{
	Mesos__TaskStatus *s = status_new(m, f, v, &m->scratch);

	s->task_id = info->task_id;
	s->agent_id = info->agent_id;
	m->counts.tasks[s->state]++;
	f->counts.tasks[s->state]++;
	count_reason(m, s);
	tell(m, f, s);
}

void task_decide(struct master *m, struct task *t, struct verdict v)
{
	struct pk_arena memory = { 0 };
	bool ends = state_is_terminal(v.state);

	if (ends) /* an end that the agent has reported is the truth */
		v.state = state_is_terminal(t->state) ? t->state : state_for(t->framework, v.state);
	Mesos__TaskStatus *s = status_of(m, t, v, &memory);
	if (!state_is_terminal(t->told)) {
		task_set_state(m, t, v.state);
		task_add_status(t, s);
		t->told = v.state;
		t->has_uuid = false;
		count_reason(m, s);
		watch_task_updated(m, t, s);
	}
	outbox_hold(m, &t->framework->gate);
	tell(m, t->framework, s);
	pk_arena_release(&memory);
	if (ends)
		task_complete(m, t);
	else
		task_save(m, t);
}

/* ---- the updates of agents ------------------------------------------------------------------- */

static void acknowledge(struct master *m, const struct framework *f, const struct agent *g,
			Mesos__TaskID *id, ProtobufCBinaryData uuid)
{
	Mesos__Internal__StatusUpdateAcknowledgementMessage *ack = NEW(
		m, internal__status_update_acknowledgement_message);

	ack->slave_id = g->info->id;
	ack->framework_id = f->info->id;
	ack->task_id = id;
	ack->uuid = uuid;
	agent_send(m, g, ack);
}

static bool is_last_update(const struct task *t, ProtobufCBinaryData uuid)
{
	return t->has_uuid && uuid.len == UUID_BYTES && memcmp(t->uuid, uuid.data, UUID_BYTES) == 0;
}

static bool health_changes(struct master *m, const struct task *t, const Mesos__TaskStatus *s)
{
	const Mesos__TaskStatus *last = s->has_healthy ? last_status(t, &m->scratch) : NULL;

	return last != NULL && (!last->has_healthy || last->healthy != s->healthy);
}

/* The first update of a task also tells whether the executor that was launched with it exists. */
static void settle_executor(struct master *m, const struct task *t, const Mesos__TaskStatus *s)
{
	TAILQ_FOREACH_SAFE (x, &t->agent->executors, of_agent) {
		if (!x->presumed || x->framework != t->framework)
			continue;
		const Mesos__ExecutorID *id = task_describe(t, &m->scratch)->executor_id;
		if (id == NULL || strcmp(id->value, x->id) != 0)
			continue;
		x->presumed = false;
		if (s->reason == REASON(RECONCILIATION))
			executor_remove(m, x);
	}
}

static void record_update(struct master *m, struct task *t, Mesos__TaskStatus *s,
			  Mesos__TaskState latest)
{
	bool news = latest != t->state || s->state != t->told || health_changes(m, t, s);

	if (s->state != t->told) {
		count_reason(m, s);
		eviction_count_reported(m, t, s);
	}
	if (t->launch.len > 0)
		settle_executor(m, t, s);
	pk_buf_release(&t->launch);
	task_set_state(m, t, state_is_terminal(s->state) ? s->state : latest);
	task_add_status(t, s);
	t->has_uuid = s->has_uuid;
	if (t->has_uuid)
		memcpy(t->uuid, s->uuid.data, UUID_BYTES);
	if (news)
		watch_task_updated(m, t, s);
	/* An end goes to the store ahead of any launch that reuses its resources. */
	if (state_is_terminal(t->state))
		task_save(m, t);
	else
		task_save_later(m, t);
	if (state_is_terminal(s->state))
		outbox_hold(m, &t->framework->gate);
}

static void finish(struct master *m, struct task *t)
{
	struct agent *g = t->agent;

	task_complete(m, t);
	drain_check(m, g);
}

void task_updated(struct master *m, struct agent *g, const Mesos__Internal__StatusUpdate *u)
{
	struct framework *f = framework_find(m, u->framework_id->value);
	struct task *t = f != NULL ? task_find(f, u->status->task_id->value) : NULL;
	Mesos__TaskStatus s = *u->status;
	Mesos__TaskState latest = u->has_latest_state ? u->latest_state : s.state;
	bool sound = f != NULL && (unsigned)s.state < TASK_STATES && (unsigned)latest < TASK_STATES;

	m->counts.counters[sound && t != NULL && t->agent == g ? COUNT_VALID_STATUS_UPDATES
							       : COUNT_INVALID_STATUS_UPDATES]++;
	if (!sound)
		return;
	s.agent_id = g->info->id;
	if (u->executor_id != NULL)
		s.executor_id = u->executor_id;
	s.has_uuid = u->uuid.len == UUID_BYTES;
	s.uuid = u->uuid;
	SET(&s, timestamp, u->timestamp);
	if (f->removed || (t != NULL && t->agent != g)) { /* nobody else would acknowledge it */
		if (s.has_uuid)
			acknowledge(m, f, g, s.task_id, s.uuid);
		return;
	}
	eviction_relabel(m, f, t, &s);
	if (t != NULL)
		latest = eviction_state(t, latest);
	if (t != NULL && (!is_last_update(t, s.uuid) || latest != t->state))
		record_update(m, t, &s, latest);
	tell(m, f, &s);
	if (t != NULL && !s.has_uuid && state_is_terminal(s.state))
		finish(m, t);
}

void task_acknowledge(struct master *m, struct framework *f,
		      const Mesos__Scheduler__Call__Acknowledge *a)
{
	struct agent *g = agent_find(m, a->agent_id->value);
	struct task *t = task_find(f, a->task_id->value);

	COUNT(m, STATUS_UPDATE_ACK);
	if (g == NULL ||
	    (!g->connected && g->state != AGENT_UNREACHABLE)) { /* the update will come again */
		COUNT(m, INVALID_STATUS_UPDATE_ACKS);
		return;
	}
	COUNT(m, VALID_STATUS_UPDATE_ACKS);
	acknowledge(m, f, g, a->task_id, a->uuid);
	if (t != NULL && t->agent == g && is_last_update(t, a->uuid) && state_is_terminal(t->told))
		finish(m, t);
}

/* ---- reconciliation and kills ---------------------------------------------------------------- */

void task_reconcile(struct master *m, struct task *t)
{
	struct verdict v = { t->told, REASON(RECONCILIATION), "Reconciliation: Latest task state" };
	struct pk_arena memory = { 0 };

	/* The record may be older than the state that the framework has heard, so the answer waits
	 * for the agent. */
	t->owes_answer = t->agent->state == AGENT_RECOVERED &&
			 (t->told == STATE(STAGING) || t->told == STATE(STARTING) ||
			  succession_awaits_agents(m));
	if (!t->owes_answer)
		tell(m, t->framework, status_of(m, t, v, &memory));
	pk_arena_release(&memory);
}

/* The task's launch may have been lost with the previous leader, and its framework may not ask again for minutes. */
static void keep_question(struct agent *g, const char *framework, const char *task)
{
	enum { QUESTIONS_BYTES_MAX = 65536 };

	if (g->questions.len + strlen(framework) + strlen(task) < QUESTIONS_BYTES_MAX)
		pk_buf_printf(&g->questions, "%s%c%s%c", framework, '\0', task, '\0');
}

static void reconcile_unknown(struct master *m, struct framework *f, Mesos__TaskID *id,
			      Mesos__AgentID *agent)
{
	static const struct verdict unknown = { STATE(UNKNOWN), REASON(RECONCILIATION),
						"Reconciliation: Task is unknown" };
	static const struct verdict by_agent[AGENT_STATES] = {
		[AGENT_REGISTERED] = { STATE(GONE), REASON(RECONCILIATION),
				       "Reconciliation: Task is unknown to the agent" },
		[AGENT_UNREACHABLE] = { STATE(UNREACHABLE), REASON(RECONCILIATION),
					"Reconciliation: Task is unreachable" },
		[AGENT_GONE] = { STATE(GONE_BY_OPERATOR), REASON(RECONCILIATION),
				 "Reconciliation: Task is gone" },
	};
	struct agent *g = agent != NULL ? agent_find(m, agent->value) : NULL;

	bool may_return = g != NULL ? g->state == AGENT_RECOVERED : succession_awaits_agents(m);
	if (may_return && !MUTANT(master_answers_too_early)) {
		if (g != NULL)
			keep_question(g, f->info->id->value, id->value);
		return;
	}
	Mesos__TaskStatus *s = status_new(m, f, g != NULL ? by_agent[g->state] : unknown,
					  &m->scratch);
	s->task_id = id;
	s->agent_id = agent;
	if (g != NULL && g->state == AGENT_UNREACHABLE)
		s->unreachable_time = time_of(&m->scratch, g->removed_ns);
	/* A master that has lost its leadership without knowing it must not declare tasks lost. */
	outbox_hold(m, &f->gate);
	tell(m, f, s);
}

static void reconcile_one(struct master *m, struct framework *f, Mesos__TaskID *id,
			  Mesos__AgentID *agent)
{
	struct task *t = task_find(f, id->value);

	if (t != NULL)
		task_reconcile(m, t);
	else
		reconcile_unknown(m, f, id, agent);
}

void agent_answer_questions(struct master *m, struct agent *g)
{
	PK_ASSERT(g->state != AGENT_RECOVERED);
	for (size_t at = 0; at < g->questions.len;) {
		char *framework = (char *)g->questions.data + at;
		struct framework *f = framework_find(m, framework);
		Mesos__TaskID id = MESOS__TASK_ID__INIT;

		id.value = framework + strlen(framework) + 1;
		at += strlen(framework) + strlen(id.value) + 2;
		if (f != NULL)
			reconcile_one(m, f, &id, g->info->id);
	}
	pk_buf_release(&g->questions);
}

void tasks_reconcile(struct master *m, struct framework *f,
		     const Mesos__Scheduler__Call__Reconcile *r)
{
	COUNT(m, RECONCILE_TASKS);
	for (struct task *t = f->tasks; r->n_tasks == 0 && t != NULL; t = t->hh.next)
		if (t->told != STATE(UNREACHABLE))
			task_reconcile(m, t);
	for (size_t i = 0; i < r->n_tasks; i++)
		reconcile_one(m, f, r->tasks[i]->task_id, r->tasks[i]->agent_id);
}

void task_kill(struct master *m, struct framework *f, const Mesos__Scheduler__Call__Kill *kill)
{
	Mesos__Internal__KillTaskMessage *msg = NEW(m, internal__kill_task_message);
	struct task *t = task_find(f, kill->task_id->value);

	COUNT(m, KILL_TASK);
	if (t == NULL) {
		reconcile_unknown(m, f, kill->task_id, kill->agent_id);
		return;
	}
	/* An end that only a report has shown may be a copy's, so the agent still gets the kill. */
	if (state_is_terminal(t->told) ||
	    (kill->agent_id != NULL && strcmp(kill->agent_id->value, t->agent->id) != 0))
		return;
	msg->framework_id = f->info->id;
	msg->task_id = kill->task_id;
	msg->kill_policy = t->eviction != NULL ? eviction_kill_policy(m, t, kill->kill_policy)
					       : kill->kill_policy;
	if (!state_is_terminal(t->state)) {
		blob_encode(&t->kill, msg);
		task_save_later(m, t);
	}
	agent_send(m, t->agent, msg);
	if (t->state == STATE(UNREACHABLE))
		task_reconcile(m, t);
}
