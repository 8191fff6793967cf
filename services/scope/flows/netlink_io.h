/*
 * flows/netlink_io.h - asks the kernel for sockets, translations and addresses, and subscribes to events.
 *
 * A netlink socket belongs to the network namespace in which its thread opened it, and keeps that
 * namespace alive. The kernel answers a dump on the caller's own time, so dumps are not for the loop.
 */
#ifndef PK_FLOWS_NETLINK_IO_H
#define PK_FLOWS_NETLINK_IO_H

#include "flows/tracker.h"

enum netlink_feed { NETLINK_FEED_DESTROYED, NETLINK_FEED_TRANSLATIONS };

/* Returns a socket for dumps of that netlink protocol, or -1. */
int netlink_open(int protocol);
/* Returns a socket that gets the feed's events and never blocks, or -1. */
int netlink_subscribe(enum netlink_feed feed);

/* These append to an array as in findings.h, and return false if the dump was refused or cut short. */
bool netlink_dump_listeners(int diag_fd, uint32_t netns,
			    struct pk_buf *sockets); /* and all of UDP */
bool netlink_dump_connections(int diag_fd, uint32_t netns, struct pk_buf *sockets);
bool netlink_dump_translations(int netfilter_fd, uint32_t netns, struct pk_buf *translations);
bool netlink_dump_networks(int route_fd, struct namespace_finding *out);

/* Returns true if the kernel answers sock_diag about TCP, or conntrack's requests. Both are quick. */
bool netlink_has_diag(void);
bool netlink_has_conntrack(void);

/* Gives the tracker the events that wait, up to a bound. */
void netlink_read_feed(int fd, enum netlink_feed feed, uint32_t netns, struct tracker *t);
/* Returns how many events the socket has lost because its buffer was full. */
uint32_t netlink_lost(int fd);

#endif
