/*
 * cli/local/cluster_io.h - a cluster of servers on this machine, in a folder:
 *
 *     cluster.json          servers, daemons, their ports and processes, and where the folder was
 *     server.N/zoo.cfg      written once; a person may change it, and the ports in it count
 *     server.N/data/        dataDir
 *     server.N/log          what the server said, all runs
 *     master.N/ agent.N/ ...   log, work/ and a person's flags (cli/local/daemons_io.h)
 *     security/             with --secure: cli/local/cluster_secure_io.h
 *     lock                  held by the command that is changing something
 *
 * The servers work in the folder, and what zoo.cfg says of their data begins there: so the folder
 * may be moved and copied, and a process is known as ours by where it works
 * (cli/local/cluster_home_io.h).
 */
#ifndef PK_CLI_CLUSTER_IO_H
#define PK_CLI_CLUSTER_IO_H

#include "base/opt.h"
#include "cli/files_io.h"
#include "cli/local/proc_io.h"
#include "cli/status/health_io.h"
#include "net/proc.h"

#define CLUSTER_SERVERS_MAX 7
#define CLUSTER_DAEMONS_MAX 48
#define CLUSTER_TOTAL_MAX   (CLUSTER_SERVERS_MAX + CLUSTER_DAEMONS_MAX)

enum cluster_port {
	CLUSTER_CLIENT_PORT,
	CLUSTER_PEER_PORT,
	CLUSTER_ELECTION_PORT,
	CLUSTER_ADMIN_PORT,
	CLUSTER_METRICS_PORT,
	CLUSTER_PORTS
};

struct cluster_server {
	const struct daemon_kind *kind; /* NULL: a server of the store */
	int id;
	uint16_t ports[CLUSTER_PORTS]; /* by enum cluster_port, or as its kind lists them */
	char resources[128]; /* of an agent: kept, for it refuses to recover with others */
	struct proc_id proc; /* of this very folder; pid 0: none that we know of */
	/* cluster_meet, of those without a process that we know of */
	bool by_hand;  /* it runs all the same: a person started it */
	bool stranger; /* somebody else listens at its port */
	/* while we are its parent */
	struct net_proc *child; /* owned */
	bool ended;
	int64_t exit_status;
	int term_signal;
};

struct cluster {
	char *dir;                                        /* owned, absolute */
	struct cluster_server servers[CLUSTER_TOTAL_MAX]; /* the store's, then the daemons */
	size_t count, daemon_count;
	int block;              /* the port from which those of daemons and tasks are counted */
	int generation;         /* rises with each copy of the folder, whose daemons start afresh */
	int generations_behind; /* the nodes in the store are still those of so many copies ago */
	int lock;               /* descriptor, or -1 */
	/* Where the folder was when its settings were last in order; NULL and none: not noted.
	 * Owned. */
	char *home_path;
	struct file_id home;
};

#define CLUSTER_INIT ((struct cluster){ .lock = -1 })

static inline size_t cluster_total(const struct cluster *c)
{
	return c->count + c->daemon_count;
}
const char *cluster_kind_name(const struct cluster_server *s); /* "server", "master", ... */

/* `dir` of the command line or NULL; then $PADDOCK_DIR, $XDG_DATA_HOME, $HOME. PK_ENOENT when none
 * says anything. Returns owned text in *out. */
PK_CHECKED int cluster_dir(const char *dir, char **out, struct pk_err *err);
/* Reads cluster.json as it stands; PK_ENOENT when there is none. c->dir is taken. To work with a
 * cluster, use cluster_open (cli/local/cluster_home_io.h), which knows whose the processes are. */
PK_CHECKED int cluster_load(struct cluster *c, char *dir, struct pk_err *err);
bool cluster_exists(const struct cluster *c);              /* is there a cluster.json in c->dir? */
bool cluster_has_entry(const char *dir, const char *name); /* does DIR/NAME exist? */
/* Note that all is in order in c->dir, which zoo.cfg calls `path`. */
void cluster_set_home(struct cluster *c, const char *path);
/* "DIR/server.N/name" of server i. Returns owned. */
char *cluster_server_path(const struct cluster *c, size_t i, const char *name);
/* Let go of the children and of what the table of servers says; files and lock stay. */
void cluster_forget(struct cluster *c);
PK_CHECKED int cluster_save(const struct cluster *c, struct pk_err *err);
/* Makes the folder if need be. PK_EAGAIN: another command is at it. */
PK_CHECKED int cluster_lock(struct cluster *c, struct pk_err *err);
void cluster_release(struct cluster *c);
/* A local cluster of this type is released when its scope ends. It begins as CLUSTER_INIT. */
#define cluster_auto_t __attribute__((cleanup(cluster_release))) struct cluster

#define CLUSTER_STORE_PROGRAM "paddock-store"
/* Starts the command line as server or daemon i, detached and with its log. */
PK_CHECKED int cluster_spawn(struct cluster *c, size_t i, struct pk_strs *words, struct net_loop *l,
			     struct pk_err *err);
PK_CHECKED int cluster_start(struct cluster *c, size_t i, const char *store, struct net_loop *l,
			     struct pk_err *err);
size_t cluster_running(const struct cluster *c);
/* SIGTERM to those of servers first..first+count-1 that run, SIGKILL to those still there after
 * kill_after_ms. Returns how many had to be killed. */
size_t cluster_stop(struct cluster *c, size_t first, size_t count, int64_t kill_after_ms);

/* "HOST:PORT,..." of all but strangers. */
void cluster_connect_string(const struct cluster *c, struct pk_buf *out);
void cluster_health_targets(const struct cluster *c, struct health *h);
/* The last lines of a server's log, at most `bytes`. */
void cluster_log_tail(const struct cluster *c, size_t i, size_t bytes, struct pk_buf *out);
/* Delete the folders of the servers. */
PK_CHECKED int cluster_remove_servers(struct cluster *c, struct pk_err *err);
/* Those, our own files, and the folder if nothing else is in it. */
PK_CHECKED int cluster_wipe(struct cluster *c, struct pk_err *err);

#endif
