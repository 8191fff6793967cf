/* The instances in `paddock app show`, with what only members of a numbered app have. */
#include <limits.h>

#include "base/mem.h"
#include "cli/apps/app_io.h"
#include "cli/tasks/members.h"
#include "framework/group_names.h"

#define HEADINGS "instance state health version address"

static const json_t *readiness_command(const json_t *app)
{
	return value_at(doc_find(value_at(app, "readinessChecks"), "protocol", "COMMAND"),
			"command");
}

/* Returns an owned set: the ids of the tasks that have not passed their readiness checks. */
static json_t *unready_tasks(struct remote *r, const json_t *app)
{
	json_t *ids = json_object();
	json_auto_t *answer = NULL;

	if (readiness_command(app) != NULL ||
	    (value_flag(app, "numbered") && value_count(app, "readinessChecks") > 0))
		pk_ignore(app_get(r, value_str(app, "id"), "?embed=app.readiness", &answer),
			  "the table then shows only the health");
	DOC_EACH (result, value_at(answer, "app.readinessCheckResults"))
		if (!value_flag(result.at, "ready"))
			value_set_add(ids, value_str(result.at, "taskId"));
	return ids;
}

static const char *health_of(const json_t *task, const json_t *unready)
{
	DOC_EACH (result, value_at(task, "healthCheckResults")) {
		if (!value_flag(result.at, "alive"))
			return "unhealthy";
	}
	if (json_object_get(unready, value_str(task, "id")) != NULL)
		return "unready";
	return value_count(task, "healthCheckResults") > 0 ? "healthy" : "";
}

static void add_instance(struct table *t, const json_t *task, const json_t *unready)
{
	struct pk_buf address = PK_BUF_INIT;

	pk_buf_printf(&address, "%s%s", value_str(task, "host"),
		      value_count(task, "ports") > 0 ? ":" : "");
	doc_join(value_at(task, "ports"), &address);
	table_text(t, value_str(task, "id"));
	table_text(t, task_state_word(value_str(task, "state")).text);
	table_text(t, health_of(task, unready));
	table_text(t, value_str(task, "version"));
	table_take(t, &address);
}

static int sort_key(const json_t *task)
{
	return member_number(task) != MEMBER_NONE ? member_number(task) : INT_MAX;
}

/* Returns owned: the app's tasks by number, with a stand-in for each number that has none. */
static json_t *member_rows(const json_t *app)
{
	json_t *rows = json_array();

	DOC_EACH (task, value_at(app, "tasks")) {
		size_t at = task.index;

		while (at > 0 && sort_key(json_array_get(rows, at - 1)) > sort_key(task.at))
			at--;
		json_array_insert(rows, at, task.at);
	}
	size_t at = 0;
	for (int number = 0; number < value_int(app, "instances"); number++) {
		while (sort_key(json_array_get(rows, at)) < number)
			at++;
		if (sort_key(json_array_get(rows, at)) != number)
			json_array_insert_new(
				rows, at,
				json_pack("{ss si}", "state", "waiting", "number", number));
	}
	return rows;
}

void app_print_instances(struct remote *r, const json_t *app)
{
	bool is_numbered = value_flag(app, "numbered");
	json_auto_t *rows = is_numbered ? member_rows(app) : json_incref(value_at(app, "tasks"));
	json_auto_t *unready = unready_tasks(r, app);
	struct table t = table_new(is_numbered ? HEADINGS " number" : HEADINGS);

	DOC_EACH (task, rows) {
		add_instance(&t, task.at, unready);
		if (is_numbered)
			member_add_cell(&t, member_number(task.at));
	}
	table_print(&t, "no instances");
}

static void print_names(const json_t *app)
{
	int size = (int)value_int(app, "instances");
	json_auto_t *first = group_instance_name(value_str(app, "id"), 0);
	json_auto_t *last = group_instance_name(value_str(app, "id"), size - 1);

	if (size == 1)
		cli_say("member: %s", json_string_value(first));
	else if (size > 1)
		cli_say("members: %s to %s", json_string_value(first), json_string_value(last));
}

static void print_readiness_command(const json_t *command)
{
	pk_buf_auto_t line = PK_BUF_INIT;

	pk_buf_add_str(&line, value_str(command, "value"));
	DOC_EACH (word, value_at(command, "argv"))
		pk_buf_printf(&line, "%s%s", line.len > 0 ? " " : "",
			      json_is_string(word.at) ? json_string_value(word.at) : "");
	cli_say("readiness command: %s", pk_buf_str(&line));
}

void app_print_member_fields(const json_t *app)
{
	if (value_flag(app, "numbered"))
		print_names(app);
	DOC_EACH (port, value_at(app, "portDefinitions"))
		if (value_at(port.at, "fixedPort") != NULL)
			cli_say("fixed port: %d/%s on each instance's machine",
				(int)value_int(port.at, "fixedPort"),
				value_text_or(port.at, "protocol", "tcp"));
	if (readiness_command(app) != NULL)
		print_readiness_command(readiness_command(app));
	if (value_text(app, "beforeRemoval") != NULL)
		cli_say("before removal: %s", value_text(app, "beforeRemoval"));
	if (value_flag(app, "numbered"))
		cli_say("stop budget: drains and moves %s for the other members",
			json_is_false(value_at(app, "stopBudget")) ? "do not wait" : "wait");
}
