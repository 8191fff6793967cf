/*
 * store/node_impl.h - what the files of one server's shell share: node_io.c puts the parts together,
 * node_dirs_io.c keeps its folders and looks at their disks, node_peers_io.c knows the other servers,
 * node_places_io.c where they are, node_tell_io.c says how it all is.
 * Nobody else includes it.
 */
#ifndef PK_STORE_NODE_IMPL_H
#define PK_STORE_NODE_IMPL_H

#include "base/rng.h"
#include "consensus/bootstrap.h"
#include "consensus/rlog.h"
#include "store/budget.h"
#include "store/metrics.h"
#include "store/node_io.h"
#include "store/peer_greet.h"
#include "store/peer_trust_io.h"
#include "store/room_io.h"
#include "store/server.h"
#include "tree/state_dir_io.h"

#define NODE_ASK_TELL_MS 5000 /* between log lines while waiting for other servers */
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
	struct bootstrap_list list; /* fingerprints of the server lines */
	uint64_t life;              /* identifies this run of the process; see peer_greet.h */
	struct places *places;
	struct rlog_loaded loaded;
	bool joining;
	struct bootstrap bootstrap;
	/* The leader whose address was last taken from its messages, and that address. */
	uint64_t leader_id;
	char leader_address[256];
	int64_t tell_ms; /* when to consider the next log line about what is awaited */
	int64_t patient_ms, explain_ms, told_ms;
	uint64_t told; /* a fingerprint of the last such line, which was logged at told_ms */
	bool explained, told_waiting;
	bool listed;          /* /zookeeper/config names this server */
	uint16_t listed_port; /* and this client port for it; 0: none */
	bool port_moved;      /* a reconfig has replaced the client port of its server line */

	/* These three are set by node_ask: damage was found, and the other servers are asked before
	 * the data is set aside. Of the parts below, only `peers` and `tick` are open then. */
	net_call_f *healed;
	void *healed_owner;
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
/* A server without data asks the others first. Once they have answered, this step founds a cluster
 * or joins theirs. */
void node_probe_step(struct node *n);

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
PK_CHECKED int node_write_joining(const struct node *n, struct pk_err *err);
/* Removes the joining mark. Implements server_owner.joined. */
void node_joined(void *owner);
/* Removes the file `initialize`, which allows this server to start as a new one only once. */
void node_drop_initialize(const struct node *n);
/* Checks the free disk space, and makes the server refuse or accept writes accordingly. */
void node_look_at_room(struct node *n);
/* Returns 0 if damaged data may be set aside, else PK_EFOREIGN with the reason. */
PK_CHECKED int node_may_heal(const struct node *n, struct pk_err *err);
/* Moves the damaged data aside, then calls n->healed. Exits the process if that fails. */
void node_set_aside(struct node *n);

/* ---- node_peers_io.c ---- */
PK_CHECKED int node_peers_start(struct node *n, struct pk_err *err);
/* Fills n->members and n->list from the server lines. PK_EINVAL: no line has this server's id.
 * PK_ELIMIT: a line's addresses are too long. */
PK_CHECKED int node_list_members(struct node *n, struct pk_err *err);
/* Replaces n->members by the members recorded in that file of dataDir, if it can be read. The
 * server lines still decide their addresses. */
void node_list_last_known(struct node *n, const char *file);
/* Returns whether the other voters are a majority without this server. */
bool node_others_suffice(const struct node *n);
/* Calls node_know for each of n->members. */
void node_know_members(struct node *n);
/* Returns the list with which this server may found a cluster. It is zero if db.autocreate is off
 * and there is no file `initialize`. */
struct bootstrap_list node_list(const struct node *n);
/* Returns the address at which others reach this server. It is written into n->members, and
 * borrowed from there. */
const char *node_address(struct node *n);
/* Call this at each tick until Raft is open. It logs what the server waits for, and ends the wait
 * for absent voters. */
void node_asks_tick(struct node *n);
bool node_peer_send(void *owner, uint64_t peer_id, const char *address, enum server_message type,
		    struct pk_bytes bytes); /* as server_owner.peer_send */
void node_members_told(void *owner, const struct raft_member *members,
		       size_t count); /* as server_owner.members */

/* ---- node_places_io.c ---- */
/* Loads the places from disk at the start. The members are those of the log, none when it holds
 * nothing; `alone` as for places_kept. */
void node_places_open(struct node *n, const struct raft_member *members, size_t count, bool alone);
void node_places_tick(struct node *n);
/* Opens the client port that /zookeeper/config names for this server, if it is not open yet. */
void node_open_listed_port(struct node *n);
/* Call this when a joining server has caught up. */
void node_places_joined(struct node *n);
/* Keeps a connection to that server, if an address of it is known. */
void node_know(struct node *n, uint64_t id);
/* Calls node_know for all members and for the servers that edited lines name, and keeps no
 * connection to any other. */
void node_know_all(struct node *n, const struct raft_member *members, size_t count);
/* These two implement peers_owner.about and peers_owner.told. */
void node_about(void *owner, uint64_t peer_id, struct peer_about *about);
void node_told(void *owner, uint64_t peer_id, const struct peer_about *about);
void node_each_host(void *owner, trust_host_f *each, void *arg); /* as peers_owner.hosts */
/* These two implement server_owner.config and server_owner.correct. */
void node_config_told(void *owner, struct pk_bytes text);
bool node_config_correct(void *owner, bool first, struct server_set *list);

#endif
