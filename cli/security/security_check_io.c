/*
 * paddock security check: asks the ports that the cluster's daemons report, without a login, and judges the daemons' flags.
 *
 * Each port is first greeted in plain text and by TLS. The questions follow on each way that answers.
 */
#include "cli/security/security_check_io.h"

#include <stdio.h>

#include "base/mem.h"
#include "cli/gateway_io.h"
#include "cli/local/local_io.h"
#include "cli/security/security_teams.h"
#include "cli/table.h"
#include "recipes/election.h"
#include "survey/daemon_query_io.h"
#include "survey/problem_rows.h"
#include "survey/public.h"
#include "survey/survey_io.h"
#include "zkproto/server_spec.h"

#define AT_ONCE_PER_HOST 2 /* more handshakes would starve the daemons of a small machine */
#define CLOSE_ALL                                                                                  \
	"paddock cluster init and paddock up --secure make a secure cluster, and paddock "         \
	"security "                                                                                \
	"enable secures running appliances."

/* One port of one daemon. */
struct checked_port {
	bool timed_out;
	const json_t *daemon;
	const char *kind, *name, *host;
	uint16_t port;
	const struct exposure *exposure; /* NULL: it speaks ZooKeeper's protocol */
	json_t *open;                    /* each question that it answers, as key and as value */
	bool reached;
	bool speaks[2]; /* plain, TLS */
	bool cut_short; /* a question got no answer */
};

struct check {
	bool is_incomplete; /* a port that other machines may reach was not checked */
	bool has_open_port;
	struct remote *remote;
	json_t *daemon_list;
	json_t *routes; /* by the gateway's prefix: the paths of an OpenAPI document */
	struct net_tls *anonymous;
	struct inquiries *inquiries;
	struct checked_port *checked_ports;
	size_t checked_port_count;
	json_t *findings, *notes, *upgrade, *remaining;
};

/* ---- who is there ---------------------------------------------------------------------------- */

static void on_daemon_list(void *owner, json_t *daemon_list)
{
	struct check *c = owner;

	c->daemon_list = json_incref(daemon_list);
}

static struct net_tls *tls_for(void *owner, enum trust_kind kind)
{
	const struct check *c = owner;

	return c->remote->cli->set.tls && (kind == TRUST_KIND_MASTER || kind == TRUST_KIND_AGENT)
		       ? c->remote->tls
		       : NULL;
}

/* Lists the daemons of a cluster that has no gateway. */
static int survey_without_gateway(struct check *c, const char *master, bool *is_local)
{
	struct remote *r = c->remote;
	struct election_url url;
	char host[REMOTE_HOST_BYTES];
	uint16_t port;

	if (election_url_parse(&url, master, NULL) != 0)
		return pk_err_set(&r->err, PK_EINVAL,
				  "write --master as zk://HOST:2181/mesos: the store knows all "
				  "masters and schedulers");
	pk_text_auto_t *marathon = pk_asprintf("zk://%s/marathon", url.servers);
	const struct survey_config cfg = { .master = master,
					   .marathon = marathon,
					   .tls_for = tls_for,
					   .authorization = r->authorization };
	url.servers[strcspn(url.servers, ",")] = '\0';
	*is_local = net_host_port_parse(url.servers, 0, host, sizeof(host), &port, NULL) == 0 &&
		    server_host_is_loopback(host);
	int rc = remote_master(r, &(struct request){ .target = "/health" }, NULL);
	struct survey *s = rc == 0 ? survey_start(r->loop, &cfg, daemon_list_new(), on_daemon_list,
						  c, &r->err)
				   : NULL;
	while (s != NULL && c->daemon_list == NULL)
		net_loop_turn(r->loop, true);
	survey_free(s);
	election_url_release(&url);
	json_array_append_new(c->notes,
			      json_string("DNS servers, balancers, and schedulers outside "
					  "/marathon: only a gateway knows them, by its flags."));
	return c->daemon_list != NULL ? 0 : r->err.code;
}

/* Sets *is_local if the cluster's loopback addresses are this machine's. */
static int find_daemons(struct check *c, bool *is_local)
{
	struct remote *r = c->remote;

	if (r->cli->set.master != NULL)
		return survey_without_gateway(c, r->cli->set.master, is_local);
	r->timeout_ms += 3 * SURVEY_ANSWER_MS;
	int rc = remote_gateway(r, &(struct request){ .target = "/paddock/v1/daemons" },
				&c->daemon_list);
	r->timeout_ms -= 3 * SURVEY_ANSWER_MS;
	*is_local = server_host_is_loopback(r->gateways.current.host);
	if (rc == 0 && value_count(c->daemon_list, "daemons") == 0)
		return pk_err_set(&r->err, PK_EPROTO, "the gateway lists no daemons");
	return rc;
}

static void note(struct check *c, const struct checked_port *d, const char *why)
{
	json_array_append_new(c->notes, json_sprintf("%s %s:%u (%s): %s", d->kind, d->host, d->port,
						     d->name, why));
}

static void add_checked_port(struct check *c, const json_t *daemon, const json_t *port,
			     bool is_local)
{
	struct checked_port d = { .daemon = daemon,
				  .kind = value_str(daemon, "kind"),
				  .name = value_str(port, "name"),
				  .host = value_str(daemon, "host"),
				  .port = (uint16_t)value_int(port, "port") };
	bool host_is_loopback = server_host_is_loopback(d.host);

	d.exposure = exposure_of(d.kind, d.name);
	if (public_allows(d.kind, d.name, "*"))
		return;
	if (host_is_loopback ? !is_local : value_text(port, "host") != NULL) {
		note(c, &d, "it listens on its own machine's loopback address.");
	} else if (d.exposure == NULL && !value_is(port, "protocol", "zookeeper")) {
		c->is_incomplete = true;
		note(c, &d, "this version of paddock does not know that port.");
	} else {
		d.open = json_object();
		c->checked_ports = pk_realloc(c->checked_ports,
					      (c->checked_port_count + 1) * sizeof(d));
		c->checked_ports[c->checked_port_count++] = d;
	}
}

/* Fetches the routes of such a port with the login, so that a new route is asked without being named here. */
static void fetch_routes(struct check *c, const struct checked_port *d)
{
	const char *prefix = d->exposure != NULL ? d->exposure->prefix : NULL;
	json_t *document = NULL;

	if (prefix == NULL || c->remote->cli->set.master != NULL ||
	    json_object_get(c->routes, prefix) != NULL || !value_is(d->daemon, "state", "ok"))
		return;
	if (remote_get(c->remote, remote_gateway, &document, "%s%s%s/openapi.json", prefix,
		       value_text(d->daemon, "id") != NULL ? "/" : "",
		       value_str(d->daemon, "id")) != 0)
		note(c, d, "it does not list its routes, so only the usual ones were asked.");
	json_object_set_new(c->routes, prefix, document != NULL ? document : json_object());
}

/* ---- asking ---------------------------------------------------------------------------------- */

/* None of these words changes anything. */
static const char *const words[] = { "conf", "cons", "dirs", "dump", "envi",
				     "mntr", "stat", "wchc", "wchp", "wchs" };

static void on_answer(void *owner, void *checked_port, const struct outcome *o)
{
	static const char refusal[] = " is not executed";
	const struct daemon_query *q = o->daemon_query;
	struct checked_port *d = checked_port;

	pk_ignore(owner, "the door keeps the result");
	d->timed_out |= o->timed_out;
	if (q->word != NULL && o->connected) {
		if (o->body.len > 0 &&
		    memmem(o->body.data, o->body.len, refusal, strlen(refusal)) == NULL)
			json_object_set_new(d->open, q->word, json_string(q->word));
	} else if (o->head == NULL) {
		d->cut_short = true;
	} else if (exposure_is_answer(o->head->status)) {
		pk_text_auto_t *text = pk_asprintf("%s %s", q->body != NULL ? "POST" : "GET",
						   q->target);

		json_object_set_new(d->open, text, json_string(text));
	}
}

static void ask_path(struct check *c, struct checked_port *d, struct daemon_query q,
		     const char *path)
{
	q.target = path;
	if (!public_allows(d->kind, d->name, path) && path[0] == '/' &&
	    strpbrk(path, "{ \r\n") == NULL)
		inquiries_add(c->inquiries, &q, on_answer, d);
}

static void ask_paths(struct check *c, struct checked_port *d, struct daemon_query q,
		      const char *list)
{
	pk_strs_auto_t paths = pk_strs_split(list, " ");

	for (size_t i = 0; i < paths.count; i++)
		ask_path(c, d, q, paths.items[i]);
}

static void ask_checked_port(struct check *c, struct checked_port *d, struct net_tls *tls)
{
	struct daemon_query q = { .host = d->host, .port = d->port, .tls = tls, .head_only = true };
	const struct exposure *e = d->exposure;
	const json_t *operations;
	const char *path;

	for (size_t i = 0; e == NULL && i < PK_COUNT(words); i++) {
		q.word = words[i];
		inquiries_add(c->inquiries, &q, on_answer, d);
	}
	if (e == NULL)
		return;
	ask_paths(c, d, q, e->gets);
	json_object_foreach (
		value_at(e->prefix != NULL ? json_object_get(c->routes, e->prefix) : NULL, "paths"),
		path, operations)
		if (value_at(operations, "get") != NULL)
			ask_path(c, d, q, path);
	q.body = "{}";
	ask_paths(c, d, q, e->posts);
}

/* A port that only speaks TLS may say so with a plain 400. */
static void on_greeted(void *owner, void *checked_port, const struct outcome *o)
{
	struct checked_port *d = checked_port;
	bool by_tls = o->daemon_query->tls != NULL;

	pk_ignore(owner, "the door keeps the result");
	d->reached |= o->connected;
	d->timed_out |= by_tls && o->timed_out;
	if (d->exposure != NULL)
		d->speaks[by_tls] = o->head != NULL && (by_tls || o->head->status != 400);
	else
		d->speaks[by_tls] = o->body.len > 0 && o->body.data[0] >= ' ';
}

static void greet_checked_ports(struct check *c)
{
	c->inquiries = inquiries_new(c->remote->loop, c->remote->timeout_ms, NULL, c);
	for (struct checked_port *d = c->checked_ports;
	     d < c->checked_ports + c->checked_port_count; d++) {
		struct daemon_query q = { .host = d->host,
					  .port = d->port,
					  .word = d->exposure == NULL ? "srvr" : NULL,
					  .target = "/health",
					  .head_only = true };

		inquiries_add(c->inquiries, &q, on_greeted, d);
		q.tls = c->anonymous;
		inquiries_add(c->inquiries, &q, on_greeted, d);
	}
	while (!inquiries_are_idle(c->inquiries))
		net_loop_turn(c->remote->loop, true);
}

static void ask_checked_ports(struct check *c)
{
	json_auto_t *hosts = json_object();

	for (size_t i = 0; i < c->checked_port_count; i++)
		value_set_add(hosts, c->checked_ports[i].host);
	inquiries_limit(c->inquiries, AT_ONCE_PER_HOST * json_object_size(hosts));
	for (struct checked_port *d = c->checked_ports;
	     d < c->checked_ports + c->checked_port_count; d++)
		for (size_t by_tls = 0; by_tls < 2; by_tls++)
			if (d->speaks[by_tls])
				ask_checked_port(c, d, by_tls ? c->anonymous : NULL);
	while (!inquiries_are_idle(c->inquiries))
		net_loop_turn(c->remote->loop, true);
}

/* ---- findings -------------------------------------------------------------------------------- */

/* Takes `examples`, an array. */
static void add_finding(struct check *c, const struct checked_port *d, const char *what,
			json_t *examples, const char *cure)
{
	json_array_append_new(c->findings,
			      json_pack("{ss ss ss si ss ss so ss}", "kind", d->kind, "node",
					value_str(d->daemon, "node"), "host", d->host, "port",
					d->port, "port_name", d->name, "finding", what, "examples",
					examples, "cure", cure));
}

static void judge_nodes(struct check *c, struct checked_port *d)
{
	pk_text_auto_t *server = pk_asprintf(strchr(d->host, ':') != NULL ? "[%s]:%u" : "%s:%u",
					     d->host, d->port);
	json_auto_t *open = json_array();

	for (size_t by_tls = 0; by_tls < 2 && json_array_size(open) == 0; by_tls++)
		if (d->speaks[by_tls] &&
		    !security_store_ask(c->remote->loop, server, by_tls ? c->anonymous : NULL,
					c->remote->timeout_ms, open))
			d->cut_short = true;
	if (json_array_size(open) > 0)
		add_finding(c, d, "lets anybody use Paddock's own nodes", json_incref(open),
			    "paddock.securityDir closes them; without it, a password in the zk:// "
			    "URLs of masters and schedulers closes theirs");
}

static void judge_checked_port(struct check *c, struct checked_port *d)
{
	bool is_open = json_object_size(d->open) > 0;

	if (is_open)
		add_finding(c, d, "answers without a login", doc_values(d->open),
			    d->exposure != NULL ? d->exposure->cure
						: "4lw.commands.whitelist=ruok,srvr,isro leaves "
						  "only the public words");
	if (d->exposure == NULL)
		judge_nodes(c, d);
	else if (d->speaks[0] && !is_open)
		add_finding(c, d, "speaks HTTP without TLS", json_array(),
			    "--security_dir in the mode enforce allows only TLS");
	/* A port that ends the handshake for lack of a certificate is closed, but one that hangs is not known. */
	c->is_incomplete |= !d->reached || d->timed_out;
	if (!d->reached)
		note(c, d, "it cannot be reached from this machine.");
	else if (d->cut_short || (!d->speaks[0] && !d->speaks[1]))
		note(c, d,
		     "it left questions unanswered, as a port does that requires a certificate.");
}

static void judge_settings(struct check *c, const json_t *node)
{
	const struct checked_port d = { .daemon = node,
					.kind = "node",
					.name = value_str(node, "node"),
					.host = value_str(node, "host"),
					.port = daemon_list_main_port(node) };

	if (value_count(node, "settings.differs") > 0)
		add_finding(c, &d, "differs from the cluster's settings",
			    json_incref(value_at(node, "settings.differs")),
			    "paddock cluster settings shows the values, and with KEY=VALUE sets "
			    "one on all machines");
	else if (value_at(node, "settings") == NULL && value_is(node, "state", "ok"))
		note(c, &d,
		     "its settings cannot be compared until it and the gateways run this version.");
}

/* Judges what no login closes between teams. Only a gateway can tell most of that. */
static void judge_teams(struct check *c)
{
	const struct teams_verdict verdict = { c->findings, c->upgrade, c->remaining };
	json_auto_t *packages = NULL, *nothing = json_object();
	struct remote *r = c->remote;
	bool has_gateway = r->cli->set.master == NULL;

	c->is_incomplete |= has_gateway && !security_read_flags(r, c->daemon_list, c->notes);
	security_judge_flags(c->daemon_list, &verdict);
	if (!has_gateway)
		return;
	if (remote_gateway(r, &(struct request){ .target = "/package/list", .json = nothing },
			   &packages) != 0) {
		json_array_append_new(c->notes,
				      json_sprintf("the installed packages: %s", r->err.text));
		c->is_incomplete = true;
	}
	security_judge_packages(packages, &verdict);
}

static void print_finding(const json_t *f)
{
	pk_buf_auto_t examples = PK_BUF_INIT;

	if (value_count(f, "examples") > 0)
		pk_buf_add_str(&examples, ": ");
	security_add_examples(value_at(f, "examples"), &examples);
	if (value_at(f, "port") != NULL)
		cli_say("%s %s:%d (%s) %s%s", value_str(f, "kind"), value_str(f, "host"),
			(int)value_int(f, "port"), value_str(f, "port_name"),
			value_str(f, "finding"), pk_buf_str(&examples));
	else
		cli_say("%s %s%s", value_str(f, "kind"), value_str(f, "finding"),
			pk_buf_str(&examples));
	cli_say("    cure: %s", value_str(f, "cure"));
}

static int report(const struct check *c)
{
	size_t count = json_array_size(c->findings), asked = 0;

	for (size_t i = 0; i < c->checked_port_count; i++)
		asked += c->checked_ports[i].reached;
	json_auto_t *all = json_pack("{sI sO sO sO sO}", "ports_asked", (json_int_t)asked,
				     "findings", c->findings, "not_checked", c->notes, "upgrade",
				     c->upgrade, "remaining", c->remaining);
	if (c->remote->cli->set.json) {
		doc_print(all);
	} else {
		DOC_EACH (finding, c->findings)
			print_finding(finding.at);
		DOC_EACH (text, c->notes)
			cli_say("not checked: %s", json_string_value(text.at));
		DOC_EACH (text, c->upgrade)
			cli_say("the upgrade: %s", json_string_value(text.at));
		DOC_EACH (text, c->remaining)
			cli_say("between teams: %s", json_string_value(text.at));
		cli_say("%zu finding%s on %zu port%s. %s", count, plural(count), asked,
			plural(asked),
			c->has_open_port   ? CLOSE_ALL
			: c->is_incomplete ? "The check is incomplete."
					   : "--public lists what answers by design.");
	}
	return count > 0 ? CLI_FAILED : asked == 0 || c->is_incomplete ? CLI_NO_ANSWER : CLI_OK;
}

/* ---- the command ----------------------------------------------------------------------------- */

/* Returns whether the problem is that a balancer lacks the keys of sites. That is the default for a worker's balancer,
 * whose ports are listed all the same. */
static bool is_about_keys(const json_t *daemon_list, const char *problem)
{
	DOC_EACH (daemon, value_at(daemon_list, "daemons"))
		DOC_EACH (row, value_at(daemon.at, PROBLEM_ROWS_MEMBER))
			if (value_is(row.at, "event", "balancer.not_chosen") && problem != NULL &&
			    strstr(problem, value_str(row.at, "cause")) != NULL)
				return true;
	return false;
}

static int check_cluster(struct check *c)
{
	bool is_local = false;
	int rc = find_daemons(c, &is_local);

	if (rc != 0)
		return rc;
	DOC_EACH (problem, value_at(c->daemon_list, "problems")) {
		if (is_about_keys(c->daemon_list, json_string_value(problem.at)))
			continue;
		c->is_incomplete = true;
		json_array_append_new(c->notes,
				      json_sprintf("a port may be missing from the list. %s",
						   json_string_value(problem.at)));
	}
	DOC_EACH (daemon, value_at(c->daemon_list, "daemons")) {
		DOC_EACH (port, value_at(daemon.at, "ports"))
			add_checked_port(c, daemon.at, port.at, is_local);
		if (value_flag(daemon.at, "has_unlisted_ports"))
			json_array_append_new(
				c->notes, json_sprintf("store %s: it names its other ports only if "
						       "4lw.commands.whitelist has conf and envi.",
						       value_str(daemon.at, "host")));
	}
	for (size_t i = 0; i < c->checked_port_count; i++)
		fetch_routes(c, &c->checked_ports[i]);
	greet_checked_ports(c);
	ask_checked_ports(c);
	for (size_t i = 0; i < c->checked_port_count; i++)
		judge_checked_port(c, &c->checked_ports[i]);
	c->has_open_port = json_array_size(c->findings) > 0;
	DOC_EACH (daemon, value_at(c->daemon_list, "daemons"))
		if (value_is(daemon.at, "kind", "node"))
			judge_settings(c, daemon.at);
	judge_teams(c);
	return report(c);
}

static int print_public(void)
{
	struct pk_buf table = PK_BUF_INIT;

	public_write_table(&table);
	cli_print(&table, false);
	return CLI_OK;
}

int cmd_security_check(struct remote *r)
{
	if (r->cli->set.list_public)
		return print_public();
	struct check c = { .remote = r,
			   .routes = json_object(),
			   .findings = json_array(),
			   .notes = json_array(),
			   .upgrade = json_array(),
			   .remaining = json_array() };
	c.anonymous = net_tls_new(
		&(struct net_tls_opts){ .no_verify = true, .no_hostname_check = true }, &r->err);
	int status = c.anonymous != NULL ? check_cluster(&c) : r->err.code;

	inquiries_free(c.inquiries);
	for (size_t i = 0; i < c.checked_port_count; i++)
		json_decref(c.checked_ports[i].open);
	free(c.checked_ports);
	net_tls_free(c.anonymous);
	json_decref(c.daemon_list);
	json_decref(c.routes);
	json_decref(c.findings);
	json_decref(c.notes);
	json_decref(c.upgrade);
	json_decref(c.remaining);
	return status;
}
