/*
 * store/node/node_impl.h - what the files of one server's shell share: node_io.c puts the parts together,
 * node_dirs_io.c keeps its folders and looks at their disks, node_peers_io.c knows the other servers,
 * node_places_io.c where they are, node_tell_io.c says how it all is.
 * Nobody else includes it.
 */
#ifndef PK_STORE_NODE_IMPL_H
#define PK_STORE_NODE_IMPL_H

#include "base/rng.h"
#include "consensus/raft_recover.h"
#include "consensus/rlog.h"
#include "store/config/budget.h"
#include "store/node/node_io.h"
#include "store/node/peer_trust_io.h"
#include "store/node/peering.h"
#include "store/node/room_io.h"
#include "store/node/zookeeper_dir_io.h"
#include "store/server/metrics.h"
#include "store/server/server.h"
#include "tree/state_dir_io.h"

#define NODE_ALONE                                                                                 \
	"127.0.0.1:1:2:participant" /* a lone server's address in its log: nobody dials it */

struct node {
	struct net_loop *loop;
	const struct store_config *cfg;
	struct trust *trust; /* NULL without paddock.securityDir */
	struct pk_rng rng;

	/* The servers that would found a new cluster or join an existing one; see start_raft. */
	struct raft_member members[SERVERS_MAX];
	size_t member_count;
	uint64_t life; /* identifies this run of the process; see peer_greet.h */
	struct places *places;
	struct peering *peering;
	struct probes *probes;
	struct zookeeper_dir zookeeper;
	struct first_load *first_load; /* NULL: none runs */
	int64_t load_at_ms;
	int64_t probe_at_ms, explain_ms;
	struct rlog_loaded loaded;
	struct pk_err open_err; /* of Raft */
	bool explained, told_waiting;
	bool listed;          /* /zookeeper/config names this server */
	uint16_t listed_port; /* and this client port for it; 0: none */
	bool port_moved;      /* a reconfig has replaced the client port of its server line */

	node_restart_f *restart;
	void *restart_owner;
	/* node_ask sets this: damage was found, and the other servers are asked before the data is set aside. Of the
	 * parts below, only `peers` and `tick` are open then. */
	struct pk_err damage;

	struct budget budget;
	struct state_dir *states;
	struct kv *kv;
	struct applier *applier;
	struct disk_io *disk;
	struct rlog *log;
	struct raft_node *raft;
	struct server *server;
	struct peers *peers;
	struct clients *clients;
	struct commands *commands;
	struct source *source;
	struct sasl *sasl;
	struct net_tls *client_tls, *admin_tls, *peer_tls_server, *peer_tls_client;
	uint64_t client_files, admin_files, peer_files; /* by tls_files_stamp, when last read */

	struct net_timer *tick;
	int64_t ticked_ms;
	bool expects_heartbeat; /* the leader's next message will bring the tick after the coming one */
	struct net_async *list_step;
	struct net_hook *turn;
	struct disks *disks;
	struct room room;
	uint64_t room_index;      /* the log's last index when disk space was last checked */
	int64_t room_look_ms;     /* when to check disk space again if nothing is written */
	struct state_ahead ahead; /* a pool thread preallocates this space while `taking` */
	bool taking;
	bool importing; /* state_dir_import_finish is running on a pool thread */
	struct pk_err import_err;

	bool stopping, told_to_go, committed, sealing, sealed;
	uint64_t quiet_index; /* the log's last index at the previous check for idleness */
	int64_t quiet_look_ms;
	uint64_t trimmed_index; /* the durable index when free memory was last given back */
	bool trimming;          /* a pool thread is giving free memory back to the system */
	int64_t stop_by_ms;
	net_call_f *stopped;
	void *stopped_owner;
};

/* ---- node_io.c ---- */
/* Returns this server's id; 1 if the configuration has none. */
uint64_t node_id(const struct store_config *cfg);
/* Sets the server's clocks from the loop's time and the wall clock. */
void node_now(struct node *n);
/* Records in the metric how many milliseconds a step of the start took since begun_us. */
void node_started(struct node *n, enum store_metric metric, int64_t begun_us);
/* These three implement the members of peering_owner that have their names. */
void node_step(void *owner, enum admission_step step);
void node_fatal(void *owner, const struct pk_err *err);
void node_note(void *owner, int level, const char *event, const char *text);

/* ---- node_dirs_io.c ---- */
struct heal_dirs node_heal_dirs(const struct store_config *cfg);
/* Creates the directories, finishes setting damaged data aside if an earlier run began to, and
 * opens the state. The caller frees *log_dir, also after an error. */
PK_CHECKED int node_dirs_open(struct node *n, char **log_dir, struct pk_err *err);
/* Opens the Raft log into n->log and n->loaded. Fails if the state belongs to another cluster, or
 * if the server has a state and has lost its log. */
PK_CHECKED int node_log_open(struct node *n, const char *log_dir, struct pk_err *err);
/* The joining mark is a file in dataDir. It says that this server began to join a cluster, and has
 * none of its data yet. */
bool node_has_joining_mark(const struct node *n);
PK_CHECKED int node_mark_joining(void *owner, bool is_joining,
				 struct pk_err *err); /* as in peering_owner */
/* Removes the file `initialize`, which allows this server to start as a new one only once. */
void node_drop_initialize(const struct node *n);
/* Checks the free disk space, and makes the server refuse or accept writes accordingly. */
void node_look_at_room(struct node *n);
/* Returns 0 if damaged data may be set aside, else PK_EFOREIGN with the reason. */
PK_CHECKED int node_may_heal(const struct node *n, struct pk_err *err);
/* A follower ticks on its leader's messages, so an idle one wakes only for heartbeats. Its timer takes over when a
 * heartbeat is late, or when the leader's connection breaks. */
void node_leader_heard(struct node *n);
void node_leader_lost(struct node *n);
/* Moves the damaged data aside, then asks for a restart. Exits the process if that fails. */
void node_set_aside(struct node *n);

/* ---- node_peers_io.c ---- */
/* Listens for the other servers, and lets n->peering decide on the first step. `log` is NULL if it has no entries. */
PK_CHECKED int node_peers_start(struct node *n, const struct raft_recover *log, struct pk_err *err);
void node_peers_tick(struct node *n);
void node_peers_serve(
	struct server_owner *owner); /* fills the callbacks that are about other servers */
/* Fills n->members and n->list from the server lines. PK_EINVAL: no line has this server's id.
 * PK_ELIMIT: a line's addresses are too long. */
PK_CHECKED int node_list_members(struct node *n, struct pk_err *err);
/* Replaces n->members by the members recorded in that file of dataDir, if it can be read. The
 * server lines still decide their addresses. */
void node_list_last_known(struct node *n, const char *file);
/* Returns whether the other voters are a majority without this server. */
bool node_others_suffice(const struct node *n);
/* Returns the address at which others reach this server. It is written into n->members, and
 * borrowed from there. */
const char *node_address(struct node *n);

/* ---- node_import_io.c ---- */
void node_import_tick(struct node *n);

/* ---- node_places_io.c ---- */
/* Makes n->places, and loads what is stored of them. The members are those of the log, none when it holds
 * nothing; `alone` as for places_kept. */
void node_places_open(struct node *n, const struct raft_member *members, size_t count, bool alone);
void node_places_tick(struct node *n);
/* Opens the client port that /zookeeper/config names for this server, if it is not open yet. */
void node_open_listed_port(struct node *n);
void node_config_told(void *owner, struct pk_bytes text); /* as server_owner.config */

#endif
