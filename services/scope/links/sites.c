/* Keeps the namespaces and listeners of each probe, and finds out who has an address. */
#include "base/mem.h"
#include "links/links_impl.h"

struct address_group {
	struct flow_ip ip;
	LIST_HEAD(, address) members;
	UT_hash_handle hh;
};

static struct address_group *group_of(const struct links *l, const struct flow_ip *ip)
{
	struct address_group *g;

	HASH_FIND(hh, l->addresses, ip, sizeof(*ip), g);
	return g;
}

static void add_address(struct links *l, struct site *site, const Flowproto__Network *m)
{
	struct address *a = &site->addresses[site->address_count++];

	flow_ip_read(&a->network.address, bytes_of_field(m->address));
	a->network.prefix_bits = 128 - (uint32_t)m->address.len * 8 + m->prefix_bits;
	a->site = site;
	a->group = group_of(l, &a->network.address);
	if (!a->group) {
		a->group = pk_alloc(sizeof(*a->group));
		a->group->ip = a->network.address;
		HASH_ADD(hh, l->addresses, ip, sizeof(a->group->ip), a->group);
	}
	LIST_INSERT_HEAD(&a->group->members, a, same);
}

static void remove_address(struct links *l, struct address *a)
{
	LIST_REMOVE(a, same);
	if (!LIST_EMPTY(&a->group->members))
		return;
	PK_ASSERT(l->addresses);
	HASH_DEL(l->addresses, a->group);
	free(a->group);
}

static void add_site(struct links *l, struct probe *p, const Flowproto__Namespace *m)
{
	struct site *site = &p->sites[p->site_count++];

	site->probe = p;
	site->netns = m->netns;
	site->container = pk_arena_text(&p->arena, bytes_of_field(m->container));
	site->addresses = pk_arena_alloc(&p->arena, m->n_networks * sizeof(*site->addresses));
	for (size_t i = 0; i < m->n_networks; i++)
		add_address(l, site, m->networks[i]);
}

static void add_listener(struct probe *p, const Flowproto__Listener *m)
{
	struct listener *one = pk_arena_alloc(&p->arena, sizeof(*one));

	one->key = (struct listener_key){ .netns = m->netns,
					  .protocol = m->protocol,
					  .port = m->port };
	flow_ip_read(&one->key.address, bytes_of_field(m->address));
	one->party = (struct party){ 0, "", "" };
	if (m->owner)
		one->party = (struct party){
			m->owner->pid, pk_arena_text(&p->arena, bytes_of_field(m->owner->name)),
			pk_arena_text(&p->arena, bytes_of_field(m->owner->container))
		};
	one->is_closed = m->closed;
	HASH_ADD(hh, p->listeners, key, sizeof(one->key), one);
}

void sites_replace(struct links *l, struct probe *p, const Flowproto__Sockets *sockets)
{
	for (size_t i = 0; i < p->site_count; i++)
		for (size_t j = 0; j < p->sites[i].address_count; j++)
			remove_address(l, &p->sites[i].addresses[j]);
	HASH_CLEAR(hh, p->listeners);
	pk_arena_release(&p->arena);
	p->sites = NULL;
	p->site_count = 0;
	if (!sockets)
		return;
	p->sites = pk_arena_alloc(&p->arena, sockets->n_namespaces * sizeof(*p->sites));
	for (size_t i = 0; i < sockets->n_namespaces; i++)
		add_site(l, p, sockets->namespaces[i]);
	for (size_t i = 0; i < sockets->n_listeners; i++)
		add_listener(p, sockets->listeners[i]);
}

static const struct site *site_by_netns(const struct probe *p, uint32_t netns)
{
	for (size_t i = 0; i < p->site_count; i++)
		if (p->sites[i].netns == netns)
			return &p->sites[i];
	return NULL;
}

static bool site_has(const struct site *site, const struct flow_ip *ip, bool whole_network)
{
	for (size_t i = 0; i < site->address_count; i++) {
		const struct flow_network *n = &site->addresses[i].network;

		if (whole_network ? flow_network_has(n, ip) : flow_ip_eq(&n->address, ip))
			return true;
	}
	return false;
}

/* An address such as 172.17.0.2 is on every host, so its group is longer than a probe's own list. */
static const struct site *own_site(const struct links *l, const struct probe *p,
				   const struct flow_ip *ip)
{
	const struct address_group *g = group_of(l, ip);
	const struct address *first = g ? LIST_FIRST(&g->members) : NULL;

	if (!first || !LIST_NEXT(first, same))
		return first && first->site->probe == p ? first->site : NULL;
	for (size_t i = 0; i < p->site_count; i++)
		if (site_has(&p->sites[i], ip, false))
			return &p->sites[i];
	return NULL;
}

bool sites_own(const struct links *l, const struct probe *p, const struct flow_ip *ip)
{
	return own_site(l, p, ip) != NULL;
}

const struct site *sites_locate(const struct links *l, const struct probe *p, uint32_t netns,
				const struct flow_ip *ip)
{
	if (flow_ip_is_loopback(ip))
		return site_by_netns(p, netns);

	const struct site *own = own_site(l, p, ip);
	const struct address_group *g = own ? NULL : group_of(l, ip);

	if (!g)
		return own;

	const struct address *first = LIST_FIRST(&g->members), *a;

	LIST_FOREACH (a, &g->members, same)
		if (a->site->probe != first->site->probe)
			return NULL;
	/* Another host's container cannot be meant if this host has that network on a bridge of its own. */
	if (first->site != first->site->probe->sites && p->site_count > 0 &&
	    site_has(p->sites, ip, true))
		return NULL;
	return first->site;
}

const struct listener *sites_listener(const struct site *site, enum flow_protocol protocol,
				      const struct flow_route *route)
{
	struct flow_ip choices[FLOW_BINDINGS];
	const struct listener *closed = NULL;

	flow_ip_bindings(&route->server, choices);
	for (size_t i = 0; i < FLOW_BINDINGS; i++) {
		struct listener_key key = { site->netns, protocol, route->port, choices[i] };
		struct listener *one;

		HASH_FIND(hh, site->probe->listeners, &key, sizeof(key), one);
		if (one && !one->is_closed)
			return one;
		closed = closed ? closed : one;
	}
	return closed;
}
