/*
 * network/overlay_io.h - keeps this node in the overlay network.
 *
 * A pass runs whenever the leases change, and every --repair_interval. On a thread of the pool it brings
 * the kernel and the agents' file in line with the view. Back on the loop, it decides the next write to the
 * store and the next view. Nothing is undone when the daemon ends.
 */
#ifndef PK_NETWORK_OVERLAY_IO_H
#define PK_NETWORK_OVERLAY_IO_H

#include "network/config.h"
#include "network/lease_store_io.h"

struct overlay;

struct overlay_view {
	struct lease self;    /* this node's subnet, and the range, port and MTU */
	struct leases leases; /* of all nodes, this one included */
};

/* Checks the flags, and the range against this machine's routes. Blocks, and changes nothing. */
PK_CHECKED int overlay_check(const struct network_options *o, struct pk_err *err);
/* Returns owned, or NULL with err. It borrows `o` and `trust`, which may be NULL, for life. `changed` is
 * called from the loop when the view has changed. */
struct overlay *overlay_new(struct net_loop *loop, const struct network_options *o,
			    struct trust *trust, net_call_f *changed, void *owner,
			    struct pk_err *err);
/* Begins no further pass. Returns true if none is under way; otherwise `stopped` is called at its end. */
bool overlay_stop(struct overlay *v, net_call_f *stopped);
void overlay_free(struct overlay *v); /* only while no pass is under way; NULL is allowed */

/* Returns the view, borrowed until the loop's next turn. Returns NULL until this node has had a subnet
 * since the daemon's start, and if `v` is NULL. */
const struct overlay_view *overlay_view(const struct overlay *v);
/* Returns why the overlay is not in force on this node, or NULL if it is. */
const char *overlay_trouble(const struct overlay *v);
struct lease_store *overlay_store(const struct overlay *v); /* borrowed for life */

struct overlay_figures {
	size_t containers;       /* on this node's bridge, at the last pass */
	uint64_t passes;         /* since the daemon's start, as is the next */
	uint64_t kernel_changes; /* links, addresses, routes and entries that were set or deleted */
};
struct overlay_figures overlay_figures(const struct overlay *v);

#endif
