/*
 * cli/zk/zk_export_io.h - the lines of paddock zk export, for other commands that keep znodes.
 */
#ifndef PK_CLI_ZK_EXPORT_IO_H
#define PK_CLI_ZK_EXPORT_IO_H

#include "cli/zk/zk_tree_copy_io.h"

/* Each appends one line. A node's arguments come from zk_tree_copy_next. */
void zk_export_header(const struct zk_tree_copy *p, const char *root, struct pk_buf *out);
void zk_export_node(const char *path, struct pk_bytes data, const char *acl, struct pk_buf *out);

/* Creates or overwrites the nodes of an export. It then closes the session, and sets *z to NULL. Returns an exit
 * status, after a message if it has failed. */
int zk_import_text(struct zks **z, struct pk_bytes text);

#endif
