/*
 * paddock tasks, agents, frameworks, roles and offers. --json prints the master's own objects.
 */
#include <stdio.h>

#include "cli/apps/app_io.h"
#include "cli/tasks/members_io.h"
#include "cli/tasks/task_io.h"

#define NAME_SHOWN_MAX 32
#define QUEUE_MS       2000

/* Names by id, for the columns of a table. */
struct names {
	json_t *agents, *frameworks;
};

static int names_load(struct remote *r, struct names *n)
{
	json_auto_t *agents = NULL, *answer = NULL;
	int rc = agent_list(r, &agents);

	if (rc == 0)
		rc = remote_master_call(r, "GET_FRAMEWORKS", NULL, &answer);
	n->agents = doc_index(agents, "id");
	n->frameworks = doc_index(value_at(answer, "get_frameworks.frameworks"),
				  "framework_info.id.value");
	json_object_update_new(n->frameworks,
			       doc_index(value_at(answer, "get_frameworks.completed_frameworks"),
					 "framework_info.id.value"));
	return rc;
}

/* Adds two cells: the framework and the agent of a task or an offer. */
static void add_names(struct table *t, const struct names *n, const json_t *of)
{
	table_text(t, value_str(json_object_get(n->frameworks, value_str(of, "framework_id")),
				"framework_info.name"));
	table_text(t, agent_name(json_object_get(n->agents, value_str(of, "slave_id"))));
}

/* Adds three cells: cpus, mem and disk, each with "/total" where `totals` has it. */
static void add_resources(struct table *t, const json_t *resources, const json_t *totals)
{
	static const char *const names[] = { "cpus", "mem", "disk" };

	for (size_t i = 0; i < PK_COUNT(names); i++) {
		char revocable[sizeof("disk_revocable")];

		/* An agent's total is its ordinary resources, so only those are set against it. */
		snprintf(revocable, sizeof(revocable), "%s_revocable", names[i]);
		struct amount has = amount_of(
			names[i], value_real(resources, names[i]) +
					  (totals == NULL ? value_real(resources, revocable) : 0));

		if (value_at(totals, names[i]) != NULL)
			table_cell(t, "%s/%s", has.text,
				   amount_of(names[i], value_real(totals, names[i])).text);
		else
			table_text(t, has.text);
	}
}

struct listing {
	int (*load)(struct remote *r, json_t **list);
	const char *headings;
	void (*add_row)(struct table *t, const json_t *row, const struct names *n);
	bool wants_names;
	const char *if_empty;
};

static int print_list(struct remote *r, const struct listing *l, const json_t *list)
{
	struct names names = { 0 };
	int rc = l->wants_names && !r->cli->set.json ? names_load(r, &names) : 0;

	if (rc == 0 && r->cli->set.json) {
		doc_print(list);
	} else if (rc == 0) {
		struct table t = table_new(l->headings);

		DOC_EACH (row, list)
			l->add_row(&t, row.at, &names);
		table_print(&t, l->if_empty);
	}
	json_decref(names.agents);
	json_decref(names.frameworks);
	return rc;
}

static int show(struct remote *r, const struct listing *l)
{
	json_auto_t *list = NULL;
	int rc = l->load(r, &list);

	return rc == 0 ? print_list(r, l, list) : rc;
}

/* ---- tasks ---- */

static int load_tasks(struct remote *r, json_t **list)
{
	const char *part = r->cli->args.count > 0 ? r->cli->args.items[0] : "";
	json_auto_t *all = NULL, *matches = json_array();
	int rc = task_list(r, &all);

	DOC_EACH (task, all) {
		if (task_is_within(task.at, part) ||
		    strstr(value_str(task.at, "id"), part) != NULL ||
		    strstr(value_str(task.at, "name"), part) != NULL)
			json_array_append(matches, task.at);
	}
	if (rc == 0 && json_array_size(matches) == 0)
		member_list(r, all, part, matches);
	*list = json_array();
	DOC_EACH (task, matches)
		if (r->cli->set.all || !task_has_ended(task.at))
			json_array_append(*list, task.at);
	return rc;
}

static void add_task(struct table *t, const json_t *task, const struct names *n)
{
	const json_t *healthy = value_at(doc_last(value_at(task, "statuses")), "healthy");
	struct amount state = task_state_word(value_str(task, "state"));
	struct amount age = amount_age((double)net_wall_ms() / 1000 - task_started_s(task));
	struct short_id id = task_short_id(task);

	table_text(t, *id.text != '\0' ? id.text : value_str(task, "id"));
	table_shortened(t, value_str(task, "name"), NAME_SHOWN_MAX);
	table_text(t, json_is_false(healthy) && !task_has_ended(task) ? "unhealthy" : state.text);
	table_text(t, task_started_s(task) > 0 ? age.text : "");
	add_names(t, n, task);
	add_resources(t, value_at(task, "resources"), NULL);
}

static void add_numbered_task(struct table *t, const json_t *task, const struct names *n)
{
	add_task(t, task, n);
	member_add_cell(t, member_number(task));
}

/* The master knows a task only once it has a place; those that wait are in their scheduler. */
static void print_waiting(struct remote *r)
{
	json_auto_t *answer = NULL;

	r->timeout_ms = QUEUE_MS;
	pk_ignore(remote_scheduler(r, &(struct request){ .target = APP_QUEUE }, &answer),
		  "a cluster need not have a scheduler");
	DOC_EACH (entry, value_at(answer, "queue")) {
		pk_buf_auto_t why = PK_BUF_INIT;

		app_explain_wait(entry.at, &why);
		if (why.len > 0)
			cli_note("%s", pk_buf_str(&why));
	}
}

#define TASK_HEADINGS "id name state age framework agent cpus mem disk"

int cmd_tasks(struct remote *r)
{
	json_auto_t *list = NULL;
	bool has_members = false;
	int rc = load_tasks(r, &list);

	if (rc != 0)
		return rc;
	if (!r->cli->set.json)
		members_ask_numbers(r, list);
	DOC_EACH (task, list)
		has_members = has_members || member_number(task.at) != MEMBER_NONE;
	const struct listing listing = {
		.headings = has_members ? TASK_HEADINGS " number" : TASK_HEADINGS,
		.add_row = has_members ? add_numbered_task : add_task,
		.wants_names = true,
		.if_empty = "no tasks; paddock run starts one, --all shows those that have ended",
	};

	rc = print_list(r, &listing, list);
	if (rc == 0 && !r->cli->set.json)
		print_waiting(r);
	return rc;
}

/* ---- agents ---- */

static int load_agents(struct remote *r, json_t **list)
{
	int rc = agent_list(r, list);

	if (rc == 0 && !r->cli->set.json) {
		json_auto_t *unreachable = agent_list_unreachable(r);

		json_array_extend(*list, unreachable);
	}
	return rc;
}

static void add_agent(struct table *t, const json_t *agent, const struct names *n)
{
	pk_ignore(n, "not loaded");
	table_text(t, agent_name(agent));
	if (value_at(agent, "port") != NULL)
		table_cell(t, "%s:%.0f", value_str(agent, "hostname"), value_real(agent, "port"));
	else
		table_text(t, value_str(agent, "hostname"));
	table_text(t, agent_state(agent));
	add_resources(t, value_at(agent, "used_resources"), value_at(agent, "resources"));
	table_text(t, value_str(agent, "id"));
}

int cmd_agents(struct remote *r)
{
	static const struct listing listing = {
		.load = load_agents,
		.headings = "name address state cpus mem disk id",
		.add_row = add_agent,
		.if_empty = "no agent is registered",
	};

	return show(r, &listing);
}

/* ---- frameworks and offers ---- */

static int load_frameworks(struct remote *r, json_t **list)
{
	json_auto_t *answer = NULL;
	int rc = remote_master(r, &(struct request){ .target = "/frameworks" }, &answer);

	*list = json_array();
	json_array_extend(*list, value_at(answer, "frameworks"));
	if (r->cli->set.all)
		json_array_extend(*list, value_at(answer, "completed_frameworks"));
	return rc;
}

static const char *framework_state(const json_t *framework)
{
	if (value_real(framework, "unregistered_time") > 0)
		return "completed";
	if (!value_flag(framework, "connected"))
		return "disconnected";
	return value_flag(framework, "active") ? "active" : "inactive";
}

static void add_framework(struct table *t, const json_t *framework, const struct names *n)
{
	struct pk_buf roles = PK_BUF_INIT;

	pk_ignore(n, "not loaded");
	doc_join(value_at(framework, "roles"), &roles);
	if (roles.len == 0)
		pk_buf_add_str(&roles, value_str(framework, "role"));
	table_text(t, value_str(framework, "name"));
	table_text(t, framework_state(framework));
	table_cell(t, "%zu", value_count(framework, "tasks"));
	add_resources(t, value_at(framework, "used_resources"), NULL);
	table_text(t, value_str(framework, "id"));
	table_take(t, &roles);
}

int cmd_frameworks(struct remote *r)
{
	static const struct listing listing = {
		.load = load_frameworks,
		.headings = "name state tasks cpus mem disk id roles",
		.add_row = add_framework,
		.if_empty = "no framework is subscribed; --all shows those that have ended",
	};

	return show(r, &listing);
}

static int load_offers(struct remote *r, json_t **list)
{
	json_auto_t *frameworks = NULL;
	int rc = load_frameworks(r, &frameworks);

	*list = json_array();
	DOC_EACH (framework, frameworks)
		json_array_extend(*list, value_at(framework.at, "offers"));
	return rc;
}

static void add_offer(struct table *t, const json_t *offer, const struct names *n)
{
	add_names(t, n, offer);
	table_text(t, value_str(offer, "allocation_info.role"));
	add_resources(t, value_at(offer, "resources"), NULL);
	table_text(t, value_str(offer, "id"));
}

int cmd_offers(struct remote *r)
{
	static const struct listing listing = {
		.load = load_offers,
		.headings = "framework agent role cpus mem disk id",
		.add_row = add_offer,
		.wants_names = true,
		.if_empty = "no framework holds an offer",
	};

	return show(r, &listing);
}

/* ---- roles ---- */

static int load_roles(struct remote *r, json_t **list)
{
	return remote_master_list(r, "/roles", "roles", list);
}

static void add_role(struct table *t, const json_t *role, const struct names *n)
{
	pk_ignore(n, "not loaded");
	table_text(t, value_str(role, "name"));
	table_cell(t, "%g", value_real(role, "weight"));
	table_cell(t, "%zu", value_count(role, "frameworks"));
	add_resources(t, value_at(role, "quota.consumed"), value_at(role, "quota.limit"));
}

int cmd_roles(struct remote *r)
{
	static const struct listing listing = {
		.load = load_roles,
		.headings = "role weight frameworks cpus mem disk",
		.add_row = add_role,
		.if_empty = "no role is in use",
	};

	return show(r, &listing);
}
