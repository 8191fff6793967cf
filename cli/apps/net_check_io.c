/* paddock net check and paddock net vips, which ask the paddock-net of a node. */
#include "base/mem.h"
#include "cli/tasks/members_io.h"
#include "cli/tasks/task_io.h"

/* The node waits this often at most: for three name servers, and for the connections. */
#define WAITS_PER_CHECK 4

static int net_address(struct remote *r, const json_t *agent, struct peer *out)
{
	if (r->masters.current.prefix[0] != '\0') {
		*out = peer_below(&r->masters.current, "/network/", value_str(agent, "id"));
		return 0;
	}
	int rc = agent_address(r, agent, out);
	out->port = USUAL_PORT_NETWORK;
	return rc;
}

static int ask_node(struct remote *r, const json_t *agent, const struct request *q, json_t **answer)
{
	struct peer net;
	int rc = net_address(r, agent, &net);

	if (rc != 0)
		return rc;
	rc = remote_ask(r, &net, q, answer);
	if (rc != 0 && r->status == 0)
		return pk_err_wrap(&r->err,
				   "paddock-net does not answer on %s; is it running there",
				   agent_name(agent));
	if (rc == 0 && !json_is_object(*answer))
		return pk_err_set(&r->err, PK_EPROTO, "%s:%u is not paddock-net", net.host,
				  net.port);
	return rc;
}

static int refuse_source(struct remote *r, const char *word)
{
	return pk_err_set(&r->err, PK_ENOENT,
			  "%s has no running task to connect from: see paddock tasks", word);
}

/* Finds a running task of the app or pod `word`, or else the task or the member that `word` names. */
static int find_source(struct remote *r, const char *word, json_t **task)
{
	pk_text_auto_t *prefix = pk_asprintf("%s.instance-", word + (word[0] == '/'));
	json_auto_t *tasks = NULL;
	int rc = task_list(r, &tasks);

	for (char *slash = prefix; (slash = strchr(slash, '/')) != NULL;)
		*slash = '_';
	DOC_EACH (each, tasks)
		if (*task == NULL && value_is(each.at, "state", "TASK_RUNNING") &&
		    strncmp(value_str(each.at, "id"), prefix, strlen(prefix)) == 0)
			*task = json_incref(each.at);
	if (rc != 0 || *task != NULL)
		return rc;
	if (word[0] != '/')
		*task = json_incref(task_pick(tasks, word, &r->err));
	else
		refuse_source(r, word);
	if (*task == NULL &&
	    (*task = json_incref(member_find(r, tasks, word, MEMBER_LIVE))) == NULL)
		return r->err.code;
	return value_is(*task, "state", "TASK_RUNNING") ? 0 : refuse_source(r, word);
}

static void print_verdict(const json_t *verdict, const json_t *task, const json_t *agent)
{
	struct table t = table_new("step result details");

	table_text(&t, "from");
	table_text(&t, "ok");
	table_cell(&t, "%s on %s", value_str(task, "id"), agent_name(agent));
	DOC_EACH (step, value_at(verdict, "steps")) {
		table_text(&t, value_str(step.at, "step"));
		table_text(&t, value_flag(step.at, "ok") ? "ok" : "FAILED");
		table_text(&t, value_str(step.at, "text"));
	}
	table_print(&t, "");
}

int cmd_net_check(struct remote *r)
{
	const struct cli *c = r->cli;
	json_auto_t *task = NULL, *agent = NULL, *verdict = NULL;

	if (strchr(c->args.items[1], ':') == NULL)
		return pk_err_set(&r->err, PK_EINVAL, "'%.100s' has no port: write TO:PORT",
				  c->args.items[1]);
	int rc = find_source(r, c->args.items[0], &task);
	if (rc == 0)
		rc = agent_by_id(r, value_str(task, "slave_id"), &agent);
	if (rc != 0)
		return rc;
	json_auto_t *question = json_pack("{ss so ss sI}", "task", value_str(task, "id"), "to",
					  value_string(c->args.items[1]), "protocol",
					  c->set.udp ? "udp" : "tcp", "waitMs",
					  (json_int_t)c->set.net_wait_ms);
	rc = ask_node(r, agent,
		      &(struct request){ .target = "/v1/check",
					 .json = question,
					 .timeout_ms = r->timeout_ms +
						       WAITS_PER_CHECK * c->set.net_wait_ms },
		      &verdict);
	if (rc != 0)
		return r->status == 400 ? (r->err.code = PK_EINVAL) : rc;
	if (c->set.json)
		doc_print(verdict);
	else
		print_verdict(verdict, task, agent);
	return value_flag(verdict, "ok")
		       ? 0
		       : pk_err_set(&r->err, PK_ESTATE, "the connection fails at the %.10s",
				    value_str(verdict, "endsAt"));
}

static int find_node(struct remote *r, json_t **agent)
{
	json_auto_t *agents = NULL;

	if (r->cli->args.count > 0)
		return agent_find(r, r->cli->args.items[0], agent);
	int rc = agent_list(r, &agents);
	DOC_EACH (each, agents)
		if (*agent == NULL && value_flag(each.at, "active"))
			*agent = json_incref(each.at);
	return rc == 0 && *agent == NULL
		       ? pk_err_set(&r->err, PK_ENOENT, "the cluster has no agent")
		       : rc;
}

static void print_vips(const json_t *listing)
{
	struct table t = table_new("vip address protocol app tasks");

	DOC_EACH (vip, value_at(listing, "vips")) {
		table_text(&t, value_str(vip.at, "name"));
		table_cell(&t, "%s:%d", value_str(vip.at, "address"),
			   (int)value_int(vip.at, "port"));
		table_members(&t, vip.at, "protocol app");
		table_cell(&t, "%zu", value_count(vip.at, "backends"));
	}
	table_print(&t, "No app or pod has a VIP.");
	if (value_count(listing, "problems") == 0)
		return;
	t = table_new("problem");
	DOC_EACH (problem, value_at(listing, "problems"))
		table_text(&t, json_is_string(problem.at) ? json_string_value(problem.at) : "");
	table_print(&t, "");
}

int cmd_net_vips(struct remote *r)
{
	json_auto_t *agent = NULL, *listing = NULL;
	int rc = find_node(r, &agent);

	if (rc == 0)
		rc = ask_node(r, agent, &(struct request){ .target = "/v1/vips" }, &listing);
	if (rc == 0 && r->cli->set.json)
		doc_print(listing);
	else if (rc == 0)
		print_vips(listing);
	return rc;
}
