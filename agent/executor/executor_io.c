/*
 * The command executor and the default executor: the agent's events, and the rules of task groups.
 */
#include "executor/executor_impl.h"

#include "executor/removal_io.h"

#define SHUTDOWN_GRACE_MS 5000

static struct task *task_find(const struct executor *x, const Mesos__TaskID *id)
{
	struct task *t;

	TAILQ_FOREACH (t, &x->tasks, link)
		if (strcmp(t->info->task_id->value, id->value) == 0)
			break;
	return t;
}

static void leave_if_done(const struct executor *x)
{
	if (x->shutting_down && TAILQ_EMPTY(&x->tasks) && executor_driver_settled(x->driver))
		net_loop_stop(x->loop);
}

/* A group starts when all its containers are ready, or not at all. */
void executor_task_ready(struct task *t, const char *container_dir)
{
	struct task *other;

	t->container_dir = pk_strdup(container_dir);
	t->phase = TASK_READY;
	TAILQ_FOREACH (other, &t->executor->tasks, link)
		if (other->group == t->group && other->phase != TASK_READY)
			return;
	TAILQ_FOREACH (other, &t->executor->tasks, link)
		if (other->group == t->group)
			task_start(other);
}

/* A task that fails or is killed takes its group with it. */
void executor_task_ended(struct task *t)
{
	struct executor *x = t->executor;
	struct task *other;

	if (t->last->state != MESOS__TASK_STATE__TASK_FINISHED)
		TAILQ_FOREACH (other, &x->tasks, link)
			if (other->group == t->group && other->killed == KILL_NONE)
				task_kill(other, KILL_ASKED, task_grace_ms(other, TASK_GRACE_MS));
	if (t->nested != NULL)
		nested_destroy(t);
	task_free(t);
	leave_if_done(x);
}

static void launch_command(struct executor *x, const Mesos__TaskInfo *info)
{
	if (x->groups++ == 0) /* a repeated launch starts nothing */
		executor_task_ready(task_new(x, info, false), x->options->container_dir);
}

static void launch_group(struct executor *x, const Mesos__TaskGroupInfo *group)
{
	x->groups++;
	for (size_t i = 0; i < group->n_tasks; i++)
		if (task_find(x, group->tasks[i]->task_id) == NULL)
			task_new(x, group->tasks[i], true);
}

static void kill_task(struct executor *x, const Mesos__Executor__Event__Kill *kill)
{
	struct task *t = task_find(x, kill->task_id);
	const Mesos__DurationInfo *grace = kill->kill_policy != NULL
						   ? kill->kill_policy->grace_period
						   : NULL;

	if (t != NULL)
		task_kill(t, KILL_ASKED, field_duration_ms(grace, task_grace_ms(t, TASK_GRACE_MS)));
}

static void shut_down(void *owner)
{
	int64_t most_ms = executor_driver_env_ms("MESOS_EXECUTOR_SHUTDOWN_GRACE_PERIOD",
						 SHUTDOWN_GRACE_MS);
	struct executor *x = owner;
	struct task *t;

	x->shutting_down = true;
	TAILQ_FOREACH (t, &x->tasks, link) {
		int64_t own_ms = task_grace_ms(t, most_ms);

		task_kill(t, KILL_ASKED, own_ms < most_ms ? own_ms : most_ms);
	}
	leave_if_done(x);
}

static void on_event(void *owner, const Mesos__Executor__Event *e)
{
	struct executor *x = owner;
	bool open = x->context != NULL && !x->shutting_down;

	if (e->subscribed != NULL) {
		heap_message_free(x->context);
		x->context = heap_message(e->subscribed);
	} else if (e->launch != NULL && open) {
		launch_command(x, e->launch->task);
	} else if (e->launch_group != NULL && open) {
		launch_group(x, e->launch_group->task_group);
	} else if (e->kill != NULL) {
		kill_task(x, e->kill);
	} else if (e->message != NULL && !TAILQ_EMPTY(&x->tasks)) {
		removal_take_message(TAILQ_FIRST(&x->tasks), field_bytes(e->message->data));
	} else if (e->type == MESOS__EXECUTOR__EVENT__TYPE__SHUTDOWN) {
		shut_down(x);
	}
	leave_if_done(x);
}

int executor_run(struct net_loop *loop, const struct executor_options *o, struct pk_err *err)
{
	struct executor x = { .loop = loop, .options = o };

	TAILQ_INIT(&x.tasks);
	x.driver = executor_driver_new(
		loop, &(struct executor_driver_owner){ &x, on_event, shut_down }, err);
	if (x.driver == NULL)
		return err->code;
	net_loop_run(loop);
	executor_driver_free(x.driver);
	heap_message_free(x.context);
	return 0;
}
