#include "universe/json_schema.h"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

#include "base/opt.h"

#define PATTERN_STEPS_MAX 100000 /* of PCRE2, for one match */
#define PATTERN_COST      20     /* in our steps */
#define EXACT_MAX         9e15   /* every double beyond it is whole */

struct checker {
	const json_t *root;
	size_t depth, steps;
	struct pk_err err; /* the first fault of the schema itself; it ends the check */
};

static void check(struct checker *c, const json_t *schema, const json_t *value, struct faults *f);

/* Returns whether the check may go on. */
static bool spend(struct checker *c, size_t steps)
{
	c->steps += steps;
	if (c->err.code == 0 && c->steps > JSON_SCHEMA_STEPS_MAX)
		pk_err_set(&c->err, PK_ELIMIT, "the check takes more than %d steps",
			   JSON_SCHEMA_STEPS_MAX);
	return c->err.code == 0;
}

static bool passes(struct checker *c, const json_t *schema, const json_t *value)
{
	struct faults scratch = {
		.count = SCHEMA_FAULTS_MAX
	}; /* full, so faults are only counted */

	check(c, schema, value, &scratch);
	return scratch.count == SCHEMA_FAULTS_MAX;
}

const json_t *json_schema_resolve(const json_t *root, const json_t *schema)
{
	for (int hops = 0; value_text(schema, "$ref") != NULL; hops++) {
		const char *at = value_text(schema, "$ref");

		if (*at++ != '#' || hops == JSON_SCHEMA_DEPTH_MAX)
			return NULL;
		for (schema = root; schema != NULL && *at == '/'; at += 1 + strcspn(at + 1, "/"))
			schema = json_object_getn(schema, at + 1, strcspn(at + 1, "/"));
		if (*at != '\0')
			return NULL;
	}
	return schema;
}

/* ---- any value ---- */

static bool is_whole(double number)
{
	return number > EXACT_MAX || number < -EXACT_MAX || number == (double)(int64_t)number;
}

static const char *type_of(const json_t *value)
{
	static const char *const names[] = {
		[JSON_OBJECT] = "object",   [JSON_ARRAY] = "array", [JSON_STRING] = "string",
		[JSON_INTEGER] = "integer", [JSON_REAL] = "number", [JSON_TRUE] = "boolean",
		[JSON_FALSE] = "boolean",   [JSON_NULL] = "null",
	};

	return json_is_real(value) && is_whole(json_real_value(value)) ? "integer"
								       : names[json_typeof(value)];
}

static bool names_type(const json_t *type, const char *name)
{
	return json_is_string(type) ? strcmp(json_string_value(type), name) == 0
				    : value_lists(type, name);
}

bool json_schema_allows_type(const json_t *schema, const json_t *value)
{
	const json_t *type = json_object_get(schema, "type");

	return (!json_is_string(type) && !json_is_array(type)) ||
	       names_type(type, type_of(value)) ||
	       (json_is_number(value) && names_type(type, "number"));
}

static bool is_same(const json_t *a, const json_t *b)
{
	return json_is_number(a) && json_is_number(b) ? json_number_value(a) == json_number_value(b)
						      : json_equal(a, b);
}

/* Adds a fault whose sentence quotes a keyword's value. */
static void add_quoting(struct faults *f, const char *before, const json_t *quoted,
			const char *after)
{
	struct pk_buf text = PK_BUF_INIT;

	if (f->count < SCHEMA_FAULTS_MAX)
		value_format(quoted, &text);
	faults_add(f, "", "%s %.300s%s", before, pk_buf_str(&text), after);
	pk_buf_release(&text);
}

static void check_enum(struct checker *c, const json_t *allowed, const json_t *value,
		       struct faults *f)
{
	for (size_t i = 0; i < json_array_size(allowed) && spend(c, 1); i++)
		if (is_same(json_array_get(allowed, i), value))
			return;
	if (json_is_array(allowed))
		add_quoting(f, "must be one of", allowed, "");
}

static size_t count_passing(struct checker *c, const json_t *schemas, const json_t *value)
{
	size_t count = 0;

	for (size_t i = 0; i < json_array_size(schemas) && spend(c, 1); i++)
		count += passes(c, json_array_get(schemas, i), value);
	return count;
}

static void check_combinations(struct checker *c, const json_t *schema, const json_t *value,
			       struct faults *f)
{
	const json_t *all = json_object_get(schema, "allOf"),
		     *any = json_object_get(schema, "anyOf"),
		     *one = json_object_get(schema, "oneOf"),
		     *none = json_object_get(schema, "not");

	for (size_t i = 0; i < json_array_size(all) && spend(c, 1); i++)
		check(c, json_array_get(all, i), value, f);
	if (json_is_array(any) && count_passing(c, any, value) == 0)
		add_quoting(f, "must match one of", any, "");
	if (json_is_array(one) && count_passing(c, one, value) != 1)
		add_quoting(f, "must match exactly one of", one, "");
	if (json_is_object(none) && passes(c, none, value))
		add_quoting(f, "must not match", none, "");
}

/* Checks a pair of keywords such as minItems and maxItems. */
static void check_size(const json_t *schema, const char *least_name, const char *most_name,
		       size_t size, const char *unit, struct faults *f)
{
	const json_t *least = json_object_get(schema, least_name),
		     *most = json_object_get(schema, most_name);

	if (json_is_number(least) && (double)size < json_number_value(least))
		faults_add(f, "", "has %zu %s, and needs at least %.0f", size, unit,
			   json_number_value(least));
	if (json_is_number(most) && (double)size > json_number_value(most))
		faults_add(f, "", "has %zu %s, and may have at most %.0f", size, unit,
			   json_number_value(most));
}

/* ---- numbers and strings ---- */

static void check_bound(const json_t *bound, bool exclusive, int sign, double number,
			struct faults *f)
{
	static const char *const words[2][2] = { { "at least", "above" }, { "at most", "below" } };
	double excess = sign * (number - json_number_value(bound));

	if (json_is_number(bound) && (excess > 0 || (exclusive && excess == 0)))
		faults_add(f, "", "is %.10g, and must be %s %.10g", number,
			   words[sign > 0][exclusive], json_number_value(bound));
}

static void check_number(const json_t *schema, double number, struct faults *f)
{
	double factor = value_real(schema, "multipleOf");

	check_bound(value_at(schema, "minimum"), value_flag(schema, "exclusiveMinimum"), -1, number,
		    f);
	check_bound(value_at(schema, "maximum"), value_flag(schema, "exclusiveMaximum"), 1, number,
		    f);
	if (factor <= 0)
		return;
	double times = (number < 0 ? -number : number) / factor;
	double rest = times > EXACT_MAX ? 0 : times - (double)(int64_t)(times + 0.5);
	if (rest > 1e-9 || rest < -1e-9) /* 0.3 / 0.1 is not exactly 3 */
		faults_add(f, "", "is %.10g, and must be a multiple of %.10g", number, factor);
}

static pcre2_code *compile(const char *pattern)
{
	PCRE2_SIZE offset;
	int code;

	return pcre2_compile((PCRE2_SPTR)pattern, PCRE2_ZERO_TERMINATED,
			     PCRE2_UTF | PCRE2_DOLLAR_ENDONLY, &code, &offset, NULL);
}

static bool matches(struct checker *c, const char *pattern, const char *text)
{
	if (!spend(c, PATTERN_COST + (strlen(pattern) + strlen(text)) / 16))
		return true;
	pcre2_code *code = compile(pattern);
	pcre2_match_context *limits = pcre2_match_context_create(NULL);
	pcre2_match_data *data = pcre2_match_data_create(1, NULL);
	int rc = PCRE2_ERROR_NULL;

	PK_ASSERT(limits != NULL && data != NULL);
	pcre2_set_match_limit(limits, PATTERN_STEPS_MAX);
	if (code != NULL)
		rc = pcre2_match(code, (PCRE2_SPTR)text, PCRE2_ZERO_TERMINATED, 0, 0, data, limits);
	if (rc < 0 && rc != PCRE2_ERROR_NOMATCH)
		pk_err_set(&c->err, PK_EINVAL, "the pattern %.200s %s", pattern,
			   code == NULL ? "is malformed" : "takes too long for this text");
	pcre2_match_data_free(data);
	pcre2_match_context_free(limits);
	pcre2_code_free(code);
	return rc != PCRE2_ERROR_NOMATCH;
}

static void check_string(struct checker *c, const json_t *schema, const char *text,
			 struct faults *f)
{
	const char *pattern = value_text(schema, "pattern");
	size_t characters = 0;

	for (const char *at = text; *at != '\0'; at++)
		characters += (*at & 0xc0) != 0x80;
	check_size(schema, "minLength", "maxLength", characters, "characters", f);
	if (spend(c, characters / 256) && pattern != NULL && !matches(c, pattern, text))
		faults_add(f, "", "must match the pattern %.300s", pattern);
}

/* ---- arrays and objects ---- */

static bool has_twins(struct checker *c, const json_t *array)
{
	for (size_t i = 0; i < json_array_size(array) && spend(c, i); i++)
		for (size_t k = 0; k < i; k++)
			if (is_same(json_array_get(array, i), json_array_get(array, k)))
				return true;
	return false;
}

static void check_array(struct checker *c, const json_t *schema, const json_t *array,
			struct faults *f)
{
	const json_t *items = json_object_get(schema, "items");

	check_size(schema, "minItems", "maxItems", json_array_size(array), "items", f);
	if (value_flag(schema, "uniqueItems") && has_twins(c, array))
		faults_add(f, "", "must not have the same item twice");
	for (size_t i = 0; i < json_array_size(array) && spend(c, 1); i++) {
		const json_t *item = !json_is_array(items) ? items
				     : i < json_array_size(items)
					     ? json_array_get(items, i)
					     : json_object_get(schema, "additionalItems");
		size_t mark = faults_enter(f, "(%zu)", i);

		if (json_is_false(item))
			faults_add(f, "", "is one item too many: remove it");
		check(c, item, json_array_get(array, i), f);
		faults_leave(f, mark);
	}
}

static void check_present(struct checker *c, const json_t *schema, const json_t *names,
			  const json_t *object, const char *because_of, struct faults *f)
{
	for (size_t i = 0; i < json_array_size(names) && spend(c, 1); i++) {
		const char *name = json_string_value(json_array_get(names, i));

		if (name == NULL || json_object_get(object, name) != NULL)
			continue;
		const char *description = value_str(
			json_object_get(json_object_get(schema, "properties"), name),
			"description");
		size_t mark = faults_enter(f, "/%s", name);
		if (because_of != NULL)
			faults_add(f, "", "is missing, and %.100s needs it", because_of);
		else if (*description != '\0')
			faults_add(f, "", "is missing: set it. %s", description);
		else
			faults_add(f, "", "is missing: set it");
		faults_leave(f, mark);
	}
}

static void check_member(struct checker *c, const json_t *schema, const char *name,
			 const json_t *value, struct faults *f)
{
	const json_t *own = json_object_get(json_object_get(schema, "properties"), name),
		     *other = json_object_get(schema, "additionalProperties");
	size_t mark = faults_enter(f, "/%s", name);
	bool is_known = own != NULL;
	const char *pattern;
	json_t *matched;

	check(c, own, value, f);
	json_object_foreach (json_object_get(schema, "patternProperties"), pattern, matched) {
		if (!spend(c, 1) || !matches(c, pattern, name))
			continue;
		check(c, matched, value, f);
		is_known = true;
	}
	if (!is_known && json_is_false(other))
		faults_add(f, "", "is not allowed here: remove it");
	else if (!is_known)
		check(c, other, value, f);
	faults_leave(f, mark);
}

static void check_object(struct checker *c, const json_t *schema, const json_t *object,
			 struct faults *f)
{
	const char *name;
	json_t *value;

	check_size(schema, "minProperties", "maxProperties", json_object_size(object), "members",
		   f);
	check_present(c, schema, json_object_get(schema, "required"), object, NULL, f);
	json_object_foreach ((json_t *)object, name, value) {
		const json_t *needs = json_object_get(json_object_get(schema, "dependencies"),
						      name);

		if (!spend(c, 1))
			return;
		check_member(c, schema, name, value, f);
		check_present(c, schema, needs, object, name, f);
		check(c, needs, object, f);
	}
}

static void check(struct checker *c, const json_t *schema, const json_t *value, struct faults *f)
{
	if (!json_is_object(schema) || !spend(c, 1))
		return;
	const json_t *own = json_schema_resolve(c->root, schema);
	if (own == NULL) {
		pk_err_set(&c->err, PK_EINVAL, "\"$ref\": \"%.200s\" names no part of the schema",
			   value_str(schema, "$ref"));
		return;
	}
	if (c->depth == JSON_SCHEMA_DEPTH_MAX) {
		pk_err_set(&c->err, PK_ELIMIT, "schemas are nested more than %d deep",
			   JSON_SCHEMA_DEPTH_MAX);
		return;
	}
	if (!json_schema_allows_type(own, value)) {
		add_quoting(f, "must have the type", json_object_get(own, "type"),
			    json_is_string(value) ? ", but is a string" : "");
		return;
	}
	c->depth++;
	check_enum(c, json_object_get(own, "enum"), value, f);
	if (json_is_number(value))
		check_number(own, json_number_value(value), f);
	else if (json_is_string(value))
		check_string(c, own, json_string_value(value), f);
	else if (json_is_array(value))
		check_array(c, own, value, f);
	else if (json_is_object(value))
		check_object(c, own, value, f);
	check_combinations(c, own, value, f);
	c->depth--;
}

int json_schema_check(const json_t *schema, const json_t *value, struct faults *f,
		      struct pk_err *err)
{
	struct checker c = { .root = schema };

	check(&c, schema, value, f);
	return c.err.code != 0 ? pk_err_set(err, c.err.code, "%s", c.err.text) : 0;
}

/* ---- the schema itself ---- */

#define OF(type)  (1u << JSON_##type)
#define NUMBER    (OF(INTEGER) | OF(REAL))
#define BOOLEAN   (OF(TRUE) | OF(FALSE))
#define TYPE_LIST "object array string integer number boolean null"

enum nesting { FLAT, HOLDS_SCHEMA, HOLDS_NAMED_SCHEMAS };

static const struct keyword {
	const char *names;
	unsigned types;
	const char *form;
	enum nesting nesting;
} keywords[] = {
	{ "title description format pattern id $schema $ref", OF(STRING), "a string", FLAT },
	{ "default media", ~0u, "", FLAT },
	{ "type", OF(STRING) | OF(ARRAY), "the name of a type, or a list of them", FLAT },
	{ "enum required", OF(ARRAY), "a list", FLAT },
	{ "minimum maximum multipleOf", NUMBER, "a number", FLAT },
	{ "minLength maxLength minItems maxItems minProperties maxProperties", OF(INTEGER),
	  "a whole number", FLAT },
	{ "exclusiveMinimum exclusiveMaximum uniqueItems keptOnUpdate", BOOLEAN, "true or false",
	  FLAT },
	{ "items", OF(OBJECT) | OF(ARRAY), "a schema, or a list of them", HOLDS_SCHEMA },
	{ "additionalItems additionalProperties", OF(OBJECT) | BOOLEAN, "a schema, true or false",
	  HOLDS_SCHEMA },
	{ "allOf anyOf oneOf", OF(ARRAY), "a list of schemas", HOLDS_SCHEMA },
	{ "not", OF(OBJECT), "a schema", HOLDS_SCHEMA },
	{ "properties patternProperties definitions dependencies", OF(OBJECT), "an object",
	  HOLDS_NAMED_SCHEMAS },
};

static bool has_word(const char *words, const char *word)
{
	struct pk_strs list = pk_strs_split(words, " ");
	bool found = pk_strs_has(&list, word);

	pk_strs_release(&list);
	return found;
}

static void lint_schema(const json_t *root, const json_t *schema, struct faults *f);

static void lint_nested(const json_t *root, json_t *value, enum nesting nesting, struct faults *f)
{
	const char *name;
	json_t *inner;

	if (nesting == HOLDS_SCHEMA)
		lint_schema(root, value, f);
	for (size_t i = 0; nesting == HOLDS_SCHEMA && i < json_array_size(value); i++)
		lint_schema(root, json_array_get(value, i), f);
	json_object_foreach (nesting == HOLDS_NAMED_SCHEMAS ? value : NULL, name, inner) {
		size_t mark = faults_enter(f, "/%s", name);

		if (!json_is_object(inner) && !json_is_array(inner))
			faults_add(f, "", "must be a schema, such as {\"type\": \"string\"}");
		lint_schema(root, inner, f);
		faults_leave(f, mark);
	}
}

static void lint_keyword(const json_t *root, const char *name, json_t *value, struct faults *f)
{
	for (const struct keyword *k = keywords; k < keywords + PK_COUNT(keywords); k++) {
		if (!has_word(k->names, name))
			continue;
		if ((k->types & (1u << json_typeof(value))) == 0)
			faults_add(f, "", "must be %s", k->form);
		else
			lint_nested(root, value, k->nesting, f);
		return;
	}
	faults_warn(f, "", "is no keyword of JSON Schema's draft 4, and has no effect");
}

static void lint_schema(const json_t *root, const json_t *schema, struct faults *f)
{
	const char *type = value_text(schema, "type"), *pattern = value_text(schema, "pattern");
	pcre2_code *code = pattern != NULL ? compile(pattern) : NULL;
	const char *name;
	json_t *value;

	if (type != NULL && !has_word(TYPE_LIST, type))
		faults_add(f, "/type", "'%.60s' is not one of: " TYPE_LIST, type);
	if (pattern != NULL && code == NULL)
		faults_add(f, "/pattern", "is no regular expression");
	pcre2_code_free(code);
	if (json_schema_resolve(root, schema) == NULL)
		faults_add(f, "/$ref", "names no part of this schema");
	json_object_foreach ((json_t *)schema, name, value) {
		size_t mark = faults_enter(f, "/%s", name);

		lint_keyword(root, name, value, f);
		faults_leave(f, mark);
	}
}

void json_schema_lint(const json_t *schema, struct faults *f)
{
	lint_schema(schema, schema, f);
}
