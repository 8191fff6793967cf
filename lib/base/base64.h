/*
 * base/base64.h - bytes as text, with libcrypto.
 */
#ifndef PK_BASE_BASE64_H
#define PK_BASE_BASE64_H

#include "base/bytes.h"
#include "base/err.h"

/* Appends the encoding to out: standard alphabet, with padding, no line breaks. */
void pk_base64_encode(struct pk_bytes in, struct pk_buf *out);
/* Appends the encoding for URLs (RFC 4648, 5), without padding. */
void pk_base64_encode_url(struct pk_bytes in, struct pk_buf *out);
/* Appends the decoded bytes to out. PK_EINVAL unless `in` is exactly what pk_base64_encode writes;
 * out is unchanged then. */
PK_CHECKED int pk_base64_decode(struct pk_bytes in, struct pk_buf *out, struct pk_err *err);
/* Like pk_base64_decode, but also accepts what other encoders write: line breaks and blanks, no
 * padding, the URL alphabet. */
PK_CHECKED int pk_base64_decode_any(struct pk_bytes in, struct pk_buf *out, struct pk_err *err);

#endif
