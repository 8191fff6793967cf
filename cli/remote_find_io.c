/*
 * Which masters and which scheduler a command means: the second half of cli/remote_io.h.
 */
#include "base/mem.h"
#include "cli/gateway_io.h"
#include "cli/local/daemons_io.h"
#include "cli/local/local_io.h"
#include "cli/place_io.h"
#include "cli/remote_io.h"
#include "framework/drivers/detect_io.h"

#define SESSION_MS 10000
#define POLL_MS    10

static const char *named(const struct remote *r, const char *option, const char *variable)
{
	const struct cli_settings *set = &r->cli->set;
	bool has_flag = option != NULL || set->dir != NULL || set->context != NULL ||
			set->gateway != NULL;

	return has_flag ? option : cli_variable(variable);
}

static const char *named_masters(const struct remote *r)
{
	return named(r, named(r, r->cli->set.master, "PADDOCK_MASTER"), "MESOS_MASTER");
}

static const char *named_scheduler(const struct remote *r)
{
	return named(r, r->cli->set.marathon, "PADDOCK_MARATHON");
}

static int peers_parse(struct remote *r, struct peers *p, const char *list, int port_default)
{
	pk_strs_auto_t all = pk_strs_split(list, ",");
	int rc = 0;

	for (size_t i = 0; rc == 0 && i < all.count && i < REMOTE_PEERS_MAX; i++) {
		rc = peer_parse(&p->all[i], all.items[i], port_default, r->cli->set.tls, &r->err);
		p->count = rc == 0 ? i + 1 : 0;
	}
	if (rc == 0 && p->count == 0)
		rc = pk_err_set(&r->err, PK_EINVAL, "empty; write HOST:PORT");
	return rc == 0 ? 0 : pk_err_wrap(&r->err, "the %s's address", p->what);
}

/* ---- by election ---- */

static void on_leader(void *owner, const struct master_location *leader)
{
	struct remote *r = owner;

	if (leader != NULL &&
	    peer_parse(&r->masters.all[0], leader->address, -1, r->cli->set.tls, NULL) == 0)
		r->masters.count = 1;
}

static void on_trouble(void *owner, const char *reason)
{
	struct remote *r = owner;

	pk_err_set(&r->err, PK_ETIMEDOUT, "the masters' election cannot be read: %s", reason);
}

static int find_elected(struct remote *r)
{
	const struct detector_config config = { .zk = r->zk_url, .session_timeout_ms = SESSION_MS };
	const struct detector_owner owner = { .owner = r,
					      .leader = on_leader,
					      .trouble = on_trouble };
	const char *login_end = strrchr(r->zk_url, '@');
	int64_t end_us = net_now_fresh_us() + r->timeout_ms * 1000;
	struct detector *d = detector_new(r->loop, &config, &owner, &r->err);

	if (d == NULL)
		return r->err.code;
	pk_err_set(&r->err, PK_ETIMEDOUT, "no master is elected at %s, or no store answers there",
		   login_end != NULL ? login_end + 1 : r->zk_url + strlen("zk://"));
	while (r->masters.count == 0 && net_now_fresh_us() < end_us)
		local_pause(r->loop, POLL_MS);
	detector_close(d);
	net_loop_turn(r->loop, false);
	detector_free(d);
	return r->masters.count > 0 ? 0 : PK_ETIMEDOUT;
}

/* ---- by folder ---- */

struct peer remote_local_peer(const struct remote *r, uint16_t port)
{
	struct peer p = peer_local(port);

	p.https = r->is_local_tls;
	return p;
}

void remote_use_security(struct remote *r, const struct cluster *c)
{
	pk_text_auto_t *dir = pk_asprintf("%s/security/admin", c->dir);
	struct context admin;

	if (!r->is_local_tls && context_load_directory(&admin, dir, &r->err) == 0) {
		const struct net_tls_opts opts = {
			.trust_file = admin.ca_file,
			.cert_file = r->authorization == NULL ? admin.identity_file : NULL,
			.no_hostname_check =
				true /* all of the authority's holders are on this machine */
		};

		net_tls_free(r->tls);
		r->tls = net_tls_new(&opts, &r->err);
		r->is_local_tls = true;
		context_release(&admin);
	}
}

static void add_running(const struct remote *r, struct peers *p, const struct cluster *c,
			const char *kind)
{
	p->count = 0;
	for (size_t i = c->count; i < cluster_total(c) && p->count < REMOTE_PEERS_MAX; i++) {
		if (strcmp(c->servers[i].kind->daemon->service, kind) == 0 &&
		    proc_alive(&c->servers[i].proc))
			p->all[p->count++] = remote_local_peer(
				r, c->servers[i].ports[DAEMON_HTTP_PORT]);
	}
}

void remote_use_cluster(struct remote *r, const struct cluster *c)
{
	remote_use_security(r, c);
	add_running(r, &r->masters, c, "master");
	add_running(r, &r->gateways, c, "gateway");
	if (r->schedulers.count == 0)
		add_running(r, &r->schedulers, c, "marathon");
	free(r->zk_url);
	r->zk_url = daemon_zk_url(c, "mesos");
}

static int use_local(struct remote *r, const struct place *p)
{
	if (daemons_count(&p->cluster, DAEMON_MASTER) == 0)
		return pk_err_set(
			&r->err, PK_ESTATE,
			"the cluster in %s is only a store: add masters and an agent with "
			"%s --agents 1",
			p->cluster.dir, p->up);
	remote_use_cluster(r, &p->cluster);
	if (r->masters.count == 0)
		return pk_err_set(&r->err, PK_ETIMEDOUT,
				  "no master of the cluster in %s is running: start it with %s",
				  p->cluster.dir, p->up);
	return 0;
}

static int use_default_port(struct remote *r)
{
	struct peer master = peer_local(MASTER_PORT_DEFAULT);

	if (remote_ask(r, &master, &(struct request){ .target = "/health" }, NULL) == PK_ETIMEDOUT)
		return pk_err_set(&r->err, PK_ETIMEDOUT,
				  "there is no local cluster, and no master at 127.0.0.1:%d: start "
				  "one with paddock up, log in with paddock login URL, or name one "
				  "with --master",
				  MASTER_PORT_DEFAULT);
	r->masters.all[r->masters.count++] = master;
	return 0;
}

/* A scheduler that was named belongs to another cluster than the context, whose token it must not get. */
static int use_saved(struct remote *r)
{
	return named_scheduler(r) == NULL ? gateway_use_saved(r) : 0;
}

static int find_local(struct remote *r)
{
	struct place p = PLACE_INIT;
	int rc = place_find_cluster(&p, r->cli->set.dir, &r->err);

	if (rc == 0)
		rc = use_local(r, &p);
	else if (rc == PK_ENOENT && place_names_folder(r->cli->set.dir))
		rc = r->err.code = PK_EFOREIGN;
	else if (rc == PK_ENOENT && (rc = use_saved(r)) == 0)
		rc = use_default_port(r);
	place_release(&p);
	return rc < 0 ? rc : 0;
}

/* ---- masters ---- */

static int find_masters(struct remote *r)
{
	const char *list = named_masters(r);

	if (r->masters.count > 0)
		return 0;
	if (list == NULL) {
		int rc = named_scheduler(r) == NULL ? gateway_use_named(r) : 0;

		return rc == 0 ? find_local(r) : rc < 0 ? rc : 0;
	}
	if (strncmp(list, "zk://", 5) != 0)
		return peers_parse(r, &r->masters, list, MASTER_PORT_DEFAULT);
	if (r->zk_url == NULL)
		r->zk_url = pk_strdup(list);
	return find_elected(r);
}

int remote_master(struct remote *r, const struct request *q, json_t **answer)
{
	int rc = find_masters(r);

	if (rc == 0)
		rc = remote_ask_any(r, &r->masters, q, answer);
	if (rc == PK_ETIMEDOUT && r->zk_url != NULL && named_masters(r) != NULL)
		r->masters.count = 0; /* the next request asks the election again */
	return rc;
}

int remote_master_list(struct remote *r, const char *target, const char *key, json_t **list)
{
	json_auto_t *answer = NULL;
	int rc = remote_master(r, &(struct request){ .target = target }, &answer);

	if (rc == 0 && value_at(answer, key) == NULL)
		rc = pk_err_set(&r->err, PK_EPROTO, "%s:%u is no Mesos master: %s has no \"%s\"",
				r->masters.current.host, r->masters.current.port, target, key);
	if (rc == 0)
		*list = json_incref(value_at(answer, key));
	return rc;
}

int remote_master_call(struct remote *r, const char *type, json_t *fields, json_t **answer)
{
	json_auto_t *call = remote_v1_call(type, fields);

	return remote_master(r, &(struct request){ .target = "/api/v1", .json = call }, answer);
}

/* ---- the scheduler ---- */

static int find_subscribed_scheduler(struct remote *r)
{
	json_auto_t *answer = NULL;
	int rc = remote_master_call(r, "GET_FRAMEWORKS", NULL, &answer);

	DOC_EACH (f, value_at(answer, "get_frameworks.frameworks")) {
		if (value_flag(f.at, "connected") &&
		    value_is(f.at, "framework_info.name", "marathon") &&
		    peer_parse(&r->schedulers.all[0], value_str(f.at, "framework_info.webui_url"),
			       USUAL_PORT_SCHEDULER, false, NULL) == 0)
			r->schedulers.count = 1;
	}
	if (rc == 0 && r->schedulers.count == 0)
		return pk_err_set(&r->err, PK_ETIMEDOUT,
				  "no scheduler of services is connected to the master: start it "
				  "with paddock up, or name it with --marathon");
	return rc;
}

static int find_scheduler(struct remote *r)
{
	if (named_scheduler(r) != NULL)
		return peers_parse(r, &r->schedulers, named_scheduler(r), USUAL_PORT_SCHEDULER);
	int rc = find_masters(r);
	if (r->schedulers.count > 0)
		return 0;
	if (rc == 0 && r->authorization != NULL) /* any framework may call itself marathon */
		return pk_err_set(&r->err, PK_EINVAL,
				  "a login is only sent to a scheduler that you name: give "
				  "--marathon HOST:PORT");
	return rc == 0 ? find_subscribed_scheduler(r) : rc;
}

int remote_scheduler(struct remote *r, const struct request *q, json_t **answer)
{
	int rc = r->schedulers.count == 0 ? find_scheduler(r) : 0;

	return rc == 0 ? remote_ask_any(r, &r->schedulers, q, answer) : rc;
}

int remote_masters_of_scheduler(struct remote *r)
{
	static const char leader[] = "marathon_config.mesos_leader_ui_url";
	int64_t end_us = net_now_fresh_us() + r->timeout_ms * 1000;
	json_t *info = NULL;
	int rc;

	if (named_scheduler(r) == NULL || named_masters(r) != NULL)
		return 0;
	/* A scheduler that has just started answers before it has found its master. */
	while ((rc = remote_scheduler(r, &(struct request){ .target = "/v2/info" }, &info)) == 0 &&
	       *value_str(info, leader) == '\0' && net_now_fresh_us() < end_us) {
		json_decref(info);
		info = NULL;
		local_pause(r->loop, POLL_MS);
	}
	if (rc == 0 && *value_str(info, leader) == '\0')
		rc = pk_err_set(&r->err, PK_ETIMEDOUT,
				"the scheduler is not connected to a master: see its log, and "
				"check its --master");
	if (rc == 0)
		rc = peers_parse(r, &r->masters, value_str(info, leader), MASTER_PORT_DEFAULT);
	json_decref(info);
	return rc;
}
