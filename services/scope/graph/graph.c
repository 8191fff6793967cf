#include <math.h>
#include <utlist.h>

#include "base/mem.h"
#include "graph/graph_impl.h"

#define SILENT_MS 15000
#define FORGET_MS (24 * 3600 * 1000)
#define BYTES_MAX ((size_t)1 << 30)
#define PROBE_SHARES                                                                               \
	64 /* in a graph that is half full, a machine's probe grows only to this part of it */

struct graph *graph_new(const struct graph_limits *limits, int64_t now_ms)
{
	struct graph *g = pk_alloc(sizeof(*g));
	struct graph_limits given = limits != NULL ? *limits : (struct graph_limits){ 0 };

	g->limits = (struct graph_limits){
		.silent_ms = given.silent_ms > 0 ? given.silent_ms : SILENT_MS,
		.forget_ms = given.forget_ms > 0 ? given.forget_ms : FORGET_MS,
		.bytes_max = given.bytes_max > 0 ? given.bytes_max : BYTES_MAX,
	};
	g->now_ms = now_ms;
	templates_add_built_in(&g->templates);
	return g;
}

void graph_free(struct graph *g)
{
	if (g == NULL)
		return;
	while (g->probes != NULL)
		probe_free(g, g->probes);
	while (g->modules != NULL)
		source_free(g, &g->modules, g->modules);
	link_sets_free(g);
	PK_ASSERT(g->entries == NULL && g->totals.bytes == 0);
	templates_release(&g->templates);
	free(g);
}

void graph_advance(struct graph *g, int64_t now_ms)
{
	PK_ASSERT(now_ms >= g->now_ms);
	g->now_ms = now_ms;
}

int64_t graph_now_ms(const struct graph *g)
{
	return g->now_ms;
}

uint64_t graph_shape_changed(struct graph *g)
{
	return g->totals.shape_revision = ++g->totals.revision;
}

/* `from` is NULL for a module of the app. */
static bool fits(const struct graph *g, const struct probe *from, size_t bytes)
{
	bool is_large = from != NULL && from->machine != NULL &&
			from->bytes + bytes > g->limits.bytes_max / PROBE_SHARES;

	return g->totals.bytes + bytes <= g->limits.bytes_max / (is_large ? 2 : 1);
}

bool graph_has_room(struct graph *g, const struct probe *from, size_t bytes)
{
	bool has_room = fits(g, from, bytes);

	g->totals.refused += !has_room;
	return has_room;
}

/* ---- entries --------------------------------------------------------------------------------- */

static struct entry *entry_find(const struct graph *g, const char *id)
{
	struct entry *e;

	HASH_FIND_STR(g->entries, id, e);
	return e;
}

static void entry_show(struct graph *g, struct entry *e, bool is_shown)
{
	enum topology t = e->merged.topology;

	if (is_shown && !e->is_shown) {
		DL_APPEND(g->shown[t], e);
		g->counts[t]++;
	} else if (!is_shown && e->is_shown) {
		DL_DELETE(g->shown[t], e);
		g->counts[t]--;
	}
	e->is_shown = is_shown;
}

/* Merges the entry's pieces anew, or frees the entry if it has none. */
static void entry_refresh(struct graph *g, struct entry *e)
{
	e->state.facts_revision = graph_shape_changed(g);
	g->endpoints_changed |= g->counts[TOPOLOGY_ENDPOINT] > 0 ||
				e->merged.topology == TOPOLOGY_ENDPOINT;
	entry_release_merged(e);
	if (e->pieces != NULL) {
		entry_merge(e);
		entry_show(g, e, !e->merged.annotates);
		return;
	}
	entry_show(g, e, false);
	HASH_DEL(g->entries, e);
	free(e);
}

/* ---- pieces ---------------------------------------------------------------------------------- */

struct piece *piece_find(const struct source *s, const char *id)
{
	struct piece *p;

	HASH_FIND_STR(s->pieces, id, p);
	return p;
}

static size_t piece_bytes(const struct map_node *n)
{
	return sizeof(struct piece) + sizeof(struct entry) + strlen(n->id) + map_node_bytes(n);
}

struct piece *piece_ensure(struct graph *g, struct source *s, const struct map_node *n)
{
	struct piece *p = piece_find(s, n->id);
	struct entry *e = p != NULL ? p->entry : entry_find(g, n->id);
	size_t len = strlen(n->id), bytes = piece_bytes(n), held = p != NULL ? p->bytes : 0;

	if (p != NULL) {
		p->round = s->round;
		p->seen_ms = g->now_ms;
	}
	if (len == 0 || len > MAP_ID_BYTES_MAX ||
	    (e != NULL && e->merged.topology != n->topology)) {
		g->totals.refused++;
		return NULL;
	}
	if (bytes > held && !graph_has_room(g, s->probe, bytes - held))
		return NULL;
	if (p != NULL)
		return p;
	if (e == NULL) {
		e = pk_alloc(sizeof(*e) + len + 1);
		e->merged.id = memcpy(e->id, n->id, len);
		e->merged.topology = n->topology;
		HASH_ADD_KEYPTR(hh, g->entries, e->id, len, e);
	}
	p = pk_alloc(sizeof(*p));
	*p = (struct piece){ .source = s, .entry = e, .round = s->round, .seen_ms = g->now_ms };
	map_node_init(&p->node, n->topology, n->id);
	HASH_ADD_KEYPTR(hh, s->pieces, p->node.id, len, p);
	LL_APPEND(e->pieces, p);
	return p;
}

static void piece_set_bytes(struct graph *g, struct piece *p, size_t bytes)
{
	struct probe *from = p->source->probe;

	if (from != NULL)
		from->bytes = from->bytes - p->bytes + bytes;
	g->totals.bytes = g->totals.bytes - p->bytes + bytes;
	p->bytes = bytes;
}

void piece_changed(struct graph *g, struct piece *p)
{
	piece_set_bytes(g, p, piece_bytes(&p->node));
	p->node.facts_changed = false;
	entry_refresh(g, p->entry);
}

void piece_remove(struct graph *g, struct piece *p)
{
	LL_DELETE(p->entry->pieces, p);
	HASH_DEL(p->source->pieces, p);
	entry_refresh(g, p->entry);
	piece_set_bytes(g, p, 0);
	map_node_release(&p->node);
	free(p);
}

/* Returns whether the metric is new. The caller must then call piece_changed. */
static bool record(struct graph *g, struct piece *p, const char *name, double value, double max)
{
	uint32_t count = p->node.metric_count;
	struct map_metric *m = map_node_ensure_metric(&p->node, name);

	if (m == NULL)
		return false;
	if (m->value != value || m->max != max)
		p->entry->state.figures_revision = ++g->totals.revision;
	m->max = max;
	map_metric_record(m, g->now_ms, value);
	return p->node.metric_count != count;
}

void piece_record(struct graph *g, struct piece *p, const char *metric, double value, double max)
{
	bool is_allowed = fits(g, p->source->probe, 1) || map_node_metric(&p->node, metric) != NULL;

	if (is_allowed && isfinite(value) && isfinite(max) && record(g, p, metric, value, max))
		piece_changed(g, p);
}

/* Copies the facts, and names the source in the controls that name no probe. */
static void copy_facts(struct piece *p, const struct map_node *n)
{
	const struct facts *controls = &n->lists[FACTS_CONTROLS];
	struct map_node named = { 0 }, whole = *n;

	for (uint32_t i = 0; i < controls->count; i++) {
		const struct fact *f = controls->all[i];
		bool keeps_value = *f->value != '\0' && p->source->probe == NULL;

		map_node_put(&named, FACTS_CONTROLS, f->key,
			     keeps_value ? f->value : source_label(p->source));
	}
	whole.lists[FACTS_CONTROLS] = named.lists[FACTS_CONTROLS];
	map_node_copy_facts(&p->node, &whole);
	map_node_release(&named);
}

struct piece *piece_store(struct graph *g, struct source *s, const struct map_node *n)
{
	struct piece *p = piece_ensure(g, s, n);

	if (p == NULL)
		return NULL;
	copy_facts(p, n);
	for (uint32_t i = 0; p->node.facts_changed && i < p->node.lists[FACTS_LATEST].count; i++)
		p->node.lists[FACTS_LATEST].all[i]->at_ms = g->now_ms;
	for (uint32_t i = p->node.metric_count; i-- > 0;) {
		if (map_node_metric(n, p->node.metrics[i]->name) == NULL)
			map_node_remove_metric(&p->node, p->node.metrics[i]->name);
	}
	for (uint32_t i = 0; i < n->metric_count; i++) {
		const struct map_metric *m = n->metrics[i];

		if (record(g, p, m->name, m->value, m->max))
			p->node.facts_changed = true;
	}
	if (p->node.facts_changed)
		piece_changed(g, p);
	return p;
}

/* ---- sources --------------------------------------------------------------------------------- */

struct source *source_ensure(struct source **list, struct probe *probe, const char *name)
{
	while (*list != NULL && strcmp((*list)->name, name) != 0)
		list = &(*list)->next;
	if (*list == NULL) {
		*list = pk_alloc(sizeof(**list));
		**list = (struct source){ .name = pk_strdup(name), .probe = probe };
	}
	return *list;
}

const char *source_label(const struct source *s)
{
	return s->probe != NULL ? s->probe->about.id : s->name;
}

void source_drop_old_round(struct graph *g, struct source *s)
{
	for (struct piece *p = s->pieces, *next; p != NULL; p = next) {
		next = p->hh.next;
		if (p->round != s->round)
			piece_remove(g, p);
	}
}

void source_free(struct graph *g, struct source **list, struct source *s)
{
	s->round++;
	source_drop_old_round(g, s);
	LL_DELETE(*list, s);
	free(s->name);
	free(s);
}

void source_set_silent(struct graph *g, struct source *s, int64_t since_ms)
{
	if (s->silent_since_ms == since_ms)
		return;
	s->silent_since_ms = since_ms;
	for (struct piece *p = s->pieces; p != NULL; p = p->hh.next)
		entry_refresh(g, p->entry);
}

void graph_put(struct graph *g, const char *source, const struct map_node *n)
{
	piece_store(g, source_ensure(&g->modules, NULL, source), n);
}

void graph_remove(struct graph *g, const char *source, const char *id)
{
	struct piece *p = piece_find(source_ensure(&g->modules, NULL, source), id);

	if (p != NULL)
		piece_remove(g, p);
}

void graph_replace(struct graph *g, const char *source, const struct report *r)
{
	struct source *s = source_ensure(&g->modules, NULL, source);

	s->round++;
	for (const struct map_node *n = NULL; (n = report_next(r, n)) != NULL;)
		piece_store(g, s, n);
	source_drop_old_round(g, s);
	for (size_t i = 0; i < report_templates(r)->count; i++)
		graph_put_template(g, report_templates(r)->all[i]);
}

void graph_set_silent(struct graph *g, const char *source, int64_t since_ms)
{
	source_set_silent(g, source_ensure(&g->modules, NULL, source), since_ms);
}

void graph_put_template(struct graph *g, const Wire__Template *t)
{
	if (templates_put(&g->templates, t))
		graph_shape_changed(g);
}

/* ---- reading --------------------------------------------------------------------------------- */

const struct map_node *graph_find(const struct graph *g, const char *id)
{
	const struct entry *e = id != NULL ? entry_find(g, id) : NULL;

	return e != NULL && e->is_shown ? &e->merged : NULL;
}

const struct map_node *graph_next(const struct graph *g, enum topology topology,
				  const struct map_node *n)
{
	const struct entry *e = n != NULL ? ((const struct entry *)n)->next : g->shown[topology];

	return e != NULL ? &e->merged : NULL;
}

size_t graph_count(const struct graph *g, enum topology topology)
{
	return g->counts[topology];
}

const struct templates *graph_templates(const struct graph *g)
{
	return &g->templates;
}

const struct graph_node_state *graph_node_state(const struct map_node *n)
{
	return &((const struct entry *)n)->state;
}

const struct graph_totals *graph_totals(const struct graph *g)
{
	return &g->totals;
}

static void check_order(const struct facts *f)
{
	for (uint32_t i = 1; i < f->count; i++) {
		int order = strcmp(f->all[i - 1]->key, f->all[i]->key);

		PK_ASSERT(order < 0 ||
			  (order == 0 && strcmp(f->all[i - 1]->value, f->all[i]->value) < 0));
	}
}

void graph_check(const struct graph *g)
{
	size_t counts[TOPOLOGIES] = { 0 }, bytes = 0;

	for (const struct entry *e = g->entries; e != NULL; e = e->hh.next) {
		bool is_reported = false, is_live = false;

		PK_ASSERT(e->pieces != NULL);
		for (const struct piece *p = e->pieces; p != NULL; p = p->next) {
			PK_ASSERT(p->entry == e && piece_find(p->source, e->id) == p);
			PK_ASSERT(p->node.topology == e->merged.topology);
			is_reported |= !p->node.annotates;
			is_live |= !p->node.annotates && p->source->silent_since_ms == 0;
			bytes += p->bytes;
		}
		PK_ASSERT(e->is_shown == is_reported);
		PK_ASSERT(!is_reported || is_live || e->state.silent_since_ms != 0);
		for (enum fact_list list = 0; list < FACT_LISTS; list++)
			check_order(&e->merged.lists[list]);
		counts[e->merged.topology] += e->is_shown;
	}
	PK_ASSERT(memcmp(counts, g->counts, sizeof(counts)) == 0 && bytes <= g->totals.bytes);
}
