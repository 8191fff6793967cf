/*
 * discovery/lb/traffic.h - requests a second for each app, from the counters of HAProxy's backends. A core.
 *
 * A backend counts requests in HTTP mode, and connections in TCP mode. Each new HAProxy counts from 0.
 *
 * Source: HAProxy 2.6, the management guide's "show info" and "show stat".
 */
#ifndef PK_DISCOVERY_TRAFFIC_H
#define PK_DISCOVERY_TRAFFIC_H

#include "api/value.h"

#define TRAFFIC_COMMAND "show info;show stat -1 2 -1\n"

/* Returns owned: the counters in HAProxy's answer to TRAFFIC_COMMAND, which was read at `now_ms`. Returns
 * NULL if the answer has none. */
json_t *traffic_counters(struct pk_bytes answer, int64_t now_ms);
/*
 * Returns owned: app id -> requests a second between the two readings, for the apps of `backends`, which
 * maps the names of backends to app ids. `before` may be NULL. Returns NULL if the rates cannot be told yet.
 */
json_t *traffic_rates(const json_t *before, const json_t *now, json_t *backends);

#endif
