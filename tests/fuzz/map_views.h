/*
 * tests/fuzz/map_views.h - writes a graph in every form, for the fuzzers of the map. Each result must be JSON.
 */
#ifndef PK_TESTS_FUZZ_MAP_VIEWS_H
#define PK_TESTS_FUZZ_MAP_VIEWS_H

#include <jansson.h>

#include "view/exposition.h"
#include "view/feed.h"
#include "view/summary.h"

#define DETAILED_NODES_MAX 4

static inline void check_json(struct pk_buf *text)
{
	json_auto_t *tree = json_loadb((const char *)text->data, text->len, JSON_DECODE_INT_AS_REAL,
				       NULL);

	PK_ASSERT(tree != NULL);
	pk_buf_release(text);
}

static inline void write_view(const struct graph *g, const struct view_query *q)
{
	struct view *v = view_build(g, q, NULL);
	struct pk_buf text = PK_BUF_INIT;
	struct pk_json j = { .out = &text };
	struct feed *f = view_feed_new();

	pk_json_array(&j, NULL);
	if (v != NULL) {
		summary_write_view(v, &j);
		pk_json_object(&j, NULL);
		feed_write_map(f, v, true, &j);
		pk_json_end(&j);
	}
	for (const struct view_node *n = v != NULL ? v->nodes : NULL;
	     n != NULL && n->number < DETAILED_NODES_MAX; n = n->next) {
		pk_json_object(&j, NULL);
		summary_write_members(v, n, true, &j);
		details_write_members(v, n, &j);
		pk_json_end(&j);
	}
	pk_json_end(&j);
	check_json(&text);
	view_feed_free(f);
	view_free(v);
}

static inline void write_all_views(const struct graph *g)
{
	struct view_query q = { .splits_addresses = true, .is_compact = true, .is_for_page = true };
	struct pk_buf text = PK_BUF_INIT;

	graph_check(g);
	for (q.kind = view_kinds; q.kind < view_kinds + VIEW_KINDS; q.kind++)
		write_view(g, &q);
	export_write(g, &q, &(struct pk_json){ .out = &text });
	check_json(&text);
	exposition_write(g, &text);
	pk_buf_release(&text);
}

#endif
