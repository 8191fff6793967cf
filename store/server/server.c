#include "store/server/server.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/log.h"
#include "base/logging/log_fields.h"
#include "base/mutant.h"
#include "base/server_id.h"
#include "store/server/server_disk.h"
#include "store/server/server_impl.h"
#include "store/server/server_lineage.h"

static struct server *server_of(void *owner)
{
	struct server *s = owner;

	PK_ASSERT(s->magic == SERVER_MAGIC);
	return s;
}

void server_fatal(struct server *s, const struct pk_err *err)
{
	if (s->dead)
		return;
	s->dead = true;
	s->out.fatal(s->out.owner, err);
}

void server_note(struct server *s, int level, const char *event, const char *fmt, ...)
{
	char text[512];
	va_list args;

	va_start(args, fmt);
	pk_log_fields(text, sizeof(text), fmt, args);
	va_end(args);
	s->out.note(s->out.owner, level, event, text);
}

/* ---- the way to the log ---- */

/* Nobody will hear of it any more. */
void pending_abandon(struct pending *p, const char *reason)
{
	if (p->conn != NULL) {
		conn_close(p->conn, true, reason);
		conn_unref(p->conn);
	}
	for (uint32_t i = 0; i < p->waiter_count; i++) {
		conn_close(p->waiters[i], true, reason);
		conn_unref(p->waiters[i]);
	}
	free(p->waiters);
}

uint64_t server_submit(struct server *s, const struct txn_op *op, const struct txn_id *ids,
		       size_t id_count, struct conn *c)
{
	count_queued(s);
	s->stats.proposals++;
	if (c != NULL)
		c->refs++;
	return outbox_submit(s->outbox, op, ids, id_count, c);
}

uint64_t server_submit_sync(struct server *s, struct conn *c, uint64_t after_seq)
{
	if (!outbox_sync_open(s->outbox, after_seq))
		server_submit(s, &(struct txn_op){ .type = TXN_SYNC }, NULL, 0, NULL);
	c->refs++;
	return outbox_sync_join(s->outbox, c);
}

static bool has_lost_write(const struct conn *c)
{
	return c->write_lost;
}

/*
 * The leader we had is gone, or is another now: what was sent to it may or may not be in the log.
 * Those who wait for it are disconnected, as the outcome cannot be known. What is still here stays,
 * unless it holds a later write of one of them, which must not be applied without the earlier one.
 */
void pending_fail_sent(struct server *s)
{
	static const char reason[] = "the leader was lost with requests under way";
	struct pending p;

	while (outbox_pop(s->outbox, outbox_sent_seq(s->outbox), &p)) {
		if (p.conn != NULL) {
			s->stats.connections_lost_leader++;
			p.conn->write_lost = true;
		}
		pending_abandon(&p, reason);
	}
	if (outbox_any_waiter(s->outbox, has_lost_write))
		pending_fail_all(s, reason);
}

void pending_fail_all(struct server *s, const char *reason)
{
	struct pending p;

	outbox_drop(s->outbox);
	while (outbox_pop(s->outbox, UINT64_MAX, &p))
		pending_abandon(&p, reason);
}

static void on_proposed(void *owner, enum raft_node_outcome outcome, uint64_t index)
{
	pk_ignore(owner, "a lost proposal shows as a change of role, an applied one as apply");
	pk_ignore(outcome, "see above");
	pk_ignore(index, "see above");
}

static bool propose_pack(struct server *s, struct txn_pack *pack)
{
	struct pk_err err = PK_ERR_INIT;
	int64_t begun_us = server_clock_us(s);
	int64_t floor_ms = tree_meta(s->tree)->time_ms;
	struct txn_header header = {
		.cluster_id = s->cfg.cluster_id,
		.proposer_id = s->cfg.id,
		.term = raft_node_term(s->raft),
		.index = raft_node_last_index(s->raft) + 1,
		.time_ms = s->wall_ms > floor_ms ? s->wall_ms : floor_ms,
		.flags = s->cfg.txn_flags,
	};

	if (raft_node_propose(s->raft, txn_pack_finish(pack, &header), on_proposed, s, &err) != 0)
		return false; /* not the leader any more, or too many under way: the next turn tells
			       */
	count_proposed(s, txn_pack_bytes(pack), txn_pack_count(pack), begun_us);
	return true;
}

/* The first entry of a new store also has its id and its list of servers, so no client finds it without them. */
static void propose_epoch(struct server *s)
{
	struct txn_pack *pack = txn_pack_new();
	bool is_first = tree_meta(s->tree)->zxid == 0 && server_log_outline(s).leader_count == 0;

	lineage_pack_epoch(s, pack);
	lineage_pack_identity(s, pack);
	if (is_first && !s->cfg.standalone)
		members_pack_first_list(s, pack);
	if (is_first && s->out.begins_with_files != NULL && s->out.begins_with_files(s->out.owner))
		move_pack_await_files(pack);
	s->epoch_proposed = propose_pack(s, pack);
	txn_pack_free(pack);
}

static void propose_holders(struct server *s)
{
	struct txn_pack *pack = txn_pack_new();

	s->are_holders_due = false;
	if (lineage_pack_identity(s, pack))
		pk_ignore(propose_pack(s, pack), "the next tick asks again");
	txn_pack_free(pack);
}

/*
 * The clock of sessions stands still while nothing is taken for longer than a tick: connections
 * that have a write waiting may not be read from then, and a client that comes back on another one
 * waits for the log. It also stands still while this server does not run, because the clients'
 * pings then wait unread.
 */
int64_t server_session_now(const struct server *s)
{
	return s->now_ms - commits_forgiven_ms(s->commits, s->now_ms) - s->stalls.stalled_ms;
}

/*
 * Whether what came while a commit is under way needs all the memory that it may have: then nothing
 * more is taken until that has ended. Reads, signs of life and Raft's own messages go on.
 */
static bool must_wait(struct server *s)
{
	struct commits_wait w;
	bool waits = commits_wait(s->commits, s->kv, s->now_ms, &w);

	switch (w.step) {
	case COMMITS_WAIT_AS_BEFORE:
		break;
	case COMMITS_WAIT_BEGINS:
		s->stats.waits++;
		break;
	case COMMITS_WAIT_IS_LONG:
		server_note(s, PK_LOG_WARN, "state.wait",
			    "begin=1 waiting_bytes=%" PRIu64 " commit_ms=%" PRId64, w.bytes, w.ms);
		break;
	case COMMITS_WAIT_ENDS:
		pk_summary_record(s->metrics, M_PADDOCK_STATE_WAIT_MS, w.ms);
		if (w.was_long)
			server_note(s, PK_LOG_WARN, "state.wait", "begin=0 took_ms=%" PRId64, w.ms);
		break;
	}
	return waits;
}

/* Small packs wait for the entry before them, so that more writes share one sync. A large pack is sent at once,
 * while the disks still write the entries before it. While holders are due, every pack waits, because their entry
 * needs all earlier ones applied. */
static bool may_propose(const struct server *s, const struct txn_pack *pack)
{
	size_t inflight = raft_node_inflight(s->raft);

	return inflight == 0 ||
	       (s->cfg.pipelined_bytes > 0 && txn_pack_bytes(pack) >= s->cfg.pipelined_bytes &&
		inflight < SERVER_PIPELINED_MAX && !s->are_holders_due);
}

static void leader_turn(struct server *s)
{
	if (!s->epoch_proposed)
		propose_epoch(s);
	if (!s->established)
		return;
	if (s->are_holders_due && s->handover.to == 0 && raft_node_inflight(s->raft) == 0)
		propose_holders(s);
	struct txn_pack *pack;
	while (s->handover.to == 0 && !must_wait(s) &&
	       (pack = outbox_front(s->proposals)) != NULL && may_propose(s, pack)) {
		if (!propose_pack(s, pack))
			break;
		outbox_sent(s->proposals);
	}
}

static void follower_turn(struct server *s)
{
	struct txn_pack *pack;

	while (s->leader_id != 0 && (pack = outbox_front(s->outbox)) != NULL) {
		struct txn_header header = { .cluster_id = s->cfg.cluster_id,
					     .proposer_id = s->cfg.id,
					     .term = s->term };

		if (!s->out.peer_send(s->out.owner, s->leader_id, NULL, SERVER_MSG_FORWARD,
				      txn_pack_finish(pack, &header)))
			return; /* not connected yet, or it is slow: they wait here, bounded by the
				   backlog */
		pk_summary_record(s->metrics, M_LEARNER_REQUEST_PROCESSOR_QUEUE_SIZE,
				  (int64_t)txn_pack_count(pack));
		outbox_sent(s->outbox);
	}
}

static void commit_start(struct server *s)
{
	struct kv_job *job = commits_begin(s->commits, s->kv, s->tree, s->now_ms);

	if (job != NULL)
		s->out.commit(s->out.owner, job);
}

void server_pace_log(struct server *s)
{
	if (s->tree != NULL && commits_are_due(s->commits, s->kv, s->now_ms))
		commit_start(s);
	raft_node_hold(s->raft, must_wait(s) && !s->leading);
}

/*
 * A start replays all that the log holds behind the state, in one go, and what memory it may have
 * can be less than when that was written: then there are commits on the way, here and now. Nobody
 * is served yet. (Later this meets only single entries that need as much.)
 */
void server_commit_if_late(struct server *s)
{
	struct pk_err err = PK_ERR_INIT;

	if (!commits_are_late(s->commits, s->kv, s->now_ms))
		return;
	struct kv_job *job = commits_begin(s->commits, s->kv, s->tree, s->now_ms);
	if (job != NULL)
		server_commit_done(s, job, kv_commit_run(job, &err), &err);
}

void server_turn(struct server *s)
{
	if (s->dead || s->tree == NULL || s->raft == NULL)
		return;
	count_serving(s);
	if (s->disk_behind)
		disk_send_clients_away(s);
	if (s->ahead_count > 0)
		join_turn(s);
	bool crowded = outbox_bytes(s->outbox) > s->cfg.backlog_bytes_max;
	if (s->move_busy)
		move_turn(s);
	if (s->leading)
		leader_turn(s);
	else
		follower_turn(s);
	if (crowded && outbox_bytes(s->outbox) <= s->cfg.backlog_bytes_max / 2) {
		struct conn *c;
		TAILQ_FOREACH (c, &s->conns, link)
			conn_flow(c);
	}
	server_pace_log(s);
	state_turn(s);
	catch_up_step(s);
	conns_shed(s);
}

/*
 * The log has what the state could not take, and reads see it: nothing is lost. Deletes may make
 * the next commit smaller, or somebody makes room.
 */
static void commit_found_no_room(struct server *s, struct kv_job *job, const struct pk_err *err)
{
	if (commits_undo(s->commits, s->kv, job, s->now_ms))
		server_note(s, PK_LOG_ERROR, "state.full",
			    "begin=1 error=\"%s\" note=\"changes stay in the log and in memory; "
			    "make room on the disk of dataDir, or delete nodes\"",
			    err->text);
	handover_room_changed(s);
}

void server_commit_done(struct server *s, struct kv_job *job, int rc, const struct pk_err *err)
{
	if (rc == PK_ENOSPC) {
		commit_found_no_room(s, job, err);
		return;
	}
	if (rc != 0) {
		server_fatal(s, err);
		return;
	}
	if (commits_end(s->commits, s->kv, job, s->now_ms)) {
		server_note(s, PK_LOG_INFO, "state.full", "begin=0");
		handover_room_changed(s);
	}
	if (MUTANT(durable_too_soon))
		commits_state_is(s->commits, tree_meta(s->tree));
	s->stats.durable_wall_ms = s->wall_ms;
	s->stats.commits++;
	if (s->raft != NULL && !s->dead) {
		const struct tree_meta *durable = commits_durable(s->commits);

		pk_buf_clear(&s->frame);
		tree_meta_encode(durable, &s->frame);
		raft_node_durable(s->raft, durable->index, pk_buf_bytes(&s->frame));
	}
}

bool server_commit_now(struct server *s)
{
	if (s->dead || s->tree == NULL)
		return true;
	if (commits_under_way(s->commits))
		return false;
	commit_start(s);
	return true;
}

bool server_drain(struct server *s)
{
	struct conn *c;

	s->draining = true;
	TAILQ_FOREACH (c, &s->conns, link)
		conn_flow(c);
	/* Without a leader nothing more is answered. */
	return s->dead || !server_serving(s) || (s->outstanding == 0 && !handover_is_due(s));
}

/* ---- what the log says ---- */

static void clock_fill(void *arg, const struct tree_session *session)
{
	struct server *s = arg;

	if (!MUTANT(sessions_forgotten_by_leader))
		session_clock_put(s->clock, session->id, session->gen, session->timeout_ms,
				  server_session_now(s));
}

void server_restart_sessions(struct server *s)
{
	session_clock_free(s->clock);
	s->clock = session_clock_new(s->cfg.tick_ms);
	tree_session_each(s->tree, clock_fill, s);
}

void server_session_heard(struct server *s, uint64_t id)
{
	if (s->tree_foreign)
		move_session_heard(s, id);
	else
		session_clock_touch(s->clock, id, server_session_now(s));
}

void server_lead_begin(struct server *s)
{
	s->established = true;
	s->stats.leading_since_ms = s->now_ms;
	PK_ASSERT(s->clock == NULL);
	s->container_at_ms = s->now_ms + s->cfg.container_check_ms;
	members_begin(s);
	server_restart_sessions(s);
}

static void leader_end(struct server *s)
{
	s->leading = s->epoch_proposed = s->established = false;
	s->stats.leading_since_ms = 0;
	session_clock_free(s->clock);
	s->clock = NULL;
	handover_end(s);
	move_lead_end(s);
}

static void on_apply(void *owner, uint64_t index, uint64_t term, struct pk_bytes data)
{
	apply_entry(server_of(owner), index, term, data);
}

/* An entry that cannot be applied would end every server that stores it, so it is refused when it arrives. */
static int on_check(void *owner, uint64_t index, uint64_t term, struct pk_bytes data,
		    struct pk_err *err)
{
	return apply_check_entry(server_of(owner), index, term, data, err);
}

static void on_skip(void *owner, uint64_t index, uint64_t term)
{
	apply_skip(server_of(owner), index, term);
}

/* There is a leader again: who was served reads comes back and asks anew. */
static void read_only_end(struct server *s)
{
	s->read_only = false;
	conns_close_all(s, "read-only mode is over");
	if (!s->cfg.local_sessions)
		local_end_all(s);
	server_note(s, PK_LOG_INFO, "server.read_only", "begin=0");
}

static void on_role(void *owner, enum raft_node_role role, uint64_t term, uint64_t leader_id)
{
	struct server *s = server_of(owner);
	bool was_leading = s->leading;
	uint64_t leader_before = s->leader_id;

	if (s->dead || (role == s->role && term == s->term && leader_id == s->leader_id))
		return;
	bool other = term != s->term || (leader_id != s->leader_id && s->leader_id != 0);
	s->role = role;
	s->term = term;
	s->leader_id = leader_id;
	if (was_leading && (role != RAFT_NODE_LEADER || other)) {
		leader_end(s);
		pending_fail_all(s, "leadership was lost with requests under way");
	} else if (other) {
		pending_fail_sent(s);
	}
	if (role == RAFT_NODE_LEADER)
		s->leading = true;
	if (MUTANT(no_barrier) && role == RAFT_NODE_LEADER && !s->established) {
		s->epoch_proposed = true;
		server_lead_begin(s);
	}
	if (leader_id != 0 && s->read_only)
		read_only_end(s);
	count_leader(s, was_leading, leader_before);
	if (leader_id != 0)
		s->leaderless_since_ms = 0;
	else if (s->leaderless_since_ms == 0)
		s->leaderless_since_ms = s->now_ms;
	s->out.role(s->out.owner, role, term, leader_id, server_serving(s));
}

static bool on_send(void *owner, uint64_t peer_id, const char *address, struct pk_bytes data)
{
	struct server *s = server_of(owner);

	return s->out.peer_send(s->out.owner, peer_id, address, SERVER_MSG_RAFT, data);
}

static void on_members(void *owner, const struct raft_member *members, size_t count)
{
	struct server *s = server_of(owner);

	s->out.members(s->out.owner, members, count);
}

static bool on_snapshot(void *owner, uint64_t *index, struct pk_buf *payload)
{
	struct server *s = server_of(owner);
	const struct tree_meta *durable = commits_durable(s->commits);

	if (durable->index < *index)
		commits_want(s->commits);
	if (durable->index == 0)
		return false;
	if (durable->index < *index && !MUTANT(snapshot_index_wrong))
		*index = durable->index;
	tree_meta_encode(durable, payload);
	return true;
}

static int on_restore(void *owner, uint64_t index, struct pk_bytes payload, struct pk_err *err)
{
	struct server *s = server_of(owner);
	struct tree_meta m;
	const struct tree_meta *have = tree_meta(s->tree);
	int rc = tree_meta_decode(&m, payload, err);

	if (rc != 0)
		return pk_err_wrap(err, "manifest of index %" PRIu64, index);
	if (have->index < index || memcmp(have->state_id, m.state_id, sizeof(m.state_id)) != 0)
		return pk_err_set(
			err, PK_ECORRUPT,
			"the log starts after index %" PRIu64
			", but the state here is of index %" PRIu64
			": it is older or another cluster's; replace this server under a new id",
			index, have->index);
	return 0;
}

static void on_install(void *owner, uint64_t from_id, uint64_t index, uint64_t term,
		       struct pk_bytes payload)
{
	struct server *s = server_of(owner);

	pk_ignore(term, "the library checks it again when the message is delivered");
	pk_ignore(payload, "the fetched state carries the same record, newer or equal");
	state_install(s, from_id, index);
}

static void on_fatal(void *owner, const struct pk_err *err)
{
	server_fatal(server_of(owner), err);
}

void server_raft_owner(struct server *s, struct raft_node_owner *out)
{
	*out = (struct raft_node_owner){
		.owner = s,
		.apply = on_apply,
		.skip = on_skip,
		.check = on_check,
		.role = on_role,
		.send = on_send,
		.members = on_members,
		.snapshot = on_snapshot,
		.restore = on_restore,
		.install = on_install,
		.fatal = on_fatal,
	};
}

/* ---- time ---- */

void server_now(struct server *s, int64_t now_ms, int64_t wall_ms)
{
	PK_ASSERT(now_ms >= s->now_ms);
	s->now_ms = now_ms;
	s->wall_ms = wall_ms;
}

int64_t server_clock_us(struct server *s)
{
	return s->out.clock_us != NULL ? s->out.clock_us(s->out.owner) : s->now_ms * 1000;
}

static void expire_session(void *arg, uint64_t id, uint64_t gen)
{
	struct server *s = arg;

	server_note(s, PK_LOG_INFO, "session.expire", "id=%#" PRIx64 " gen=%" PRIu64, id, gen);
	server_submit(s, &(struct txn_op){ .type = TXN_EXPIRE, .session_id = id, .gen = gen }, NULL,
		      0, NULL);
}

static void delete_container(void *arg, const struct tree_removal *r)
{
	struct server *s = arg;
	struct pk_buf body = PK_BUF_INIT;

	tree_removal_encode(&body, r);
	server_submit(
		s, &(struct txn_op){ .type = ZK_OP_DELETE_CONTAINER, .body = pk_buf_bytes(&body) },
		NULL, 0, NULL);
	pk_buf_release(&body);
}

static void leader_tick(struct server *s)
{
	if (!s->established)
		return;
	peers_report_touched(
		s); /* Local clients come first, so that none expires during a request. */
	/* With a full disk as well: it takes no more of it than the end that a client asks for, and
	 * others may wait for what the dead one held. */
	if (!s->tree_foreign)
		session_clock_tick(s->clock, server_session_now(s), expire_session, s);
	s->are_holders_due = true;
	handover_tick(s);
	if (!s->write_refused)
		members_tick(s);
	if (!s->tree_foreign && s->cfg.container_check_ms > 0 && s->now_ms >= s->container_at_ms) {
		int64_t most = (int64_t)s->cfg.container_per_minute * s->cfg.container_check_ms /
			       60000;

		s->container_at_ms = s->now_ms + s->cfg.container_check_ms;
		tree_expired_nodes(s->tree, s->wall_ms, s->cfg.container_never_used_ms,
				   most > 0 ? (size_t)most : 1, delete_container, s);
	}
}

/* Logs a stall that is long enough to put the leadership at risk. */
static void note_stall(struct server *s)
{
	enum { QUIET_MS = 10000 };
	int64_t ms = raft_node_stalled_ms(s->raft) - s->stalls.stalled_ms;
	unsigned election_ms = raft_node_election_ms(s->raft);

	s->stalls.stalled_ms += ms;
	if (ms < election_ms / 2 || s->term == 0 || s->now_ms < s->stalls.quiet_until_ms)
		return;
	s->stalls.quiet_until_ms = s->now_ms + QUIET_MS;
	server_note(s, PK_LOG_WARN, "server.stalled",
		    "ms=%" PRId64 " election_timeout_ms=%u note=\"this server was held up; if that "
		    "repeats, give it more CPU or raise paddock.electionTimeoutMs\"",
		    ms, election_ms);
}

void server_tick(struct server *s)
{
	struct conn *c;

	if (s->dead || s->raft == NULL)
		return;
	raft_node_tick(s->raft, s->now_ms);
	if (s->dead || s->tree == NULL)
		return;
	note_stall(s);
	disk_tick(s);
	if (s->now_ms >= s->touch_at_ms) {
		peers_report_touched(s);
		handover_tell(s);
		join_silent(s);
		disk_ping_candidates(s);
		s->touch_at_ms = s->now_ms + (s->cfg.tick_ms / 2 < 500 ? s->cfg.tick_ms / 2 : 500);
	}
	commits_tick(s->commits, s->now_ms);
	leader_tick(s);
	members_ask_to_lead(s);
	catch_up_ask(s);
	if (s->leaderless_since_ms != 0 &&
	    s->now_ms - s->leaderless_since_ms > s->cfg.leader_grace_ms) {
		if (!s->read_only) {
			conns_close_all(s, "no leader");
			pending_fail_all(s, "no leader");
		}
		if (!s->read_only && s->cfg.read_only_mode) {
			s->read_only = true;
			server_note(s, PK_LOG_WARN, "server.read_only",
				    "begin=1 without_leader_ms=%" PRId64,
				    s->now_ms - s->leaderless_since_ms);
		}
	}
	local_tick(s);
	grace_tick(s);
	join_tick(s);
	while ((c = TAILQ_FIRST(&s->new_conns)) != NULL &&
	       s->now_ms - c->since_ms > s->cfg.connect_wait_ms) {
		if (c->asks_words) {
			conn_close(c, true, "no further word came");
			continue;
		}
		pk_counter_add(s->metrics, M_SESSIONLESS_CONNECTIONS_EXPIRED, 1);
		conn_refuse(c, false, REFUSED_NOTHING_SAID, "waited_ms=%" PRId64,
			    s->now_ms - c->since_ms);
	}
	state_tick(s);
}

/* ---- life ---- */

int server_open(struct server **out, const struct server_config *cfg,
		const struct server_owner *owner, struct kv *kv, struct pk_rng *rng, int64_t now_ms,
		int64_t wall_ms, struct pk_err *err)
{
	struct server *s = pk_alloc(sizeof(*s));
	struct tree_config tree_cfg = { .path_depth_max = cfg->path_depth_max };

	PK_ASSERT(cfg->id > 0 && cfg->tick_ms > 0 && cfg->out_bytes_max > 0 &&
		  cfg->out_total_max > 0 && cfg->connect_wait_ms > 0 &&
		  (cfg->conn_tokens <= 0 || cfg->conn_fill_ms > 0));
	s->magic = SERVER_MAGIC;
	s->cfg = *cfg;
	s->out = *owner;
	s->kv = kv;
	s->rng = rng;
	s->tokens = cfg->conn_tokens;
	s->filled_ms = now_ms;
	s->now_ms = now_ms;
	s->wall_ms = wall_ms;
	s->join.nonce = s->members.nonce = (uint64_t)wall_ms << 16;
	s->leaderless_since_ms = now_ms > 0 ? now_ms : 1;
	TAILQ_INIT(&s->conns);
	TAILQ_INIT(&s->listers);
	STAILQ_INIT(&s->audit.awaited);
	TAILQ_INIT(&s->new_conns);
	TAILQ_INIT(&s->ahead_conns);
	TAILQ_INIT(&s->moved_conns);
	s->ahead_least = UINT64_MAX;
	/* A new cluster's state is named after the cluster: the same on every server of it. */
	pk_put_le64(tree_cfg.state_id, cfg->cluster_id);
	int rc = tree_open(&s->tree, kv, &tree_cfg, err);
	s->move = move_new();
	if (rc == 0)
		rc = lineage_load(s, err);
	if (rc == 0)
		rc = move_load(s, err);
	if (rc != 0) {
		tree_close(s->tree);
		move_free(s->move);
		lineage_free(s->lineage);
		free(s);
		return rc;
	}
	s->commits = commits_new(&s->cfg, tree_meta(s->tree));
	s->applied = applied_new();
	s->metrics = store_metrics_new();
	s->stats.started_ms = s->unserving_since_ms = s->led_since_ms = now_ms;
	s->stats.durable_wall_ms = wall_ms;
	server_stats_reset(s);
	s->watches = watch_table_new(cfg->watches_max);
	s->local_clock = session_clock_new(cfg->tick_ms);
	/* The id holds the server's number and the time, as in ZooKeeper's SessionTrackerImpl. The low 28 bits are
	 * random, because a machine without a clock may have the same time at every boot. */
	s->next_session_id = cfg->id << 56 | ((uint64_t)wall_ms >> 12 & 0xfffffff) << 28 |
			     (pk_rng_next(rng) & 0xfffffff);
	if (MUTANT(session_id_reused))
		s->next_session_id = (cfg->id << 56) + 1;
	/* Numbers of an earlier life of this server may still be on their way to the log: never the
	 * same again, whatever the clock says. */
	s->outbox = outbox_new(cfg->id, MUTANT(number_of_earlier_life)
						? 1
						: (uint64_t)wall_ms << 20 |
							  (pk_rng_next(rng) & 0xfffff) | 1);
	s->proposals = s->outbox;
	*out = s;
	return 0;
}

void server_set_raft(struct server *s, struct raft_node *raft, bool joining)
{
	s->join.active = joining;
	s->raft = raft;
}

void server_close(struct server *s)
{
	if (s == NULL)
		return;
	s->dead = true;
	pending_fail_all(s, "stopping");
	audit_end(s);
	PK_ASSERT(TAILQ_EMPTY(&s->conns));
	leader_end(s);
	state_release(s);
	move_free(s->move);
	outbox_free(s->outbox);
	commits_free(s->commits);
	free(s->touched);
	grace_drop_all(s);
	local_end_all(s);
	session_clock_free(s->local_clock);
	watch_table_free(s->watches);
	pk_metrics_free(s->metrics);
	if (s->tree != NULL)
		tree_close(s->tree);
	applied_free(s->applied);
	outcomes_release(&s->outcomes);
	lineage_free(s->lineage);
	pk_buf_release(&s->frame);
	s->magic = 0;
	free(s);
}

void server_set_tree(struct server *s, struct tree *t)
{
	s->tree = t;
	commits_state_is(s->commits, tree_meta(t));
	applied_forget_tree(s->applied);
	members_list_is(s);
}

bool server_serving(const struct server *s)
{
	if (s->tree == NULL || s->leader_id == 0 || s->disk_behind)
		return false;
	/* The leader's first entry of its term is applied here: so is all that was committed
	 * before. */
	return s->leading ? s->established : tree_meta(s->tree)->term == s->term;
}

bool server_read_only(const struct server *s)
{
	return s->read_only && s->tree != NULL;
}

void server_stats(struct server *s, struct server_stats *out)
{
	struct conn *c;

	*out = s->stats;
	out->watches = watch_count(s->watches);
	out->watch_paths = watch_path_count(s->watches);
	out->overlay_bytes = kv_overlay_bytes(s->kv);
	out->state_bytes = kv_disk_bytes(s->kv);
	out->durable_index = commits_durable(s->commits)->index;
	out->durable_zxid = commits_durable(s->commits)->zxid;
	out->pending_syncs = outbox_syncs_awaited(s->outbox);
	out->outstanding = 0;
	out->connections = out->connections_open = 0;
	TAILQ_FOREACH (c, &s->conns, link) {
		out->connections++;
		out->connections_open += c->state == CONN_OPEN;
		out->outstanding += c->ring_count;
	}
	out->serving = server_serving(s);
	out->read_only = s->read_only;
	out->local_sessions = local_count(s);
	out->write_refused = s->write_limited;
	out->role = s->role;
	out->leader_id = s->leader_id;
	out->term = s->term;
}

void server_stats_reset(struct server *s)
{
	s->stats.latency_min_us = s->stats.latency_max_us = 0;
	s->stats.latency_sum_us = s->stats.latency_count = 0;
	s->stats.packets_received = s->stats.packets_sent = 0;
	s->stats.proposal_last = s->stats.proposal_min = s->stats.proposal_max = -1;
	s->stats.reply_last = s->stats.reply_min = s->stats.reply_max = -1;
}

struct tree *server_tree(struct server *s)
{
	return s->tree;
}

struct watch_table *server_watches(struct server *s)
{
	return s->watches;
}

struct session_clock *server_session_clock(struct server *s)
{
	return s->clock;
}

struct raft_node *server_raft(struct server *s)
{
	return s->raft;
}

struct pk_metrics *server_metrics(struct server *s)
{
	return s->metrics;
}

void server_check(struct server *s)
{
	struct conn *c;
	size_t open = 0, outstanding = 0, out = 0, new_conns = 0, ahead = 0;
	int64_t large = 0;

	watch_check(s->watches);
	TAILQ_FOREACH (c, &s->conns, link) {
		PK_ASSERT(c->magic == CONN_MAGIC);
		PK_ASSERT(!c->gone);
		open += c->state == CONN_OPEN;
		new_conns += c->state == CONN_NEW;
		outstanding += c->ring_count;
		out += c->out_bytes;
		for (uint32_t i = 0; i < c->ring_count; i++)
			large += c->ring[(c->ring_head + i) & (c->ring_cap - 1)].large;
		if (c->state == CONN_OPEN)
			PK_ASSERT(conn_of_session(s, c->session_id) == c);
	}
	TAILQ_FOREACH (c, &s->new_conns, new_link) {
		PK_ASSERT(c->state == CONN_NEW && new_conns > 0);
		new_conns--;
	}
	PK_ASSERT(new_conns == 0);
	TAILQ_FOREACH (c, &s->ahead_conns, new_link) {
		PK_ASSERT(c->state == CONN_AHEAD && c->seen_zxid >= s->ahead_least);
		ahead++;
	}
	TAILQ_FOREACH (c, &s->moved_conns, new_link)
		PK_ASSERT(c->state == CONN_OPEN && c->moved);
	PK_ASSERT(ahead == s->ahead_count && ahead <= SERVER_AHEAD_MAX);
	PK_ASSERT(open == HASH_COUNT(s->by_session));
	PK_ASSERT(out == s->out_total);
	PK_ASSERT(outstanding == s->outstanding && large == s->large_bytes);
	outbox_check(s->outbox);
	commits_check(s->commits);
	applied_check(s->applied);
	PK_ASSERT((s->clock != NULL) == s->established);
}
