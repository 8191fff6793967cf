/*
 * discovery/dns/recursion.h - the clients for whom paddock-dns resolves other domains. A core.
 *
 * An open resolver amplifies attacks, and shows strangers the names of a company's own network.
 */
#ifndef PK_DISCOVERY_RECURSION_H
#define PK_DISCOVERY_RECURSION_H

#include "api/prefix.h"
#include "base/err.h"
#include "discovery/dns/zone.h"

#define RECURSION_NETWORKS_MAX 100

struct recursion {
	struct prefix networks[RECURSION_NETWORKS_MAX]; /* mapped into IPv6 */
	size_t count;
};

/* Reads ADDRESS[/BITS] joined by commas, or NULL. Loopback and the default networks of bridged containers are
 * always added. Returns PK_EINVAL, with the entry, for a malformed list. */
PK_CHECKED int recursion_init(struct recursion *r, const char *networks, struct pk_err *err);
/* Returns whether the address is in one of the networks, or is a master's or an agent's in the zone `domain`. */
bool recursion_serves(const struct recursion *r, const struct zone *zone, const char *domain,
		      const char *ip);

#endif
