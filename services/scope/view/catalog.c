#include "base/mem.h"
#include "view/summary.h"

static void write_stats(const struct view *v, struct pk_json *out)
{
	size_t *last_caller = pk_alloc((v->node_count + 1) * sizeof(*last_caller));
	size_t real = 0, edges = 0;

	for (const struct view_node *n = v->nodes; n != NULL; n = n->next) {
		real += !n->is_hidden && !n->is_pseudo;
		for (const struct view_edge *e = n->out; e != NULL; e = e->next_out) {
			edges += view_edge_is_shown(e) &&
				 last_caller[e->to->number] != n->number + 1;
			last_caller[e->to->number] = n->number + 1;
		}
	}
	pk_json_object(out, "stats");
	pk_json_uint(out, "node_count", v->shown_count);
	pk_json_uint(out, "nonpseudo_node_count", real);
	pk_json_uint(out, "edge_count", edges);
	pk_json_uint(out, "filtered_nodes", v->node_count - v->shown_count);
	pk_json_end(out);
	free(last_caller);
}

static void write_namespaces(const struct graph *g, struct pk_json *out)
{
	pk_json_object(out, NULL);
	pk_json_str(out, "id", "namespace");
	pk_json_str(out, "defaultValue", "");
	pk_json_str(out, "selectType", "union");
	pk_json_str(out, "noneLabel", "All Namespaces");
	pk_json_array(out, "options");
	for (const struct map_node *n = NULL; (n = graph_next(g, TOPOLOGY_NAMESPACE, n)) != NULL;) {
		pk_json_object(out, NULL);
		pk_json_bytes(out, "value", describe_label(n));
		pk_json_bytes(out, "label", describe_label(n));
		pk_json_end(out);
	}
	pk_json_end(out);
	pk_json_end(out);
}

static void write_options(const struct graph *g, const struct view_kind *kind, struct pk_json *out)
{
	if (kind->options == 0) {
		pk_json_null(out, "options");
		return;
	}
	pk_json_array(out, "options");
	view_write_options(kind, out);
	if (kind->has_namespaces && graph_count(g, TOPOLOGY_NAMESPACE) > 0)
		write_namespaces(g, out);
	pk_json_end(out);
}

/* Writes the views that are listed below the one with that name, or at the top for "". */
static int write_level(const struct graph *g, struct view_query q, const char *below,
		       struct pk_json *out, struct pk_err *err)
{
	for (q.kind = view_kinds; q.kind < view_kinds + VIEW_KINDS; q.kind++) {
		if (strcmp(q.kind->below != NULL ? q.kind->below : "", below) != 0)
			continue;
		struct view *v = view_build(g, &q, err);

		if (v == NULL)
			return err->code;
		pk_json_object(out, NULL);
		pk_json_str(out, "name", q.kind->title);
		pk_json_printf(out, "url", "/api/topology/%s", q.kind->name);
		pk_json_int(out, "rank", q.kind->rank);
		pk_json_bool(out, "hide_if_empty", q.kind->hides_if_empty);
		write_options(g, q.kind, out);
		write_stats(v, out);
		view_free(v);
		if (q.kind->below == NULL) {
			pk_json_array(out, "sub_topologies");
			if (write_level(g, q, q.kind->name, out, err) != 0)
				return err->code;
			pk_json_end(out);
		}
		pk_json_end(out);
	}
	return 0;
}

int catalog_write(const struct graph *g, const struct view_query *q, struct pk_json *out,
		  struct pk_err *err)
{
	pk_json_array(out, NULL);
	if (write_level(g, *q, "", out, err) != 0)
		return err->code;
	pk_json_end(out);
	return 0;
}
