/*
 * secrets/secret_body.h - the bodies of requests about secrets. A core.
 */
#ifndef PK_SECRETS_SECRET_BODY_H
#define PK_SECRETS_SECRET_BODY_H

#include <jansson.h>

#include "base/bytes.h"
#include "base/err.h"

#define MEDIA_BYTES            "application/octet-stream"
#define RESOLVE_ITEMS_MAX      256
#define SECRET_NOTES_BYTES_MAX 8192 /* of description and labels together */

/*
 * Reads the body of a PUT or PATCH: the value itself if it is `binary`, and else {"value": TEXT}. Returns
 * owned {"data": BASE64, "binary": BOOL}, with any "description" and "labels". NULL with PK_EINVAL or
 * PK_ELIMIT; the message never quotes the body.
 */
json_t *secret_body_read(struct pk_bytes body, bool binary, struct pk_err *err);

/*
 * Reads {"secrets": [{"name": "shop/db", "for": "/shop/web", "have": VERSION}]}, and returns the owned
 * array. "have" is optional. NULL with PK_EINVAL.
 */
json_t *resolve_body_read(struct pk_bytes body, struct pk_err *err);

#endif
