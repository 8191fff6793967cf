#include "mesos/keys.h"

#include "base/mem.h"
#include "mesosproto/group_path.h"
#include "report/control.h"
#include "report/mask.h"

char *task_node_id(const char *framework_id, const char *task_id)
{
	char *name = pk_asprintf("%s:%s", framework_id, task_id);
	char *id = map_id(TOPOLOGY_TASK, name);

	free(name);
	return id;
}

/* The id is "shop_web.instance-UUID.CONTAINER", or "shop_web.UUID" before Marathon 1.7. */
char *task_app_id(const char *task_id)
{
	const char *end = strrchr(task_id, '.');

	for (const char *at = task_id; (at = strstr(at, ".instance-")) != NULL; at++)
		end = at;
	char *id = pk_asprintf("/%.*s", end != NULL ? (int)(end - task_id) : 0, task_id);

	for (char *at = id; (at = strchr(at, '_')) != NULL;)
		*at = '/';
	return id;
}

bool task_is_running(const struct map_node *task)
{
	return strcmp(map_node_get(task, KEY_TASK_STATE), "TASK_RUNNING") == 0;
}

bool app_is_pod(const struct map_node *app)
{
	return strcmp(map_node_get(app, KEY_APP_KIND), "pod") == 0;
}

#define OWN_VALUES_KEPT 128 /* of a node's places, which labels cannot take */

void keys_set_label(struct map_node *n, const char *prefix, const char *name, const char *value)
{
	struct pk_buf masked = PK_BUF_INIT;

	if (n->lists[FACTS_LATEST].count + OWN_VALUES_KEPT >= MAP_NODE_FACTS_MAX &&
	    strcmp(name, GROUP_PATH_LABEL) != 0) {
		n->is_cut = true;
		return;
	}
	/* Rights are checked against the path, so the path must stay as it is. */
	if (value != NULL && strcmp(name, GROUP_PATH_LABEL) != 0) {
		mask_value(NULL, pk_bytes_str(name), pk_bytes_str(value), &masked);
		value = pk_buf_str(&masked);
	}
	map_node_set_row(n, prefix, name, value);
	pk_buf_release(&masked);
}

static const struct {
	enum topology topology;
	const char *key, *label; /* a key that ends with "_" is the prefix of a table */
} shown[] = {
	{ TOPOLOGY_TASK, KEY_TASK_STATE, "State" },
	{ TOPOLOGY_TASK, KEY_TASK_HEALTH, "Health" },
	{ TOPOLOGY_TASK, KEY_TASK_ID, "ID" },
	{ TOPOLOGY_TASK, "mesos_task_resources", "Resources" },
	{ TOPOLOGY_TASK, KEY_AGENT_ID, "Agent" },
	{ TOPOLOGY_TASK, "mesos_label_", "Labels" },
	{ TOPOLOGY_FRAMEWORK, KEY_STATUS, "State" },
	{ TOPOLOGY_FRAMEWORK, KEY_FRAMEWORK_ID, "ID" },
	{ TOPOLOGY_FRAMEWORK, "mesos_roles", "Roles" },
	{ TOPOLOGY_FRAMEWORK, KEY_WEBUI, "Address" },
	{ TOPOLOGY_APP, KEY_STATUS, "State" },
	{ TOPOLOGY_APP, KEY_APP_ID, "ID" },
	{ TOPOLOGY_APP, KEY_VERSION, "Version" },
	{ TOPOLOGY_APP, KEY_IMAGE, "Image" },
	{ TOPOLOGY_APP, KEY_INSTANCES, "Instances" },
	{ TOPOLOGY_APP, KEY_DEPLOYMENT, "Deployment" },
	{ TOPOLOGY_APP, "marathon_entrances", "Reached at" },
	{ TOPOLOGY_APP, "marathon_label_", "Labels" },
};

/* Tasks and apps list their controls with the words and icons that containers have. */
static void copy_control(struct graph *g, const char *control, enum topology topology)
{
	Wire__Template t = *templates_find(graph_templates(g), TOPOLOGY_CONTAINER,
					   WIRE__TEMPLATE__KIND__CONTROL, control);

	t.topology = topology;
	graph_put_template(g, &t);
}

void keys_add_templates(struct graph *g)
{
	static const char *const of_tasks[] = { CONTROL_ATTACH, CONTROL_EXEC, CONTROL_RESTART,
						CONTROL_STOP };

	for (size_t i = 0; i < PK_COUNT(of_tasks); i++)
		copy_control(g, of_tasks[i], TOPOLOGY_TASK);
	copy_control(g, CONTROL_RESTART, TOPOLOGY_APP);
	for (size_t i = 0; i < PK_COUNT(shown); i++) {
		bool is_table = shown[i].key[strlen(shown[i].key) - 1] == '_';
		Wire__Template t = WIRE__TEMPLATE__INIT;

		t.kind = is_table ? WIRE__TEMPLATE__KIND__TABLE : WIRE__TEMPLATE__KIND__METADATA;
		t.topology = shown[i].topology;
		t.id = shown[i].key;
		t.label = shown[i].label;
		t.priority = (double)i + 1;
		t.prefix = is_table ? shown[i].key : "";
		t.format = is_table ? "property-list" : "";
		graph_put_template(g, &t);
	}
}
