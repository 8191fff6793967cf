/*
 * graph/graph_impl.h - the parts of a graph, for the files of this module.
 *
 *     probe ─► source ─► piece ◄─ entry        a piece is what one source says about one id
 */
#ifndef PK_GRAPH_GRAPH_IMPL_H
#define PK_GRAPH_GRAPH_IMPL_H

#include <uthash.h>

#include "graph/graph.h"

struct piece {
	struct map_node node;
	struct source *source;
	struct entry *entry;
	struct piece *next; /* of the same entry */
	int64_t seen_ms;
	uint64_t round; /* of its source, when it was last stored */
	size_t bytes;
	UT_hash_handle hh; /* in its source, by id */
};

struct entry {
	/* It borrows its facts and metrics from the pieces. It is first, so that its address is the entry's. */
	struct map_node merged;
	struct graph_node_state state;
	struct piece *pieces;
	bool owns_lists; /* the arrays of `merged` are its own, and not those of the only piece */
	bool is_shown;   /* it has a piece that does not only annotate */
	struct entry *prev, *next; /* the shown entries of its topology */
	UT_hash_handle hh;
	char id[];
};

struct source {
	char *name;          /* of a module; for a probe "" or the id of a plugin */
	struct probe *probe; /* NULL for a module of the app */
	struct piece *pieces;
	int64_t silent_since_ms;
	uint64_t round;
	struct source *next; /* of its probe, or among the modules' */
};

struct probe {
	struct graph_probe about; /* first; it owns its texts */
	struct source *sources;
	char *machine; /* see graph/owners.h; may be NULL */
	size_t bytes;  /* of its pieces */
	UT_hash_handle hh;
};

struct graph {
	struct graph_limits limits;
	int64_t now_ms;
	struct entry *entries, *shown[TOPOLOGIES];
	size_t counts[TOPOLOGIES];
	struct probe *probes;
	struct source *modules;
	struct link_set *link_sets;
	struct templates templates;
	struct graph_totals totals;
	bool endpoints_changed;
};

/* graph.c */
struct source *source_ensure(struct source **list, struct probe *probe, const char *name);
void source_free(struct graph *g, struct source **list, struct source *s);
void source_set_silent(struct graph *g, struct source *s, int64_t since_ms);
/* Removes the pieces that were not stored since the source's `round` grew. */
void source_drop_old_round(struct graph *g, struct source *s);
const char *source_label(const struct source *s); /* the probe's id, or the module's name */
struct piece *piece_find(const struct source *s, const char *id);
/* Returns the source's piece for that node, which is empty if it is new; NULL at a limit. Call piece_changed next. */
struct piece *piece_ensure(struct graph *g, struct source *s, const struct map_node *n);
/* Sets the facts and metrics of the source's piece. Returns NULL at a limit. */
struct piece *piece_store(struct graph *g, struct source *s, const struct map_node *n);
void piece_record(struct graph *g, struct piece *p, const char *metric, double value, double max);
void piece_changed(struct graph *g, struct piece *p); /* its facts, or the list of its metrics */
void piece_remove(struct graph *g, struct piece *p);
bool graph_has_room(struct graph *g, const struct probe *from,
		    size_t bytes);             /* counts a refusal if not */
uint64_t graph_shape_changed(struct graph *g); /* returns the new revision */

/* merge.c */
void entry_merge(struct entry *e);
void entry_release_merged(struct entry *e);

/* probes.c */
/* Returns the probe, which is new if there was none; NULL at the limit. */
struct probe *probe_ensure(struct graph *g, const char *id);
/* Notes a report, after its nodes are stored. */
void probe_heard(struct graph *g, struct probe *p);
void probe_set_text(const char **field, const char *text);
void probe_set_plugins(struct probe *p, Wire__Plugin *const *plugins, size_t count);
void probe_free(struct graph *g, struct probe *p);

/* link_sets.c */
void link_sets_free(struct graph *g);

/* endpoints.c: replaces the links that come from the Endpoint nodes of Weave Scope's probes. */
void endpoints_join(struct graph *g);

#endif
