#include "saved_views/entries.h"

#include "api/stamp.h"
#include "base/encode.h"
#include "base/mem.h"

#define VIEWS "views/"
#define TAGS  "tags/"
/* A dot is encoded too, since "." and ".." are no names of znodes. */
#define KEPT  "-_"

static bool is_of_kind(const char *key, const char *kind)
{
	return strncmp(key, kind, strlen(kind)) == 0;
}

static size_t count_of_kind(const json_t *entries, const char *kind)
{
	size_t count = 0;
	const char *key;
	json_t *entry;

	json_object_foreach ((json_t *)entries, key, entry)
		count += is_of_kind(key, kind);
	return count;
}

/* Returns whether the text is UTF-8 without control characters, and has at most `most` bytes. */
static bool is_plain(struct pk_bytes text, size_t most)
{
	json_auto_t *valid = json_stringn(text.len > 0 ? (const char *)text.data : "", text.len);

	for (size_t i = 0; i < text.len; i++)
		if (text.data[i] < ' ' || text.data[i] == 0x7f)
			return false;
	return valid != NULL && text.len <= most;
}

/* ---- views ----------------------------------------------------------------------------------- */

static char *view_key(struct pk_bytes name)
{
	char *text = pk_strndup((const char *)name.data, name.len);
	struct pk_buf key = PK_BUF_INIT;

	pk_buf_add_str(&key, VIEWS);
	pk_percent_encode(text, KEPT, &key);
	free(text);
	pk_buf_add_u8(&key, '\0');
	return (char *)key.data;
}

const json_t *views_plan_save(const json_t *entries, struct pk_bytes name, const json_t *body,
			      struct author author, json_t *changes, struct pk_err *err)
{
	const char *query = value_text(body, "query");
	json_t *view = NULL;

	if (name.len == 0 || !is_plain(name, VIEW_NAME_BYTES_MAX)) {
		pk_err_set(err, PK_EINVAL,
			   "The name of a view must be 1 to %d bytes of text on one line.",
			   VIEW_NAME_BYTES_MAX);
		return NULL;
	}
	char *key = view_key(name);

	if (query == NULL || strlen(query) > VIEW_QUERY_BYTES_MAX)
		pk_err_set(err, PK_EINVAL,
			   "The field query must be a string of at most %d bytes, such as "
			   "\"view=services&q=failed>0\".",
			   VIEW_QUERY_BYTES_MAX);
	else if (json_object_get(entries, key) == NULL &&
		 count_of_kind(entries, VIEWS) >= VIEWS_MAX)
		pk_err_set(err, PK_ELIMIT,
			   "%d views are saved, which is the limit. Delete one first.", VIEWS_MAX);
	else
		view = json_pack("{ss% ss so* so}", "name", (const char *)name.data, name.len,
				 "query", query, "by", value_string(author.name), "saved",
				 stamp_value(author.now_ms));
	if (view != NULL)
		json_object_set_new(changes, key, view);
	free(key);
	return view;
}

int views_plan_removal(const json_t *entries, struct pk_bytes name, json_t *changes,
		       struct pk_err *err)
{
	char *key = view_key(name);
	bool exists = json_object_get(entries, key) != NULL;

	if (exists)
		json_object_set_new(changes, key, json_null());
	free(key);
	return exists ? 0
		      : pk_err_set(err, PK_ENOENT,
				   "No view has this name. GET /api/views lists them.");
}

json_t *views_list(const json_t *entries)
{
	json_t *views = json_array(), *view;
	const char *key;

	json_object_foreach ((json_t *)entries, key, view) {
		size_t at = json_array_size(views);

		if (!is_of_kind(key, VIEWS) || value_text(view, "name") == NULL ||
		    value_text(view, "query") == NULL)
			continue;
		while (at > 0 && strcmp(value_str(json_array_get(views, at - 1), "name"),
					value_str(view, "name")) > 0)
			at--;
		json_array_insert(views, at, view);
	}
	return views;
}

/* ---- tags ------------------------------------------------------------------------------------ */

static bool is_tag(const char *key, const json_t *entry)
{
	return is_of_kind(key, TAGS) && value_text(entry, "node") != NULL &&
	       value_text(entry, "key") != NULL && value_text(entry, "value") != NULL;
}

static char *tag_key(const char *node, const char *name)
{
	struct pk_buf key = PK_BUF_INIT;

	pk_buf_add_str(&key, TAGS);
	pk_percent_encode(node, KEPT, &key);
	pk_buf_add_u8(&key, '=');
	pk_percent_encode(name, KEPT, &key);
	pk_buf_add_u8(&key, '\0');
	return (char *)key.data;
}

json_t *tags_by_node(const json_t *entries)
{
	json_t *nodes = json_object(), *tag;
	const char *key;

	json_object_foreach ((json_t *)entries, key, tag)
		if (is_tag(key, tag))
			json_object_set(value_ensure(nodes, value_str(tag, "node"), json_object()),
					value_str(tag, "key"), value_at(tag, "value"));
	return nodes;
}

/* A search reads "KEY:VALUE", and splits its terms at spaces. */
static int check_name(const char *field, const char *name, struct pk_err *err)
{
	if (name != NULL && *name != '\0' && strpbrk(name, " :=\"") == NULL &&
	    is_plain(pk_bytes_str(name), TAG_KEY_BYTES_MAX))
		return 0;
	return pk_err_set(err, PK_EINVAL,
			  "Each name in the field %s must be 1 to %d bytes of text without spaces, "
			  "colons, quotes and equals signs.",
			  field, TAG_KEY_BYTES_MAX);
}

static int check_names(const json_t *set, const json_t *removed, struct pk_err *err)
{
	const char *name;
	json_t *value;
	size_t i;

	json_object_foreach ((json_t *)set, name, value) {
		if (check_name("set", name, err) != 0)
			return PK_EINVAL;
		if (!json_is_string(value) ||
		    !is_plain(pk_bytes_str(json_string_value(value)), TAG_VALUE_BYTES_MAX))
			return pk_err_set(err, PK_EINVAL,
					  "The field set.%s must be a string of at most %d bytes "
					  "on one line.",
					  name, TAG_VALUE_BYTES_MAX);
	}
	json_array_foreach (removed, i, value)
		if (check_name("remove", json_string_value(value), err) != 0)
			return PK_EINVAL;
	return 0;
}

static int check_request(const json_t *body, struct pk_err *err)
{
	const json_t *nodes = value_at(body, "nodes");
	const json_t *set = value_at(body, "set"), *removed = value_at(body, "remove");
	size_t count = json_object_size(set) + json_array_size(removed), strings = 0;

	for (size_t i = 0; i < json_array_size(nodes); i++)
		strings += json_is_string(json_array_get(nodes, i));
	if (strings == 0 || strings != json_array_size(nodes) || strings > TAG_NODES_MAX)
		return pk_err_set(err, PK_EINVAL, "The field nodes must list 1 to %d ids of nodes.",
				  TAG_NODES_MAX);
	if ((set != NULL && !json_is_object(set)) || (removed != NULL && !json_is_array(removed)) ||
	    count == 0 || count > TAGS_IN_REQUEST_MAX)
		return pk_err_set(
			err, PK_EINVAL,
			"The fields set (an object of strings) and remove (an array of names) "
			"must name 1 to %d tags together.",
			TAGS_IN_REQUEST_MAX);
	return check_names(set, removed, err);
}

struct tagging {
	const json_t *set, *removed;
	json_t *changes, *by_node;
	int64_t now_ms;
};

/* `n` is NULL for a node that has left the map, whose tags can still be removed. Returns the node's result. */
static json_t *plan_node(const struct tagging *t, const char *id, const struct map_node *n)
{
	json_t *tags = json_object_get(t->by_node, id), *value;
	const char *name;
	size_t i;

	if (n == NULL && (tags == NULL || json_object_size(t->set) > 0))
		return json_pack("{ss si ss}", "id", id, "status", 404, "error",
				 "No node of the map has this id.");
	tags = value_ensure(t->by_node, id, json_object());
	json_array_foreach (t->removed, i, value) {
		char *key = tag_key(id, json_string_value(value));

		if (json_object_del(tags, json_string_value(value)) == 0)
			json_object_set_new(t->changes, key, json_null());
		free(key);
	}
	json_object_foreach (n != NULL ? (json_t *)t->set : NULL, name, value) {
		char *key = tag_key(id, name);

		json_object_set(tags, name, value);
		json_object_set_new(t->changes, key,
				    json_pack("{ss ss ss sO sI}", "node", id, "topology",
					      topology_infos[n->topology].name, "key", name,
					      "value", value, "saved", (json_int_t)t->now_ms));
		free(key);
	}
	return json_pack("{ss si sO}", "id", id, "status", 200, "tags", tags);
}

struct orphan {
	const char *key;
	int64_t saved_ms;
};

static int orphan_compare(const void *left, const void *right)
{
	const struct orphan *a = left, *b = right;

	return a->saved_ms != b->saved_ms ? (a->saved_ms < b->saved_ms ? -1 : 1)
					  : strcmp(a->key, b->key);
}

static int make_room(const json_t *entries, const struct graph *g, json_t *changes,
		     struct pk_err *err)
{
	size_t before = count_of_kind(entries, TAGS), after = before, count = 0;
	const char *key;
	json_t *tag;

	json_object_foreach (changes, key, tag) {
		after += !json_is_null(tag);
		after -= json_object_get(entries, key) != NULL;
	}
	if (after <= TAGS_MAX || after <= before)
		return 0;
	struct orphan *orphans = pk_alloc((before + 1) * sizeof(*orphans));

	json_object_foreach ((json_t *)entries, key, tag)
		if (is_of_kind(key, TAGS) && json_object_get(changes, key) == NULL &&
		    graph_find(g, value_text(tag, "node")) == NULL)
			orphans[count++] = (struct orphan){ key, value_int(tag, "saved") };
	qsort(orphans, count, sizeof(*orphans), orphan_compare);
	for (size_t i = 0; i < count && after > TAGS_MAX; i++, after--)
		json_object_set_new(changes, orphans[i].key, json_null());
	free(orphans);
	return after <= TAGS_MAX
		       ? 0
		       : pk_err_set(err, PK_ELIMIT,
				    "The map keeps %d tags at most. Remove some first.", TAGS_MAX);
}

json_t *tags_plan(const json_t *entries, const struct graph *g, const json_t *body,
		  struct author author, json_t *changes, struct pk_err *err)
{
	if (check_request(body, err) != 0)
		return NULL;
	json_auto_t *by_node = tags_by_node(entries), *results = json_array();
	const struct tagging t = { value_at(body, "set"), value_at(body, "remove"), changes,
				   by_node, author.now_ms };
	json_t *id;
	size_t i;

	json_array_foreach (value_at(body, "nodes"), i, id)
		json_array_append_new(results, plan_node(&t, json_string_value(id),
							 graph_find(g, json_string_value(id))));
	return make_room(entries, g, changes, err) == 0 ? json_incref(results) : NULL;
}

void tags_publish(const json_t *entries, struct graph *g)
{
	struct report *nodes = report_new();
	Wire__Template table = WIRE__TEMPLATE__INIT;
	const char *key;
	json_t *tag;

	table.kind = WIRE__TEMPLATE__KIND__TABLE;
	table.id = table.prefix = TAG_TABLE;
	table.label = "Tags";
	table.format = "property-list";
	json_object_foreach ((json_t *)entries, key, tag) {
		enum topology topology = topology_named(value_str(tag, "topology"));

		if (!is_tag(key, tag) || topology == TOPOLOGY_NONE ||
		    strlen(value_str(tag, "node")) > MAP_ID_BYTES_MAX)
			continue;
		struct map_node *n = report_node(nodes, topology, value_str(tag, "node"));

		n->annotates = true;
		map_node_set_row(n, TAG_TABLE, value_str(tag, "key"), value_str(tag, "value"));
		table.topology = topology;
		report_put_template(nodes, &table);
	}
	graph_replace(g, "tags", nodes);
	report_free(nodes);
}
