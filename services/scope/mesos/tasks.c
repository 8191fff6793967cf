#include "mesos/tasks.h"

#include "base/mem.h"
#include "mesos/keys.h"
#include "mesosproto/fields.h"
#include "mesosproto/message.h"

void tasks_init(struct tasks *t)
{
	*t = (struct tasks){ .nodes = report_new(), .agents = json_object() };
}

void tasks_release(struct tasks *t)
{
	report_free(t->nodes);
	json_decref(t->agents);
	*t = (struct tasks){ 0 };
}

/* ---- tasks ----------------------------------------------------------------------------------- */

static const char *state_of(Mesos__TaskState state, const char *health)
{
	switch (state) {
	case MESOS__TASK_STATE__TASK_RUNNING:
		return health != NULL && strcmp(health, "unhealthy") == 0 ? "warn" : "ok";
	case MESOS__TASK_STATE__TASK_STAGING:
	case MESOS__TASK_STATE__TASK_STARTING:
	case MESOS__TASK_STATE__TASK_KILLING:
		return "move";
	default:
		return "bad";
	}
}

static void take_status(struct map_node *n, const Mesos__TaskStatus *status)
{
	const Mesos__ContainerID *container = status->container_status != NULL
						      ? status->container_status->container_id
						      : NULL;

	if (status->has_healthy)
		map_node_set(n, KEY_TASK_HEALTH, status->healthy ? "healthy" : "unhealthy");
	if (container == NULL)
		return;
	map_node_set(n, KEY_CONTAINER_ID, container->value);
	map_node_set(n, KEY_PARENT_CONTAINER_ID,
		     container->parent != NULL ? container->parent->value : NULL);
}

static void take_state(struct tasks *t, struct map_node *n, Mesos__TaskState state)
{
	const char *name = message_enum_name(&mesos__task_state__descriptor, (int)state);

	if (field_state_terminal(state)) {
		report_delete(t->nodes, n);
		return;
	}
	map_node_set(n, KEY_TASK_STATE, name);
	map_node_set(n, KEY_STATUS, name);
	map_node_set(n, KEY_STATE, state_of(state, map_node_get(n, KEY_TASK_HEALTH)));
}

static void take_resources(struct map_node *n, const Mesos__Task *task)
{
	double cpus = 0, mem = 0;

	for (size_t i = 0; i < task->n_resources; i++) {
		const Mesos__Resource *r = task->resources[i];

		if (r->scalar != NULL && strcmp(r->name, "cpus") == 0)
			cpus += r->scalar->value;
		if (r->scalar != NULL && strcmp(r->name, "mem") == 0)
			mem += r->scalar->value;
	}
	map_node_printf(n, "mesos_task_resources", "%g CPUs, %g MiB", cpus, mem);
}

static void add_task(struct tasks *t, const Mesos__Task *task)
{
	char *id = task_node_id(task->framework_id->value, task->task_id->value);
	char *framework = map_id(TOPOLOGY_FRAMEWORK, task->framework_id->value);
	struct map_node *n = report_node(t->nodes, TOPOLOGY_TASK, id);

	map_node_set(n, KEY_NAME, *task->name != '\0' ? task->name : task->task_id->value);
	map_node_set(n, KEY_TASK_ID, task->task_id->value);
	map_node_set(n, KEY_FRAMEWORK_ID, task->framework_id->value);
	map_node_set(n, KEY_AGENT_ID, task->agent_id->value);
	map_node_set(n, KEY_EXECUTOR_ID,
		     task->executor_id != NULL ? task->executor_id->value : NULL);
	map_node_add_parent(n, TOPOLOGY_FRAMEWORK, framework);
	take_resources(n, task);
	for (size_t i = 0; task->labels != NULL && i < task->labels->n_labels; i++) {
		const Mesos__Label *label = task->labels->labels[i];

		keys_set_label(n, "mesos_label_", label->key,
			       label->value != NULL ? label->value : "");
	}
	for (size_t i = 0; i < task->n_statuses; i++)
		take_status(n, task->statuses[i]);
	take_state(t, n, task->state);
	free(framework);
	free(id);
}

static void update_task(struct tasks *t, const Mesos__Master__Event__TaskUpdated *update)
{
	char *id = task_node_id(update->framework_id->value, update->status->task_id->value);
	struct map_node *n = report_find(t->nodes, id);

	if (n != NULL) {
		take_status(n, update->status);
		take_state(t, n, update->state);
	}
	free(id);
}

/* ---- frameworks and agents ------------------------------------------------------------------- */

static void add_framework(struct tasks *t,
			  const Mesos__Master__Response__GetFrameworks__Framework *f)
{
	const Mesos__FrameworkInfo *info = f->framework_info;

	if (info->id == NULL)
		return;
	char *id = map_id(TOPOLOGY_FRAMEWORK, info->id->value);
	struct map_node *n = report_node(t->nodes, TOPOLOGY_FRAMEWORK, id);

	map_node_set(n, KEY_NAME, info->name);
	map_node_set(n, KEY_FRAMEWORK_ID, info->id->value);
	map_node_set(n, KEY_WEBUI, info->webui_url);
	map_node_set(n, KEY_STATE, f->connected ? "ok" : "warn");
	map_node_set(n, KEY_STATUS, f->connected ? "connected" : "disconnected");
	map_node_clear(n, FACTS_SETS, "");
	for (size_t i = 0; i < info->n_roles; i++)
		map_node_add(n, "mesos_roles", info->roles[i]);
	if (info->n_roles == 0 && info->role != NULL)
		map_node_add(n, "mesos_roles", info->role);
	free(id);
}

/* Removes the framework together with its tasks. */
static void remove_framework(struct tasks *t, const char *framework_id)
{
	for (struct map_node *n = report_next(t->nodes, NULL), *next; n != NULL; n = next) {
		const char *own = map_node_get(n, KEY_FRAMEWORK_ID);

		next = report_next(t->nodes, n);
		if (own != NULL && strcmp(own, framework_id) == 0)
			report_delete(t->nodes, n);
	}
}

static void add_agent(struct tasks *t, const Mesos__Master__Response__GetAgents__Agent *agent)
{
	if (agent->agent_info->id != NULL && agent->pid != NULL)
		json_object_set_new(t->agents, agent->agent_info->id->value,
				    value_string(agent->pid));
}

static void take_all(struct tasks *t, const Mesos__Master__Response__GetState *s)
{
	tasks_release(t);
	tasks_init(t);
	for (size_t i = 0; s->get_agents != NULL && i < s->get_agents->n_agents; i++)
		add_agent(t, s->get_agents->agents[i]);
	for (size_t i = 0; s->get_frameworks != NULL && i < s->get_frameworks->n_frameworks; i++)
		add_framework(t, s->get_frameworks->frameworks[i]);
	for (size_t i = 0; s->get_tasks != NULL && i < s->get_tasks->n_tasks; i++)
		add_task(t, s->get_tasks->tasks[i]);
	for (size_t i = 0; s->get_tasks != NULL && i < s->get_tasks->n_unreachable_tasks; i++)
		add_task(t, s->get_tasks->unreachable_tasks[i]);
}

void tasks_apply(struct tasks *t, const Mesos__Master__Event *e)
{
	if (e->subscribed != NULL && e->subscribed->get_state != NULL)
		take_all(t, e->subscribed->get_state);
	else if (e->task_added != NULL)
		add_task(t, e->task_added->task);
	else if (e->task_updated != NULL)
		update_task(t, e->task_updated);
	else if (e->agent_added != NULL)
		add_agent(t, e->agent_added->agent);
	else if (e->agent_removed != NULL) /* updates tell what has become of its tasks */
		json_object_del(t->agents, e->agent_removed->agent_id->value);
	else if (e->framework_added != NULL)
		add_framework(t, e->framework_added->framework);
	else if (e->framework_updated != NULL)
		add_framework(t, e->framework_updated->framework);
	else if (e->framework_removed != NULL && e->framework_removed->framework_info->id != NULL)
		remove_framework(t, e->framework_removed->framework_info->id->value);
}

bool tasks_find_agent(const struct tasks *t, const char *agent_id, struct pid *out)
{
	const char *pid = json_string_value(json_object_get(t->agents, agent_id));

	return pid != NULL && pid_parse(out, pk_bytes_str(pid), NULL) == 0;
}

const struct map_node *tasks_find_framework(const struct tasks *t, const char *name)
{
	for (const struct map_node *n = NULL; (n = report_next(t->nodes, n)) != NULL;)
		if (n->topology == TOPOLOGY_FRAMEWORK &&
		    strcmp(map_node_get(n, KEY_NAME), name) == 0 &&
		    strcmp(map_node_get(n, KEY_STATUS), "connected") == 0)
			return n;
	return NULL;
}
