/*
 * tests/fuzz/fuzz_backup.c - the input as the file of a backup, and as a change to a true one. Only the
 * true file may open. The input is also read as a file of keys for S3.
 */
#include <string.h>

#include "cli/backup/backup_file_io.h"
#include "cli/backup/s3_credentials.h"

#define COST_AT strlen("paddock backup 1\n")

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* A high cost would only make the fuzzer slow. */
static bool opens(struct pk_buf *file)
{
	struct pk_err err = PK_ERR_INIT;

	if (file->len > COST_AT && file->data[COST_AT] <= 20)
		file->data[COST_AT] %= 3;
	json_auto_t *state = backup_open(pk_buf_bytes(file), pk_bytes_str("passphrase"), &err);

	PK_ASSERT((state == NULL) == (err.code != 0));
	return state != NULL;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct pk_buf file = PK_BUF_INIT;
	struct pk_err err = PK_ERR_INIT;
	json_auto_t *state = json_pack("{s:i}", "size", (int)size);
	json_auto_t *keys = s3_credentials_parse(pk_bytes(data, size), &PK_ERR_INIT);

	PK_ASSERT(keys == NULL || *value_str(keys, "AWS_SECRET_ACCESS_KEY") != '\0');
	pk_buf_add(&file, data, size);
	PK_ASSERT(!opens(&file));
	pk_buf_clear(&file);
	PK_ASSERT(backup_seal(state, pk_bytes_str("passphrase"), 1, &file, &err) == 0 &&
		  opens(&file));
	if (size >= 2 && data[0] < file.len && data[0] != COST_AT && data[1] != 0) {
		file.data[data[0]] ^= data[1];
		PK_ASSERT(!opens(&file));
	}
	pk_buf_release(&file);
	return 0;
}
