#include <inttypes.h>

#include "base/mem.h"
#include "view/place.h"
#include "view/summary.h"

struct column {
	const char *id, *label, *type;
};

static void write_columns(const struct column *columns, const char *sorted_by, struct pk_json *out)
{
	pk_json_array(out, "columns");
	for (const struct column *c = columns; c->id != NULL; c++) {
		pk_json_object(out, NULL);
		pk_json_str(out, "id", c->id);
		pk_json_str(out, "label", c->label);
		pk_json_bool(out, "defaultSort", strcmp(c->id, sorted_by) == 0);
		pk_json_str(out, "dataType", c->type);
		pk_json_end(out);
	}
	pk_json_end(out);
}

/* ---- children -------------------------------------------------------------------------------- */

/* clang-format off */
static const struct child_group {
	enum topology topology; /* of the nodes that are looked for */
	const char *view, *label;
	struct column columns[4];
} child_groups[] = {
	{ TOPOLOGY_POD, "pods", "Pods", { { "kubernetes_state", "State", "" }, { "kubernetes_ip", "IP", "ip" } } },
	{ TOPOLOGY_TASK, "tasks", "Tasks", { { "state", "State", "" } } },
	{ TOPOLOGY_CONTAINER, "containers", "Containers",
	  { { "docker_cpu_total_usage", "CPU", "number" }, { "docker_memory_usage", "Memory", "number" } } },
	{ TOPOLOGY_PROCESS, "processes", "Processes",
	  { { "pid", "PID", "number" }, { "process_cpu_usage_percent", "CPU", "number" },
	    { "process_memory_usage_bytes", "Memory", "number" } } },
	{ TOPOLOGY_CONTAINER, "containers-by-image", "Container images", { { 0 } } },
};
/* clang-format on */

/* Returns the id that the node has in the group's view, or NULL if it has none there. */
static const char *id_in(const struct view *v, const struct view_kind *kind,
			 const struct map_node *n, struct pk_buf *scratch)
{
	const char *image = kind->group_key != NULL ? describe_image(v->graph, n) : NULL;

	if (image == NULL)
		return kind->group_key == NULL ? n->id : NULL;
	pk_buf_clear(scratch);
	pk_buf_printf(scratch, "%s;<container_image>", image);
	return pk_buf_str(scratch);
}

static void write_child_group(const struct view *v, const struct view_node *outer,
			      const struct child_group *group, struct pk_json *out)
{
	const struct view_query q = { view_kind_named(group->view), .only_host = outer->host_id,
				      .team = v->query->team,
				      .hides_arguments = v->query->hides_arguments,
				      .hides_environment = v->query->hides_environment };
	struct map_index written = { 0 };
	struct pk_buf scratch = PK_BUF_INIT;
	const struct map_node *n = NULL;
	struct view *inner = NULL;

	if (q.kind->group_key != NULL &&
	    (outer->node == NULL || outer->node->topology != TOPOLOGY_HOST))
		return;
	while (written.count < CHILDREN_MAX &&
	       (n = graph_next(v->graph, group->topology, n)) != NULL) {
		if (place_is_elsewhere(outer->host_id, describe_host_id(n)))
			continue;
		const char *id = n != outer->node && view_contains(v, outer, n) &&
						 place_is_visible(v, n)
					 ? id_in(v, q.kind, n, &scratch)
					 : NULL;

		if (id == NULL || map_index_find(&written, pk_bytes_str(id)) != NULL)
			continue;
		if (inner == NULL) {
			inner = view_build(v->graph, &q, NULL);
			pk_json_object(out, NULL);
			pk_json_str(out, "id", "");
			pk_json_str(out, "label", group->label);
			pk_json_str(out, "topologyId", group->view);
			write_columns(group->columns, "", out);
			pk_json_array(out, "nodes");
		}
		const struct view_node *child = view_find(inner, id);

		map_index_put(&written, pk_bytes_str(child->id), (void *)child);
		summary_write(inner, child, out);
	}
	if (inner != NULL) {
		pk_json_end(out);
		pk_json_end(out);
	}
	view_free(inner);
	map_index_release(&written);
	pk_buf_release(&scratch);
}

/* ---- connections ----------------------------------------------------------------------------- */

static const struct column connection_columns[] = {
	{ "port", "Port", "number" },
	{ "count", "Count", "number" },
	{ "protocol", "Protocol", "" },
	{ "bytes_sent", "Sent", "number" },
	{ "bytes_received", "Received", "number" },
	{ "rtt_us", "Round trip (µs)", "number" },
	{ "retransmits", "Retransmits", "number" },
	{ "failed", "Failed", "number" },
	{ "failure", "Failure", "" },
	{ 0 },
};

struct row {
	const struct view_edge *edge;
	const struct view_node *peer;
};

static int compare_rows(const void *left, const void *right)
{
	const struct row *a = left, *b = right;
	int order = strcmp(a->peer->id, b->peer->id);

	if (order == 0 && a->edge->address != NULL && b->edge->address != NULL)
		order = strcmp(a->edge->address, b->edge->address);
	if (order == 0)
		order = a->edge->sum.port - b->edge->sum.port;
	return order != 0 ? order : a->edge->sum.is_udp - b->edge->sum.is_udp;
}

static void write_entry(struct pk_json *out, const char *id, const char *value)
{
	if (value == NULL)
		return;
	pk_json_object(out, NULL);
	pk_json_str(out, "id", id);
	pk_json_str(out, "label", "");
	pk_json_str(out, "value", value);
	pk_json_end(out);
}

static void write_figure(struct pk_json *out, const char *id, uint64_t value)
{
	pk_json_object(out, NULL);
	pk_json_str(out, "id", id);
	pk_json_str(out, "label", "");
	pk_json_printf(out, "value", "%" PRIu64, value);
	pk_json_end(out);
}

static void write_figures(const struct map_link *sum, bool as_server, struct pk_json *out)
{
	write_figure(out, "port", sum->port);
	write_figure(out, "count", sum->count);
	write_entry(out, "protocol", sum->is_udp ? "udp" : "tcp");
	if (sum->is_unmeasured)
		return;
	write_figure(out, "bytes_sent", as_server ? sum->bytes_received : sum->bytes_sent);
	write_figure(out, "bytes_received", as_server ? sum->bytes_sent : sum->bytes_received);
	write_figure(out, "rtt_us",
		     (as_server && sum->server_rtt_us > 0) || sum->rtt_us == 0 ? sum->server_rtt_us
									       : sum->rtt_us);
	write_figure(out, "retransmits", as_server ? sum->server_retransmits : sum->retransmits);
	write_figure(out, "failed", sum->failed);
	write_entry(out, "failure", link_failure_name(sum->failure));
	write_entry(out, "via", sum->via);
}

static void write_connection(const struct row *row, bool as_server, struct pk_json *out)
{
	const struct view_edge *e = row->edge;
	const char *address = e->address != NULL ? e->address : "";
	bool is_labelled_by_address = row->peer->is_outside && e->address != NULL;
	struct pk_buf minor = PK_BUF_INIT;

	pk_json_object(out, NULL);
	pk_json_printf(out, "id", "%s-%s-%s-%u%s", row->peer->id,
		       is_labelled_by_address ? address : "", is_labelled_by_address ? "" : address,
		       e->sum.port, e->sum.is_udp ? "-udp" : "");
	pk_json_str(out, "nodeId", row->peer->id);
	pk_json_bytes(out, "label",
		      is_labelled_by_address ? pk_bytes_str(address) : row->peer->label);
	if (e->address == NULL)
		view_node_minor(row->peer, &minor);
	else if (!is_labelled_by_address)
		pk_buf_add_str(&minor, address);
	if (minor.len > 0)
		pk_json_bytes(out, "labelMinor", pk_buf_bytes(&minor));
	pk_json_array(out, "metadata");
	write_figures(&e->sum, as_server, out);
	pk_buf_clear(&minor);
	pk_buf_add_bytes(&minor, e->service);
	write_entry(out, "service", minor.len > 0 ? pk_buf_str(&minor) : NULL);
	pk_json_end(out);
	pk_json_end(out);
	pk_buf_release(&minor);
}

static void write_connections(const struct view *v, const struct view_node *n, bool as_server,
			      struct pk_json *out)
{
	struct row *rows = pk_alloc((v->edges.count + 1) * sizeof(*rows));
	size_t count = 0;

	for (const struct view_edge *e = as_server ? n->in : n->out; e != NULL;
	     e = as_server ? e->next_in : e->next_out) {
		if (e->sum.port != 0 && (v->query->team == NULL || view_edge_is_shown(e)))
			rows[count++] = (struct row){ e, as_server ? e->from : e->to };
	}
	qsort(rows, count, sizeof(*rows), compare_rows);
	pk_json_object(out, NULL);
	pk_json_str(out, "id", as_server ? "incoming-connections" : "outgoing-connections");
	pk_json_str(out, "topologyId", v->query->kind->name);
	pk_json_str(out, "label", as_server ? "Inbound" : "Outbound");
	write_columns(connection_columns, "count", out);
	pk_json_array(out, "connections");
	for (size_t i = 0; i < count && i < CONNECTIONS_MAX; i++)
		write_connection(&rows[i], as_server, out);
	pk_json_end(out);
	if (count > CONNECTIONS_MAX)
		pk_json_uint(out, "truncationCount", count - CONNECTIONS_MAX);
	pk_json_end(out);
	free(rows);
}

void details_write_members(const struct view *v, const struct view_node *n, struct pk_json *out)
{
	bool is_leaf = n->is_outside || (n->node != NULL && n->node->topology == TOPOLOGY_PROCESS);

	pk_json_array(out, "children");
	for (size_t i = 0; !is_leaf && i < PK_COUNT(child_groups); i++)
		write_child_group(v, n, &child_groups[i], out);
	pk_json_end(out);
	pk_json_array(out, "connections");
	write_connections(v, n, true, out);
	write_connections(v, n, false, out);
	pk_json_end(out);
}
