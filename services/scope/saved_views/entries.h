/*
 * saved_views/entries.h - saved views and tags as entries of the collection. Pure.
 *
 *     views/NAME       {"name", "query", "by", "saved"}
 *     tags/NODE=KEY    {"node", "topology", "key", "value", "saved"}
 *
 * Each tag is an entry of its own, so two apps that tag one node at the same time do not overwrite each other.
 * Functions that plan a change add to `changes`, in the form that the collection writes. They fail with PK_EINVAL, PK_ENOENT
 * or PK_ELIMIT, and a sentence for the user.
 */
#ifndef PK_SAVED_VIEWS_ENTRIES_H
#define PK_SAVED_VIEWS_ENTRIES_H

#include "api/value.h"
#include "graph/graph.h"

#define VIEWS_MAX            500
#define VIEW_NAME_BYTES_MAX  100
#define VIEW_QUERY_BYTES_MAX 4096
#define TAGS_MAX             5000
#define TAG_KEY_BYTES_MAX    63
#define TAG_VALUE_BYTES_MAX  255
#define TAG_NODES_MAX        500 /* in one request */
#define TAGS_IN_REQUEST_MAX  16
#define TAG_TABLE            "paddock_tag_"

struct author {
	const char *name; /* NULL without logins */
	int64_t now_ms;
};

/* Returns the entry that will be saved, borrowed from `changes`; NULL after a failure. */
const json_t *views_plan_save(const json_t *entries, struct pk_bytes name, const json_t *body,
			      struct author author, json_t *changes, struct pk_err *err);
PK_CHECKED int views_plan_removal(const json_t *entries, struct pk_bytes name, json_t *changes,
				  struct pk_err *err);
json_t *views_list(const json_t *entries); /* returns an owned array, by name */

/*
 * Plans the body {"nodes", "set", "remove"}. If there is no room, it also removes the oldest tags of nodes that have left
 * the map. Returns the owned results, one for each node; NULL after a failure.
 */
json_t *tags_plan(const json_t *entries, const struct graph *g, const json_t *body,
		  struct author author, json_t *changes, struct pk_err *err);
json_t *tags_by_node(const json_t *entries); /* returns owned: node id -> key -> value */
/* Makes the tags in the graph equal to those of the entries. */
void tags_publish(const json_t *entries, struct graph *g);

#endif
