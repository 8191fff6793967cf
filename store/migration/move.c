/* The record of a migration: kept beside the tree, told as the status, acted on in each turn. */
#include "store/migration/move_impl.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/crc.h"
#include "base/log.h"

#define RECORD_NAME     'm'
#define FIRST_LOAD_NAME 'f' /* one byte; absent for FIRST_LOAD_NONE */
#define RECORD_FORMAT   1
#define LAG_FRESH_MS    1000 /* a live link that brought nothing for so long has no lag */
#define PROBE_EVERY_MS  200
#define PROBE_ANSWER    (UINT64_C(1) << 63)

bool move_owns(const struct move *m)
{
	return m->rec.stage == ZK_MOVE_ALONE || m->rec.stage == ZK_MOVE_OWNER;
}

bool server_owns_tree(const struct server *s)
{
	return move_owns(s->move);
}

bool move_serves(const struct server *s)
{
	return move_owns(s->move) || s->move->rec.linked;
}

bool move_follows_zookeeper(const struct server *s)
{
	return s->tree_foreign && s->move->rec.sync_mode == ZK_MOVE_ZOOKEEPER;
}

enum server_first_load server_first_load(const struct server *s)
{
	return s->move->first_load;
}

const char *server_first_load_failure(const struct server *s)
{
	return s->move->rec.stage == ZK_MOVE_FAILED ? s->move->problem : NULL;
}

void move_pack_await_files(struct txn_pack *pack)
{
	bool fits = txn_pack_add(
		pack, &(struct txn_op){ .type = TXN_MOVE, .xid = MOVE_AWAIT_FILES }, NULL, 0);

	PK_ASSERT(fits);
}

uint64_t move_tenure(const struct move *m)
{
	return ((uint64_t)pk_crc32c(0, m->peer.key.data, m->peer.key.len) << 24) + m->rec.round;
}

uint64_t move_epoch_after(uint64_t zxid)
{
	return ((zxid >> 32) + 1) << 32;
}

void move_point_encode(struct pk_buf *out, struct move_point point)
{
	pk_buf_add_be64(out, point.position);
	pk_buf_add_be64(out, point.zxid);
	pk_buf_add_be64(out, point.digest);
}

struct move_point move_point_read(struct zk_rd *in)
{
	struct move_point point;

	point.position = (uint64_t)zk_rd_long(in);
	point.zxid = (uint64_t)zk_rd_long(in);
	point.digest = (uint64_t)zk_rd_long(in);
	return point;
}

void move_text_set(char to[MOVE_TEXT_BYTES], struct pk_bytes text)
{
	snprintf(to, MOVE_TEXT_BYTES, "%.*s", (int)text.len,
		 text.len > 0 ? (const char *)text.data : "");
}

bool move_each_op(struct pk_bytes bytes, move_op_f *each, void *arg)
{
	struct txn_entry entry;
	struct txn_op op;
	int rc;

	if (txn_entry_open(&entry, bytes, NULL) != 0)
		return false;
	while ((rc = txn_entry_next(&entry, &op, NULL)) == 1)
		each(arg, &entry.header, &op, entry.ids);
	txn_entry_release(&entry);
	return rc == 0;
}

/* ---- the stored record ---- */

void move_set_peer(struct move *m, struct pk_bytes encoded)
{
	pk_buf_clear(&m->peer_bytes);
	pk_buf_add_bytes(&m->peer_bytes, encoded);
	struct zk_rd in = zk_rd(pk_buf_bytes(&m->peer_bytes));
	if (zk_move_peer_decode(&in, &m->peer) != 0)
		m->peer = (struct zk_move_peer){ 0 };
}

void move_entry_end(struct server *s)
{
	struct move *m = s->move;
	struct pk_buf out = PK_BUF_INIT;

	if (m->released)
		move_take_over(s);
	zk_wr_int(&out, RECORD_FORMAT);
	zk_wr_buffer(&out, pk_bytes(&m->rec, sizeof(m->rec)));
	zk_wr_buffer(&out, pk_buf_bytes(&m->peer_bytes));
	zk_wr_ustring(&out, pk_bytes_str(m->problem));
	zk_wr_ustring(&out, pk_bytes_str(m->alarm));
	tree_aside_put(s->tree, RECORD_NAME, pk_buf_bytes(&out));
	pk_buf_release(&out);
	if (m->first_load != FIRST_LOAD_NONE)
		tree_aside_put(s->tree, FIRST_LOAD_NAME,
			       pk_bytes(&(uint8_t){ (uint8_t)m->first_load }, 1));
	s->move_changed = false;
}

int move_load(struct server *s, struct pk_err *err)
{
	struct move *m = s->move;
	struct pk_bytes stored;

	m->first_load = tree_aside_get(s->tree, FIRST_LOAD_NAME, &stored) && stored.len == 1
				? stored.data[0]
				: FIRST_LOAD_NONE;
	if (!tree_aside_get(s->tree, RECORD_NAME, &stored))
		return 0;
	struct zk_rd in = zk_rd(stored);
	int32_t format = zk_rd_int(&in);
	struct pk_bytes rec = zk_rd_buffer(&in);
	if (format != RECORD_FORMAT || rec.len != sizeof(m->rec))
		return pk_err_set(err, PK_ESTATE,
				  "the record of a migration has format %d: run a later version",
				  format);
	memcpy(&m->rec, rec.data, rec.len);
	move_set_peer(m, zk_rd_buffer(&in));
	move_text_set(m->problem, zk_rd_ustring(&in));
	move_text_set(m->alarm, zk_rd_ustring(&in));
	s->tree_foreign = !move_owns(m);
	s->move_busy = true;
	return 0;
}

void move_stage_changed(struct server *s)
{
	const struct move *m = s->move;
	struct conn *c;

	s->tree_foreign = !move_owns(m);
	s->move_busy = true;
	server_note(s, m->rec.stage == ZK_MOVE_FAILED ? PK_LOG_ERROR : PK_LOG_INFO, "move.stage",
		    "stage=%s linked=%d zxid=%#" PRIx64 " problem=\"%s\"",
		    zk_move_stage_name(m->rec.stage), m->rec.linked, tree_meta(s->tree)->zxid,
		    m->problem);
	if (move_serves(s))
		return;
	TAILQ_FOREACH (c, &s->conns, link)
		if (c->state == CONN_OPEN || c->state == CONN_JOINING)
			conn_close(c, true, MOVE_NOT_SERVING);
}

/* ---- status ---- */

struct session_list {
	uint64_t count;
	struct pk_buf *ids;
};

static void count_source_session(void *arg, const struct tree_session *session)
{
	struct session_list *list = arg;

	if (session->owner == 0 && list->count++ < ZK_MOVE_SESSIONS_LISTED)
		pk_buf_add_be64(list->ids, session->id);
}

uint64_t move_source_sessions(struct server *s, struct pk_buf *ids)
{
	struct session_list list = { .ids = ids };

	if (s->tree_foreign)
		tree_session_each(s->tree, count_source_session, &list);
	return list.count;
}

bool move_is_seeded(struct server *s)
{
	const struct move_record *rec = &s->move->rec;
	const struct tree_meta *meta = tree_meta(s->tree);

	return rec->stage == ZK_MOVE_SEEDED ||
	       (rec->seed && rec->seed_digest == meta->digest && rec->seed_extra == meta->extra);
}

static void status_lag(const struct server *s, struct zk_move_status *status)
{
	const struct move *m = s->move;
	int64_t quiet_ms = s->wall_ms - m->synced_at_ms;

	status->synced_at_ms = m->synced_at_ms;
	if (move_owns(m))
		return;
	if (quiet_ms < LAG_FRESH_MS) {
		status->lag_ms = m->lag_ms;
		status->pending = (int64_t)m->pending;
	} else if (m->rec.linked) {
		status->synced_at_ms = s->wall_ms;
	} else if (m->synced_at_ms > 0) {
		status->lag_ms = quiet_ms;
	}
}

void move_status(struct server *s, struct pk_buf *out)
{
	const struct move *m = s->move;
	const struct tree_meta *meta = tree_meta(s->tree);
	struct pk_buf ids = PK_BUF_INIT;
	struct zk_move_status status = {
		.stage = m->rec.stage,
		.sync_mode = m->rec.sync_mode,
		.name = m->peer.name,
		.leader = s->established,
		.empty = tree_is_empty(s->tree),
		.seeded = move_is_seeded(s),
		.linked = m->rec.linked,
		.handing_over = m->rec.handing_over,
		.zxid = (int64_t)meta->zxid,
		.digest = (int64_t)meta->digest,
		.nodes = (int64_t)meta->nodes,
		.data_bytes = (int64_t)meta->data_bytes,
		.sessions = (int64_t)meta->sessions,
		.ephemerals = (int64_t)meta->ephemerals,
		.snapshots = (int64_t)m->rec.snapshots,
		.nodes_copied = (int64_t)m->rec.nodes_copied,
		.txns = (int64_t)m->rec.txns,
		.bytes = (int64_t)m->rec.bytes,
		.digests_agreed = (int64_t)m->rec.digests_agreed,
		.hand_overs = (int64_t)m->rec.round,
		.marker_zxid = (int64_t)m->rec.marker_zxid,
		.marker_digest = (int64_t)m->rec.marker_digest,
		.marker_at_ms = m->rec.marker_at_ms,
		.source_sessions = (int64_t)move_source_sessions(s, &ids),
		.problem = pk_bytes_str(m->problem),
		.alarms = (int64_t)m->rec.alarms,
		.alarm = pk_bytes_str(m->alarm),
	};

	status.source_session_ids = pk_buf_bytes(&ids);
	status_lag(s, &status);
	zk_move_status_encode(out, &status);
	pk_buf_release(&ids);
}

/* ---- which servers know TXN_MOVE ---- */

/* The first release closes a channel at a message type that it does not know, but ignores a touch of
 * a session that cannot exist. So the probe touches session 0, and then the ability in question. The answer
 * is PROBE_ANSWER plus that ability, or plus the last one that the server has. */
static void probe_send(struct server *s, uint64_t to_id, uint64_t word)
{
	uint8_t body[MOVE_PROBE_BYTES] = { 0 };

	pk_put_le64(body + 8, word);
	pk_ignore(s->out.peer_send(s->out.owner, to_id, NULL, SERVER_MSG_TOUCH,
				   pk_bytes(body, sizeof(body))),
		  "asked again");
}

static bool is_capable(const struct move *m, uint64_t id, enum move_ability ability)
{
	for (size_t i = 0; i < m->capable_count; i++)
		if (m->capable[i].id == id && m->capable[i].ability >= ability)
			return true;
	return false;
}

void move_probe_recv(struct server *s, uint64_t from_id, struct pk_bytes probe)
{
	struct move *m = s->move;
	uint64_t word = pk_get_le64(probe.data + 8), named = word & ~PROBE_ANSWER;
	enum move_ability ability = named < MOVE_ABILITIES ? (enum move_ability)named
							   : MOVE_ABILITIES - 1;

	if ((word & PROBE_ANSWER) == 0) {
		probe_send(s, from_id, PROBE_ANSWER + ability);
	} else if (!is_capable(m, from_id, ability) && m->capable_count < PK_COUNT(m->capable)) {
		m->capable[m->capable_count].id = from_id;
		m->capable[m->capable_count++].ability = ability;
	}
}

bool move_probe(struct server *s, enum move_ability ability, uint64_t *silent_id)
{
	struct raft_member members[RAFT_NODE_MEMBERS_MAX];
	size_t count = raft_node_members(s->raft, members, PK_COUNT(members));
	bool due = s->now_ms >= s->move->probe_at_ms;

	*silent_id = 0;
	for (size_t i = 0; i < count; i++) {
		if (members[i].id == s->cfg.id || is_capable(s->move, members[i].id, ability))
			continue;
		*silent_id = members[i].id;
		if (due)
			probe_send(s, members[i].id, ability);
	}
	if (due)
		s->move->probe_at_ms = s->now_ms + PROBE_EVERY_MS;
	return *silent_id == 0;
}

/* ---- life ---- */

void move_turn(struct server *s)
{
	struct move *m = s->move;
	struct control *ctl;

	LIST_FOREACH (ctl, &m->controls, link)
		control_turn(ctl);
	if (s->established) {
		relay_turn(s);
		link_turn(s);
	}
	s->move_busy = m->rec.stage != ZK_MOVE_ALONE || !LIST_EMPTY(&m->controls) ||
		       m->relay != NULL;
}

void move_lead_end(struct server *s)
{
	link_free(s);
	relay_free(s);
}

void move_release_state(struct server *s)
{
	struct control *ctl;

	LIST_FOREACH (ctl, &s->move->controls, link)
		control_close_dump(ctl);
}

struct move *move_new(void)
{
	return pk_alloc(sizeof(struct move));
}

void move_free(struct move *m)
{
	PK_ASSERT(LIST_EMPTY(&m->controls) && m->relay == NULL && m->link == NULL);
	pk_buf_release(&m->peer_bytes);
	free(m);
}
