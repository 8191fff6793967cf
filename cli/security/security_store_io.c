/* Finds what a ZooKeeper client without a login may do to Paddock's own nodes. */
#include "base/mem.h"
#include "cli/local/local_io.h"
#include "cli/security/security_check_io.h"
#include "recipes/election.h"
#include "trust/zones.h"
#include "zkproto/client_io.h"

#define DEPTH_MAX     3 /* /marathon/services/records */
#define QUESTIONS_MAX 400
#define NO_VERSION    (INT32_MAX - 1)

struct session {
	struct zkc *client;
	json_t *open;
	size_t asked, answered;
	bool done, failed, closed;
};

struct question {
	struct session *session;
	char *path;
	unsigned depth;
};

static struct question *question_new(struct session *s, const char *path, unsigned depth)
{
	struct question *q = pk_alloc(sizeof(*q));

	*q = (struct question){ s, pk_strdup(path), depth };
	s->asked++;
	return q;
}

static void question_done(struct question *q, int32_t code)
{
	struct session *s = q->session;

	s->failed |= code == ZK_ECONNECTIONLOSS || code == ZK_ESESSIONEXPIRED;
	s->done = ++s->answered == s->asked;
	free(q->path);
	free(q);
}

/* The create comes first, so the error is its refusal; or else that of the check, which undoes it. */
static void on_create_tried(void *owner, const struct zkc_result *r)
{
	struct question *q = owner;

	if (r->err == ZK_EBADVERSION)
		json_array_append_new(q->session->open, json_sprintf("write %s", q->path));
	question_done(q, r->err);
}

static void try_create(struct session *s, const char *path)
{
	struct zkc_multi *m = zkc_multi_new(s->client);
	pk_text_auto_t *child = pk_asprintf("%s/security-check", path);

	zkc_multi_create(m, pk_bytes_str(child), PK_BYTES_NONE, zk_acls_open(), ZK_CREATE_EPHEMERAL,
			 0);
	zkc_multi_check(m, pk_bytes_str(child), NO_VERSION);
	zkc_multi_send(m, on_create_tried, question_new(s, path, 0));
}

static void on_children(void *owner, const struct zkc_result *r);

static void visit(struct session *s, const char *path, unsigned depth)
{
	if (zone_of(pk_bytes_str(path)) == NULL || strcmp(path, "/zookeeper") == 0 ||
	    s->asked >= QUESTIONS_MAX)
		return;
	if (depth == 1)
		try_create(s, path);
	zkc_children(s->client, pk_bytes_str(path), ZKC_NO_WATCH, on_children,
		     question_new(s, path, depth));
}

/* A folder's own name tells nothing; only the tables below it hold the cluster's data. */
static bool holds_data(const struct question *q)
{
	const char *name = strrchr(q->path, '/') + 1;
	bool is_table = strncmp(q->path, "/paddock/", strlen("/paddock/")) == 0 ||
			strcmp(name, "records") == 0 || q->depth == DEPTH_MAX;

	return is_table && !zone_may_read(pk_bytes_str(q->path), TRUST_KIND_NONE);
}

static void on_children(void *owner, const struct zkc_result *r)
{
	struct question *q = owner;
	struct zk_strings names = r->names;
	struct pk_bytes name;

	if (r->err == ZK_OK && holds_data(q))
		json_array_append_new(q->session->open, json_sprintf("read %s", q->path));
	while (r->err == ZK_OK && q->depth < DEPTH_MAX && !holds_data(q) &&
	       zk_strings_next(&names, &name)) {
		pk_text_auto_t *child = pk_asprintf("%s/%.*s", q->depth == 0 ? "" : q->path,
						    (int)name.len, (const char *)name.data);

		visit(q->session, child, q->depth + 1);
	}
	question_done(q, r->err);
}

static void on_state(void *owner, enum zkc_state state)
{
	((struct session *)owner)->closed = state == ZKC_CLOSED || state == ZKC_EXPIRED;
}

bool security_store_ask(struct net_loop *l, const char *server, struct net_tls *tls,
			int64_t timeout_ms, json_t *open)
{
	struct session s = { .open = open };
	const struct zkc_io_config cfg = { .servers = server,
					   .tls = tls,
					   .client = { .on_state = on_state, .owner = &s } };
	struct zkc_io *io = zkc_io_new(l, &cfg, NULL);

	if (io == NULL)
		return false;
	s.client = zkc_io_client(io);
	visit(&s, "/", 0);
	local_await(l, &s.done, timeout_ms);
	bool whole = s.done && !s.failed;
	s.asked += QUESTIONS_MAX; /* late answers ask no more */
	zkc_close(s.client);
	local_await(l, &s.closed, 2 * ZKC_CLOSE_MS);
	zkc_io_free(io);
	return whole;
}
