#include "cli/status/peek_io.h"

#include "zkproto/client_io.h"

struct question {
	bool done, good, lost;
	struct pk_buf *out;
};

static void on_answer(void *owner, const struct zkc_result *r)
{
	struct question *q = owner;

	q->done = true;
	q->good = r->err == ZK_OK;
	q->lost = r->err == ZK_ECONNECTIONLOSS || r->err == ZK_ESESSIONEXPIRED;
	if (q->good && q->out != NULL)
		pk_buf_add_bytes(q->out, r->data);
}

static void on_late(void *owner)
{
	bool *late = owner;

	*late = true;
}

bool peek(struct net_loop *l, struct net_tls *tls, const char *servers, const char *path,
	  int64_t timeout_ms, struct pk_buf *out, struct peek_seen *seen)
{
	struct question q = { .out = out };
	struct zkc_io_config cfg = { .servers = servers, .tls = tls };
	struct zkc_io *io = zkc_io_new(l, &cfg, NULL);
	struct zkc_info info = { 0 };
	bool late = false;

	if (seen != NULL)
		*seen = (struct peek_seen){ 0 };
	if (io == NULL)
		return false;
	struct net_timer *t = net_timer_new(l, on_late, &late);
	if (path != NULL)
		zkc_get(zkc_io_client(io), pk_bytes_str(path), ZKC_NO_WATCH, on_answer, &q);
	else
		zkc_sync(zkc_io_client(io), pk_bytes_str("/"), on_answer, &q);
	net_timer_start(t, timeout_ms > 0 ? timeout_ms : 1, 0);
	while (!late && !q.done)
		net_loop_turn(l, true);
	zkc_info(zkc_io_client(io), &info);
	if (seen != NULL)
		*seen = (struct peek_seen){ .session_id = info.session_id,
					    .answered = q.done && !q.lost };
	zkc_close(zkc_io_client(io));
	do
		zkc_info(zkc_io_client(io), &info);
	while (!late && info.state != ZKC_CLOSED && net_loop_turn(l, true));
	zkc_io_free(io);
	net_loop_turn(l, false); /* its stream closes */
	net_timer_free(t);
	return q.done && q.good;
}
