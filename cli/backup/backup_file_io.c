#include "cli/backup/backup_file_io.h"

#include <string.h>

#include "base/encode.h"
#include "base/rng.h"
#include "net/crypto/scrypt.h"
#include "trust/keyring_io.h"

#define ANY_FORMAT   "paddock backup "
#define MAGIC        ANY_FORMAT "1\n"
#define COST_AT      (sizeof(MAGIC) - 1)
#define SALT_BYTES   16
#define HEADER_BYTES (COST_AT + 1 + SALT_BYTES)

static struct keyring *keyring_of(const uint8_t *header, struct pk_bytes passphrase,
				  struct pk_err *err)
{
	uint8_t key[NET_SCRYPT_KEY_BYTES];
	char hex[2 * NET_SCRYPT_KEY_BYTES + 1];

	if (net_scrypt(passphrase, pk_bytes(header + COST_AT + 1, SALT_BYTES), header[COST_AT], key,
		       err) != 0)
		return NULL;
	const char *text = pk_hex_text(pk_bytes(key, sizeof(key)), hex);

	return keyring_new(&text, 1, err);
}

int backup_seal(const json_t *state, struct pk_bytes passphrase, unsigned cost, struct pk_buf *out,
		struct pk_err *err)
{
	uint8_t header[HEADER_BYTES] = MAGIC;
	pk_buf_auto_t plain = PK_BUF_INIT;
	struct keyring *keys = NULL;

	header[COST_AT] = (uint8_t)cost;
	if (pk_random_secret(header + COST_AT + 1, SALT_BYTES, err) != 0 ||
	    (keys = keyring_of(header, passphrase, err)) == NULL)
		return err->code;
	value_format(state, &plain);
	int rc = plain.len < BACKUP_BYTES_MAX - HEADER_BYTES - KEYRING_SEAL_EXTRA_BYTES
			 ? 0
			 : pk_err_set(err, PK_ELIMIT, "the state is larger than 1 GiB");
	if (rc == 0) {
		pk_buf_add(out, header, sizeof(header));
		keyring_seal(keys, pk_bytes(header, sizeof(header)), pk_buf_bytes(&plain), out);
	}
	keyring_free(keys);
	return rc;
}

int backup_check(struct pk_bytes file, struct pk_err *err)
{
	if (!pk_bytes_starts(file, pk_bytes_str(ANY_FORMAT)))
		return pk_err_set(err, PK_EINVAL, "this is not a file of paddock backup");
	if (pk_bytes_starts(file, pk_bytes_str(ANY_FORMAT "1\r")))
		return pk_err_set(
			err, PK_EINVAL,
			"the backup's line ends were converted: copy it again, as binary");
	if (!pk_bytes_starts(file, pk_bytes_str(MAGIC)))
		return pk_err_set(err, PK_EINVAL, "this backup needs a later version of paddock");
	if (file.len < HEADER_BYTES + KEYRING_SEAL_EXTRA_BYTES)
		return pk_err_set(err, PK_EINVAL, "the backup is cut off");
	return 0;
}

json_t *backup_open(struct pk_bytes file, struct pk_bytes passphrase, struct pk_err *err)
{
	pk_buf_auto_t plain = PK_BUF_INIT;
	struct keyring *keys = NULL;
	json_t *state = NULL;

	if (backup_check(file, err) != 0 || (keys = keyring_of(file.data, passphrase, err)) == NULL)
		return NULL;
	int rc = keyring_open(keys, pk_bytes(file.data, HEADER_BYTES),
			      pk_bytes(file.data + HEADER_BYTES, file.len - HEADER_BYTES), &plain,
			      err);
	if (rc == 0)
		state = json_loadb((const char *)plain.data, plain.len, JSON_ALLOW_NUL, NULL);
	if (rc == PK_ENOENT)
		pk_err_set(err, PK_EAUTH, "the passphrase is wrong");
	else if (state == NULL)
		pk_err_set(err, PK_ECORRUPT, "the backup is damaged or cut off");
	keyring_free(keys);
	return state;
}
