/*
 * discovery/lb/traffic_io.h - reads HAProxy's counters every 5 s, for apps that scale by their requests.
 * While no app does, it reads and reports nothing.
 */
#ifndef PK_DISCOVERY_TRAFFIC_IO_H
#define PK_DISCOVERY_TRAFFIC_IO_H

#include "api/value.h"
#include "net/loop.h"

struct traffic_meter;

struct traffic_owner {
	void *owner;
	/* Returns owned: backend -> app id, for the apps to be measured; NULL if no app of the cluster is. */
	json_t *(*backends)(void *owner);
	void (*rates)(void *owner, json_t *rates); /* app id -> requests a second; borrowed */
};

/* Returns owned. `work_dir` is HAProxy's working directory, or NULL if there is no HAProxy. */
struct traffic_meter *traffic_meter_new(struct net_loop *l, const char *work_dir,
					const struct traffic_owner *o);
void traffic_meter_free(struct traffic_meter *t); /* no callback follows; NULL is allowed */

#endif
