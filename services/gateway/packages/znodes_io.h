/*
 * packages/znodes_io.h - removes a znode with all that lies below it, through the gateway's session.
 *
 * Where an ACL within that tree refuses the gateway but lets it change the ACL, it does so.
 */
#ifndef PK_PACKAGES_ZNODES_IO_H
#define PK_PACKAGES_ZNODES_IO_H

#include "documents/documents_io.h"

#define ZNODES_REQUESTS_MAX 200000
#define ZNODES_SILENCE_MS   30000 /* of the store */

struct znode_removal;

/* Returns owned; free it also after `done`. A znode that does not exist counts as removed. The failures are PK_EAUTH
 * (an ACL forbids it), PK_ELIMIT, PK_ETIMEDOUT and PK_EIO. */
struct znode_removal *znodes_remove(struct net_loop *l, struct documents *d, const char *path,
				    documents_done_f *done, void *owner);
void znode_removal_free(struct znode_removal *r); /* NULL is allowed */

#endif
