#include "report/decode.h"

#include <math.h>

#include "api/stamp.h"
#include "base/arena.h"
#include "base/mem.h"
#include "report/tree.h"

#define TIME_MS_MAX 253402300800000.0 /* the year 10000 */

/* The readers below note the first fault here and go on with a zero, so one check at the end is enough. */
struct decoder {
	struct report *report;
	const char *control_prefix;
	const char *topology_name, *node_id; /* the place, for a fault's text */
	struct pk_arena scratch;
	struct pk_err fault;
};

static void note_fault(struct decoder *d, const char *name, const char *expected)
{
	if (d->fault.code == 0)
		pk_err_set(&d->fault, PK_EINVAL,
			   "the report is damaged: %s%s%.100s: %.100s must be %s", d->topology_name,
			   *d->node_id != '\0' ? " node " : "", d->node_id, name, expected);
}

/* Returns the value if it has that type, and NULL if it is absent or null. */
static json_t *expect(struct decoder *d, json_t *v, json_type type, const char *name)
{
	static const char *const words[] = { [JSON_OBJECT] = "an object",
					     [JSON_ARRAY] = "a list",
					     [JSON_STRING] = "a string",
					     [JSON_REAL] = "a number" };

	if (v == NULL || json_is_null(v))
		return NULL;
	if (json_typeof(v) == type)
		return v;
	note_fault(d, name, words[type]);
	return NULL;
}

static json_t *member(struct decoder *d, json_t *object, const char *name, json_type type)
{
	return expect(d, json_object_get(object, name), type, name);
}

static const char *as_text(struct decoder *d, json_t *v, const char *name)
{
	return expect(d, v, JSON_STRING, name) != NULL ? json_string_value(v) : "";
}

static const char *text(struct decoder *d, json_t *object, const char *name)
{
	return as_text(d, json_object_get(object, name), name);
}

static double number(struct decoder *d, json_t *object, const char *name)
{
	return json_real_value(member(d, object, name, JSON_REAL));
}

/* Returns milliseconds since 1970, and 0 for an earlier or absent time. */
static int64_t time_ms(struct decoder *d, json_t *object, const char *name)
{
	json_t *v = json_object_get(object, name);

	if (json_is_real(v))
		return (int64_t)fmin(fmax(json_real_value(v), 0), TIME_MS_MAX);
	const char *written = as_text(d, v, name);
	int64_t ms = *written != '\0' ? stamp_parse(written) : -1;

	if (ms == 0 && strncmp(written, "1970-01-01T", strlen("1970-01-01T")) != 0)
		note_fault(d, name, "a time such as 2026-01-31T08:00:00Z");
	return ms > 0 ? ms : 0;
}

static const char *control_id(struct decoder *d, struct pk_bytes name)
{
	char *id = pk_arena_alloc(&d->scratch, strlen(d->control_prefix) + name.len + 1);

	memcpy(stpcpy(id, d->control_prefix), name.data, name.len);
	return id;
}

/* ---- nodes ----------------------------------------------------------------------------------- */

static void read_latest(struct decoder *d, struct map_node *n, json_t *latest)
{
	const char *key;
	json_t *entry;

	json_object_foreach (latest, key, entry) {
		entry = expect(d, entry, JSON_OBJECT, key);
		struct fact *f = map_node_put(n, FACTS_LATEST, key, text(d, entry, "value"));
		int64_t at_ms = time_ms(d, entry, "timestamp");

		if (f != NULL)
			f->at_ms = at_ms;
	}
}

static void read_sets(struct decoder *d, struct map_node *n, enum fact_list list, json_t *sets)
{
	const char *key;
	json_t *values;

	json_object_foreach (sets, key, values) {
		values = expect(d, values, JSON_ARRAY, key);
		for (size_t i = 0; i < json_array_size(values); i++)
			map_node_put(n, list, key, as_text(d, json_array_get(values, i), key));
	}
}

static void read_metrics(struct decoder *d, struct map_node *n, json_t *metrics)
{
	const char *name;
	json_t *metric;

	json_object_foreach (metrics, name, metric) {
		metric = expect(d, metric, JSON_OBJECT, name);
		json_t *samples = member(d, metric, "samples", JSON_ARRAY);
		struct map_metric *m = json_array_size(samples) > 0
					       ? map_node_ensure_metric(n, name)
					       : NULL;

		for (size_t i = 0; m != NULL && i < json_array_size(samples); i++) {
			json_t *s = expect(d, json_array_get(samples, i), JSON_OBJECT, "samples");

			map_metric_record(m, time_ms(d, s, "date"), number(d, s, "value"));
		}
		if (m != NULL)
			m->max = number(d, metric, "max");
	}
}

static void read_controls(struct decoder *d, struct map_node *n, json_t *latest_controls)
{
	const char *active = map_node_get(n, "active_controls"), *name;
	json_t *entry;

	for (; active != NULL && *active != '\0'; active += strspn(active, ";")) {
		size_t len = strcspn(active, ";");

		if (len > 0)
			map_node_add_control(n, control_id(d, pk_bytes(active, len)));
		active += len;
	}
	json_object_foreach (latest_controls, name, entry) {
		json_t *value = member(d, expect(d, entry, JSON_OBJECT, name), "value",
				       JSON_OBJECT);

		if (!json_is_true(json_object_get(value, "dead")))
			map_node_add_control(n, control_id(d, pk_bytes_str(name)));
	}
	if (latest_controls != NULL && map_node_get(n, "active_controls") == NULL)
		map_node_set(n, "active_controls", ""); /* it shows that the list is complete */
}

static void read_node(struct decoder *d, enum topology topology, const char *id, json_t *in)
{
	json_t *adjacency = member(d, in, "adjacency", JSON_ARRAY), *count;
	const char *key;

	if (*id == '\0' || strlen(id) > MAP_ID_BYTES_MAX) {
		note_fault(d, "the id", "1 to 1024 bytes long");
		return;
	}
	struct map_node *n = report_node(d->report, topology, id);

	read_latest(d, n, member(d, in, "latest", JSON_OBJECT));
	read_sets(d, n, FACTS_SETS, member(d, in, "sets", JSON_OBJECT));
	read_sets(d, n, FACTS_PARENTS, member(d, in, "parents", JSON_OBJECT));
	read_metrics(d, n, member(d, in, "metrics", JSON_OBJECT));
	read_controls(d, n, member(d, in, "latestControls", JSON_OBJECT));
	for (size_t i = 0; i < json_array_size(adjacency); i++)
		map_node_put(n, FACTS_ADJACENCY,
			     as_text(d, json_array_get(adjacency, i), "adjacency"), "");
	json_object_foreach (member(d, in, "counters", JSON_OBJECT), key, count)
		map_node_printf(n, key, "%.0f", json_real_value(expect(d, count, JSON_REAL, key)));
}

/* ---- templates and plugins ------------------------------------------------------------------- */

static int compare_labels(const void *a, const void *b)
{
	return strcmp((*(Wire__Fact *const *)a)->value, (*(Wire__Fact *const *)b)->value);
}

static void read_table(struct decoder *d, Wire__Template *t, json_t *in)
{
	json_t *columns = member(d, in, "columns", JSON_ARRAY), *label;
	json_t *rows = member(d, in, "fixedRows", JSON_OBJECT);
	const char *key;

	t->prefix = text(d, in, "prefix");
	t->columns = pk_arena_alloc(&d->scratch, (json_array_size(columns) + 1) * sizeof(void *));
	for (; t->n_columns < json_array_size(columns); t->n_columns++) {
		json_t *column = expect(d, json_array_get(columns, t->n_columns), JSON_OBJECT,
					"columns");
		Wire__Template__Column *c = pk_arena_alloc(&d->scratch, sizeof(*c));

		wire__template__column__init(t->columns[t->n_columns] = c);
		c->id = text(d, column, "id");
		c->label = text(d, column, "label");
		c->data_type = text(d, column, "dataType");
	}
	t->fixed_rows = pk_arena_alloc(&d->scratch, (json_object_size(rows) + 1) * sizeof(void *));
	json_object_foreach (rows, key, label) {
		Wire__Fact *row = pk_arena_alloc(&d->scratch, sizeof(*row));

		wire__fact__init(t->fixed_rows[t->n_fixed_rows++] = row);
		row->key = key;
		row->value = as_text(d, label, key);
	}
	qsort(t->fixed_rows, t->n_fixed_rows, sizeof(void *), compare_labels);
}

static void read_templates(struct decoder *d, enum topology topology, json_t *in,
			   Wire__Template__Kind kind)
{
	static const struct names {
		const char *list, *label, *format, *priority;
	} names_by_kind[] = {
		[WIRE__TEMPLATE__KIND__METADATA] = { "metadata_templates", "label", "dataType",
						     "priority" },
		[WIRE__TEMPLATE__KIND__METRIC] = { "metric_templates", "label", "format",
						   "priority" },
		[WIRE__TEMPLATE__KIND__TABLE] = { "table_templates", "label", "type", "priority" },
		[WIRE__TEMPLATE__KIND__CONTROL] = { "controls", "human", "format", "rank" },
	};
	const struct names *names = &names_by_kind[kind];
	json_t *list = member(d, in, names->list, JSON_OBJECT), *one;
	const char *key;

	json_object_foreach (list, key, one) {
		Wire__Template t = WIRE__TEMPLATE__INIT;

		one = expect(d, one, JSON_OBJECT, key);
		t.kind = kind;
		t.topology = topology;
		t.id = *text(d, one, "id") != '\0' ? text(d, one, "id") : key;
		t.label = text(d, one, names->label);
		t.format = text(d, one, names->format);
		t.priority = number(d, one, names->priority);
		t.truncate = (uint32_t)fmin(fmax(number(d, one, "truncate"), 0), UINT16_MAX);
		t.group = text(d, one, "group");
		t.icon = text(d, one, "icon");
		t.confirmation = text(d, one, "confirmation");
		if (kind == WIRE__TEMPLATE__KIND__CONTROL)
			t.id = control_id(d, pk_bytes_str(t.id));
		if (kind == WIRE__TEMPLATE__KIND__TABLE)
			read_table(d, &t, one);
		report_put_template(d->report, &t);
	}
}

static void read_plugin(struct decoder *d, json_t *in)
{
	json_t *interfaces = member(d, in, "interfaces", JSON_ARRAY);
	Wire__Plugin p = WIRE__PLUGIN__INIT;

	p.id = text(d, in, "id");
	p.label = text(d, in, "label");
	p.description = text(d, in, "description");
	p.api_version = text(d, in, "api_version");
	p.status = text(d, in, "status");
	p.n_interfaces = json_array_size(interfaces);
	p.interfaces = pk_arena_alloc(&d->scratch, (p.n_interfaces + 1) * sizeof(*p.interfaces));
	for (size_t i = 0; i < p.n_interfaces; i++)
		p.interfaces[i] = as_text(d, json_array_get(interfaces, i), "interfaces");
	report_put_plugin(d->report, &p);
}

static void read_topology(struct decoder *d, enum topology topology, json_t *in)
{
	const char *id;
	json_t *node;

	d->topology_name = topology_infos[topology].member;
	for (int kind = 0; kind <= WIRE__TEMPLATE__KIND__CONTROL; kind++)
		read_templates(d, topology, in, kind);
	json_t *nodes = member(d, in, "nodes", JSON_OBJECT);
	json_object_foreach (nodes, id, node) {
		d->node_id = id;
		read_node(d, topology, id, expect(d, node, JSON_OBJECT, "the node"));
		pk_arena_reset(&d->scratch);
	}
	d->topology_name = "top level";
	d->node_id = "";
}

struct report *report_decode(enum report_format format, struct pk_bytes in,
			     const char *control_prefix, struct pk_err *err)
{
	json_auto_t *tree = format == REPORT_JSON ? report_tree_of_json(in, err)
						  : report_tree_of_msgpack(in, err);
	struct decoder d = { .control_prefix = control_prefix,
			     .topology_name = "top level",
			     .node_id = "" };

	if (tree == NULL)
		return NULL;
	d.report = report_new();
	if (!json_is_object(tree))
		note_fault(&d, "the report", "an object");
	for (enum topology t = TOPOLOGY_NONE + 1; t < TOPOLOGIES; t++)
		read_topology(&d, t, member(&d, tree, topology_infos[t].member, JSON_OBJECT));
	json_t *plugins = member(&d, tree, "Plugins", JSON_ARRAY);
	for (size_t i = 0; i < json_array_size(plugins); i++)
		read_plugin(&d, expect(&d, json_array_get(plugins, i), JSON_OBJECT, "Plugins"));
	pk_arena_release(&d.scratch);
	if (d.fault.code == 0)
		return d.report;
	report_free(d.report);
	pk_err_set(err, d.fault.code, "%s", d.fault.text);
	return NULL;
}
