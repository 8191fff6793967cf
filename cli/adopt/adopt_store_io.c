/* `paddock adopt` asks the servers of ZooKeeper and of Paddock's store. */
#include "base/mem.h"
#include "cli/adopt/adopt_io.h"
#include "cli/status/health_io.h"
#include "cli/tls_io.h"
#include "zkproto/frame.h"
#include "zkproto/move.h"

#define OUR_VERSION     "-paddock-"
#define REPLY_BYTES_MAX (1u << 20)

/* ---- the stage of a migration: the hello and STATUS of zkproto/move.h ---- */

struct stage_question {
	struct net_stream *stream; /* NULL once it is closed */
	struct zk_frame frames;
	bool is_greeted, is_denied;
	int32_t stage; /* -1 until it is known */
};

static void send_frame(struct stage_question *q, const struct pk_buf *body)
{
	uint8_t length[4];

	pk_put_be32(length, (uint32_t)body->len);
	net_stream_write(q->stream, pk_bytes(length, sizeof(length)));
	net_stream_write(q->stream, pk_buf_bytes(body));
}

static void take_reply(struct stage_question *q, struct pk_bytes body)
{
	struct zk_rd in = zk_rd(body);
	struct zk_move_reply reply = { 0 };
	struct zk_move_status status;
	bool is_done = zk_move_reply_decode(&in, &reply) == 0 && reply.outcome == ZK_MOVE_DONE;

	q->is_denied = reply.outcome == ZK_MOVE_DENIED;
	if (is_done && !q->is_greeted) {
		struct pk_buf request = PK_BUF_INIT;

		q->is_greeted = true;
		pk_put_be32(pk_buf_grow(&request, sizeof(int32_t)), ZK_MOVE_STATUS);
		send_frame(q, &request);
		pk_buf_release(&request);
		return;
	}
	in = zk_rd(reply.body);
	if (is_done && zk_move_status_decode(&in, &status) == 0)
		q->stage = status.stage;
	net_stream_close(q->stream, "done");
}

static void on_bytes(void *owner, struct pk_bytes in)
{
	struct stage_question *q = owner;
	struct pk_err err = PK_ERR_INIT;
	struct pk_bytes body;
	int rc;

	zk_frame_feed(&q->frames, in);
	while ((rc = zk_frame_next(&q->frames, &body, &err)) == 1)
		take_reply(q, body);
	if (rc < 0)
		net_stream_close(q->stream, "%s", err.text);
}

static void on_close(void *owner, const char *reason)
{
	pk_ignore(reason, "the stage stays unknown");
	((struct stage_question *)owner)->stream = NULL;
}

static void on_late(void *owner)
{
	struct stage_question *q = owner;

	if (q->stream != NULL)
		net_stream_close(q->stream, "no answer");
}

/* Returns the USER:PASSWORD of the first --auth with the scheme digest, or nothing. */
static struct pk_bytes digest_login(const struct pk_strs *auth)
{
	for (size_t i = 0; i < auth->count; i++)
		if (strncmp(auth->items[i], "digest:", strlen("digest:")) == 0)
			return pk_bytes_str(auth->items[i] + strlen("digest:"));
	return pk_bytes_str("");
}

static void ask_stage(struct remote *r, struct net_tls *tls, const struct server_health *server,
		      struct stage_question *q)
{
	static const struct net_stream_ops ops = { .on_bytes = on_bytes, .on_close = on_close };
	const struct net_connect_opts opts = { .host = server->host,
					       .port = server->port,
					       .tls = tls };
	struct net_timer *timer = net_timer_new(r->loop, on_late, q);
	struct pk_buf hello = PK_BUF_INIT;

	*q = (struct stage_question){ .stage = -1 };
	zk_frame_init(&q->frames, REPLY_BYTES_MAX);
	q->stream = net_connect(r->loop, &opts, &ops, q);
	zk_move_hello_encode(&hello, digest_login(&r->cli->set.auth));
	send_frame(q, &hello);
	net_timer_start(timer, r->timeout_ms, 0);
	while (q->stream != NULL)
		net_loop_turn(r->loop, true);
	net_timer_free(timer);
	pk_buf_release(&hello);
	zk_frame_release(&q->frames);
}

static void read_stage(struct remote *r, struct net_tls *tls, const struct health *h,
		       json_t *report)
{
	struct stage_question q = { .stage = -1 };

	for (size_t i = 0; q.stage < 0 && i < h->count; i++)
		if (h->servers[i].answers)
			ask_stage(r, tls, &h->servers[i], &q);
	if (q.is_denied)
		json_object_set_new(value_at(report, "new_store"), "denied", json_true());
	if (q.stage >= 0)
		json_object_set_new(value_at(report, "new_store"), "stage",
				    json_string(zk_move_stage_name(q.stage)));
	else
		adopt_remark(report, ADOPT_UNREAD, value_str(report, "new_store.hosts"),
			     "The store did not tell whether it follows ZooKeeper.%s",
			     q.is_denied ? " Run this command on a machine that is in its "
					   "paddock.migrateFrom, or give the "
					   "super user's login with --auth."
					 : "");
}

/* ---- the servers ---- */

static json_t *describe(json_t *report, const struct server_health *s)
{
	const char *ours = strstr(s->version, OUR_VERSION);
	char *address = pk_asprintf(strchr(s->host, ':') != NULL ? "[%s]:%u" : "%s:%u", s->host,
				    s->port);
	char *version = ours != NULL ? pk_strdup(ours + strlen(OUR_VERSION))
				     : pk_strndup(s->version, strcspn(s->version, "-"));
	json_t *server = json_pack("{so}", "address", value_string(address));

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
	free(version);
	free(address);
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

/* Without --target-zk, the new store is the one that a Paddock master uses. Returns owned, or NULL. */
static char *find_new_hosts(struct remote *r, const json_t *report)
{
	if (r->cli->set.target_zk != NULL)
		return pk_strdup(r->cli->set.target_zk);
	DOC_EACH (master, value_at(report, "masters")) {
		const char *hosts = value_text(master.at, "store");

		if (hosts != NULL && !value_is(report, "zk.servers", hosts))
			return pk_strdup(hosts);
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
	const char *hosts = value_str(report, "zk.servers");
	json_t *servers = value_at(report, "store");
	struct health *h = pk_alloc(sizeof(*h));
	struct cli options = *r->cli;
	struct net_tls *tls;
	char *new_hosts = NULL;

	options.set.tls = options.set.zk_tls;
	int rc = cli_tls(&options, &tls, &r->err);
	if (rc == 0)
		rc = read_servers(r, tls, hosts, h, report, servers);
	if (rc == 0 && adopt_count(servers, ADOPT_PADDOCK) > 0 && r->cli->set.target_zk == NULL) {
		json_object_set_new(report, "new_store", json_pack("{ss}", "hosts", hosts));
		read_stage(r, tls, h, report);
	} else if (rc == 0 && (new_hosts = find_new_hosts(r, report)) != NULL) {
		rc = read_new_store(r, tls, new_hosts, report);
	}
	free(new_hosts);
	net_tls_free(tls);
	health_release(h);
	free(h);
	return rc;
}
