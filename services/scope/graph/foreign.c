/*
 * Weave Scope's probes post reports that each count for 15 s, and of which only some are whole. So a
 * fact goes when a report comes and none of the last 15 s has had it. A silent probe's facts stay.
 */
#include "base/mem.h"
#include "graph/graph_impl.h"

#define REPORT_COUNTS_MS    15000
#define SAMPLE_TOLERANCE_MS 30000 /* samples that are further from now come from a wrong clock */
#define ENDPOINTS_AT_ONCE   2000  /* more are joined by graph_sweep, and not for every report */
#define ANONYMOUS           "anonymous"

/* Returns the report's host: its first Host node, or else the one that a node names; or NULL. */
static const char *host_of_report(const struct report *r)
{
	const char *named = NULL;

	for (const struct map_node *n = NULL; (n = report_next(r, n)) != NULL;) {
		if (n->topology == TOPOLOGY_HOST)
			return n->id;
		if (named == NULL)
			named = map_node_get(n, "host_node_id");
	}
	return named;
}

/* Returns whether the fact may replace the piece's value for its key. */
static bool is_current(const struct graph *g, const struct piece *p, const struct fact *f)
{
	struct facts known = map_node_facts(&p->node, FACTS_LATEST, f->key);

	return known.count == 0 || f->at_ms >= known.all[0]->at_ms ||
	       strcmp(f->value, known.all[0]->value) == 0 ||
	       g->now_ms - known.all[0]->seen_ms >= REPORT_COUNTS_MS;
}

static void merge_list(struct graph *g, struct piece *p, const struct map_node *n,
		       enum fact_list list)
{
	for (uint32_t i = 0; i < n->lists[list].count; i++) {
		const struct fact *theirs = n->lists[list].all[i];
		const char *value = list == FACTS_CONTROLS ? source_label(p->source)
							   : theirs->value;

		if (list == FACTS_LATEST && !is_current(g, p, theirs))
			continue;
		struct fact *ours = map_node_put(&p->node, list, theirs->key, value);

		if (ours == NULL)
			continue;
		if (theirs->at_ms > ours->at_ms) {
			ours->at_ms = theirs->at_ms;
			/* Another source's value may have lost or won by this. */
			p->node.facts_changed |= p->entry->pieces->next != NULL;
		}
		ours->seen_ms = g->now_ms;
	}
}

/* A report that lists a node's controls lists all of them. */
static void merge_controls(struct graph *g, struct piece *p, const struct map_node *n)
{
	struct facts active = map_node_facts(n, FACTS_LATEST, "active_controls");
	struct facts *ours = &p->node.lists[FACTS_CONTROLS];

	if (active.count > 0 && !is_current(g, p, active.all[0]))
		return;
	for (uint32_t i = active.count > 0 ? ours->count : 0; i-- > 0;) {
		if (map_node_facts(n, FACTS_CONTROLS, ours->all[i]->key).count == 0)
			map_node_remove_at(&p->node, FACTS_CONTROLS, i);
	}
	merge_list(g, p, n, FACTS_CONTROLS);
}

static void merge_metric(struct graph *g, struct piece *p, const struct map_metric *theirs)
{
	uint32_t count = p->node.metric_count;
	struct map_metric *ours = theirs->sample_count > 0
					  ? map_node_ensure_metric(&p->node, theirs->name)
					  : NULL;

	if (ours == NULL)
		return;
	int64_t offset_ms = g->now_ms - theirs->samples[theirs->sample_count - 1].at_ms;

	if (llabs(offset_ms) <= SAMPLE_TOLERANCE_MS)
		offset_ms = 0;
	for (uint32_t i = 0; i < theirs->sample_count; i++) {
		if (theirs->samples[i].at_ms + offset_ms > 0)
			map_metric_record(ours, theirs->samples[i].at_ms + offset_ms,
					  theirs->samples[i].value);
	}
	ours->max = theirs->max;
	p->node.facts_changed |= p->node.metric_count != count;
	p->entry->state.figures_revision = ++g->totals.revision;
}

static bool merge_node(struct graph *g, struct source *s, const struct map_node *n)
{
	const char *state = map_node_get(n, "docker_container_state");
	struct piece *p = piece_find(s, n->id);

	if (state == NULL)
		state = map_node_get(n, "kubernetes_state");
	if (state != NULL && strcmp(state, "deleted") == 0) {
		if (p != NULL)
			piece_remove(g, p);
		return true;
	}
	/* A merge only adds, so all of the new node must fit. */
	if (!graph_has_room(g, s->probe, map_node_bytes(n)) || (p = piece_ensure(g, s, n)) == NULL)
		return false;
	merge_controls(g, p, n);
	for (enum fact_list list = 0; list < FACT_LISTS; list++) {
		if (list != FACTS_CONTROLS)
			merge_list(g, p, n, list);
	}
	for (uint32_t i = 0; i < n->metric_count; i++)
		merge_metric(g, p, n->metrics[i]);
	p->node.is_cut |= n->is_cut;
	if (p->node.facts_changed)
		piece_changed(g, p);
	return true;
}

static void expire_piece(struct graph *g, struct piece *p)
{
	int64_t oldest_ms = g->now_ms - REPORT_COUNTS_MS;

	if (p->seen_ms < oldest_ms) {
		piece_remove(g, p);
		return;
	}
	for (enum fact_list list = 0; list < FACT_LISTS; list++) {
		for (uint32_t i = p->node.lists[list].count; i-- > 0;) {
			if (p->node.lists[list].all[i]->seen_ms < oldest_ms)
				map_node_remove_at(&p->node, list, i);
		}
	}
	for (uint32_t i = p->node.metric_count; i-- > 0;) {
		const struct map_metric *m = p->node.metrics[i];

		if (m->sample_count > 0 &&
		    m->samples[m->sample_count - 1].at_ms < oldest_ms - SAMPLE_TOLERANCE_MS)
			map_node_remove_metric(&p->node, m->name);
	}
	if (p->node.facts_changed)
		piece_changed(g, p);
}

static void describe_probe(struct probe *p, const struct report *r, const struct map_node *host)
{
	const char *name = map_node_get(host, "host_name");
	const char *version = map_node_get(host, "host_scope_version");

	p->about.is_foreign = true;
	if (host != NULL && p->about.host_id == NULL)
		p->about.host_id = pk_strdup(host->id);
	if (name != NULL)
		probe_set_text(&p->about.hostname, name);
	if (version != NULL)
		probe_set_text(&p->about.version, version);
	if (host != NULL || report_plugins(r)->count > 0)
		probe_set_plugins(p, report_plugins(r)->all, report_plugins(r)->count);
}

int graph_merge_report(struct graph *g, const char *probe_id, const struct report *r,
		       struct pk_err *err)
{
	const char *host_id = host_of_report(r);
	const struct map_node *host = host_id != NULL ? report_find(r, host_id) : NULL;
	size_t refused = 0;

	if (probe_id == NULL || *probe_id == '\0')
		probe_id = map_node_get(host, "control_probe_id");
	if (probe_id == NULL && report_count(r) + report_templates(r)->count == 0)
		return 0;
	struct probe *p = probe_ensure(g, probe_id != NULL  ? probe_id
					  : host_id != NULL ? host_id
							    : ANONYMOUS);

	if (p == NULL)
		return pk_err_set(err, PK_ELIMIT, "the app has %d probes already",
				  GRAPH_PROBES_MAX);
	if (p->about.is_connected)
		return pk_err_set(err, PK_EINVAL, "a connected probe has the id %.100s",
				  p->about.id);
	for (const struct map_node *n = NULL; (n = report_next(r, n)) != NULL;)
		refused += !merge_node(g, p->sources, n);
	for (struct piece *piece = p->sources->pieces, *next; piece != NULL; piece = next) {
		next = piece->hh.next;
		expire_piece(g, piece);
	}
	for (size_t i = 0; i < report_templates(r)->count; i++)
		graph_put_template(g, report_templates(r)->all[i]);
	describe_probe(p, r, host);
	probe_heard(g, p);
	if (g->endpoints_changed && g->counts[TOPOLOGY_ENDPOINT] <= ENDPOINTS_AT_ONCE)
		endpoints_join(g);
	if (refused == 0)
		return 0;
	return pk_err_set(err, PK_ELIMIT,
			  "%zu nodes were left out: the map has reached --graph_size, or their ids "
			  "belong to nodes of another kind",
			  refused);
}
