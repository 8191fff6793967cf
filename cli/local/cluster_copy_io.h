/*
 * cli/local/cluster_copy_io.h - a copy of a local cluster's folder gets its original's apps, jobs and quotas.
 *
 * The copied store and checkpoints name the original's masters, agents and processes. So the copy
 * begins a new generation: its daemons elect under other paths in the store, and its agents have new
 * work directories and new ids. The durable nodes of the old paths are carried over. The old agents
 * then appear as disconnected, and daemons_up marks them gone, which sends them nothing.
 */
#ifndef PK_CLI_CLUSTER_COPY_IO_H
#define PK_CLI_CLUSTER_COPY_IO_H

#include "cli/cmd.h"
#include "cli/local/cluster_io.h"

/* Begins the new generation, while nothing runs. *told gets lines for the user. */
void cluster_copy_begin(struct cluster *c, struct pk_buf *told);
/* Carries the nodes over if that is still to do. Call it when the store serves and before any daemon
 * starts. After an interruption it can be called again. */
PK_CHECKED int cluster_copy_finish(struct cluster *c, const struct cli *cli, struct pk_err *err);

#endif
