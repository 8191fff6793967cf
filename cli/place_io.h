/*
 * cli/place_io.h - which servers a command means. All commands look in the same order, and take the
 * first that is named:
 *
 *     --server HOST:PORT,...      --dir FOLDER
 *     $PADDOCK_SERVER             $PADDOCK_DIR
 *     the default folder, ~/.local/share/paddock/cluster, if `paddock up` has made a cluster there
 *     127.0.0.1:2181
 *
 * A folder that was named must hold a cluster: nobody else's servers take its place.
 */
#ifndef PK_CLI_PLACE_IO_H
#define PK_CLI_PLACE_IO_H

#include "cli/local/cluster_io.h"

#define PLACE_LOOPBACK "127.0.0.1:2181"

enum place_kind {
	PLACE_SERVERS,   /* a list that was named */
	PLACE_CLUSTER,   /* the cluster in a folder */
	PLACE_LAST_HOPE, /* nothing was named, and there is no cluster: PLACE_LOOPBACK */
};

struct place {
	enum place_kind kind;
	char *servers; /* owned; of a cluster those that are its own, by place_reach */
	struct cluster cluster;
	char *up; /* owned: the command that starts the cluster */
};
#define PLACE_INIT ((struct place){ .cluster = CLUSTER_INIT })

/* Finds the servers that a command means. `server` and `dir` come from the command line, and may be
 * NULL. PK_ENOENT: the folder that was named holds no cluster. */
PK_CHECKED int place_find(struct place *p, const char *server, const char *dir, struct pk_err *err);
/* Like place_find, but looks only at folders. PK_ENOENT: there is no cluster at all. */
PK_CHECKED int place_find_cluster(struct place *p, const char *dir, struct pk_err *err);
/* Returns whether --dir (`dir`, or NULL) or $PADDOCK_DIR names a folder. */
bool place_names_folder(const char *dir);
/* Fills p->servers for a cluster. PK_ESTATE: none of its servers runs. */
PK_CHECKED int place_reach(struct place *p, struct net_loop *l, struct pk_err *err);
void place_release(struct place *p);

#endif
