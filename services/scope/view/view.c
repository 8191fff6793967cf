#include "view/view.h"

#include "base/mem.h"
#include "view/place.h"
#include "view/rows.h"
#include "view/search.h"

/* ---- edges ----------------------------------------------------------------------------------- */

static struct view_edge *edge_between(struct view *v, struct view_node *from, struct view_node *to,
				      const struct map_link *link, const char *address)
{
	const uint32_t numbers[] = { (uint32_t)from->number, (uint32_t)to->number,
				     (uint32_t)link->is_udp << 16 | link->port };

	pk_buf_clear(&v->scratch);
	pk_buf_add(&v->scratch, numbers, sizeof(numbers));
	pk_buf_add_str(&v->scratch, address != NULL ? address : "");
	struct pk_bytes key = pk_buf_bytes(&v->scratch);
	struct view_edge *e = map_index_find(&v->edges, key);

	if (e != NULL)
		return e;
	e = pk_arena_alloc(&v->memory, sizeof(*e) + key.len);
	e->from = from;
	e->to = to;
	e->address = address;
	e->sum.port = link->port;
	e->sum.is_udp = link->is_udp;
	e->sum.is_unmeasured = true;
	e->next_out = from->out;
	e->next_in = to->in;
	from->out = to->in = e;
	map_index_put(&v->edges, pk_bytes(memcpy(e + 1, key.data, key.len), key.len), e);
	return e;
}

/* Returns the new mean of one side's round trips, weighted by connections. */
static uint32_t add_rtt(struct view_edge *e, size_t side, uint32_t rtt_us, uint64_t count)
{
	double weight = rtt_us == 0 ? 0 : count > 0 ? (double)count : 1;

	e->rtt_sums[side] += weight * rtt_us;
	e->rtt_weights[side] += weight;
	return e->rtt_weights[side] > 0
		       ? (uint32_t)(uint64_t)(e->rtt_sums[side] / e->rtt_weights[side])
		       : 0;
}

static void add_figures(struct view_edge *e, const struct map_link *link)
{
	struct map_link *sum = &e->sum;

	if (link->failure != LINK_WORKS &&
	    (sum->failure == LINK_WORKS || link->failed > sum->failed))
		sum->failure = link->failure;
	sum->is_unmeasured &= link->is_unmeasured;
	sum->count += link->count;
	sum->failed += link->failed;
	sum->bytes_sent += link->bytes_sent;
	sum->bytes_received += link->bytes_received;
	sum->retransmits += link->retransmits;
	sum->server_retransmits += link->server_retransmits;
	sum->rtt_us = add_rtt(e, 0, link->rtt_us, link->count);
	sum->server_rtt_us = add_rtt(e, 1, link->server_rtt_us, link->count);
	if (link->via != NULL)
		sum->via = link->via;
}

static bool is_the_internet(const struct view_node *n)
{
	return n->is_outside && strcmp(n->kind, "internet") == 0;
}

/* `service` may be NULL. It stands for the end in the views that show services. Returns false for an end
 * that the team may not see. */
static bool place_service_or_end(struct view *v, const struct map_node *service,
				 const struct map_end *end, bool is_client, struct places *out)
{
	struct view_node *own = service != NULL
					? map_index_find(&v->by_id, pk_bytes_str(service->id))
					: NULL;

	if (own != NULL && own->node == service && place_is_visible(v, service)) {
		*out = (struct places){ { own }, 1 };
	} else if (v->query->team == NULL ||
		   place_is_visible(v, graph_find(v->graph, end->container))) {
		place_end(v, end, is_client, out);
	} else {
		*out = (struct places){ { place_others(v, is_client) }, 1 };
		return false;
	}
	return true;
}

static void add_link(void *view, const struct map_link *link)
{
	struct view *v = view;
	const struct map_node *service = graph_find(v->graph, link->service);
	struct places from, to;

	if (place_is_elsewhere(v->query->only_host, link->from.host))
		return;
	bool sees_client = place_service_or_end(v, graph_find(v->graph, link->from_service),
						&link->from, true, &from);
	bool sees_server = place_service_or_end(v, service, &link->to, false, &to);

	if (!sees_client && !sees_server)
		return;
	for (size_t f = 0; f < from.count; f++) {
		from.all[f]->failed += link->failed;
		for (size_t t = 0; t < to.count; t++) {
			const char *address = NULL;

			if (v->query->splits_addresses && is_the_internet(to.all[t]))
				address = link->to.address;
			else if (v->query->splits_addresses && is_the_internet(from.all[f]))
				address = link->from.address;
			struct view_edge *e = edge_between(v, from.all[f], to.all[t], link,
							   address);

			add_figures(e, link);
			if (service != NULL && place_is_visible(v, service))
				e->service = describe_label(service);
		}
	}
}

/* A plugin may draw edges itself, between nodes of one view. */
static void add_adjacency(struct view *v, struct view_node *n)
{
	const struct facts *called = &n->node->lists[FACTS_ADJACENCY];

	for (uint32_t i = 0; i < called->count; i++) {
		struct view_node *to = map_index_find(&v->by_id, pk_bytes_str(called->all[i]->key));

		if (to != NULL && v->query->team == NULL)
			edge_between(v, n, to, &(struct map_link){ 0 }, NULL);
	}
}

/* ---- what is hidden -------------------------------------------------------------------------- */

/* An edge from a pseudo node to itself tells nothing. */
static bool is_connected(const struct view_node *n)
{
	for (const struct view_edge *e = n->out; e != NULL; e = e->next_out) {
		if (!e->to->is_hidden && (e->to != n || !n->is_pseudo))
			return true;
	}
	for (const struct view_edge *e = n->in; e != NULL; e = e->next_in) {
		if (!e->from->is_hidden && e->from != n)
			return true;
	}
	return false;
}

static bool has_option(const struct view_query *q, enum view_option option, int value)
{
	return q->is_filtered && (q->kind->options & 1u << option) != 0 &&
	       q->options[option] == value;
}

static bool is_hidden_by_options(const struct view *v, const struct view_node *n)
{
	const struct view_query *q = v->query;

	if (n->is_outside && (q->is_for_page || is_the_internet(n)))
		return false;
	if (n->is_pseudo)
		return has_option(q, OPTION_PSEUDO, OPTION_HIDE);
	return n->node != NULL ? !place_passes(v, n->node) : n->member_count == 0;
}

static bool needs_an_edge(const struct view *v, const struct view_node *n)
{
	if (n->is_pseudo)
		return n->member_count == 0 || !has_option(v->query, OPTION_PSEUDO, OPTION_SHOW);
	return has_option(v->query, OPTION_UNCONNECTED, OPTION_HIDE);
}

static int hide(struct view *v, struct pk_err *err)
{
	struct search *search = v->query->search;

	for (struct view_node *n = v->nodes; n != NULL; n = n->next)
		n->is_hidden = is_hidden_by_options(v, n);
	for (struct view_node *n = v->nodes; n != NULL; n = n->next) {
		n->is_hidden |= needs_an_edge(v, n) && !is_connected(n);
		v->unsearched_count += !n->is_hidden;
	}
	if (search != NULL)
		search_begin(search);
	for (struct view_node *n = v->nodes; n != NULL; n = n->next) {
		n->is_hidden |= !n->is_hidden && search != NULL && !search_matches(search, v, n);
		v->shown_count += !n->is_hidden;
	}
	return search != NULL ? search_end(search, err) : 0;
}

struct view *view_build(const struct graph *g, const struct view_query *q, struct pk_err *err)
{
	struct view *v = pk_alloc(sizeof(*v));

	*v = (struct view){ .graph = g, .query = q, .tail = &v->nodes };
	v->row_texts = row_texts_new(graph_templates(g));
	place_nodes(v);
	/* Without any pod or service, such a view stays empty, and does not show all hosts as unmanaged. */
	if (v->node_count > 0 || q->kind->members == TOPOLOGY_NONE || q->kind->group_key != NULL ||
	    place_shows_loose_nodes(v))
		graph_each_link(g, add_link, v);
	for (struct view_node *n = v->nodes; n != NULL; n = n->next) {
		if (n->node != NULL)
			add_adjacency(v, n);
	}
	if (hide(v, err) == 0)
		return v;
	view_free(v);
	return NULL;
}

void view_free(struct view *v)
{
	if (v == NULL)
		return;
	map_index_release(&v->by_id);
	map_index_release(&v->edges);
	map_index_release(&v->joined);
	known_networks_release(&v->networks);
	report_free(v->ended);
	row_texts_free(v->row_texts);
	pk_arena_release(&v->memory);
	pk_buf_release(&v->scratch);
	free(v);
}

/* ---- reading --------------------------------------------------------------------------------- */

const struct view_node *view_find(const struct view *v, const char *id)
{
	const struct view_node *n = map_index_find(&v->by_id, pk_bytes_str(id));
	struct pk_bytes name = map_id_name(id);

	if (n != NULL || name.len != SHORT_ID_BYTES || strcmp(id + name.len, ";<container>") != 0)
		return n;
	n = v->nodes;
	while (n != NULL && (n->node == NULL || n->node->topology != TOPOLOGY_CONTAINER ||
			     strncmp(n->id, id, SHORT_ID_BYTES) != 0))
		n = n->next;
	return n;
}

static bool has_member(const struct view_node *group, const struct map_node *n)
{
	for (const struct view_member *m = group->members; m != NULL; m = m->next) {
		if (m->node == n)
			return true;
	}
	return false;
}

bool view_contains(const struct view *v, const struct view_node *outer, const struct map_node *n)
{
	if (outer->node != NULL) {
		struct ancestors a = describe_ancestors(v->graph, n, 1u << outer->node->topology);

		for (size_t i = 0; i < a.count; i++) {
			if (a.all[i] == outer->node)
				return true;
		}
		return false;
	}
	if (outer->is_pseudo || strcmp(outer->kind, "process") == 0)
		return has_member(outer, n);
	const struct map_node *member = describe_ancestor(v->graph, n, v->query->kind->members);

	return member != NULL && pk_bytes_eq(place_group_name(v, member), outer->label);
}

enum node_state view_node_state(const struct view_node *n)
{
	size_t counts[STATE_UNKNOWN + 1] = { 0 };

	if (n->silent_since_ms != 0)
		return STATE_UNKNOWN;
	if (n->node != NULL)
		return describe_state(n->node);
	for (const struct view_member *m = n->members; m != NULL; m = m->next)
		counts[describe_state(m->node)]++;
	if (counts[STATE_BAD] + counts[STATE_WARN] > 0)
		return counts[STATE_BAD] == n->member_count ? STATE_BAD : STATE_WARN;
	if (counts[STATE_MOVE] > 0)
		return STATE_MOVE;
	return n->member_count > 0 && counts[STATE_OFF] == n->member_count ? STATE_OFF : STATE_OK;
}

static void add_figure(double *sum, double figure)
{
	if (figure >= 0)
		*sum = (*sum > 0 ? *sum : 0) + figure;
}

struct node_figures view_node_figures(const struct view_node *n)
{
	struct node_figures sum = { -1, -1, -1, -1 };

	if (n->node != NULL && n->members == NULL)
		return describe_figures(n->node);
	for (const struct view_member *m = n->members; m != NULL; m = m->next) {
		struct node_figures f = describe_figures(m->node);

		add_figure(&sum.cpu, f.cpu);
		add_figure(&sum.memory, f.memory);
		add_figure(&sum.memory_max, f.memory_max);
		add_figure(&sum.net, f.net);
	}
	return sum;
}

static void add_count(struct pk_buf *out, size_t count, enum topology topology)
{
	const struct topology_info *t = &topology_infos[topology];

	pk_buf_printf(out, "%zu %s", count, count == 1 ? t->singular : t->plural);
}

void view_node_minor(const struct view_node *n, struct pk_buf *out)
{
	enum topology t = n->node != NULL ? n->node->topology : TOPOLOGY_NONE;

	if (is_the_internet(n)) {
		pk_buf_add_str(out,
			       n->id[0] == 'i' ? "Inbound connections" : "Outbound connections");
	} else if (n->is_pseudo || t == TOPOLOGY_CONTAINER || t == TOPOLOGY_PROCESS) {
		if (n->host_id != NULL)
			pk_buf_add_bytes(out, map_id_name(n->host_id));
		if (t == TOPOLOGY_PROCESS && map_node_get(n->node, "pid") != NULL)
			pk_buf_printf(out, " (%s)", map_node_get(n->node, "pid"));
	} else if (t >= TOPOLOGY_SERVICE && t <= TOPOLOGY_JOB) {
		if (t != TOPOLOGY_SERVICE)
			pk_buf_printf(out, "%s of ", topology_infos[t].member);
		add_count(out, n->pod_count, TOPOLOGY_POD);
	} else if (t != TOPOLOGY_HOST) {
		add_count(out, n->member_count,
			  n->members != NULL ? n->members->node->topology : TOPOLOGY_CONTAINER);
	}
}

struct pk_bytes view_node_service(const struct view *v, const struct view_node *n)
{
	if (graph_count(v->graph, TOPOLOGY_SERVICE) + graph_count(v->graph, TOPOLOGY_APP) == 0)
		return PK_BYTES_NONE;
	struct ancestors a = describe_ancestors(v->graph, n->node,
						1u << TOPOLOGY_SERVICE | 1u << TOPOLOGY_APP);

	return a.count > 0 ? describe_label(a.all[0]) : PK_BYTES_NONE;
}
