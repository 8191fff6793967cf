#include "cli/tasks/task_io.h"

#include "base/mem.h"
#include "cli/apps/folder_io.h"
#include "cli/tasks/members_io.h"
#include "net/http/relay.h"

static void add_parameter(struct pk_buf *out, const char *before, const char *value)
{
	pk_buf_add_str(out, before);
	net_url_add(out, value);
}

static int list_with(struct remote *r, const char *query, const char *value, const char *key,
		     json_t **list)
{
	pk_buf_auto_t target = PK_BUF_INIT;

	add_parameter(&target, query, value);

	return remote_master_list(r, pk_buf_str(&target), key, list);
}

int task_list(struct remote *r, json_t **tasks)
{
	return remote_master_list(r, "/tasks?limit=-1&order=asc", "tasks", tasks);
}

int agent_list(struct remote *r, json_t **agents)
{
	return remote_master_list(r, "/slaves", "slaves", agents);
}

json_t *agent_list_unreachable(struct remote *r)
{
	json_auto_t *registry = NULL;
	json_t *agents = json_array();

	pk_ignore(remote_master(r, &(struct request){ .target = "/registrar(1)/registry" },
				&registry),
		  "an ACL may hide the registry");
	DOC_EACH (entry, value_at(registry, "unreachable.slaves"))
		json_array_append_new(agents, json_pack("{s:s, s:s, s:b}", "id",
							value_str(entry.at, "id.value"), "hostname",
							value_str(entry.at, "paddock_hostname"),
							"unreachable", true));
	return agents;
}

/* A whole id spares the list of all tasks. */
static int list_candidates(struct remote *r, const char *word, json_t **tasks)
{
	int rc = list_with(r, "/tasks?task_id=", word, "tasks", tasks);

	if (rc != 0 || json_array_size(*tasks) > 0)
		return rc;
	json_decref(*tasks);
	*tasks = NULL;
	return task_list(r, tasks);
}

static int find_among(struct remote *r, json_t *tasks, const char *word, enum member_need need,
		      json_t *chosen)
{
	if (task_pick_all(tasks, word, chosen, &r->err) == 0)
		return 0;
	pk_text_auto_t *app = folder_find_app(r, word);

	if (app == NULL)
		return json_array_append(chosen, member_find(r, tasks, word, need)) == 0
			       ? 0
			       : r->err.code;

	return task_pick_all(tasks, app, chosen, &r->err);
}

int task_find_among(struct remote *r, json_t *tasks, const char *word, json_t *chosen)
{
	return find_among(r, tasks, word, MEMBER_LIVE, chosen);
}

int task_find_all(struct remote *r, const char *word, json_t *chosen)
{
	json_auto_t *tasks = NULL;
	int rc = list_candidates(r, word, &tasks);

	return rc == 0 ? find_among(r, tasks, word, MEMBER_LIVE, chosen) : rc;
}

int task_find_output(struct remote *r, const char *word, json_t *chosen)
{
	json_auto_t *tasks = NULL;
	int rc = list_candidates(r, word, &tasks);

	return rc == 0 ? find_among(r, tasks, word, MEMBER_OUTPUT, chosen) : rc;
}

int task_find_running(struct remote *r, const char *word, json_t **task)
{
	json_auto_t *all = json_array();
	int rc = task_find_all(r, word, all);
	json_t *first = json_array_get(all, 0), *oldest = NULL;

	if (rc != 0)
		return rc;
	DOC_EACH (each, all) {
		/* The instances of a numbered app have different names. */
		bool is_of_app = strstr(value_str(each.at, "id"), "._app.") != NULL;

		if ((!is_of_app && !value_is(each.at, "name", value_str(first, "name"))) ||
		    strcmp(task_service(each.at).text, task_service(first).text) != 0)
			return pk_err_set(
				&r->err, PK_ENOENT,
				"%s means several tasks, such as %s and %s: name one app or task",
				word, task_label(first).text, task_label(each.at).text);
		if (value_is(each.at, "state", "TASK_RUNNING") &&
		    task_container_id(each.at) != NULL &&
		    (oldest == NULL || task_started_s(each.at) < task_started_s(oldest)))
			oldest = each.at;
	}
	if (oldest == NULL)
		return pk_err_set(&r->err, PK_ESTATE, "%s is not running: its state is %s",
				  value_str(first, "id"),
				  task_state_word(value_str(first, "state")).text);
	if (json_array_size(all) > 1)
		cli_note("using %s, one of %zu instances", member_label(oldest).text,
			 json_array_size(all));
	*task = json_incref(oldest);
	return 0;
}

int task_find(struct remote *r, const char *word, json_t **task)
{
	json_auto_t *tasks = NULL;
	int rc = list_candidates(r, word, &tasks);

	if (rc != 0)
		return rc;
	*task = json_incref(task_pick(tasks, word, &r->err));
	return *task != NULL ? 0 : PK_ENOENT;
}

int agent_find(struct remote *r, const char *word, json_t **agent)
{
	json_auto_t *agents = NULL;
	int rc = agent_list(r, &agents);

	if (rc != 0)
		return rc;
	*agent = json_incref(agent_pick(agents, word, &r->err));
	return *agent != NULL ? 0 : PK_ENOENT;
}

int task_refresh(struct remote *r, json_t **task)
{
	json_auto_t *tasks = NULL;
	int rc = list_with(r, "/tasks?task_id=", value_str(*task, "id"), "tasks", &tasks);
	json_t *now = doc_find(tasks, "framework_id", value_str(*task, "framework_id"));

	if (now != NULL) {
		json_decref(*task);
		*task = json_incref(now);
	} else if (rc == 0) {
		rc = pk_err_set(&r->err, PK_ENOENT, "the master no longer knows task %s",
				value_str(*task, "id"));
	}
	return rc;
}

int agent_by_id(struct remote *r, const char *id, json_t **agent)
{
	json_auto_t *agents = NULL;
	int rc = list_with(r, "/slaves?slave_id=", id, "slaves", &agents);

	*agent = json_incref(doc_find(agents, "id", id));
	if (rc == 0 && *agent == NULL)
		rc = pk_err_set(&r->err, PK_ENOENT,
				"agent %s is unreachable or has left the cluster", id);
	return rc;
}

int agent_address(struct remote *r, const json_t *agent, struct peer *out)
{
	bool https = r->masters.current.https;

	if (r->masters.current.prefix[0] != '\0') {
		*out = peer_below(&r->masters.current, "/agent/", value_str(agent, "id"));
		return 0;
	}
	/* A certificate names the host; without TLS the address is the safer way there. */
	if (peer_parse(out, value_str(agent, https && !r->is_local_tls ? "hostname" : "pid"),
		       (int)value_real(agent, "port"), https, &r->err) != 0)
		return pk_err_set(&r->err, PK_EPROTO, "the master has no address for agent %s",
				  value_str(agent, "id"));
	return 0;
}

int agent_address_by_id(struct remote *r, const char *id, struct peer *out)
{
	json_auto_t *agent = NULL;

	return agent_by_id(r, id, &agent) == 0 ? agent_address(r, agent, out) : r->err.code;
}

/* task_id may be NULL. */
static int post_form(struct remote *r, const char *target, const char *framework_id,
		     const char *task_id)
{
	pk_buf_auto_t form = PK_BUF_INIT;

	add_parameter(&form, "frameworkId=", framework_id);
	if (task_id != NULL)
		add_parameter(&form, "&taskId=", task_id);

	return remote_master(r, &(struct request){ .target = target, .form = pk_buf_str(&form) },
			     NULL);
}

int task_kill(struct remote *r, const json_t *task)
{
	int rc = post_form(r, "/paddock/kill", value_str(task, "framework_id"),
			   value_str(task, "id"));

	if (rc == PK_ENOENT)
		return pk_err_set(&r->err, rc,
				  "%s has just ended, or the master is Apache Mesos, where only a "
				  "task's framework can kill it",
				  value_str(task, "id"));
	return rc;
}

static bool has_live_task(struct remote *r, const char *framework_id)
{
	json_auto_t *tasks = NULL;
	bool live = list_with(r, "/tasks?framework_id=", framework_id, "tasks", &tasks) != 0;

	DOC_EACH (task, tasks)
		live = live || !task_has_ended(task.at);
	return live;
}

void task_release_detached(struct remote *r, bool all)
{
	json_auto_t *answer = NULL;

	pk_ignore(remote_master_call(r, "GET_FRAMEWORKS", NULL, &answer), "then there are none");
	DOC_EACH (f, value_at(answer, "get_frameworks.frameworks")) {
		const char *id = value_str(f.at, "framework_info.id.value");

		if (!value_is(f.at, "framework_info.name", TASK_DETACHED_FRAMEWORK))
			continue;
		if (all || (!value_flag(f.at, "connected") &&
			    value_count(f.at, "allocated_resources") == 0 && !has_live_task(r, id)))
			pk_ignore(post_form(r, "/teardown", id, NULL), "the next call tries again");
	}
}
