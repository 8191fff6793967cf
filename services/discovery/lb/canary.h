/*
 * discovery/lb/canary.h - the weights that give an app's canaries a set share of its requests. A core.
 */
#ifndef PK_DISCOVERY_CANARY_H
#define PK_DISCOVERY_CANARY_H

#include <stddef.h>

#define CANARY_WEIGHT_MAX 256 /* HAProxy's limit */

struct canary_weights {
	unsigned canary, stable; /* of one task; both are at least 1 */
};

/* Returns the weights with which the canaries together come closest to `percent`, which is 1 to 99. Both numbers
 * of tasks must be above 0. */
struct canary_weights canary_weights_for(unsigned percent, size_t canaries, size_t stable);

#endif
