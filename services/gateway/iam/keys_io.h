/*
 * iam/keys_io.h - password hashes and public keys, by OpenSSL. Nothing here keeps state, so any thread may call it.
 */
#ifndef PK_IAM_KEYS_IO_H
#define PK_IAM_KEYS_IO_H

#include <jansson.h>

#include "base/bytes.h"

/* Returns an owned hash with a new salt, "$scrypt$ln=15,r=8,p=1$SALT$HASH"; NULL without memory. It takes about
 * 32 MiB and a tenth of a second. */
char *password_hash(const char *password);
/* Returns whether the password has that hash. A NULL hash takes as long, and matches nothing. */
bool password_matches(const char *hash, const char *password);

/* Makes an RSA key of 2048 bits, and appends both halves as PEM. It can take a second. */
void keys_make(struct pk_buf *private_key, struct pk_buf *public_key);
/* Returns NULL if the PEM text is a public key that can verify tokens; else a sentence that says why not. */
const char *keys_fault(const char *public_key);
/* Returns an RSA public key as a JSON Web Key (RFC 7517), owned; or NULL. */
json_t *keys_to_jwk(const char *public_key, const char *key_id);
/* Returns a JSON Web Key as owned PEM; NULL unless it is RSA of 2048 bits or more, or P-256. */
char *keys_from_jwk(const json_t *jwk);

#endif
