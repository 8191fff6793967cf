#include "mesos/provider_io.h"

#include "mesos/control_action_io.h"
#include "mesos/keys.h"
#include "mesosproto/group_path.h"

enum condition {
	IF_TASK = 1,       /* the node is a task or its container, and the master answers */
	IF_AGENT = 2,      /* the task has a container on an agent that the master knows */
	IF_RUNNING = 4,    /* the task runs */
	IF_APP = 8,        /* the node belongs to an app or a pod, and the scheduler answers */
	IF_NO_APP = 16,    /* the task belongs to no app */
	IF_WHOLE_APP = 32, /* the node is an app or a pod itself */
	IF_ROLLING = 64,   /* it is an app that has instances and is not being deployed */
};

/* A name may stand in several rows, whose conditions exclude each other. */
static const struct row {
	const char *control;
	unsigned conditions, rights;
	control_action_f *run;
} rows[] = {
	{ CONTROL_ATTACH, IF_TASK | IF_AGENT, RIGHT_SANDBOX_READ, control_action_output },
	{ CONTROL_EXEC, IF_TASK | IF_AGENT | IF_RUNNING, RIGHT_OPERATE, control_action_terminal },
	{ CONTROL_RUN, IF_TASK | IF_AGENT | IF_RUNNING, RIGHT_OPERATE, control_action_run_command },
	{ CONTROL_RESTART, IF_TASK | IF_APP, RIGHT_SERVICE_UPDATE, control_action_restart },
	{ CONTROL_RESTART, IF_WHOLE_APP | IF_APP | IF_ROLLING, RIGHT_SERVICE_UPDATE,
	  control_action_restart },
	{ CONTROL_STOP, IF_TASK | IF_APP, RIGHT_SERVICE_UPDATE, control_action_stop },
	{ CONTROL_STOP, IF_TASK | IF_NO_APP, RIGHT_OPERATE, control_action_stop },
	{ CONTROL_DEFINITION, IF_TASK, RIGHT_OPERATE, control_action_definition },
	{ CONTROL_DEFINITION, IF_WHOLE_APP | IF_APP, RIGHT_OPERATE, control_action_definition },
	{ CONTROL_LIST_FILES, IF_TASK | IF_AGENT, RIGHT_SANDBOX_READ, control_action_list_files },
	{ CONTROL_READ_FILE, IF_TASK | IF_AGENT, RIGHT_SANDBOX_READ, control_action_read_file },
};

/* The graph may be a second behind the master, so the subject is taken from the part's own nodes. */
static struct subject subject_of(const struct mesos_cluster *c, const struct map_node *n)
{
	const char *task_id = n->topology == TOPOLOGY_TASK ? n->id
			      : n->topology == TOPOLOGY_CONTAINER
				      ? map_node_parent(n, TOPOLOGY_TASK)
				      : NULL;
	const struct map_node *task = task_id != NULL ? report_find(c->tasks.nodes, task_id) : NULL;

	if (n->topology == TOPOLOGY_APP)
		return (struct subject){ .app = report_find(c->apps.nodes, n->id) };
	return (struct subject){ task, task != NULL ? apps_find_of_task(&c->apps, task) : NULL };
}

static unsigned conditions_of(const struct mesos_cluster *c, const struct subject *s)
{
	unsigned met = s->app == NULL ? IF_NO_APP : c->scheduler_lost_ms == 0 ? IF_APP : 0;
	struct pid agent;

	if (s->task == NULL && s->app != NULL) {
		bool can_roll = !app_is_pod(s->app) &&
				map_node_get(s->app, KEY_DEPLOYMENT) == NULL &&
				strcmp(map_node_get(s->app, KEY_INSTANCES), "0") != 0;

		return met | IF_WHOLE_APP | (can_roll ? IF_ROLLING : 0);
	}
	if (s->task == NULL || c->master_lost_ms != 0)
		return 0;
	if (map_node_get(s->task, KEY_CONTAINER_ID) != NULL &&
	    tasks_find_agent(&c->tasks, map_node_get(s->task, KEY_AGENT_ID), &agent))
		met |= IF_AGENT;
	return met | IF_TASK | (task_is_running(s->task) ? IF_RUNNING : 0);
}

static const char *path_of(const struct subject *s)
{
	return s->app != NULL ? map_node_get(s->app, KEY_APP_ID)
			      : map_node_get(s->task, "mesos_label_" GROUP_PATH_LABEL);
}

static void offer(void *owner, const struct map_node *n, const struct caller *caller,
		  struct pk_strs *controls)
{
	const struct subject s = subject_of(owner, n);
	unsigned met = conditions_of(owner, &s);

	for (const struct row *r = rows; met != 0 && r < rows + PK_COUNT(rows); r++)
		if ((r->conditions & ~met) == 0 && caller_may(caller, r->rights, path_of(&s)))
			pk_strs_add(controls, pk_bytes_str(r->control));
}

static void run(void *owner, const struct map_node *n, struct control_call *call)
{
	const struct subject s = subject_of(owner, n);
	const struct row *r = rows;

	while (r < rows + PK_COUNT(rows) && strcmp(r->control, call->control) != 0)
		r++;
	PK_ASSERT(r < rows + PK_COUNT(rows));
	r->run(owner, &s, call);
}

static void add_stop_consequence(const struct mesos_cluster *c, const struct subject *s,
				 struct pk_buf *out)
{
	const struct map_node *framework = report_find(
		c->tasks.nodes, map_node_parent(s->task, TOPOLOGY_FRAMEWORK));

	if (s->app == NULL)
		pk_buf_printf(out,
			      "The master will kill the task. Its framework %s decides whether "
			      "another is started.",
			      framework != NULL ? map_node_get(framework, KEY_NAME) : "");
	else if (app_is_pod(s->app))
		pk_buf_add_str(out,
			       "All containers of this instance of the pod will stop. Marathon "
			       "will start another.");
	else
		pk_buf_add_str(out, "Marathon will start another.");
}

static void consequence(void *owner, const struct map_node *n, const char *control,
			struct pk_buf *out)
{
	const struct subject s = subject_of(owner, n);
	bool restarts = strcmp(control, CONTROL_RESTART) == 0;

	if (restarts && s.task == NULL && s.app != NULL)
		pk_buf_printf(out,
			      "Marathon will replace every instance of %s, as its upgrade "
			      "strategy allows.",
			      map_node_get(s.app, KEY_NAME));
	if (s.task == NULL || !(restarts || strcmp(control, CONTROL_STOP) == 0))
		return;
	add_stop_consequence(owner, &s, out);
	if (restarts)
		pk_buf_add_str(out, " It will be a new container, and may run on another host.");
}

const struct control_provider task_controls = { .id = SOURCE_MASTER,
						.checks_rights = true,
						.offer = offer,
						.run = run,
						.consequence = consequence };
