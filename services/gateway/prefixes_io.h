/*
 * gateway/prefixes_io.h - the routes that lead to other servers: /mesos/, /agent/ID/, /service/NAME/ ...
 */
#ifndef PK_GATEWAY_PREFIXES_IO_H
#define PK_GATEWAY_PREFIXES_IO_H

#include "gateway/gateway_io.h"

#define SERVICE_PREFIX "/service"

extern const struct route_table prefix_routes; /* their owner is the struct gateway */

/* Begins to follow the leaders. Call prefixes_close also after a failure, right after the ports close. */
PK_CHECKED int prefixes_open(struct gateway *g, struct pk_err *err);
void prefixes_close(struct gateway *g);
const struct leaders *prefixes_leaders(const struct gateway *g);    /* returns borrowed */
void prefixes_metrics(const struct gateway *g, struct pk_buf *out); /* appends, for Prometheus */
/* Finds the app of the map that is next after so many failures. The results are borrowed until the loop's next call.
 * Returns false if the gateway knows none. */
bool prefixes_find_map(const struct gateway *g, unsigned failures, const char **host,
		       uint16_t *port, struct net_tls **tls);

#endif
