/*
 * universe/mustache.h - Mustache templates whose output is JSON text. Pure.
 *
 * A template may have variables, dotted names, {{.}}, sections, inverted sections and comments. {{{x}}} and
 * {{&x}} mean the same as {{x}}. A section is skipped for an absent value, null, false, "" and [].
 *
 * Unlike a general Mustache library, this one follows the JSON that it writes, so that a value can never end the
 * string or the object that it stands in:
 *
 *     inside a string     the value's text is escaped; an array or an object is written as JSON first
 *     outside a string    a number, a boolean, an array or an object is written as JSON, and so is an element of
 *                         an array. Any other string must spell numbers, quoted strings or arrays of those
 */
#ifndef PK_UNIVERSE_MUSTACHE_H
#define PK_UNIVERSE_MUSTACHE_H

#include "api/schema.h"

#define MUSTACHE_BYTES_MAX        (1u << 20)
#define MUSTACHE_DEPTH_MAX        32 /* of sections */
#define MUSTACHE_NAME_BYTES_MAX   200
#define MUSTACHE_OUTPUT_BYTES_MAX (2u << 20)
#define MUSTACHE_STEPS_MAX        200000 /* tags and texts that one rendering visits */

struct mustache;

/* Returns owned, and borrows `text` for life. NULL with PK_EINVAL or PK_ELIMIT; the message names the line. */
struct mustache *mustache_parse(struct pk_bytes text, struct pk_err *err);
void mustache_free(struct mustache *m); /* NULL is allowed */
/* Returns an owned object. Its keys are the names that the template uses, and a value is true if the name is
 * used outside every section. */
json_t *mustache_names(const struct mustache *m);

struct mustache_output { /* zero at first, but for is_plain */
	bool is_plain; /* the template is no JSON: values are written as they are, and all stand outside a string */
	struct pk_buf text;
	json_t *absent; /* owned: a set of the names without a value that stood outside a string */
};

/* Renders the template. A string that may not stand in its place adds a fault at its name. PK_ELIMIT, or
 * PK_EINVAL if the template puts a value behind a backslash. */
PK_CHECKED int mustache_render(const struct mustache *m, const json_t *view,
			       struct mustache_output *out, struct faults *f, struct pk_err *err);
void mustache_output_release(struct mustache_output *out);

/* Appends text as it stands between the quotes of a JSON string, in a form that holds no Mustache tag. */
void mustache_escape(struct pk_bytes text, struct pk_buf *out);

#endif
