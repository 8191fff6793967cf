/* Finds the other end of a flow. README.md explains the rules. */
#include "links/links_impl.h"

#define TARGETS_MAX    64  /* servers behind one address, as one client sees them */
#define HOPS_MAX       3   /* hosts that forward a connection */
#define VISITS_MAX     256 /* meetings on the ways of one flow */
/* The two ends come from different probes, so each waits for the other before it makes do with addresses.
 * A client without BPF may be found only by a dump. */
#define CLIENT_WAIT_MS 1500
#define SERVER_WAIT_MS 6000

/* A route, and the place where packets have those addresses. */
struct way {
	const struct probe *probe;
	uint32_t netns;
	struct flow_route route;
};

struct search {
	const struct links *links;
	const struct flow *client;
	struct flow *servers[TARGETS_MAX];
	size_t server_count, visits;
	struct way last; /* behind the last forwarder */
};

static bool has_client_on(const struct meeting *m, const struct probe *p)
{
	const struct attendance *a;

	LIST_FOREACH (a, &m->by_role[FLOW_CLIENT], link)
		if (a->flow->probe == p)
			return true;
	return false;
}

/* Returns true if packets that leave another host by the meeting's route can arrive at `f`. */
static bool is_reached_from_outside(const struct links *l, const struct meeting *m,
				    const struct attendance *a)
{
	return a == &a->flow->attendances[0] &&
	       !sites_own(l, a->flow->probe, &m->key.route.client) &&
	       !has_client_on(m, a->flow->probe);
}

static void add_server(struct search *s, struct flow *server)
{
	for (size_t i = 0; i < s->server_count; i++)
		if (s->servers[i] == server)
			return;
	if (s->server_count < TARGETS_MAX)
		s->servers[s->server_count++] = server;
}

static void gather(struct search *s, const struct way *way, unsigned hops)
{
	const struct meeting *m = meeting_find(s->links, way->probe, way->netns,
					       s->client->protocol, &way->route);
	const struct attendance *a;
	bool is_local = false;

	s->last = *way;
	if (!m || ++s->visits > VISITS_MAX)
		return;
	LIST_FOREACH (a, &m->by_role[FLOW_SERVER], link) {
		if (a->flow->probe == way->probe) {
			add_server(s, a->flow);
			is_local = true;
		}
	}
	if (is_local || sites_own(s->links, way->probe, &way->route.server))
		return;
	LIST_FOREACH (a, &m->by_role[FLOW_SERVER], link)
		if (is_reached_from_outside(s->links, m, a))
			add_server(s, a->flow);
	LIST_FOREACH (a, &m->by_role[FLOW_FORWARDER], link)
		if (hops < HOPS_MAX && is_reached_from_outside(s->links, m, a))
			gather(s, &(struct way){ a->flow->probe, a->flow->netns, a->flow->wire },
			       hops + 1);
}

static void search_servers(struct search *s, const struct links *l, const struct flow *client)
{
	s->links = l;
	s->client = client;
	s->server_count = s->visits = 0;
	gather(s, &(struct way){ client->probe, client->netns, client->wire }, 0);
}

static struct link_end end_at(const struct site *site, const struct flow_ip *address)
{
	if (!site)
		return (struct link_end){ "", "", 0, "", *address };
	return end_of_party(site->probe, &(struct party){ 0, "", site->container }, address);
}

static struct target target_of_server(struct flow *server)
{
	return (struct target){ .end = end_of_party(server->probe, &server->party,
						    &server->socket.server),
				.port = (uint16_t)server->socket.port,
				.server = server,
				.weight = 1 };
}

/* Names the server by its address: the listener there, or else its container or host. */
static struct target target_of_way(const struct links *l, enum flow_protocol protocol,
				   const struct way *way, const struct probe **probe)
{
	const struct site *site = sites_locate(l, way->probe, way->netns, &way->route.server);
	const struct listener *listener = site ? sites_listener(site, protocol, &way->route) : NULL;
	struct target t = { .end = end_at(site, &way->route.server),
			    .port = (uint16_t)way->route.port,
			    .weight = 1 };

	*probe = site ? site->probe : NULL;
	if (!site && flow_ip_is_loopback(&way->route.server)) {
		t.end.host = way->probe->host; /* the namespace is gone */
	} else if (listener && !listener->is_closed) {
		t.end = end_of_party(site->probe, &listener->party, &way->route.server);
	} else if (listener && listener->party.container[0] != '\0') {
		t.end.container = listener->party.container;
	}
	return t;
}

/* Replaces docker-proxy by the container for which it listens. Returns false if that is not known. */
static bool pass_proxy(const struct links *l, const struct probe *p, struct target *t)
{
	const struct flow *onward;
	struct search s;

	if (!party_is_proxy(&(struct party){ .name = t->end.name }))
		return true;
	LIST_FOREACH (onward, &p->proxies, proxies)
		if (onward->party.pid == t->end.pid)
			break;
	if (!onward)
		return false;
	search_servers(&s, l, onward);

	struct target behind = s.server_count > 0 ? target_of_server(s.servers[0])
						  : target_of_way(l, onward->protocol, &s.last, &p);

	if (behind.end.host[0] == '\0')
		return false;
	t->end = behind.end;
	t->port = behind.port;
	return true;
}

static uint32_t common_ports(const struct flow *a, const struct flow *b)
{
	uint32_t count = 0;

	for (size_t i = 0; i < a->port_count; i++)
		for (size_t j = 0; j < b->port_count; j++)
			count += a->ports[i] == b->ports[j];
	return count;
}

static bool was_proven(const struct flow *client, const struct flow *server)
{
	const struct share *share;

	LIST_FOREACH (share, &client->shares, of_flow)
		if (share->server == server)
			return share->is_proven;
	return false;
}

/* Returns how many of the servers have shown one of the client's ports, now or earlier. */
static size_t choose_proven(const struct search *s, struct target *out)
{
	size_t count = 0;

	for (size_t i = 0; i < s->server_count; i++) {
		uint32_t common = common_ports(s->client, s->servers[i]);

		if (common == 0 && !was_proven(s->client, s->servers[i]))
			continue;
		out[count] = target_of_server(s->servers[i]);
		out[count].is_proven = true;
		out[count++].weight = common > 0 ? common : 1;
	}
	return count;
}

/* Returns true while the flow may still wait for its other end. */
static bool waits(struct flow *f, int64_t now_ms, int64_t limit_ms)
{
	if (f->waiting_since_ms == 0)
		f->waiting_since_ms = now_ms;
	return now_ms - f->waiting_since_ms < limit_ms;
}

static uint64_t attempts_of(const struct flow *f)
{
	return f->total.connections + f->total.failed;
}

enum outcome {
	FOUND,
	KEEP, /* the flow's present shares are the best answer */
	WAIT,
};

/* Finds a target for a client whose server has reported no flow. */
static enum outcome guess_target(const struct search *s, struct flow *f, int64_t now_ms,
				 struct target *out)
{
	const struct share *old = LIST_FIRST(&f->shares);
	const struct probe *p;

	/* The server's window has ended a little before the client's. */
	if (old && f->matched_attempts == attempts_of(f))
		return KEEP;
	*out = target_of_way(s->links, f->protocol, &s->last, &p);
	if (!p) /* A container that is gone keeps the links that went to it. */
		return old && old->link->link.to.host[0] != '\0' ? KEEP : FOUND;

	bool is_final = pass_proxy(s->links, p, out);
	bool expects_server = f->window.connections > 0 && f->window.failed == 0 &&
			      f->protocol == FLOW_TCP;

	/* A listener is a good guess, but a published port has none, or only docker-proxy. */
	if ((!is_final || (out->end.pid == 0 && (expects_server || f->protocol == FLOW_UDP))) &&
	    waits(f, now_ms, CLIENT_WAIT_MS))
		return WAIT;
	return FOUND;
}

static enum outcome find_targets(const struct links *l, struct flow *f, int64_t now_ms,
				 struct target *out, size_t *count)
{
	struct search s;

	search_servers(&s, l, f);
	*count = f->window.connections > 0 ? choose_proven(&s, out) : 0;
	if (*count == 0 && s.server_count > 0 && f->window.connections > 0) {
		/* The samples of a busy flow need not overlap, and a router may have changed the ports. */
		if (f->port_count < FLOW_CLIENT_PORTS_MAX && waits(f, now_ms, CLIENT_WAIT_MS))
			return WAIT;
		for (; *count < s.server_count; ++*count)
			out[*count] = target_of_server(s.servers[*count]);
	} else if (*count == 0 && s.server_count > 0) {
		out[(*count)++] = target_of_server(s.servers[0]);
	} else if (*count == 0) {
		*count = 1;
		return guess_target(&s, f, now_ms, out);
	}
	bool is_final = true;

	for (size_t i = 0; i < *count; i++)
		is_final &= pass_proxy(l, out[i].server->probe, &out[i]);
	if (!is_final && waits(f, now_ms, CLIENT_WAIT_MS))
		return WAIT;
	if (is_final && out[0].is_proven)
		f->waiting_since_ms = 0;
	f->matched_attempts = attempts_of(f);
	return FOUND;
}

static bool join_client(struct links *l, struct flow *f, int64_t now_ms)
{
	struct target targets[TARGETS_MAX];
	size_t count;

	if (f->is_proxy)
		return true;

	enum outcome outcome = find_targets(l, f, now_ms, targets, &count);
	struct link_end from = end_of_party(f->probe, &f->party, &f->socket.client);

	if (outcome == FOUND)
		shares_replace(l, f, &from, targets, count);
	shares_renew(l, f);
	return outcome != WAIT;
}

static bool has_client(const struct links *l, const struct flow *server)
{
	const struct meeting *inner = server->attendances[1].meeting,
			     *outer = server->attendances[0].meeting;

	if (server->claim_count > 0 || (inner && has_client_on(inner, server->probe)) ||
	    has_client_on(outer, server->probe))
		return true;
	return !LIST_EMPTY(&outer->by_role[FLOW_CLIENT]) &&
	       !sites_own(l, server->probe, &server->wire.client);
}

/* A server makes a link of its own only for clients that no probe reports. */
static bool join_server(struct links *l, struct flow *f, int64_t now_ms)
{
	if (has_client(l, f)) {
		f->matched_attempts = attempts_of(f);
		f->shared = f->total;
		f->waiting_since_ms = 0;
	}
	if (f->matched_attempts == attempts_of(f)) {
		shares_clear(l, f);
		return true;
	}

	const struct site *site = sites_locate(l, f->probe, f->netns, &f->wire.client);
	struct link_end from = end_at(site, &f->wire.client);
	struct target self = target_of_server(f);
	bool is_final = pass_proxy(l, f->probe, &self);

	if (flow_ip_is_loopback(&f->wire.client) && from.container[0] == '\0')
		from.host = f->probe->host;
	if ((from.host[0] != '\0' || !is_final) && LIST_EMPTY(&f->shares) &&
	    waits(f, now_ms, is_final ? SERVER_WAIT_MS : CLIENT_WAIT_MS))
		return false;
	self.server = NULL;
	shares_replace(l, f, &from, &self, 1);
	shares_renew(l, f);
	return true;
}

bool flow_join(struct links *l, struct flow *f, int64_t now_ms)
{
	if (f->role == FLOW_FORWARDER)
		return true;
	return f->role == FLOW_CLIENT ? join_client(l, f, now_ms) : join_server(l, f, now_ms);
}
