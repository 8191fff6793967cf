#include "report/template.h"

#include <math.h>

#include "base/mem.h"
#include "report/wire.h"

static const struct built_in {
	Wire__Template__Kind kind;
	enum topology topology;
	const char *id, *label, *format;
	double priority;
	uint32_t truncate;
	const char *group, *prefix, *icon;
} built_ins[] = {
/* clang-format off */
#define METADATA(t, id, label, type, priority, cut) \
	{ WIRE__TEMPLATE__KIND__METADATA, TOPOLOGY_##t, id, label, type, priority, cut, "", "", "" },
#define METRIC(t, id, label, format, priority, group) \
	{ WIRE__TEMPLATE__KIND__METRIC, TOPOLOGY_##t, id, label, format, priority, 0, group, "", "" },
#define TABLE(t, prefix, label) \
	{ WIRE__TEMPLATE__KIND__TABLE, TOPOLOGY_##t, prefix, label, "property-list", 0, 0, "", prefix, "" },
#define CONTROL(t, id, label, icon, rank) \
	{ WIRE__TEMPLATE__KIND__CONTROL, TOPOLOGY_##t, id, label, "", rank, 0, "", "", icon },
/* clang-format on */
#include "report/templates.tbl"
};

static int compare_group(const Wire__Template *t, uint32_t topology, Wire__Template__Kind kind)
{
	if (t->topology != topology)
		return t->topology < topology ? -1 : 1;
	return (t->kind > kind) - (t->kind < kind);
}

static bool comes_before(const Wire__Template *a, const Wire__Template *b)
{
	int order = compare_group(a, b->topology, b->kind);

	if (order != 0)
		return order < 0;
	return a->priority != b->priority ? a->priority < b->priority : strcmp(a->id, b->id) < 0;
}

struct templates templates_of(const struct templates *set, enum topology topology,
			      Wire__Template__Kind kind)
{
	size_t first = 0, end = set->count;

	while (first < end) {
		size_t middle = first + (end - first) / 2;

		if (compare_group(set->all[middle], topology, kind) < 0)
			first = middle + 1;
		else
			end = middle;
	}
	while (end < set->count && compare_group(set->all[end], topology, kind) == 0)
		end++;
	return end > first ? (struct templates){ set->all + first, end - first }
			   : (struct templates){ 0 };
}

const Wire__Template *templates_find(const struct templates *set, enum topology topology,
				     Wire__Template__Kind kind, const char *id)
{
	struct templates group = templates_of(set, topology, kind);

	for (size_t i = 0; i < group.count; i++) {
		if (strcmp(group.all[i]->id, id) == 0)
			return group.all[i];
	}
	return NULL;
}

static void take_out(struct templates *set, const Wire__Template *t)
{
	size_t at = 0;

	while (set->all[at] != t)
		at++;
	wire__template__free_unpacked(set->all[at], NULL);
	memmove(set->all + at, set->all + at + 1, (--set->count - at) * sizeof(*set->all));
}

static void insert(struct templates *set, Wire__Template *t)
{
	size_t at = set->count++;

	set->all = pk_realloc(set->all, set->count * sizeof(*set->all));
	for (; at > 0 && comes_before(t, set->all[at - 1]); at--)
		set->all[at] = set->all[at - 1];
	set->all[at] = t;
}

bool templates_put(struct templates *set, const Wire__Template *t)
{
	struct pk_buf fresh = PK_BUF_INIT, former = PK_BUF_INIT;

	if (!wire_knows_topology(t->topology) || !isfinite(t->priority))
		return false;
	const Wire__Template *old = templates_find(set, t->topology, t->kind, t->id);

	wire_pack(&t->base, &fresh);
	if (old != NULL)
		wire_pack(&old->base, &former);
	bool changes = fresh.len <= TEMPLATE_BYTES_MAX &&
		       (old != NULL || set->count < TEMPLATES_MAX) &&
		       !pk_bytes_eq(pk_buf_bytes(&fresh), pk_buf_bytes(&former));
	if (changes) {
		Wire__Template *copy = wire__template__unpack(NULL, fresh.len, fresh.data);

		PK_ASSERT(copy != NULL);
		if (old != NULL)
			take_out(set, old);
		insert(set, copy);
	}
	pk_buf_release(&fresh);
	pk_buf_release(&former);
	return changes;
}

/* Adds the one built-in table that has fixed rows. The spaces put three of its labels first. */
static void add_image_table(struct templates *set)
{
	static const char *const rows[][2] = {
		{ "docker_image_id", " ID" },
		{ "docker_image_name", " Name" },
		{ "docker_image_tag", " Tag" },
		{ "docker_image_size", "Size" },
		{ "docker_image_virtual_size", "Virtual size" },
	};
	Wire__Template t = WIRE__TEMPLATE__INIT;
	Wire__Fact facts[PK_COUNT(rows)], *pointers[PK_COUNT(rows)];

	for (size_t i = 0; i < PK_COUNT(rows); i++) {
		wire__fact__init(pointers[i] = &facts[i]);
		facts[i].key = rows[i][0];
		facts[i].value = rows[i][1];
	}
	t.kind = WIRE__TEMPLATE__KIND__TABLE;
	t.topology = TOPOLOGY_CONTAINER;
	t.id = "image_table";
	t.label = "Image";
	t.format = "property-list";
	t.fixed_rows = pointers;
	t.n_fixed_rows = PK_COUNT(rows);
	templates_put(set, &t);
}

void templates_add_built_in(struct templates *set)
{
	for (const struct built_in *b = built_ins; b < built_ins + PK_COUNT(built_ins); b++) {
		Wire__Template t = WIRE__TEMPLATE__INIT;

		t.kind = b->kind;
		t.topology = b->topology;
		t.id = b->id;
		t.label = b->label;
		t.format = b->format;
		t.priority = b->priority;
		t.truncate = b->truncate;
		t.group = b->group;
		t.prefix = b->prefix;
		t.icon = b->icon;
		templates_put(set, &t);
	}
	add_image_table(set);
}

void templates_release(struct templates *set)
{
	for (size_t i = 0; i < set->count; i++)
		wire__template__free_unpacked(set->all[i], NULL);
	free(set->all);
	*set = (struct templates){ 0 };
}
