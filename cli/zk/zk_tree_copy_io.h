/*
 * cli/zk/zk_tree_copy_io.h - a subtree as it was at one moment, read from a running server with ordinary
 * requests, whatever is written meanwhile.
 *
 * A recursive watch tells which nodes change while all are read; these are read again, until few
 * are left. Then the few are read all at once (multiRead), and the zxid of that answer is the
 * moment. What changed just before it without being among them is known by its event, which came
 * before the answer, and is read by itself: a node whose mzxid is not beyond the moment is as it
 * was then. Where one has changed since, the next try asks for it among the few.
 *
 * Ephemeral nodes and those under /zookeeper are left out. ACLs have neither zxid nor event: each
 * is as it was when its node was last read. Data wait in a temporary file.
 * Source: Apache ZooKeeper release-3.8.0: events reach a client before any answer with their zxid
 * or a later one (ZooKeeper Programmer's Guide, Consistency Guarantees); FinalRequestProcessor
 * answers a multiRead from one state.
 */
#ifndef PK_CLI_ZK_TREE_COPY_IO_H
#define PK_CLI_ZK_TREE_COPY_IO_H

#include "cli/zk/zk_io.h"

struct zk_tree_copy;

/* Reads the subtree at `root`. Returns ZK_OK and sets *out (owned), or returns the error and sets
 * *where to its path (owned; never NULL then). ZK_EUNIMPLEMENTED: the server knows no recursive
 * watches or no multiRead. */
int32_t zk_tree_copy_take(struct zks *z, const char *root, struct zk_tree_copy **out, char **where);
int64_t zk_tree_copy_zxid(const struct zk_tree_copy *p);
size_t zk_tree_copy_ephemerals(const struct zk_tree_copy *p); /* how many were left out */
/* Reads the next node, parents first. Returns false after the last node. Data are appended; `acl`
 * is a JSON array of "world:anyone:cdrwa"; both borrowed. ZK_ESYSTEM in *err: the temporary file
 * cannot be read. */
bool zk_tree_copy_next(struct zk_tree_copy *p, const char **path, struct pk_buf *data,
		       const char **acl, int32_t *err);
void zk_tree_copy_free(struct zk_tree_copy *p); /* NULL is allowed */

#endif
