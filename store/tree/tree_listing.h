/*
 * tree/tree_listing.h - the names of one node's children, gathered in steps while the tree goes on changing.
 *
 * The names are kept in pieces by ranges of keys. A create or a delete makes its piece stale, and a step reads
 * stale pieces. A listing without a stale piece shows the tree as it is now. The node's cversion proves that no
 * change was missed; if one was, the listing begins again.
 */
#ifndef PK_TREE_TREE_LISTING_H
#define PK_TREE_TREE_LISTING_H

#include "tree/tree.h"

#define TREE_LISTING_STEP_NAMES                                                                    \
	4096                     /* a step reads so many, besides the pieces that became stale */
#define TREE_LISTING_LEAST 16384 /* fewer children are listed at once */

struct tree_listing *tree_listing_new(void);
void tree_listing_free(struct tree_listing *l); /* NULL is allowed */
/* Takes one step for the node at `path`, and forgets any other node. Returns true if nothing is left to do. */
bool tree_listing_step(struct tree_listing *l, struct tree *t, struct pk_bytes path);
/* Notes the changes of an operation that was applied. */
void tree_listing_note(struct tree_listing *l, const struct tree_result *r);
/* Returns the size that the names gathered so far have in a reply. */
size_t tree_listing_bytes(const struct tree_listing *l);

#endif
