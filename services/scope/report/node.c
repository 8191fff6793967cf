#include "report/node.h"

#include <math.h>

#include "base/mem.h"
#include "base/utf8.h"

#define REPLACEMENT      "\xef\xbf\xbd" /* U+FFFD */
#define ALLOCATION_BYTES 24 /* malloc's header and rounding, and the pointer in a list */

const struct topology_info topology_infos[TOPOLOGIES] = {
#define TOPOLOGY(name, number, ...) [number] = { __VA_ARGS__ },
#include "report/topologies.tbl"
};

enum topology topology_named(const char *name)
{
	for (enum topology t = TOPOLOGY_NONE + 1; t < TOPOLOGIES; t++) {
		if (strcmp(topology_infos[t].name, name) == 0)
			return t;
	}
	return TOPOLOGY_NONE;
}

char *map_id(enum topology topology, const char *name)
{
	return pk_asprintf("%s;<%s>", name, topology_infos[topology].name);
}

struct pk_bytes map_id_name(const char *id)
{
	const char *tail = strrchr(id, ';');

	return tail != NULL && tail[1] == '<' ? pk_bytes(id, (size_t)(tail - id))
					      : pk_bytes_str(id);
}

void map_text_add(struct pk_buf *out, struct pk_bytes in, bool no_nul)
{
	size_t from = 0;

	for (size_t at = 0; at < in.len;) {
		size_t bad = in.data[at] == 0 && no_nul, len = 1;

		if (in.data[at] >= 0x80)
			len = pk_utf8_char(pk_bytes(in.data + at, in.len - at), &bad);
		if (len > 0 && (in.data[at] != 0 || !no_nul)) {
			at += len;
			continue;
		}
		pk_buf_add(out, in.data + from, at - from);
		pk_buf_add_str(out, REPLACEMENT);
		from = at += bad;
	}
	if (from < in.len)
		pk_buf_add(out, in.data + from, in.len - from);
}

void map_node_init(struct map_node *n, enum topology topology, const char *id)
{
	*n = (struct map_node){ .id = pk_strdup(id), .topology = topology, .facts_changed = true };
}

static void metric_free(struct map_metric *m)
{
	free(m->samples);
	free(m);
}

static void facts_release(struct facts *f)
{
	for (uint32_t i = 0; i < f->count; i++)
		free(f->all[i]);
	free(f->all);
	*f = (struct facts){ 0 };
}

void map_node_release(struct map_node *n)
{
	for (enum fact_list list = 0; list < FACT_LISTS; list++)
		facts_release(&n->lists[list]);
	for (uint32_t i = 0; i < n->metric_count; i++)
		metric_free(n->metrics[i]);
	free(n->metrics);
	free(n->id);
	*n = (struct map_node){ 0 };
}

/* ---- facts ----------------------------------------------------------------------------------- */

static bool has_many_values(enum fact_list list)
{
	return list == FACTS_SETS || list == FACTS_PARENTS;
}

/* Returns the place of the first fact that is not before the key and, unless it is NULL, the value. */
static uint32_t lower_bound(const struct facts *f, const char *key, const char *value)
{
	uint32_t low = 0, high = f->count;

	while (low < high) {
		uint32_t middle = low + (high - low) / 2;
		int order = strcmp(f->all[middle]->key, key);

		if (order == 0 && value != NULL)
			order = strcmp(f->all[middle]->value, value);
		if (order < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

bool facts_find(const struct facts *f, enum fact_list list, const char *key, const char *value,
		uint32_t *at)
{
	*at = lower_bound(f, key, has_many_values(list) ? value : NULL);
	return *at < f->count && strcmp(f->all[*at]->key, key) == 0 &&
	       (!has_many_values(list) || strcmp(f->all[*at]->value, value) == 0);
}

static struct fact *fact_new(const char *key, const char *value)
{
	struct pk_bytes k = pk_utf8_cut(pk_bytes_str(key), MAP_KEY_BYTES_MAX);
	struct pk_bytes v = pk_utf8_cut(pk_bytes_str(value), MAP_VALUE_BYTES_MAX);
	struct fact *f = pk_alloc(sizeof(*f) + k.len + v.len + 2);

	memcpy(f->key, k.data, k.len);
	f->value = memcpy(f->key + k.len + 1, v.data, v.len);
	return f;
}

/* A latest value may become the id of a group, which must be the same after a client has sent it back. */
static struct fact *latest_new(const char *key, const char *value)
{
	struct pk_buf text = PK_BUF_INIT;
	const char *at = value;

	while (*at != '\0' && (uint8_t)*at < 0x80)
		at++;
	if (*at == '\0')
		return fact_new(key, value);
	map_text_add(&text, pk_bytes_str(value), true);
	struct fact *f = fact_new(key, pk_buf_str(&text));

	pk_buf_release(&text);
	return f;
}

struct fact *map_node_put(struct map_node *n, enum fact_list list, const char *key,
			  const char *value)
{
	struct facts *f = &n->lists[list];
	struct fact *fresh = list == FACTS_LATEST ? latest_new(key, value) : fact_new(key, value);
	uint32_t at;

	if (facts_find(f, list, fresh->key, fresh->value, &at)) {
		if (strcmp(f->all[at]->value, fresh->value) == 0) {
			free(fresh);
			return f->all[at];
		}
		free(f->all[at]);
	} else if (f->count == MAP_NODE_FACTS_MAX) {
		n->is_cut = true;
		free(fresh);
		return NULL;
	} else {
		f->all = pk_realloc(f->all, (f->count + 1) * sizeof(*f->all));
		memmove(f->all + at + 1, f->all + at, (f->count++ - at) * sizeof(*f->all));
	}
	n->facts_changed = true;
	return f->all[at] = fresh;
}

void map_node_remove_at(struct map_node *n, enum fact_list list, uint32_t at)
{
	struct facts *f = &n->lists[list];

	free(f->all[at]);
	memmove(f->all + at, f->all + at + 1, (--f->count - at) * sizeof(*f->all));
	n->facts_changed = true;
}

void map_node_set(struct map_node *n, const char *key, const char *value)
{
	uint32_t at;

	if (value != NULL)
		map_node_put(n, FACTS_LATEST, key, value);
	else if (facts_find(&n->lists[FACTS_LATEST], FACTS_LATEST, key, NULL, &at))
		map_node_remove_at(n, FACTS_LATEST, at);
}

void map_node_printf(struct map_node *n, const char *key, const char *fmt, ...)
{
	struct pk_buf text = PK_BUF_INIT;
	va_list args;

	va_start(args, fmt);
	pk_buf_vprintf(&text, fmt, args);
	va_end(args);
	map_node_set(n, key, pk_buf_str(&text));
	pk_buf_release(&text);
}

void map_node_set_row(struct map_node *n, const char *prefix, const char *name, const char *value)
{
	char *key = pk_asprintf("%s%s", prefix, name);

	map_node_set(n, key, value);
	free(key);
}

void map_node_add(struct map_node *n, const char *key, const char *value)
{
	map_node_put(n, FACTS_SETS, key, value);
}

void map_node_add_parent(struct map_node *n, enum topology topology, const char *id)
{
	map_node_put(n, FACTS_PARENTS, topology_infos[topology].name, id);
}

void map_node_add_control(struct map_node *n, const char *control)
{
	map_node_put(n, FACTS_CONTROLS, control, "");
}

void map_node_set_started(struct map_node *n, int64_t started_ms)
{
	n->facts_changed |= n->started_ms != started_ms;
	n->started_ms = started_ms;
}

void map_node_clear(struct map_node *n, enum fact_list list, const char *prefix)
{
	uint32_t first = lower_bound(&n->lists[list], prefix, NULL);

	for (uint32_t left = map_node_prefixed(n, list, prefix).count; left > 0; left--)
		map_node_remove_at(n, list, first + left - 1);
}

static bool facts_are_equal(const struct facts *a, const struct facts *b)
{
	for (uint32_t i = 0; a->count == b->count && i < a->count; i++) {
		if (strcmp(a->all[i]->key, b->all[i]->key) != 0 ||
		    strcmp(a->all[i]->value, b->all[i]->value) != 0)
			return false;
	}
	return a->count == b->count;
}

bool map_node_copy_facts(struct map_node *n, const struct map_node *from)
{
	bool differs = n->started_ms != from->started_ms || n->annotates != from->annotates;

	n->started_ms = from->started_ms;
	n->annotates = from->annotates;
	n->is_cut = from->is_cut;
	for (enum fact_list list = 0; list < FACT_LISTS; list++) {
		const struct facts *theirs = &from->lists[list];
		struct facts *ours = &n->lists[list];

		if (facts_are_equal(ours, theirs))
			continue;
		differs = true;
		facts_release(ours);
		ours->all = pk_memdup(theirs->all, theirs->count * sizeof(*theirs->all));
		ours->count = theirs->count;
		for (uint32_t i = 0; i < ours->count; i++) {
			ours->all[i] = fact_new(theirs->all[i]->key, theirs->all[i]->value);
			ours->all[i]->at_ms = theirs->all[i]->at_ms;
		}
	}
	n->facts_changed |= differs;
	return differs;
}

/* Returns the facts whose keys agree with `key` in `len` bytes. */
static struct facts facts_range(const struct map_node *n, enum fact_list list, const char *key,
				size_t len)
{
	if (n == NULL || n->lists[list].count == 0)
		return (struct facts){ 0 };
	const struct facts *f = &n->lists[list];
	uint32_t first = lower_bound(f, key, NULL), end = first;

	while (end < f->count && strncmp(f->all[end]->key, key, len) == 0)
		end++;
	return (struct facts){ f->all + first, end - first };
}

struct facts map_node_facts(const struct map_node *n, enum fact_list list, const char *key)
{
	return facts_range(n, list, key, strlen(key) + 1);
}

struct facts map_node_prefixed(const struct map_node *n, enum fact_list list, const char *prefix)
{
	return facts_range(n, list, prefix, strlen(prefix));
}

const char *map_node_get(const struct map_node *n, const char *key)
{
	uint32_t at;

	return n != NULL && facts_find(&n->lists[FACTS_LATEST], FACTS_LATEST, key, NULL, &at)
		       ? n->lists[FACTS_LATEST].all[at]->value
		       : NULL;
}

const char *map_node_parent(const struct map_node *n, enum topology topology)
{
	struct facts parents = map_node_facts(n, FACTS_PARENTS, topology_infos[topology].name);

	return parents.count > 0 ? parents.all[0]->value : NULL;
}

/* ---- metrics --------------------------------------------------------------------------------- */

/* Returns metric_count if there is none. */
static uint32_t metric_place(const struct map_node *n, const char *name)
{
	uint32_t i = 0;

	while (i < n->metric_count && strcmp(n->metrics[i]->name, name) != 0)
		i++;
	return i;
}

const struct map_metric *map_node_metric(const struct map_node *n, const char *name)
{
	uint32_t at = n != NULL ? metric_place(n, name) : 0;

	return n != NULL && at < n->metric_count ? n->metrics[at] : NULL;
}

struct map_metric *map_node_ensure_metric(struct map_node *n, const char *name)
{
	uint32_t at = metric_place(n, name);

	if (at < n->metric_count)
		return n->metrics[at];
	size_t len = strlen(name);
	if (at == MAP_NODE_METRICS_MAX || len > MAP_KEY_BYTES_MAX) {
		n->is_cut = true;
		return NULL;
	}
	struct map_metric *m = pk_alloc(sizeof(*m) + len + 1);

	memcpy(m->name, name, len);
	m->has_changed = n->metrics_changed = true;
	n->metrics = pk_realloc(n->metrics, ++n->metric_count * sizeof(*n->metrics));
	return n->metrics[at] = m;
}

void map_node_set_metric(struct map_node *n, const char *name, double value, double max)
{
	struct map_metric *m = isfinite(value) && isfinite(max) ? map_node_ensure_metric(n, name)
								: NULL;

	if (m == NULL || (m->value == value && m->max == max))
		return;
	m->value = value;
	m->max = max;
	m->has_changed = n->metrics_changed = true;
}

void map_node_remove_metric(struct map_node *n, const char *name)
{
	uint32_t at = metric_place(n, name);

	if (at == n->metric_count)
		return;
	metric_free(n->metrics[at]);
	memmove(n->metrics + at, n->metrics + at + 1,
		(--n->metric_count - at) * sizeof(*n->metrics));
	n->facts_changed = true; /* only a whole node tells that a metric is gone */
}

/* Drops the oldest sample that shares its step with the one before. If the newest few are all that
 * do, it drops the oldest of all, so that the last seconds stay in detail. */
static void thin_samples(struct map_metric *m)
{
	const uint32_t detailed = 4;
	uint32_t at = 1;

	while (at < m->sample_count - detailed &&
	       m->samples[at].at_ms / MAP_SAMPLE_STEP_MS !=
		       m->samples[at - 1].at_ms / MAP_SAMPLE_STEP_MS)
		at++;
	if (at == m->sample_count - detailed)
		at = 0;
	memmove(m->samples + at, m->samples + at + 1,
		(--m->sample_count - at) * sizeof(*m->samples));
}

void map_metric_record(struct map_metric *m, int64_t at_ms, double value)
{
	const uint32_t growth = 4;

	if (m->sample_count > 0 && at_ms < m->samples[m->sample_count - 1].at_ms)
		return;
	if (m->sample_count > 0 && at_ms == m->samples[m->sample_count - 1].at_ms)
		m->sample_count--;
	else if (m->sample_count == MAP_SAMPLES_MAX)
		thin_samples(m);
	else if (m->sample_count % growth == 0)
		m->samples = pk_realloc(m->samples,
					(m->sample_count + growth) * sizeof(*m->samples));
	m->samples[m->sample_count++] = (struct map_sample){ at_ms, value };
	m->value = value;
}

size_t map_node_bytes(const struct map_node *n)
{
	size_t bytes = sizeof(*n) + strlen(n->id) + ALLOCATION_BYTES;

	for (enum fact_list list = 0; list < FACT_LISTS; list++) {
		for (uint32_t i = 0; i < n->lists[list].count; i++) {
			const struct fact *f = n->lists[list].all[i];

			bytes += sizeof(*f) + strlen(f->key) + strlen(f->value) + ALLOCATION_BYTES;
		}
	}
	for (uint32_t i = 0; i < n->metric_count; i++)
		bytes += sizeof(struct map_metric) + strlen(n->metrics[i]->name) +
			 MAP_SAMPLES_MAX * sizeof(struct map_sample) + 2 * ALLOCATION_BYTES;
	return bytes;
}
