/*
 * network/kernel.h - the kernel's links, addresses and routes as plain data, and the changes that
 * turn them into a node's part of the overlay. Pure; network/kernel_io.h reads and writes them.
 *
 *     container ── paddock-br ── route ── paddock-vx ══ UDP ══ the other node
 *                  SUBNET + 1             no address
 *
 * Each other node has three entries here. A route leads its subnet to that subnet's first address, a
 * neighbour entry gives that address a MAC address that is derived from it, and a forwarding entry sends
 * that MAC address to the node. So the kernel never has to ask, learn or broadcast. With network/encryption.h, a
 * node has only a route, which leads to paddock-wg.
 */
#ifndef PK_NETWORK_KERNEL_H
#define PK_NETWORK_KERNEL_H

#include "network/lease.h"

#define OVERLAY_NAME           "dcos"
#define OVERLAY_BRIDGE         "paddock-br"
#define OVERLAY_VXLAN          "paddock-vx"
#define OVERLAY_WIREGUARD      "paddock-wg"
#define OVERLAY_DEVICES        "paddock-+" /* all three, as iptables writes it */
#define OVERLAY_VNI            7023
#define OVERLAY_ROUTE_PROTOCOL 80 /* marks our routes: ip route show proto 80 */
#define LINK_NAME_BYTES        16
#define MAC_BYTES              6

struct kernel_link {
	uint32_t index, master;
	char name[LINK_NAME_BYTES];
	enum { LINK_OTHER, LINK_LOOPBACK, LINK_BRIDGE, LINK_VXLAN, LINK_WIREGUARD } kind;
	unsigned mtu;
	bool is_up;
	uint8_t mac[MAC_BYTES];
	uint32_t vni; /* these three describe a VXLAN */
	uint16_t port;
	struct ip_text local;
};

/* The order is that in which entries must be added. */
enum entry_kind { ENTRY_ADDRESS, ENTRY_FORWARDING, ENTRY_NEIGHBOUR, ENTRY_ROUTE };

struct kernel_entry {
	enum entry_kind kind;
	uint32_t link; /* 0 for a route of the type unreachable */
	bool is_ipv6;  /* the only IPv6 routes that are read are default routes */
	/* A route's destination, a neighbour, or an IPv4 address with its prefix length. */
	struct subnet to;
	/* An address, the node of a forwarding entry, or a route's preferred source; else "". */
	struct ip_text ip;
	uint8_t mac[MAC_BYTES]; /* of a neighbour or a forwarding entry */
	uint32_t gateway;       /* these four describe a route; 0 means none */
	uint32_t metric;
	unsigned mtu;
	uint8_t protocol;
};

struct kernel_state {          /* zero when empty */
	struct pk_buf links;   /* an array of struct kernel_link */
	struct pk_buf entries; /* an array of struct kernel_entry */
};

struct kernel_change {
	enum { LINK_CREATE, LINK_ADJUST, LINK_DELETE, ENTRY_PUT, ENTRY_DELETE } action;
	union {
		struct kernel_link link;
		struct kernel_entry entry;
	};
};

/* Walks a buffer that holds an array of `type`. */
#define KERNEL_EACH(type, item, buffer)                                                            \
	for (const type *item = (const void *)(buffer)->data;                                      \
	     item != NULL && item != (const void *)((buffer)->data + (buffer)->len); item++)

void kernel_state_release(struct kernel_state *k);
const struct kernel_link *kernel_find_link(const struct kernel_state *k, const char *name);
struct occupancy kernel_occupancy(const struct kernel_state *k);

/* Fills in the address and the MTU of *self where they are not set. PK_ENOENT: the machine lacks the
 * address, or has none to choose. PK_EINVAL: its link's MTU is too small. */
PK_CHECKED int kernel_complete_lease(const struct kernel_state *k, struct lease *self,
				     struct pk_err *err);
/* Returns PK_EEXIST, and names both, if somebody else's route or address overlaps the range. */
PK_CHECKED int kernel_check_range(const struct kernel_state *k, struct subnet range,
				  struct pk_err *err);

/*
 * Appends the next changes to an array of struct kernel_change, and nothing if the kernel is as wanted.
 * Links come first, since entries need their indexes, so read the state again and repeat until nothing
 * is left. PK_EFOREIGN: a link of another type has one of our names.
 */
PK_CHECKED int kernel_plan(struct pk_buf *changes, const struct kernel_state *k,
			   const struct lease *self, const struct leases *leases,
			   struct pk_err *err);
/* Appends the changes that remove the overlay's routes and links. */
void kernel_plan_removal(struct pk_buf *changes, const struct kernel_state *k);
/* Appends the removal of the WireGuard link, unless that belongs to wireguard-go. */
void kernel_plan_wireguard_removal(struct pk_buf *changes, const struct kernel_state *k);
/* Appends a change in words, for messages: "add the route to 10.208.2.0/23". */
void kernel_change_describe(const struct kernel_change *c, struct pk_buf *out);

#endif
