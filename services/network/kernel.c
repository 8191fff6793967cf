/*
 * The facts that the overlay needs from the kernel's state.
 */
#include "network/kernel.h"

#define VXLAN_OVERHEAD_IPV4 50 /* IP, UDP, VXLAN and the inner Ethernet header */
#define VXLAN_OVERHEAD_IPV6 70
#define ETHERNET_MTU        1500
#define DEFAULT_BITS_MAX    1 /* a VPN replaces the default route by two halves */

void kernel_state_release(struct kernel_state *k)
{
	pk_buf_release(&k->links);
	pk_buf_release(&k->entries);
}

const struct kernel_link *kernel_find_link(const struct kernel_state *k, const char *name)
{
	KERNEL_EACH (struct kernel_link, l, &k->links) {
		if (strcmp(l->name, name) == 0)
			return l;
	}
	return NULL;
}

static const struct kernel_link *link_at(const struct kernel_state *k, uint32_t index)
{
	KERNEL_EACH (struct kernel_link, l, &k->links) {
		if (l->index == index)
			return l;
	}
	return NULL;
}

struct occupancy kernel_occupancy(const struct kernel_state *k)
{
	const struct kernel_link *bridge = kernel_find_link(k, OVERLAY_BRIDGE);
	struct occupancy o = { 0 };

	if (bridge == NULL)
		return o;
	KERNEL_EACH (struct kernel_link, l, &k->links)
		o.containers += l->master == bridge->index;
	KERNEL_EACH (struct kernel_entry, e, &k->entries) {
		if (e->kind == ENTRY_ADDRESS && e->link == bridge->index && !e->is_ipv6 &&
		    o.subnet.bits == 0)
			o.subnet = (struct subnet){
				e->to.first & ~(uint32_t)(subnet_size(e->to) - 1), e->to.bits
			};
	}
	return o;
}

/* Returns the default route with the lowest metric, and prefers IPv4. */
static const struct kernel_entry *default_route(const struct kernel_state *k)
{
	const struct kernel_entry *best = NULL;

	KERNEL_EACH (struct kernel_entry, e, &k->entries) {
		if (e->kind != ENTRY_ROUTE || e->to.bits != 0 || e->link == 0)
			continue;
		if (best == NULL ||
		    (best->is_ipv6 != e->is_ipv6 ? best->is_ipv6 : e->metric < best->metric))
			best = e;
	}
	return best;
}

/* Returns the entry of the address `wanted`, or of the default route's address if that is "". */
static const struct kernel_entry *find_address(const struct kernel_state *k, const char *wanted)
{
	/* A cluster of one machine may use this address, which the state leaves out. Loopback is always link 1. */
	static const struct kernel_entry loopback = { .kind = ENTRY_ADDRESS,
						      .link = 1,
						      .ip = { "127.0.0.1" } };
	const struct kernel_entry *route = default_route(k);

	if (strcmp(wanted, loopback.ip.text) == 0)
		return &loopback;
	if (wanted[0] == '\0' && route == NULL)
		return NULL;
	if (wanted[0] == '\0')
		wanted = route->ip.text;
	KERNEL_EACH (struct kernel_entry, e, &k->entries) {
		if (e->kind == ENTRY_ADDRESS &&
		    (wanted[0] != '\0' ? strcmp(e->ip.text, wanted) == 0
				       : e->link == route->link && e->is_ipv6 == route->is_ipv6))
			return e;
	}
	return NULL;
}

/* Packets from an address on the loopback device leave by the default route. */
static unsigned underlay_mtu(const struct kernel_state *k, const struct kernel_entry *address)
{
	const struct kernel_link *link = link_at(k, address->link);
	const struct kernel_entry *route = default_route(k);

	if (link != NULL && link->kind == LINK_LOOPBACK)
		link = route != NULL ? link_at(k, route->link) : NULL;
	if (link == NULL)
		return ETHERNET_MTU;
	return link->mtu < LEASE_MTU_MAX ? link->mtu : LEASE_MTU_MAX;
}

int kernel_complete_lease(const struct kernel_state *k, struct lease *self, struct pk_err *err)
{
	const struct kernel_entry *address = find_address(k, self->address.text);

	if (address == NULL && self->address.text[0] == '\0')
		return pk_err_set(
			err, PK_ENOENT,
			"this machine has no default route with an address: set --node_ip to "
			"the address at which the other nodes reach it");
	if (address == NULL)
		return pk_err_set(err, PK_ENOENT,
				  "no link of this machine has the address %s: correct --node_ip",
				  self->address.text);
	unsigned overhead = address->is_ipv6 ? VXLAN_OVERHEAD_IPV6 : VXLAN_OVERHEAD_IPV4;
	unsigned mtu = underlay_mtu(k, address);

	if (self->mtu == 0 && mtu < LEASE_MTU_MIN + overhead)
		return pk_err_set(
			err, PK_EINVAL,
			"the link of %s has the MTU %u, and the overlay needs at least %u",
			address->ip.text, mtu, LEASE_MTU_MIN + overhead);
	self->address = address->ip;
	if (self->mtu == 0)
		self->mtu = mtu - overhead;
	return 0;
}

int kernel_check_range(const struct kernel_state *k, struct subnet range, struct pk_err *err)
{
	const struct kernel_link *bridge = kernel_find_link(k, OVERLAY_BRIDGE);
	const struct kernel_entry *clash = NULL;

	KERNEL_EACH (struct kernel_entry, e, &k->entries) {
		if (e->is_ipv6 || (bridge != NULL && e->link == bridge->index))
			continue;
		if (e->kind == ENTRY_ROUTE && e->protocol != OVERLAY_ROUTE_PROTOCOL &&
		    e->to.bits > DEFAULT_BITS_MAX && subnet_overlaps(e->to, range))
			clash = e;
		if (e->kind == ENTRY_ADDRESS && clash == NULL &&
		    subnet_contains(range, (struct subnet){ e->to.first, 32 }))
			clash = e;
	}
	if (clash == NULL)
		return 0;
	const struct kernel_link *link = link_at(k, clash->link);

	return pk_err_set(err, PK_EEXIST,
			  "the overlay's range %s overlaps this machine's %s %s%s%s: set "
			  "--overlay_range to a range that your networks do not use, on every node",
			  subnet_text(range).text, clash->kind == ENTRY_ROUTE ? "route" : "address",
			  subnet_text(clash->to).text, link != NULL ? " on " : "",
			  link != NULL ? link->name : "");
}
