/* Keeps the flows of each probe, and the meetings in which flows with equal addresses find each other. */
#include "base/mem.h"
#include "links/links_impl.h"

bool party_is_proxy(const struct party *party)
{
	const char *slash = strrchr(party->name, '/');

	return strcmp(slash ? slash + 1 : party->name, "docker-proxy") == 0;
}

static struct meeting_key key_of(const struct probe *p, uint32_t netns, enum flow_protocol protocol,
				 const struct flow_route *route)
{
	bool is_local = flow_ip_is_loopback(&route->server);

	return (struct meeting_key){ is_local ? p->number : 0, is_local ? netns : 0, protocol,
				     *route, 0 };
}

struct meeting *meeting_find(const struct links *l, const struct probe *p, uint32_t netns,
			     enum flow_protocol protocol, const struct flow_route *route)
{
	struct meeting_key key = key_of(p, netns, protocol, route);
	struct meeting *m;

	HASH_FIND(hh, l->meetings, &key, sizeof(key), m);
	return m;
}

static void attend(struct links *l, struct flow *f, struct attendance *a,
		   const struct flow_route *route)
{
	a->flow = f;
	a->meeting = meeting_find(l, f->probe, f->netns, f->protocol, route);
	if (!a->meeting) {
		a->meeting = pk_alloc(sizeof(*a->meeting));
		a->meeting->key = key_of(f->probe, f->netns, f->protocol, route);
		HASH_ADD(hh, l->meetings, key, sizeof(a->meeting->key), a->meeting);
	}
	LIST_INSERT_HEAD(&a->meeting->by_role[f->role], a, link);
}

static void leave(struct links *l, struct attendance *a)
{
	if (!a->meeting)
		return;
	LIST_REMOVE(a, link);
	for (size_t role = 0; role < PK_COUNT(a->meeting->by_role); role++)
		if (!LIST_EMPTY(&a->meeting->by_role[role]))
			return;
	PK_ASSERT(l->meetings);
	HASH_DEL(l->meetings, a->meeting);
	free(a->meeting);
}

void flow_queue(struct links *l, struct flow *f)
{
	if (f->is_queued || f->role == FLOW_FORWARDER)
		return;
	f->is_queued = true;
	l->queued_count++;
	TAILQ_INSERT_TAIL(&l->queued, f, queued);
}

void flow_unqueue(struct links *l, struct flow *f)
{
	if (!f->is_queued)
		return;
	f->is_queued = false;
	l->queued_count--;
	TAILQ_REMOVE(&l->queued, f, queued);
}

static void read_route(struct flow_route *out, const Flowproto__Route *m)
{
	flow_ip_read(&out->client, bytes_of_field(m->client));
	flow_ip_read(&out->server, bytes_of_field(m->server));
	out->port = m->port;
}

static const char *keep_text(char **room, ProtobufCBinaryData text)
{
	char *copy = *room;

	if (text.len > 0)
		memcpy(copy, text.data, text.len);
	*room += text.len + 1;
	return copy;
}

struct flow *flow_find(const struct probe *p, uint64_t id)
{
	struct flow *f;

	HASH_FIND(hh, p->flows, &id, sizeof(id), f);
	return f;
}

void flow_add(struct links *l, struct probe *p, const Flowproto__Flow *m)
{
	static const Flowproto__Owner nobody = FLOWPROTO__OWNER__INIT;
	const Flowproto__Owner *owner = m->owner ? m->owner : &nobody;
	struct flow *f = pk_alloc(sizeof(*f) + owner->name.len + owner->container.len + 2);
	char *room = f->texts;

	f->id = m->id;
	f->probe = p;
	f->protocol = (enum flow_protocol)m->protocol;
	f->role = (enum flow_role)m->role;
	f->party.pid = owner->pid;
	f->party.name = keep_text(&room, owner->name);
	f->party.container = keep_text(&room, owner->container);
	f->netns = m->netns;
	read_route(&f->socket, m->socket);
	read_route(&f->wire, m->wire ? m->wire : m->socket);
	attend(l, f, &f->attendances[0], f->role == FLOW_FORWARDER ? &f->socket : &f->wire);
	if (f->role == FLOW_SERVER && memcmp(&f->socket, &f->wire, sizeof(f->wire)) != 0)
		attend(l, f, &f->attendances[1], &f->socket);
	f->is_proxy = f->role == FLOW_CLIENT && party_is_proxy(&f->party);
	if (f->is_proxy)
		LIST_INSERT_HEAD(&p->proxies, f, proxies);
	HASH_ADD(hh, p->flows, id, sizeof(f->id), f);
	TAILQ_INSERT_TAIL(&l->all, f, all);
	l->flow_count++;
}

static struct flow_counts read_counts(const Flowproto__Counts *m)
{
	if (!m)
		return (struct flow_counts){ 0 };
	return (struct flow_counts){ m->connections, m->failed, m->bytes_sent, m->bytes_received,
				     m->retransmits };
}

/* Queues the flows that may have `f` as their other end. Local addresses recur on other hosts. */
static void queue_other_ends(struct links *l, const struct flow *f)
{
	for (size_t i = 0; i < PK_COUNT(f->attendances) && f->attendances[i].meeting; i++) {
		const struct meeting *m = f->attendances[i].meeting;
		bool is_local = sites_own(l, f->probe, &m->key.route.client) &&
				sites_own(l, f->probe, &m->key.route.server);
		const struct attendance *a;

		LIST_FOREACH (a, &m->by_role[f->role == FLOW_CLIENT ? FLOW_SERVER : FLOW_CLIENT],
			      link)
			if (!is_local || a->flow->probe == f->probe)
				flow_queue(l, a->flow);
	}
}

void flow_set_figures(struct links *l, struct flow *f, const Flowproto__Figures *m)
{
	struct flow_counts total = read_counts(m->total);
	bool has_new_connections = total.connections != f->total.connections;
	const struct share *claim;

	f->window = read_counts(m->window);
	f->total = total;
	f->rtt_us = m->rtt_us;
	f->failure = (enum flow_failure)m->failure;
	f->port_count = m->n_client_ports;
	for (size_t i = 0; i < f->port_count; i++)
		f->ports[i] = (uint16_t)m->client_ports[i];
	flow_queue(l, f);
	if (has_new_connections)
		queue_other_ends(l, f);
	LIST_FOREACH (claim, &f->claims, of_server)
		flow_queue(l, claim->flow);
}

void flow_remove(struct links *l, struct flow *f)
{
	shares_clear(l, f);
	shares_lose_server(l, f);
	for (size_t i = 0; i < PK_COUNT(f->attendances); i++)
		leave(l, &f->attendances[i]);
	if (f->is_proxy)
		LIST_REMOVE(f, proxies);
	flow_unqueue(l, f);
	PK_ASSERT(f->probe->flows);
	HASH_DEL(f->probe->flows, f);
	TAILQ_REMOVE(&l->all, f, all);
	l->flow_count--;
	free(f);
}
