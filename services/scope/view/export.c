#include "api/stamp.h"
#include "view/rows.h"
#include "view/summary.h"

#define WINDOW_NS 15000000000

static void write_latest(struct pk_json *out, const char *key, int64_t at_ms, struct pk_bytes value)
{
	pk_json_object(out, key);
	pk_json_str(out, "timestamp", stamp_time(at_ms).text);
	pk_json_bytes(out, "value", value);
	pk_json_end(out);
}

/* Writes the latest values that Scope's format has, and that our own probes do not send as such. */
static void write_derived(const struct graph *g, const struct map_node *n, struct pk_json *out)
{
	const struct facts *controls = &n->lists[FACTS_CONTROLS];
	int64_t now_ms = graph_now_ms(g), silent_ms = graph_node_state(n)->silent_since_ms;
	struct pk_buf scratch = PK_BUF_INIT, active = PK_BUF_INIT;
	const char *uptime = n->topology == TOPOLOGY_HOST ? "uptime" : "docker_container_uptime";

	for (uint32_t i = 0; i < controls->count; i++)
		pk_buf_printf(&active, "%s%s", i > 0 ? ";" : "", controls->all[i]->key);
	const char *const values[][2] = {
		{ "host_node_id", describe_host_id(n) },
		{ "control_probe_id", controls->count > 0 ? controls->all[0]->value : NULL },
		{ "active_controls", controls->count > 0 ? pk_buf_str(&active) : NULL },
		{ uptime, describe_value(g, n, uptime, &scratch) },
	};

	for (size_t i = 0; i < PK_COUNT(values); i++) {
		if (values[i][1] != NULL && map_node_get(n, values[i][0]) == NULL)
			write_latest(out, values[i][0], now_ms, pk_bytes_str(values[i][1]));
	}
	if (silent_ms != 0 && map_node_get(n, "silent_since") == NULL)
		write_latest(out, "silent_since", now_ms, pk_bytes_str(stamp_time(silent_ms).text));
	pk_buf_release(&scratch);
	pk_buf_release(&active);
}

static void write_sets(struct pk_json *out, const char *name, const struct facts *f)
{
	pk_json_object(out, name);
	for (uint32_t i = 0; i < f->count; i++) {
		if (i == 0 || strcmp(f->all[i - 1]->key, f->all[i]->key) != 0)
			pk_json_array(out, f->all[i]->key);
		pk_json_str(out, NULL, f->all[i]->value);
		if (i + 1 == f->count || strcmp(f->all[i + 1]->key, f->all[i]->key) != 0)
			pk_json_end(out);
	}
	pk_json_end(out);
}

/* Only the newest sample is written, as all of them would make a large map's report far too long. */
static void write_metric(const struct map_metric *m, struct pk_json *out)
{
	struct map_metric newest = { .sample_count = m->sample_count > 0 };

	if (m->sample_count > 0)
		newest.samples = &m->samples[m->sample_count - 1];
	pk_json_object(out, m->name);
	rows_write_samples(out, "samples", &newest);
	rows_write_number(out, "min", m->value);
	rows_write_number(out, "max", m->max != 0 ? m->max : m->value);
	pk_json_end(out);
}

static void write_node(const struct graph *g, const struct view_query *q, const struct map_node *n,
		       struct pk_json *out)
{
	const struct facts *latest = &n->lists[FACTS_LATEST], *called = &n->lists[FACTS_ADJACENCY];

	pk_json_object(out, n->id);
	pk_json_str(out, "id", n->id);
	pk_json_str(out, "topology", topology_infos[n->topology].name);
	pk_json_object(out, "latest");
	for (uint32_t i = 0; i < latest->count; i++) {
		const struct fact *f = latest->all[i];
		struct pk_bytes value = summary_censor(q, f->key, f->value);

		if (value.data != NULL)
			write_latest(out, f->key, f->at_ms, value);
	}
	write_derived(g, n, out);
	pk_json_end(out);
	write_sets(out, "sets", &n->lists[FACTS_SETS]);
	write_sets(out, "parents", &n->lists[FACTS_PARENTS]);
	pk_json_object(out, "metrics");
	for (uint32_t i = 0; i < n->metric_count; i++)
		write_metric(n->metrics[i], out);
	pk_json_end(out);
	pk_json_array(out, "adjacency");
	for (uint32_t i = 0; i < called->count; i++)
		pk_json_str(out, NULL, called->all[i]->key);
	pk_json_end(out);
	pk_json_end(out);
}

static void write_template(const Wire__Template *t, struct pk_json *out)
{
	bool is_control = t->kind == WIRE__TEMPLATE__KIND__CONTROL;

	pk_json_object(out, t->id);
	pk_json_str(out, "id", t->id);
	pk_json_str(out, is_control ? "human" : "label", t->label);
	rows_write_number(out, is_control ? "rank" : "priority", t->priority);
	if (is_control) {
		pk_json_str(out, "icon", t->icon);
	} else if (t->kind == WIRE__TEMPLATE__KIND__METRIC) {
		pk_json_str(out, "format", t->format);
		pk_json_str(out, "group", t->group);
	} else if (t->kind == WIRE__TEMPLATE__KIND__METADATA) {
		pk_json_str(out, "dataType", t->format);
		pk_json_uint(out, "truncate", t->truncate);
	} else {
		pk_json_str(out, "prefix", t->prefix);
		summary_write_columns(t, out);
		pk_json_object(out, "fixedRows");
		for (size_t i = 0; i < t->n_fixed_rows; i++)
			pk_json_str(out, t->fixed_rows[i]->key, t->fixed_rows[i]->value);
		pk_json_end(out);
	}
	pk_json_end(out);
}

static void write_topology(const struct graph *g, const struct view_query *q, enum topology t,
			   struct pk_json *out)
{
	static const char *const lists[] = { "metadata_templates", "metric_templates",
					     "table_templates", "controls" };

	pk_json_object(out, topology_infos[t].member);
	pk_json_str(out, "shape", topology_infos[t].shape);
	pk_json_str(out, "label", topology_infos[t].singular);
	pk_json_str(out, "label_plural", topology_infos[t].plural);
	pk_json_object(out, "nodes");
	for (const struct map_node *n = NULL; (n = graph_next(g, t, n)) != NULL;)
		write_node(g, q, n, out);
	pk_json_end(out);
	for (size_t kind = 0; kind < PK_COUNT(lists); kind++) {
		struct templates all = templates_of(graph_templates(g), t,
						    (Wire__Template__Kind)kind);

		pk_json_object(out, lists[kind]);
		for (size_t i = 0; i < all.count; i++)
			write_template(all.all[i], out);
		pk_json_end(out);
	}
	pk_json_end(out);
}

static void write_plugin(const Wire__Plugin *p, struct pk_json *out)
{
	pk_json_object(out, NULL);
	pk_json_str(out, "id", p->id);
	pk_json_str(out, "label", p->label);
	pk_json_str(out, "description", p->description);
	pk_json_array(out, "interfaces");
	for (size_t i = 0; i < p->n_interfaces; i++)
		pk_json_str(out, NULL, p->interfaces[i]);
	pk_json_end(out);
	pk_json_str(out, "api_version", p->api_version);
	pk_json_str(out, "status", p->status);
	pk_json_end(out);
}

void export_write_plugins(const struct graph *g, const char *name, struct pk_json *out)
{
	struct map_index written = { 0 };

	pk_json_array(out, name);
	for (int works = 0; works <= 1; works++) {
		for (const struct graph_probe *p = NULL; (p = graph_next_probe(g, p)) != NULL;) {
			for (size_t i = 0; !p->is_silent && i < p->plugins.count; i++) {
				Wire__Plugin *plugin = p->plugins.all[i];

				if ((strcmp(plugin->status, "ok") == 0) != works ||
				    map_index_find(&written, pk_bytes_str(plugin->id)) != NULL)
					continue;
				map_index_put(&written, pk_bytes_str(plugin->id), plugin);
				write_plugin(plugin, out);
			}
		}
	}
	pk_json_end(out);
	map_index_release(&written);
}

void export_write(const struct graph *g, const struct view_query *q, struct pk_json *out)
{
	pk_json_object(out, NULL);
	for (enum topology t = TOPOLOGY_NONE + 1; t < TOPOLOGIES; t++)
		write_topology(g, q, t, out);
	export_write_plugins(g, "Plugins", out);
	pk_json_int(out, "Window", WINDOW_NS);
	pk_json_bool(out, "Shortcut", false);
	pk_json_end(out);
}
