#include "survey/causes.h"

#include "api/value.h"
#include "base/mutant.h"
#include "survey/clocks.h"
#include "survey/daemon_list.h"

static void blame_machine(json_t *node)
{
	json_array_clear(value_at(node, "problems"));
	json_object_set_new(node, "is_cause", json_true());
}

/* `heard` is the set of machines on which some daemon has answered. */
static void judge_machine(json_t *node, const json_t *heard, bool has_majority)
{
	if (value_text(node, "clock_problem") != NULL) {
		blame_machine(node);
		daemon_list_problem(node, "has a clock that %s.", value_str(node, "clock_problem"));
	} else if (*value_str(node, "machine_problem") != '\0') {
		json_object_set_new(node, "is_cause", json_true());
	} else if (json_object_get(heard, value_str(node, "node")) == NULL) {
		json_object_set_new(node, "is_cause", json_true());
		daemon_list_problem(
			node, "may be switched off or cut off, because nothing else answers at %s.",
			value_str(node, "host"));
		if (has_majority)
			daemon_list_problem(node,
					    "can be taken out with paddock cluster remove %s, if "
					    "it is lost for good.",
					    value_str(node, "node"));
	}
}

/* Servers that answer and do not serve may only be electing, so half of the servers must be silent. */
static void judge_store(json_t *daemon_list)
{
	size_t i, servers = 0, silent = 0, serving = 0, nodes = 0;
	const json_t *daemon;

	json_array_foreach (value_at(daemon_list, "daemons"), i, daemon) {
		bool is_store = value_is(daemon, "kind", "store");

		nodes += value_is(daemon, "kind", "node");
		servers += is_store;
		silent += is_store && value_is(daemon, "state", "silent");
		serving += is_store && value_is(daemon, "state", "ok");
	}
	if (nodes == 0 || servers == 0 || serving > 0 || silent * 2 < servers)
		return;
	json_array_clear(value_at(daemon_list, "problems"));
	json_object_set_new(daemon_list, "lost_majority", json_true());
	daemon_list_problem(
		daemon_list,
		"The store has no majority, with %zu of its %zu servers. Tasks keep running, but "
		"nothing can be changed until more servers are back.%s",
		servers - silent, servers,
		silent < servers
			? " If their machines are lost for good, run paddock cluster recover."
			: "");
}

static bool starts_with(const char *text, const char *start)
{
	return pk_bytes_starts(pk_bytes_str(text), pk_bytes_str(start));
}

static void blame_disks_for_cluster(json_t *daemon_list)
{
	json_t *kept = json_array(), *consequences = json_array(), *problem;
	size_t i;

	json_array_foreach (value_at(daemon_list, "problems"), i, problem) {
		const char *text = json_string_value(problem);
		bool follows = starts_with(text, "No ") || starts_with(text, "The store ") ||
			       starts_with(text, "The election ");

		json_array_append(follows ? consequences : kept, problem);
	}
	json_object_set_new(daemon_list, "problems", kept);
	json_object_set_new(daemon_list, "disk_consequences", consequences);
}

static void judge_disks(json_t *daemon_list)
{
	json_auto_t *machines = json_object();
	json_t *daemons = value_at(daemon_list, "daemons"), *daemon;
	size_t i, servers = 0, good = 0;

	json_array_foreach (daemons, i, daemon) {
		if (!value_is(daemon, "kind", "store"))
			continue;
		servers++;
		if (value_text(daemon, "disk_problem") == NULL) {
			good += value_is(daemon, "state", "ok");
			continue;
		}
		if (!value_is(daemon, "state", "ok"))
			json_array_clear(value_at(daemon, "problems"));
		json_array_insert(value_at(daemon, "problems"), 0,
				  value_at(daemon, "disk_problem"));
		json_object_del(daemon, "caused_by");
		value_set_add(machines, value_str(daemon, "node"));
	}
	if (json_object_size(machines) == 0 || value_flag(daemon_list, "lost_majority"))
		return;
	if (good * 2 <= servers)
		blame_disks_for_cluster(daemon_list);
	json_array_foreach (daemons, i, daemon) {
		bool shares_disk = json_object_get(machines, value_str(daemon, "node")) != NULL;

		if (value_is(daemon, "state", "ok") || value_at(daemon, "disk_problem") != NULL ||
		    value_at(daemon, "caused_by") != NULL || value_flag(daemon, "is_cause") ||
		    starts_with(value_str(daemon, "diagnosis"), "is stopped"))
			continue;
		if (shares_disk || (good * 2 <= servers && !value_is(daemon, "state", "silent")))
			json_object_set_new(daemon, "caused_by", json_string(CAUSE_DISK));
	}
}

void causes_find(json_t *daemon_list)
{
	json_auto_t *heard = json_object(), *blamed = json_object();
	json_t *daemons = value_at(daemon_list, "daemons"), *daemon;
	size_t i;

	clocks_judge(daemons);
	judge_store(daemon_list);
	json_array_foreach (daemons, i, daemon)
		if (!value_is(daemon, "state", "silent"))
			value_set_add(heard, value_str(daemon, "node"));
	json_array_foreach (daemons, i, daemon) {
		if (value_is(daemon, "kind", "node"))
			judge_machine(daemon, heard, !value_flag(daemon_list, "lost_majority"));
		if (MUTANT(silent_machine_healthy) &&
		    json_object_get(heard, value_str(daemon, "node")) == NULL) {
			json_array_clear(value_at(daemon, "problems"));
			json_object_set_new(daemon, "state", json_string("ok"));
		}
		if (value_flag(daemon, "is_cause"))
			value_set_add(blamed, value_str(daemon, "node"));
	}
	json_array_foreach (daemons, i, daemon) {
		if (value_count(daemon, "problems") == 0 || value_flag(daemon, "is_cause"))
			continue;
		if (json_object_get(blamed, value_str(daemon, "node")) != NULL)
			json_object_set(daemon, "caused_by", value_at(daemon, "node"));
		else if (value_flag(daemon_list, "lost_majority") &&
			 !value_is(daemon, "state", "silent"))
			json_object_set_new(daemon, "caused_by", json_string(CAUSE_STORE));
	}
	judge_disks(daemon_list);
}
