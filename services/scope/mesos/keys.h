/*
 * mesos/keys.h - the ids of the nodes of tasks, frameworks and apps, and the keys of their latest values.
 */
#ifndef PK_MESOS_KEYS_H
#define PK_MESOS_KEYS_H

#include "graph/graph.h"

#define SOURCE_MASTER    "mesos"    /* tasks, frameworks, and the parents of containers */
#define SOURCE_SCHEDULER "marathon" /* apps and pods */

/* The views read these three from every node. */
#define KEY_NAME   "name"
#define KEY_STATE  "state"
#define KEY_STATUS "status"

/* The probe reports the first three for containers too. */
#define KEY_CONTAINER_ID        "mesos_container_id"
#define KEY_TASK_ID             "mesos_task_id"
#define KEY_FRAMEWORK_ID        "mesos_framework_id"
#define KEY_AGENT_ID            "mesos_agent_id"
#define KEY_PARENT_CONTAINER_ID "mesos_parent_container_id" /* for a task of a group */
#define KEY_EXECUTOR_ID         "mesos_executor_id"
#define KEY_TASK_STATE          "mesos_task_state"
#define KEY_TASK_HEALTH         "mesos_task_health"
#define KEY_WEBUI               "mesos_webui_url"

#define KEY_APP_ID     "marathon_app_id"
#define KEY_APP_KIND   "marathon_kind" /* "app" or "pod" */
#define KEY_VERSION    "marathon_version"
#define KEY_IMAGE      "marathon_image"
#define KEY_INSTANCES  "marathon_instances"
#define KEY_DEPLOYMENT "marathon_deployment"
#define KEY_TASKS_EACH "marathon_tasks_each" /* in one instance of a pod */

/* Returns the owned id of a task's node. Only its framework makes a task's id unique. */
char *task_node_id(const char *framework_id, const char *task_id);
/* Returns, owned, the id of the app or pod that Marathon has written into a task's id: "/shop/web". */
char *task_app_id(const char *task_id);
bool task_is_running(const struct map_node *task);
bool app_is_pod(const struct map_node *app);
/* Sets a row of a table of labels, and masks what looks secret, since every viewer sees it. NULL sets nothing. */
void keys_set_label(struct map_node *n, const char *prefix, const char *name, const char *value);

void keys_add_templates(struct graph *g);

#endif
