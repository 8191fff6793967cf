#include "api/stamp.h"
#include "base/mem.h"
#include "graph/graph_impl.h"

void entry_release_merged(struct entry *e)
{
	for (enum fact_list list = 0; e->owns_lists && list < FACT_LISTS; list++)
		free(e->merged.lists[list].all);
	if (e->owns_lists)
		free(e->merged.metrics);
	e->owns_lists = false;
	e->merged = (struct map_node){ .id = e->id, .topology = e->merged.topology };
}

static bool is_live(const struct piece *p)
{
	return p->source->silent_since_ms == 0;
}

/* Returns how well the piece can speak for the node: a live probe itself does it best. */
static int standing(const struct piece *p)
{
	return 4 * !p->node.annotates + 2 * is_live(p) + (*p->source->name == '\0');
}

/* Adds the facts of one piece. With `may_replace`, a newer latest value takes the place of an older one. */
static void merge_list(struct facts *into, enum fact_list list, const struct facts *from,
		       bool may_replace)
{
	if (from->count > 0)
		into->all = pk_realloc(into->all, (into->count + from->count) * sizeof(*into->all));
	for (uint32_t i = 0, at; i < from->count; i++) {
		struct fact *f = from->all[i];

		if (!facts_find(into, list, f->key, f->value, &at)) {
			memmove(into->all + at + 1, into->all + at,
				(into->count++ - at) * sizeof(*into->all));
			into->all[at] = f;
		} else if (may_replace && f->at_ms > into->all[at]->at_ms) {
			into->all[at] = f;
		}
	}
}

static void merge_piece(struct map_node *into, const struct piece *p, bool may_replace)
{
	for (enum fact_list list = 0; list < FACT_LISTS; list++)
		merge_list(&into->lists[list], list, &p->node.lists[list], may_replace);
	for (uint32_t i = 0; i < p->node.metric_count; i++) {
		if (map_node_metric(into, p->node.metrics[i]->name) != NULL)
			continue;
		into->metrics = pk_realloc(into->metrics,
					   (into->metric_count + 1) * sizeof(*into->metrics));
		into->metrics[into->metric_count++] = p->node.metrics[i];
	}
	if (into->started_ms == 0)
		into->started_ms = p->node.started_ms;
	into->is_cut |= p->node.is_cut;
}

/* A probe itself marks the containers of an Engine that is away. */
static int64_t silent_since_ms(const struct piece *p)
{
	const char *marked = map_node_get(&p->node, "silent_since");
	int64_t marked_ms = marked != NULL ? stamp_parse(marked) : 0;

	return marked_ms > 0 ? marked_ms : p->source->silent_since_ms;
}

void entry_merge(struct entry *e)
{
	const struct piece *best = e->pieces;

	for (const struct piece *p = best->next; p != NULL; p = p->next) {
		if (standing(p) > standing(best))
			best = p;
	}
	e->state.source = source_label(best->source);
	e->state.silent_since_ms = silent_since_ms(best);
	if (e->pieces->next == NULL) {
		e->merged = best->node;
		return;
	}
	e->owns_lists = true;
	e->merged.annotates = best->node.annotates;
	merge_piece(&e->merged, best, false);
	for (const struct piece *p = e->pieces; p != NULL; p = p->next) {
		if (p != best && is_live(p))
			merge_piece(&e->merged, p, true);
	}
	for (const struct piece *p = e->pieces; p != NULL; p = p->next) {
		if (p != best && !is_live(p))
			merge_piece(&e->merged, p, false);
	}
}
