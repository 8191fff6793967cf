/*
 * store/server/server_impl.h - what server.c, server_conn.c, server_state.c and server_watch.c share, and
 * nobody else.
 */
#ifndef PK_STORE_SERVER_INT_H
#define PK_STORE_SERVER_INT_H

#include <sys/queue.h>
#include <uthash.h>

#include "base/mem.h"
#include "store/clients/refusals.h"
#include "store/server/growth.h"
#include "store/server/metrics.h"
#include "store/server/outcomes.h"
#include "store/server/server.h"
#include "store/server/server_commit.h"
#include "store/server/server_outbox.h"
#include "store/server/session.h"

#define SERVER_MAGIC  0x53525652u
#define CONN_MAGIC    0x434f4e4eu
#define CONN_IP_BYTES 48

enum conn_state {
	CONN_NEW,     /* nothing heard yet */
	CONN_AHEAD,   /* its client has seen a later state than is here: waiting for that */
	CONN_JOINING, /* its session is being created or attached: waiting for the log */
	CONN_OPEN,
	CONN_CONTROL, /* it has no session, and speaks zkproto/move.h */
	CONN_CLOSED,  /* owner->close was called, or it is gone */
};

enum req_kind {
	REQ_WRITE, /* in the log; answered when applied */
	REQ_SYNC,  /* waits for the shared sync operation `seq` */
	REQ_READ,  /* answered when it comes to the head; `seq` 1: it has waited for a long list */
	REQ_ERROR, /* answered with `seq` as the error when it comes to the head */
};

struct req {
	enum req_kind kind;
	int32_t xid, op;
	uint64_t seq;
	uint8_t *body;  /* owned; NULL for a write */
	uint32_t len;   /* of body */
	uint32_t large; /* its bytes, if it counts as a large one */
	int64_t at_us;  /* when it came */
};

struct conn {
	uint32_t magic;
	enum conn_state state;
	struct server *server;
	void *io;
	TAILQ_ENTRY(conn) link;
	TAILQ_ENTRY(conn) new_link; /* while CONN_NEW, CONN_AHEAD or moved */
	UT_hash_handle hh;          /* by session_id, while CONN_OPEN */
	uint64_t session_id, gen;
	int32_t timeout_ms;
	int32_t grace_ms; /* server_grace.c; 0: not asked for */
	uint8_t password[16];
	bool read_only_byte; /* the client's connect request had it, so the reply has it */
	bool gone;           /* the shell let go of it: free once refs is 0 */
	bool blocked;        /* a slow reader: its output is over the limit */
	bool paused;         /* what the shell was told */
	size_t out_bytes;    /* of a slow reader, as of the last reply; else 0 */
	bool starved;        /* blocked because all slow readers together are over the limit */
	bool lists;          /* blocked until the list for its first request is ready */
	TAILQ_ENTRY(conn) list_link;
	bool touched;
	bool asks_words;   /* a daemon keeps it for four-letter words, and wants no session */
	bool read_only_ok; /* it asked for that */
	bool read_only;    /* it was told so: it goes when a leader is found */
	bool moved;        /* its session was opened again through another server */
	bool deferred;     /* its reconfig is under way: what comes behind it is held */
	bool ending;       /* a local session is asked to end: nothing behind that counts */
	bool write_lost;   /* one of its writes went to a leader that is gone */
	enum trust_kind kind;
	char node_id[TRUST_NODE_ID_BYTES];
	bool secure;
	bool authenticated; /* by a scheme that auth_required counts */
	uint32_t refs;      /* pending operations that point here */
	char ip[CONN_IP_BYTES];
	uint16_t port;
	uint64_t serial;    /* rises along the server's list of connections */
	struct txn_id *ids; /* owned, and their bytes */
	size_t id_count, id_cap;
	struct watcher watcher;
	struct req *ring; /* power of two */
	uint32_t ring_cap, ring_head, ring_count;
	size_t ring_bytes;
	uint64_t last_write_seq; /* of its newest write, for sharing a sync */
	struct pk_buf held;      /* frames that came while joining or blocked: le32 length + body */
	int64_t since_ms, joining_us;
	uint64_t seen_zxid;      /* the latest its client knows of, when it came */
	int64_t ahead_ms;        /* CONN_AHEAD since */
	struct control *control; /* from CONN_CONTROL on */
	struct conn_stats stats;
	struct { /* as in zk_move_session; crst does not reset them */
		uint64_t requests, writes, bytes;
	} load;
};

TAILQ_HEAD(conn_list, conn);

struct server {
	uint32_t magic;
	struct server_config cfg;
	struct server_owner out;
	struct kv *kv;
	struct tree *tree;
	struct raft_node *raft;
	struct pk_rng *rng;
	struct watch_table *watches;
	int64_t now_ms, wall_ms;

	struct conn_list conns;
	struct conn_list new_conns; /* those that have not asked for a session yet, oldest first */
	struct conn_list ahead_conns; /* CONN_AHEAD, in the order of arrival */
	size_t ahead_count;
	uint64_t last_conn_serial;
	struct refusals refusals;
	struct line_quota slow_lines;
	struct {
		STAILQ_HEAD(, audited) awaited; /* writes on their way to the log, oldest first */
		struct audited *reconfig;       /* it is in the log, and waits for its TXN_CONFIG */
	} audit;
	struct conn_list moved_conns; /* CONN_OPEN, and their sessions are another server's now */
	uint64_t ahead_least;         /* no less than this lets one of them in */
	struct conn *by_session;
	uint64_t next_session_id;
	uint64_t outstanding; /* requests in all rings */
	int64_t large_bytes;  /* of those that are large */
	int64_t tokens, filled_ms;
	bool draining;
	size_t out_total;     /* of all out_bytes */
	bool starving;        /* some connection is starved */
	struct local *locals; /* by id: server_local.c */
	struct grace *graces; /* server_grace.c */
	struct session_clock *local_clock;
	bool read_only;    /* no leader for too long: who asked for it is served reads */
	uint64_t *touched; /* session ids heard since the last report */
	size_t touched_count, touched_cap;
	int64_t touch_at_ms;
	struct {
		int64_t stalled_ms; /* raft_node_stalled_ms at the last tick */
		int64_t quiet_until_ms;
	} stalls;

	struct outbox *outbox;    /* the way to the log */
	struct outbox *proposals; /* what a leader proposes: the outbox, but see move_relay.c */

	/* a migration */
	struct move *move;
	bool tree_foreign; /* another cluster gives the zxids */
	bool move_busy;    /* move_turn has work */
	bool move_changed; /* move_entry_end has */

	/* the group */
	enum raft_node_role role;
	uint64_t term, leader_id;
	int64_t leaderless_since_ms; /* 0: there is one */
	bool leading;                /* we are it */
	bool epoch_proposed, established;
	bool are_holders_due;        /* the next entry may record new holders */
	struct session_clock *clock; /* while established */
	int64_t container_at_ms;
	TAILQ_HEAD(, conn) listers; /* connections that wait for a long list, in their order */
	size_t frame_touched_bytes; /* how much of `frame` the steps of a listing have written to */
	bool disk_behind;           /* it does not serve: server_disk.c */
	bool write_refused;         /* of a leader: server_handover.c */
	bool write_limited;         /* write_refused, or only the daemons' paths may grow */
	struct {
		bool disk_low, disk_reserved;
		struct {
			uint64_t id;
			int64_t at_ms;
			uint8_t flags;
		} of[RAFT_NODE_MEMBERS_MAX]; /* what the others told */
		size_t count;
		uint64_t to; /* who is asked to lead, and nothing is proposed; 0: nobody */
		bool asked;
		int64_t give_up_ms, again_ms;
		uint64_t wanted;         /* by an administrator; 0: any other server */
		int64_t wanted_until_ms; /* the wish counts until then */
	} handover;
	struct {                    /* the leader's way from one list of members to another */
		uint64_t successor; /* the server that must lead to finish the change, or 0 */
		bool changing, finishing, failed;
		/* Before votes are given or taken, those that count are asked whether they may use
		 * theirs: who may says so, with the nonce of this change. */
		uint64_t asked_for, nonce; /* asked_for: whose vote it is; 0: nobody is asked */
		uint64_t told[RAFT_NODE_MEMBERS_MAX];
		size_t told_count;
		int64_t retry_at_ms, give_up_ms;
		int64_t absent_since_ms; /* the next change needs a server that is down; 0: it does not */
		int64_t listed_ms;       /* when the list last changed */
		uint64_t listed_index;
		int64_t ask_at_ms; /* for another list, by this server itself */
	} members;
	struct {
		bool active;
		uint64_t nonce, target; /* the leader's last index when it answered; 0: not yet */
		uint64_t term;          /* of that answer */
		int64_t ask_at_ms;
	} join;

	struct commits *commits;         /* of the state, to LMDB */
	struct applied *applied;         /* server_apply.c */
	struct tracked_lineage *lineage; /* server_lineage.c */
	struct outcomes outcomes;

	/* state transfer */
	struct {
		enum { IMPORT_NONE, IMPORT_FETCH, IMPORT_SYNC, IMPORT_READY, IMPORT_FAILED } step;
		uint64_t from, index; /* what is asked for, and of whom */
		uint64_t wanted;      /* by the leader's newest manifest */
		uint64_t id, state_index;
		uint32_t next_chunk;
		int64_t heard_ms;
	} import;
	struct state_export *exports;

	struct pk_buf frame; /* scratch for one reply */
	struct server_stats stats;
	struct pk_metrics *metrics;
	struct {
		uint64_t index;
		int64_t at_us;
	} proposed[SERVER_PIPELINED_MAX]; /* the entries under way, by index */
	int64_t outbox_at_us;             /* since when something waits in the outbox; 0: nothing */
	bool was_serving;
	int64_t unserving_since_ms, led_since_ms;
	bool dead; /* fatal was called */
	bool guards_zones;
	bool (*is_removed)(void *owner, const char *node_id); /* NULL: leases are not guarded */
};

/* server.c */
int64_t server_clock_us(struct server *s);
void server_fatal(struct server *s, const struct pk_err *err);
void server_note(struct server *s, int level, const char *event, const char *fmt, ...)
	PK_PRINTF(4, 5);
/* Put an operation on its way; its result comes to `c` (NULL: to nobody). Returns its sequence
 * number. */
uint64_t server_submit(struct server *s, const struct txn_op *op, const struct txn_id *ids,
		       size_t id_count, struct conn *c);
/* Wait for the sync operation that is in the outbox, or a new one; not one before `after_seq`. */
uint64_t server_submit_sync(struct server *s, struct conn *c, uint64_t after_seq);
/* Every operation of ours that is on its way: forgotten, and who waits for it is closed. */
void pending_fail_all(struct server *s, const char *reason);
void server_set_tree(struct server *s, struct tree *t);

/* Nobody will hear of it any more: who waits is closed. */
void pending_abandon(struct pending *p, const char *reason);
int64_t server_session_now(const struct server *s); /* for the clock of sessions */
void server_lead_begin(struct server *s);           /* our first entry of this term is applied */
void server_restart_sessions(struct server *s);     /* of a leader: all have their whole timeout */
void server_pace_log(
	struct server
		*s); /* begins a commit that is due, and holds entries back while memory is full */
void server_commit_if_late(struct server *s); /* here and now */

/* server_apply.c: what the log says */
struct applied *applied_new(void);
void applied_free(struct applied *a);                         /* NULL does nothing */
void applied_forget_tree(struct applied *a);                  /* another tree was opened */
const struct growth *applied_growth(const struct applied *a); /* borrowed */
void applied_check(const struct applied *a);
/* Returns PK_ECORRUPT if the entry cannot be read, or was written for another place. */
PK_CHECKED int apply_check_entry(const struct server *s, uint64_t index, uint64_t term,
				 struct pk_bytes data, struct pk_err *err);
void apply_entry(struct server *s, uint64_t index, uint64_t term, struct pk_bytes data);
/* Around a change of the tree that answers `op`: the result to fill, then events and the reply. */
struct tree_result *apply_begin(struct server *s, const struct txn_op *op);
void apply_end(struct server *s, const struct txn_header *header, const struct txn_op *op);
/* Takes who waits here for `op`, if anyone does; those before it are abandoned. */
bool apply_pop(struct server *s, const struct txn_op *op, struct pending *waiter);
void apply_skip(struct server *s, uint64_t index, uint64_t term); /* it has no command */

/* server_lineage.c */
PK_CHECKED int lineage_load(struct server *s,
			    struct pk_err *err); /* from the tree that was opened */
void lineage_free(struct tracked_lineage *t);    /* NULL does nothing */
/* These follow an entry: for each TXN_EPOCH and TXN_IDENTITY, before tree_entry_end, and after it. */
void lineage_note_op(struct server *s, const struct txn_header *header, const struct txn_op *op);
void lineage_entry_end(struct server *s);
void lineage_note_digest(struct server *s);
void lineage_pack_epoch(struct server *s, struct txn_pack *pack);
/* Adds a TXN_IDENTITY if the owner knows of holders to record, and returns whether it did. */
bool lineage_pack_identity(struct server *s, struct txn_pack *pack);

/* server_peers.c: the messages between servers */
void peers_report_touched(
	struct server *s);            /* tells the leader's clock which sessions were heard here */
void catch_up_ask(struct server *s);  /* of a server that joins, at each tick */
void catch_up_step(struct server *s); /* the same, in each turn */
void server_session_heard(struct server *s, uint64_t id); /* of a leader */
void pending_fail_sent(struct server *s);
/* Returns whether every peer knows all of enum server_message. A peer closes its connection at an unknown one. */
bool server_peers_are_upgraded(const struct server *s);

/* server_audit.c: call audit_submitted and audit_applied only with cfg.audit_user */
/* Records a request that never goes to the log. */
void audit_refused(struct conn *c, int32_t type, struct pk_bytes body);
void audit_submitted(struct conn *c, const struct txn_op *op, uint64_t seq);
void audit_applied(struct server *s, const struct txn_op *op, const struct tree_result *r);
void audit_end(struct server *s); /* records the requests whose outcome stays unknown */

/* server_load.c */
/* Appends a zk_move_sessions with the sessions of the connections whose serial is above `after`. */
void load_page(struct server *s, uint64_t after, struct pk_buf *out);
/* Logs that the connection's last request, which has that body, was slow. */
void load_note_slow(struct conn *c, int32_t type, struct pk_bytes body);

/* server_history.c: appends the zk_move_history for a request. Returns false if the request is malformed. */
bool history_answer(struct server *s, struct pk_bytes request, struct pk_buf *out);

/* server_count.c */
void count_read(struct server *s, int32_t op, struct pk_bytes body, struct pk_bytes reply);
void count_latency_us(struct server *s, bool write, int64_t us);
void count_queued(struct server *s); /* an operation comes into the outbox */
void count_proposed(struct server *s, size_t bytes, size_t ops,
		    int64_t begun_us); /* the newest entry of the log */
void count_entry(struct server *s, const struct txn_header *header, int64_t begun_us);
void count_op(struct server *s, const struct txn_header *header, const struct txn_op *op,
	      const struct tree_result *r);
void count_watches(struct server *s, int32_t event, size_t told);
void count_leader(struct server *s, bool was_leading, uint64_t leader_before);
void count_serving(struct server *s);

/* server_conn.c, and the other files of server_conn_impl.h */
/* What it asked before its write must not see the write, however slowly it reads. */
void conn_before_write(struct conn *c);
void conn_result(struct conn *c, const struct txn_op *op, const struct tree_result *r);
void conn_sync_result(struct conn *c, uint64_t seq);
/* A reconfig came to its end: the reply it waited for. */
void conn_config_result(struct server *s, const struct txn_op *op, const struct tree_result *r);
void conn_close(struct conn *c, bool flush, const char *reason);
/* The same, for a reason that gets a line in the log; fmt gives the figures as key=value. */
void conn_refuse(struct conn *c, bool flush, enum refusal why, const char *fmt, ...)
	PK_PRINTF(4, 5);
void conn_unref(struct conn *c);
void conn_flow(struct conn *c);
void conn_state_set(struct conn *c, enum conn_state state);
void conn_touch(struct conn *c);                          /* its session gave a sign of life */
void server_touch(struct server *s, uint64_t session_id); /* the same, of no connection here */
/* Counts a request as answered now. */
void conn_answered(struct conn *c, const struct req *q);
/* Frames that came before their turn, in order, until one blocks again. */
void conn_feed_held(struct conn *c);
struct conn *conn_of_session(struct server *s, uint64_t session_id);
/* One change on its way to those who watch for it. */
struct event {
	struct pk_bytes acl; /* borrowed: who may hear of it, as in tree_event; empty: everyone */
	bool missed;         /* setWatches tells of it, so its zxid is not known */
	struct pk_buf frame; /* encoded for the first who is told; the caller releases it */
};
/* A watch_tell_f: `owner` is the connection, `arg` the struct event. */
void conn_tell(void *owner, int32_t event, struct pk_bytes path, void *arg);
void conn_send(struct conn *c, struct pk_bytes frame);
/* Slow readers together are over the limit: close the slowest until they are not. */
void conns_shed(struct server *s);
/* All but those that wait for a later state: nothing was promised to them. */
void conns_close_all(struct server *s, const char *reason);

/* server_join.c */
void join_request(struct conn *c, struct pk_bytes frame);      /* its first frame */
void join_result(struct conn *c, const struct tree_result *r); /* what the log says of it */
/* Its session was opened again through another server. It may read on; its next write or sync ends
 * it, and so does a silence as long as its timeout. */
void join_moved(struct conn *c);
void join_silent(struct server *s); /* looks for those */
void join_turn(struct server *s);   /* whose state has come is taken in */
void join_tick(struct server *s);   /* who waited too long for it is turned away */
bool password_eq(const uint8_t a[16], const uint8_t b[16]);

/* server_local.c: sessions of this server alone */
void local_begin(struct conn *c);
enum local_rejoin { LOCAL_OK, LOCAL_WRONG, LOCAL_UNKNOWN };
enum local_rejoin local_rejoin(struct conn *c);
void local_touch(struct conn *c);
void local_end(struct server *s, uint64_t id);
void local_end_all(struct server *s);
void local_tick(struct server *s);
size_t local_count(const struct server *s);
/* Before a write of a local session: makes it global first if the write needs that and it may;
 * the error if it may not. */
int32_t local_upgrade(struct conn *c, int32_t type, struct pk_bytes body);

/* server_grace.c */
void grace_ask(struct conn *c, struct pk_bytes exists_body); /* if its path is the reserved one */
void grace_begin(struct conn *c); /* a connection that asked for it is gone */
void grace_tick(struct server *s);
void grace_drop_all(struct server *s);

/* server_watch.c: requests about watches, answered at the head of a queue. Return the reply's
 * error. */
int32_t watch_request(struct conn *c, int32_t op, struct pk_bytes body, struct pk_buf *out);
void watch_from_read(struct conn *c, const struct tree_read *r);

/* server_members.c */
/* Appends the body of a reconfig request in the form that servers of every version judge alike. */
void members_normalize(struct pk_bytes body, struct pk_buf *out);
/* Adds the first text of /zookeeper/config to the first entry of a new store. */
void members_pack_first_list(struct server *s, struct txn_pack *pack);
void members_begin(struct server *s); /* this server leads from now on */
void members_tick(struct server *s);
/* A leader that the edited server lines remove may never get those lines, so a follower that has them asks to lead. */
void members_ask_to_lead(struct server *s);
/* Returns whether this server is connected to its leader or, as the leader, to a majority. */
bool members_reach_majority(struct server *s);
void members_applied(struct server *s);
void members_list_is(struct server *s); /* /zookeeper/config may say something else now */
void members_told(struct server *s, uint64_t from_id, uint64_t nonce); /* it may use its vote */

/* server_handover.c */
void handover_tell(struct server *s); /* the leader: how we are */
int handover_recv(struct server *s, uint64_t from_id, struct pk_bytes bytes, struct pk_err *err);
int handover_wish_recv(struct server *s, struct pk_bytes bytes, struct pk_err *err);
void handover_tick(struct server *s); /* of a leader */
/* Of a leader that stops: somebody may take over yet. */
bool handover_is_due(const struct server *s);
void handover_end(struct server *s); /* it leads no more */
/* A full disk takes it: what makes room, and what a client needs to ask for that. */
bool handover_takes(const struct txn_op *op);
/* Returns whether a leader takes the operation although its writes are limited. */
bool handover_admits(const struct server *s, const struct txn_op *op);
void handover_room_changed(struct server *s); /* of this server: whoever leads is told */

/* move*.c */
#define MOVE_NOT_SERVING "this store follows a source, and has not caught up with it"
#define MOVE_DISK_FULL   "the store's disks are full"
#define MOVE_PROBE_BYTES 16
struct move *move_new(void);
void move_free(struct move *m);
PK_CHECKED int move_load(struct server *s, struct pk_err *err); /* from the tree that was opened */
void move_release_state(struct server *s);                      /* kv is about to be closed */
void move_turn(struct server *s);
void move_lead_end(struct server *s);
void move_apply(struct server *s, const struct txn_header *header, const struct txn_op *op,
		const struct txn_id *ids, uint16_t number); /* of the operation in its entry */
void move_pack_await_files(struct txn_pack *pack);          /* first_load.h */
void move_entry_end(struct server *s);
bool move_serves(const struct server *s); /* clients */
bool move_follows_zookeeper(const struct server *s);
bool move_needs_room(const struct txn_op *op);          /* a TXN_MOVE that a full disk refuses */
void move_session_heard(struct server *s, uint64_t id); /* of a leader: the source is told */
void move_probe_recv(struct server *s, uint64_t from_id, struct pk_bytes probe);
void control_open(struct conn *c, struct pk_bytes login);
void control_frame(struct conn *c, struct pk_bytes frame);
void control_result(struct conn *c, const char *refusal); /* of an operation; NULL: done */
void control_drained(struct conn *c);
void control_free(struct conn *c);
int inspect_peer_recv(struct server *s, uint64_t from_id, enum server_message type,
		      struct pk_bytes bytes, struct pk_err *err);

/* server_state.c */
void state_turn(struct server *s);
void state_tick(struct server *s);
void state_install(struct server *s, uint64_t from_id, uint64_t index);
int state_peer_recv(struct server *s, uint64_t from_id, enum server_message type,
		    struct pk_bytes bytes, struct pk_err *err);
void state_peer_down(struct server *s, uint64_t peer_id);
void state_release(struct server *s);

#endif
