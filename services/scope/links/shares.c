/* Divides the figures of flows among links, and sums up each link. */
#include "base/mem.h"
#include "links/links_impl.h"

static void add_end_to_key(struct pk_buf *key, const struct link_end *end)
{
	pk_buf_add_le32(key, end->pid);
	pk_buf_add(key, &end->address, sizeof(end->address));
	pk_buf_add(key, end->host, strlen(end->host) + 1);
	pk_buf_add(key, end->container, strlen(end->container) + 1);
	pk_buf_add(key, end->name, strlen(end->name) + 1);
}

/* Points the end's texts into the key, at the place where add_end_to_key has put them. Returns the rest. */
static const char *point_into_key(struct link_end *end, const char *key)
{
	end->host = key + sizeof(end->pid) + sizeof(end->address);
	end->container = end->host + strlen(end->host) + 1;
	end->name = end->container + strlen(end->container) + 1;
	return end->name + strlen(end->name) + 1;
}

static void mark_changed(struct links *l, struct link_entry *e)
{
	if (!e->is_changed)
		TAILQ_INSERT_TAIL(&l->changed, e, changed);
	e->is_changed = true;
}

static struct link_entry *link_get(struct links *l, const struct flow *f,
				   const struct link_end *from, const struct target *target)
{
	const struct flow_route *dialled = f->role == FLOW_CLIENT ? &f->socket : &f->wire;
	struct link_entry *e;

	pk_buf_clear(&l->key);
	add_end_to_key(&l->key, from);
	add_end_to_key(&l->key, &target->end);
	pk_buf_add_u8(&l->key, f->protocol);
	pk_buf_add_le16(&l->key, target->port);
	pk_buf_add_le16(&l->key, (uint16_t)dialled->port);
	pk_buf_add(&l->key, &dialled->server, sizeof(dialled->server));
	HASH_FIND(hh, l->links, l->key.data, l->key.len, e);
	if (e)
		return e;
	e = pk_alloc(sizeof(*e) + l->key.len);
	memcpy(e->key, l->key.data, l->key.len);
	e->link = (struct link){ .id = ++l->last_link,
				 .from = *from,
				 .to = target->end,
				 .protocol = f->protocol,
				 .port = target->port,
				 .dialled = dialled->server,
				 .dialled_port = (uint16_t)dialled->port };
	point_into_key(&e->link.to, point_into_key(&e->link.from, e->key));
	HASH_ADD(hh, l->links, key, l->key.len, e);
	mark_changed(l, e);
	return e;
}

static void unclaim(struct share *s)
{
	if (!s->server)
		return;
	LIST_REMOVE(s, of_server);
	s->server->claim_count--;
	s->server = NULL;
}

static void share_free(struct links *l, struct share *s)
{
	unclaim(s);
	LIST_REMOVE(s, of_flow);
	LIST_REMOVE(s, of_link);
	mark_changed(l, s->link);
	free(s);
}

static struct share *share_get(struct links *l, struct flow *f, struct link_entry *e,
			       struct flow *server)
{
	struct share *s;

	LIST_FOREACH (s, &f->shares, of_flow)
		if (s->link == e && s->server == server)
			return s;
	s = pk_alloc(sizeof(*s));
	s->flow = f;
	s->link = e;
	s->server = server;
	LIST_INSERT_HEAD(&f->shares, s, of_flow);
	LIST_INSERT_HEAD(&e->shares, s, of_link);
	mark_changed(l, e);
	if (server) {
		LIST_INSERT_HEAD(&server->claims, s, of_server);
		server->claim_count++;
		flow_queue(l, server);
	}
	return s;
}

void shares_replace(struct links *l, struct flow *f, const struct link_end *from,
		    const struct target *targets, size_t count)
{
	struct share *s, *next;

	LIST_FOREACH (s, &f->shares, of_flow)
		s->weight = 0;
	for (size_t i = 0; i < count; i++) {
		s = share_get(l, f, link_get(l, f, from, &targets[i]), targets[i].server);
		s->is_proven = targets[i].is_proven;
		s->weight = targets[i].weight;
	}
	for (s = LIST_FIRST(&f->shares); s; s = next) {
		next = LIST_NEXT(s, of_flow);
		if (s->weight == 0)
			share_free(l, s);
	}
}

void shares_clear(struct links *l, struct flow *f)
{
	shares_replace(l, f, NULL, NULL, 0);
}

void shares_lose_server(struct links *l, struct flow *server)
{
	while (!LIST_EMPTY(&server->claims)) {
		struct share *s = LIST_FIRST(&server->claims);

		flow_queue(l, s->flow);
		unclaim(s);
	}
}

static struct flow_counts mirrored(struct flow_counts c)
{
	return (struct flow_counts){ .connections = c.connections,
				     .bytes_sent = c.bytes_received,
				     .bytes_received = c.bytes_sent };
}

static uint64_t take_part(uint64_t *rest, uint32_t weight, uint32_t rest_weight)
{
	uint64_t part = *rest / rest_weight * weight + *rest % rest_weight * weight / rest_weight;

	*rest -= part;
	return part;
}

/* Takes a part from *rest, in such a way that the parts add up exactly. The last part has all failures. */
static struct flow_counts take_counts(struct flow_counts *rest, uint32_t weight,
				      uint32_t rest_weight)
{
	return (struct flow_counts){ take_part(&rest->connections, weight, rest_weight),
				     weight == rest_weight ? rest->failed : 0,
				     take_part(&rest->bytes_sent, weight, rest_weight),
				     take_part(&rest->bytes_received, weight, rest_weight),
				     take_part(&rest->retransmits, weight, rest_weight) };
}

static uint64_t growth(uint64_t now, uint64_t before)
{
	return now > before ? now - before : 0;
}

static struct share_figures figures_of(const struct share *s, struct flow_counts part,
				       bool is_only_share)
{
	const struct flow *f = s->flow, *server = s->server;
	struct share_figures out = { .window = part, .rtt_us = f->rtt_us };

	if (f->role == FLOW_SERVER)
		return (struct share_figures){ .window = mirrored(part),
					       .server_retransmits = part.retransmits,
					       .rtt_us = f->rtt_us,
					       .server_rtt_us = f->rtt_us };
	out.failure = part.failed > 0 ? f->failure : FLOW_NO_FAILURE;
	if (!server)
		return out;
	/* The client cannot tell its servers apart, but a server with one client knows its part exactly. A
	 * server with more connections than the client has made also has callers that no probe reports. */
	if (!is_only_share && server->claim_count == 1 &&
	    server->window.connections <= f->window.connections) {
		out.window = mirrored(server->window);
		out.window.failed = part.failed;
		out.window.retransmits = part.retransmits;
	}
	out.server_retransmits = server->window.retransmits / server->claim_count;
	if (s == LIST_FIRST(&server->claims))
		out.server_retransmits += server->window.retransmits % server->claim_count;
	out.server_rtt_us = server->rtt_us;
	return out;
}

void shares_renew(struct links *l, struct flow *f)
{
	struct flow_counts window = f->window;
	struct flow_counts more = { growth(f->total.connections, f->shared.connections),
				    growth(f->total.failed, f->shared.failed),
				    growth(f->total.bytes_sent, f->shared.bytes_sent),
				    growth(f->total.bytes_received, f->shared.bytes_received),
				    growth(f->total.retransmits, f->shared.retransmits) };
	uint32_t whole_weight = 0, rest_weight;
	struct share *s;

	LIST_FOREACH (s, &f->shares, of_flow)
		whole_weight += s->weight;
	rest_weight = whole_weight;
	LIST_FOREACH (s, &f->shares, of_flow) {
		PK_ASSERT(rest_weight > 0);

		struct share_figures now = figures_of(
			s, take_counts(&window, s->weight, rest_weight), s->weight == whole_weight);
		struct flow_counts added = take_counts(&more, s->weight, rest_weight);

		if (f->role == FLOW_SERVER)
			added = mirrored(added);
		flow_counts_add(&s->link->total, &added);
		if (memcmp(&now, &s->figures, sizeof(now)) != 0 ||
		    memcmp(&s->link->total, &s->link->link.total, sizeof(added)) != 0)
			mark_changed(l, s->link);
		s->figures = now;
		rest_weight -= s->weight;
		f->shared = f->total;
	}
}

/* Adds a round trip to a mean in which each connection weighs the same. */
struct mean {
	double sum, weight;
};

static void mean_add(struct mean *m, uint32_t rtt_us, uint64_t connections)
{
	double weight = rtt_us == 0 ? 0 : connections > 0 ? (double)connections : 1;

	m->sum += weight * rtt_us;
	m->weight += weight;
}

static uint32_t mean_of(const struct mean *m)
{
	return m->weight > 0 ? (uint32_t)(m->sum / m->weight) : 0;
}

static void sum_up(struct link_entry *e)
{
	struct link *link = &e->link;
	struct mean rtt = { 0 }, server_rtt = { 0 };
	const struct share *s;

	link->window = (struct flow_counts){ 0 };
	link->total = e->total;
	link->server_retransmits = 0;
	link->failure = FLOW_NO_FAILURE;
	LIST_FOREACH (s, &e->shares, of_link) { /* the newest first */
		flow_counts_add(&link->window, &s->figures.window);
		link->server_retransmits += s->figures.server_retransmits;
		mean_add(&rtt, s->figures.rtt_us, s->figures.window.connections);
		mean_add(&server_rtt, s->figures.server_rtt_us, s->figures.window.connections);
		if (link->failure == FLOW_NO_FAILURE)
			link->failure = (enum flow_failure)s->figures.failure;
	}
	link->rtt_us = mean_of(&rtt);
	link->server_rtt_us = mean_of(&server_rtt);
}

void shares_publish(struct links *l, link_change_f *changed, void *owner)
{
	for (struct link_entry *e = TAILQ_FIRST(&l->changed), *next; e; e = next) {
		bool is_gone = LIST_EMPTY(&e->shares);

		next = TAILQ_NEXT(e, changed);
		e->is_changed = false;
		sum_up(e);
		if (changed)
			changed(owner, &e->link, is_gone);
		if (is_gone) {
			PK_ASSERT(l->links);
			HASH_DEL(l->links, e);
			free(e);
		}
	}
	TAILQ_INIT(&l->changed);
}
