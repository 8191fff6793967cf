/*
 * network/lease_store_io.h - the leases in the store: a copy that follows them, and writes.
 *
 * It opens a new session whenever one ends, and keeps its copy meanwhile. Callbacks come from the loop.
 */
#ifndef PK_NETWORK_LEASE_STORE_IO_H
#define PK_NETWORK_LEASE_STORE_IO_H

#include "net/loop.h"
#include "network/lease.h"

struct lease_store;
struct trust;

/* Tells the end of a write. `err` is NULL after a success. PK_EEXIST: another node was faster. */
typedef void lease_written_f(void *owner, const struct pk_err *err);

/* Returns owned, or NULL with PK_EINVAL. `url` is zk://SERVERS/PATH, whose path does not matter here.
 * `trust` is borrowed for life, and may be NULL. `changed` is called when there is a new copy. */
struct lease_store *lease_store_new(struct net_loop *loop, const char *url, struct trust *trust,
				    net_call_f *changed, void *owner, struct pk_err *err);
void lease_store_free(struct lease_store *s); /* no callback follows; NULL is allowed */

/* Returns the last complete copy, borrowed until the loop's next turn, or NULL before the first. */
const struct leases *lease_store_leases(const struct lease_store *s);
bool lease_store_is_connected(const struct lease_store *s);
/* Returns whether a write can be based on the copy: it is current, and no write is under way. */
bool lease_store_is_ready(const struct lease_store *s);
/* Makes a step's write. The store must be ready. `done` is called once. */
void lease_store_write(struct lease_store *s, const struct lease_step *step, lease_written_f *done,
		       void *owner);

#endif
