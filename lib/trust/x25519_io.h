/*
 * trust/x25519_io.h - key pairs of the kind that WireGuard uses, as base64 text.
 */
#ifndef PK_TRUST_X25519_IO_H
#define PK_TRUST_X25519_IO_H

#include "base/bytes.h"
#include "base/err.h"

#define X25519_KEY_BYTES  32
#define X25519_TEXT_BYTES 45 /* with the final NUL */

struct x25519_pair {
	char private_key[X25519_TEXT_BYTES], public_key[X25519_TEXT_BYTES];
};

PK_CHECKED int x25519_generate(struct x25519_pair *out, struct pk_err *err);
/* Fills *out from the text of a private key. PK_EINVAL. */
PK_CHECKED int x25519_restore(struct x25519_pair *out, struct pk_bytes private_key,
			      struct pk_err *err);

#endif
