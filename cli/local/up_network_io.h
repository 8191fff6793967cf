/*
 * cli/local/up_network_io.h - the overlay of a local cluster. It changes the machine's routes, so it is added
 * only on request. It consists of paddock-net, and of a second paddock-dns on port 53 of the overlay's bridge.
 */
#ifndef PK_CLI_UP_NETWORK_IO_H
#define PK_CLI_UP_NETWORK_IO_H

#include "cli/local/daemons_io.h"

#define UP_NETWORK_RESOLVER                                                                        \
	"resolv.conf" /* in the cluster's directory; agents read it at each launch */

/* Starts the network of a cluster that has one, and with `add` that of any cluster. The scheduler must be up.
 * A network that is new and fails to start is taken out again. */
PK_CHECKED int up_network_start(struct cluster *c, struct remote *r, bool add, int64_t timeout_ms,
				size_t *started);
/* Adds the network to the local cluster, if that is the cluster whose scheduler last answered `r`. */
PK_CHECKED int up_network_ensure(struct remote *r);
/* Removes the links and rules of a stopped cluster's network, unless another cluster has taken them over. It reports a
 * failure itself. */
void up_network_remove(const struct cluster *c);

/* Returns whether the daemon is the name server of the containers. */
bool up_network_is_dns(const struct cluster_server *s);
/* Returns owned: the address of the overlay's bridge, or "" if there is none. */
char *up_network_address(void);

#endif
