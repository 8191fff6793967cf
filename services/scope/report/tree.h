/*
 * report/tree.h - the two encodings of Weave Scope's reports, read into one kind of tree. Pure.
 *
 * Both return owned, or NULL with PK_EINVAL or PK_ELIMIT. Every number in the tree is a real, and every
 * string is UTF-8 without a NUL.
 */
#ifndef PK_REPORT_TREE_H
#define PK_REPORT_TREE_H

#include <jansson.h>

#include "base/bytes.h"
#include "base/err.h"

json_t *report_tree_of_json(struct pk_bytes in, struct pk_err *err);
/* A binary time under the key "timestamp" or "date" becomes a number of milliseconds since 1970. */
json_t *report_tree_of_msgpack(struct pk_bytes in, struct pk_err *err);

#endif
