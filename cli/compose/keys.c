#include "cli/compose/keys.h"

#include <ctype.h>
#include <math.h>

#include "base/duration.h"
#include "base/mem.h"
#include "base/number.h"

#define NUMBER_MAX 1e15

static const struct compose_key *find_key(const struct compose_key *keys, const char *name)
{
	while (keys->name != NULL && strcmp(keys->name, name) != 0)
		keys++;
	return keys->name != NULL ? keys : NULL;
}

const char *keys_place(const json_t *object, const char *key)
{
	const json_t *places = json_object_get(object, KEYS_PLACES);

	return value_text_or(places, key, value_str(places, KEYS_PLACES));
}

/* ---- scalars ---- */

json_t *keys_text(const json_t *scalar)
{
	char text[PK_REAL_TEXT_BYTES];
	double real = json_real_value(scalar);

	if (json_is_boolean(scalar))
		return json_string(json_is_true(scalar) ? "true" : "false");
	if (json_is_integer(scalar))
		return json_sprintf("%lld", json_integer_value(scalar));
	if (json_is_real(scalar))
		return fabs(real) < NUMBER_MAX && real == (double)(int64_t)real
			       ? json_sprintf("%.0f", real)
			       : json_string(pk_real_text(real, text));
	return json_is_string(scalar) ? json_incref((json_t *)scalar) : NULL;
}

static json_t *parse_bool(const char *text)
{
	static const char *const words[] = { "false", "true", "no", "yes", "off", "on", "n", "y" };

	for (size_t i = 0; i < PK_COUNT(words); i++)
		if (strcasecmp(text, words[i]) == 0)
			return json_boolean(i % 2 == 1);
	return NULL;
}

static json_t *parse_number(const char *text, enum key_type type)
{
	static const char units[] = "kmgt";
	char *end;
	double number = strtod(text, &end);

	if (end == text)
		return NULL;
	if (type == KEY_BYTES) {
		end += *end == ' ';
		const char *unit = *end != '\0' ? strchr(units, tolower((unsigned char)*end))
						: NULL;
		if (unit != NULL) {
			number *= (double)(1LL << (10 * (unit - units + 1)));
			end += end[1] == 'i' ? 2 : 1;
		}
		end += *end == 'b' || *end == 'B';
	}
	if (*end != '\0' || !(fabs(number) < NUMBER_MAX) ||
	    (type == KEY_INTEGER && number != (double)(int64_t)number))
		return NULL;
	return type == KEY_REAL ? json_real(number) : json_integer((json_int_t)number);
}

static bool is_allowed(const struct compose_key *key, const char *text)
{
	pk_strs_auto_t words = pk_strs_split(key->words != NULL ? key->words : "", ", ");

	return key->words == NULL || pk_strs_has(&words, text);
}

static json_t *parse_scalar(struct source *s, const struct compose_key *key, const char *text)
{
	int64_t ms = 0;

	if (key->type == KEY_TEXT)
		return is_allowed(key, text) ? json_string(text) : NULL;
	if (key->type == KEY_PATH)
		return source_resolve(s, text);
	if (key->type == KEY_DURATION)
		return strcmp(text, "0") == 0 || pk_duration_parse_ms(text, &ms) ? json_integer(ms)
										 : NULL;
	return key->type == KEY_BOOL ? parse_bool(text) : parse_number(text, key->type);
}

static json_t *read_scalar(struct source *s, const struct compose_key *key, const json_t *in)
{
	static const char *const expected[] = {
		[KEY_TEXT] = "a text, in quotes if it has a colon",
		[KEY_PATH] = "a path",
		[KEY_BOOL] = "true or false",
		[KEY_INTEGER] = "a whole number",
		[KEY_REAL] = "a number such as 0.5",
		[KEY_BYTES] = "a size such as 512m or 2g",
		[KEY_DURATION] = "a time with a unit, such as 30s",
	};
	json_auto_t *text = keys_text(in);
	json_t *value = text != NULL ? parse_scalar(s, key, json_string_value(text)) : NULL;

	if (value == NULL)
		SOURCE_PROBLEM(s, "write %s%s, not %.60s", key->words != NULL ? "one of " : "",
			       key->words != NULL ? key->words : expected[key->type],
			       json_string_length(text) > 0 ? json_string_value(text)
			       : json_is_array(in)          ? "a list"
			       : json_is_object(in)         ? "a mapping"
							    : "an empty value");
	return value;
}

/* ---- collections ---- */

static const struct compose_key any_text = { "", .type = KEY_TEXT };

static json_t *read_list(struct source *s, const struct compose_key *key, json_t *in);

static json_t *read_pairs(struct source *s, json_t *in)
{
	json_auto_t *list = json_is_array(in) ? read_list(s, &any_text, in) : NULL;
	json_t *pairs = json_object();

	if (list == NULL && !json_is_object(in))
		SOURCE_PROBLEM(s, "write a mapping, or a list of NAME=VALUE");
	DOC_EACH (item, list) {
		const char *pair = json_string_value(item.at);
		size_t len = strcspn(pair, "=");

		json_object_setn_new(pairs, pair, len,
				     pair[len] == '=' ? json_string(pair + len + 1) : json_null());
	}
	DOC_MEMBERS (in, name, value) {
		size_t mark = source_enter(s, name);

		json_object_set_new(pairs, name,
				    json_is_null(value) ? value : read_scalar(s, &any_text, value));
		source_leave(s, mark);
	}
	return pairs;
}

static json_t *read_long_form(struct source *s, const struct compose_key *key, json_t *in)
{
	if (in == NULL || key->type == KEY_ANY)
		return json_incref(in);
	if (key->type == KEY_WORDS)
		return read_list(s, &any_text, in);
	if (key->type == KEY_PAIRS)
		return read_pairs(s, in);
	if (key->type != KEY_OBJECT)
		return read_scalar(s, key, in);
	json_auto_t *object = key->short_for != NULL && !json_is_object(in)
				      ? json_pack("{sO}", key->short_for, in)
				      : json_incref(in);
	return keys_read(s, key->keys, object);
}

static json_t *read_one(struct source *s, const struct compose_key *key, json_t *in)
{
	json_auto_t *expanded = key->expand != NULL ? key->expand(s, in) : json_incref(in);

	return read_long_form(s, key, expanded);
}

static json_t *read_list(struct source *s, const struct compose_key *key, json_t *in)
{
	json_auto_t *items = json_is_array(in) ? json_incref(in) : json_pack("[O]", in);
	json_t *list = json_array();

	DOC_EACH (item, items) {
		size_t mark = source_enter_item(s, item.index);
		json_auto_t *expanded = key->expand != NULL ? key->expand(s, item.at)
							    : json_pack("[O]", item.at);

		if (!json_is_array(expanded))
			json_array_append_new(list, read_long_form(s, key, expanded));
		DOC_EACH (part, expanded)
			json_array_append_new(list, read_long_form(s, key, part.at));
		source_leave(s, mark);
	}
	return list;
}

static json_t *read_named(struct source *s, const struct compose_key *key, json_t *in)
{
	json_auto_t *names = json_is_object(in) ? NULL : read_list(s, &any_text, in);
	json_t *named = json_object();

	DOC_EACH (each, names)
		json_object_set_new(named, json_string_value(each.at),
				    read_one(s, key, json_null()));
	DOC_MEMBERS (in, name, value) {
		size_t mark = source_enter(s, name);

		json_object_set_new(named, name, read_one(s, key, value));
		source_leave(s, mark);
	}
	return named;
}

/* Other programs' extensions are no problem, but a misplaced or misspelt x-paddock is. */
static void refuse_unknown(struct source *s, const struct compose_key *keys, const char *name)
{
	struct pk_nearest nearest = pk_nearest_to(name);

	if (strncmp(name, "x-", 2) == 0 && pk_edit_distance(name, "x-paddock") > 1)
		return;
	for (; keys->name != NULL; keys++)
		pk_nearest_try(&nearest, keys->name);
	if (nearest.best != NULL)
		SOURCE_PROBLEM(s, "this key is unknown: did you mean %s?", nearest.best);
	else
		SOURCE_PROBLEM(s, "this key is unknown here: check its indentation, or remove it");
}

json_t *keys_read(struct source *s, const struct compose_key *keys, json_t *in)
{
	json_t *places = json_pack("{so}", KEYS_PLACES, value_string(source_place(s)));
	json_t *out = json_pack("{so}", KEYS_PLACES, places);

	if (!json_is_object(in) && !json_is_null(in))
		SOURCE_PROBLEM(s, "write a mapping, with keys such as %s", keys->name);
	DOC_MEMBERS (in, name, value) {
		const struct compose_key *key = find_key(keys, name);
		size_t mark = source_enter(s, name);

		if (key == NULL) {
			refuse_unknown(s, keys, name);
		} else if (!json_is_null(value)) {
			json_object_set_new(places, name, value_string(source_place(s)));
			json_object_set_new(out, name,
					    key->shape == KEY_LIST    ? read_list(s, key, value)
					    : key->shape == KEY_NAMED ? read_named(s, key, value)
								      : read_one(s, key, value));
		}
		source_leave(s, mark);
	}
	return out;
}

/* ---- merging ---- */

/* Returns owned: a text that is equal for items of which only the later one counts. */
static char *identity_of(const struct compose_key *key, json_t *item)
{
	if (key->identity != NULL)
		return pk_strdup(value_str(item, key->identity));
	json_auto_t *bare = json_copy(item);
	json_object_del(bare, KEYS_PLACES);
	return json_dumps(bare, JSON_ENCODE_ANY | JSON_SORT_KEYS);
}

static void merge_lists(const struct compose_key *key, json_t *base, json_t *later)
{
	json_auto_t *unique = json_object();

	json_array_extend(base, later);
	DOC_EACH (each, base) {
		pk_text_auto_t *identity = identity_of(key, each.at);

		json_object_set(unique, identity, each.at);
	}
	json_array_clear(base);
	DOC_MEMBERS (unique, ignored, item)
		json_array_append(base, item);
}

void keys_merge(const struct compose_key *keys, json_t *base, json_t *later)
{
	DOC_MEMBERS (later, name, value) {
		const struct compose_key *key = find_key(keys, name);

		if (key == NULL || key->type == KEY_PAIRS)
			json_object_update(value_ensure(base, name, json_object()), value);
		else if (key->shape == KEY_LIST)
			merge_lists(key, value_ensure(base, name, json_array()), value);
		else if (key->type != KEY_OBJECT)
			json_object_set(base, name, value);
		else if (key->shape == KEY_ONE)
			keys_merge(key->keys, value_ensure(base, name, json_object()), value);
		else
			DOC_MEMBERS (value, inner, member)
				keys_merge(key->keys,
					   value_ensure(value_ensure(base, name, json_object()),
							inner, json_object()),
					   member);
	}
}

/* ---- what cannot work ---- */

void keys_judge(struct project *p, const struct compose_key *keys, const json_t *object)
{
	DOC_MEMBERS (object, name, value) {
		const struct compose_key *key = find_key(keys, name);

		if (key == NULL || (key->is_on ? json_is_true(value) : json_is_false(value)))
			continue;
		if (key->refusal != NULL)
			project_problem(p, keys_place(object, name), "%s", key->refusal);
		if (key->note != NULL)
			project_note(p, keys_place(object, name), "this key has no effect: %s",
				     key->note);
		if (key->type != KEY_OBJECT)
			continue;
		if (key->shape == KEY_ONE)
			keys_judge(p, key->keys, value);
		DOC_EACH (item, value)
			keys_judge(p, key->keys, item.at);
		DOC_MEMBERS (key->shape == KEY_NAMED ? value : NULL, inner, member)
			keys_judge(p, key->keys, member);
	}
}
