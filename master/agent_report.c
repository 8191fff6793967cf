/*
 * The tasks and executors that a returning agent reports, against those that the master has.
 *
 *     both know it     the agent's state counts
 *     the agent alone  adopted; killed if its framework is removed or runs that id elsewhere
 *     the master alone launched again if the launch is provably lost; else the agent is asked, for
 *                      the launch may have crossed the report on the wire; gone if it had run there
 */
#include "master/eviction/eviction.h"
#include "master/master_impl.h"

#include "base/mutant.h"
#include "mesosproto/secrets.h"

struct report {
	struct agent *agent;
	enum agent_past past;
	Mesos__Internal__SlaveReregisteredMessage *answer;
};

static void take_framework(struct master *m, const Mesos__FrameworkInfo *info)
{
	if (info->id == NULL || info->id->value[0] == 0 ||
	    framework_find(m, info->id->value) != NULL || framework_info_fault(m, info) != NULL)
		return;
	struct framework *f = framework_new(m, info->id->value, info);
	framework_save(m, f);
	watch_framework_added(m, f);
}

static void take_executor(struct master *m, struct agent *g, Mesos__ExecutorInfo *info,
			  bool presumed)
{
	struct framework *f = framework_live(m, info->framework_id);
	struct executor *x = executor_find(g, f, info->executor_id->value);
	struct usage u;

	if (x == NULL) {
		if (f == NULL || id_fault(info->executor_id->value) != NULL ||
		    !usage_init(m, &u, f, info->resources, info->n_resources))
			return;
		x = executor_new(m, g, info, &u);
		executor_save(m, x, info);
	}
	x->presumed = presumed && (!x->reported || x->presumed);
	x->reported = true;
}

/* ---- tasks that the agent reports ------------------------------------------------------------ */

/*
 * Returns the live framework of a reported task, or NULL if it has none or the report is invalid.
 */
static struct framework *owner_of(const struct master *m, const Mesos__Task *info)
{
	if ((unsigned)info->state >= TASK_STATES ||
	    (unsigned)info->status_update_state >= TASK_STATES ||
	    (state_is_terminal(info->status_update_state) && !state_is_terminal(info->state)) ||
	    id_fault(info->task_id->value) != NULL)
		return NULL;
	return framework_live(m, info->framework_id);
}

/*
 * Returns the state of the update that is on its way to the framework, or else of the last update.
 */
static Mesos__TaskState told_by(const Mesos__Task *info)
{
	return info->has_status_update_state ? info->status_update_state : info->state;
}

/* Copies the reported statuses up to the last one that has the state `told`. */
static void take_statuses(struct task *t, const Mesos__Task *info, Mesos__TaskState told)
{
	size_t count = info->n_statuses;

	while (count > 0 && info->statuses[count - 1]->state != told)
		count--;
	if (count > 0)
		pk_buf_release(&t->statuses);
	t->last_status_at = (uint32_t)t->statuses.len;
	for (size_t i = 0; i < count; i++)
		task_add_status(t, info->statuses[i]);
	t->told = told;
	t->has_uuid = false;
}

static struct task *adopt(struct master *m, struct agent *g, struct framework *f,
			  const Mesos__Task *info)
{
	Mesos__Task bare = *info;
	struct usage u;

	if (!usage_init(m, &u, f, info->resources, info->n_resources))
		return NULL;
	struct task *t = task_new(m, g, info->task_id->value, info->state, &u);
	task_set_origin(t, info->labels, info->executor_id);
	bare.agent_id = g->info->id;
	bare.n_statuses = 0;
	bare.has_status_update_state = bare.has_status_update_uuid = false;
	blob_encode(&t->info, message_without_secrets(&bare, &m->scratch));
	take_statuses(t, info, told_by(info));
	return t;
}

static void announce_return(struct master *m, struct task *t)
{
	Mesos__TaskState state = t->state;

	if (state_is_terminal(t->told))
		return;
	task_decide(m, t,
		    (struct verdict){ t->told, REASON(AGENT_REREGISTERED),
				      "Unreachable agent re-reregistered" });
	task_set_state(m, t, state);
}

static void take_known(struct master *m, struct task *t, const Mesos__Task *info)
{
	bool was_unreachable = t->told == STATE(UNREACHABLE);

	t->reported = true;
	if (state_is_terminal(t->told) ||
	    (t->state == info->state && t->told == told_by(info) && t->launch.len == 0))
		return;
	pk_buf_release(&t->launch);
	task_set_state(m, t, info->state);
	if (t->told != told_by(info))
		take_statuses(t, info, told_by(info));
	if (was_unreachable)
		announce_return(m, t);
	else if (info->n_statuses > 0)
		watch_task_updated(m, t, info->statuses[info->n_statuses - 1]);
	task_save(m, t);
	outbox_hold(m, &t->framework->gate);
}

static void take_task(struct master *m, const struct report *r, const Mesos__Task *info)
{
	struct framework *f = owner_of(m, info);
	struct task *t = f != NULL ? task_find(f, info->task_id->value) : NULL;

	if (t != NULL && t->agent == r->agent) {
		Mesos__Task seen = *info;

		seen.state = eviction_state(t, info->state);
		seen.status_update_state = eviction_state(t, info->status_update_state);
		take_known(m, t, &seen);
	}
	/* An ended task that we have forgotten: its acknowledgement may have crossed the report. */
	if (f == NULL || t != NULL ||
	    (state_is_terminal(told_by(info)) && r->past == WAS_CONNECTED))
		return;
	t = adopt(m, r->agent, f, info);
	if (t == NULL)
		return;
	t->reported = true;
	watch_task_added(m, t);
	if (f->connected)
		announce_return(m, t);
	task_save(m, t);
}

/* Completed tasks are not stored, so a new leader takes them from the agents. */
static void take_history(struct master *m, struct agent *g,
			 const Mesos__Internal__Archive__Framework *archive)
{
	for (size_t i = 0; i < archive->n_tasks; i++) {
		const Mesos__Task *info = archive->tasks[i];
		struct framework *f = owner_of(m, info);

		if (f == NULL || !state_is_terminal(info->state) ||
		    f->completed_count >= m->cfg.completed_tasks_max ||
		    task_find(f, info->task_id->value) != NULL)
			continue;
		struct task *t = adopt(m, g, f, info);
		if (t != NULL)
			task_complete(m, t);
	}
}

/* ---- tasks that the agent does not report ---------------------------------------------------- */

static const Mesos__Registry__Launch *launch_of(struct master *m, const struct task *t)
{
	return blob_decode(&t->launch, &mesos__registry__launch__descriptor, &m->scratch);
}

static struct task *unheard_member(const struct task *t, const Mesos__TaskInfo *info)
{
	struct task *member = task_find(t->framework, info->task_id->value);

	return member != NULL && member->agent == t->agent && member->launch.len > 0 ? member
										     : NULL;
}

/*
 * An agent forgets a checkpointed task only after its end was acknowledged, and an end is stored
 * before that. So a task that is stored as unheard and is not reported has never run. Once it was
 * called unreachable, though, its framework may have started another in its place.
 *
 * The record of a launch with secret values names no task (registry.c). The agent is asked about such
 * a task; if it never got the launch, the framework hears TASK_DROPPED and launches again.
 */
static void plan_relaunch(struct master *m, const struct report *r, struct task *t)
{
	const Mesos__Registry__Launch *launch = launch_of(m, t);
	Mesos__TaskInfo *const *all = launch->group != NULL ? launch->group->tasks : &launch->task;
	size_t count = launch->group != NULL ? launch->group->n_tasks : launch->task != NULL;
	bool again = r->past != WAS_CONNECTED && t->framework->info->checkpoint &&
		     (t->state != STATE(UNREACHABLE) || MUTANT(master_relaunches_unreachable));

	for (size_t i = 0; i < count; i++)
		again = again && unheard_member(t, all[i]) != NULL;
	for (size_t i = 0; again && i < count; i++)
		unheard_member(t, all[i])->reported = true;
	if (count > 0 && all[0]->executor != NULL)
		take_executor(m, r->agent, all[0]->executor, !again);
	else if (count == 0 && launch->executor != NULL)
		take_executor(m, r->agent, launch->executor, true);
}

static void ask_about(struct master *m, const struct report *r, const struct task *t)
{
	Mesos__Internal__ReconcileTasksMessage *question = NEW(m,
							       internal__reconcile_tasks_message);
	Mesos__TaskStatus *s = NEW(m, task_status);

	s->task_id = task_id_of(&m->scratch, t->id);
	s->agent_id = r->agent->info->id;
	s->state = t->state;
	question->framework_id = t->framework->info->id;
	question->framework = t->framework->info;
	question->statuses = pk_arena_alloc(&m->scratch, sizeof(s));
	question->statuses[question->n_statuses++] = s;
	r->answer->reconciliations[r->answer->n_reconciliations++] = question;
}

static void settle_unreported(struct master *m, const struct report *r)
{
	struct agent *g = r->agent;
	size_t count = 0;

	TAILQ_FOREACH_SAFE (t, &g->tasks, of_agent) {
		count++;
		if (t->launch.len > 0)
			plan_relaunch(m, r, t);
	}
	r->answer->reconciliations = pk_arena_alloc(&m->scratch, count * sizeof(void *));
	TAILQ_FOREACH_SAFE (t, &g->tasks, of_agent) {
		if (t->reported)
			continue;
		bool may_have_crossed = t->launch.len > 0 ||
					(r->past == WAS_CONNECTED && !state_is_terminal(t->state));
		if (may_have_crossed && !MUTANT(master_loses_crossed_launch))
			ask_about(m, r, t);
		else
			task_decide(
				m, t,
				(struct verdict){ STATE(GONE), REASON(RECONCILIATION),
						  "Reconciliation: Task is unknown to the agent" });
	}
	TAILQ_FOREACH_SAFE (x, &g->executors, of_agent) {
		if (x->reported)
			x->reported = false;
		else
			executor_remove(m, x);
	}
}

/* ---- what the agent has missed --------------------------------------------------------------- */

static void kill_if_doubled(struct master *m, const struct agent *g, const Mesos__Task *info)
{
	const struct framework *f = owner_of(m, info);
	const struct task *t = f != NULL ? task_find(f, info->task_id->value) : NULL;

	if (t == NULL || t->agent == g || state_is_terminal(info->state) ||
	    MUTANT(master_spares_doubled_task))
		return;
	Mesos__Internal__KillTaskMessage *kill = NEW(m, internal__kill_task_message);
	kill->framework_id = info->framework_id;
	kill->task_id = info->task_id;
	agent_send(m, g, kill);
}

static void catch_up(struct master *m, struct agent *g,
		     const Mesos__Internal__ReregisterSlaveMessage *msg)
{
	if (g->unconfirmed)
		agent_send_checkpoint(m, g);
	for (size_t i = 0; i < msg->n_frameworks; i++) {
		const Mesos__FrameworkID *id = msg->frameworks[i]->id;
		const struct framework *f = id != NULL ? framework_find(m, id->value) : NULL;

		if (f != NULL)
			framework_tell_agent(m, f, g);
	}
	for (size_t i = 0; i < msg->n_tasks; i++)
		kill_if_doubled(m, g, msg->tasks[i]);
	TAILQ_FOREACH_SAFE (t, &g->tasks, of_agent)
		if (t->reported && t->launch.len > 0)
			launch_send(m, t->framework, g, launch_of(m, t), EXECUTOR_AS_NEEDED);
	TAILQ_FOREACH_SAFE (t, &g->tasks, of_agent) {
		t->reported = false;
		if (t->kill.len > 0 && !MUTANT(master_kill_not_repeated))
			agent_send(m, g,
				   blob_decode(&t->kill,
					       &mesos__internal__kill_task_message__descriptor,
					       &m->scratch));
		if (t->owes_answer)
			task_reconcile(m, t);
	}
	agent_answer_questions(m, g);
}

void agent_take_report(struct master *m, struct agent *g, enum agent_past past,
		       const Mesos__Internal__ReregisterSlaveMessage *msg,
		       Mesos__Internal__SlaveReregisteredMessage *answer)
{
	struct report r = { g, past, answer };

	for (size_t i = 0; i < msg->n_frameworks; i++)
		take_framework(m, msg->frameworks[i]);
	for (size_t i = 0; i < msg->n_executor_infos; i++)
		take_executor(m, g, msg->executor_infos[i], false);
	for (size_t i = 0; i < msg->n_tasks; i++)
		take_task(m, &r, msg->tasks[i]);
	if (past == WAS_UNKNOWN || past == WAS_RECOVERED)
		for (size_t i = 0; i < msg->n_completed_frameworks; i++)
			take_history(m, g, msg->completed_frameworks[i]);
	settle_unreported(m, &r);
	agent_hold_all(m, g);
	agent_send(m, g, answer);
	catch_up(m, g, msg);
}
