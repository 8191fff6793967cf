#include "cli/status/report_io.h"

#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "cli/gateway_io.h"
#include "cli/table.h"
#include "survey/survey_io.h"

#define NODES_SHOWN 8

int report_fetch(struct remote *r, json_t **report)
{
	int rc = remote_gateway(
		r,
		&(struct request){ .target = "/paddock/v1/daemons",
				   .timeout_ms = r->timeout_ms + 3 * SURVEY_ANSWER_MS },
		report);

	if (rc == 0 && !json_is_array(value_at(*report, "daemons")))
		return pk_err_set(&r->err, PK_EPROTO, "the gateway's answer lists no daemons");
	return rc;
}

static uint16_t first_port(const json_t *daemon)
{
	return (uint16_t)value_int(json_array_get(value_at(daemon, "ports"), 0), "port");
}

void report_store_health(const json_t *report, struct health *h)
{
	DOC_EACH (d, value_at(report, "daemons")) {
		if (!value_is(d.at, "kind", "store") || h->count == HEALTH_SERVERS_MAX)
			continue;
		struct server_health *s = &h->servers[h->count++];
		const char *problem = json_string_value(
			json_array_get(value_at(d.at, "problems"), 0));

		snprintf(s->host, sizeof(s->host), "%s", value_str(d.at, "host"));
		s->port = first_port(d.at);
		s->answers = *value_str(d.at, "srvr") != '\0';
		health_read_srvr(s, value_str(d.at, "srvr"));
		health_read_rows(s, value_str(d.at, "srvr"));
		health_read_mntr(s, value_str(d.at, "mntr"));
		snprintf(s->disk_problem, sizeof(s->disk_problem), "%s",
			 value_str(d.at, "disk_problem"));
		if (!s->serving && problem != NULL)
			snprintf(s->error, sizeof(s->error), "%s", problem);
	}
	health_judge(h);
}

static const char *kind_of(const json_t *daemon)
{
	return value_is(daemon, "kind", "scheduler") ? "marathon" : value_str(daemon, "kind");
}

/* Returns the word that a local cluster has for that state. */
static const char *state_of(const json_t *daemon)
{
	if (!value_is(daemon, "state", "ok"))
		return value_is(daemon, "state", "missing") ? "down" : value_str(daemon, "state");
	if (value_is(daemon, "role", "standby"))
		return "standby";
	if (value_is(daemon, "kind", "master"))
		return "leading";
	return value_is(daemon, "kind", "agent") ? "registered" : "serving";
}

json_t *report_daemons(const json_t *report)
{
	json_auto_t *counts = json_object();
	json_t *list = json_array();

	DOC_EACH (d, value_at(report, "daemons")) {
		json_int_t id = json_integer_value(json_object_get(counts, kind_of(d.at))) + 1;

		if (value_is(d.at, "kind", "store"))
			continue;
		json_object_set_new(counts, kind_of(d.at), json_integer(id));
		json_array_append_new(
			list,
			json_pack("{s:s, s:I, s:s, s:n, s:s, s:i, s:s, s:s, s:s, s:O?}", "kind",
				  kind_of(d.at), "id", id, "state", state_of(d.at), "pid", "host",
				  value_str(d.at, "host"), "port", first_port(d.at), "node",
				  value_str(d.at, "node"), "version", value_str(d.at, "version"),
				  "commit", value_str(d.at, "commit"), "problems",
				  value_at(d.at, "problems")));
	}
	return list;
}

json_t *report_builds(const json_t *report)
{
	json_t *builds = json_object();

	DOC_EACH (d, value_at(report, "daemons")) {
		/* A store that answered only some questions has told its version, but not its commit. */
		if (*value_str(d.at, "version") == '\0' || value_is(d.at, "state", "silent"))
			continue;
		pk_text_auto_t *name = value_text(d.at, "commit") != NULL
					       ? pk_asprintf("%s (commit %s)",
							     value_str(d.at, "version"),
							     value_str(d.at, "commit"))
					       : pk_strdup(value_str(d.at, "version"));
		json_t *build = value_ensure(builds, name,
					     json_pack("{s:i, s:[]}", "daemons", 0, "nodes"));

		json_object_set_new(build, "daemons",
				    json_integer(value_int(build, "daemons") + 1));
		if (!value_lists(value_at(build, "nodes"), value_str(d.at, "node")))
			json_array_append_new(value_at(build, "nodes"),
					      json_string(value_str(d.at, "node")));
	}
	return builds;
}

static void print_builds(const json_t *report)
{
	json_auto_t *builds = report_builds(report);

	printf(json_object_size(builds) > 1 ? "\nAn upgrade is not finished:\n" : "\n");
	DOC_MEMBERS (builds, name, build) {
		size_t count = (size_t)value_int(build, "daemons");
		pk_buf_auto_t nodes = PK_BUF_INIT;

		DOC_EACH (node, value_at(build, "nodes"))
			if (node.index <= NODES_SHOWN)
				pk_buf_printf(&nodes, "%s%s", node.index > 0 ? ", " : "",
					      node.index < NODES_SHOWN ? json_string_value(node.at)
								       : "...");
		if (json_object_size(builds) == 1)
			cli_say("The daemons run version %s.", name);
		else
			cli_say("  %s: %zu daemon%s, on %s", name, count, plural(count),
				pk_buf_str(&nodes));
	}
}

void report_print(const json_t *report)
{
	struct table t = table_new("daemon node address is version");
	json_auto_t *daemons = report_daemons(report);

	DOC_EACH (d, daemons) {
		const char *host = value_str(d.at, "host");

		table_members(&t, d.at, "kind node");
		if (value_int(d.at, "port") == 0)
			table_text(&t, host);
		else
			table_cell(&t, strchr(host, ':') != NULL ? "[%s]:%.0f" : "%s:%.0f", host,
				   value_real(d.at, "port"));
		table_members(&t, d.at, "state version");
	}
	putchar('\n');
	table_print(&t, "no other daemon is known");
	print_builds(report);
}

void report_print_problems(const json_t *report)
{
	if (value_count(report, "problems") > 0)
		cli_say("%s", "");
	DOC_EACH (problem, value_at(report, "problems"))
		cli_say("problem: %s",
			json_is_string(problem.at) ? json_string_value(problem.at) : "");
}
