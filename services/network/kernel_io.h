/*
 * network/kernel_io.h - reads and changes the kernel's network settings. Blocks, and may be called on
 * any thread.
 */
#ifndef PK_NETWORK_KERNEL_IO_H
#define PK_NETWORK_KERNEL_IO_H

#include "network/kernel.h"

/* Replaces *k by the present state. It needs no privilege. Release *k in any case. */
PK_CHECKED int kernel_read(struct kernel_state *k, struct pk_err *err);
/* Turns IPv4 forwarding on and applies kernel_plan until nothing is left. It leaves the last state that
 * it read in *k, and adds the number of its changes to *changed. One failure does not stop the others. */
PK_CHECKED int kernel_converge(struct kernel_state *k, const struct lease *self,
			       const struct leases *leases, size_t *changed, struct pk_err *err);
/* Removes the overlay's routes and links. IPv4 forwarding stays on, since other programs may need it. */
PK_CHECKED int kernel_remove(struct pk_err *err);
/* These create the WireGuard link, down and without a key, and remove it. */
PK_CHECKED int kernel_add_wireguard(struct pk_err *err);
PK_CHECKED int kernel_remove_wireguard(struct pk_err *err);

#endif
