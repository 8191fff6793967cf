#include "api/difference.h"

struct comparison {
	struct pk_buf path;
	json_t *changes;
};

static void compare(struct comparison *c, json_t *before, json_t *after);

static void compare_member(struct comparison *c, const char *name, json_t *before, json_t *after)
{
	size_t mark = c->path.len;

	pk_buf_printf(&c->path, "%s%s", mark > 0 ? "." : "", name);
	compare(c, json_object_get(before, name), json_object_get(after, name));
	c->path.len = mark;
}

static void compare_objects(struct comparison *c, json_t *before, json_t *after)
{
	const char *name;
	json_t *ignored;

	json_object_foreach (after, name, ignored)
		compare_member(c, name, before, after);
	json_object_foreach (before, name, ignored)
		if (json_object_get(after, name) == NULL)
			compare_member(c, name, before, after);
}

static void compare_arrays(struct comparison *c, json_t *before, json_t *after)
{
	size_t mark = c->path.len;

	for (size_t i = 0; i < json_array_size(before) || i < json_array_size(after); i++) {
		pk_buf_printf(&c->path, "[%zu]", i);
		compare(c, json_array_get(before, i), json_array_get(after, i));
		c->path.len = mark;
	}
}

static void compare(struct comparison *c, json_t *before, json_t *after)
{
	if (json_is_object(before) && json_is_object(after))
		compare_objects(c, before, after);
	else if (json_is_array(before) && json_is_array(after))
		compare_arrays(c, before, after);
	else if (json_is_number(before) && json_is_number(after)
			 ? json_number_value(before) != json_number_value(after)
			 : !json_equal(before, after))
		json_array_append_new(c->changes, json_pack("{so sO* sO*}", "path",
							    value_string(pk_buf_str(&c->path)),
							    "before", before, "after", after));
}

json_t *difference_of(const json_t *before, const json_t *after)
{
	struct comparison c = { .changes = json_array() };

	compare(&c, (json_t *)before, (json_t *)after);
	pk_buf_release(&c.path);
	return c.changes;
}
