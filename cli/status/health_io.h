/*
 * cli/status/health_io.h - asks the servers of a cluster how they are.
 */
#ifndef PK_CLI_HEALTH_IO_H
#define PK_CLI_HEALTH_IO_H

#include "cli/ask_io.h"
#include "cli/status/health.h"

/* h->servers[..count] have host and port; fills the rest. */
void health_ask(struct health *h, struct net_loop *l, struct net_tls *tls, int64_t timeout_ms);
/*
 * Servers that nobody named, but that are members with those that were: they are added, and asked
 * too. Who the members are, a server says in `conf`, or in the node /zookeeper/config.
 */
void health_ask_others(struct health *h, struct net_loop *l, struct net_tls *tls,
		       int64_t timeout_ms);
/*
 * For a moment after a majority is lost, those that are left say that they serve. Where no majority
 * is seen, each is asked for a session, and counts by that.
 */
void health_ask_alone(struct health *h, struct net_loop *l, struct net_tls *tls,
		      int64_t timeout_ms);

#endif
