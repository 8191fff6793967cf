#include "past/compare.h"

struct comparison {
	struct pk_json *out;
	size_t rows; /* in the open list */
	bool is_truncated;
	struct pk_arena memory;
	struct pk_buf text, scratch;
};

static void open_list(struct comparison *c, const char *name)
{
	pk_json_array(c->out, name);
	c->rows = 0;
}

/* Opens the object of one more row, unless the list is full. */
static bool open_row(struct comparison *c)
{
	c->is_truncated = c->is_truncated || c->rows == COMPARE_ROWS_MAX;
	if (c->rows == COMPARE_ROWS_MAX)
		return false;
	c->rows++;
	pk_json_object(c->out, NULL);
	return true;
}

/* ---- nodes ----------------------------------------------------------------------------------- */

/* Figures differ at any two moments, so only these facts are compared. */
static const struct field {
	const char *name, *key;
} fields[] = {
	{ "state", NULL },
	{ "status", NULL },
	{ "members", NULL },
	{ "version", "marathon_version" },
	{ "image", "marathon_image" },
	{ "tag", "docker_image_tag" },
	{ "restarts", "docker_container_restart_count" },
	{ "ports", "docker_container_ports" },
};

/* Returns the field's value, which lives in the comparison's memory. */
static const char *field_of(struct comparison *c, const struct view *v, const struct view_node *n,
			    const struct field *f)
{
	const char *value = NULL;

	pk_buf_clear(&c->text);
	if (strcmp(f->name, "state") == 0)
		value = node_state_name(view_node_state(n));
	else if (strcmp(f->name, "members") == 0 && n->is_group)
		pk_buf_printf(&c->text, "%zu", n->member_count);
	else if (strcmp(f->name, "status") == 0 && n->node != NULL)
		value = describe_status(n->node);
	else if (f->key != NULL && n->node != NULL)
		value = describe_value(v->graph, n->node, f->key, &c->scratch);
	return pk_arena_text(&c->memory,
			     value != NULL ? pk_bytes_str(value) : pk_buf_bytes(&c->text));
}

static const struct view_node *find_shown(const struct view *v, const char *id)
{
	const struct view_node *n = map_index_find(&v->by_id, pk_bytes_str(id));

	return n != NULL && !n->is_hidden ? n : NULL;
}

static void write_identity(const struct view_node *n, struct pk_json *out)
{
	pk_json_str(out, "id", n->id);
	pk_json_bytes(out, "label", n->label);
	pk_json_str(out, "kind", n->kind);
	pk_json_str(out, "state", node_state_name(view_node_state(n)));
}

static void write_nodes_only_in(struct comparison *c, const struct view *v,
				const struct view *other, const char *name)
{
	open_list(c, name);
	for (const struct view_node *n = v->nodes; n != NULL; n = n->next) {
		if (n->is_hidden || find_shown(other, n->id) != NULL || !open_row(c))
			continue;
		write_identity(n, c->out);
		pk_json_end(c->out);
	}
	pk_json_end(c->out);
}

static void write_if_changed(struct comparison *c, const struct view *before,
			     const struct view *after, const struct view_node *old,
			     const struct view_node *n)
{
	const char *from[PK_COUNT(fields)], *to[PK_COUNT(fields)];
	bool has_changed = false;

	pk_arena_reset(&c->memory);
	for (size_t i = 0; i < PK_COUNT(fields); i++) {
		from[i] = field_of(c, before, old, &fields[i]);
		to[i] = field_of(c, after, n, &fields[i]);
		has_changed = has_changed || strcmp(from[i], to[i]) != 0;
	}
	if (!has_changed || !open_row(c))
		return;
	write_identity(n, c->out);
	pk_json_array(c->out, "fields");
	for (size_t i = 0; i < PK_COUNT(fields); i++) {
		if (strcmp(from[i], to[i]) == 0)
			continue;
		pk_json_object(c->out, NULL);
		pk_json_str(c->out, "name", fields[i].name);
		pk_json_str(c->out, "from", from[i]);
		pk_json_str(c->out, "to", to[i]);
		pk_json_end(c->out);
	}
	pk_json_end(c->out);
	pk_json_end(c->out);
}

static void write_nodes(struct comparison *c, const struct view *before, const struct view *after)
{
	pk_json_object(c->out, "nodes");
	write_nodes_only_in(c, after, before, "added");
	write_nodes_only_in(c, before, after, "removed");
	open_list(c, "changed");
	for (const struct view_node *n = after->nodes; n != NULL; n = n->next) {
		const struct view_node *old = find_shown(before, n->id);

		if (old != NULL && !n->is_hidden)
			write_if_changed(c, before, after, old, n);
	}
	pk_json_end(c->out);
	pk_json_end(c->out);
}

/* ---- links ----------------------------------------------------------------------------------- */

enum link_change { ONLY_HERE, FAILS_ONLY_HERE, FAILED_ONLY_THERE };

/* Returns the edge's key, which is valid until the next call. */
static struct pk_bytes key_of(struct comparison *c, const struct view_edge *e)
{
	pk_buf_clear(&c->text);
	pk_buf_printf(&c->text, "%s\n%s\n%u %d", e->from->id, e->to->id, e->sum.port,
		      e->sum.is_udp);
	return pk_buf_bytes(&c->text);
}

static struct map_index index_edges(struct comparison *c, const struct view *v)
{
	struct map_index index = { 0 };

	for (const struct view_node *n = v->nodes; n != NULL; n = n->next)
		for (struct view_edge *e = n->out; e != NULL; e = e->next_out)
			if (view_edge_is_shown(e))
				map_index_put(&index,
					      pk_bytes_str(pk_arena_text(&c->memory, key_of(c, e))),
					      e);
	return index;
}

static bool has_changed_so(const struct view_edge *e, const struct view_edge *other,
			   enum link_change change)
{
	bool fails = e->sum.failed > 0, other_fails = other != NULL && other->sum.failed > 0;

	return change == ONLY_HERE         ? other == NULL
	       : change == FAILS_ONLY_HERE ? fails && !other_fails
					   : !fails && other_fails;
}

static void write_edge(const struct view_edge *e, struct pk_json *out)
{
	pk_json_str(out, "from", e->from->id);
	pk_json_str(out, "to", e->to->id);
	pk_json_bytes(out, "from_label", e->from->label);
	pk_json_bytes(out, "to_label", e->to->label);
	pk_json_uint(out, "port", e->sum.port);
	pk_json_str(out, "protocol", e->sum.is_udp ? "udp" : "tcp");
	pk_json_uint(out, "count", e->sum.count);
	pk_json_uint(out, "failed", e->sum.failed);
	if (e->sum.failed > 0 && e->sum.failure != LINK_WORKS)
		pk_json_str(out, "failure", link_failure_name(e->sum.failure));
}

static void write_edges(struct comparison *c, const struct view *v, const struct map_index *other,
			enum link_change change, const char *name)
{
	open_list(c, name);
	for (const struct view_node *n = v->nodes; n != NULL; n = n->next) {
		for (const struct view_edge *e = n->out; e != NULL; e = e->next_out) {
			if (!view_edge_is_shown(e) ||
			    !has_changed_so(e, map_index_find(other, key_of(c, e)), change) ||
			    !open_row(c))
				continue;
			write_edge(e, c->out);
			pk_json_end(c->out);
		}
	}
	pk_json_end(c->out);
}

static void write_links(struct comparison *c, const struct view *before, const struct view *after)
{
	struct map_index old = index_edges(c, before), now = index_edges(c, after);

	pk_json_object(c->out, "links");
	write_edges(c, after, &old, ONLY_HERE, "added");
	write_edges(c, before, &now, ONLY_HERE, "removed");
	write_edges(c, after, &old, FAILS_ONLY_HERE, "broke");
	write_edges(c, after, &old, FAILED_ONLY_THERE, "mended");
	pk_json_end(c->out);
	map_index_release(&old);
	map_index_release(&now);
}

void compare_views(const struct view *before, const struct view *after, struct pk_json *out)
{
	struct comparison c = { .out = out };

	write_nodes(&c, before, after);
	write_links(&c, before, after);
	pk_json_bool(out, "truncated", c.is_truncated);
	pk_arena_release(&c.memory);
	pk_buf_release(&c.text);
	pk_buf_release(&c.scratch);
}
