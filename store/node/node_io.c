#include "store/node/node_impl.h"

#include <inttypes.h>
#include <sys/param.h>
#include <unistd.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/problems.h"
#include "base/version.h"
#include "consensus/disk_io.h"
#include "consensus/raft_recover.h"
#include "net/crypto/crypto.h"
#include "net/tls/tls_watch.h"
#include "store/admin/commands_io.h"
#include "store/clients/client_io.h"
#include "store/clients/sasl_io.h"
#include "store/config/memory_io.h"
#include "store/config/tls_io.h"
#include "store/migration/move_settings.h"
#include "store/migration/source_io.h"
#include "store/node/first_load_io.h"
#include "store/node/heal_io.h"
#include "store/node/members_io.h"
#include "store/node/peer_io.h"
#include "store/node/probe_io.h"
#include "store/server/applier_io.h"
#include "store/server/audit_log_io.h"
#include "tree/state_dir_io.h"

#define STOP_WAIT_MS         5000 /* for connections to close, once told */
#define TRAILING_ENTRIES     4096
#define PIPELINED_BYTES      (64u << 10)
#define INSTALL_TIMEOUT_MS   600000
#define WATCHES_MAX          (16u << 20)
#define QUIET_LOOK_MS        1000
#define HEARTBEAT_LATE_TICKS 3 /* a heartbeat is due after two */
#define ROOM_LOOK_MS         200

uint64_t node_id(const struct store_config *cfg)
{
	return cfg->my_id > 0 ? (uint64_t)cfg->my_id : 1;
}

void node_now(struct node *n)
{
	server_now(n->server, net_now_ms(n->loop), net_wall_ms());
}

/* ---- what the server asks for ---- */

static void owner_commit(void *owner, struct kv_job *job)
{
	struct node *n = owner;

	applier_submit(n->applier, job);
}

static void on_committed(void *owner, struct kv_job *job, const struct pk_err *err, int64_t took_us)
{
	struct node *n = owner;

	node_now(n);
	pk_summary_record(server_metrics(n->server), M_SNAPSHOTTIME, took_us / 1000);
	pk_summary_record(server_metrics(n->server), M_PADDOCK_STATE_COMMIT_US, took_us);
	if (took_us > n->cfg->fsync_warn_ms * 1000)
		LOG_WARN("store.commit_slow", "took_ms=%" PRId64, took_us / 1000);
	server_commit_done(n->server, job, err->code, err);
}

static void owner_secret(void *owner, void *to, size_t len)
{
	struct pk_err err = PK_ERR_INIT;

	pk_ignore(owner, "the kernel is asked");
	if (pk_random_secret(to, len, &err) != 0) {
		LOG_ERROR("node.fatal", "error=\"%s\"", err.text);
		_exit(NODE_EXIT_FATAL);
	}
}

static void owner_import_begin(void *owner)
{
	struct node *n = owner;
	struct pk_err err = PK_ERR_INIT;

	if (state_dir_import_begin(n->states, &err) != 0)
		LOG_ERROR("state.import", "error=\"%s\"",
			  err.text); /* the first chunk then fails */
}

static int owner_import_chunk(void *owner, struct pk_bytes records, struct pk_err *err)
{
	struct node *n = owner;

	return state_dir_import_add(n->states, records, err);
}

static void import_work(void *owner)
{
	struct node *n = owner;

	n->import_err = PK_ERR_INIT;
	pk_ignore(state_dir_import_finish(n->states, &n->import_err), "told from import_err");
}

static void import_worked(void *owner)
{
	struct node *n = owner;

	n->importing = false;
	if (n->stopping)
		return;
	node_now(n);
	server_import_ready(n->server, n->import_err.code, &n->import_err);
}

static void owner_import_finish(void *owner)
{
	struct node *n = owner;

	n->importing = true;
	net_work_run(n->loop, import_work, import_worked, n);
}

static struct kv *owner_import_swap(void *owner, struct pk_err *err)
{
	struct node *n = owner;
	struct kv *fresh = NULL;

	if (state_dir_swap(n->states, n->kv, &fresh, err) != 0)
		return NULL;
	n->kv = fresh;
	return fresh;
}

static void owner_import_drop(void *owner)
{
	struct node *n = owner;

	PK_ASSERT(!n->importing);
	state_dir_import_drop(n->states);
}

static void owner_role(void *owner, enum raft_node_role role, uint64_t term, uint64_t leader_id,
		       bool serving)
{
	static const char *const names[] = { "follower", "candidate", "leader" };

	pk_ignore(owner, "only told");
	LOG_INFO("raft.role", "role=%s term=%" PRIu64 " leader=%" PRIu64 " serving=%d", names[role],
		 term, pk_server_number(leader_id), serving);
}

void node_fatal(void *owner, const struct pk_err *err)
{
	pk_ignore(owner, "nothing of it may be trusted any more");
	LOG_ERROR("node.fatal", "error=\"%s\"", err->text);
	/* Not exit(): handlers would run code over state that is wrong. */
	_exit(err->code == PK_ECORRUPT ? pk_damage_mark(err->text) : NODE_EXIT_FATAL);
}

static int64_t owner_clock_us(void *owner)
{
	pk_ignore(owner, "the kernel is asked");
	return net_now_fresh_us();
}

static void on_list_step(void *owner)
{
	struct node *n = owner;

	node_now(n);
	server_list_step(n->server);
}

static void owner_list_soon(void *owner)
{
	struct node *n = owner;

	if (n->list_step == NULL)
		n->list_step = net_async_new(n->loop, on_list_step, n);
	net_async_send(n->list_step);
}

void node_note(void *owner, int level, const char *event, const char *text)
{
	pk_ignore(owner, "only told");
	PK_LOG_((enum pk_log_level)level, event, "%s", text);
}

/* ---- time ---- */

static void on_sealed(void *owner, int rc, const struct pk_err *err)
{
	struct node *n = owner;

	if (rc != 0)
		LOG_ERROR("log.seal", "error=\"%s\"", err->text);
	n->sealed = true;
}

static void stop_step(struct node *n)
{
	if (!n->told_to_go) {
		if (!server_drain(n->server) && net_now_ms(n->loop) < n->stop_by_ms)
			return;
		n->told_to_go = true;
		n->stop_by_ms = net_now_ms(n->loop) + STOP_WAIT_MS;
		clients_close_all(n->clients, "the server is stopping");
	}
	if (clients_count(n->clients) > 0 && net_now_ms(n->loop) < n->stop_by_ms)
		return;
	if (!n->committed)
		n->committed = server_commit_now(n->server);
	if (!n->committed || applier_busy(n->applier) || n->importing || n->taking || n->trimming)
		return;
	if (!n->sealing) {
		n->sealing = true;
		n->stop_by_ms = net_now_ms(n->loop) + STOP_WAIT_MS;
		rlog_seal(n->log, on_sealed, n);
	}
	/* On a full disk it may wait for room. */
	if (!n->sealed && net_now_ms(n->loop) < n->stop_by_ms)
		return;
	net_timer_stop(n->tick);
	n->stopped(n->stopped_owner);
}

static void trim(void *owner)
{
	(void)owner;
	pk_mem_give_back();
}

static void trimmed(void *owner)
{
	struct node *n = owner;

	n->trimming = false;
}

/*
 * Once nothing was written for a while, damage to the last write is made to differ from tearing, and
 * the memory that the commits since the last such moment have freed goes back to the system.
 */
static void rest_when_quiet(struct node *n)
{
	uint64_t last = rlog_last_index(n->log);
	const struct rlog_manifest *durable = rlog_manifest_get(n->log);

	if (last != n->quiet_index) {
		n->quiet_index = last;
		return;
	}
	rlog_rest(n->log);
	if (durable == NULL || durable->index == n->trimmed_index || n->trimming || n->stopping)
		return;
	n->trimmed_index = durable->index;
	n->trimming = true;
	net_work_run(n->loop, trim, trimmed, n);
}

/* With each tick amid writes; else only others fill the disk, and a look costs eight calls of the kernel. */
static void look_at_room_if_due(struct node *n)
{
	uint64_t last = rlog_last_index(n->log);

	if (last == n->room_index && net_now_ms(n->loop) < n->room_look_ms)
		return;
	n->room_index = last;
	n->room_look_ms = net_now_ms(n->loop) + ROOM_LOOK_MS;
	node_look_at_room(n);
}

static bool files_changed(const struct store_tls_files *files, uint64_t *stamp)
{
	uint64_t before = *stamp;

	*stamp = tls_files_stamp(files);
	return *stamp != before;
}

/* A file that is only half written fails to load, and is read again after its next change. */
static void reload_changed_tls(struct node *n)
{
	const struct store_config *cfg = n->cfg;

	if (cfg->ssl_reload && files_changed(&cfg->client_tls, &n->client_files))
		net_tls_reload_or_report(n->client_tls);
	if ((cfg->ssl_reload || cfg->peer_ssl_reload) &&
	    files_changed(&cfg->admin_tls, &n->admin_files))
		net_tls_reload_or_report(n->admin_tls);
	if (cfg->peer_ssl_reload && files_changed(&cfg->peer_tls, &n->peer_files)) {
		net_tls_reload_or_report(n->peer_tls_server);
		net_tls_reload_or_report(n->peer_tls_client);
	}
}

static void review_problems(struct node *n)
{
	struct pk_buf room = PK_BUF_INIT;

	server_room_problem(n->server, &room);
	if (room.len > 0)
		RAISE_ERROR("disk.no_room", "text=\"%s\"", pk_buf_str(&room));
	else
		pk_problem_end("disk.no_room", NULL);
	pk_buf_release(&room);
	clients_review_limits(n->clients);
}

static int64_t tick_ms(const struct node *n)
{
	return MAX(n->cfg->heartbeat_ms / 2, 1);
}

void node_leader_heard(struct node *n)
{
	int64_t since_ms = net_now_ms(n->loop) - n->ticked_ms;

	if (n->stopping)
		return;
	n->expects_heartbeat = since_ms >= tick_ms(n);
	net_timer_start(n->tick,
			n->expects_heartbeat ? 0 : HEARTBEAT_LATE_TICKS * tick_ms(n) - since_ms,
			tick_ms(n));
}

void node_leader_lost(struct node *n)
{
	n->expects_heartbeat = false;
	net_timer_start(n->tick, 0, tick_ms(n));
}

static void on_tick(void *owner)
{
	struct node *n = owner;

	node_now(n);
	n->ticked_ms = net_now_ms(n->loop);
	if (n->expects_heartbeat)
		net_timer_start(n->tick, HEARTBEAT_LATE_TICKS * tick_ms(n), tick_ms(n));
	n->expects_heartbeat = false;
	if (n->log != NULL)
		look_at_room_if_due(n);
	server_tick(n->server);
	node_peers_tick(n);
	commands_tick(n->commands);
	node_places_tick(n);
	node_import_tick(n);
	if (net_now_ms(n->loop) >= n->quiet_look_ms) {
		n->quiet_look_ms = net_now_ms(n->loop) + QUIET_LOOK_MS;
		rest_when_quiet(n);
		server_reclaim_room(n->server);
		rlog_retry(n->log);
		reload_changed_tls(n);
		node_open_listed_port(n);
		review_problems(n);
	}
	if (n->stopping)
		stop_step(n);
}

static void on_turn(void *owner)
{
	struct node *n = owner;

	node_now(n);
	clients_turn(n->clients);
	peering_turn(n->peering);
	server_turn(n->server);
}

/* ---- starting ---- */

uint64_t node_cluster_id(const struct store_config *cfg)
{
	uint8_t hash[NET_DIGEST_BYTES_MAX];
	int len = net_digest("SHA256", pk_bytes_str(cfg->cluster_name), hash, NULL);

	PK_ASSERT(len >= 8);
	return pk_get_le64(hash) | 1;
}

static uint32_t txn_flags(const struct store_config *cfg)
{
	return (cfg->enforce_quota ? TXN_ENFORCE_QUOTA : 0) | (cfg->skip_acl ? TXN_SKIP_ACL : 0) |
	       (cfg->extended_types ? TXN_EXTENDED_TYPES : 0) |
	       (cfg->reconfig_enabled ? TXN_RECONFIG_ENABLED : 0) |
	       (cfg->distributed ? 0 : TXN_STANDALONE) | (cfg->auth_x509 ? TXN_SCHEME_X509 : 0) |
	       (cfg->auth_sasl ? TXN_SCHEME_SASL : 0) | (cfg->digest_auth ? 0 : TXN_NO_DIGEST) |
	       (server_set_find(&cfg->servers, (int64_t)PK_SERVER_ID_OF_0) != NULL ? TXN_SERVER_0
										   : 0);
}

/* A store with an administrator, or that asks everyone to log in, trusts no local user. */
static bool migrate_local(const struct store_config *cfg)
{
	bool guarded = cfg->super_digest != NULL || cfg->x509_super_user != NULL ||
		       cfg->super_users.count > 0 || cfg->auth_enforced || cfg->sasl_required ||
		       cfg->security_dir != NULL;

	return cfg->migrate_from == NULL && !guarded;
}

static void owner_settings(void *owner, struct pk_buf *out)
{
	struct node *n = owner;

	move_settings(n->cfg, out);
}

static int start_server(struct node *n, struct pk_err *err)
{
	const struct store_config *cfg = n->cfg;
	int32_t tick = (int32_t)cfg->tick_ms;
	struct server_config sc = {
		.id = node_id(cfg),
		.cluster_id = node_cluster_id(cfg),
		.tick_ms = tick,
		.session_min_ms = cfg->session_timeout_min_ms >= 0
					  ? (int32_t)cfg->session_timeout_min_ms
					  : 2 * tick,
		.session_max_ms = cfg->session_timeout_max_ms >= 0
					  ? (int32_t)cfg->session_timeout_max_ms
					  : 20 * tick,
		.leader_grace_ms = 6 * cfg->election_ms > 3000 ? 6 * cfg->election_ms : 3000,
		.commit_overlay_bytes = (uint64_t)cfg->overlay_bytes,
		.commit_log_bytes = n->budget.snapshot_log_bytes / 4,
		.commit_pages_bytes = n->budget.commit_pages_bytes,
		.commit_disk_bytes = n->budget.commit_disk_bytes,
		.waiting_bytes_max = n->budget.waiting_bytes,
		.backlog_bytes_max = n->budget.backlog_bytes,
		.pipelined_bytes = PIPELINED_BYTES,
		.txn_flags = txn_flags(cfg),
		.jute_bytes_max = (uint32_t)cfg->jute_maxbuffer,
		.response_bytes_max = CLIENT_QUEUE_BYTES_MAX / 2,
		.out_bytes_max = (size_t)cfg->reply_queue_bytes_max,
		.out_total_max = n->budget.reply_queues_bytes,
		.connect_wait_ms = cfg->sessionless_timeout_ms,
		.outstanding_max = (uint64_t)(cfg->throttle_requests_max > 0 &&
							      cfg->throttle_requests_max <
								      cfg->outstanding_max
						      ? cfg->throttle_requests_max
						      : cfg->outstanding_max),
		.large_bytes = cfg->large_request_bytes,
		.large_bytes_max = cfg->large_requests_bytes_max,
		.conn_tokens = cfg->conn_tokens,
		.conn_fill_ms = cfg->conn_fill_ms,
		.conn_fill_count = cfg->conn_fill_count,
		.watches_max = WATCHES_MAX,
		.container_check_ms = cfg->container_check_ms,
		.container_never_used_ms = cfg->container_unused_max_ms,
		.container_per_minute = (uint32_t)cfg->container_per_minute,
		.path_depth_max = (uint32_t)cfg->path_depth_max,
		.slow_request_us = cfg->slow_request_ms * 1000,
		.audit_user = cfg->audit_enabled ? audit_log_open() : NULL,
		.exists_needs_read = cfg->exists_rule != 0,
		.auth_required = cfg->auth_enforced || cfg->sasl_required,
		/* sessionRequireClientSASLAuth wins (AuthenticationHelper.initConfigurations) */
		.auth_schemes = cfg->sasl_required ? "sasl" : cfg->auth_schemes,
		.migrate_from = cfg->migrate_from,
		.migrate_local = migrate_local(cfg),
		.sasl_failed_ok = cfg->sasl_failed_ok,
		.standalone = !cfg->distributed,
		/* A server alone has neither, in ZooKeeper as here. */
		.read_only_mode = cfg->readonly_mode && cfg->distributed,
		.local_sessions = cfg->local_sessions && cfg->distributed,
		.local_sessions_upgrade = cfg->local_sessions_upgrade && cfg->distributed,
	};
	struct server_owner so = {
		.owner = n,
		.commit = owner_commit,
		.secret = owner_secret,
		.import_begin = owner_import_begin,
		.import_chunk = owner_import_chunk,
		.import_finish = owner_import_finish,
		.import_swap = owner_import_swap,
		.import_drop = owner_import_drop,
		.role = owner_role,
		.fatal = node_fatal,
		.clock_us = owner_clock_us,
		.settings = owner_settings,
		.list_soon = owner_list_soon,
		.note = node_note,
		.audit = audit_log_write,
	};

	clients_server_owner(&so);
	node_peers_serve(&so);
	n->source = source_new(n->loop, cfg, n->trust, &n->server, &so.source);
	return server_open(&n->server, &sc, &so, n->kv, &n->rng, net_now_ms(n->loop), net_wall_ms(),
			   err);
}

void node_started(struct node *n, enum store_metric metric, int64_t begun_us)
{
	pk_summary_record(server_metrics(n->server), metric,
			  (net_now_fresh_us() - begun_us) / 1000);
}

static int open_raft(struct node *n, struct pk_err *err)
{
	const struct store_config *cfg = n->cfg;
	const struct admission *admission = peering_admission(n->peering);
	bool is_joining = admission_is_joining(admission);
	struct raft_node_owner ro;
	struct raft_node_config rc_cfg = { .id = node_id(cfg),
					   .heartbeat_ms = (unsigned)cfg->heartbeat_ms,
					   .election_ms = (unsigned)cfg->election_ms,
					   .install_timeout_ms = INSTALL_TIMEOUT_MS,
					   .snapshot_log_bytes = n->budget.snapshot_log_bytes,
					   .fetch_log_bytes = n->budget.fetch_log_bytes,
					   .trailing_entries = TRAILING_ENTRIES,
					   .guard = RAFT_GUARD_ALL,
					   .mute = is_joining,
					   .term_floor = admission_term_floor(admission) };

	rc_cfg.address = node_address(n);
	server_raft_owner(n->server, &ro);
	int rc = raft_node_open(&n->raft, &rc_cfg, &ro, n->log, &n->loaded, n->members,
				is_joining ? 0 : n->member_count, net_now_ms(n->loop), &n->rng,
				err);
	rlog_loaded_release(&n->loaded);
	if (rc == 0)
		server_set_raft(n->server, n->raft, is_joining);
	return rc;
}

void node_step(void *owner, enum admission_step step)
{
	struct node *n = owner;

	if (n->stopping)
		return;
	if (n->damage.code != 0) {
		node_set_aside(n);
	} else if (step == ADMISSION_DISCARD) {
		n->restart(n->restart_owner, true);
	} else if (open_raft(n, &n->open_err) != 0) {
		if (n->tick != NULL) /* Otherwise node_start returns the error. */
			node_fatal(n, &n->open_err);
	} else {
		if (step == ADMISSION_FOUND)
			raft_node_founded(n->raft);
		node_drop_initialize(n);
	}
}

static void on_renamed(void *owner, int rc, const struct pk_err *err)
{
	if (rc != 0)
		node_fatal(owner, err);
}

/* Reads the members from the log. A server that ran alone first gets the address of its line there. */
static int read_members(struct node *n, struct raft_recover *log, struct pk_err *err)
{
	int rc = raft_recover_read(log, &n->loaded, err);

	if (rc != 0)
		return rc;
	bool was_alone = n->cfg->distributed && log->member_count == 1 &&
			 strcmp(log->members[0].address, NODE_ALONE) == 0;
	node_places_open(n, log->members, log->member_count, was_alone);
	return was_alone ? raft_recover_rename(n->log, &n->loaded, node_id(n->cfg), node_address(n),
					       on_renamed, n, err)
			 : 0;
}

static int start_raft(struct node *n, const char *log_dir, struct pk_err *err)
{
	struct raft_recover *log = NULL;
	int rc = node_log_open(n, log_dir, err);

	if (rc == 0 && (n->loaded.record_count > 0 || n->loaded.has_manifest)) {
		log = pk_alloc(sizeof(*log));
		rc = read_members(n, log, err);
	} else if (rc == 0) {
		node_places_open(n, NULL, 0, false);
	}
	if (rc == 0)
		rc = zookeeper_dir_read(&n->zookeeper, n->cfg, log != NULL, err);
	if (rc == 0)
		rc = node_peers_start(n, log, err);
	free(log);
	if (rc != 0)
		return rc;
	peering_start(n->peering);
	*err = n->open_err;
	return err->code;
}

static void on_word(void *owner, struct client *c, enum zk_word word, struct pk_bytes mask,
		    struct pk_buf *out)
{
	struct node *n = owner;

	node_now(n);
	commands_word(n->commands, c, word, mask, out);
}

static int32_t on_sasl(void *owner, void **slot, struct pk_bytes token, struct pk_buf *out,
		       bool *out_null, struct server_auth_result *result)
{
	struct node *n = owner;

	return sasl_step(n->sasl, slot, token, out, out_null, result);
}

static bool is_removed(void *owner, const char *node_id)
{
	return trust_is_revoked(((struct node *)owner)->trust, node_id);
}

static void follow_mode(void *owner, unsigned changes)
{
	struct node *n = owner;

	pk_ignore(changes, "asking is cheap");
	server_guard_zones(n->server, trust_enforces(n->trust));
	server_guard_leases(n->server, is_removed);
}

/* Daemons look for a server that has the usual client port at the cluster's store_tls_port. */
static int listen_securely(struct node *n, struct pk_err *err)
{
	const struct store_config *cfg = n->cfg;
	struct net_tls *tls = tls_for_secure_clients(cfg, n->trust, n->client_tls, true);
	uint16_t port = (uint16_t)cfg->client_port_effective,
		 tls_port = (uint16_t)cfg->secure_client_port;
	const char *tls_host = tls_port != 0 ? cfg->secure_client_host : cfg->client_host;
	int rc = 0;

	if (tls_port == 0 && port == TRUST_STORE_PORT &&
	    trust_cluster(n->trust)->store_tls_port != port)
		tls_port = trust_cluster(n->trust)->store_tls_port;
	trust_watch(n->trust, follow_mode, n);
	follow_mode(n, 0);
	if (cfg->client_tls.cert != NULL && port == TRUST_STORE_PORT && tls_port != 0)
		rc = clients_listen(n->clients, cfg->client_host, port, cfg->listen_backlog,
				    tls_for_secure_clients(cfg, n->trust, n->client_tls, false),
				    cfg->plain_clients, err);
	else if (port != 0 && (cfg->plain_clients || tls_port == 0))
		rc = clients_listen(n->clients, cfg->client_host, port, cfg->listen_backlog, tls,
				    cfg->plain_clients, err);
	if (rc == 0 && tls_port != 0)
		rc = clients_listen(n->clients, tls_host, tls_port, cfg->listen_backlog, tls, false,
				    err);
	return rc;
}

static int start_clients(struct node *n, struct pk_err *err)
{
	const struct store_config *cfg = n->cfg;
	/* in the order of the option's row */
	static const char *const algs[] = { "SHA1",     "SHA1",     "SHA1",     "SHA224",
					    "SHA256",   "SHA384",   "SHA512",   "SHA3-224",
					    "SHA3-256", "SHA3-384", "SHA3-512", "MD5" };
	struct clients_config cc = { .conns_max = (size_t)cfg->conns_max,
				     .conns_per_address_max = (size_t)cfg->conns_per_address_max,
				     .frame_bytes_max = (size_t)cfg->jute_maxbuffer,
				     .handshake_timeout_ms = cfg->sessionless_timeout_ms,
				     .sniff_timeout_ms = cfg->ssl_handshake_ms,
				     .handshakes_max = cfg->tls_handshakes_max > 0
							       ? (size_t)cfg->tls_handshakes_max
							       : 0,
				     .x509_super = cfg->x509_super_user,
				     .trust = n->trust,
				     .word = on_word,
				     .refuses_stmk = !store_config_word_allowed(cfg, "stmk"),
				     .sasl = n->sasl != NULL ? on_sasl : NULL,
				     .sasl_free = sasl_step_free,
				     .super_digest = cfg->super_digest,
				     .digest_alg = algs[0],
				     .digest_disabled = !cfg->digest_auth,
				     .owner = n };
	int rc = 0;

	PK_ASSERT(cfg->digest_alg >= 0 && cfg->digest_alg < (int)PK_COUNT(algs));
	cc.digest_alg = algs[cfg->digest_alg];
	n->clients = clients_new(n->loop, &cc);
	clients_set_server(n->clients, n->server);
	rc = tls_for_clients(cfg, &n->client_tls, err);
	if (rc == 0 && n->trust != NULL)
		return listen_securely(n, err);
	if (rc == 0 && cfg->client_port_effective != 0)
		rc = clients_listen(n->clients, cfg->client_host,
				    (uint16_t)cfg->client_port_effective, cfg->listen_backlog,
				    cfg->client_port_unified ? n->client_tls : NULL,
				    cfg->client_port_unified, err);
	if (rc == 0 && cfg->secure_client_port != 0)
		rc = clients_listen(n->clients, cfg->secure_client_host,
				    (uint16_t)cfg->secure_client_port, cfg->listen_backlog,
				    n->client_tls, false, err);
	return rc;
}

static int start_commands(struct node *n, struct pk_err *err)
{
	struct commands_config cc = { .cfg = n->cfg,
				      .loop = n->loop,
				      .trust = n->trust,
				      .server = n->server,
				      .clients = n->clients,
				      .peers = n->peers,
				      .peering = n->peering,
				      .log = n->log,
				      .disk = n->disk,
				      .cluster_id = node_cluster_id(n->cfg),
				      .id = node_id(n->cfg) };
	int rc = tls_for_admin(n->cfg, &n->admin_tls, err);

	cc.admin_tls = n->admin_tls;
	return rc != 0 ? rc : commands_start(&n->commands, &cc, err);
}

static void share_room(struct node *n)
{
	uint64_t bytes = memory_may_have("");
	struct room_seen seen;

	disks_see(n->disks, &seen);
	n->budget = budget_of(n->cfg, bytes, seen.state.size_bytes, seen.log.size_bytes);
	memory_keep_freed(n->budget.snapshot_log_bytes);
	LOG_INFO("node.memory",
		 "bytes=%" PRIu64 " commit_pages=%" PRIu64 " waiting=%" PRIu64 " log=%" PRIu64
		 " backlog=%" PRIu64 " replies=%" PRIu64,
		 bytes, n->budget.commit_pages_bytes, n->budget.waiting_bytes,
		 n->budget.snapshot_log_bytes, n->budget.backlog_bytes,
		 n->budget.reply_queues_bytes);
}

int node_start(struct node **out, struct net_loop *loop, const struct store_config *cfg,
	       node_restart_f *restart, void *owner, struct pk_err *err)
{
	struct node *n = pk_alloc(sizeof(*n));
	char *log_dir = NULL;
	int64_t begun_us = net_now_fresh_us();
	uint64_t seed;

	n->loop = loop;
	n->cfg = cfg;
	n->restart = restart;
	n->restart_owner = owner;
	room_init(&n->room, cfg->disk_low_bytes, (uint64_t)cfg->segment_bytes);
	n->room.daemon_bytes = cfg->daemon_reserve_bytes;
	int rc = pk_random_secret(&seed, sizeof(seed), err);
	if (rc == 0)
		rc = trust_open(&n->trust, loop, cfg->security_dir, TRUST_KIND_STORE, err);
	if (rc == 0) {
		pk_rng_seed(&n->rng, seed);
		rc = node_list_members(n, err);
	}
	if (rc == 0) {
		pk_damage_mark_at(cfg->heal_damage && node_others_suffice(n) ? cfg->data_dir : NULL,
				  HEAL_MARK);
		rc = node_dirs_open(n, &log_dir, err);
	}
	if (rc == 0)
		share_room(n);
	if (rc == 0)
		rc = applier_start(&n->applier, loop, on_committed, n, err);
	if (rc == 0)
		rc = start_server(n, err);
	if (rc == 0)
		node_started(n, M_STARTUP_SNAP_LOAD_TIME, begun_us);
	if (rc == 0 && store_config_has_logins(cfg))
		rc = sasl_start(&n->sasl, cfg, err);
	if (rc == 0)
		node_list_last_known(n, HEAL_JOINING);
	if (rc == 0)
		rc = start_raft(n, log_dir, err);
	if (rc == 0)
		rc = start_clients(n, err);
	if (rc == 0)
		rc = start_commands(n, err);
	free(log_dir);
	if (rc != 0) {
		node_free(n);
		return rc;
	}
	node_started(n, M_DBINITTIME, begun_us);
	n->turn = net_loop_on_turn(loop, on_turn, n);
	n->tick = net_timer_new(loop, on_tick, n);
	net_timer_start(n->tick, 0, tick_ms(n));
	const struct tree_meta *m = tree_meta(server_tree(n->server));
	const struct heal_dirs dirs = node_heal_dirs(cfg);
	struct heal_record last;
	heal_last(&dirs, &last);
	pk_gauge_set(server_metrics(n->server), M_PADDOCK_HEALS, (double)last.count);
	pk_gauge_set(server_metrics(n->server), M_PADDOCK_HEAL_TIME, (double)last.time_s);
	LOG_INFO("node.start",
		 "id=%" PRIu64 " version=%s clientPort=%u zxid=%#" PRIx64 " nodes=%" PRIu64
		 " index=%" PRIu64,
		 pk_server_number(node_id(cfg)), pk_version, clients_port(n->clients, 0), m->zxid,
		 m->nodes, m->index);
	server_audit_life(n->server, true);
	*out = n;
	return 0;
}

/* ---- damage ---- */

static void on_ask_tick(void *owner)
{
	node_peers_tick(owner);
}

int node_ask(struct node **out, struct net_loop *loop, const struct store_config *cfg,
	     const char *damage, node_restart_f *restart, void *owner, struct pk_err *err)
{
	struct node *n = pk_alloc(sizeof(*n));

	n->loop = loop;
	n->cfg = cfg;
	n->restart = restart;
	n->restart_owner = owner;
	pk_ignore(pk_err_set(&n->damage, PK_ECORRUPT, "%s", damage), "kept for what is told");
	int rc = trust_open(&n->trust, loop, cfg->security_dir, TRUST_KIND_STORE, err);
	if (rc == 0)
		rc = node_list_members(n, err);
	if (rc == 0) {
		node_list_last_known(n, MEMBERS_FILE);
		rc = node_may_heal(n, err);
	}
	if (rc == 0) {
		node_places_open(n, NULL, 0, false);
		rc = node_peers_start(n, NULL, err);
	}
	if (rc != 0) {
		node_free(n);
		return rc;
	}
	peering_start(n->peering);
	n->tick = net_timer_new(loop, on_ask_tick, n);
	net_timer_start(n->tick, 0, tick_ms(n));
	*out = n;
	return 0;
}

void node_stop(struct node *n, net_call_f *stopped, void *owner)
{
	if (n->stopping)
		return;
	if (n->damage.code != 0) {
		n->stopping = true;
		net_timer_stop(n->tick);
		stopped(owner);
		return;
	}
	LOG_INFO("node.stop", "clients=%zu", clients_count(n->clients));
	server_audit_life(n->server, false);
	n->stopping = true;
	n->stopped = stopped;
	n->stopped_owner = owner;
	n->stop_by_ms = net_now_ms(n->loop) + n->cfg->drain_timeout_ms;
	clients_stop_listening(n->clients);
	pk_ignore(server_drain(n->server), "stop_step asks again");
}

void node_reload(struct node *n)
{
	net_tls_reload_or_report(n->client_tls);
	net_tls_reload_or_report(n->admin_tls);
	net_tls_reload_or_report(n->peer_tls_server);
	net_tls_reload_or_report(n->peer_tls_client);
	LOG_INFO("node.reload", "done=1");
}

static void on_raft_closed(void *owner)
{
	struct node *n = owner;

	n->raft = NULL;
}

void node_free(struct node *n)
{
	if (n == NULL)
		return;
	n->stopping = true;
	net_timer_free(n->tick);
	net_hook_free(n->turn);
	first_load_free(n->first_load);
	zookeeper_dir_release(&n->zookeeper);
	commands_free(n->commands);
	peers_free(n->peers);
	probes_free(n->probes);
	disk_io_close(n->disk);
	if (n->raft != NULL)
		raft_node_close(n->raft, on_raft_closed, n);
	rlog_loaded_release(&n->loaded);
	if (n->log != NULL)
		rlog_close(n->log);
	clients_free(n->clients);
	applier_stop(n->applier);
	server_close(n->server);
	peering_free(n->peering);
	places_free(n->places);
	net_async_free(n->list_step);
	source_free(n->source);
	sasl_free(n->sasl);
	if (n->kv != NULL)
		kv_close(n->kv);
	state_dir_close(n->states);
	disks_close(n->disks);
	net_tls_free(n->client_tls);
	net_tls_free(n->admin_tls);
	net_tls_free(n->peer_tls_server);
	net_tls_free(n->peer_tls_client);
	trust_close(n->trust);
	free(n);
}
