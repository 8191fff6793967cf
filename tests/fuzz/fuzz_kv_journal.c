/*
 * The input is a journal's records, each as a length byte and the key behind its prefix, and a
 * length byte and the value. A state with them is refused, or has the same records before and after
 * the commit that ends the journal.
 */
#include "tree/kv_journal.h"

#include "tests/fuzz/kv_folder.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void write_table(const struct kv_config *cfg, struct pk_rd *rd)
{
	struct kv_env e = { 0 };
	MDB_cursor *cur = NULL;
	MDB_txn *txn = NULL;

	int rc = kv_env_open(&e, cfg, true, NULL);
	if (rc == 0)
		rc = mdb_txn_begin(e.env, NULL, 0, &txn);
	if (rc == 0)
		rc = mdb_cursor_open(txn, e.dbi, &cur);
	if (rc == 0)
		rc = kv_env_put(cur, pk_bytes_str("a"), pk_bytes_str("old"), 0);
	while (rc == 0) {
		struct pk_bytes name = pk_rd_bytes(rd, pk_rd_u8(rd));
		struct pk_bytes val = pk_rd_bytes(rd, pk_rd_u8(rd));
		uint8_t key[1 + UINT8_MAX] = { KV_KEY_RESERVED };

		if (rd->bad)
			break;
		if (name.len > 0)
			memcpy(key + 1, name.data, name.len);
		rc = kv_env_put(cur, pk_bytes(key, 1 + name.len), val, 0);
	}
	if (rc == 0)
		rc = mdb_txn_commit(txn);
	PK_ASSERT(rc == 0);
	kv_env_close(&e);
}

static void export_all(struct kv *kv, struct pk_buf *to)
{
	kv_check(kv);
	struct kv_export *ex = kv_export_open(kv);
	while (kv_export_next(ex, 1000, to) == 1)
		;
	kv_export_close(ex);
}

static void finish_journal(struct kv *kv)
{
	struct pk_buf before = PK_BUF_INIT, after = PK_BUF_INIT;

	export_all(kv, &before);
	struct kv_job *job = kv_commit_begin(kv);
	if (job != NULL) {
		kv_commit_divide(job, 1, pk_bytes_str("M"));
		int rc = kv_commit_run(job, NULL);
		PK_ASSERT(rc == 0);
		kv_commit_end(kv, job);
	}
	PK_ASSERT(!kv_commit_unfinished(kv));
	export_all(kv, &after);
	PK_ASSERT(pk_bytes_eq(pk_buf_bytes(&before), pk_buf_bytes(&after)));
	pk_buf_release(&before);
	pk_buf_release(&after);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *dir = kv_folder_create();
	struct kv_config cfg = { .dir = dir, .map_bytes = 16 << 20, .map_bytes_most = 64 << 20 };
	struct pk_err err = PK_ERR_INIT;
	struct kv *kv;

	write_table(&cfg, &(struct pk_rd){ .in = pk_bytes(data, size) });
	int rc = kv_open(&kv, &cfg, &err);
	if (rc == 0) {
		finish_journal(kv);
		kv_close(kv);
	} else {
		PK_ASSERT((rc == PK_ECORRUPT || rc == PK_ESTATE) && err.text[0] != '\0');
	}
	kv_folder_remove(dir);
	return 0;
}
