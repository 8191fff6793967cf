#include "cli/status/troubles_io.h"

#include <stdio.h>

#include "api/trouble.h"
#include "base/mem.h"
#include "base/problems.h"
#include "cli/gateway_io.h"
#include "cli/table.h"
#include "survey/daemon_list.h"
#include "survey/problem_rows.h"
#include "survey/troubles.h"

#define GATEWAY_MS         25000 /* the gateway waits up to 20 s for its daemons */
#define CONSEQUENCES_SHOWN 4
#define DAEMON_MS          5000

static const struct request fresh_list = {
	.target = "/paddock/v1/troubles?fresh=true&daemon_list=true", .timeout_ms = GATEWAY_MS
};

json_t *troubles_from_gateway(struct remote *r)
{
	struct trouble_report reports[TROUBLE_SOURCES] = { 0 };
	json_t *list = NULL;

	if (remote_gateway(r, &fresh_list, &list) == 0)
		return list;
	reports[TROUBLES_OF_DAEMONS].failure = r->err.text;
	return troubles_merge(reports, NULL);
}

/* ---- a local cluster ------------------------------------------------------------------------- */

static const json_t *find_daemon(const json_t *daemons, const char *kind, const char *state)
{
	DOC_EACH (d, daemons)
		if (value_is(d.at, "kind", kind) && value_is(d.at, "state", state))
			return d.at;
	return NULL;
}

/* Returns whether the daemon should run, and does not answer. */
static bool is_missing(const struct cluster *c, size_t index, const json_t *daemon)
{
	return c->servers[c->count + index].proc.pid != 0 &&
	       (value_is(daemon, "state", "down") || value_is(daemon, "state", "silent"));
}

/* Adds a daemon that runs to the list, if it has problems. */
static void add_problems_of(struct remote *r, json_t *daemon_list, const char *kind,
			    const json_t *row)
{
	const struct request q = { .target = PROBLEMS_PATH, .timeout_ms = DAEMON_MS };
	struct peer peer = remote_local_peer(r, (uint16_t)value_int(row, "port"));
	json_auto_t *answer = NULL;

	if (value_int(row, "port") == 0 || value_is(row, "state", "down") ||
	    value_is(row, "state", "silent") || remote_ask(r, &peer, &q, &answer) != 0 ||
	    value_count(answer, "problems") == 0)
		return;
	json_t *daemon = daemon_list_daemon(daemon_list, kind, value_str(row, "host"),
					    value_int(row, "port"));
	if (value_is(daemon, "role", ""))
		json_object_set_new(
			daemon, "role",
			json_string(value_is(row, "state", "serving") ? "leader" : "standby"));
	problem_rows_note(daemon, value_at(answer, "problems"));
}

static json_t *daemon_list_of(struct remote *r, const struct cluster *c, const struct health *store,
			      const json_t *daemons)
{
	json_t *daemon_list = daemon_list_new();

	for (size_t i = 0; i < store->count; i++) {
		const struct server_health *s = &store->servers[i];
		json_t *daemon = daemon_list_daemon(daemon_list, "store", s->host, s->port);

		problem_rows_note(daemon, s->rows);
		if (s->disk_problem[0] != '\0')
			json_object_set_new(daemon, "disk_problem", value_string(s->disk_problem));
		if (s->serving)
			continue;
		json_object_set_new(daemon, "state", json_string("silent"));
		daemon_list_problem(daemon, s->answers ? "does not serve." : "does not answer.");
	}
	DOC_EACH (each, daemons) {
		const json_t *row = each.at;
		const char *kind = value_is(row, "kind", "marathon") ? "scheduler"
								     : value_str(row, "kind");
		uint16_t port = (uint16_t)value_int(row, "port");

		if (value_is(row, "kind", "master") && value_is(row, "state", "leading"))
			daemon_list_add_candidate(daemon_list, kind, value_str(row, "host"), port);
		add_problems_of(r, daemon_list, kind, row);
		if (!is_missing(c, each.index, row))
			continue;
		json_t *daemon = daemon_list_daemon(daemon_list, kind, value_str(row, "host"),
						    port);
		json_object_set_new(daemon, "state", json_string("silent"));
		daemon_list_problem(daemon, "is %s. paddock logs %s.%d shows why.",
				    value_str(row, "state"), value_str(row, "kind"),
				    (int)value_int(row, "id"));
	}
	daemon_list_conclude(daemon_list);
	return daemon_list;
}

static json_t *merge_here(struct remote *r, const struct cluster *c, const struct health *store,
			  const json_t *daemons)
{
	const json_t *scheduler = find_daemon(daemons, "marathon", "serving");
	const int64_t ports[TROUBLE_SOURCES] = {
		[TROUBLES_OF_MASTER] = value_int(find_daemon(daemons, "master", "leading"), "port"),
		[TROUBLES_OF_SERVICES] = value_int(scheduler, "port"),
		[TROUBLES_OF_JOBS] = value_int(scheduler, "jobs_port"),
		[TROUBLES_OF_MAP] = value_int(find_daemon(daemons, "scope", "serving"), "port"),
	};
	json_t *documents[TROUBLE_SOURCES] = { [TROUBLES_OF_DAEMONS] = daemon_list_of(r, c, store,
										      daemons) };
	struct trouble_report reports[TROUBLE_SOURCES];
	char *failures[TROUBLE_SOURCES] = { 0 };

	for (enum trouble_source s = 0; s < TROUBLE_SOURCES; s++) {
		const struct request q = { .target = troubles_target(s), .timeout_ms = DAEMON_MS };
		struct peer peer = remote_local_peer(r, (uint16_t)ports[s]);

		if (ports[s] != 0 && remote_ask(r, &peer, &q, &documents[s]) != 0)
			failures[s] = pk_strdup(r->err.text);
		reports[s] = (struct trouble_report){ documents[s], failures[s], false };
	}
	json_t *list = troubles_merge(reports, NULL);

	for (enum trouble_source s = 0; s < TROUBLE_SOURCES; s++) {
		json_decref(documents[s]);
		free(failures[s]);
	}
	return list;
}

json_t *troubles_of_local(struct remote *r, const struct cluster *c, const struct health *store,
			  const json_t *daemons)
{
	const json_t *gateway = find_daemon(daemons, "gateway", "serving");
	struct peer peer = remote_local_peer(r, (uint16_t)value_int(gateway, "port"));
	json_t *list = NULL;

	/* The gateway would wait for a store that is down, and for a daemon that hangs. */
	if (gateway != NULL && store->verdict != HEALTH_DOWN &&
	    doc_find(daemons, "state", "silent") == NULL &&
	    remote_ask(r, &peer, &fresh_list, &list) == 0)
		return list;
	return merge_here(r, c, store, daemons);
}

/* ---- printing -------------------------------------------------------------------------------- */

static void add_consequences(struct table *t, const json_t *trouble)
{
	int64_t count = value_int(trouble, "consequence_count");
	pk_buf_auto_t names = PK_BUF_INIT;

	if (count == 0)
		return;
	DOC_EACH (each, value_at(trouble, "consequences"))
		if (each.index < CONSEQUENCES_SHOWN)
			pk_buf_printf(&names, "%s%s%s", each.index > 0 ? ", " : "",
				      value_is(each.at, "kind", "link")    ? "a link from "
				      : value_is(each.at, "kind", "agent") ? "agent "
									   : "",
				      value_str(each.at, "name"));
	if (count > CONSEQUENCES_SHOWN)
		pk_buf_printf(&names, " and %lld more", (long long)count - CONSEQUENCES_SHOWN);
	for (int column = 0; column < 3; column++)
		table_text(t, " ");
	table_cell(t, "This also affects %s.", pk_buf_str(&names));
}

static void print_known(const struct cli *cli, const json_t *list)
{
	int64_t count = value_int(list, "count");
	int64_t unlisted = count - (int64_t)value_count(list, "troubles");
	struct table t = table_new("is kind name why");

	DOC_EACH (each, value_at(list, "troubles")) {
		bool is_bad = value_is(each.at, "state", "bad");

		table_text(&t, value_text_or(each.at, "word", is_bad ? "failed" : "warning"));
		table_members(&t, each.at, "kind name");
		if (value_text(each.at, "event") != NULL && value_int(each.at, "since") > 0)
			table_cell(&t, "%s Reported for %s.", value_str(each.at, "text"),
				   trouble_span(net_wall_ms() - value_int(each.at, "since")).text);
		else
			table_text(&t, value_str(each.at, "text"));
		add_consequences(&t, each.at);
	}
	printf("\n%s%lld thing%s a look, the worst first:%s\n", cli_colour(cli, CLI_BOLD),
	       (long long)count, count == 1 ? " needs" : "s need", cli_colour(cli, CLI_PLAIN));
	table_print(&t, "");
	if (unlisted > 0)
		printf("and %lld more\n", (long long)unlisted);
}

void troubles_print(const struct cli *cli, const json_t *list)
{
	if (*value_str(list, "backups") != '\0')
		cli_say("%s", value_str(list, "backups"));
	if (value_int(list, "count") > 0)
		print_known(cli, list);
	DOC_EACH (source, value_at(list, "pending"))
		cli_say("the list may lack troubles of the %s, which did not answer in time",
			json_is_string(source.at) ? json_string_value(source.at) : "");
}
