/*
 * base/version.h - the release and the commit that this program was built from.
 *
 * Only version.c is compiled with them, so a new version or commit compiles one file again.
 */
#ifndef PK_BASE_VERSION_H
#define PK_BASE_VERSION_H

#define PK_VERSIONED_BYTES 96
/* If a request to a route that is not public has this header field, the answer has it too, as "VERSION COMMIT". */
#define PK_BUILD_FIELD     "X-Paddock-Build"

extern const char pk_version[]; /* "0.2.0", from the file VERSION */
extern const char pk_product[]; /* "paddock 0.2.0" */
extern const char pk_commit[];  /* eight hexadecimal digits, or "unknown" for sources without git */

/* Writes the version between two short texts into `out`, and returns `out`. */
const char *pk_versioned(char out[PK_VERSIONED_BYTES], const char *before, const char *after);
/* The same, in a buffer that lasts until the end of the enclosing block. */
#define PK_VERSIONED(before, after) pk_versioned((char[PK_VERSIONED_BYTES]){ 0 }, before, after)

/* Returns what --version prints after the program's name. Scripts compare that line with the released form, so the
 * commit is added only if standard output is a terminal. */
const char *pk_version_shown(void);

#endif
