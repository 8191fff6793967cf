/*
 * report/node.h - one thing on the map: a host, a container, a process, a pod. Pure.
 *
 *     struct map_node *n = report_node(report, TOPOLOGY_CONTAINER, "4f2a...;<container>");
 *
 *     map_node_set(n, "docker_container_name", "web");
 *     map_node_add_parent(n, TOPOLOGY_HOST, "host-a;<host>");
 *     map_node_set_metric(n, "docker_memory_usage", used, limit);
 *
 * Nodes are generic, as in Weave Scope: a template (report/template.h) says how a key is shown, and a
 * table is made of the keys with one prefix. A setter copies its arguments, and marks the node as changed
 * only if the value differs. Text may be any bytes. README.md lists the keys that the views understand.
 */
#ifndef PK_REPORT_NODE_H
#define PK_REPORT_NODE_H

#include "base/bytes.h"

#define MAP_ID_BYTES_MAX     1024  /* of a node's id */
#define MAP_KEY_BYTES_MAX    512   /* a longer key is cut */
#define MAP_VALUE_BYTES_MAX  16384 /* a longer value is cut */
#define MAP_NODE_FACTS_MAX   2048  /* in one list; further ones set `is_cut` */
#define MAP_NODE_METRICS_MAX 128   /* the same */
#define MAP_SAMPLES_MAX      24
#define MAP_SAMPLE_STEP_MS   15000 /* old samples are thinned to one in this time */

enum topology {
	TOPOLOGY_NONE,
#define TOPOLOGY(name, number, ...) TOPOLOGY_##name = (number),
#include "report/topologies.tbl"
	TOPOLOGIES
};

struct topology_info {
	const char *name, *member, *shape, *singular, *plural;
	const char *view; /* the view that shows such nodes, or NULL */
};

extern const struct topology_info topology_infos[TOPOLOGIES];

enum topology topology_named(const char *name); /* TOPOLOGY_NONE for an unknown name */
/* Returns the owned id "NAME;<topology>". A process's id is "HOST;PID" instead. */
char *map_id(enum topology topology, const char *name);
/* Returns the NAME of such an id, or the whole of any other id. */
struct pk_bytes map_id_name(const char *id);

enum fact_list {
	FACTS_LATEST,    /* one value for each key */
	FACTS_SETS,      /* any number of values for each key */
	FACTS_PARENTS,   /* the key is the name of a topology, the value an id */
	FACTS_CONTROLS,  /* the key is a control's id, the value the id of the probe that runs it */
	FACTS_ADJACENCY, /* the key is the id of a node that this node calls */
	FACT_LISTS
};

struct fact {
	int64_t at_ms;   /* when it was true by its reporter's clock; the newer value wins */
	int64_t seen_ms; /* when Weave Scope's probe last reported it, by the app's clock */
	const char *value;
	char key[];
};

struct facts { /* sorted by key, then by value */
	struct fact **all;
	uint32_t count;
};

struct map_sample {
	int64_t at_ms;
	double value;
};

struct map_metric {
	double value;
	double max;                 /* the limit or capacity; 0: there is none */
	struct map_sample *samples; /* oldest first; a probe keeps none */
	uint32_t sample_count;
	bool has_changed;
	char name[];
};

struct map_node { /* owns its members; change them only through the functions */
	char *id;
	enum topology topology;
	struct facts lists[FACT_LISTS];
	struct map_metric **metrics;
	uint32_t metric_count;
	int64_t started_ms; /* since 1970, or 0. The app derives the uptime from it */
	bool annotates;     /* it only adds to a node that another source reports */
	bool is_cut;        /* a limit has kept facts or metrics out */
	bool facts_changed, metrics_changed;
};

void map_node_init(struct map_node *n, enum topology topology, const char *id);
void map_node_release(struct map_node *n);

/* Sets a latest value. NULL removes the key. */
void map_node_set(struct map_node *n, const char *key, const char *value);
void map_node_printf(struct map_node *n, const char *key, const char *fmt, ...) PK_PRINTF(3, 4);
/* Sets a row of the table with that prefix: ("docker_label_", "team", "shop"). */
void map_node_set_row(struct map_node *n, const char *prefix, const char *name, const char *value);
/* Adds one value to a set, which is shown joined by commas. */
void map_node_add(struct map_node *n, const char *key, const char *value);
void map_node_add_parent(struct map_node *n, enum topology topology, const char *id);
/* Offers a control. The app fills in the probe. */
void map_node_add_control(struct map_node *n, const char *control);
void map_node_set_started(struct map_node *n, int64_t started_ms);
/* Ignores a value that is not finite. */
void map_node_set_metric(struct map_node *n, const char *name, double value, double max);
void map_node_remove_metric(struct map_node *n, const char *name);
/* Removes the facts of a list whose keys begin with `prefix`; "" removes all. */
void map_node_clear(struct map_node *n, enum fact_list list, const char *prefix);
/*
 * Makes the facts and the start of `n` equal to those of `from`, and keeps its metrics. To describe a thing
 * anew without sending what is unchanged, fill a fresh node and copy it. Returns whether anything differed.
 */
bool map_node_copy_facts(struct map_node *n, const struct map_node *from);

/* Readers accept NULL for the node. Results are borrowed until the node changes, and NULL if absent. */
const char *map_node_get(const struct map_node *n, const char *key);
const char *map_node_parent(const struct map_node *n, enum topology topology); /* the first */
const struct map_metric *map_node_metric(const struct map_node *n, const char *name);
/* Return the part of a list that has this key, or whose keys have this prefix. */
struct facts map_node_facts(const struct map_node *n, enum fact_list list, const char *key);
struct facts map_node_prefixed(const struct map_node *n, enum fact_list list, const char *prefix);
/* Returns an estimate of the node's memory, with all the samples that it may come to have. */
size_t map_node_bytes(const struct map_node *n);

/* ---- for decoders and the graph ---- */

/* Appends the text with U+FFFD in place of bytes that are not UTF-8 and, with `no_nul`, of NULs. */
void map_text_add(struct pk_buf *out, struct pk_bytes in, bool no_nul);
/* Adds a fact, or replaces the value of its key where a list has only one. Returns the fact, or NULL at the limit. */
struct fact *map_node_put(struct map_node *n, enum fact_list list, const char *key,
			  const char *value);
/* Returns whether the list has such a fact, and sets *at to its place or to where it belongs. */
bool facts_find(const struct facts *f, enum fact_list list, const char *key, const char *value,
		uint32_t *at);
void map_node_remove_at(struct map_node *n, enum fact_list list, uint32_t at);
/* Returns the metric, which is new if there was none, or NULL at the limit. */
struct map_metric *map_node_ensure_metric(struct map_node *n, const char *name);
/* Sets the value, and appends a sample. A sample that is older than the last one is ignored. */
void map_metric_record(struct map_metric *m, int64_t at_ms, double value);

#endif
