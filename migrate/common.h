/*
 * migrate/common.h - what all of zk-migrate shares: the two sides, errors with a cure, and
 * shorthands for JSON documents.
 */
#ifndef PK_MIGRATE_COMMON_H
#define PK_MIGRATE_COMMON_H

#include <inttypes.h>
#include <jansson.h>

#include "api/value.h"
#include "base/mem.h"
#include "base/opt.h"

enum mig_side { MIG_SOURCE, MIG_TARGET };
#define MIG_SIDES 2

static inline enum mig_side mig_other(enum mig_side side)
{
	return side == MIG_SOURCE ? MIG_TARGET : MIG_SOURCE;
}

static inline const char *mig_side_name(enum mig_side side)
{
	return side == MIG_SOURCE ? "source" : "target";
}

/* Works like pk_err_set, and adds a cure: what the user can do about the error. PK_EINVAL means
 * wrong use (exit status 2, HTTP 400), PK_ENOENT that the named thing does not exist (404),
 * PK_ESTATE a refusal (409). */
int mig_fail(struct pk_err *err, int code, const char *cure, const char *fmt, ...) PK_PRINTF(4, 5);
/* Removes the cure from err->text, which keeps the cause, and returns the cure. The result is never
 * NULL, and borrows from `err`. */
const char *mig_take_cure(struct pk_err *err);
/* Copies the error's text without its cure, cut to fit into `bytes`. */
void mig_copy_cause(const struct pk_err *err, char *to, size_t bytes);
/* Returns the error as {"error", "cure", "code"}, owned. */
json_t *mig_error_json(const struct pk_err *err);

/* These convert a value to JSON, and return it owned. */
json_t *mig_json_bytes(struct pk_bytes text); /* any bytes, as one line of text */
json_t *mig_json_text(const char *text);      /* the same; NULL gives null */
json_t *mig_json_time(int64_t wall_ms);       /* RFC 3339 in UTC; 0 gives null */
json_t *mig_json_hex(int64_t number);         /* "0x1f": a zxid, digest or session */
json_t *mig_json_list(const struct pk_strs *list);
void mig_json_dump(const json_t *doc, size_t flags, struct pk_buf *out);

/* Appends text for HTML elements, Markdown and Slack: &, < and > as entities. */
void mig_escape_markup(struct pk_buf *out, const char *text);
char *mig_list_join(const struct pk_strs *list); /* with commas; returns owned */

#endif
