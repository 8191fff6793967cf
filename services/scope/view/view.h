/*
 * view/view.h - one way to look at a graph: the nodes of a view, and the edges between them. Pure.
 *
 * A view borrows its graph and its query, and is valid until the graph changes. Building one takes time in
 * proportion to its nodes and to the graph's links.
 */
#ifndef PK_VIEW_VIEW_H
#define PK_VIEW_VIEW_H

#include "base/arena.h"
#include "graph/index.h"
#include "view/describe.h"
#include "view/internet.h"
#include "view/query.h"

struct view_member {
	const struct map_node *node;
	struct view_member *next;
};

struct view_node {
	const char *id;
	struct pk_bytes label;
	const char *kind; /* the name of a topology, "image", "internet", "address", ... */
	const struct map_node *node; /* NULL for a group or a pseudo node */
	const char *host_id;         /* or NULL */
	bool is_pseudo, is_group;
	bool has_ended;  /* a process that only its links still name; `node` is not the graph's */
	bool is_hidden;  /* by an option or the search */
	bool is_outside; /* the internet, or an address */

	struct view_member *members; /* the containers or processes in it that pass the options */
	size_t member_count, pod_count;
	int64_t silent_since_ms;
	uint64_t facts_revision, figures_revision; /* over it and its members */
	uint64_t failed;                           /* connects of its outgoing links */

	struct view_edge *out, *in;
	struct view_node *next; /* in the view */
	size_t number;          /* counts the view's nodes from 0 */
};

struct view_edge { /* the sum of all links between two nodes with one port and protocol */
	struct view_node *from, *to;
	const char *address; /* with splits_addresses, that of the internet's end; else NULL */
	/* Only the figures, port, protocol, failure and `via` are set. A port of 0 stands for a plugin's edge. */
	struct map_link sum;
	struct pk_bytes service; /* the label of the service behind a balancer or a VIP; or empty */
	struct view_edge *next_out, *next_in;

	double rtt_sums[2], rtt_weights[2]; /* the builder's own */
};

struct view {
	const struct graph *graph;
	const struct view_query *query;
	struct view_node *nodes; /* also the hidden ones */
	size_t node_count;
	size_t shown_count, unsearched_count; /* after and before the search */

	/* The builder's own. */
	struct view_node **tail;
	struct map_index by_id, edges, joined;
	struct known_networks networks;
	struct report *ended;
	struct row_texts *row_texts;
	struct pk_arena memory;
	struct pk_buf scratch;
};

/* Returns the owned view, or NULL with PK_ELIMIT if its search takes too much work. */
struct view *view_build(const struct graph *g, const struct view_query *q, struct pk_err *err);
void view_free(struct view *v); /* NULL is allowed */

/* Finds a node, also a hidden one. A container's id may be cut to SHORT_ID_BYTES. Returns NULL if there is none. */
const struct view_node *view_find(const struct view *v, const char *id);
/* Returns whether a node of the graph is the view's node, or lies in it. */
bool view_contains(const struct view *v, const struct view_node *outer, const struct map_node *n);

static inline bool view_edge_is_shown(const struct view_edge *e)
{
	return !e->from->is_hidden && !e->to->is_hidden;
}

enum node_state view_node_state(const struct view_node *n);
struct node_figures view_node_figures(
	const struct view_node *n); /* its own, or its members' sums */
/* Appends the line below the label: a host's name, or "7 processes". */
void view_node_minor(const struct view_node *n, struct pk_buf *out);
/* Returns the label of its service or app, or an empty text. */
struct pk_bytes view_node_service(const struct view *v, const struct view_node *n);

#endif
