/* A committed entry of the log: applied to the tree, told to watchers, answered to who waits for it. */
#include <inttypes.h>

#include "base/log.h"
#include "base/mutant.h"
#include "store/server/server_impl.h"

#define DIGESTS      1024
#define DIGEST_EVERY 128 /* zxids */
#define ZNODE_BYTES  100 /* roughly what a znode needs besides its path and data */

/* The state that is kept about applied entries. */
struct applied {
	struct tree_result result;             /* of the last operation; its memory is used again */
	struct server_digest digests[DIGESTS]; /* ring */
	size_t digest_count;                   /* ever */
	/* An operation is examined if its zxid has none of these bits. */
	uint64_t skip_mask;
	bool measures;
	int64_t tree_bytes; /* after the last operation that was measured; 0: not known */
	struct growth growth;
};

struct applied *applied_new(void)
{
	struct applied *a = pk_alloc(sizeof(*a));

	a->skip_mask = DIGEST_EVERY - 1;
	return a;
}

void applied_free(struct applied *a)
{
	if (a == NULL)
		return;
	tree_result_release(&a->result);
	free(a);
}

void applied_forget_tree(struct applied *a)
{
	a->tree_bytes = 0;
}

const struct growth *applied_growth(const struct applied *a)
{
	return &a->growth;
}

void server_measure_growth(struct server *s, bool on)
{
	struct applied *a = s->applied;

	if (on == a->measures)
		return;
	a->measures = on;
	a->skip_mask = on ? 0 : DIGEST_EVERY - 1;
	a->tree_bytes = 0;
	memset(&a->growth, 0, sizeof(a->growth));
}

void applied_check(const struct applied *a)
{
	size_t first = a->digest_count > DIGESTS ? a->digest_count - DIGESTS : 0;

	for (size_t i = first; i < a->digest_count; i++)
		PK_ASSERT(a->digests[i % DIGESTS].zxid % DIGEST_EVERY == 0);
}

/* A session's fate, as this server is concerned: its clock if we lead, its connection if it is
 * here. */
static void after_session_op(struct server *s, const struct txn_op *op, const struct tree_result *r,
			     struct conn *asker)
{
	struct conn *c = conn_of_session(s, op->session_id);

	if (r->err != 0)
		return;
	switch (op->type) {
	case ZK_OP_CREATE_SESSION:
	case TXN_ATTACH:
		if (s->clock != NULL)
			session_clock_put(s->clock, op->session_id, r->session_gen,
					  r->session_timeout_ms, server_session_now(s));
		if (c != NULL && c != asker && op->origin == s->cfg.id)
			conn_close(c, true, "the session moved to another connection");
		else if (c != NULL && c != asker)
			join_moved(c);
		break;
	case TXN_EXPIRE:
		s->stats.sessions_expired++;
		pk_counter_add(s->metrics, M_STALE_SESSIONS_EXPIRED, 1);
		/* fall through */
	case ZK_OP_CLOSE_SESSION:
		if (s->clock != NULL)
			session_clock_remove(s->clock, op->session_id);
		if (c != NULL && c != asker)
			conn_close(c, true, "the session ended");
		break;
	default: /* the caller asks for these types only */
		break;
	}
}

static void digest_log(struct server *s)
{
	const struct tree_meta *m = tree_meta(s->tree);
	struct applied *a = s->applied;
	size_t last = (a->digest_count + DIGESTS - 1) % DIGESTS;

	if (m->zxid % DIGEST_EVERY != 0 || (uint32_t)m->zxid == 0 || /* a new epoch */
	    (a->digest_count > 0 && a->digests[last].zxid == m->zxid))
		return;
	a->digests[a->digest_count++ % DIGESTS] = (struct server_digest){ .zxid = m->zxid,
									  .digest = m->digest };
}

/* A multi is counted for the first znode that it created, or else for the first that it changed. */
static void measure_growth(struct applied *a, const struct tree_meta *m)
{
	const struct tree_result *r = &a->result;
	int64_t bytes = (int64_t)(m->data_bytes + m->nodes * ZNODE_BYTES);
	size_t i = 0;

	while (i < r->event_count && r->events[i].type != ZK_EVENT_CREATED)
		i++;
	if (a->tree_bytes != 0 && bytes != a->tree_bytes && r->event_count > 0)
		growth_add(&a->growth, r->events[i % r->event_count].path, bytes - a->tree_bytes);
	a->tree_bytes = bytes;
}

static void examine(struct server *s)
{
	digest_log(s);
	if (s->applied->measures)
		measure_growth(s->applied, tree_meta(s->tree));
}

static void fire_events(struct server *s, const struct tree_result *r)
{
	struct event told = { 0 };

	for (size_t i = 0; i < r->event_count; i++) {
		pk_buf_clear(&told.frame);
		told.acl = r->events[i].acl;
		count_watches(s, r->events[i].type,
			      watch_fire(s->watches, r->events[i].type, r->events[i].path,
					 conn_tell, &told));
	}
	pk_buf_release(&told.frame);
}

inline bool apply_pop(struct server *s, const struct txn_op *op, struct pending *waiter)
{
	while (op->origin == s->cfg.id && outbox_pop(s->outbox, op->seq, waiter)) {
		if (waiter->seq == op->seq)
			return true;
		pending_abandon(waiter, "a request was lost on its way to the log");
	}
	return false;
}

inline struct tree_result *apply_begin(struct server *s, const struct txn_op *op)
{
	if (op->origin == s->cfg.id) {
		struct conn *c = outbox_waiter(s->outbox, op->seq);

		if (c != NULL)
			conn_before_write(c);
	}
	return &s->applied->result;
}

void apply_end(struct server *s, const struct txn_header *header, const struct txn_op *op)
{
	const struct tree_result *r = &s->applied->result;
	struct pending p;

	count_op(s, header, op, r);
	if (s->cfg.audit_user != NULL)
		audit_applied(s, op, r);
	if ((tree_meta(s->tree)->zxid & s->applied->skip_mask) == 0)
		examine(s);
	if (!MUTANT(event_after_reply))
		fire_events(s, r);
	if (!apply_pop(s, op, &p))
		p = (struct pending){ 0 };
	switch (op->type) {
	case ZK_OP_CREATE_SESSION:
	case ZK_OP_CLOSE_SESSION:
	case TXN_ATTACH:
	case TXN_EXPIRE:
		after_session_op(s, op, r, p.conn);
		break;
	case TXN_EPOCH:
		if (s->leading && !s->established && header->proposer_id == s->cfg.id &&
		    header->term == s->term) {
			server_lead_begin(s);
		}
		break;
	case TXN_CONFIG:
		members_applied(s);
		conn_config_result(s, op, r);
		break;
	default:
		break;
	}
	if (p.conn != NULL) {
		conn_result(p.conn, op, r);
		conn_unref(p.conn);
	}
	for (uint32_t i = 0; i < p.waiter_count; i++) {
		conn_sync_result(p.waiters[i], p.seq);
		conn_unref(p.waiters[i]);
	}
	free(p.waiters);
	if (MUTANT(event_after_reply))
		fire_events(s, r);
}

static void apply_op(struct server *s, const struct txn_header *header, const struct txn_op *op,
		     const struct txn_id *ids, uint16_t number)
{
	if (op->type == TXN_EPOCH || op->type == TXN_IDENTITY)
		lineage_note_op(s, header, op);
	if (op->type == TXN_IDENTITY)
		return;
	if (op->type == ZK_OP_SET_DATA || op->type == ZK_OP_CREATE || op->type == ZK_OP_CREATE2)
		commits_value_applied(s->commits, op->body.len);
	if (s->tree_foreign || op->type == TXN_MOVE || op->type == TXN_GUEST) {
		move_apply(s, header, op, ids, number);
		return;
	}
	tree_apply(s->tree, op, ids, apply_begin(s, op));
	if (op->type != TXN_SYNC)
		outcomes_add(&s->outcomes, header->index, number, op->type, &s->applied->result);
	apply_end(s, header, op);
}

/* If the state's term is higher than the next log entry's, the two do not belong together. */
static bool is_of_this_log(struct server *s, uint64_t index, uint64_t term)
{
	const struct tree_meta *m = tree_meta(s->tree);
	struct pk_err err = PK_ERR_INIT;

	if (term >= m->term)
		return true;
	pk_ignore(pk_err_set(&err, PK_ECORRUPT,
			     "tree differs from the leader's: it is of term %" PRIu64
			     ", and entry %" PRIu64 " behind it of term %" PRIu64
			     "; this replica must fetch its state anew",
			     m->term, index, term),
		  "passed on");
	server_fatal(s, &err);
	return false;
}

static int open_entry(const struct server *s, uint64_t index, uint64_t term, struct pk_bytes data,
		      struct txn_entry *entry, struct pk_err *err)
{
	const struct txn_header *h = &entry->header;

	if (txn_entry_open(entry, data, err) != 0)
		return pk_err_wrap(err, "log entry %" PRIu64, index);
	if (h->index == index && h->term == term && h->cluster_id == s->cfg.cluster_id)
		return 0;
	int rc = pk_err_set(err, PK_ECORRUPT,
			    "log entry %" PRIu64 " of term %" PRIu64
			    " was written for index %" PRIu64 " of term %" PRIu64
			    " in cluster %016" PRIx64,
			    index, term, h->index, h->term, h->cluster_id);
	txn_entry_release(entry);
	return rc;
}

int apply_check_entry(const struct server *s, uint64_t index, uint64_t term, struct pk_bytes data,
		      struct pk_err *err)
{
	struct txn_entry entry;
	struct txn_op op;
	int rc = open_entry(s, index, term, data, &entry, err);

	if (rc != 0)
		return rc;
	while ((rc = txn_entry_next(&entry, &op, err)) == 1)
		;
	txn_entry_release(&entry);
	return rc;
}

void apply_entry(struct server *s, uint64_t index, uint64_t term, struct pk_bytes data)
{
	struct txn_entry entry;
	struct txn_op op;
	struct pk_err err = PK_ERR_INIT;
	int rc;

	if (s->dead || index <= tree_meta(s->tree)->index)
		return; /* after a restart: what the state has already */
	if (!is_of_this_log(s, index, term))
		return;
	if (open_entry(s, index, term, data, &entry, &err) != 0) {
		server_fatal(s, &err);
		return;
	}
	if (tree_entry_begin(s->tree, &entry.header, index, term)) {
		int64_t begun_us = server_clock_us(s);
		uint16_t number = 0;

		while ((rc = txn_entry_next(&entry, &op, &err)) == 1 && !s->dead)
			apply_op(s, &entry.header, &op, entry.ids, number++);
		if (rc < 0) /* its checksum was right: it was packed wrong, everywhere */
			server_fatal(s, &err);
		if (s->move_changed)
			move_entry_end(s);
		lineage_entry_end(s);
		tree_entry_end(s->tree);
		lineage_note_digest(s);
		commits_applied(s->commits, data.len, s->now_ms);
		count_entry(s, &entry.header, begun_us);
		if (!s->dead)
			server_commit_if_late(s);
	}
	txn_entry_release(&entry);
}

void apply_skip(struct server *s, uint64_t index, uint64_t term)
{
	if (!s->dead && index > tree_meta(s->tree)->index && is_of_this_log(s, index, term)) {
		tree_skip_index(s->tree, index, term);
		lineage_note_digest(s);
	}
}

void server_digest_each(struct server *s, server_digest_f *each, void *arg)
{
	const struct applied *a = s->applied;
	size_t first = a->digest_count > DIGESTS ? a->digest_count - DIGESTS : 0;

	for (size_t i = first; i < a->digest_count; i++)
		each(arg, &a->digests[i % DIGESTS]);
}
