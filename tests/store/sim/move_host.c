/* A real server on a simulated machine. */
#include "tests/store/sim/move.h"

#include <stdio.h>

#include "base/file.h"
#include "store/server/server_impl.h"
#include "tests/lib/sim_disk.h"
#include "tree/state_dir_io.h"

#define TICK_MS 26

struct socket {
	LIST_ENTRY(socket) link;
	struct pipe *pipe;
	struct conn *conn;
	bool paused, closed;
};

static struct host {
	int number;
	uint64_t log_bytes;
	struct sim_disk *disk; /* NULL: the host is not used */
	int64_t asleep_until_ms, tick_at_ms;
	struct state_dir *states;
	struct kv *kv;
	struct kv_job *job;
	struct rlog *log;
	struct raft_node *raft;
	struct server *server;
	bool importing;
	struct pipe *peers[SIDE_SERVERS];
	LIST_HEAD(, socket) sockets;
	struct pipe *source;
	bool source_open, source_paused;
} hosts[HOSTS];

static struct pk_err error;

static void must(int rc)
{
	if (rc != 0)
		violate("%s", error.text);
}

/* ---- what the server asks for ---- */

static size_t on_send(void *io, struct pk_bytes bytes)
{
	return pipe_send(((struct socket *)io)->pipe, bytes);
}

static void on_close(void *io, bool flush, const char *reason)
{
	struct socket *socket = io;

	say("a connection is closed: %s", reason);
	socket->closed = true;
	if (!flush)
		pipe_break(socket->pipe);
}

static void on_pause(void *io, bool paused)
{
	((struct socket *)io)->paused = paused;
}

static void on_widen(void *io, size_t bytes)
{
	(void)io, (void)bytes;
}

static bool on_peer_send(void *owner, uint64_t id, const char *address, enum server_message type,
			 struct pk_bytes bytes)
{
	struct pipe *pipe = ((struct host *)owner)->peers[id - 1];
	struct pk_buf frame = PK_BUF_INIT;

	(void)address;
	if (pipe == NULL)
		return false;
	zk_wr_int(&frame, type);
	pk_buf_add_bytes(&frame, bytes);
	pipe_send_frame(pipe, &frame);
	return true;
}

static void on_commit(void *owner, struct kv_job *job)
{
	((struct host *)owner)->job = job;
}

static void on_secret(void *owner, void *to, size_t len)
{
	(void)owner;
	pk_rng_fill(&world.rng, to, len);
}

static void on_import_begin(void *owner)
{
	must(state_dir_import_begin(((struct host *)owner)->states, &error));
}

static int on_import_chunk(void *owner, struct pk_bytes records, struct pk_err *err)
{
	return state_dir_import_add(((struct host *)owner)->states, records, err);
}

static void on_import_finish(void *owner)
{
	((struct host *)owner)->importing = true;
}

static struct kv *on_import_swap(void *owner, struct pk_err *err)
{
	struct host *h = owner;

	return state_dir_swap(h->states, h->kv, &h->kv, err) == 0 ? h->kv : NULL;
}

static void on_import_drop(void *owner)
{
	state_dir_import_drop(((struct host *)owner)->states);
}

static void on_members(void *owner, const struct raft_member *members, size_t count)
{
	(void)owner, (void)members, (void)count;
}

static void on_role(void *owner, enum raft_node_role role, uint64_t term, uint64_t leader_id,
		    bool serving)
{
	say("host %d: role=%d term=%d leader=%d serving=%d", ((struct host *)owner)->number,
	    (int)role, (int)term, (int)leader_id, serving);
}

static void on_fatal(void *owner, const struct pk_err *err)
{
	violate("host %d ends: %s", ((struct host *)owner)->number, err->text);
}

static void on_note(void *owner, int level, const char *event, const char *text)
{
	(void)level;
	say("host %d: %s %s", ((struct host *)owner)->number, event, text);
}

static int on_source_dial(void *owner, const struct zk_move_peer *peer, const char *address,
			  struct pk_err *err)
{
	struct host *h = owner;

	h->source_open = h->source_paused = false;
	h->source = peer->sync_mode == ZK_MOVE_PADDOCK ? host_connect(address[0] - '0')
						       : zookeeper_connect();
	return h->source != NULL ? 0 : pk_err_set(err, PK_EIO, "refused");
}

static void on_source_send(void *owner, struct pk_bytes bytes)
{
	pipe_send(((struct host *)owner)->source, bytes);
}

static void on_source_pause(void *owner, bool paused)
{
	((struct host *)owner)->source_paused = paused;
}

static void on_source_close(void *owner)
{
	pipe_close(&((struct host *)owner)->source);
}

/* ---- life ---- */

static void open_server(struct host *h, uint64_t id)
{
	struct server_config cfg = { .id = id,
				     .cluster_id = 1,
				     .tick_ms = 500,
				     .session_max_ms = SESSION_MS,
				     .leader_grace_ms = 3000,
				     .commit_overlay_bytes = 1 << 20,
				     .commit_log_bytes = h->log_bytes / 4,
				     .commit_pages_bytes = 1 << 24,
				     .waiting_bytes_max = 1 << 30,
				     .backlog_bytes_max = 1 << 24,
				     .pipelined_bytes = 256,
				     .response_bytes_max = 1 << 20,
				     .out_bytes_max = 1 << 20,
				     .out_total_max = 1 << 24,
				     .connect_wait_ms = 5000,
				     .watches_max = 1,
				     .migrate_from = "10.0.0.0/8" };
	struct server_owner owner = { .owner = h,
				      .source = { h, on_source_dial, on_source_send,
						  on_source_pause, on_source_close, NULL },
				      .send = on_send,
				      .close = on_close,
				      .pause = on_pause,
				      .widen = on_widen,
				      .peer_send = on_peer_send,
				      .commit = on_commit,
				      .secret = on_secret,
				      .import_begin = on_import_begin,
				      .import_chunk = on_import_chunk,
				      .import_finish = on_import_finish,
				      .import_swap = on_import_swap,
				      .import_drop = on_import_drop,
				      .members = on_members,
				      .role = on_role,
				      .fatal = on_fatal,
				      .note = on_note };
	struct kv_config kv_cfg = { .map_bytes = 1 << 22, .map_bytes_most = 1 << 26 };
	char *dir = pk_asprintf("%s/%d", world.dir, h->number);

	must(pk_dir_make(dir, 0700, &error));
	must(state_dir_open(&h->states, dir, &kv_cfg, &error));
	must(state_dir_kv(h->states, &h->kv, &error));
	must(server_open(&h->server, &cfg, &owner, h->kv, &world.rng, world.now_ms,
			 WALL_MS + world.now_ms, &error));
	free(dir);
}

static void boot(struct host *h)
{
	uint64_t id = (uint64_t)h->number % SIDE_SERVERS + 1;
	struct raft_member members[SIDE_SERVERS];
	struct rlog_config log_cfg = { .segment_bytes = 65536,
				       .cluster_id = 1,
				       .server_id = id,
				       .covered_count = 16,
				       .covered_bytes = 65536 };
	struct raft_node_config cfg = { .id = id,
					.address = members[id - 1].address,
					.heartbeat_ms = 50,
					.election_ms = 500,
					.install_timeout_ms = 600000,
					.snapshot_log_bytes = h->log_bytes,
					.trailing_entries = 32,
					.guard = RAFT_GUARD_ALL };
	struct raft_node_owner owner;
	struct rlog_loaded loaded = { 0 };

	for (unsigned i = 0; i < SIDE_SERVERS; i++) {
		members[i] = (struct raft_member){ .id = i + 1, .role = RAFT_NODE_VOTER };
		snprintf(members[i].address, sizeof(members[i].address), "10.0.%d.%u:1:2",
			 h->number / SIDE_SERVERS, i + 1);
	}
	open_server(h, id);
	server_raft_owner(h->server, &owner);
	must(rlog_open(&h->log, sim_disk_disk(h->disk), &log_cfg, &loaded, &error));
	must(raft_node_open(&h->raft, &cfg, &owner, h->log, &loaded, members, SIDE_SERVERS,
			    world.now_ms, &world.rng, &error));
	rlog_loaded_release(&loaded);
	server_set_raft(h->server, h->raft, false);
}

void host_start(int host, uint64_t log_bytes)
{
	hosts[host] = (struct host){ .number = host,
				     .log_bytes = log_bytes,
				     .disk = sim_disk_new(pk_rng_next(&world.rng)) };
}

static void socket_free(struct socket *socket)
{
	LIST_REMOVE(socket, link);
	server_conn_gone(socket->conn);
	pipe_close(&socket->pipe);
	free(socket);
}

void host_crash(int host, int64_t down_ms)
{
	struct host *h = &hosts[host];

	if (h->server == NULL)
		return;
	say("host %d crashes", host);
	for (struct socket *next, *socket = LIST_FIRST(&h->sockets); socket != NULL;
	     socket = next) {
		next = LIST_NEXT(socket, link);
		socket_free(socket);
	}
	for (int i = 0; i < SIDE_SERVERS; i++)
		pipe_close(&h->peers[i]);
	raft_node_close(h->raft, NULL, NULL);
	rlog_close(h->log);
	sim_disk_crash(h->disk, NULL, NULL);
	server_close(h->server);
	kv_close(h->kv);
	state_dir_close(h->states);
	*h = (struct host){ .number = host,
			    .log_bytes = h->log_bytes,
			    .disk = h->disk,
			    .asleep_until_ms = world.now_ms + down_ms };
}

void host_pause(int host, int64_t ms)
{
	say("host %d pauses for %d ms", host, (int)ms);
	hosts[host].asleep_until_ms = world.now_ms + ms;
}

void host_break_link(int host)
{
	pipe_break(hosts[host].source);
}

struct server *host_server(int host)
{
	return hosts[host].server;
}

struct pipe *host_connect(int host)
{
	struct host *h = &hosts[host];

	if (h->server == NULL)
		return NULL;
	struct socket *socket = pk_alloc(sizeof(*socket));
	socket->conn = server_conn_new(h->server, socket, &(struct conn_info){ .ip = "10.0.9.1" });
	LIST_INSERT_HEAD(&h->sockets, socket, link);
	return pipe_new(&socket->pipe);
}

/* ---- a step ---- */

static void step_peer(struct host *h, int peer)
{
	int self = h->number % SIDE_SERVERS;
	struct host *other = &hosts[h->number - self + peer];
	struct pk_bytes frame;

	if (h->peers[peer] == NULL) {
		if (other != h && other->server != NULL && other->peers[self] == NULL)
			h->peers[peer] = pipe_new(&other->peers[self]);
		return;
	}
	while (pipe_frame(h->peers[peer], &frame))
		must(server_peer_recv(h->server, (uint64_t)peer + 1, pk_get_be32(frame.data),
				      pk_bytes(frame.data + 4, frame.len - 4), &error));
	if (pipe_ended(h->peers[peer])) {
		pipe_close(&h->peers[peer]);
		server_peer_down(h->server, (uint64_t)peer + 1);
	}
}

static void step_socket(struct socket *socket)
{
	struct pk_bytes frame;

	while (!socket->paused && !socket->closed && pipe_frame(socket->pipe, &frame))
		server_conn_frame(socket->conn, frame);
	if (socket->closed || pipe_ended(socket->pipe))
		socket_free(socket);
	else if (pipe_send(socket->pipe, PK_BYTES_NONE) <= CONN_OUT_COUNTED)
		server_conn_drained(socket->conn);
}

static void step_source(struct host *h)
{
	struct pk_bytes bytes = pipe_arrived(h->source);

	if (!h->source_open) {
		h->source_open = true;
		server_source_opened(h->server);
	} else if (bytes.len > 0) {
		pipe_take(h->source, bytes.len);
		server_source_bytes(h->server, bytes);
	} else if (pipe_ended(h->source)) {
		server_source_closed(h->server, "closed");
	}
}

static void step_disks(struct host *h)
{
	struct kv_job *job = h->job;

	if (pick(3) > 0)
		sim_disk_run(h->disk);
	if (job != NULL && pick(5) == 0) {
		h->job = NULL;
		server_commit_done(h->server, job, kv_commit_run(job, &error), &error);
	}
	if (h->importing) {
		h->importing = false;
		server_import_ready(h->server, state_dir_import_finish(h->states, &error), &error);
	}
}

static void step(struct host *h)
{
	struct server *s = h->server;

	server_now(s, world.now_ms, WALL_MS + world.now_ms);
	step_disks(h);
	for (int peer = 0; peer < SIDE_SERVERS; peer++)
		step_peer(h, peer);
	for (struct socket *next, *socket = LIST_FIRST(&h->sockets); socket != NULL;
	     socket = next) {
		next = LIST_NEXT(socket, link);
		step_socket(socket);
	}
	if (h->source != NULL && !h->source_paused)
		step_source(h);
	if (world.now_ms >= h->tick_at_ms) {
		h->tick_at_ms = world.now_ms + TICK_MS;
		server_tick(s);
		server_check(s);
	}
	server_turn(s);
	if (move_serves(s) && tree_meta(s->tree)->sessions > 0)
		witness_digest(tree_meta(s->tree)->zxid, tree_meta(s->tree)->digest);
}

void hosts_step(void)
{
	for (struct host *h = hosts; h < hosts + PK_COUNT(hosts); h++) {
		if (h->disk == NULL || world.now_ms < h->asleep_until_ms)
			continue;
		if (h->server == NULL)
			boot(h);
		step(h);
	}
}
