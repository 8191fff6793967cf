/*
 * paddock stats: what tasks really use. CPU is the difference of two samples of the agents'
 * /monitor/statistics, which counts by executor: the tasks of one group show the group's figures.
 * Agents and evictions follow the tasks in a cluster that has revocable resources or has evicted.
 */
#include <stdio.h>

#include "base/mem.h"
#include "cli/local/local_io.h"
#include "cli/tasks/task_io.h"
#include "cli/tasks/utilisation.h"

#define SAMPLE_MS 1000
#define MIB       1048576.0

static int choose_tasks(struct remote *r, json_t *chosen)
{
	json_auto_t *all = NULL;
	int rc = task_list(r, &all);

	DOC_EACH (task, r->cli->args.count == 0 ? all : NULL) {
		if (value_is(task.at, "state", "TASK_RUNNING"))
			json_array_append(chosen, task.at);
	}
	for (size_t i = 0; rc == 0 && i < r->cli->args.count; i++) {
		rc = task_find_among(r, all, r->cli->args.items[i], chosen);
		if (rc == 0 && task_has_ended(doc_last(chosen)))
			rc = pk_err_set(&r->err, PK_ESTATE, "%s has ended",
					value_str(doc_last(chosen), "id"));
	}
	return rc;
}

static char *sample_key(const char *agent_id, const json_t *of, const char *executor_id)
{
	return pk_asprintf("%s/%s/%s", agent_id, value_str(of, "framework_id"), executor_id);
}

static void sample_agent(struct remote *r, const json_t *agent, json_t *sample)
{
	struct request request = { .target = "/monitor/statistics" };
	json_auto_t *executors = NULL;
	struct peer peer;

	if (agent_address(r, agent, &peer) != 0 || remote_ask(r, &peer, &request, &executors) != 0)
		cli_note("%s: %s", agent_name(agent), r->err.text);
	DOC_EACH (e, executors) {
		pk_text_auto_t *key = sample_key(value_str(agent, "id"), e.at,
						 value_str(e.at, "executor_id"));

		json_object_set(sample, key, value_at(e.at, "statistics"));
	}
}

/* Statistics by sample_key, from each agent that has one of the tasks. */
static json_t *sample_all(struct remote *r, const json_t *tasks, const json_t *agents)
{
	json_t *wanted = doc_index(tasks, "slave_id"), *sample = json_object();

	DOC_EACH (agent, agents) {
		if (json_object_get(wanted, value_str(agent.at, "id")) != NULL)
			sample_agent(r, agent.at, sample);
	}
	json_decref(wanted);
	return sample;
}

static double growth(const json_t *before, const json_t *after, const char *name)
{
	return value_real(after, name) - value_real(before, name);
}

/* Returns the cpus in use between two samples of an executor, or -1 if one sample is missing. */
static double cpus_between(const json_t *before, const json_t *after)
{
	double seconds = before != NULL ? growth(before, after, "timestamp") : 0;
	double busy = growth(before, after, "cpus_user_time_secs") +
		      growth(before, after, "cpus_system_time_secs");

	return seconds <= 0 ? -1 : busy > 0 ? busy / seconds : 0;
}

static json_t *usage_of(const json_t *task, const json_t *first, const json_t *second)
{
	pk_text_auto_t *key = sample_key(value_str(task, "slave_id"), task, task_executor_id(task));
	json_t *before = json_object_get(first, key), *after = json_object_get(second, key);
	double cpus = cpus_between(before, after);

	return json_pack("{s:s, s:s, s:o, s:O?, s:O?}", "id", value_str(task, "id"), "slave_id",
			 value_str(task, "slave_id"), "cpus_used",
			 cpus >= 0 ? json_real(cpus) : json_null(), "resources",
			 value_at(task, "resources"), "statistics", after);
}

static void add_bytes(struct table *t, const json_t *usage, const char *path)
{
	struct amount size = amount_size(value_real(usage, path) / MIB);

	table_text(t, value_at(usage, path) != NULL ? size.text : "");
}

static void print_usage(const json_t *list)
{
	struct table t = table_new(
		"id cpus-used cpus mem-used mem disk-used received sent revocable");

	DOC_EACH (usage, list) {
		const json_t *cpus = value_at(usage.at, "cpus_used");
		double spare_cpus = value_real(usage.at, "resources.cpus_revocable"),
		       spare_mem = value_real(usage.at, "resources.mem_revocable");

		table_text(&t, value_str(usage.at, "id"));
		if (json_is_number(cpus))
			table_cell(&t, "%.2f", json_number_value(cpus));
		else
			table_text(&t, "");
		table_cell(&t, "%g", value_real(usage.at, "resources.cpus") + spare_cpus);
		add_bytes(&t, usage.at, "statistics.mem_rss_bytes");
		table_text(&t, amount_size(value_real(usage.at, "resources.mem") + spare_mem).text);
		add_bytes(&t, usage.at, "statistics.disk_used_bytes");
		add_bytes(&t, usage.at, "statistics.net_rx_bytes");
		add_bytes(&t, usage.at, "statistics.net_tx_bytes");
		table_cell(&t, "%s%s%s", spare_cpus > 0 ? "cpus" : "",
			   spare_cpus > 0 && spare_mem > 0 ? "," : "", spare_mem > 0 ? "mem" : "");
	}
	table_print(&t, "no task is running");
}

/* Returns {"cpus", "mem"} by agent id. It adds executors up, so that a group counts once. */
static json_t *use_by_agent(const json_t *first, json_t *second)
{
	json_t *all = json_object();

	DOC_MEMBERS (second, key, after) {
		pk_text_auto_t *id = pk_strndup(key, strcspn(key, "/"));
		const json_t *sum = json_object_get(all, id);
		double cpus = cpus_between(json_object_get(first, key), after);

		json_object_set_new(all, id,
				    json_pack("{s:f, s:f}", "cpus",
					      value_real(sum, "cpus") + (cpus > 0 ? cpus : 0),
					      "mem",
					      value_real(sum, "mem") +
						      value_real(after, "mem_rss_bytes") / MIB));
	}
	return all;
}

/* Returns owned, or NULL. Apache Mesos has no such route. */
static json_t *read_evictions(struct remote *r)
{
	json_t *evictions = NULL;

	if (remote_master(r, &(struct request){ .target = "/paddock/evictions" }, &evictions) == 0)
		return evictions;
	if (r->status != 404 && r->cli->set.by_agent)
		cli_note("the evictions are not known: %s", r->err.text);
	json_decref(evictions);
	return NULL;
}

static void print_evictions(const json_t *evictions, const json_t *agents)
{
	struct table t = evictions_table(evictions, agents, (double)net_wall_ms() / 1000);

	putchar('\n');
	cli_say("Evictions under this leader: %.0f for a higher priority, %.0f for memory.",
		value_real(evictions, "counts.priority"), value_real(evictions, "counts.memory"));
	table_print(&t, "you may see none of the evicted tasks");
}

static void print_agents(struct remote *r, const json_t *agents, const json_t *used)
{
	json_auto_t *list = utilisation_of(agents, used), *evictions = read_evictions(r);
	bool has_evicted = value_real(evictions, "counts.priority") > 0 ||
			   value_real(evictions, "counts.memory") > 0;

	if (r->cli->set.json) {
		doc_print_line(json_pack("{s:O, s:O?}", "agents", list, "evictions", evictions));
		return;
	}
	if (!r->cli->set.by_agent && !has_evicted && !utilisation_has_revocable(list))
		return;
	struct table t = utilisation_table(list);

	if (!r->cli->set.by_agent)
		putchar('\n');
	table_print(&t, "the cluster has no agent");
	if (has_evicted)
		print_evictions(evictions, agents);
}

static void measure(struct remote *r, const json_t *tasks, const json_t *agents)
{
	json_auto_t *first = sample_all(r, tasks, agents);

	local_pause(r->loop, SAMPLE_MS);
	json_auto_t *second = sample_all(r, tasks, agents), *list = json_array();
	DOC_EACH (task, tasks)
		json_array_append_new(list, usage_of(task.at, first, second));
	json_auto_t *used = use_by_agent(first, second);
	const struct cli_settings *set = &r->cli->set;

	if (!set->by_agent && set->json)
		doc_print_line(json_incref(list));
	else if (!set->by_agent)
		print_usage(list);
	if (set->by_agent || (!set->json && r->cli->args.count == 0))
		print_agents(r, agents, used);
}

int cmd_stats(struct remote *r)
{
	int rc;

	if (r->cli->set.by_agent && r->cli->args.count > 0)
		return pk_err_set(&r->err, PK_EINVAL, "--by-agent adds up all tasks: name none");
	do {
		json_auto_t *tasks = json_array(), *agents = NULL;

		rc = choose_tasks(r, tasks);
		if (rc == 0)
			rc = agent_list(r, &agents);
		if (rc == 0)
			measure(r, tasks, agents);
	} while (rc == 0 && r->cli->set.follow && fflush(stdout) == 0);
	return rc;
}
