/*
 * tree/tree_restore.h - merges saved znodes into a tree that serves clients.
 */
#ifndef PK_TREE_TREE_RESTORE_H
#define PK_TREE_TREE_RESTORE_H

#include "tree/tree.h"

/*
 * Applies items of zkproto/restore.h as one transaction, inside an entry. ACLs and quotas do not restrict it.
 * PK_ESTATE or PK_ECORRUPT: an item was refused, and those before it stay applied. `result` has the events in any case.
 */
PK_CHECKED int tree_restore(struct tree *t, struct pk_bytes items, struct tree_result *result,
			    struct pk_err *err);

#endif
