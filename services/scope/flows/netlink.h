/*
 * flows/netlink.h - decodes the kernel's messages about sockets (sock_diag(7)), tracked connections and
 * addresses (rtnetlink(7)).
 *
 * Each function takes one message whose length was checked by mnl_nlmsg_ok, and returns false if the
 * message is damaged or of no interest.
 */
#ifndef PK_FLOWS_NETLINK_H
#define PK_FLOWS_NETLINK_H

#include "flows/sample.h"

struct nlmsghdr;

/* Leaves out->netns 0. A destroy event names its protocol itself, so `protocol` is only for a dump. */
bool netlink_read_socket(const struct nlmsghdr *message, enum socket_source source,
			 enum flow_protocol protocol, struct socket_sample *out);
/* Leaves out->netns 0. Returns false for an entry that is not translated. */
bool netlink_read_translation(const struct nlmsghdr *message, struct translation *out);
/* Returns false for loopback and link-local addresses. */
bool netlink_read_network(const struct nlmsghdr *message, struct flow_network *out);

#endif
