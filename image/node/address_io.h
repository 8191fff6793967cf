/*
 * node/address_io.h - a machine whose seed has got another address.
 *
 * Masters tie an agent's id to its address. So the machine's tasks end, and its agent registers as a new one, with the
 * same reservations and volumes. Certificates, the trust document and the store follow the state's address by themselves.
 */
#ifndef PK_NODE_ADDRESS_IO_H
#define PK_NODE_ADDRESS_IO_H

#include "node/node_impl.h"

/* Brings the state in line with the seed. Call it first in each tick. Returns whether the daemons may be started. */
bool address_tick(struct node *n);
/* Returns whether a machine with the package lacks its address, and then writes the problem with its cure. */
bool address_is_missing(const struct node *n, struct pk_err *why);

#endif
