/*
 * view/describe.h - what a node of the graph is called, where it belongs, and how it is doing. Pure.
 *
 * Results are borrowed from the graph, and NULL if there is none, unless a comment says otherwise.
 */
#ifndef PK_VIEW_DESCRIBE_H
#define PK_VIEW_DESCRIBE_H

#include "graph/graph.h"

#define SHORT_ID_BYTES 12 /* of a container, as Docker prints it */
#define ANCESTORS_MAX  16 /* of one node, in the topologies that are asked for */

enum node_state { STATE_OK, STATE_OFF, STATE_MOVE, STATE_WARN, STATE_BAD, STATE_UNKNOWN };

const char *node_state_name(enum node_state state);

struct pk_bytes describe_label(const struct map_node *n); /* never NULL */
const char *describe_host_id(const struct map_node *n);
const char *describe_image(const struct graph *g, const struct map_node *n); /* without its tag */
const char *describe_namespace(const struct map_node *n);                    /* n may be NULL */
const char *describe_status(const struct map_node *n);    /* in its source's own word: "running" */
enum node_state describe_state(const struct map_node *n); /* without regard to silence */
bool describe_is_running(const struct map_node *container);
bool describe_is_system(const struct graph *g, const struct map_node *container);

/*
 * Returns the value that is shown for a key: a latest value, a set joined by commas, a value of the
 * container's image, or an uptime. It may be written to `scratch`.
 */
const char *describe_value(const struct graph *g, const struct map_node *n, const char *key,
			   struct pk_buf *scratch);

struct node_figures { /* a negative figure is not known */
	double cpu, memory, memory_max, net;
};

struct node_figures describe_figures(const struct map_node *n);

struct ancestors {
	const struct map_node *all[ANCESTORS_MAX];
	size_t count;
};

/* Returns the node itself if it has one of the topologies (1 << topology), and else the nearest nodes above it
 * that do: a process lies in a container, that in a pod or task, and those in services and controllers. */
struct ancestors describe_ancestors(const struct graph *g, const struct map_node *n,
				    unsigned topologies);
const struct map_node *describe_ancestor(const struct graph *g, const struct map_node *n,
					 enum topology topology); /* the first of them */

#endif
