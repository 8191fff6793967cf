/*
 * tests/fuzz/fuzz_backup.c - the input as the file of a backup, and as a change to a true one. Only the
 * true file may open. The input is also read as a file of keys for S3, and as each form of saved znodes.
 */
#include <string.h>

#include "base/base64.h"
#include "cli/backup/backup_file_io.h"
#include "cli/backup/s3_credentials.h"
#include "cli/backup/znode_plan.h"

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

/* Takes `member`. Whatever can be loaded must give requests that a store can read. */
static void plan_restore(json_t *member, const struct znodes *present)
{
	const struct znode_wish wish = { .path = "/", .prunes = true, .advance = 1 };
	struct pk_buf request = PK_BUF_INIT;
	struct pk_err err = PK_ERR_INIT;
	struct znode_plan plan = { 0 };
	struct znodes saved = { 0 };
	struct zk_restore_item item;

	if (znodes_load(&saved, member, &err) == 0 &&
	    znode_plan_make(&plan, &saved, present, &wish, &err) == 0) {
		PK_ASSERT(znode_plan_zxid(&saved, INT64_MAX) >= saved.zxid);
		PK_ASSERT(znode_plan_encode(&plan, 0, &request) <= plan.count);
	}
	for (struct pk_bytes rest = pk_buf_bytes(&request); rest.len > 0;)
		PK_ASSERT(zk_restore_next(&rest, &item, &err) == 1);
	pk_buf_release(&request);
	znode_plan_release(&plan);
	znodes_release(&saved);
	json_decref(member);
}

static void read_as_znodes(struct pk_bytes input)
{
	struct pk_buf text = PK_BUF_INIT;
	struct znodes present = { 0 };

	if (znodes_add_dump(&present, input, &PK_ERR_INIT) != 0)
		znodes_release(&present);
	pk_base64_encode(input, &text);
	plan_restore(json_pack("{ss}", "items", pk_buf_str(&text)), &present);
	plan_restore(json_pack("{ss%}", "export", input.data, input.len), &present);
	znodes_release(&present);
	pk_buf_release(&text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct pk_buf file = PK_BUF_INIT;
	struct pk_err err = PK_ERR_INIT;
	json_auto_t *state = json_pack("{s:i}", "size", (int)size);
	json_auto_t *keys = s3_credentials_parse(pk_bytes(data, size), &PK_ERR_INIT);

	PK_ASSERT(keys == NULL || *value_str(keys, "AWS_SECRET_ACCESS_KEY") != '\0');
	read_as_znodes(pk_bytes(data, size));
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
