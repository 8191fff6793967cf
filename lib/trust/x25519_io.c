#include "trust/x25519_io.h"

#include <openssl/evp.h>

#include "base/base64.h"

/* Takes `key`, which may be NULL. */
static int write_pair(struct x25519_pair *out, EVP_PKEY *key, struct pk_err *err)
{
	uint8_t secret[X25519_KEY_BYTES], public[X25519_KEY_BYTES];
	size_t secret_len = sizeof(secret), public_len = sizeof(public);
	bool ok = key != NULL && EVP_PKEY_get_raw_private_key(key, secret, &secret_len) == 1 &&
		  EVP_PKEY_get_raw_public_key(key, public, &public_len) == 1;

	if (ok) {
		EVP_EncodeBlock((uint8_t *)out->private_key, secret, sizeof(secret));
		EVP_EncodeBlock((uint8_t *)out->public_key, public, sizeof(public));
	}
	OPENSSL_cleanse(secret, sizeof(secret));
	EVP_PKEY_free(key);
	return ok ? 0 : pk_err_set(err, PK_EINVAL, "OpenSSL cannot make this X25519 key");
}

int x25519_generate(struct x25519_pair *out, struct pk_err *err)
{
	return write_pair(out, EVP_PKEY_Q_keygen(NULL, NULL, "X25519"), err);
}

int x25519_restore(struct x25519_pair *out, struct pk_bytes private_key, struct pk_err *err)
{
	struct pk_buf raw = PK_BUF_INIT;
	int rc = pk_base64_decode(private_key, &raw, err);

	if (rc == 0)
		rc = write_pair(
			out, EVP_PKEY_new_raw_private_key(EVP_PKEY_X25519, NULL, raw.data, raw.len),
			err);
	OPENSSL_cleanse(raw.data, raw.len);
	pk_buf_release(&raw);
	return rc;
}
