/*
 * survey/public.h - what may answer without a login (public.tbl), what a check asks, and the cures. Pure.
 */
#ifndef PK_SURVEY_PUBLIC_H
#define PK_SURVEY_PUBLIC_H

#include "base/bytes.h"

/* Returns whether a path or a word may answer on that port of that kind. "*" asks about the whole port. */
bool public_allows(const char *kind, const char *port, const char *what);
void public_write_table(struct pk_buf *out); /* appends the list as a Markdown table */

/* The questions for one kind of HTTP port, beyond the reads in its OpenAPI document. None changes anything. */
struct exposure {
	const char *kind, *ports;
	const char *prefix; /* by which the gateway reaches such a port; or NULL */
	const char *gets;   /* paths, separated by spaces */
	const char *posts;  /* paths that get an empty object, which no handler accepts */
	const char *cure;   /* for a cluster without a certificate authority */
};
const struct exposure *exposure_of(const char *kind, const char *port); /* or NULL */

/* Returns whether a status shows that a request without a login has passed the daemon's checks. */
bool exposure_is_answer(unsigned status);

#endif
