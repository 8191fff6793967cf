/*
 * discovery/dns/master_watch_io.h - finds the leading master, follows its event stream into the catalog,
 * and names the masters. While no master answers, the names stay as they were.
 */
#ifndef PK_DISCOVERY_MASTER_WATCH_IO_H
#define PK_DISCOVERY_MASTER_WATCH_IO_H

#include "discovery/dns/catalog.h"
#include "net/loop.h"
#include "trust/trust_io.h"

struct master_watch;

/* Returns an owned watch, or NULL with PK_EINVAL in `err`. The watch borrows the arguments for its
 * life, and sets *loaded once the catalog has a state. */
struct master_watch *master_watch_new(struct net_loop *l, struct trust *trust,
				      const struct naming *naming, struct catalog *catalog,
				      bool *loaded, struct pk_err *err);
void master_watch_free(struct master_watch *w); /* NULL is allowed */

void master_watch_hosts_changed(struct master_watch *w);
bool master_watch_connected(const struct master_watch *w);
/* Returns the records of the masters. There are none until a master has answered. */
const struct zone_set *master_watch_records(const struct master_watch *w);

#endif
