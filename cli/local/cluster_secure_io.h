/*
 * cli/local/cluster_secure_io.h - the certificates of a local cluster that `paddock up --secure` has made.
 *
 *     security/authority.pem, cluster.key   the authority with its key, and the cluster key
 *     security/admin/                       the administrator's security directory, which commands use
 *     security/server.N/ master.N/ ...      the security directory of each server and daemon
 *
 * Each directory has a node id of its own. The certificates never expire, for nothing here would renew them.
 */
#ifndef PK_CLI_CLUSTER_SECURE_IO_H
#define PK_CLI_CLUSTER_SECURE_IO_H

#include "cli/local/cluster_io.h"

bool cluster_is_secure(const struct cluster *c);
/* Append, and durably replace, a private file below security/. */
PK_CHECKED int cluster_secure_read(const struct cluster *c, const char *name, struct pk_buf *out,
				   struct pk_err *err);
PK_CHECKED int cluster_secure_write(const struct cluster *c, const char *name,
				    const struct pk_buf *secret, struct pk_err *err);
/* Makes the authority, the cluster key and the administrator's directory in c->dir. */
PK_CHECKED int cluster_secure_found(const struct cluster *c, struct pk_err *err);
/* Makes the missing directories of the store's servers and of process `wanted`, and gives all directories the gateways'
 * present ports. Does nothing unless the cluster is secure. */
PK_CHECKED int cluster_secure_update(const struct cluster *c, size_t wanted, struct pk_err *err);
/* Returns owned: the security directory of server or daemon i, relative to the cluster's folder. */
char *cluster_secure_dir(const struct cluster *c, size_t i);
/* Returns an owned client context with the administrator's certificate; NULL unless the cluster is secure. */
struct net_tls *cluster_admin_tls(const struct cluster *c);

#endif
