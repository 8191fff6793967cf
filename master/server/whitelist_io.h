/*
 * master/server/whitelist_io.h - the file of --whitelist, a hostname a line, kept current. While it cannot be read,
 * the last list stays.
 */
#ifndef PK_MASTER_WHITELIST_IO_H
#define PK_MASTER_WHITELIST_IO_H

#include "net/loop.h"

struct whitelist;
typedef void whitelist_changed_f(void *owner, const char *const *hostnames);

/* Reads the file once, blocking, and then watches it. Returns NULL with err if that first read
 * fails. */
struct whitelist *whitelist_new(struct net_loop *l, const char *path, whitelist_changed_f *changed,
				void *owner, struct pk_err *err);
void whitelist_free(struct whitelist *w); /* NULL is allowed */
/* Returns the hostnames as a NULL-terminated list, which is borrowed until the next turn. */
const char *const *whitelist_hostnames(const struct whitelist *w);

#endif
