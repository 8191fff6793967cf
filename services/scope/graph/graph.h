/*
 * graph/graph.h - everything that the app knows at one moment: nodes from many sources, and links. Pure.
 *
 * A source is a probe, one of its plugins, or a module of the app. Several sources may report one id. Readers
 * then see one merged node: the newer of two latest values wins, and all other facts and metrics are united.
 * A change costs as much as the nodes that it touches.
 *
 * The graph reads no clock. graph_advance sets its time, and the times that probes report never decide whether
 * something is alive. Everything that a reader gets is borrowed until the graph next changes.
 */
#ifndef PK_GRAPH_GRAPH_H
#define PK_GRAPH_GRAPH_H

#include "base/err.h"
#include "graph/link.h"
#include "report/report.h"

#define GRAPH_PROBES_MAX 20000

struct graph_limits {      /* 0 stands for the default */
	int64_t silent_ms; /* a probe is silent after this time without a report; 15 s */
	int64_t forget_ms; /* its nodes are removed after this time; one day */
	size_t bytes_max;  /* of all nodes and links; 1 GiB */
};

struct graph;

struct graph *graph_new(const struct graph_limits *limits, int64_t now_ms); /* NULL: the defaults */
void graph_free(struct graph *g);                                           /* NULL is allowed */
/* Sets the time, in milliseconds since 1970, which must not go back. */
void graph_advance(struct graph *g, int64_t now_ms);
/* Marks the probes that have fallen silent, and forgets old ones. Call it about once a second. */
void graph_sweep(struct graph *g);
int64_t graph_now_ms(const struct graph *g);
void graph_check(const struct graph *g); /* asserts the invariants of README.md */

/* ---- the app's own sources: "mesos", "kubernetes", "tags". All arguments are copied. ---- */

/* Sets what the source says about one node. With `annotates`, the node is shown only while another source
 * reports it too. A control's value is the probe id that its route will have; "" becomes the source's name. */
void graph_put(struct graph *g, const char *source, const struct map_node *n);
void graph_remove(struct graph *g, const char *source, const char *id);
/* Makes the report's nodes the only ones of the source, and adds its templates. */
void graph_replace(struct graph *g, const char *source, const struct report *r);
/* Marks the source's own nodes with silent_since, because its server is away; 0 ends that. */
void graph_set_silent(struct graph *g, const char *source, int64_t since_ms);
void graph_put_template(struct graph *g, const Wire__Template *t);

/* Replaces one set of links, such as those of the clients on one host. The caller keeps them to the window,
 * and ends the set with a count of 0. Equal links are no change. */
void graph_set_links(struct graph *g, const char *set, const struct map_link *links, size_t count);

/* ---- probes ---- */

struct graph_probe {
	const char *id, *hostname, *version;
	const char *host_id; /* of its host's node; NULL until it has reported one */
	int64_t seen_ms;     /* when its last report came */
	bool is_silent;
	bool is_foreign;   /* it posts Weave Scope's reports */
	bool is_connected; /* by its WebSocket; never for a foreign probe */
	struct plugins plugins;
};

/* Begins a connection of Paddock's probe. PK_EINVAL: a bad id; PK_ELIMIT: too many probes. */
PK_CHECKED int graph_connect(struct graph *g, const Wire__Hello *hello, struct pk_err *err);
void graph_disconnect(struct graph *g, const char *probe_id);
/* Applies an update of a connected probe. A probe takes the place of earlier ones of its host that are gone or
 * silent. The graph no longer knows those, and they must connect anew. */
void graph_update(struct graph *g, const char *probe_id, const Wire__Update *update);
/* Merges a report in Weave Scope's format. `probe_id` may be NULL. PK_ELIMIT: a limit has kept some of it out. */
PK_CHECKED int graph_merge_report(struct graph *g, const char *probe_id, const struct report *r,
				  struct pk_err *err);

const struct graph_probe *graph_find_probe(const struct graph *g, const char *id); /* or NULL */
/* Returns the first probe for NULL, else the next one; NULL at the end. */
const struct graph_probe *graph_next_probe(const struct graph *g, const struct graph_probe *p);

/* ---- reading ---- */

const struct map_node *graph_find(const struct graph *g, const char *id); /* NULL is allowed */
/* Returns the first node of the topology for NULL, else the next one; NULL at the end. */
const struct map_node *graph_next(const struct graph *g, enum topology topology,
				  const struct map_node *n);
size_t graph_count(const struct graph *g, enum topology topology);
const struct templates *graph_templates(const struct graph *g);

struct graph_node_state {
	int64_t silent_since_ms; /* the last report of its source, once that is silent; else 0 */
	const char *source;      /* the id of the probe that reports it, or the source's name */
	uint64_t facts_revision,
		figures_revision; /* graph_revision at its last change of each kind */
};

/* `n` must come from graph_find or graph_next. */
const struct graph_node_state *graph_node_state(const struct map_node *n);

typedef void graph_link_f(void *arg, const struct map_link *link);
void graph_each_link(const struct graph *g, graph_link_f *each, void *arg);

struct graph_totals {
	uint64_t revision; /* grows with every change */
	uint64_t
		shape_revision; /* the last change of anything but metrics and the figures of links */
	size_t links, bytes;
	uint64_t refused; /* nodes and links that a limit has kept out */
};

const struct graph_totals *graph_totals(const struct graph *g);

/* ---- the past ---- */

/* Appends a Wire__Snapshot with the merged nodes, the present values of their metrics, and the links. */
void graph_save(const struct graph *g, struct pk_buf *out);
/* Returns an owned graph whose time is that of the snapshot, or NULL with PK_ECORRUPT. It may run on any thread. */
struct graph *graph_restore(struct pk_bytes snapshot, struct pk_err *err);

#endif
