#include "cli/apps/masking.h"

#include "base/base64.h"
#include "base/mem.h"
#include "cli/doc.h"

#define CHANGED " (changed)"

static void learn(struct mask *m, const char *name, const char *value)
{
	pk_text_auto_t *variable = pk_asprintf("%s=%s", name, value);

	mask_learn_variable(m, variable);
}

void masking_learn_variables(struct mask *m, json_t *variables)
{
	DOC_MEMBERS (variables, name, value)
		if (json_is_string(value))
			learn(m, name, json_string_value(value));
}

void masking_learn_base64(struct mask *m, const char *secret)
{
	pk_buf_auto_t value = PK_BUF_INIT;

	if (pk_base64_decode(pk_bytes_str(secret), &value, NULL) == 0) {
		while (value.len > 0 && value.data[value.len - 1] == '\n')
			value.len--;
		learn(m, "secret", pk_buf_str(&value));
	}
}

/* ---- the texts that a user fills ---- */

/* `name` is that of a variable or a label, the argument before this one, or "". */
static void add_text(json_t *texts, const char *place, const char *name, json_t *text)
{
	json_object_set_new(texts, place,
			    json_pack("{so sO}", "name", value_string(name), "text", text));
}

static bool is_one_of(const char *key, const char *words)
{
	pk_strs_auto_t each = pk_strs_split(words, " ");

	return pk_strs_has(&each, key);
}

static void gather(json_t *texts, const char *place, const char *key, json_t *v)
{
	bool has_pairs = is_one_of(key, "env environment labels"),
	     has_words = is_one_of(key, "args argv");
	const char *dot = *place != '\0' ? "." : "", *before = "";

	if (json_is_string(v) && is_one_of(key, "cmd command content shell uri value"))
		add_text(texts, place, "", v);
	DOC_MEMBERS (v, name, member) {
		pk_text_auto_t *inner = pk_asprintf("%s%s%s", place, dot, name);

		if (has_pairs && json_is_string(member))
			add_text(texts, inner, name, member);
		else if (!has_pairs)
			gather(texts, inner, name, member);
	}
	DOC_EACH (item, v) {
		pk_text_auto_t *inner = pk_asprintf("%s.%zu", place, item.index);

		if (has_words && json_is_string(item.at)) {
			add_text(texts, inner,
				 *before == '-' && strchr(before, '=') == NULL &&
						 *json_string_value(item.at) != '-'
					 ? before
					 : "",
				 item.at);
			before = json_string_value(item.at);
		} else {
			gather(texts, inner, "", item.at);
		}
	}
}

/* Returns owned: each place -> {name, text}. The text is the definition's own value. */
static json_t *texts_of(json_t *definition)
{
	json_t *texts = json_object();

	gather(texts, "", "", definition);
	return texts;
}

static char *masked(const struct mask *m, const json_t *entry)
{
	pk_buf_auto_t out = PK_BUF_INIT;

	mask_value(m, pk_bytes_str(value_str(entry, "name")),
		   pk_bytes_str(value_str(entry, "text")), &out);

	return pk_strdup(pk_buf_str(&out));
}

json_t *masking_find(const struct mask *m, json_t *definition)
{
	json_auto_t *texts = texts_of(definition);
	json_t *places = json_array();

	DOC_MEMBERS (texts, place, entry) {
		pk_text_auto_t *known = masked(m, entry), *guessed = masked(NULL, entry);

		if (strcmp(known, guessed) != 0)
			json_array_append_new(places, json_string(place));
	}
	return places;
}

/* ---- hiding ---- */

static void note_masked(struct mask *m, json_t *texts, const json_t *places)
{
	DOC_MEMBERS (texts, place, entry) {
		pk_text_auto_t *text = value_lists(places, place) ? pk_strdup(MASK_TEXT)
								  : masked(m, entry);

		json_object_set_new(entry, "masked", json_string_nocheck(text));
	}
}

static void replace(json_t *texts)
{
	DOC_MEMBERS (texts, place, entry)
		json_string_set_nocheck(value_at(entry, "text"), value_str(entry, "masked"));
}

static void hide_change(struct mask *m, json_t *change)
{
	json_auto_t *from = texts_of(value_at(change, "from")),
		    *to = texts_of(value_at(change, "to"));

	note_masked(m, from, value_at(change, "masked"));
	note_masked(m, to, value_at(change, "masked"));
	DOC_MEMBERS (to, place, entry) {
		const json_t *twin = json_object_get(from, place);

		if (json_equal(value_at(twin, "masked"), value_at(entry, "masked")) &&
		    !json_equal(value_at(twin, "text"), value_at(entry, "text")))
			json_object_set_new(entry, "masked",
					    json_sprintf("%s" CHANGED, value_str(entry, "masked")));
	}
	replace(from);
	replace(to);
}

void masking_hide_changes(struct mask *m, json_t *plan)
{
	static const char *const variables[] = {
		"from.env",   "to.env",           "from.run.env",
		"to.run.env", "from.environment", "to.environment"
	};
	json_auto_t *changes = json_array();
	struct mask own = { 0 };

	m = m != NULL ? m : &own;
	json_array_extend(changes, value_at(plan, "changes"));
	json_array_extend(changes, value_at(plan, "jobs"));
	DOC_EACH (change, changes)
		for (size_t k = 0; k < PK_COUNT(variables); k++)
			masking_learn_variables(m, value_at(change.at, variables[k]));
	DOC_EACH (change, changes)
		hide_change(m, change.at);
	mask_release(&own);
}
