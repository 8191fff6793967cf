/* `paddock adopt` asks the servers of ZooKeeper and of Paddock's store. */
#include "base/mem.h"
#include "cli/adopt/adopt_io.h"
#include "cli/status/health_io.h"
#include "cli/tls_io.h"
#include "cli/zk/zk_control_io.h"

#define OUR_VERSION "-paddock-"

/* ---- the stage of a migration ---- */

/* Returns -1 if the server does not tell. */
static int32_t ask_stage(struct remote *r, struct net_tls *tls, const struct server_health *server,
			 bool *is_denied)
{
	struct zk_control control = { .cli = r->cli, .loop = r->loop, .tls = tls };
	char address[HEALTH_ADDRESS_BYTES];
	struct pk_err err = PK_ERR_INIT;
	struct pk_bytes body = PK_BYTES_NONE;
	struct zk_move_status status;
	int rc = zk_control_connect(&control, health_address(server, address), &err);

	if (rc == 0)
		rc = zk_control_ask(&control, ZK_MOVE_STATUS, PK_BYTES_NONE, &body, &err);
	struct zk_rd in = zk_rd(body);
	int32_t stage = rc == 0 && zk_move_status_decode(&in, &status) == 0 ? status.stage : -1;

	*is_denied = rc == PK_EAUTH;
	zk_control_close(&control);
	return stage;
}

static void read_stage(struct remote *r, struct net_tls *tls, const struct health *h,
		       json_t *report)
{
	json_t *store = value_at(report, "new_store");
	bool is_denied = false;
	int32_t stage = -1;

	for (size_t i = 0; stage < 0 && i < h->count; i++)
		if (h->servers[i].answers)
			stage = ask_stage(r, tls, &h->servers[i], &is_denied);
	if (is_denied)
		json_object_set_new(store, "denied", json_true());
	if (stage >= 0)
		json_object_set_new(store, "stage", json_string(zk_move_stage_name(stage)));
	else
		adopt_remark(report, ADOPT_UNREAD, value_str(report, "new_store.hosts"),
			     "The store did not tell whether it follows ZooKeeper.%s",
			     is_denied ? " Run this command on a machine that is in its "
					 "paddock.migrateFrom, or give the "
					 "super user's login with --auth."
				       : "");
}

/* ---- the servers ---- */

static json_t *describe(json_t *report, const struct server_health *s)
{
	const char *ours = strstr(s->version, OUR_VERSION);
	char address[HEALTH_ADDRESS_BYTES];
	pk_text_auto_t *version = ours != NULL ? pk_strdup(ours + strlen(OUR_VERSION))
					       : pk_strndup(s->version, strcspn(s->version, "-"));
	json_t *server = json_pack("{so}", "address", value_string(health_address(s, address)));

	if (*s->version != '\0') {
		json_object_update_new(server, json_pack("{ss so so sI}", "program",
							 ours != NULL ? ADOPT_PADDOCK : "zookeeper",
							 "version", value_string(version), "mode",
							 value_string(s->mode), "znodes",
							 (json_int_t)s->znodes));
	} else {
		adopt_remark(report, ADOPT_UNREAD, address, "The server did not answer `srvr`: %s",
			     s->error);
	}
	return server;
}

/* Fills *h, and appends each server to the array `servers`. */
static int read_servers(struct remote *r, struct net_tls *tls, const char *hosts, struct health *h,
			json_t *report, json_t *servers)
{
	if (health_parse_servers(h, hosts, &r->err) != 0)
		return r->err.code;
	health_ask(h, r->loop, tls, r->timeout_ms);
	health_ask_others(h, r->loop, tls, r->timeout_ms);
	for (size_t i = 0; i < h->count; i++)
		json_array_append_new(servers, describe(report, &h->servers[i]));
	return 0;
}

/* Without --target-zk, the new store is the one that a Paddock master uses. Returns NULL if none is known. */
static const char *find_new_hosts(struct remote *r, const json_t *report)
{
	if (r->cli->set.target_zk != NULL)
		return r->cli->set.target_zk;
	DOC_EACH (master, value_at(report, "masters")) {
		const char *hosts = value_text(master.at, "store");

		if (hosts != NULL && !value_is(report, "zk.servers", hosts))
			return hosts;
	}
	return NULL;
}

static int read_new_store(struct remote *r, struct net_tls *tls, const char *hosts, json_t *report)
{
	struct health *h = pk_alloc(sizeof(*h));
	json_auto_t *servers = json_array();
	int rc = read_servers(r, tls, hosts, h, report, servers);
	bool is_zookeeper = adopt_count(servers, "zookeeper") > 0;

	if (rc == 0 && is_zookeeper && r->cli->set.target_zk != NULL)
		rc = pk_err_set(
			&r->err, PK_EINVAL,
			"--target-zk names a ZooKeeper: give the servers of Paddock's store");
	if (rc == 0 && !is_zookeeper) {
		json_object_set_new(
			report, "new_store",
			json_pack("{so sO}", "hosts", value_string(hosts), "servers", servers));
		read_stage(r, tls, h, report);
	}
	health_release(h);
	free(h);
	return rc;
}

int adopt_read_stores(struct remote *r, json_t *report)
{
	const char *hosts = value_str(report, "zk.servers"), *new_hosts = find_new_hosts(r, report);
	json_t *servers = value_at(report, "store");
	struct health *h = pk_alloc(sizeof(*h));
	struct cli options = *r->cli;
	struct net_tls *tls;

	options.set.tls = options.set.zk_tls;
	int rc = cli_tls(&options, &tls, &r->err);
	if (rc == 0)
		rc = read_servers(r, tls, hosts, h, report, servers);
	if (rc == 0 && adopt_count(servers, ADOPT_PADDOCK) > 0 && r->cli->set.target_zk == NULL) {
		json_object_set_new(report, "new_store", json_pack("{ss}", "hosts", hosts));
		read_stage(r, tls, h, report);
	} else if (rc == 0 && new_hosts != NULL) {
		rc = read_new_store(r, tls, new_hosts, report);
	}
	net_tls_free(tls);
	health_release(h);
	free(h);
	return rc;
}
