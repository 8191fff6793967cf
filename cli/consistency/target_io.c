/* The servers of a consistency test, and its path in their tree. */
#include <unistd.h>

#include "base/mem.h"
#include "cli/ask_io.h"
#include "cli/consistency/test_impl.h"
#include "cli/machines/node_io.h"
#include "cli/place_io.h"
#include "cli/security/cluster_keys_impl.h"
#include "cli/tls_io.h"
#include "cli/zk/zk_tree_io.h"
#include "seed/seed.h"

#define PATH_PREFIX "/consistency-"
#define SESSION_MS  30000
#define LOOK_MS     3000
#define EXPIRY_MS   120000

/* ---- which servers ---- */

static void offer(char **field, const char *value)
{
	if (*field == NULL && value != NULL)
		*field = pk_strdup(value);
}

static void offer_hosts(struct test *t, const struct pk_strs *hosts)
{
	pk_buf_auto_t text = PK_BUF_INIT;

	for (size_t i = 0; i < hosts->count; i++) {
		pk_buf_add_str(&text, i > 0 ? "," : "");
		seed_add_endpoint(&text, hosts->items[i], t->ca != NULL ? "2281" : "2181");
	}
	offer(&t->servers, pk_buf_str(&text));
}

static int use_key_folder(struct test *t)
{
	struct remote *r = t->remote;
	pk_strs_auto_t hosts = PK_STRS_INIT;

	if (secrets_require(r, "admin.pem") != 0 || secrets_nodes(r, true, &hosts) != 0)
		return r->err.code;
	if (secrets_has(r, SECRETS_CLUSTER_ID)) {
		offer(&t->ca, secrets_path(secrets_folder(r), "ca.pem").text);
		offer(&t->cert, secrets_path(secrets_folder(r), "admin.pem").text);
	}
	offer_hosts(t, &hosts);
	return secrets_login(r);
}

/* Each control machine has a gateway and a store server. */
static int use_context(struct test *t, const char *name)
{
	struct remote *r = t->remote;
	pk_strs_auto_t hosts = PK_STRS_INIT;
	struct context c = { 0 };
	struct peer peer;
	int rc = context_load(&c, name, &r->err);

	if (rc == PK_ENOENT && name == NULL &&
	    (rc = context_load_directory(&c, CONTEXT_MACHINE_DIR, &r->err)) == PK_ENOENT)
		return pk_err_set(&r->err, PK_EINVAL,
				  "name the cluster with --context, --secrets, --dir or --server");
	if (rc == 0 && c.is_forwarded && t->servers == NULL)
		rc = pk_err_set(
			&r->err, PK_EINVAL,
			"this context reaches only the gateways; name the store with --server");
	for (size_t i = 0; rc == 0 && i < c.gateways.count; i++)
		if ((rc = peer_parse(&peer, c.gateways.items[i], -1, true, &r->err)) == 0 &&
		    !pk_strs_has(&hosts, peer.host))
			pk_strs_add(&hosts, pk_bytes_str(peer.host));
	offer(&t->ca, c.ca_file);
	offer(&t->cert, c.identity_file);
	offer_hosts(t, &hosts);
	if (rc == 0 && c.identity_file != NULL) {
		r->tls = net_tls_new(&(struct net_tls_opts){ .cert_file = c.identity_file,
							     .trust_file = c.ca_file },
				     &r->err);
		rc = r->tls != NULL ? 0 : r->err.code;
	}
	context_release(&c);
	return rc;
}

static int use_place(struct test *t)
{
	struct remote *r = t->remote;
	struct place place = PLACE_INIT;
	int rc = place_find(&place, r->cli->set.server, r->cli->set.dir, &r->err);

	if (rc == 0 && place.kind == PLACE_LAST_HOPE)
		rc = use_context(t, NULL);
	else if (rc == 0 && (rc = place_reach(&place, r->loop, &r->err)) == 0)
		offer(&t->servers, place.servers);
	place_release(&place);
	return rc;
}

/* Returns the command line of a `paddock zk` command for the servers. It borrows from t. */
static struct cli session_options(const struct test *t)
{
	struct cli c = *t->remote->cli;

	c.set.server = t->servers;
	c.set.session_ms = SESSION_MS;
	c.set.tls = t->ca != NULL;
	c.set.ca = t->ca;
	c.set.cert = t->cert;
	return c;
}

static int choose(struct test *t)
{
	const struct cli_settings *set = &t->remote->cli->set;
	bool has_place = set->server != NULL || set->dir != NULL;

	offer(&t->servers, set->server);
	offer(&t->ca, set->ca);
	offer(&t->cert, set->cert);
	offer(&t->key, set->key);
	if (set->context != NULL)
		return use_context(t, set->context);
	if (set->secrets != NULL || (!has_place && cli_variable("PADDOCK_SECRETS") != NULL))
		return use_key_folder(t);
	if (!has_place && cli_variable("PADDOCK_CONTEXT") != NULL)
		return use_context(t, cli_variable("PADDOCK_CONTEXT"));
	return use_place(t);
}

/* ---- their states ---- */

static void note_state(struct test *t, const struct server_health *s)
{
	pk_text_auto_t *name = pk_asprintf("%s:%u", s->host, s->port);
	json_t *states = value_ensure(value_at(t->verdict, "states"), name, json_array());
	const char *state = strcmp(s->mode, "standalone") == 0 ? "leader" : s->mode;

	if (!s->serving)
		state = s->answers ? "electing" : "down";
	if (!value_is(doc_last(states), "state", state))
		json_array_append_new(states,
				      json_pack("{s:I, s:o}", "ns", (json_int_t)test_now_ns(),
						"state", value_string(state)));
	json_object_set_new(value_at(t->verdict, "final"), name,
			    json_pack("{s:o, s:o}", "state", value_string(state), "version",
				      value_string(s->version)));
}

static int look_within(struct test *t, int64_t timeout_ms, struct pk_err *err)
{
	struct ask asks[TEST_SERVERS_MAX] = { 0 };
	struct server_health *all = t->health->servers;
	int rc = 0;

	for (size_t i = 0; i < t->health->count; i++)
		asks[i] = (struct ask){
			.host = all[i].host, .port = all[i].port, .word = "srvr", .tls = t->tls
		};
	ask_all(t->remote->loop, asks, t->health->count, timeout_ms);
	for (size_t i = 0; i < t->health->count; i++) {
		struct server_health *s = &all[i];

		s->answers = asks[i].answer.len > 0;
		s->mode[0] = '\0'; /* A server that does not answer must not keep its last mode. */
		health_read_srvr(s, pk_buf_str(&asks[i].answer));
		note_state(t, s);
		t->is_zookeeper |= s->serving &&
				   strstr(pk_buf_str(&asks[i].answer), "-paddock-") == NULL;
		if (!s->serving)
			rc = pk_err_set(err, PK_ETIMEDOUT, "%s:%u does not serve: %s", s->host,
					s->port, s->answers ? s->error : asks[i].error);
		pk_buf_release(&asks[i].answer);
	}
	if (health_compare(t->health) && value_at(t->verdict, "conflict") == NULL)
		json_object_set_new(t->verdict, "conflict", value_string(t->health->conflict));
	return rc;
}

bool test_look(struct test *t)
{
	return look_within(t, LOOK_MS, &PK_ERR_INIT) == 0;
}

int test_find_servers(struct test *t)
{
	struct remote *r = t->remote;

	if (choose(t) != 0)
		return r->err.code;
	if (t->ca == NULL && (r->cli->set.tls || t->cert != NULL))
		return pk_err_set(&r->err, PK_EINVAL, "TLS needs --ca with the servers' authority");
	const struct cli options = session_options(t);
	pk_text_auto_t *hosts = pk_strndup(t->servers, strcspn(t->servers, "/"));
	int rc = health_parse_servers(t->health, hosts, &r->err);

	if (rc == 0 && t->health->count > TEST_SERVERS_MAX)
		rc = pk_err_set(&r->err, PK_EINVAL, "name at most %d servers", TEST_SERVERS_MAX);
	if (rc == 0)
		rc = cli_tls(&options, &t->tls, &r->err);
	int64_t begun_us = net_now_fresh_us();
	if (rc == 0)
		rc = look_within(t, r->timeout_ms, &r->err);
	t->answer_ms = (net_now_fresh_us() - begun_us) / 1000;
	return rc;
}

/* ---- the path ---- */

/* Runs `work` in a session of its own, since faults would end a long one. `doing` completes "could not". */
static int in_session(struct test *t, int32_t (*work)(struct test *, struct zks *),
		      const char *doing)
{
	const struct cli options = session_options(t);
	struct zks *z = NULL;
	int32_t err = zks_open(&z, &options) == CLI_OK ? work(t, z) : ZK_ECONNECTIONLOSS;
	bool denied = err == ZK_ENOAUTH || err == ZK_ESESSIONCLOSEDREQUIRESASLAUTH;

	pk_ignore(zks_close(z, CLI_OK), "it returns the status that it was given");
	net_loop_turn(t->remote->loop, false); /* this loop's clock stood still meanwhile */
	if (err == ZK_OK)
		return 0;
	return pk_err_set(
		&t->remote->err, denied ? PK_EAUTH : PK_ETIMEDOUT, "the test could not %s: %s%s",
		doing, zk_error_text(err),
		denied ? "; give --cert, or end --server with a path that you may write to" : "");
}

static int32_t create_path(struct test *t, struct zks *z)
{
	zks_answer_auto_t a = ZKS_ANSWER_INIT;

	zkc_create(zks_client(z), pk_bytes_str(PATH_PREFIX), PK_BYTES_NONE, zk_acls_open(),
		   ZK_CREATE_SEQUENTIAL, 0, zks_answer_take, &a);
	int32_t err = zks_wait(z, &a);
	if (err == ZK_OK)
		t->path = pk_strdup(pk_buf_str(&a.path));
	return err;
}

static int32_t await_expiry(struct test *t, struct zks *z)
{
	int64_t deadline_ms = net_now_ms(t->remote->loop) + EXPIRY_MS;

	for (;;) {
		struct walk w = { 0 };
		int32_t err = zks_walk(z, t->path, 0, &w);
		size_t left = 0;

		for (size_t i = 0; i < w.count; i++)
			left += w.nodes[i].stat.ephemeral_owner != 0;
		walk_release(&w);
		if (err != ZK_OK || left == 0)
			return err;
		if (net_now_ms(t->remote->loop) >= deadline_ms)
			return ZK_EREQUESTTIMEOUT;
		cli_progress("waiting for %zu ephemeral nodes to expire", left);
		node_pause(t->remote);
	}
}

static int32_t remove_path(struct test *t, struct zks *z)
{
	struct walk w = { 0 };
	int32_t err = zks_walk(z, t->path, 0, &w);

	if (err == ZK_OK)
		err = zks_delete_all(z, &w, ZKS_WINDOW, NULL);
	walk_release(&w);
	return err;
}

int test_make_path(struct test *t)
{
	return in_session(t, create_path, "create its path");
}

int test_await_expiry(struct test *t)
{
	return in_session(t, await_expiry, "see its ephemeral nodes expire");
}

int test_remove_path(struct test *t)
{
	return in_session(t, remove_path, "remove its znodes");
}
