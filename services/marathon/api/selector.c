#include "marathon/api/selector.h"

static bool skip(const char **at, const char *token)
{
	*at += strspn(*at, " \t");
	if (strncmp(*at, token, strlen(token)) != 0)
		return false;
	*at += strlen(token);
	return true;
}

static json_t *read_word(const char **at)
{
	struct pk_buf word = PK_BUF_INIT;

	for (*at += strspn(*at, " \t"); strchr(" \t,=!()", **at) == NULL; ++*at) {
		if (**at == '\\' && (*at)[1] != 0)
			++*at;
		pk_buf_add_u8(&word, (uint8_t) * *at);
	}
	json_t *v = word.len > 0 ? value_string(pk_buf_str(&word)) : NULL;
	pk_buf_release(&word);
	return v;
}

static json_t *read_set(const char **at)
{
	json_auto_t *set = json_array();

	if (!skip(at, "("))
		return NULL;
	do {
		if (json_array_append_new(set, read_word(at)) != 0)
			return NULL;
	} while (skip(at, ","));
	return skip(at, ")") ? json_incref(set) : NULL;
}

/* {"key", "among": true or false, "values"}; json_pack gives NULL if a part is missing. */
static json_t *read_term(const char **at)
{
	json_t *key = read_word(at), *values;
	bool among = skip(at, "==");

	if (among || skip(at, "!=")) {
		values = json_pack("[o]", read_word(at));
	} else {
		among = skip(at, "in");
		values = among || skip(at, "notin") ? read_set(at) : json_array();
	}
	return json_pack("{so sb so}", "key", key, "among", among, "values", values);
}

json_t *selector_parse(const char *text)
{
	json_auto_t *terms = json_array();

	do {
		if (json_array_append_new(terms, read_term(&text)) != 0)
			return NULL;
	} while (skip(&text, ","));
	return *text == 0 ? json_incref(terms) : NULL;
}

bool selector_matches(const json_t *selector, const json_t *labels)
{
	json_t *term;
	size_t i;

	json_array_foreach (selector, i, term) {
		const char *label = json_string_value(
			json_object_get(labels, value_text(term, "key")));

		if (label == NULL ||
		    value_lists(value_at(term, "values"), label) != value_flag(term, "among"))
			return false;
	}
	return true;
}
