/*
 * paddock status.
 */
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <sys/param.h>

#include "base/mem.h"
#include "cli/gateway_io.h"
#include "cli/local/cluster_meet_io.h"
#include "cli/local/cluster_secure_io.h"
#include "cli/local/daemons_io.h"
#include "cli/local/local_io.h"
#include "cli/place_io.h"
#include "cli/status/diagnose_io.h"
#include "cli/status/report_io.h"
#include "cli/status/troubles_io.h"
#include "cli/tls_io.h"
#include "survey/problem_rows.h"

#define QUICK_MS 1000 /* a server that is well has answered by then */
#define ASK_MS   3000

static const char *const verdict_names[] = {
	[HEALTH_OK] = "ok",
	[HEALTH_DEGRADED] = "degraded",
	[HEALTH_DOWN] = "down",
};

static const int exits[] = { CLI_OK, CLI_FAILED, CLI_NO_ANSWER }; /* by verdict */

static void set_number(json_t *o, const char *key, int64_t v)
{
	json_object_set_new(o, key, v >= 0 ? json_integer(v) : json_null());
}

/* An empty text becomes null. */
static void set_text(json_t *o, const char *key, const char *text)
{
	json_object_set_new(o, key, *text != '\0' ? json_string(text) : json_null());
}

/* Returns -1 unless server i is a running process of a local cluster. */
static int pid_of(const struct cluster *c, size_t i)
{
	return c != NULL && proc_alive(&c->servers[i].proc) ? c->servers[i].proc.pid : -1;
}

static json_t *server_json(const struct health *h, const struct cluster *c, size_t i)
{
	const struct server_health *s = &h->servers[i];
	pk_text_auto_t *zxid = pk_asprintf("0x%" PRIx64, (uint64_t)s->zxid);
	json_t *o = json_object();

	if (c != NULL) {
		set_number(o, "id", c->servers[i].id);
		set_number(o, "pid", pid_of(c, i));
		set_number(o, "admin_port", c->servers[i].ports[CLUSTER_ADMIN_PORT]);
		set_number(o, "metrics_port", c->servers[i].ports[CLUSTER_METRICS_PORT]);
	}
	json_object_set_new(o, "host", json_string(s->host));
	set_number(o, "port", s->port != 0 ? s->port : -1);
	json_object_set_new(o, "answers", json_boolean(s->answers));
	json_object_set_new(o, "serving", json_boolean(s->serving));
	set_text(o, "mode", s->mode);
	set_text(o, "version", s->version);
	set_text(o, "zxid", s->serving ? zxid : "");
	set_number(o, "lag", s->lag);
	set_number(o, "sessions", s->sessions);
	set_number(o, "connections", s->connections);
	set_number(o, "znodes", s->znodes);
	set_number(o, "ephemerals", s->ephemerals);
	set_number(o, "watches", s->watches);
	set_number(o, "data_bytes", s->data_bytes);
	set_number(o, "outstanding", s->outstanding);
	set_number(o, "open_files", s->fds);
	set_number(o, "uptime_ms", s->uptime_ms);
	set_number(o, "peers_by_address", s->by_address);
	json_object_set_new(o, "latency_avg_ms",
			    s->latency_avg_ms >= 0 ? json_real(s->latency_avg_ms) : json_null());
	set_text(o, "error", s->error);
	if (s->problem[0] != '\0')
		set_text(o, "problem", s->problem);
	if (json_is_array(s->rows))
		json_object_set(o, "problems", s->rows);
	if (s->store_id != 0)
		json_object_set_new(o, "store_id", json_sprintf("%016" PRIx64, s->store_id));
	return o;
}

static void status_json(const struct health *h, const struct cluster *c, json_t *daemons,
			const json_t *report, const json_t *troubles)
{
	json_auto_t *root = json_pack("{s:s, s:s}", "health", verdict_names[h->verdict], "summary",
				      h->why);

	PK_ASSERT(root != NULL);
	set_number(root, "leader",
		   h->leader >= 0 && c != NULL ? c->servers[h->leader].id : h->leader);
	json_t *list = value_ensure(root, "servers", json_array());
	for (size_t i = 0; i < h->count; i++)
		json_array_append_new(list, server_json(h, c, i));
	if (h->conflict[0] != '\0')
		json_object_set_new(root, "conflict", value_string(h->conflict));
	if (daemons != NULL)
		json_object_set(root, "daemons", daemons);
	if (report != NULL) {
		json_object_set(root, "problems", value_at(report, "problems"));
		json_object_set_new(root, "builds", report_builds(report));
	}
	if (troubles != NULL)
		json_object_set(root, "troubles", value_at(troubles, "troubles"));
	pk_ignore(json_dumpf(root, stdout, JSON_INDENT(2)), "main looks at stdout");
	putchar('\n');
}

static void cell(int64_t v, int width)
{
	if (v >= 0)
		printf(" %*" PRId64, width, v);
	else
		printf(" %*s", width, "-");
}

static const char *state_name(const struct health *h, const struct server_health *s, int pid)
{
	if (s->serving)
		return s->mode;
	if (s->answers)
		return "not serving";
	if (s->port == 0)
		return "not asked";
	if (h->verdict == HEALTH_OK) /* The leader says that the server keeps up. */
		return "unreachable";
	return pid > 0 ? "silent" : "down";
}

/* The table shows a server that is down, so the others need not say that they miss it. */
static void print_rows(const struct cli *cli, const struct health *h, const struct server_health *s)
{
	DOC_EACH (row, s->rows)
		if (h->serving == h->count || !value_is(row.at, "peer", "store"))
			printf("    %s%s %s%s\n",
			       cli_colour(cli, problem_row_degrades(row.at) ? CLI_RED : CLI_YELLOW),
			       value_str(row.at, "cause"), value_str(row.at, "cure"),
			       cli_colour(cli, CLI_PLAIN));
}

/* `with_rows` is false if a list of troubles follows, which has them. */
static void status_table(const struct cli *cli, const struct health *h, const struct cluster *c,
			 bool with_rows)
{
	static const enum cli_colour colours[] = { CLI_GREEN, CLI_YELLOW, CLI_RED };
	const char *plain = cli_colour(cli, CLI_PLAIN);
	bool by_address = false;

	printf("%s%-6s%s %s\n\n", cli_colour(cli, colours[h->verdict]), verdict_names[h->verdict],
	       plain, h->why);
	printf("%s%-3s %-21s %-11s %-14s %8s %8s %8s %7s %8s%s\n", cli_colour(cli, CLI_DIM),
	       c != NULL ? "id" : "#", "server", "is", "zxid", "lag", "sessions", "znodes",
	       "watches", "pid", plain);
	for (size_t i = 0; i < h->count; i++) {
		const struct server_health *s = &h->servers[i];
		char where[HEALTH_ADDRESS_BYTES], zxid[32];
		enum cli_colour colour = !s->serving && s->port != 0 ? CLI_RED
					 : (int)i == h->leader       ? CLI_GREEN
								     : CLI_PLAIN;
		int pid = pid_of(c, i);

		snprintf(zxid, sizeof(zxid), "0x%" PRIx64, (uint64_t)s->zxid);
		printf("%-3d %-21s %s%-11s%s %-14s", c != NULL ? c->servers[i].id : (int)i + 1,
		       health_address(s, where), cli_colour(cli, colour), state_name(h, s, pid),
		       plain, s->serving ? zxid : "-");
		cell(s->lag, 8);
		cell(s->sessions, 8);
		cell(s->znodes, 8);
		cell(s->watches, 7);
		cell(pid, 8);
		putchar('\n');
		if (!s->serving && s->error[0] != '\0')
			printf("    %s%s%s\n", cli_colour(cli, CLI_DIM), s->error, plain);
		if (s->problem[0] != '\0')
			printf("    %s%s%s\n", cli_colour(cli, CLI_YELLOW), s->problem, plain);
		if (with_rows)
			print_rows(cli, h, s);
		by_address = by_address || s->by_address == 1;
	}
	if (h->conflict[0] != '\0')
		printf("\n%s%s%s\n", cli_colour(cli, CLI_YELLOW), h->conflict, plain);
	if (by_address)
		puts("\nservers know each other by their addresses alone: "
		     "paddock.peerTrust=addresses");
}

/* Nothing was named and there is no cluster: is there a server where they usually are? */
static int no_cluster(const struct cli *cli, const struct place *p)
{
	return cli_fail(
		cli, CLI_NO_CLUSTER,
		"there is no cluster in %s, and nobody answers at " PLACE_LOOPBACK
		": start one with %s, log in with paddock login URL, or name servers with --server",
		p->cluster.dir != NULL ? p->cluster.dir : "a directory of yours", p->up);
}

/* Servers that were named, and those that they name. */
static void look_at_named(const struct cli *cli, struct health *h, struct net_loop *l,
			  struct net_tls *tls, int64_t timeout_ms)
{
	struct diagnosis d = { .mistake = false };

	health_ask(h, l, tls, timeout_ms < QUICK_MS ? timeout_ms : QUICK_MS);
	if (h->serving == 0)
		diagnose(cli, h, l, tls, &d);
	if (d.mistake) {
		snprintf(h->why, sizeof(h->why), "%.255s", d.text);
		return;
	}
	if (h->serving == 0 && timeout_ms > QUICK_MS)
		health_ask(h, l, tls, timeout_ms);
	health_ask_others(h, l, tls, timeout_ms);
}

static void degrade(struct health *h, int64_t problems)
{
	if (h->verdict != HEALTH_OK)
		return;
	h->verdict = HEALTH_DEGRADED;
	snprintf(h->why, sizeof(h->why), "the store serves, but see the %s below",
		 problems > 1 ? "problems" : "problem");
}

static void degrade_by_rows(struct health *h)
{
	int64_t count = 0;

	for (size_t i = 0; i < h->count; i++)
		DOC_EACH (row, h->servers[i].rows)
			count += problem_row_degrades(row.at);
	if (count > 0)
		degrade(h, count);
}

static int show(struct remote *r, struct place *p, struct health *h, struct net_tls *tls)
{
	const struct cli *cli = r->cli;
	const struct cluster *c = p->kind == PLACE_CLUSTER ? &p->cluster : NULL;
	int64_t timeout_ms = MIN(cli->set.timeout_ms, ASK_MS);
	bool well = true;

	if (c != NULL)
		health_ask(h, r->loop, tls, timeout_ms);
	else
		look_at_named(cli, h, r->loop, tls, timeout_ms);
	health_ask_alone(h, r->loop, tls, timeout_ms);
	if (p->kind == PLACE_LAST_HOPE && !h->servers[0].answers)
		return no_cluster(cli, p);
	json_auto_t *daemons = c != NULL && c->daemon_count > 0 ? daemons_status(r, c, &well)
								: NULL;
	json_auto_t *troubles = daemons != NULL ? troubles_of_local(r, c, h, daemons) : NULL;

	if (!well || value_flag(troubles, "degraded"))
		degrade(h, value_int(troubles, "count"));
	degrade_by_rows(h);
	if (cli->set.json)
		status_json(h, c, daemons, NULL, troubles);
	else
		status_table(cli, h, c, troubles == NULL);
	if (!cli->set.json && daemons != NULL) {
		daemons_status_print(daemons);
		troubles_print(cli, troubles);
	}
	return exits[h->verdict];
}

static int status_by_servers(struct remote *r)
{
	const struct cli *cli = r->cli;
	struct place p = PLACE_INIT;
	struct health h = { 0 };
	struct net_tls *tls = NULL;
	int rc = place_find(&p, cli->set.server, cli->set.dir, &r->err);
	int failed = rc == PK_ENOENT ? CLI_NO_CLUSTER : CLI_FAILED;

	if (rc == 0 && p.kind == PLACE_CLUSTER) {
		pk_ignore(cluster_meet(&p.cluster, r->loop), "the servers say it");
		cluster_health_targets(&p.cluster, &h);
	} else if (rc == 0) {
		rc = health_parse_servers(&h, p.servers, &r->err);
	}
	if (rc == 0)
		rc = cli_tls(cli, &tls, &r->err);
	if (rc == 0 && tls == NULL && p.kind == PLACE_CLUSTER)
		tls = cluster_admin_tls(&p.cluster);
	int status = rc == 0 ? show(r, &p, &h, tls)
			     : cli_fail(cli, rc == PK_EINVAL ? CLI_USAGE : failed, "%s",
					r->err.text);
	health_release(&h);
	place_release(&p);
	net_tls_free(tls);
	return status;
}

/* ---- through a gateway ---- */

static int show_report(struct remote *r, const json_t *report, const json_t *troubles)
{
	struct health h = { 0 };
	json_auto_t *daemons = report_daemons(report);
	size_t problems = value_count(report, "problems");

	report_store_health(report, &h);
	if (problems > 0 || value_flag(troubles, "degraded"))
		degrade(&h, MAX((int64_t)problems, value_int(troubles, "count")));
	if (r->cli->set.json) {
		status_json(&h, NULL, daemons, report, troubles);
	} else {
		status_table(r->cli, &h, NULL, false);
		report_print(report);
		/* Troubles of the same survey name each of its problems. */
		if (value_at(troubles, "daemon_list") == NULL)
			report_print_problems(report);
		troubles_print(r->cli, troubles);
	}
	health_release(&h);
	return exits[h.verdict];
}

/* A user with a role for some groups sees their apps and troubles. The status tells whether the scheduler answers. */
static int show_own_troubles(struct remote *r)
{
	struct pk_err refusal = r->err;
	int64_t end_ms = net_now_ms(r->loop) + r->timeout_ms;
	json_auto_t *troubles = troubles_from_gateway(r);

	/* For such a user the gateway does not wait for slow daemons. */
	while (value_count(troubles, "pending") > 0 && net_now_ms(r->loop) < end_ms) {
		local_pause(r->loop, QUICK_MS);
		json_decref(troubles);
		troubles = troubles_from_gateway(r);
	}
	if (r->status != 200) {
		r->err = refusal;
		return PK_EAUTH;
	}
	int rc = r->cli->set.json
			 ? remote_scheduler(r, &(struct request){ .target = "/v2/leader" }, NULL)
			 : cmd_app_list(r);

	if (r->cli->set.json)
		doc_print_line(json_pack("{s:O*}", "troubles", value_at(troubles, "troubles")));
	else if (value_int(troubles, "count") + (int64_t)value_count(troubles, "pending") > 0)
		troubles_print(r->cli, troubles);
	else if (rc == 0)
		cli_say("nothing in your groups needs a look");
	return rc;
}

/* Returns whether nothing names the store's servers, and there is no local cluster. */
static bool names_nothing(const struct cli *cli)
{
	struct place p = PLACE_INIT;
	struct pk_err err = PK_ERR_INIT;
	bool nothing = place_find(&p, cli->set.server, cli->set.dir, &err) == 0 &&
		       p.kind == PLACE_LAST_HOPE;

	place_release(&p);
	return nothing;
}

/* ---- the command ---- */

static int show_status(struct remote *r)
{
	const struct cli_settings *set = &r->cli->set;
	bool has_flag = set->context != NULL || set->gateway != NULL;
	json_auto_t *report = NULL;

	if (set->server != NULL || (!has_flag && cli_variable("PADDOCK_SERVER") != NULL))
		return status_by_servers(r);
	int rc = gateway_use_named(r);
	if (rc == 0 && names_nothing(r->cli))
		rc = gateway_use_saved(r);
	if (rc <= 0)
		return rc < 0 ? rc : status_by_servers(r);
	gateway_choose(r);
	json_auto_t *troubles = troubles_from_gateway(r);
	if (r->status == 0)
		return r->err.code;
	if (json_is_array(value_at(troubles, "daemon_list.daemons")))
		return show_report(r, value_at(troubles, "daemon_list"), troubles);
	rc = report_fetch(r, &report);
	if (rc == PK_EAUTH && r->status == 403)
		return show_own_troubles(r);
	return rc == 0 ? show_report(r, report, troubles) : rc;
}

int cmd_status(const struct cli *cli)
{
	return remote_run(cli, show_status);
}
