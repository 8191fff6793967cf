/*
 * cli/local/cluster_meet_io.h - who listens at the ports of a local cluster: its own servers, or somebody
 * else?
 */
#ifndef PK_CLI_CLUSTER_MEET_IO_H
#define PK_CLI_CLUSTER_MEET_IO_H

#include "cli/local/cluster_io.h"

/*
 * Finds out who listens at each server's port. A server whose process we know is ours. At the other
 * ports the function asks where the data are (the words conf and envi): a server with this folder's
 * data is ours too, `by_hand`; anybody else is a `stranger`. Returns how many of ours run.
 */
size_t cluster_meet(struct cluster *c, struct net_loop *l);

#endif
