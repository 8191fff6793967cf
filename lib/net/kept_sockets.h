/*
 * net/kept_sockets.h - a port that stays open while systemd restarts its daemon, so that clients wait and are not refused.
 *
 * systemd holds a copy of one TCP and one UDP socket if the unit has FileDescriptorStoreMax=2, and closes them when the
 * unit is stopped. Without systemd these functions change nothing.
 */
#ifndef PK_NET_KEPT_SOCKETS_H
#define PK_NET_KEPT_SOCKETS_H

#include "net/addr.h"

/* The listeners that are opened between these two calls are kept. Call them once, at start-up. */
void net_kept_sockets_begin(void);
void net_kept_sockets_end(void);

/* For net/ only. Returns the previous process's socket of that type (SOCK_STREAM or SOCK_DGRAM) and address,
 * owned; or -1. */
int kept_socket_take(int type, const struct net_addr *at);
/* For net/ only. Gives systemd a copy of a new socket. */
void kept_socket_store(int type, int fd);

#endif
