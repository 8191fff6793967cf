/*
 * container/network/bridge.h - the links of the built-in bridge, and the containers' ports on the overlay's. Blocks.
 *
 * The CNI plugin makes these links at a launch. Another program may delete them later, or take them down.
 */
#ifndef PK_CONTAINER_BRIDGE_H
#define PK_CONTAINER_BRIDGE_H

#include "container/record.h"

/* Returns the index of the overlay's bridge, or 0 while that link or its address is missing. */
unsigned bridge_overlay_index(void);
/* Connects a running container to its bridge again, if that is one of the two. It first restores the built-in bridge
 * with its address, and IP forwarding. */
PK_CHECKED int bridge_repair(struct pk_arena *a, const Ct__Attachment *at, struct pk_err *err);
/* Deletes the built-in bridge. Fails with PK_ESTATE while a container of any agent is attached. */
PK_CHECKED int bridge_delete(struct pk_arena *a, struct pk_err *err);

#endif
