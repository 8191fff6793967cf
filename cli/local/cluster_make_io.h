/*
 * cli/local/cluster_make_io.h - the folders, settings and ports of a new local cluster.
 */
#ifndef PK_CLI_CLUSTER_MAKE_IO_H
#define PK_CLI_CLUSTER_MAKE_IO_H

#include "base/opt.h"
#include "cli/local/cluster_io.h"

/* Creates a cluster of `count` servers in c->dir, and adds `lines` to each zoo.cfg. PK_EEXIST: the
 * ports asked for are taken. */
PK_CHECKED int cluster_make(struct cluster *c, size_t count, int base_port,
			    const struct pk_strs *lines, struct pk_err *err);
/* Creates the data directory of server i, with its number in it, unless the directory exists. */
PK_CHECKED int cluster_make_data(const struct cluster *c, size_t i, struct pk_err *err);

/* Returns whether a server could listen on the port now. */
bool cluster_port_free(uint16_t port);
/* Chooses a block of free ports for all servers, and stores it in c. The block begins at base_port,
 * or anywhere if that is 0. PK_EEXIST: the ports are in use. */
PK_CHECKED int cluster_ports_choose(struct cluster *c, int base_port, struct pk_err *err);

#endif
