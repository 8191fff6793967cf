#include "cli/apps/template_view.h"

#include <stdlib.h>
#include <string.h>

#include "api/value.h"
#include "base/mem.h"
#include "cli/doc.h"

static bool is_fit(const json_t *app, const json_t *task, const json_t *unready)
{
	size_t passed = 0;

	DOC_EACH (result, value_at(task, "healthCheckResults"))
		passed += value_flag(result.at, "alive");
	return value_is(task, "state", "TASK_RUNNING") &&
	       passed >= value_count(app, "healthChecks") &&
	       json_object_get(unready, value_str(task, "id")) == NULL;
}

static void add_port(json_t *view, const char *name, const char *host, int64_t port)
{
	json_auto_t *address = json_sprintf(strchr(host, ':') != NULL ? "[%s]:%d" : "%s:%d", host,
					    (int)port);

	if (json_object_get(view, "address") == NULL)
		json_object_update_new(view, json_pack("{ss si sO}", "host", host, "port",
						       (int)port, "address", address));
	if (name != NULL)
		json_object_set(value_ensure(view, "addresses", json_object()), name, address);
}

/* Returns NULL if the task lacks a port, as that of an older version may. */
static json_t *view_of(const json_t *app, const json_t *task)
{
	json_t *mappings = value_at(app, "container.portMappings");
	const json_t *own = json_array_get(value_at(task, "ipAddresses"), 0);
	json_auto_t *view = json_pack("{ss ss}", "id", value_str(task, "id"), "host",
				      value_str(task, "host"));
	size_t mapped = 0;

	DOC_EACH (port,
		  json_array_size(mappings) > 0 ? mappings : value_at(app, "portDefinitions")) {
		bool on_host = json_array_size(mappings) == 0 ||
			       value_at(port.at, "hostPort") != NULL;
		const char *host = on_host ? value_text(task, "host")
					   : value_text(own, "ipAddress");
		int64_t number = on_host ? json_integer_value(json_array_get(
						   value_at(task, "ports"), mapped++))
					 : value_int(port.at, "containerPort");

		if (host == NULL || number == 0)
			return NULL;
		add_port(view, value_text(port.at, "name"), host, number);
	}
	return json_incref(view);
}

static int by_id(const void *a, const void *b)
{
	return strcmp(value_str(*(json_t *const *)a, "id"), value_str(*(json_t *const *)b, "id"));
}

json_t *template_tasks(const json_t *app)
{
	json_t **views = pk_alloc((value_count(app, "tasks") + 1) * sizeof(json_t *));
	json_auto_t *unready = json_object();
	json_t *tasks = json_array();
	size_t count = 0;

	DOC_EACH (result, value_at(app, "readinessCheckResults"))
		if (!value_flag(result.at, "ready"))
			value_set_add(unready, value_str(result.at, "taskId"));
	DOC_EACH (task, value_at(app, "tasks"))
		if (is_fit(app, task.at, unready) && (views[count] = view_of(app, task.at)) != NULL)
			count++;
	qsort(views, count, sizeof(json_t *), by_id);
	for (size_t i = 0; i < count; i++)
		json_array_append_new(tasks, views[i]);
	free(views);
	return tasks;
}
