/*
 * cli/local/cluster_home_io.h - a local cluster's folder that was moved or copied stays whole: its own
 * data, ports, processes.
 *
 * Nobody tells us of `mv` and `cp -a`. So cluster.json notes where the folder was (path, device and
 * inode), a process is ours only if it works in this very folder, and `paddock up` puts in order
 * what no longer fits:
 *
 *     moved      paths in zoo.cfg that lead to the folder's old place are changed to the new one
 *     copied     the same, and the copy gets other ports if its ports are in use. A copy is refused
 *                if the original keeps data outside of its folder. The copy's daemons start anew
 *                (cli/local/cluster_copy_io.h)
 *
 * Folders of version 0.1.0 have no such note, but absolute paths in zoo.cfg, which tell the same.
 */
#ifndef PK_CLI_CLUSTER_HOME_IO_H
#define PK_CLI_CLUSTER_HOME_IO_H

#include "cli/local/cluster_io.h"

/* Opens the cluster in `dir`, and takes `dir`. The ports are those that zoo.cfg names, and only the
 * cluster's own processes count. PK_ENOENT: the folder holds no cluster. */
PK_CHECKED int cluster_open(struct cluster *c, char *dir, struct pk_err *err);
/*
 * Repairs a moved or copied folder. Call it before servers are started, with the lock held, after
 * cluster_meet. *told gets a line for the user about each repair. PK_EEXIST: another process
 * listens at a port that must stay; PK_EFOREIGN: the owner of the data cannot be determined.
 */
PK_CHECKED int cluster_settle(struct cluster *c, struct pk_buf *told, struct pk_err *err);

#endif
