#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/log.h"
#include "base/mutant.h"
#include "store/guard.h"
#include "store/lease_guard.h"
#include "store/server_impl.h"
#include "store/service_znodes.h"
#include "zkproto/record.h"

#define LONG_REPLY_BYTES   (2u << 20) /* it is not copied */
#define REPLY_HEADER_BYTES 20         /* frame length, xid, zxid, err */

void conn_unref(struct conn *c)
{
	PK_ASSERT(c->refs > 0);
	if (--c->refs == 0 && c->gone) {
		c->magic = 0;
		free(c);
	}
}

/* ---- what goes out ---- */

static void out_forget(struct conn *c)
{
	PK_ASSERT(c->server->out_total >= c->out_bytes);
	c->server->out_total -= c->out_bytes;
	c->out_bytes = 0;
}

static bool out_full(const struct server *s)
{
	return s->out_total > s->cfg.out_total_max;
}

static void note_sent(struct conn *c, size_t waiting)
{
	c->stats.sent++;
	c->server->stats.packets_sent++;
	if (waiting > CONN_OUT_COUNTED) {
		c->server->out_total += waiting - c->out_bytes;
		c->out_bytes = waiting;
	}
	if (waiting > c->server->cfg.out_bytes_max && !c->blocked) {
		c->blocked = true;
		pk_counter_add(c->server->metrics, M_PADDOCK_REPLY_QUEUE_PAUSES, 1);
		conn_flow(c);
	}
}

void conn_send(struct conn *c, struct pk_bytes frame)
{
	if (c->state != CONN_CLOSED)
		note_sent(c, c->server->out.send(c->io, frame));
}

/* Start a reply in the scratch frame; the body is appended to what it returns. */
static struct pk_buf *reply_begin(struct conn *c)
{
	struct pk_buf *f = &c->server->frame;

	pk_buf_clear(f);
	pk_buf_grow(f, REPLY_HEADER_BYTES);
	return f;
}

void conn_answered(struct conn *c, const struct req *q)
{
	struct server *s = c->server;
	int64_t us = server_clock_us(s) - q->at_us;

	if (us < 0) /* a test's clock */
		us = 0;
	if (s->stats.latency_count == 0 || us < s->stats.latency_min_us)
		s->stats.latency_min_us = us;
	if (us > s->stats.latency_max_us)
		s->stats.latency_max_us = us;
	s->stats.latency_sum_us += (uint64_t)us;
	s->stats.latency_count++;
	if (c->stats.count_latency == 0 || us < c->stats.min_latency_us)
		c->stats.min_latency_us = us;
	if (us > c->stats.max_latency_us)
		c->stats.max_latency_us = us;
	c->stats.sum_latency_us += (uint64_t)us;
	c->stats.count_latency++;
	c->stats.last_latency_us = us;
	count_latency_us(s, q->kind == REQ_WRITE, us);
	c->stats.last_response_ms = s->now_ms;
	c->stats.last_op = q->op;
	if (q->xid >= 0) /* not a ping, nor the setting of watches */
		c->stats.last_xid = q->xid;
}

static void count_reply(struct server *s, size_t frame_bytes)
{
	int64_t bytes = (int64_t)frame_bytes - 4;

	pk_counter_add(s->metrics, M_RESPONSE_BYTES, (int64_t)frame_bytes);
	s->stats.reply_last = bytes;
	if (s->stats.reply_min < 0 || bytes < s->stats.reply_min)
		s->stats.reply_min = bytes;
	if (bytes > s->stats.reply_max)
		s->stats.reply_max = bytes;
}

static void reply_end(struct conn *c, const struct req *q, uint64_t zxid, int32_t err)
{
	struct server *s = c->server;
	struct pk_buf *f = &s->frame;

	pk_put_be32(f->data, (uint32_t)(f->len - 4));
	pk_put_be32(f->data + 4, (uint32_t)q->xid);
	pk_put_be64(f->data + 8, zxid);
	pk_put_be32(f->data + 16, (uint32_t)err);
	c->stats.last_zxid = zxid;
	conn_answered(c, q);
	count_reply(s, f->len);
	if (f->len < LONG_REPLY_BYTES || s->out.send_buf == NULL || c->state == CONN_CLOSED) {
		conn_send(c, pk_buf_bytes(f));
		return;
	}
	s->frame_touched_bytes = 0;
	note_sent(c, s->out.send_buf(c->io, f));
}

static void reply_error(struct conn *c, const struct req *q, uint64_t zxid, int32_t err)
{
	reply_begin(c);
	reply_end(c, q, zxid, err);
}

static uint64_t last_zxid(const struct conn *c)
{
	return tree_meta(c->server->tree)->zxid;
}

/* Daemons of 0.2.0 take an event's zxid as seen. If their connection then broke, setWatches would not ask for the
 * other events of that change. So events on the daemons' paths name no zxid. */
static uint64_t event_zxid(const struct conn *c, struct pk_bytes path, const struct event *told)
{
	const struct zone *zone = zone_of(path);
	bool is_of_daemons = zone != NULL && (zone->writers | zone->readers) != 0;

	return told->missed || is_of_daemons ? (uint64_t)-1 : last_zxid(c);
}

void conn_tell(void *owner, int32_t event, struct pk_bytes path, void *arg)
{
	struct conn *c = owner;
	struct event *told = arg;
	struct server *s = c->server;
	struct pk_buf *f = &told->frame;

	PK_ASSERT(c->magic == CONN_MAGIC);
	if (s->guards_zones && !zone_may_read(path, c->kind))
		return;
	if (told->acl.len > 0 && (s->cfg.txn_flags & TXN_SKIP_ACL) == 0 &&
	    !tree_acl_allows(told->acl, ZK_PERM_READ, c->ids, c->id_count))
		return;
	if (f->len == 0) { /* the same bytes for everyone who is told of it */
		struct zk_watcher_event e = { .type = event,
					      .state = ZK_STATE_CONNECTED,
					      .path = path };

		pk_buf_grow(f, 4);
		pk_buf_add_be32(f, (uint32_t)ZK_XID_NOTIFICATION);
		pk_buf_add_be64(f, event_zxid(c, path, told));
		pk_buf_add_be32(f, 0);
		zk_watcher_event_encode(f, &e);
		pk_put_be32(f->data, (uint32_t)(f->len - 4));
	}
	pk_counter_add(s->metrics, M_WATCH_BYTES, (int64_t)f->len);
	conn_send(c, pk_buf_bytes(f));
}

/* ---- the queue of one connection ---- */

static struct req *ring_at(struct conn *c, uint32_t i)
{
	PK_ASSERT(i < c->ring_count);
	return &c->ring[(c->ring_head + i) & (c->ring_cap - 1)];
}

static void ring_push(struct conn *c, const struct req *q)
{
	if (c->ring_count == c->ring_cap) {
		uint32_t cap = c->ring_cap > 0 ? c->ring_cap * 2 : 4;
		struct req *ring = pk_alloc(cap * sizeof(*ring));

		for (uint32_t i = 0; i < c->ring_count; i++)
			ring[i] = *ring_at(c, i);
		free(c->ring);
		c->ring = ring;
		c->ring_cap = cap;
		c->ring_head = 0;
	}
	c->ring[(c->ring_head + c->ring_count++) & (c->ring_cap - 1)] = *q;
	pk_summary_record(c->server->metrics, M_REQUESTS_IN_SESSION_QUEUE, c->ring_count);
	c->ring_bytes += q->len;
	c->server->outstanding++;
	c->server->large_bytes += q->large;
}

static struct req ring_pop(struct conn *c)
{
	struct req q = *ring_at(c, 0);

	c->ring_head++;
	c->ring_count--;
	c->ring_bytes -= q.len;
	PK_ASSERT(c->server->outstanding > 0 && c->server->large_bytes >= q.large);
	c->server->outstanding--;
	c->server->large_bytes -= q.large;
	if (c->ring_count == 0 &&
	    c->ring_cap > 64) { /* a burst is over: idle connections stay small */
		free(c->ring);
		c->ring = NULL;
		c->ring_cap = c->ring_head = 0;
	}
	return q;
}

static void ring_push_front(struct conn *c, const struct req *q)
{
	ring_push(c, q);
	c->ring_head--;
	*ring_at(c, 0) = *q;
}

static void stop_listing(struct conn *c)
{
	if (c->lists)
		TAILQ_REMOVE(&c->server->listers, c, list_link);
	c->lists = false;
}

static void ring_clear(struct conn *c)
{
	stop_listing(c);
	while (c->ring_count > 0)
		free(ring_pop(c).body);
	free(c->ring);
	c->ring = NULL;
	c->ring_cap = c->ring_head = 0;
}

static void conn_unblock(struct conn *c);

/* Should reading from it pause? Tell the shell when that changed. */
void conn_flow(struct conn *c)
{
	struct server *s = c->server;

	if (c->state == CONN_CLOSED)
		return;
	/* Only of those who have requests waiting: their own answers wake them again
	 * (ZooKeeperServer.shouldThrottle). */
	bool crowd = s->cfg.outstanding_max > 0 && s->outstanding > s->cfg.outstanding_max &&
		     c->ring_count > 0;
	size_t most = c->paused ? CONN_QUEUE_MAX / 2 : CONN_QUEUE_MAX;
	bool pause = c->state == CONN_JOINING || c->state == CONN_AHEAD || c->blocked ||
		     c->deferred || c->ring_count >= most ||
		     c->ring_bytes + c->held.len >= CONN_QUEUE_BYTES_MAX ||
		     outbox_bytes(s->outbox) > s->cfg.backlog_bytes_max || crowd || s->draining;

	if (pause != c->paused) {
		c->paused = pause;
		if (pause && c->state == CONN_OPEN && !c->blocked)
			pk_counter_add(c->server->metrics, M_REQUEST_THROTTLE_WAIT_COUNT, 1);
		c->server->out.pause(c->io, pause);
	}
}

void conn_state_set(struct conn *c, enum conn_state state)
{
	struct server *s = c->server;

	PK_ASSERT(state != CONN_NEW);
	if (c->state == CONN_NEW)
		TAILQ_REMOVE(&s->new_conns, c, new_link);
	if (c->state == CONN_AHEAD) {
		TAILQ_REMOVE(&s->ahead_conns, c, new_link);
		s->ahead_count--;
	}
	if (c->moved)
		TAILQ_REMOVE(&s->moved_conns, c, new_link);
	c->moved = false;
	c->state = state;
	if (state == CONN_AHEAD) {
		TAILQ_INSERT_TAIL(&s->ahead_conns, c, new_link);
		s->ahead_count++;
	}
}

void conn_close(struct conn *c, bool flush, const char *reason)
{
	struct server *s = c->server;

	if (c->state == CONN_CLOSED)
		return;
	if (c->state == CONN_OPEN)
		HASH_DELETE(hh, s->by_session, c);
	conn_state_set(c, CONN_CLOSED);
	watcher_drop(s->watches, &c->watcher);
	ring_clear(c);
	pk_buf_release(&c->held);
	if (!flush)
		out_forget(c);
	s->out.close(c->io, flush, reason);
}

static void refusal_note(struct conn *c, enum refusal why, const char *figures)
{
	struct server *s = c->server;
	struct pk_buf line = PK_BUF_INIT;

	if (refusal_line(&s->refusals, why, s->now_ms, c->ip, figures, &line))
		server_note(s, PK_LOG_WARN, "client.refused", "%s", pk_buf_str(&line));
	pk_buf_release(&line);
}

void conn_refuse(struct conn *c, bool flush, enum refusal why, const char *fmt, ...)
{
	char figures[200];
	va_list args;

	if (c->state == CONN_CLOSED)
		return;
	va_start(args, fmt);
	vsnprintf(figures, sizeof(figures), fmt, args);
	va_end(args);
	refusal_note(c, why, figures);
	conn_close(c, flush, refusal_reason(why));
}

void server_conn_close(struct conn *c, const char *reason)
{
	conn_close(c, true, reason);
}

void conns_close_all(struct server *s, const char *reason)
{
	struct conn *c;

	TAILQ_FOREACH (c, &s->conns, link)
		if (c->state != CONN_AHEAD)
			conn_close(c, true, reason);
}

struct conn *conn_of_session(struct server *s, uint64_t session_id)
{
	struct conn *c;

	HASH_FIND(hh, s->by_session, &session_id, sizeof(session_id), c);
	return c;
}

void server_touch(struct server *s, uint64_t session_id)
{
	if (s->touched_count == s->touched_cap) {
		s->touched_cap = s->touched_cap > 0 ? s->touched_cap * 2 : 64;
		s->touched = pk_realloc(s->touched, s->touched_cap * sizeof(*s->touched));
	}
	s->touched[s->touched_count++] = session_id;
}

void conn_touch(struct conn *c)
{
	if (c->gen == TXN_GEN_LOCAL) {
		local_touch(c);
		return;
	}
	if (c->touched || c->read_only)
		return;
	c->touched = true;
	server_touch(c->server, c->session_id);
}

/* ---- reads, at the head of the queue ---- */

static void whoami(struct conn *c, struct pk_buf *out)
{
	pk_buf_add_be32(out, (uint32_t)c->id_count);
	for (size_t i = 0; i < c->id_count; i++) {
		struct pk_bytes user = c->ids[i].id;

		/* Only the name of a digest user, as AuthUtil.getUser */
		if (pk_bytes_is(c->ids[i].scheme, "digest")) {
			const uint8_t *colon = memchr(user.data, ':', user.len);
			if (colon != NULL)
				user.len = (size_t)(colon - user.data);
		}
		if (user.data == NULL) /* super has an empty name, not none */
			user = pk_bytes_str("");
		zk_wr_ustring(out, c->ids[i].scheme);
		zk_wr_ustring(out, user);
	}
}

static void keep_body(struct req *q, struct pk_bytes body)
{
	q->body = pk_memdup(body.data, body.len);
	q->len = (uint32_t)body.len;
}

/* Puts a request for many children back at the head of the queue, and blocks its connection. */
static void wait_for_list(struct conn *c, struct req q, struct pk_bytes body)
{
	struct server *s = c->server;

	q.seq = 1;
	keep_body(&q, body);
	ring_push_front(c, &q);
	if (!c->lists)
		TAILQ_INSERT_TAIL(&s->listers, c, list_link);
	c->lists = c->blocked = true;
	conn_flow(c);
	s->out.list_soon(s->out.owner);
}

/* A request waits only once. It comes here early if a later write of its connection is being applied. */
static void answer_long_list(struct conn *c, const struct req *q, struct pk_bytes body)
{
	struct server *s = c->server;
	struct tree_read r = { .out = reply_begin(c), .listing = s->listing };

	if (q->seq == 0 && s->out.list_soon != NULL) {
		wait_for_list(c, *q, body);
		return;
	}
	tree_read(s->tree, q->op, body, c->session_id, c->ids, c->id_count,
		  (s->cfg.txn_flags & TXN_SKIP_ACL) != 0, s->cfg.response_bytes_max, &r);
	watch_from_read(c, &r);
	if (r.err == 0)
		count_read(s, q->op, body, r.out->len - REPLY_HEADER_BYTES);
	reply_end(c, q, last_zxid(c), r.err);
}

static void answer(struct conn *c, const struct req *q, struct pk_bytes body)
{
	struct server *s = c->server;
	struct pk_buf *f = reply_begin(c);
	struct tree_read r = { .out = f, .defers = true, .exists_rule = s->cfg.exists_rule };

	switch (q->op) {
	case ZK_OP_PING:
		break;
	case ZK_OP_CLOSE_SESSION: /* of a local session */
		local_end(s, c->session_id);
		reply_end(c, q, last_zxid(c), 0);
		conn_close(c, true, "the session ended");
		return;
	case ZK_OP_SYNC: { /* its place in the log was the answer; the path comes back */
		struct zk_rd in = zk_rd(body);
		struct zk_path_req p;
		if (zk_path_req_decode(&in, &p) != 0)
			r.err = ZK_EMARSHALLING;
		else
			zk_wr_ustring(f, p.path);
		break;
	}
	case ZK_OP_WHOAMI:
		whoami(c, f);
		break;
	case ZK_OP_SET_WATCHES:
	case ZK_OP_SET_WATCHES2:
	case ZK_OP_ADD_WATCH:
	case ZK_OP_REMOVE_WATCHES:
	case ZK_OP_CHECK_WATCHES: {
		/* events may be told on the way, each in its own frame */
		struct pk_buf own = PK_BUF_INIT;
		r.err = watch_request(c, q->op, body, &own);
		f = reply_begin(c);
		pk_buf_add_bytes(f, pk_buf_bytes(&own));
		pk_buf_release(&own);
		break;
	}
	default:
		tree_read(s->tree, q->op, body, c->session_id, c->ids, c->id_count,
			  (s->cfg.txn_flags & TXN_SKIP_ACL) != 0, s->cfg.response_bytes_max, &r);
		watch_from_read(c, &r);
		if (r.err == 0 && q->op == ZK_OP_GET_ACL && s->guards_zones)
			guard_show_acl(body, f, REPLY_HEADER_BYTES);
		if (r.err == ZK_ENONODE && q->op == ZK_OP_EXISTS)
			grace_ask(c, body);
		break;
	}
	if (r.err == 0 || q->op == ZK_OP_MULTI_READ) {
		count_read(s, q->op, body, f->len - REPLY_HEADER_BYTES);
	} else if (r.err == TREE_ELARGE) {
		answer_long_list(c, q, body);
		return;
	} else {
		f->len = REPLY_HEADER_BYTES;
	}
	reply_end(c, q, last_zxid(c), r.err);
}

/* Reads are not answered until slow readers are closed, at the end of this turn. */
static bool starve(struct conn *c)
{
	if (!out_full(c->server))
		return false;
	c->blocked = c->starved = c->server->starving = true;
	return true;
}

void conns_shed(struct server *s)
{
	while (out_full(s)) {
		struct conn *c, *slowest = NULL;

		TAILQ_FOREACH (c, &s->conns, link)
			if (c->out_bytes > 0 &&
			    (slowest == NULL || c->out_bytes > slowest->out_bytes))
				slowest = c;
		if (slowest == NULL)
			break;
		char figures[80];

		s->stats.slow_readers_closed++;
		snprintf(figures, sizeof(figures), "bytes=%zu of_all_bytes=%zu", slowest->out_bytes,
			 s->out_total);
		if (slowest->state == CONN_CLOSED) { /* it was to take the rest first */
			refusal_note(slowest, REFUSED_SLOW_READER, figures);
			out_forget(slowest);
			s->out.close(slowest->io, false, "it does not read its replies");
		} else {
			conn_refuse(slowest, false, REFUSED_SLOW_READER, "%s", figures);
		}
	}
	if (!s->starving)
		return;
	s->starving = false;
	struct conn *c, *next;
	for (c = TAILQ_FIRST(&s->conns); c != NULL; c = next) {
		next = TAILQ_NEXT(c, link);
		if (!c->starved)
			continue;
		c->starved = false;
		if (c->out_bytes <= s->cfg.out_bytes_max)
			conn_unblock(c);
	}
}

/* Answer what stands at the head and needs nothing from the log. */
static void drain(struct conn *c, bool even_if_blocked)
{
	while (c->state == CONN_OPEN && c->ring_count > 0 && (even_if_blocked || !c->blocked)) {
		enum req_kind kind = ring_at(c, 0)->kind;

		if (kind == REQ_WRITE || kind == REQ_SYNC)
			break;
		if (even_if_blocked && c->blocked && /* what comes behind cannot wait */
		    (out_full(c->server) || c->out_bytes > 2 * c->server->cfg.out_bytes_max)) {
			c->server->stats.slow_readers_closed++;
			conn_refuse(c, false, REFUSED_SLOW_READER, "bytes=%zu", c->out_bytes);
			break;
		}
		if (!even_if_blocked && kind == REQ_READ && starve(c))
			break;
		struct req q = ring_pop(c);
		if (kind == REQ_READ) {
			pk_summary_record(c->server->metrics, M_READ_COMMITPROC_TIME_MS,
					  (server_clock_us(c->server) - q.at_us) / 1000);
			answer(c, &q, pk_bytes(q.body, q.len));
		} else
			reply_error(c, &q, last_zxid(c), (int32_t)q.seq);
		free(q.body);
	}
}

/* ---- requests ---- */

static size_t ids_most(const struct server *s)
{
	struct raft_member members[RAFT_NODE_MEMBERS_MAX];

	if (s->cfg.standalone)
		return CONN_IDS_MAX;
	if (s->raft == NULL || s->out.peer_upgraded == NULL)
		return CONN_IDS_SHARED;
	size_t count = raft_node_members(s->raft, members, PK_COUNT(members));
	for (size_t i = 0; i < count; i++)
		if (members[i].id != s->cfg.id &&
		    !s->out.peer_upgraded(s->out.owner, members[i].id))
			return CONN_IDS_SHARED;
	return count > 0 ? CONN_IDS_MAX : CONN_IDS_SHARED;
}

static bool add_id(struct conn *c, struct pk_bytes scheme, struct pk_bytes id)
{
	for (size_t i = 0; i < c->id_count; i++)
		if (pk_bytes_eq(c->ids[i].scheme, scheme) && pk_bytes_eq(c->ids[i].id, id))
			return true;
	if (c->id_count >= CONN_IDS_SHARED && c->id_count >= ids_most(c->server))
		return false;
	if (c->id_count == c->id_cap) {
		c->id_cap = c->id_cap > 0 ? c->id_cap * 2 : 2;
		c->ids = pk_realloc(c->ids, c->id_cap * sizeof(*c->ids));
	}
	c->ids[c->id_count++] = (struct txn_id){
		.scheme = pk_bytes(pk_memdup(scheme.data, scheme.len), scheme.len),
		.id = pk_bytes(pk_memdup(id.data, id.len), id.len)
	};
	return true;
}

static bool scheme_counts(const struct conn *c, struct pk_bytes scheme)
{
	const char *at = c->server->cfg.auth_schemes;

	if (at == NULL || *at == 0)
		return true;
	while (*at != 0) {
		at += strspn(at, ", \t");
		size_t len = strcspn(at, ", \t");
		if (len > 0 && pk_bytes_eq(pk_bytes(at, len), scheme))
			return true;
		at += len;
	}
	return false;
}

/* What a login gave; false when there is no room for it. */
static bool add_result(struct conn *c, const struct server_auth_result *r)
{
	for (size_t i = 0; i < r->count; i++) {
		struct pk_bytes scheme = pk_bytes_str(r->ids[i].scheme);

		if (!add_id(c, scheme, pk_bytes_str(r->ids[i].id)))
			return false;
		c->authenticated |= scheme_counts(c, scheme);
	}
	return true;
}

static void auth_request(struct conn *c, const struct req *q, struct zk_rd *in)
{
	struct server *s = c->server;
	struct zk_auth_req a = { 0 };
	struct server_auth_result result = { 0 };

	if (zk_auth_req_decode(in, &a) == 0)
		s->out.auth(s->out.owner, c->io, a.scheme, a.auth, &result);
	result.ok = result.ok && add_result(c, &result);
	reply_error(c, q, 0, result.ok ? ZK_OK : ZK_EAUTHFAILED);
	if (!result.ok) {
		s->stats.auth_failures++;
		conn_refuse(c, true, REFUSED_LOGIN, "scheme=\"%.*s\" identities=%zu most=%zu",
			    (int)(a.scheme.len < 32 ? a.scheme.len : 32),
			    a.scheme.len > 0 ? (const char *)a.scheme.data : "", c->id_count,
			    ids_most(s));
	}
}

static void sasl_request(struct conn *c, const struct req *q, struct zk_rd *in)
{
	struct server *s = c->server;
	struct zk_sasl_req a;
	struct pk_buf token = PK_BUF_INIT;
	bool token_null = true;
	struct server_auth_result result = { 0 };
	int32_t err = ZK_EMARSHALLING;

	if (zk_sasl_req_decode(in, &a) == 0)
		err = s->out.sasl(s->out.owner, c->io, a.token, &token, &token_null, &result);
	if (err == 0 && result.ok && !add_result(c, &result))
		err = ZK_EAUTHFAILED;
	if (err == ZK_EAUTHFAILED) { /* ZooKeeperServer.processSasl */
		bool required = s->cfg.auth_required && scheme_counts(c, pk_bytes_str("sasl"));

		s->stats.auth_failures++;
		token_null = true;
		if (required)
			err = ZK_ESESSIONCLOSEDREQUIRESASLAUTH;
		else if (s->cfg.sasl_failed_ok)
			err = 0;
	}
	struct pk_buf *f = reply_begin(c);
	/* The Java client decodes a token even after an error. */
	zk_wr_buffer(f, token_null ? PK_BYTES_NONE
				   : pk_bytes(token.data != NULL ? token.data : (uint8_t *)"",
					      token.len));
	reply_end(c, q, 0, err);
	if (err != 0)
		conn_refuse(c, true, REFUSED_LOGIN, "scheme=sasl");
	pk_buf_release(&token);
}

/* May it ask for anything? Who logs in is answered here; who may not ask is closed with the reason. */
static bool request_admit(struct conn *c, struct req *q, struct zk_rd *in)
{
	struct server *s = c->server;
	size_t bytes = in->in.len;

	if (q->op == ZK_OP_AUTH) {
		auth_request(c, q, in);
		return false;
	}
	if (q->op == ZK_OP_SASL) {
		sasl_request(c, q, in);
		return false;
	}
	if (s->cfg.auth_required && !c->authenticated && s->guards_zones)
		c->authenticated = service_client_is_known(
			&(struct service_client){ s->tree, c->ids, c->id_count });
	if (s->cfg.auth_required && !c->authenticated) {
		reply_error(c, q, 0, ZK_ESESSIONCLOSEDREQUIRESASLAUTH);
		conn_refuse(c, true, REFUSED_LOGIN_MISSING, "op=%d", q->op);
		return false;
	}
	if (s->cfg.large_bytes <= 0 || (int64_t)bytes <= s->cfg.large_bytes)
		return true;
	if (s->large_bytes + (int64_t)bytes > s->cfg.large_bytes_max) {
		pk_counter_add(s->metrics, M_LARGE_REQUESTS_REJECTED, 1);
		conn_refuse(c, true, REFUSED_LARGE, "bytes=%zu of_all_bytes=%" PRId64, bytes,
			    s->large_bytes);
		return false;
	}
	q->large = (uint32_t)bytes;
	return true;
}

/*
 * How a request goes on, by its class. True: it waits in the queue for its turn, with the kind that
 * was set in q. False: it is answered, or the connection closed.
 */
typedef bool take_f(struct conn *c, struct req *q, struct pk_bytes body);

static bool take_error(struct req *q, int32_t err)
{
	q->kind = REQ_ERROR;
	q->seq = (uint64_t)(int64_t)err;
	return true;
}

static bool take_read(struct conn *c, struct req *q, struct pk_bytes body)
{
	q->kind = REQ_READ;
	if ((c->ring_count == 0 || MUTANT(read_overtakes_write)) && !c->blocked &&
	    !starve(c)) { /* nothing before it: no copy */
		answer(c, q, body);
		return false;
	}
	keep_body(q, body);
	return true;
}

static bool take_sync(struct conn *c, struct req *q, struct pk_bytes body)
{
	struct server *s = c->server;

	if (c->moved) { /* a write learns it from the log */
		conn_close(c, true, "the session moved to another server");
		return false;
	}
	if (c->read_only)
		return take_error(q, ZK_ENOTREADONLY);
	keep_body(q, body);
	if (MUTANT(sync_not_waited_for) || (MUTANT(sync_by_leader_alone) && s->leading)) {
		q->kind = REQ_READ;
		return true;
	}
	q->kind = REQ_SYNC;
	q->seq = server_submit_sync(s, c, c->last_write_seq);
	return true;
}

static bool take_log(struct conn *c, struct req *q, const struct txn_op *op)
{
	q->kind = REQ_WRITE;
	q->seq = c->last_write_seq = server_submit(c->server, op, c->ids, c->id_count, c);
	return true;
}

static bool take_reconfig(struct conn *c, struct req *q, struct txn_op op)
{
	struct pk_buf body = PK_BUF_INIT;

	members_normalize(op.body, &body);
	op.body = pk_buf_bytes(&body);
	c->deferred = true;
	bool waits = take_log(c, q, &op);
	pk_buf_release(&body);
	return waits;
}

static bool take_write(struct conn *c, struct req *q, struct pk_bytes body)
{
	struct server *s = c->server;
	struct txn_op op = { .type = q->op,
			     .xid = q->xid,
			     .session_id = c->session_id,
			     .gen = c->gen,
			     .body = body };

	if (c->read_only)
		return take_error(q, ZK_ENOTREADONLY);
	if (s->write_limited && !handover_admits(s, &op)) {
		pk_counter_add(s->metrics, M_PADDOCK_DISK_LOW_REFUSALS, 1);
		return take_error(q, ZK_ESYSTEM);
	}
	if (c->gen == TXN_GEN_LOCAL) {
		int32_t err = local_upgrade(c, q->op, body);

		if (err != 0)
			return take_error(q, err);
		op.gen = c->gen;
	}
	return q->op == ZK_OP_RECONFIG ? take_reconfig(c, q, op) : take_log(c, q, &op);
}

static bool take_close(struct conn *c, struct req *q, struct pk_bytes body)
{
	pk_ignore(body, "it has none that counts");
	if (c->gen == TXN_GEN_LOCAL) { /* nobody else knows of it */
		c->ending = true;
		q->kind = REQ_READ;
		return true;
	}
	if (c->read_only)
		return take_error(q, ZK_ENOTREADONLY);
	return take_log(
		c, q,
		&(struct txn_op){
			.type = q->op, .xid = q->xid, .session_id = c->session_id, .gen = c->gen });
}

static bool take_unknown(struct conn *c, struct req *q, struct pk_bytes body)
{
	pk_ignore(body, "nobody knows what it says");
	reply_error(c, q, (uint64_t)-1, ZK_EUNIMPLEMENTED);
	c->server->stats.bad_frames++;
	conn_refuse(c, true, REFUSED_NO_PROTOCOL, "op=%d", q->op);
	return false;
}

static bool take_forbidden(struct conn *c, struct req *q, struct pk_bytes body)
{
	pk_ignore(c, "it may go on with other requests");
	pk_ignore(body, "it was judged already");
	return take_error(q, ZK_ENOAUTH);
}

static take_f *take_of(int32_t op)
{
	static take_f *const of_class[] = {
		[ZK_CLASS_NONE] = take_unknown, /* whatever a client may send */
		[ZK_CLASS_INTERNAL] = take_unknown, [ZK_CLASS_WRITE] = take_write,
		[ZK_CLASS_READ] = take_read,        [ZK_CLASS_CONN] = take_read,
	};

	if (op == ZK_OP_SYNC)
		return take_sync;
	return op == ZK_OP_CLOSE_SESSION ? take_close : of_class[zk_opcode_class(op)];
}

static bool leases_allow(const struct conn *c, int32_t opcode, struct pk_bytes body)
{
	struct server *s = c->server;
	const struct lease_writer writer = { s->tree, c->node_id, s->is_removed, s->out.owner };
	size_t under_way = 0;
	struct conn *other;

	if (c->kind != TRUST_KIND_NET || s->is_removed == NULL || opcode == ZK_OP_CLOSE_SESSION ||
	    zk_opcode_class(opcode) != ZK_CLASS_WRITE)
		return true;
	TAILQ_FOREACH (other, &s->conns, link) {
		if (other->kind != c->kind || strcmp(other->node_id, c->node_id) != 0)
			continue;
		for (uint32_t i = 0; i < other->ring_count; i++)
			under_way += ring_at(other, i)->kind == REQ_WRITE;
	}
	return under_way < LEASE_GUARD_WRITES_MAX && lease_guard_allows(&writer, opcode, body);
}

static void request(struct conn *c, struct pk_bytes frame)
{
	struct server *s = c->server;
	struct zk_rd in = zk_rd(frame);
	struct zk_req_header h;

	if (zk_req_header_decode(&in, &h) != 0) {
		s->stats.bad_frames++;
		conn_refuse(c, true, REFUSED_NO_PROTOCOL, "bytes=%zu", frame.len);
		return;
	}
	struct req q = { .xid = h.xid, .op = h.type, .at_us = server_clock_us(s) };
	if (c->ending) /* it must not become a global one that nobody ends */
		return;
	conn_touch(c);
	if (!request_admit(c, &q, &in))
		return;
	bool allowed = !s->guards_zones ||
		       (guard_allows(c->kind, q.op, in.in) && leases_allow(c, q.op, in.in));
	if (allowed && s->guards_zones && (s->cfg.txn_flags & TXN_SKIP_ACL) == 0)
		allowed = service_znodes_allow(
			&(struct service_client){ s->tree, c->ids, c->id_count }, q.op, in.in);
	if (!(allowed ? take_of(q.op) : take_forbidden)(c, &q, in.in))
		return;
	ring_push(c, &q);
	drain(c, false);
	conn_flow(c);
}

/* Frames that came too early, in order, until one blocks again. */
void conn_feed_held(struct conn *c)
{
	struct pk_buf held = c->held;
	size_t at = 0;

	c->held = PK_BUF_INIT;
	while (at < held.len && c->state == CONN_OPEN && !c->blocked && !c->deferred) {
		uint32_t len = pk_get_le32(held.data + at);

		request(c, pk_bytes(held.data + at + 4, len));
		at += 4 + len;
	}
	if (at < held.len && c->state == CONN_OPEN)
		pk_buf_add(&c->held, held.data + at, held.len - at);
	pk_buf_release(&held);
	conn_flow(c);
}

/* ---- what the log says of ours ---- */

void conn_before_write(struct conn *c)
{
	drain(c, true);
}

void conn_result(struct conn *c, const struct txn_op *op, const struct tree_result *r)
{
	if (c->state == CONN_CLOSED) {
		pk_counter_add(c->server->metrics, M_STALE_REPLIES, 1);
		return;
	}
	if (c->state == CONN_CONTROL) {
		control_result(c, op->type == TXN_REFUSED ? MOVE_DISK_FULL : NULL);
		return;
	}
	if (op->type == ZK_OP_CREATE_SESSION && c->state == CONN_OPEN) { /* local_upgrade */
		if (r->err != 0)
			conn_close(c, true, "the session could not be made a global one");
		return;
	}
	if (op->type == ZK_OP_CREATE_SESSION || op->type == TXN_ATTACH) {
		PK_ASSERT(c->state == CONN_JOINING);
		join_result(c, r);
		return;
	}
	if (c->state == CONN_JOINING) {
		PK_ASSERT(op->type == TXN_REFUSED);
		conn_close(c, false, "new sessions are refused: the leader's disk is full");
		return;
	}
	drain(c, true); /* whatever stands before it and was held back for a slow reader */
	if (c->state == CONN_CLOSED)
		return;
	PK_ASSERT(c->ring_count > 0);
	if (op->type == TXN_REFUSED && ring_at(c, 0)->seq != op->seq) {
		/* local_upgrade's session, of which no request waits */
		conn_close(c, true, "the session could not be made a global one: a full disk");
		return;
	}
	PK_ASSERT(ring_at(c, 0)->seq == op->seq);
	if (r->err == ZK_ESESSIONMOVED) {
		/* Another server has the session: a reply would only mislead
		 * (FinalRequestProcessor). */
		conn_close(c, true, "the session moved to another server");
		return;
	}
	if (r->deferred) /* conn_config_result replies */
		return;
	struct req q = ring_pop(c);
	struct pk_buf *f = reply_begin(c);
	pk_buf_add_bytes(f, pk_buf_bytes(&r->body));
	reply_end(c, &q, r->zxid, r->err);
	c->deferred = c->deferred && q.op != ZK_OP_RECONFIG;
	if (op->type == ZK_OP_CLOSE_SESSION || r->err == ZK_ESESSIONEXPIRED) {
		conn_close(c, true, "the session ended");
		return;
	}
	drain(c, false);
	if (c->held.len > 0 && !c->blocked && !c->deferred && c->state == CONN_OPEN)
		conn_feed_held(c);
	else
		conn_flow(c);
}

void conn_config_result(struct server *s, const struct txn_op *op, const struct tree_result *r)
{
	struct conn *c = conn_of_session(s, op->session_id);

	if (op->session_id == 0 || c == NULL || !c->deferred)
		return; /* it asked on another connection, which is gone */
	drain(c, true);
	if (c->state != CONN_OPEN || c->ring_count == 0 || ring_at(c, 0)->op != ZK_OP_RECONFIG ||
	    ring_at(c, 0)->xid != op->xid)
		return;
	struct req q = ring_pop(c);
	struct pk_buf *f = reply_begin(c);
	pk_buf_add_bytes(f, pk_buf_bytes(&r->body));
	reply_end(c, &q, r->zxid, r->err);
	c->deferred = false;
	drain(c, false);
	if (!c->blocked && c->state == CONN_OPEN)
		conn_feed_held(c);
}

void conn_sync_result(struct conn *c, uint64_t seq)
{
	if (c->state == CONN_CLOSED)
		return;
	drain(c, true);
	if (c->state == CONN_CLOSED)
		return;
	PK_ASSERT(c->ring_count > 0 && ring_at(c, 0)->kind == REQ_SYNC &&
		  ring_at(c, 0)->seq == seq);
	struct req q = ring_pop(c);
	answer(c, &q, pk_bytes(q.body, q.len));
	free(q.body);
	drain(c, false);
	conn_flow(c);
}

/* ---- life ---- */

void server_guard_zones(struct server *s, bool on)
{
	s->guards_zones = on;
}

void server_guard_leases(struct server *s, bool (*is_removed)(void *owner, const char *node_id))
{
	s->is_removed = is_removed;
}

struct conn *server_conn_new(struct server *s, void *io, const struct conn_info *info)
{
	struct conn *c = pk_alloc(sizeof(*c));

	c->magic = CONN_MAGIC;
	c->server = s;
	c->io = io;
	c->since_ms = s->now_ms;
	c->secure = info->secure;
	c->kind = info->kind;
	if (info->node_id != NULL)
		snprintf(c->node_id, sizeof(c->node_id), "%s", info->node_id);
	if (info->secure && info->x509_subject == NULL) {
		bool local = strncmp(info->ip, "127.", 4) == 0 || strcmp(info->ip, "::1") == 0;

		s->stats.no_cert_local += local;
		s->stats.no_cert_remote += !local;
	}
	c->stats = (struct conn_stats){ .established_wall_ms = s->wall_ms,
					.heard_ms = s->now_ms,
					.last_xid = -1,
					.last_zxid = UINT64_MAX };
	size_t len = strlen(info->ip);
	PK_ASSERT(len < sizeof(c->ip));
	memcpy(c->ip, info->ip, len + 1);
	watcher_init(&c->watcher, c);
	add_id(c, pk_bytes_str("ip"), pk_bytes_str(info->ip));
	c->authenticated = info->kind != TRUST_KIND_NONE || scheme_counts(c, pk_bytes_str("ip"));
	if (info->x509_subject != NULL) {
		add_id(c, pk_bytes_str("x509"), pk_bytes_str(info->x509_subject));
		c->authenticated |= scheme_counts(c, pk_bytes_str("x509"));
	}
	if (info->x509_super)
		add_id(c, pk_bytes_str("super"), pk_bytes_str(""));
	TAILQ_INSERT_TAIL(&s->conns, c, link);
	PK_ASSERT(c->state == CONN_NEW);
	TAILQ_INSERT_TAIL(&s->new_conns, c, new_link);
	return c;
}

void server_conn_word(struct conn *c)
{
	struct server *s = c->server;

	if (c->state != CONN_NEW)
		return;
	c->asks_words = true;
	c->since_ms = s->now_ms;
	TAILQ_REMOVE(&s->new_conns, c, new_link);
	TAILQ_INSERT_TAIL(&s->new_conns, c, new_link);
}

void server_conn_frame(struct conn *c, struct pk_bytes body)
{
	PK_ASSERT(c->magic == CONN_MAGIC && !c->gone);
	struct server *s = c->server;

	if (c->state == CONN_CLOSED || s->dead)
		return;
	c->stats.received++;
	c->stats.heard_ms = s->now_ms;
	pk_counter_add(s->metrics, M_BYTES_RECEIVED_COUNT, (int64_t)body.len + 4);
	s->stats.packets_received++;
	if (c->state == CONN_NEW) {
		join_request(c, body);
	} else if (c->state == CONN_CONTROL) {
		control_frame(c, body);
	} else if (c->state != CONN_OPEN || c->blocked || c->deferred || c->held.len > 0) {
		/* reading is paused, but this was already on its way */
		if (c->held.len + body.len > 2 * CONN_QUEUE_BYTES_MAX) {
			conn_close(c, true, "too many bytes before their turn");
			return;
		}
		pk_buf_add_le32(&c->held, (uint32_t)body.len);
		pk_buf_add_bytes(&c->held, body);
	} else {
		request(c, body);
	}
}

static void conn_unblock(struct conn *c)
{
	if (!c->blocked || c->lists || c->state == CONN_CLOSED)
		return;
	c->blocked = false;
	drain(c, false);
	if (!c->blocked && !c->deferred && c->state == CONN_OPEN)
		conn_feed_held(c);
	conn_flow(c);
}

/* Returns whether the connection has nothing left to wait for. */
static bool list_step(struct server *s, struct conn *c)
{
	const struct req *q = c->ring_count > 0 ? ring_at(c, 0) : NULL;

	if (q == NULL || q->kind != REQ_READ || q->seq == 0)
		return true;
	struct zk_rd in = zk_rd(pk_bytes(q->body, q->len));

	if (s->listing == NULL)
		s->listing = tree_listing_new();
	bool is_whole = tree_listing_step(s->listing, s->tree, zk_rd_ustring(&in));
	size_t bytes = tree_listing_bytes(s->listing);

	/* The first use of a page costs more than copying it, so the reply's memory is used step by step. */
	if (bytes > s->frame_touched_bytes) {
		pk_buf_clear(&s->frame);
		memset(pk_buf_reserve(&s->frame, bytes) + s->frame_touched_bytes, 0,
		       bytes - s->frame_touched_bytes);
		s->frame_touched_bytes = bytes;
	}
	return is_whole;
}

void server_list_step(struct server *s)
{
	struct conn *c;

	if (s->dead || s->tree == NULL)
		return;
	TAILQ_FOREACH (c, &s->listers, list_link)
		conn_touch(c); /* its pings are not read meanwhile */
	c = TAILQ_FIRST(&s->listers);
	if (c == NULL) {
		tree_listing_free(s->listing);
		s->listing = NULL;
	} else if (list_step(s, c)) {
		stop_listing(c);
		if (c->out_bytes <= s->cfg.out_bytes_max)
			conn_unblock(c);
	}
	apply_choose_examined(s);
	if (c != NULL)
		s->out.list_soon(s->out.owner);
}

void server_conn_drained(struct conn *c)
{
	PK_ASSERT(c->magic == CONN_MAGIC);
	if (c->control != NULL)
		control_drained(c);
	out_forget(c);
	conn_unblock(c);
}

void server_conn_gone(struct conn *c)
{
	struct server *s = c->server;

	PK_ASSERT(c->magic == CONN_MAGIC && !c->gone);
	pk_counter_add(s->metrics, M_CONNECTION_DROP_COUNT, 1);
	if (!server_serving(s))
		pk_counter_add(s->metrics, M_CNXN_CLOSED_WITHOUT_ZK_SERVER_RUNNING, 1);
	if (c->control != NULL)
		control_free(c);
	if (c->grace_ms > 0)
		grace_begin(c);
	if (MUTANT(lost_connection_ends_session) && c->state == CONN_OPEN && c->gen != 0)
		server_submit(s,
			      &(struct txn_op){ .type = ZK_OP_CLOSE_SESSION,
						.session_id = c->session_id,
						.gen = c->gen },
			      NULL, 0, NULL);
	if (c->state == CONN_OPEN)
		HASH_DELETE(hh, s->by_session, c);
	conn_state_set(c, CONN_CLOSED);
	out_forget(c);
	watcher_drop(s->watches, &c->watcher);
	ring_clear(c);
	pk_buf_release(&c->held);
	for (size_t i = 0; i < c->id_count; i++) {
		free((void *)(uintptr_t)c->ids[i].scheme.data);
		free((void *)(uintptr_t)c->ids[i].id.data);
	}
	free(c->ids);
	c->ids = NULL;
	c->id_count = c->id_cap = 0;
	TAILQ_REMOVE(&s->conns, c, link);
	c->gone = true;
	c->refs++; /* so that unref decides */
	conn_unref(c);
}

void server_conn_each(struct server *s, conn_each_f *each, void *arg)
{
	struct conn *c, *next;

	for (c = TAILQ_FIRST(&s->conns); c != NULL; c = next) {
		next = TAILQ_NEXT(c, link);
		struct conn_stats stats = c->stats;
		stats.queued = c->ring_count;
		stats.ip = c->ip;
		stats.secure = c->secure;
		each(arg, c, c->io, &stats);
	}
}

void conn_stats_reset(struct conn *c)
{
	const struct conn_stats was = c->stats;

	c->stats = (struct conn_stats){ .session_id = was.session_id,
					.timeout_ms = was.timeout_ms,
					.established_wall_ms = was.established_wall_ms,
					.heard_ms = was.heard_ms,
					.last_xid = -1,
					.last_zxid = UINT64_MAX };
}

uint64_t conn_session_id(const struct conn *c)
{
	return c->session_id;
}
