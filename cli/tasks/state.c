#include "cli/tasks/state.h"

#include <ctype.h>
#include <stdio.h>

#include "base/mem.h"
#include "mesosproto/resources/well_known.h"

#define AGENTS_EXPLAINED 10
#define SLACK            0.0005 /* scalars are thousandths */

/* ---- tasks ---- */

bool task_state_is_final(const char *state)
{
	static const char *const final[] = { "TASK_FINISHED", "TASK_FAILED",
					     "TASK_KILLED",   "TASK_ERROR",
					     "TASK_LOST",     "TASK_DROPPED",
					     "TASK_GONE",     "TASK_GONE_BY_OPERATOR" };

	for (size_t i = 0; i < PK_COUNT(final); i++) {
		if (strcmp(state, final[i]) == 0)
			return true;
	}
	return false;
}

bool task_has_ended(const json_t *task)
{
	return task_state_is_final(value_str(task, "state"));
}

struct amount task_state_word(const char *state)
{
	struct amount word = { "" };

	state += strncmp(state, "TASK_", 5) == 0 ? 5 : 0;
	for (size_t i = 0; state[i] != '\0' && i + 1 < sizeof(word.text); i++)
		word.text[i] = (char)tolower((unsigned char)state[i]);
	return word;
}

double task_started_s(const json_t *task)
{
	return value_real(json_array_get(value_at(task, "statuses"), 0), "timestamp");
}

json_t *task_container_id(const json_t *task)
{
	json_t *id = NULL;

	DOC_EACH (status, value_at(task, "statuses")) {
		if (value_at(status.at, "container_status.container_id") != NULL)
			id = value_at(status.at, "container_status.container_id");
	}
	return id;
}

const char *task_executor_id(const json_t *task)
{
	return value_str(task, *value_str(task, "executor_id") == '\0' ? "id" : "executor_id");
}

static bool begins_with_uuid(const char *text)
{
	static const char shape[] = "xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx";

	for (size_t i = 0; shape[i] != '\0'; i++)
		if (shape[i] == '-' ? text[i] != '-' : !isxdigit((unsigned char)text[i]))
			return false;
	return true;
}

struct short_id task_short_id(const json_t *task)
{
	const char *id = value_str(task, "id");
	struct short_id s = { 0 };

	for (const char *at = id; strlen(id) > TASK_ID_SHOWN_MAX && *at != '\0'; at++) {
		if (begins_with_uuid(at)) {
			/* The containers of a pod share the UUID, and differ in their last part. */
			const char *last = strchr(at, '.');
			bool in_pod = last != NULL && strncmp(last, "._app.", 6) != 0;

			snprintf(s.text, sizeof(s.text), "%.8s%s", at, in_pod ? last : "");
			break;
		}
	}
	return s;
}

/* Marathon names a task of /shop/db "shop_db.instance-UUID._app.1"; before version 1.8, "shop_db.UUID". */
struct service_name task_service(const json_t *task)
{
	const char *id = value_str(task, "id");
	struct service_name s = { "" };

	for (const char *dot = id; (dot = strchr(dot, '.')) != NULL; dot++) {
		bool has_prefix = strncmp(dot, ".instance-", 10) == 0 ||
				  strncmp(dot, ".marathon-", 10) == 0;

		if (begins_with_uuid(dot + (has_prefix ? 10 : 1))) {
			snprintf(s.text, sizeof(s.text), "%.*s", (int)(dot - id), id);
			break;
		}
	}
	for (char *c = s.text; (c = strchr(c, '_')) != NULL;)
		*c = '/';
	return s;
}

struct service_name task_label(const json_t *task)
{
	struct service_name service = task_service(task), label;
	struct short_id id = task_short_id(task);

	if (service.text[0] != '\0' && id.text[0] != '\0')
		snprintf(label.text, sizeof(label.text), "%.255s@%s", service.text, id.text);
	else
		snprintf(label.text, sizeof(label.text), "%s", value_str(task, "id"));
	return label;
}

bool path_is_within(const char *path, const char *ancestor)
{
	size_t len = strlen(ancestor);

	return path != NULL && strncmp(path, ancestor, len) == 0 &&
	       (path[len] == '\0' || path[len] == '/');
}

bool service_is_within(const char *id, const char *group)
{
	id += strspn(id, "/");
	group += strspn(group, "/");
	size_t len = strlen(group);

	while (len > 0 && group[len - 1] == '/')
		len--;
	return len == 0 || (strncmp(id, group, len) == 0 && (id[len] == '\0' || id[len] == '/'));
}

bool service_is_among(const char *id, const json_t *ids)
{
	DOC_EACH (each, ids)
		if (json_is_string(each.at) && service_is_within(id, json_string_value(each.at)))
			return true;
	return false;
}

bool task_is_within(const json_t *task, const char *group)
{
	struct service_name service = task_service(task);

	return service.text[0] != '\0' && *group != '\0' && service_is_within(service.text, group);
}

bool task_is_of(const json_t *task, const char *service)
{
	service += strspn(service, "/");
	return *service != '\0' && strcmp(task_service(task).text, service) == 0;
}

/* Returns how well the word matches the task: higher is better, and 0 is no match. */
static int task_rank(const json_t *task, const char *word)
{
	int match = 0;

	if (value_is(task, "id", word) || strcmp(task_label(task).text, word) == 0)
		match = 3;
	else if (value_is(task, "name", word) || task_is_of(task, word))
		match = 2;
	else if (strncmp(value_str(task, "id"), word, strlen(word)) == 0 ||
		 strcmp(task_short_id(task).text, word) == 0)
		match = 1;
	return match == 0 || *word == '\0' ? 0 : 2 * match + !task_has_ended(task);
}

json_t *task_pick(const json_t *tasks, const char *word, struct pk_err *err)
{
	struct pk_nearest near = pk_nearest_to(word);
	json_t *best = NULL, *rival = NULL;
	int best_rank = 0;

	DOC_EACH (task, tasks) {
		int rank = task_rank(task.at, word);

		pk_nearest_try(&near, value_str(task.at, "name"));
		if (rank == 0 || rank < best_rank)
			continue;
		rival = rank == best_rank && !task_has_ended(task.at) ? best : NULL;
		if (rank > best_rank || rival != NULL ||
		    task_started_s(task.at) > task_started_s(best))
			best = task.at;
		best_rank = rank;
	}
	if (rival != NULL)
		pk_err_set(err, PK_ENOENT, "%s means several tasks, such as %s and %s: give the id",
			   word, value_str(rival, "id"), value_str(best, "id"));
	else if (best == NULL && near.best != NULL)
		pk_err_set(err, PK_ENOENT, "there is no task %s: did you mean %s?", word,
			   near.best);
	else if (best == NULL)
		pk_err_set(err, PK_ENOENT, "there is no task %s: see paddock tasks --all", word);
	return rival == NULL ? best : NULL;
}

int task_pick_all(const json_t *tasks, const char *word, json_t *chosen, struct pk_err *err)
{
	json_auto_t *of_service = json_array(), *of_group = json_array();
	bool names_task = word[strspn(word, "/")] == '\0';

	DOC_EACH (task, tasks) {
		bool has_name = value_is(task.at, "name", word), is_live = !task_has_ended(task.at);

		if (value_is(task.at, "id", word) ||
		    (has_name && is_live && task_service(task.at).text[0] == '\0'))
			names_task = true;
		else if (is_live && (has_name || task_is_of(task.at, word)))
			json_array_append(of_service, task.at);
		else if (is_live && task_is_within(task.at, word))
			json_array_append(of_group, task.at);
	}
	json_t *several = json_array_size(of_service) > 0 ? of_service : of_group;
	if (!names_task && json_array_size(several) > 0) {
		json_array_extend(chosen, several);
		return 0;
	}
	return json_array_append(chosen, task_pick(tasks, word, err)) == 0 ? 0 : PK_ENOENT;
}

bool task_word_has_match(const json_t *tasks, const char *word)
{
	DOC_EACH (task, tasks)
		if (task_rank(task.at, word) > 0 || task_is_within(task.at, word))
			return true;
	return false;
}

/* ---- agents ---- */

const char *agent_name(const json_t *agent)
{
	return value_text_or(agent, "attributes.name", value_str(agent, "hostname"));
}

const char *agent_state(const json_t *agent)
{
	if (value_flag(agent, "unreachable"))
		return "unreachable";
	if (value_at(agent, "drain_info") != NULL)
		return value_is(agent, "drain_info.state", "DRAINED") ? "drained" : "draining";
	if (value_flag(agent, "deactivated"))
		return "deactivated";
	return value_flag(agent, "active") ? "active" : "disconnected";
}

static bool agent_is(const json_t *agent, const char *word)
{
	const char *dash = strrchr(value_str(agent, "id"), '-');
	pk_text_auto_t *address = pk_asprintf("%s:%.0f", value_str(agent, "hostname"),
					      value_real(agent, "port"));

	return value_is(agent, "id", word) || value_is(agent, "hostname", word) ||
	       strcmp(agent_name(agent), word) == 0 || strcmp(address, word) == 0 ||
	       (dash != NULL && strcmp(dash + 1, word) == 0);
}

json_t *agent_pick(const json_t *agents, const char *word, struct pk_err *err)
{
	json_t *found = NULL;

	DOC_EACH (agent, agents) {
		if (!agent_is(agent.at, word))
			continue;
		if (found != NULL) {
			pk_err_set(err, PK_ENOENT,
				   "%s means several agents, such as %s and %s: give the id", word,
				   value_str(found, "id"), value_str(agent.at, "id"));
			return NULL;
		}
		found = agent.at;
	}
	if (found == NULL)
		pk_err_set(err, PK_ENOENT, "there is no agent %s: see paddock agents", word);
	return found;
}

/* ---- why a task waits ---- */

static double scalar(const json_t *doc, const char *path, const char *name)
{
	return json_number_value(json_object_get(value_at(doc, path), name));
}

static void explain_quota(const json_t *wanted, const json_t *role, struct pk_strs *lines)
{
	DOC_MEMBERS (value_at(role, "quota.limit"), name, limit) {
		double want = json_number_value(json_object_get(wanted, name));
		double used = scalar(role, "quota.consumed", name);

		if (want > 0 && used + want > json_number_value(limit) + SLACK)
			pk_strs_printf(
				lines,
				"role %s: its quota limits %s to %s; %s are in use, the task "
				"asks for %s",
				value_str(role, "name"), name,
				amount_of(name, json_number_value(limit)).text,
				amount_of(name, used).text, amount_of(name, want).text);
	}
}

static double reserved_for_others(const json_t *agent, const char *role, const char *name)
{
	double sum = 0;

	DOC_MEMBERS (value_at(agent, "reserved_resources"), owner, reserved) {
		if (!path_is_within(role, owner))
			sum += json_number_value(json_object_get(reserved, name));
	}
	return sum;
}

/* Appends what the agent lacks of one resource. Returns whether it has enough in all. */
static bool explain_resource(const json_t *agent, const char *role, const char *name, double want,
			     struct pk_buf *out)
{
	double total = scalar(agent, "resources", name);
	double unused = total - scalar(agent, "used_resources", name);
	const struct {
		double has;
		const char *how;
	} limits[] = {
		{ total, "in all" },
		{ total - reserved_for_others(agent, role, name), "not reserved for other roles" },
		{ unused, "free" },
		{ unused - scalar(agent, "offered_resources", name), "not held in offers" },
	};

	for (size_t i = 0; i < PK_COUNT(limits); i++) {
		if (want > limits[i].has + SLACK) {
			pk_buf_printf(out, "%s%s %s %s, the task asks for %s",
				      out->len > 0 ? "; " : "has ",
				      amount_of(name, limits[i].has).text, name, limits[i].how,
				      amount_of(name, want).text);
			break;
		}
	}
	return want <= total + SLACK;
}

static bool explain_agent(json_t *wanted, const char *role, const json_t *agent, struct pk_buf *out)
{
	bool large_enough = true;

	DOC_MEMBERS (wanted, name, want)
		large_enough &= explain_resource(agent, role, name, json_number_value(want), out);
	if (large_enough && strcmp(agent_state(agent), "active") != 0) {
		pk_buf_clear(out);
		pk_buf_printf(out, "is %s", agent_state(agent));
	} else if (out->len == 0 && scalar(agent, "resources", "gpus") > 0 &&
		   value_real(wanted, "gpus") == 0 &&
		   !value_is(agent, "attributes." ATTRIBUTE_FOUND_GPUS, "true")) {
		pk_buf_add_str(out, "is kept for tasks that ask for gpus");
	} else if (out->len == 0) {
		pk_buf_add_str(out, "has room, but none of its offers has been large enough");
	}
	return large_enough;
}

bool wait_explain(json_t *wanted, const char *role, const json_t *agents, const json_t *roles,
		  struct pk_strs *lines)
{
	size_t count = json_array_size(agents);
	bool possible = count == 0;

	DOC_EACH (each, roles) {
		if (path_is_within(role, value_str(each.at, "name")))
			explain_quota(wanted, each.at, lines);
	}
	DOC_EACH (agent, agents) {
		pk_buf_auto_t why = PK_BUF_INIT;

		possible |= explain_agent(wanted, role, agent.at, &why);
		if (agent.index < AGENTS_EXPLAINED)
			pk_strs_printf(lines, "%s %s", agent_name(agent.at), pk_buf_str(&why));
	}
	if (count > AGENTS_EXPLAINED)
		pk_strs_printf(lines, "and %zu more: see paddock agents", count - AGENTS_EXPLAINED);
	if (count == 0)
		pk_strs_add(lines, pk_bytes_str("the cluster has no agent"));
	return possible;
}
