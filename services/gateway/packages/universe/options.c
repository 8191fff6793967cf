#include "universe/options.h"

#include <strings.h>

#include "base/mem.h"
#include "base/opt.h"
#include "base/text.h"
#include "universe/json_schema.h"

static json_t *properties_of(const json_t *root, const json_t *schema)
{
	return json_object_get(json_schema_resolve(root, schema), "properties");
}

static const json_t *property(const json_t *root, const json_t *schema, const char *name,
			      size_t len)
{
	return json_schema_resolve(root, json_object_getn(properties_of(root, schema), name, len));
}

/* A walk through nested properties. By "$ref" a small schema can describe an endless tree. */
struct walk {
	const json_t *root;
	size_t depth, visits;
};

static bool walk_enters(struct walk *w, const json_t *schema)
{
	w->visits += json_object_size(properties_of(w->root, schema));
	return json_is_object(properties_of(w->root, schema)) && w->depth < JSON_SCHEMA_DEPTH_MAX &&
	       w->visits <= OPTIONS_DEFAULTS_MAX;
}

static json_t *defaults_of(struct walk *w, const json_t *schema)
{
	json_t *own = value_at(json_schema_resolve(w->root, schema), "default"), *inner;
	const char *name;

	if ((own != NULL && !json_is_object(own)) || !walk_enters(w, schema))
		return json_incref(own);
	json_auto_t *members = json_object();
	w->depth++;
	json_object_foreach (properties_of(w->root, schema), name, inner)
		json_object_set_new(members, name, defaults_of(w, inner));
	w->depth--;
	return own != NULL ? options_merge(members, own) : json_incref(members);
}

json_t *options_defaults(const json_t *schema)
{
	json_auto_t *defaults = defaults_of(&(struct walk){ .root = schema }, schema);

	return json_is_object(defaults) ? json_incref(defaults) : json_object();
}

json_t *options_merge(const json_t *base, const json_t *over)
{
	json_t *merged = json_is_object(base) ? json_copy((json_t *)base) : json_object(), *value;
	const char *name;

	json_object_foreach ((json_t *)over, name, value) {
		if (json_is_null(value))
			json_object_del(merged, name);
		else if (json_is_object(value))
			json_object_set_new(merged, name,
					    options_merge(json_object_get(merged, name), value));
		else
			json_object_set(merged, name, value);
	}
	return merged;
}

const json_t *options_find(const json_t *schema, const char *name)
{
	for (const json_t *at = schema; at != NULL; name += strcspn(name, ".") + 1) {
		const json_t *whole = property(schema, at, name, strlen(name));

		if (whole != NULL || strchr(name, '.') == NULL)
			return whole;
		at = property(schema, at, name, strcspn(name, "."));
	}
	return NULL;
}

static void list_below(struct walk *w, const json_t *schema, const char *prefix, json_t *out)
{
	const char *name;
	json_t *inner;

	if (!walk_enters(w, schema) || json_object_size(properties_of(w->root, schema)) == 0) {
		if (*prefix != '\0')
			json_object_set(out, prefix,
					(json_t *)json_schema_resolve(w->root, schema));
		return;
	}
	w->depth++;
	json_object_foreach (properties_of(w->root, schema), name, inner) {
		char *path = pk_asprintf("%.500s%s%.500s", prefix, *prefix != '\0' ? "." : "",
					 name);

		list_below(w, inner, path, out);
		free(path);
	}
	w->depth--;
}

json_t *options_list(const json_t *schema)
{
	json_t *out = json_object();

	list_below(&(struct walk){ .root = schema }, schema, "", out);
	return out;
}

void options_add_name(const char *path, struct pk_buf *out)
{
	for (const char *at = path + (*path == '/'); *at != '\0'; at++)
		pk_buf_add_u8(out, *at == '/' ? '.' : (uint8_t)*at);
}

/* ---- options as people write them ---- */

struct tidier {
	const json_t *root, *used;
	json_t *all; /* owned: options_list, made at the first unknown option */
	size_t unknown;
	struct faults *faults;
};

static json_t *spelled_value(struct pk_bytes text)
{
	static const char *const words[] = { "false", "true", "no", "yes", "off", "on" };

	for (size_t i = 0; i < PK_COUNT(words); i++)
		if (text.len == strlen(words[i]) &&
		    strncasecmp((const char *)text.data, words[i], text.len) == 0)
			return json_boolean(i % 2);
	return text.len > 0 ? value_parse(text, NULL) : NULL;
}

/* Returns owned. A port 80.0 must not reach a template with its point. */
static json_t *as_written_for(const json_t *schema, json_t *value)
{
	double number = json_real_value(value);

	if (json_is_real(value) && value_is(schema, "type", "integer") && number > -1e15 &&
	    number < 1e15)
		return json_integer((json_int_t)number);
	return json_incref(value);
}

/* A fraction is never turned into a string, because the version 1.10 would become "1.1". */
static json_t *coerce(const json_t *schema, json_t *value)
{
	json_auto_t *other = NULL;

	if (json_schema_allows_type(schema, value))
		return as_written_for(schema, value);
	if (json_is_string(value))
		other = spelled_value(pk_text_trim(pk_bytes_str(json_string_value(value))));
	else if (json_is_integer(value))
		other = json_sprintf("%" JSON_INTEGER_FORMAT, json_integer_value(value));
	return other != NULL && json_schema_allows_type(schema, other)
		       ? as_written_for(schema, other)
		       : json_incref(value);
}

/* Returns an owned copy in which all values that the schema describes, at any depth, are coerced. */
static json_t *coerce_within(const json_t *root, const json_t *schema, json_t *value)
{
	json_auto_t *own = coerce(schema, value);
	json_t *copy = json_copy(own), *inner;
	const char *key;
	size_t i;

	if (schema == NULL)
		return copy;
	json_array_foreach (own, i, inner)
		json_array_set_new(
			copy, i,
			coerce_within(root, json_schema_resolve(root, value_at(schema, "items")),
				      inner));
	json_object_foreach (own, key, inner) {
		const json_t *wanted = property(root, schema, key, strlen(key));

		if (wanted == NULL && value_at(schema, "patternProperties") == NULL)
			wanted = json_schema_resolve(root,
						     value_at(schema, "additionalProperties"));
		json_object_set_new(copy, key, coerce_within(root, wanted, inner));
	}
	return copy;
}

static bool is_used(const struct tidier *t, const char *name)
{
	const char *tag;
	json_t *ignored;

	json_object_foreach ((json_t *)t->used, tag, ignored)
		if (strncmp(tag, name, strlen(name)) == 0 && strchr(".", tag[strlen(name)]) != NULL)
			return true;
	return false;
}

static const char *meant_option(struct tidier *t, const json_t *parent, const char *key)
{
	struct pk_nearest nearest = pk_nearest_to(key);
	const char *name;
	json_t *schema;

	json_object_foreach (properties_of(t->root, parent), name, schema)
		pk_nearest_try(&nearest, name);
	if (nearest.best != NULL && nearest.distance <= 2)
		return nearest.best;
	if (t->all == NULL)
		t->all = options_list(t->root);
	json_object_foreach (t->all, name, schema)
		if (strrchr(name, '.') != NULL && strcasecmp(strrchr(name, '.') + 1, key) == 0)
			return name;
	return NULL;
}

static void note_unknown(struct tidier *t, const json_t *parent, const char *key)
{
	const json_t *others = value_at(parent, "additionalProperties");
	bool is_open = json_object_size(properties_of(t->root, parent)) == 0 ||
		       json_is_object(others) || value_at(parent, "patternProperties") != NULL;
	struct pk_buf name = PK_BUF_INIT;

	if ((is_open && parent != t->root) || ++t->unknown > SCHEMA_WARNINGS_MAX)
		return;
	options_add_name(t->faults->path, &name);
	if (!is_used(t, pk_buf_str(&name))) {
		const char *meant = meant_option(t, parent, key);

		if (meant != NULL)
			faults_add(t->faults, "", "is not an option: did you mean '%s'?", meant);
		else
			faults_warn(t->faults, "",
				    "is not an option of this package, and is ignored");
	}
	pk_buf_release(&name);
}

static void tidy_members(struct tidier *t, const json_t *schema, const json_t *given, json_t *out);

static void tidy_member(struct tidier *t, const json_t *parent, const char *key, json_t *value,
			json_t *out)
{
	size_t len = strlen(key);

	if (property(t->root, parent, key, len) == NULL && strlen(t->faults->path) < 128 &&
	    properties_of(t->root, property(t->root, parent, key, strcspn(key, "."))) != NULL)
		len = strcspn(key, ".");
	const json_t *schema = property(t->root, parent, key, len);
	json_auto_t *own = key[len] == '.' ? json_pack("{sO}", key + len + 1, value)
					   : coerce_within(t->root, schema, value);
	size_t mark = faults_enter(t->faults, "/%.*s", (int)len, key);

	if (json_is_null(own))
		faults_warn(t->faults, "",
			    schema != NULL ? "has no value, so its default is used"
					   : "is not an option of this package");
	else if (schema == NULL)
		note_unknown(t, parent, key);
	if (schema != NULL && json_is_object(own)) {
		if (!json_is_object(json_object_getn(out, key, len)))
			json_object_setn_new(out, key, len, json_object());
		tidy_members(t, schema, own, json_object_getn(out, key, len));
	} else {
		json_object_setn(out, key, len, own);
	}
	faults_leave(t->faults, mark);
}

static void tidy_members(struct tidier *t, const json_t *schema, const json_t *given, json_t *out)
{
	const char *key;
	json_t *value;

	json_object_foreach ((json_t *)given, key, value)
		tidy_member(t, schema, key, value, out);
}

json_t *options_tidy(const json_t *schema, const json_t *given, const json_t *used,
		     struct faults *f)
{
	struct tidier t = { .root = schema, .used = used, .faults = f };
	json_t *out = json_object();

	if (given != NULL && !json_is_object(given))
		faults_add(f, "", "the options must be an object, such as {\"service\": {...}}");
	tidy_members(&t, schema, given, out);
	json_decref(t.all);
	return out;
}

/* Returns owned: the value that describes a service whose package did not have the option yet; or NULL. */
static json_t *value_before_option(const json_t *option)
{
	if (value_is(option, "type", "string"))
		return json_string("");
	return value_is(option, "type", "boolean") ? json_false() : NULL;
}

json_t *options_kept(const json_t *earlier_schema, const json_t *earlier_options,
		     const json_t *schema)
{
	json_auto_t *all = options_list(schema), *by_name = json_object();
	struct faults unused = { 0 };
	const char *name;
	json_t *option;

	json_object_foreach (all, name, option) {
		const json_t *before = options_find(earlier_schema, name);
		json_auto_t *usual = before != NULL ? json_incref(value_at(before, "default"))
						    : value_before_option(option);
		json_t *given = value_at(earlier_options, name);
		json_t *earlier = given != NULL ? given : usual;
		bool is_kept = value_flag(option, "keptOnUpdate") ||
			       value_flag(before, "keptOnUpdate");

		if (is_kept && earlier != NULL && !json_equal(earlier, value_at(option, "default")))
			json_object_set(by_name, name, earlier);
	}
	json_t *kept = options_tidy(schema, by_name, all, &unused);

	faults_release(&unused);
	return kept;
}
