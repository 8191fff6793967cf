/*
 * gateway/scraping_io.h - Prometheus's service discovery, and the relay for the targets that
 * Prometheus cannot or must not ask itself. survey/targets.h has the rules.
 *
 * The relay dials only what is in the list of targets, and asks only for that target's path.
 */
#ifndef PK_GATEWAY_SCRAPING_IO_H
#define PK_GATEWAY_SCRAPING_IO_H

#include "gateway/forward_io.h"
#include "gateway/gateway_io.h"
#include "gateway/lookup_io.h"

#define SCRAPING_WAITING_MAX 64 /* requests for the list; further ones get 503 */

route_f scraping_get_targets, scraping_relay; /* their owner is the struct gateway */

/* Returns owned. Borrows all three for life. */
struct scraping *scraping_new(struct gateway *g, struct lookups *lookups,
			      struct forwarder *forwarder);
void scraping_free(struct scraping *s); /* right after the ports close; NULL is allowed */

void scraping_on_daemon_list(struct scraping *s, const json_t *daemon_list);
void scraping_wake(struct scraping *s); /* a lookup has ended, or a leader has changed */

#endif
