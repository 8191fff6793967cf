#include "cli/tasks/drain.h"

#include "base/mem.h"
#include "cli/tasks/state.h"
#include "mesosproto/extensions/drain.h"

/* A task's id is shop_web.instance-UUID.NAME.INCARNATION; the tasks of a pod share the UUID. */
#define INSTANCE_MARK ".instance-"

static bool has_label(const json_t *framework, const char *label)
{
	return doc_find(value_at(framework, "framework_info.labels.labels"), "key", label) != NULL;
}

const json_t *drain_find_framework(const json_t *frameworks, const char *label)
{
	DOC_EACH (f, frameworks)
		if (has_label(f.at, label))
			return f.at;
	return NULL;
}

/* Returns owned: the set of the ids of the frameworks that have the label. */
static json_t *frameworks_with(const json_t *frameworks, const char *label)
{
	json_t *ids = json_object();

	DOC_EACH (f, frameworks)
		if (has_label(f.at, label))
			value_set_add(ids, value_str(f.at, "framework_info.id.value"));
	return ids;
}

void drain_name_jobs(const json_t *frameworks, const json_t *tasks, const char *agent_id,
		     struct pk_buf *out)
{
	json_auto_t *finishing = frameworks_with(frameworks, DRAIN_FINISHES_LABEL);

	DOC_EACH (task, tasks)
		if (value_is(task.at, "slave_id", agent_id) && !task_has_ended(task.at) &&
		    json_object_get(finishing, value_str(task.at, "framework_id")) != NULL)
			pk_buf_printf(out, "%s%s", out->len > 0 ? ", " : "",
				      value_str(task.at, "name"));
}

static void count(json_t *service, const char *member)
{
	json_object_set_new(service, member, json_integer(value_int(service, member) + 1));
}

json_t *drain_count_instances(const json_t *frameworks, const json_t *tasks, const char *agent_id)
{
	json_auto_t *moving = frameworks_with(frameworks, DRAIN_MOVES_LABEL), *seen = json_object();
	json_t *counts = json_object();

	DOC_EACH (task, tasks) {
		const char *id = value_str(task.at, "id"), *mark = strstr(id, INSTANCE_MARK);

		if (mark == NULL || task_has_ended(task.at) ||
		    value_is(task.at, "state", "TASK_KILLING") ||
		    json_object_get(moving, value_str(task.at, "framework_id")) == NULL)
			continue;
		pk_text_auto_t *instance = pk_strndup(id, (size_t)(strchrnul(mark + 1, '.') - id));
		pk_text_auto_t *name = pk_asprintf("/%.*s", (int)(mark - id), id);
		for (char *at = name; (at = strchr(at, '_')) != NULL;)
			*at = '/';
		if (value_set_add(seen, instance)) {
			json_t *service = value_ensure(counts, name, json_object());

			count(service, "all");
			if (value_is(task.at, "slave_id", agent_id))
				count(service, "here");
		}
	}
	return counts;
}

void drain_name_present(json_t *counts, struct pk_buf *out)
{
	DOC_MEMBERS (counts, id, service)
		if (value_int(service, "here") > 0)
			pk_buf_printf(out, "%s%s", out->len > 0 ? ", " : "", id);
}

void drain_name_short(json_t *before, const json_t *now, struct pk_buf *out)
{
	DOC_MEMBERS (before, id, then) {
		const json_t *service = json_object_get(now, id);

		if (value_int(then, "here") > 0 &&
		    value_int(service, "all") - value_int(service, "here") < value_int(then, "all"))
			pk_buf_printf(out, "%s%s", out->len > 0 ? ", " : "", id);
	}
}

static bool has_ended_task_on(const json_t *framework, const char *agent_id)
{
	DOC_EACH (task, value_at(framework, "tasks"))
		if (value_is(task.at, "slave_id", agent_id) && task_has_ended(task.at))
			return true;
	return false;
}

void drain_name_absent(const json_t *frameworks, const char *agent_id, struct pk_buf *out)
{
	DOC_EACH (f, frameworks)
		if (!value_flag(f.at, "connected") && has_ended_task_on(f.at, agent_id))
			pk_buf_printf(out, "%s%s (%s)", out->len > 0 ? ", " : "",
				      value_str(f.at, "name"), value_str(f.at, "id"));
}
