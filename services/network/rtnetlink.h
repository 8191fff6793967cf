/*
 * network/rtnetlink.h - the structures of network/kernel.h as netlink messages. Pure.
 *
 * Source: rtnetlink(7), and the kernel's linux/rtnetlink.h, if_link.h, if_addr.h and neighbour.h.
 */
#ifndef PK_NETWORK_RTNETLINK_H
#define PK_NETWORK_RTNETLINK_H

#include "network/kernel.h"

#define RTNETLINK_REQUEST_BYTES 512
#define RTNETLINK_DUMPS         6 /* the requests that together give a struct kernel_state */

struct nlmsghdr;

struct rtnetlink_request {
	_Alignas(uint32_t) uint8_t bytes[RTNETLINK_REQUEST_BYTES];
};

/* These two write a request into *to, and return it. The kernel acknowledges a change. */
struct nlmsghdr *rtnetlink_dump(struct rtnetlink_request *to, unsigned number);
struct nlmsghdr *rtnetlink_change(struct rtnetlink_request *to, const struct kernel_change *c);

/*
 * Adds one message of a dump to *k. The caller has checked that nlmsg_len bytes are there. It skips
 * malformed messages and all that the overlay has no use for: routes outside the main table, addresses
 * that other machines cannot use, and neighbours that the kernel has learned.
 */
void rtnetlink_read(struct kernel_state *k, const struct nlmsghdr *message);

#endif
