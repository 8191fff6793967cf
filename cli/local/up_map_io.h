/*
 * cli/local/up_map_io.h - the map of a local cluster: paddock-scope and one probe.
 */
#ifndef PK_CLI_UP_MAP_IO_H
#define PK_CLI_UP_MAP_IO_H

#include "cli/local/daemons_io.h"

/* Adds the app to the cluster if up_map_start will, so that it can get its port earlier. */
void up_map_plan(struct cluster *c, struct remote *r);
/*
 * Adds the app and the probe to the cluster and starts them, unless --no-map or $NO_PADDOCK_MAP is set. The cluster
 * works without its map, so a failure is only noted. It stops a gateway that must learn the app's port.
 */
void up_map_start(struct cluster *c, struct remote *r, int64_t timeout_ms, size_t *started);

#endif
