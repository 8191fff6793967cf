/*
 * trust/leases.h - the place of the overlay's leases, which paddock-net writes and the store guards.
 */
#ifndef PK_TRUST_LEASES_H
#define PK_TRUST_LEASES_H

#define LEASES_ROOT "/paddock-net"
#define LEASES_PATH LEASES_ROOT "/subnets"

#endif
