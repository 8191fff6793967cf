#include "report/report.h"

#include <uthash.h>

#include "base/mem.h"
#include "report/wire.h"

struct entry {
	struct map_node node; /* first, so that a node's address is its entry's */
	UT_hash_handle hh;
};

struct report {
	struct entry *entries;
	struct templates templates;
	struct plugins plugins;

	/* These tell what has changed since report_write_changes. */
	char **removed;
	size_t removed_count;
	bool templates_changed, plugins_changed;
	int64_t all_metrics_ms;
};

struct report *report_new(void)
{
	return pk_alloc(sizeof(struct report));
}

static void forget_removed(struct report *r)
{
	for (size_t i = 0; i < r->removed_count; i++)
		free(r->removed[i]);
	free(r->removed);
	r->removed = NULL;
	r->removed_count = 0;
}

void report_free(struct report *r)
{
	if (r == NULL)
		return;
	struct entry *e = r->entries;

	HASH_CLEAR(hh, r->entries);
	for (struct entry *next; e != NULL; e = next) {
		next = e->hh.next;
		map_node_release(&e->node);
		free(e);
	}
	templates_release(&r->templates);
	plugins_release(&r->plugins);
	forget_removed(r);
	free(r);
}

struct map_node *report_find(const struct report *r, const char *id)
{
	struct entry *e;

	HASH_FIND_STR(r->entries, id, e);
	return e != NULL ? &e->node : NULL;
}

struct map_node *report_node(struct report *r, enum topology topology, const char *id)
{
	struct map_node *known = report_find(r, id);

	if (known != NULL)
		return known;
	struct entry *e = pk_alloc(sizeof(*e));

	map_node_init(&e->node, topology, id);
	HASH_ADD_KEYPTR(hh, r->entries, e->node.id, strlen(id), e);
	return &e->node;
}

void report_delete(struct report *r, struct map_node *n)
{
	struct entry *e = (struct entry *)n;

	HASH_DEL(r->entries, e);
	map_node_release(n);
	free(e);
}

void report_remove(struct report *r, const char *id)
{
	struct map_node *n = report_find(r, id);

	if (n == NULL)
		return;
	r->removed = pk_realloc(r->removed, (r->removed_count + 1) * sizeof(*r->removed));
	r->removed[r->removed_count++] = pk_strdup(id);
	report_delete(r, n);
}

size_t report_count(const struct report *r)
{
	return HASH_COUNT(r->entries);
}

struct map_node *report_next(const struct report *r, const struct map_node *n)
{
	struct entry *e = n != NULL ? ((const struct entry *)n)->hh.next : r->entries;

	return e != NULL ? &e->node : NULL;
}

static void assign_metrics(struct map_node *n, const struct map_node *from)
{
	for (uint32_t i = n->metric_count; i-- > 0;) {
		if (map_node_metric(from, n->metrics[i]->name) == NULL)
			map_node_remove_metric(n, n->metrics[i]->name);
	}
	for (uint32_t i = 0; i < from->metric_count; i++)
		map_node_set_metric(n, from->metrics[i]->name, from->metrics[i]->value,
				    from->metrics[i]->max);
}

void report_assign(struct report *r, const struct report *from)
{
	for (struct map_node *n = report_next(r, NULL), *next; n != NULL; n = next) {
		const struct map_node *theirs = report_find(from, n->id);

		next = report_next(r, n);
		if (theirs == NULL || theirs->topology != n->topology)
			report_remove(r, n->id);
	}
	for (const struct map_node *theirs = NULL; (theirs = report_next(from, theirs)) != NULL;) {
		struct map_node *n = report_node(r, theirs->topology, theirs->id);

		map_node_copy_facts(n, theirs);
		assign_metrics(n, theirs);
	}
	for (size_t i = 0; i < from->templates.count; i++)
		report_put_template(r, from->templates.all[i]);
}

void report_put_template(struct report *r, const Wire__Template *t)
{
	r->templates_changed |= templates_put(&r->templates, t);
}

const struct templates *report_templates(const struct report *r)
{
	return &r->templates;
}

/* ---- plugins --------------------------------------------------------------------------------- */

/* Returns list->count if there is none. */
static size_t plugin_place(const struct plugins *list, const char *id)
{
	size_t at = 0;

	while (at < list->count && strcmp(list->all[at]->id, id) != 0)
		at++;
	return at;
}

bool plugins_put(struct plugins *list, const Wire__Plugin *plugin)
{
	struct pk_buf fresh = PK_BUF_INIT, former = PK_BUF_INIT;
	size_t at = plugin_place(list, plugin->id);

	wire_pack(&plugin->base, &fresh);
	if (at < list->count)
		wire_pack(&list->all[at]->base, &former);
	bool changes = at < REPORT_PLUGINS_MAX && fresh.len <= TEMPLATE_BYTES_MAX &&
		       !pk_bytes_eq(pk_buf_bytes(&fresh), pk_buf_bytes(&former));
	if (changes) {
		if (at < list->count)
			wire__plugin__free_unpacked(list->all[at], NULL);
		else
			list->all = pk_realloc(list->all, ++list->count * sizeof(*list->all));
		list->all[at] = wire__plugin__unpack(NULL, fresh.len, fresh.data);
		PK_ASSERT(list->all[at] != NULL);
	}
	pk_buf_release(&fresh);
	pk_buf_release(&former);
	return changes;
}

void plugins_release(struct plugins *list)
{
	for (size_t i = 0; i < list->count; i++)
		wire__plugin__free_unpacked(list->all[i], NULL);
	free(list->all);
	*list = (struct plugins){ 0 };
}

void report_put_plugin(struct report *r, const Wire__Plugin *plugin)
{
	r->plugins_changed |= plugins_put(&r->plugins, plugin);
}

void report_remove_plugin(struct report *r, const char *id)
{
	struct plugins *list = &r->plugins;
	size_t at = plugin_place(list, id);

	if (at == list->count)
		return;
	wire__plugin__free_unpacked(list->all[at], NULL);
	memmove(list->all + at, list->all + at + 1, (--list->count - at) * sizeof(*list->all));
	r->plugins_changed = true;
}

const struct plugins *report_plugins(const struct report *r)
{
	return &r->plugins;
}

/* ---- messages -------------------------------------------------------------------------------- */

/* Returns an update with room for every node, and with the lists that are asked for. */
static Wire__Update update_of(const struct report *r, bool with_templates, bool with_plugins,
			      struct pk_arena *arena)
{
	Wire__Update u = WIRE__UPDATE__INIT;

	u.nodes = pk_arena_alloc(arena, (report_count(r) + 1) * sizeof(*u.nodes));
	u.templates = r->templates.all;
	u.n_templates = with_templates ? r->templates.count : 0;
	u.has_plugins = with_plugins;
	u.plugins = r->plugins.all;
	u.n_plugins = with_plugins ? r->plugins.count : 0;
	return u;
}

static void write_update(Wire__Update *u, const char *part, int64_t now_ms, struct pk_buf *out)
{
	Wire__ToApp message = WIRE__TO_APP__INIT;

	u->part = part;
	u->now_ms = now_ms;
	message.update = u;
	wire_pack(&message.base, out);
}

void report_write_whole(const struct report *r, const char *part, int64_t now_ms,
			struct pk_buf *out)
{
	struct pk_arena arena = { 0 };
	Wire__Update u = update_of(r, true, true, &arena);

	u.whole = true;
	for (const struct map_node *n = NULL; (n = report_next(r, n)) != NULL;)
		u.nodes[u.n_nodes++] = wire_of_node(n, WIRE_WHOLE_NODE, &arena);
	write_update(&u, part, now_ms, out);
	pk_arena_release(&arena);
}

bool report_write_changes(struct report *r, const char *part, int64_t now_ms, struct pk_buf *out)
{
	struct pk_arena arena = { 0 };
	Wire__Update u = update_of(r, r->templates_changed, r->plugins_changed, &arena);
	bool repeats = llabs(now_ms - r->all_metrics_ms) >= REPORT_METRICS_MS;

	for (struct map_node *n = NULL; (n = report_next(r, n)) != NULL;) {
		if (n->facts_changed)
			u.nodes[u.n_nodes++] = wire_of_node(n, WIRE_WHOLE_NODE, &arena);
		else if (repeats && n->metric_count > 0)
			u.nodes[u.n_nodes++] = wire_of_node(n, WIRE_ALL_METRICS, &arena);
		else if (n->metrics_changed)
			u.nodes[u.n_nodes++] = wire_of_node(n, WIRE_CHANGED_METRICS, &arena);
		for (uint32_t i = 0; n->metrics_changed && i < n->metric_count; i++)
			n->metrics[i]->has_changed = false;
		n->facts_changed = n->metrics_changed = false;
	}
	u.removed = (const char **)r->removed;
	u.n_removed = r->removed_count;
	write_update(&u, part, now_ms, out);
	forget_removed(r);
	r->templates_changed = r->plugins_changed = false;
	if (repeats)
		r->all_metrics_ms = now_ms;
	pk_arena_release(&arena);
	return u.n_nodes + u.n_removed + u.n_templates > 0 || u.has_plugins;
}
