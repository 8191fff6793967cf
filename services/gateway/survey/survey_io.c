#include "survey/survey_io.h"

#include "api/answer_io.h"
#include "api/value.h"
#include "base/mem.h"
#include "base/opt.h"
#include "base/text.h"
#include "framework/detect_io.h"
#include "recipes/election.h"
#include "recipes/leadership_io.h"
#include "recipes/mirror.h"
#include "survey/daemon_query_io.h"
#include "zkproto/client_io.h"

#define TRUST_NODE "/paddock/trust"

enum round { ROUND_STORE, ROUND_LISTS, ROUND_DAEMONS };

struct source { /* an election */
	struct survey *survey;
	const char *kind;
	struct election_url url;
	struct zkc_io *zk;
	struct mirror *mirror; /* NULL once it was read */
};

struct survey {
	struct net_loop *loop;
	struct survey_config cfg;
	survey_done_f *done;
	void *owner;
	json_t *daemon_list;
	enum round round;
	struct source masters, schedulers;
	size_t reads; /* of the store, under way */
	bool has_members;
	struct net_timer *step;
	struct inquiries *inquiries;
	char *fields;
};

/* ---- asking the daemons ---------------------------------------------------------------------- */

static const struct kind_paths {
	const char *kind;
	const char *health, *report; /* the first may be NULL */
} paths[] = {
	{ "master", NULL, "/version" },   { "agent", NULL, "/version" },
	{ "scheduler", NULL, "/config" }, { "dns", "/health", "/v1/config" },
	{ "lb", "/health", "/v1/info" },  { "gateway", "/health", "/paddock/v1/info" },
	{ "node", NULL, "/v1/daemons" },  { "logs", NULL, "/v1/info" },
	{ "scope", NULL, "/api" },        { "net", "/health", "/health" },
};

static struct daemon_query daemon_query_of(const struct survey *s, const json_t *daemon)
{
	enum trust_kind kind = trust_kind_parse(value_str(daemon, "kind"));
	struct daemon_query q = { .host = value_str(daemon, "host"),
				  .port = daemon_list_main_port(daemon),
				  .fields = s->fields };

	/* In a secure cluster a forwarder of logs shows its machine's certificate. */
	if (value_is(daemon, "kind", "logs") && s->cfg.trust != NULL)
		kind = TRUST_KIND_NODE;
	q.tls = s->cfg.tls_for(s->owner, kind);
	if (kind == TRUST_KIND_STORE && q.port == TRUST_STORE_PORT && trust_dials_tls(s->cfg.trust))
		q.port = trust_cluster(s->cfg.trust)->store_tls_port;
	return q;
}

/* Returns whether the daemon has answered. */
static bool note_contact(json_t *daemon, const struct outcome *o)
{
	if (o->connected)
		daemon_list_note_certificate(
			daemon, trust_peer_of_names(o->names != NULL ? o->names : "").node_id,
			o->certificate.from_s, o->certificate.until_s, net_wall_ms() / 1000);
	if (o->failure != NULL && !value_is(daemon, "state", "silent")) {
		json_object_set_new(daemon, "state", json_string("silent"));
		daemon_list_problem(daemon, "does not answer: %s.", o->failure);
	}
	return o->failure == NULL;
}

static void on_word(void *owner, void *daemon, const struct outcome *o)
{
	pk_ignore(owner, "the answer is only about the daemon");
	if (note_contact(daemon, o))
		daemon_list_note_word(daemon, o->daemon_query->word, o->body);
}

static void on_health(void *owner, void *daemon, const struct outcome *o)
{
	struct pk_bytes line = pk_text_line(o->body);

	pk_ignore(owner, "the answer is only about the daemon");
	if (!note_contact(daemon, o) || o->head->status == 200)
		return;
	json_object_set_new(daemon, "state", json_string("starting"));
	daemon_list_problem(daemon, "is not healthy: %.*s", (int)(line.len < 300 ? line.len : 300),
			    line.len > 0 ? (const char *)line.data : "");
}

static json_t *document_of(const struct outcome *o)
{
	return o->failure == NULL && o->head->status == 200 ? value_parse(o->body, NULL) : NULL;
}

static void on_report(void *owner, void *daemon, const struct outcome *o)
{
	struct survey *s = owner;
	json_auto_t *report = document_of(o);

	if (!note_contact(daemon, o))
		return;
	if (http_head_get(o->head, VERSION_FIELD) != NULL)
		json_object_set_new(daemon, "version",
				    value_string(http_head_get(o->head, VERSION_FIELD)));
	daemon_list_note_report(s->daemon_list, daemon, report);
}

static void ask_daemon(struct survey *s, json_t *daemon)
{
	static const char *const words[] = { "srvr", "conf", "envi", "mntr" };
	enum trust_kind kind = trust_kind_parse(value_str(daemon, "kind"));
	struct daemon_query q = daemon_query_of(s, daemon);

	for (size_t i = 0; kind == TRUST_KIND_STORE && i < PK_COUNT(words); i++) {
		q.word = words[i];
		inquiries_add(s->inquiries, &q, on_word, daemon);
	}
	for (const struct kind_paths *p = paths; p < paths + PK_COUNT(paths); p++) {
		if (!value_is(daemon, "kind", p->kind))
			continue;
		q.target = p->report;
		inquiries_add(s->inquiries, &q, on_report, daemon);
		q.target = p->health;
		if (q.target != NULL)
			inquiries_add(s->inquiries, &q, on_health, daemon);
	}
}

static void on_agents(void *owner, void *master, const struct outcome *o)
{
	struct survey *s = owner;
	json_auto_t *answer = document_of(o);

	if (note_contact(master, o) && answer == NULL)
		daemon_list_problem(master, "does not list its agents: /slaves has the status %u.",
				    o->head->status);
	daemon_list_add_agents(s->daemon_list, answer);
}

static void ask_for_lists(struct survey *s)
{
	json_t *daemon;
	size_t i;

	json_array_foreach (value_at(s->daemon_list, "daemons"), i, daemon) {
		struct daemon_query q = daemon_query_of(s, daemon);

		if (value_is(daemon, "kind", "node") &&
		    !(s->cfg.control_only && value_flag(daemon, "is_worker")))
			ask_daemon(s, daemon);
		if (s->cfg.control_only || !value_is(daemon, "kind", "master") ||
		    !value_is(daemon, "role", "leader"))
			continue;
		q.target = "/slaves";
		inquiries_add(s->inquiries, &q, on_agents, daemon);
	}
}

static void ask_daemons(struct survey *s)
{
	size_t i, agents = 0;
	json_t *daemon;

	json_array_foreach (value_at(s->daemon_list, "daemons"), i, daemon) {
		bool is_agent = value_is(daemon, "kind", "agent");

		agents += is_agent;
		if (!value_is(daemon, "kind", "node") && (!is_agent || agents <= SURVEY_AGENTS_MAX))
			ask_daemon(s, daemon);
	}
}

/* ---- reading the store ----------------------------------------------------------------------- */

static void step_soon(void *owner)
{
	net_timer_start(((struct survey *)owner)->step, 0, 0);
}

static void read_done(struct survey *s)
{
	if (--s->reads == 0)
		step_soon(s);
}

static void add_candidate(void *arg, const char *path, struct pk_bytes data)
{
	const struct source *from = arg;
	struct master_location at = { 0 };
	char *text = pk_strndup(data.len > 0 ? (const char *)data.data : "", data.len);

	if (strstr(path, "/" MASTER_ELECTION_LABEL) != NULL)
		pk_ignore(master_location_read(&at, data, NULL), "a port of 0 is left out");
	else if (strstr(path, "/" LEADERSHIP_LABEL) != NULL)
		pk_ignore(net_host_port_parse(text, -1, at.host, sizeof(at.host), &at.port, NULL),
			  "the same");
	daemon_list_add_candidate(from->survey->daemon_list, from->kind, at.host, at.port);
	free(text);
}

static void on_election(void *owner)
{
	struct source *from = owner;

	mirror_each(from->mirror, add_candidate, from);
	mirror_free(from->mirror);
	from->mirror = NULL;
	read_done(from->survey);
}

static void on_election_over(void *owner, const char *reason)
{
	struct source *from = owner;

	daemon_list_problem(from->survey->daemon_list,
			    "The election of the %ss cannot be read: %s.", from->kind, reason);
	on_election(from);
}

/* paddock-node lists members without client ports, which are the same on all machines. The servers that the
 * gateway was started with may have been removed since. Returns that port, or 0. */
static uint16_t usual_client_port(const struct survey *s)
{
	struct pk_strs servers = pk_strs_split(s->masters.url.servers, ",");
	struct master_location at;
	bool is_same = s->cfg.trust != NULL;
	uint16_t port = 0;

	for (size_t i = 0; is_same && i < servers.count; i++) {
		is_same = net_host_port_parse(servers.items[i], ZKC_IO_PORT_DEFAULT, at.host,
					      sizeof(at.host), &at.port, NULL) == 0 &&
			  (i == 0 || at.port == port);
		port = is_same ? at.port : 0;
	}
	pk_strs_release(&servers);
	return port;
}

static void on_members(void *owner, const struct zkc_result *r)
{
	struct survey *s = owner;

	s->has_members = r->err == ZK_OK &&
			 daemon_list_add_store(s->daemon_list, r->data, usual_client_port(s));
	read_done(s);
}

static void on_trust_document(void *owner, const struct zkc_result *r)
{
	struct survey *s = owner;
	json_auto_t *document = r->err == ZK_OK ? value_parse(r->data, NULL) : NULL;

	daemon_list_add_machines(s->daemon_list, document);
	read_done(s);
}

static int source_open(struct survey *s, struct source *from, const char *kind, const char *url,
		       struct pk_err *err)
{
	*from = (struct source){ .survey = s, .kind = kind };
	if (election_url_parse(&from->url, url, err) != 0)
		return err->code;
	from->zk = zkc_io_new(
		s->loop,
		&(struct zkc_io_config){ .servers = from->url.servers, .trust = s->cfg.trust },
		err);
	if (from->zk == NULL)
		return err->code;
	char *path = from == &s->masters ? pk_strdup(from->url.path)
					 : leadership_election_path(from->url.path, "services");
	from->mirror = mirror_new(zkc_io_client(from->zk), path, 1,
				  &(struct mirror_owner){ .owner = from,
							  .changed = on_election,
							  .over = on_election_over });
	s->reads++;
	free(path);
	return 0;
}

/* Ends the session in the background, while the daemons are asked. */
static void source_leave(struct source *from)
{
	if (from->zk == NULL)
		return;
	mirror_free(from->mirror);
	from->mirror = NULL;
	zkc_forget(zkc_io_client(from->zk), from->survey);
	zkc_close(zkc_io_client(from->zk));
}

/* A store of one server, or one that does not serve, lists no members. */
static void add_named_servers(struct survey *s)
{
	struct pk_strs servers = pk_strs_split(s->masters.url.servers, ",");
	struct master_location at;

	for (size_t i = 0; i < servers.count; i++)
		if (net_host_port_parse(servers.items[i], ZKC_IO_PORT_DEFAULT, at.host,
					sizeof(at.host), &at.port, NULL) == 0)
			daemon_list_daemon(s->daemon_list, "store", at.host, at.port);
	pk_strs_release(&servers);
}

static void leave_store(struct survey *s)
{
	if (s->reads > 0)
		daemon_list_problem(
			s->daemon_list,
			"The store at %s does not serve, so daemons may be missing here.",
			s->masters.url.servers);
	if (!s->has_members)
		add_named_servers(s);
	source_leave(&s->masters);
	source_leave(&s->schedulers);
}

/* ---- the survey ------------------------------------------------------------------------------ */

static void on_step(void *owner)
{
	struct survey *s = owner;

	if (s->round == ROUND_DAEMONS) {
		daemon_list_conclude(s->daemon_list);
		s->done(s->owner, s->daemon_list);
		return;
	}
	if (s->round++ == ROUND_STORE) {
		leave_store(s);
		ask_for_lists(s);
	} else {
		ask_daemons(s);
	}
	if (inquiries_are_idle(s->inquiries))
		step_soon(s);
}

struct survey *survey_start(struct net_loop *l, const struct survey_config *cfg,
			    json_t *daemon_list, survey_done_f *done, void *owner,
			    struct pk_err *err)
{
	struct survey *s = pk_alloc(sizeof(*s));

	*s = (struct survey){
		.loop = l, .cfg = *cfg, .done = done, .owner = owner, .daemon_list = daemon_list
	};
	s->step = net_timer_new(l, on_step, s);
	s->inquiries = inquiries_new(l, SURVEY_ANSWER_MS, step_soon, s);
	s->fields = cfg->authorization != NULL
			    ? pk_asprintf("Authorization: %s\r\n", cfg->authorization)
			    : NULL;
	if (source_open(s, &s->masters, "master", cfg->master, err) != 0 ||
	    (cfg->marathon != NULL &&
	     source_open(s, &s->schedulers, "scheduler", cfg->marathon, err) != 0)) {
		survey_free(s);
		return NULL;
	}
	struct zkc *store = zkc_io_client(s->masters.zk);
	zkc_get(store, pk_bytes_str("/zookeeper/config"), ZKC_NO_WATCH, on_members, s);
	s->reads++;
	if (cfg->trust != NULL) {
		zkc_get(store, pk_bytes_str(TRUST_NODE), ZKC_NO_WATCH, on_trust_document, s);
		s->reads++;
	}
	net_timer_start(s->step, SURVEY_ANSWER_MS, 0);
	return s;
}

static void source_release(struct source *from)
{
	mirror_free(from->mirror);
	zkc_io_free(from->zk);
	election_url_release(&from->url);
}

void survey_free(struct survey *s)
{
	if (s == NULL)
		return;
	inquiries_free(s->inquiries);
	source_release(&s->masters);
	source_release(&s->schedulers);
	net_timer_free(s->step);
	json_decref(s->daemon_list);
	free(s->fields);
	free(s);
}
