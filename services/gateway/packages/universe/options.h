/*
 * universe/options.h - a package's options: the defaults of its schema, with the user's values over them. Pure.
 */
#ifndef PK_UNIVERSE_OPTIONS_H
#define PK_UNIVERSE_OPTIONS_H

#include "api/schema.h"

#define OPTIONS_DEFAULTS_MAX 20000 /* schemas that are searched for defaults */

/* Returns an owned object with the defaults of all properties, nested as the schema is. */
json_t *options_defaults(const json_t *schema);
/* Returns owned: `base` with the members of `over`. Objects are merged, and null removes a member. Both may be NULL. */
json_t *options_merge(const json_t *base, const json_t *over);

/*
 * Returns an owned copy of options as a person wrote them, in the form that the schema wants. A key "a.b" becomes
 * two levels, and a string that spells the wanted number, boolean or list becomes that value.
 *
 * An option that neither the schema nor the set `used` (of dotted names) knows gets a warning. It gets a fault
 * instead if it looks like a misspelling, or if the schema has that name at another level.
 */
json_t *options_tidy(const json_t *schema, const json_t *given, const json_t *used,
		     struct faults *f);

/* Returns owned: the earlier values that differ from the defaults of `schema`, for the options that either schema marks
 * with "keptOnUpdate". A text that the earlier schema lacks was empty, and such a boolean was false. */
json_t *options_kept(const json_t *earlier_schema, const json_t *earlier_options,
		     const json_t *schema);

/* Returns the schema of the option with a dotted name, borrowed; NULL if there is none. */
const json_t *options_find(const json_t *schema, const char *name);
/* Returns an owned object with the schema of each option that has no properties of its own, by dotted name. */
json_t *options_list(const json_t *schema);
/* Appends a path of struct faults as a dotted name: "/service/name" gives "service.name". */
void options_add_name(const char *path, struct pk_buf *out);

#endif
