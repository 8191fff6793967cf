/*
 * vips/script.h - the commands for nftables. A core.
 *
 *     table ip paddock_services     VIPs and policies; a change touches only elements of sets
 *     table inet paddock_overlay    masquerading for the overlay, the guard of its UDP port, and no IPv6
 *
 * Each script is one transaction. It holds numbers and fixed words, and never a text from a user.
 */
#ifndef PK_VIPS_SCRIPT_H
#define PK_VIPS_SCRIPT_H

#include "vips/plan.h"

#define SCRIPT_SERVICES_TABLE "paddock_services"
/* Its sets of the TCP backends that were called, and that have accepted a call, within the last second. */
#define SCRIPT_CALLED_SET     "called"
#define SCRIPT_ACCEPTED_SET   "accepted"
#define SCRIPT_OVERLAY_TABLE  "paddock_overlay"

/* The overlay as its table needs it. */
struct tunnel {
	struct vip_network range;
	uint32_t gateway;                       /* the node's own address on the overlay */
	const char *bridge, *vxlan, *wireguard; /* the names of the links */
	uint16_t port;
	uint32_t vni;
	const struct pk_strs
		*peers;          /* the IPv4 or IPv6 addresses of the nodes that may send VXLAN */
	uint16_t wireguard_port; /* 0 while this node does not encrypt */
	bool checks_sources;
	uint32_t address; /* at which the node publishes ports */
};

/* Both append a script that replaces the whole table. */
void script_overlay(const struct tunnel *t, struct pk_buf *out);
void script_services(const struct site *site, const struct plan *p, struct pk_buf *out);
/* Appends a script that leads from one plan to the other; nothing if the kernel needs no change. It reads only
 * the plans' elements. */
void script_change(const struct plan *from, const struct plan *to, struct pk_buf *out);
/* Appends a script that removes both tables, whether they exist or not. */
void script_removal(struct pk_buf *out);

#endif
