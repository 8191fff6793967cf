/*
 * trust/keyring_io.h - the keys that protect data at rest: one for each cluster key that is in use.
 *
 * A keyring never changes, so any thread may use it. A sealed value is
 *
 *     1 (format)   key id (4 bytes)   nonce (12)   ciphertext   tag (16)
 *
 * by AES-256-GCM with a random nonce. Keys are derived with HKDF-SHA256.
 */
#ifndef PK_TRUST_KEYRING_IO_H
#define PK_TRUST_KEYRING_IO_H

#include "base/bytes.h"
#include "base/err.h"

#define KEYRING_KEYS_MAX         64
#define KEYRING_KEY_BYTES        32
#define KEYRING_ID_BYTES         9 /* eight hexadecimal digits and a NUL */
#define KEYRING_SEAL_EXTRA_BYTES 33
#define KEYRING_VALUE_BYTES_MAX  (1u << 30)

struct keyring;

/*
 * Derives a keyring from cluster keys, of which the first is the current one. White space around a key does not
 * count, and the same key always gets the same id. Returns owned, or NULL: a key has fewer than 16 bytes.
 */
struct keyring *keyring_new(const char *const *cluster_keys, size_t count, struct pk_err *err);
/* Reads keys.json. Returns owned, or NULL with PK_EINVAL. */
struct keyring *keyring_parse(struct pk_bytes text, struct pk_err *err);
void keyring_write(const struct keyring *k, struct pk_buf *out); /* appends keys.json */
void keyring_free(struct keyring *k);                            /* NULL is allowed */

size_t keyring_count(const struct keyring *k);
const char *keyring_id(const struct keyring *k, size_t i); /* borrowed; 0 is the current key */

/* Appends the sealed value. `context` is associated data, such as the place where the value is stored. */
void keyring_seal(const struct keyring *k, struct pk_bytes context, struct pk_bytes plain,
		  struct pk_buf *out);
/* Appends the plain value. PK_ENOENT: the ring lacks its key. PK_EAUTH: the value was altered, or has another
 * context. PK_EINVAL: it is not a sealed value, or has a later format. */
PK_CHECKED int keyring_open(const struct keyring *k, struct pk_bytes context,
			    struct pk_bytes sealed, struct pk_buf *out, struct pk_err *err);
/* Returns whether the value names the current key, so that it need not be sealed again. */
bool keyring_is_current(const struct keyring *k, struct pk_bytes sealed);

/* Derives the key for a purpose such as "audit chain" from the key `id` (NULL: the current one). Returns false
 * if the ring lacks that id. */
bool keyring_derive(const struct keyring *k, const char *id, const char *purpose,
		    uint8_t out[KEYRING_KEY_BYTES]);

#endif
