/*
 * cli/zk/zk_tree_io.h - many nodes at once, with hundreds of requests under way.
 */
#ifndef PK_CLI_ZK_TREE_IO_H
#define PK_CLI_ZK_TREE_IO_H

#include "cli/zk/zk_io.h"

#define ZKS_WINDOW 256 /* requests under way */

/* All nodes at and below `root`, parents first, in order of their names. */
struct walk_node {
	char *path;
	struct zk_stat stat;
	int32_t err; /* ZK_ENOAUTH: its children are not known. Nodes that went meanwhile are not
			here */
};
struct walk {
	struct walk_node *nodes;
	size_t count;
};
/* Compares two paths in the order of a walk, with a result like that of strcmp. */
int zks_path_cmp(const char *a, const char *b);
/* Lists the subtree at `root`. depth 0: no limit; 1: root and its children. Returns ZK_OK or the
 * first error. A node that was deleted meanwhile or may not be read is no error. */
int32_t zks_walk(struct zks *z, const char *root, size_t depth, struct walk *out);
void walk_release(struct walk *w);

/* Deletes the nodes of a walk, `batch` (at most ZKS_WINDOW) at a time, children before their
 * parents. A node that is already gone is no error, and a node that has new children stays. Returns
 * ZK_OK or the first other error, whose path is then in *where (may be NULL; borrows from w). */
int32_t zks_delete_all(struct zks *z, const struct walk *w, size_t batch, const char **where);
/* Creates the missing folders above path, with this ACL. Returns ZK_OK, or the error that prevented it. */
int32_t zks_create_parents(struct zks *z, const char *path, struct zk_acls acl);

#endif
