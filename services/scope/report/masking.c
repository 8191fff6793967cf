#include "report/masking.h"

#include "report/mask.h"

/* Returns the name under which a member's value counts: a variable may be {"name": NAME, "value": VALUE}. */
static const char *name_of(const json_t *object, const char *member)
{
	if (strcmp(member, "value") != 0)
		return member;
	return value_text_or(object, "name", value_text_or(object, "key", member));
}

/* Only these members hold what a user has written freely. Ids elsewhere would be taken for random tokens. */
static bool is_free_text(const char *member)
{
	static const char *const members[] = { "env",  "environment", "labels",     "cmd",
					       "args", "command",     "arguments",  "fetch",
					       "uris", "artifacts",   "parameters", "shell",
					       "argv" };

	for (size_t i = 0; i < PK_COUNT(members); i++)
		if (strcmp(member, members[i]) == 0)
			return true;
	return false;
}

struct walk {
	struct mask mask;
	bool is_learning; /* the first pass learns the secrets, so that the second finds them anywhere */
};

static void visit_string(struct walk *w, json_t *v, const char *name)
{
	struct pk_bytes text = pk_bytes(json_string_value(v), json_string_length(v));
	struct pk_buf masked = PK_BUF_INIT;

	if (w->is_learning) {
		pk_buf_printf(&masked, "%s=%s", name, json_string_value(v));
		mask_learn_variable(&w->mask, pk_buf_str(&masked));
		pk_buf_release(&masked);
		return;
	}
	mask_value(&w->mask, pk_bytes_str(name), text, &masked);
	if (json_string_set(v, pk_buf_str(&masked)) != 0)
		json_string_set(v, MASK_TEXT);
	pk_buf_release(&masked);
}

static void visit(struct walk *w, json_t *v, const char *name, bool is_free)
{
	const char *member;
	json_t *inner;
	size_t i;

	if (json_is_string(v) && is_free)
		visit_string(w, v, name);
	json_array_foreach (v, i, inner) {
		/* In a list of arguments, an option names the value behind it. */
		const char *before = i > 0 ? json_string_value(json_array_get(v, i - 1)) : NULL;
		bool follows_option = before != NULL && before[0] == '-' &&
				      strchr(before, '=') == NULL;

		visit(w, inner, follows_option ? before : "", is_free);
	}
	json_object_foreach (v, member, inner) {
		/* The "key" of {"key": NAME, "value": VALUE} is a name, and no secret. */
		if (strcmp(member, "key") != 0 || json_object_get(v, "value") == NULL)
			visit(w, inner, name_of(v, member), is_free || is_free_text(member));
	}
}

void mask_definition(json_t *definition)
{
	struct walk w = { .is_learning = true };

	visit(&w, definition, "", false);
	w.is_learning = false;
	visit(&w, definition, "", false);
	mask_release(&w.mask);
}
