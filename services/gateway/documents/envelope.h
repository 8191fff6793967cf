/*
 * documents/envelope.h - the stored form of a document. A core.
 *
 *     {"format": 1, "revision": N, "origin": N, "value": VALUE}
 *     {"format": 1, "revision": N, "origin": N, "sealed": "BASE64"}
 *
 * The origin is the revision with which the document was created.
 */
#ifndef PK_DOCUMENTS_ENVELOPE_H
#define PK_DOCUMENTS_ENVELOPE_H

#include <jansson.h>

#include "base/bytes.h"
#include "base/err.h"

#define ENVELOPE_FORMAT 1
#define REVISION_MAX    ((INT64_C(1) << 53) - 1) /* every reader of JSON keeps it exact */

struct envelope {
	int64_t revision, origin;
	json_t *value;        /* owned; NULL if it is sealed */
	struct pk_buf sealed; /* owned */
};

/* Fills *out, which must be released after a success. PK_ECORRUPT, or PK_EFOREIGN for a later format. */
PK_CHECKED int envelope_parse(struct envelope *out, struct pk_bytes stored, struct pk_err *err);
void envelope_write(const struct envelope *e, struct pk_buf *out); /* appends */
void envelope_release(struct envelope *e);

/* Parses a value as envelope_write_value wrote it. Returns owned, or NULL. */
json_t *envelope_parse_value(struct pk_bytes text);
void envelope_write_value(const json_t *value, struct pk_buf *out); /* appends */

/* PK_EINVAL unless the key is UTF-8 of 1 to `bytes_max` bytes. */
PK_CHECKED int envelope_check_key(const char *key, size_t bytes_max, struct pk_err *err);
/* Appends the name of the key's znode. */
void envelope_node_name(const char *key, struct pk_buf *out);
/* Returns the owned key of a znode, or NULL if envelope_node_name never gives that name. */
char *envelope_key(const char *node_name);

#endif
