#include "view/summary.h"

#include "api/stamp.h"
#include "base/mem.h"
#include "view/rows.h"

#define GROUP_HOSTS_MAX 100   /* among the parents of a group */
#define CELL_SEPARATOR  "___" /* in PREFIX ROW ___ COLUMN, the key of a cell of a table */
#define MULTI_COLUMN    "multicolumn-table"
#define SILENT_PRIORITY 0.5

struct writer {
	const struct view *view;
	const struct graph *graph;
	struct pk_json *out;
	struct pk_buf scratch;
	const char *list; /* the name of an array that is opened with its first element */
};

static void begin_element(struct writer *w)
{
	if (w->list != NULL)
		pk_json_array(w->out, w->list);
	w->list = NULL;
	pk_json_object(w->out, NULL);
}

static void end_list(struct writer *w)
{
	if (w->list == NULL)
		pk_json_end(w->out);
	w->list = NULL;
}

struct pk_bytes summary_censor(const struct view_query *q, const char *key, const char *value)
{
	if (value == NULL ||
	    (q->hides_environment && strncmp(key, "docker_env_", strlen("docker_env_")) == 0))
		return PK_BYTES_NONE;
	if (q->hides_arguments &&
	    (strcmp(key, "cmdline") == 0 || strcmp(key, "docker_container_command") == 0))
		return pk_bytes(value, strcspn(value, " "));
	return pk_bytes_str(value);
}

static struct pk_bytes shown_value(struct writer *w, const struct map_node *n, const char *key)
{
	return summary_censor(w->view->query, key, describe_value(w->graph, n, key, &w->scratch));
}

static struct templates templates_for(const struct writer *w, const struct view_node *n,
				      Wire__Template__Kind kind)
{
	enum topology t = n->node != NULL ? n->node->topology : TOPOLOGY_NONE;

	return templates_of(graph_templates(w->graph), t, kind);
}

/* ---- metadata and metrics -------------------------------------------------------------------- */

/* Returns the buffer, ready for the text of the list's next element. */
static struct pk_buf *begin_row(struct writer *w)
{
	if (w->list != NULL)
		pk_json_array(w->out, w->list);
	else
		pk_buf_add_u8(w->out->out, ',');
	w->list = NULL;
	return w->out->out;
}

static void write_own_row(struct writer *w, const char *id, const char *label, const char *type,
			  double priority, const char *value)
{
	Wire__Template own = { .id = id, .label = label, .format = type, .priority = priority };
	Wire__Template *t = &own;

	rows_add_metadata(NULL, &t, pk_bytes_str(value), begin_row(w));
}

static void write_metadata(struct writer *w, const struct view_node *n)
{
	struct templates all = templates_for(w, n, WIRE__TEMPLATE__KIND__METADATA);

	w->list = "metadata";
	if (n->silent_since_ms != 0)
		write_own_row(w, "silent_since", "Silent since", "datetime", SILENT_PRIORITY,
			      stamp_time(n->silent_since_ms).text);
	if (n->has_ended)
		write_own_row(w, "state", "State", "", SILENT_PRIORITY, "ended");
	for (size_t i = 0; i < all.count; i++) {
		struct pk_bytes value = shown_value(w, n->node, all.all[i]->id);

		if (value.data != NULL)
			rows_add_metadata(w->view->row_texts, &all.all[i], value, begin_row(w));
	}
	if (n->node == NULL && !n->is_pseudo && n->members != NULL) {
		bool has_containers = n->members->node->topology == TOPOLOGY_CONTAINER;

		pk_buf_clear(&w->scratch);
		pk_buf_printf(&w->scratch, "%zu", n->member_count);
		write_own_row(w, has_containers ? "container" : "process",
			      has_containers ? "# Containers" : "# Processes", "number", 2,
			      pk_buf_str(&w->scratch));
	}
	if (n->node != NULL && n->node->is_cut)
		write_own_row(w, "left_out", "Left out", "", 100,
			      "Some values, because the node has more than the map keeps.");
	end_list(w);
}

static void write_metrics(struct writer *w, const struct view_node *n, bool with_samples)
{
	struct templates all = templates_for(w, n, WIRE__TEMPLATE__KIND__METRIC);

	w->list = "metrics";
	for (size_t i = 0; i < all.count; i++) {
		const struct map_metric *m = map_node_metric(n->node, all.all[i]->id);

		if (m != NULL)
			rows_add_metric(w->view->row_texts, &all.all[i], m, with_samples,
					begin_row(w));
	}
	end_list(w);
}

/* ---- tables ---------------------------------------------------------------------------------- */

static void write_property(struct writer *w, const char *label, struct pk_bytes value)
{
	char id[sizeof("label_") + MAP_KEY_BYTES_MAX] = "label_";

	if (value.data == NULL)
		return;
	strncat(id, label, MAP_KEY_BYTES_MAX);
	pk_json_object(w->out, NULL);
	pk_json_str(w->out, "id", id);
	pk_json_object(w->out, "entries");
	pk_json_str(w->out, "label", label);
	pk_json_bytes(w->out, "value", value);
	pk_json_end(w->out);
	pk_json_end(w->out);
}

/* The cells of one row follow each other, because the keys are sorted. */
static void write_cells(struct writer *w, struct facts cells, size_t prefix_len)
{
	struct pk_bytes open_row = PK_BYTES_NONE;

	for (uint32_t i = 0; i <= cells.count; i++) {
		const char *key = i < cells.count ? cells.all[i]->key + prefix_len : NULL;
		const char *separator = key != NULL ? strstr(key, CELL_SEPARATOR) : NULL;
		struct pk_bytes row = separator != NULL ? pk_bytes(key, (size_t)(separator - key))
							: PK_BYTES_NONE;
		bool continues = open_row.data != NULL && row.data != NULL &&
				 pk_bytes_eq(row, open_row);

		if (open_row.data != NULL && !continues) {
			pk_json_end(w->out);
			pk_json_end(w->out);
		}
		open_row = row;
		if (separator == NULL)
			continue;
		if (!continues) {
			pk_json_object(w->out, NULL);
			pk_json_bytes(w->out, "id", row);
			pk_json_object(w->out, "entries");
		}
		pk_json_str(w->out, separator + strlen(CELL_SEPARATOR), cells.all[i]->value);
	}
}

void summary_write_columns(const Wire__Template *table, struct pk_json *out)
{
	pk_json_str(out, "type", *table->format != '\0' ? table->format : "property-list");
	if (table->n_columns == 0) {
		pk_json_null(out, "columns");
		return;
	}
	pk_json_array(out, "columns");
	for (size_t i = 0; i < table->n_columns; i++) {
		pk_json_object(out, NULL);
		pk_json_str(out, "id", table->columns[i]->id);
		pk_json_str(out, "label", table->columns[i]->label);
		pk_json_str(out, "dataType", table->columns[i]->data_type);
		pk_json_end(out);
	}
	pk_json_end(out);
}

static void write_table(struct writer *w, const Wire__Template *t, const struct map_node *n)
{
	size_t len = strlen(t->prefix);
	struct facts rows = len > 0 ? map_node_prefixed(n, FACTS_LATEST, t->prefix)
				    : (struct facts){ 0 };

	/* Scope's clients expect Docker's tables also when they are empty. */
	if (rows.count + t->n_fixed_rows == 0 && strncmp(t->id, "docker_", strlen("docker_")) != 0)
		return;
	begin_element(w);
	pk_json_str(w->out, "id", t->id);
	pk_json_str(w->out, "label", t->label);
	summary_write_columns(t, w->out);
	pk_json_array(w->out, "rows");
	if (strcmp(t->format, MULTI_COLUMN) == 0) {
		write_cells(w, rows, len);
	} else {
		for (size_t i = 0; i < t->n_fixed_rows; i++)
			write_property(w, t->fixed_rows[i]->value,
				       shown_value(w, n, t->fixed_rows[i]->key));
		for (uint32_t i = 0; i < rows.count; i++)
			write_property(w, rows.all[i]->key + len,
				       summary_censor(w->view->query, rows.all[i]->key,
						      rows.all[i]->value));
	}
	pk_json_end(w->out);
	pk_json_end(w->out);
}

static void write_tables(struct writer *w, const struct view_node *n)
{
	struct templates all = templates_for(w, n, WIRE__TEMPLATE__KIND__TABLE);
	const struct map_node *source = n->node;

	if (source == NULL && strcmp(n->kind, "image") == 0 && n->members != NULL) {
		all = templates_of(graph_templates(w->graph), TOPOLOGY_IMAGE,
				   WIRE__TEMPLATE__KIND__TABLE);
		source = describe_ancestor(w->graph, n->members->node, TOPOLOGY_IMAGE);
		source = source != NULL ? source : n->members->node;
	}
	w->list = "tables";
	for (size_t i = 0; i < all.count; i++)
		write_table(w, all.all[i], source);
	end_list(w);
}

/* ---- parents and adjacency ------------------------------------------------------------------- */

static void write_parent(struct writer *w, const char *id, struct pk_bytes label, enum topology t)
{
	begin_element(w);
	pk_json_str(w->out, "id", id);
	pk_json_bytes(w->out, "label", label);
	pk_json_str(w->out, "topologyId", topology_infos[t].view);
	pk_json_end(w->out);
}

static void write_host_parent(struct writer *w, const char *id)
{
	const struct map_node *host = graph_find(w->graph, id);

	write_parent(w, id, host != NULL ? describe_label(host) : map_id_name(id), TOPOLOGY_HOST);
}

static void write_image_parent(struct writer *w, const struct map_node *n)
{
	const struct map_node *container = describe_ancestor(w->graph, n, TOPOLOGY_CONTAINER);
	const char *image = container != NULL ? describe_image(w->graph, container) : NULL;

	if (image == NULL)
		return;
	pk_buf_clear(&w->scratch);
	pk_buf_add_str(&w->scratch, image);
	pk_buf_add_str(&w->scratch, ";<container_image>");
	write_parent(w, pk_buf_str(&w->scratch), pk_bytes_str(image), TOPOLOGY_IMAGE);
}

static void write_own_parents(struct writer *w, const struct map_node *n)
{
	const struct facts *parents = &n->lists[FACTS_PARENTS];

	for (uint32_t i = 0; i < parents->count; i++) {
		const struct fact *f = parents->all[i];

		if (strcmp(f->key, "host") == 0 || strcmp(f->key, "container_image") == 0)
			continue;
		const struct map_node *parent = graph_find(w->graph, f->value);

		if (parent != NULL && parent != n && topology_infos[parent->topology].view != NULL)
			write_parent(w, parent->id, describe_label(parent), parent->topology);
	}
	write_image_parent(w, n);
}

static int compare_texts(const void *a, const void *b)
{
	return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/* Sorts the pointers to texts in the buffer, drops repeated texts, and returns the count of the rest. */
static size_t sort_distinct(struct pk_buf *pointers)
{
	const char **texts = (const char **)(void *)pointers->data;
	size_t count = pointers->len / sizeof(*texts), kept = 0;

	if (count > 1)
		qsort(texts, count, sizeof(*texts), compare_texts);
	for (size_t i = 0; i < count; i++) {
		if (kept == 0 || strcmp(texts[kept - 1], texts[i]) != 0)
			texts[kept++] = texts[i];
	}
	return kept;
}

static const char *text_at(const struct pk_buf *pointers, size_t i)
{
	return ((const char *const *)(const void *)pointers->data)[i];
}

static void write_parents(struct writer *w, const struct view_node *n)
{
	w->list = "parents";
	if (n->node != NULL)
		write_own_parents(w, n->node);
	pk_buf_clear(&w->scratch);
	if (n->host_id != NULL && strcmp(n->host_id, n->id) != 0)
		pk_buf_add(&w->scratch, &n->host_id, sizeof(n->host_id));
	for (const struct view_member *m = n->members; m != NULL; m = m->next) {
		const char *id = describe_host_id(m->node);

		if (id != NULL)
			pk_buf_add(&w->scratch, &id, sizeof(id));
	}
	for (size_t i = 0, count = sort_distinct(&w->scratch); i < count && i < GROUP_HOSTS_MAX;
	     i++)
		write_host_parent(w, text_at(&w->scratch, i));
	end_list(w);
}

static void write_adjacency(struct writer *w, const struct view_node *n, bool with_hidden)
{
	pk_buf_clear(&w->scratch);
	for (const struct view_edge *e = n->out; e != NULL; e = e->next_out) {
		if (with_hidden || !e->to->is_hidden)
			pk_buf_add(&w->scratch, &e->to->id, sizeof(e->to->id));
	}
	if (w->scratch.len == 0)
		return;
	pk_json_array(w->out, "adjacency");
	for (size_t i = 0, count = sort_distinct(&w->scratch); i < count; i++)
		pk_json_str(w->out, NULL, text_at(&w->scratch, i));
	pk_json_end(w->out);
}

/* ---- the whole ------------------------------------------------------------------------------- */

static const char *shape_of(const struct view_node *n)
{
	if (n->node != NULL)
		return topology_infos[n->node->topology].shape;
	if (n->is_outside)
		return strcmp(n->kind, "internet") == 0 ? "cloud" : "circle";
	return n->members != NULL ? topology_infos[n->members->node->topology].shape : "square";
}

/* A page gives the nodes of one rank one colour. */
static struct pk_bytes rank_of(const struct writer *w, const struct view_node *n)
{
	enum topology t = n->node != NULL ? n->node->topology : TOPOLOGY_NONE;
	const char *image = t == TOPOLOGY_CONTAINER ? describe_image(w->graph, n->node) : NULL;

	if (n->is_pseudo || image != NULL)
		return pk_bytes_str(image != NULL ? image : n->id);
	return t == TOPOLOGY_HOST ? pk_bytes_str("") : n->label;
}

static void write_members(struct writer *w, const struct view_node *n, bool with_samples)
{
	pk_buf_clear(&w->scratch);
	view_node_minor(n, &w->scratch);
	pk_json_str(w->out, "id", n->id);
	pk_json_bytes(w->out, "label", n->label);
	pk_json_str(w->out, "labelMinor", pk_buf_str(&w->scratch));
	pk_json_bytes(w->out, "rank", rank_of(w, n));
	pk_json_str(w->out, "shape", shape_of(n));
	if (n->is_group || (n->is_pseudo && !n->is_outside))
		pk_json_bool(w->out, "stack", true);
	if (n->is_pseudo)
		pk_json_bool(w->out, "pseudo", true);
	write_metadata(w, n);
	write_parents(w, n);
	write_metrics(w, n, with_samples);
	write_tables(w, n);
	write_adjacency(w, n, with_samples);
}

void summary_write_members(const struct view *v, const struct view_node *n, bool with_samples,
			   struct pk_json *out)
{
	struct writer w = { v, v->graph, out, .list = NULL };

	write_members(&w, n, with_samples);
	pk_buf_release(&w.scratch);
}

void summary_write(const struct view *v, const struct view_node *n, struct pk_json *out)
{
	pk_json_object(out, NULL);
	summary_write_members(v, n, false, out);
	pk_json_end(out);
}

/* Each fact and metric is an allocation of its own. Fetched together, their cache misses overlap. */
static void prefetch(const struct map_node *n)
{
	for (enum fact_list list = 0; list < FACT_LISTS; list++) {
		for (uint32_t i = 0; i < n->lists[list].count; i++)
			__builtin_prefetch(n->lists[list].all[i]->key);
	}
	for (uint32_t i = 0; i < n->metric_count; i++)
		__builtin_prefetch(n->metrics[i]->samples);
}

void summary_write_view(const struct view *v, struct pk_json *out)
{
	struct writer w = { v, v->graph, out, .list = NULL };

	pk_json_object(out, NULL);
	pk_json_object(out, "nodes");
	for (const struct view_node *n = v->nodes; n != NULL; n = n->next) {
		if (n->is_hidden)
			continue;
		if (n->node != NULL)
			prefetch(n->node);
		pk_json_object(out, n->id);
		write_members(&w, n, false);
		pk_json_end(out);
	}
	pk_json_end(out);
	pk_json_end(out);
	pk_buf_release(&w.scratch);
}
