#include "base/mem.h"
#include "base/mutant.h"
#include "tree/kv_impl.h"
#include "tree/kv_journal.h"

enum { RECORD_HEAD_BYTES = 2 + 4 };

/* An export merges two sorted sources: the table, and the journal of a divided commit on top. */
struct kv_export {
	struct kv *kv;
	MDB_txn *txn;
	MDB_cursor *cur, *journal_cur; /* the second is NULL without a journal */
	struct {
		bool ended;
		struct pk_bytes key, val;
	} table;
	struct kv_journal_pos journal;
	struct pk_bytes key, val; /* the record that goes out next, unless ended */
	uint64_t count;           /* of the records of both sources that were passed */
	bool ended;
};

/* At the end: as many as LMDB counts. A page whose head hides some of its records shows here. */
static void assert_all(const struct kv_export *ex)
{
	uint64_t count = ex->count + (ex->journal_cur != NULL);
	MDB_stat stat;
	int rc = mdb_stat(ex->txn, ex->kv->e.dbi, &stat);

	PK_ASSERT(rc == 0);
	if (count == stat.ms_entries)
		return;
	char *text = pk_asprintf("%s/data.mdb: %llu records, and it should hold %llu",
				 ex->kv->e.dir, (unsigned long long)count,
				 (unsigned long long)stat.ms_entries);
	pk_damage_stop(__FILE__, __LINE__, text);
}

/* Moves both sources past ex->key. */
static void pass(struct kv_export *ex)
{
	struct kv_env *e = &ex->kv->e;

	if (!ex->table.ended && pk_bytes_eq(ex->table.key, ex->key)) {
		ex->table.ended = !kv_env_next(e, ex->cur, &ex->table.key, &ex->table.val) ||
				  kv_journal_owns(ex->table.key);
		ex->count++;
	}
	if (!ex->journal.ended && pk_bytes_eq(ex->journal.key, ex->key)) {
		kv_journal_next(e, ex->journal_cur, &ex->journal);
		ex->count++;
	}
}

/* Makes the least key that the journal does not delete the export's record. */
static void choose(struct kv_export *ex)
{
	ex->ended = false;
	while (!ex->journal.ended &&
	       (ex->table.ended || pk_bytes_cmp(ex->journal.key, ex->table.key) <= 0)) {
		ex->key = ex->journal.key;
		ex->val = ex->journal.val;
		if (!ex->journal.gone)
			return;
		pass(ex);
	}
	ex->ended = ex->table.ended;
	ex->key = ex->table.key;
	ex->val = ex->table.val;
}

static void seek(struct kv_export *ex, struct pk_bytes from)
{
	struct kv_env *e = &ex->kv->e;

	ex->table.ended = !kv_env_seek(e, ex->cur, from, &ex->table.key, &ex->table.val) ||
			  kv_journal_owns(ex->table.key);
	ex->journal.ended = true;
	if (ex->journal_cur != NULL && !MUTANT(export_ignores_journal))
		kv_journal_seek(e, ex->journal_cur, from, &ex->journal);
	choose(ex);
}

static void next(struct kv_export *ex)
{
	pass(ex);
	choose(ex);
}

/*
 * While an export is open the map cannot grow, and pages freed since it began are not used again.
 * So room is made beforehand, if nothing stands in the way: for the whole tree twice over, and no
 * less than ROOM_BYTES. It costs addresses, not memory or disk.
 */
static void make_room(struct kv *kv)
{
	const uint64_t ROOM_BYTES = 1 << 30;
	uint64_t used = kv->e.map_bytes - kv_env_headroom(&kv->e);

	if (kv->job == NULL && kv->cursors == 0 && kv->exports == 0)
		kv_grow(kv, 2 * used + ROOM_BYTES);
}

struct kv_export *kv_export_open(struct kv *kv)
{
	if (kv->exports == KV_EXPORTS_MAX)
		return NULL;
	make_room(kv);
	struct kv_export *ex = pk_alloc(sizeof(*ex));
	ex->kv = kv;
	int rc = mdb_txn_begin(kv->e.env, NULL, MDB_RDONLY, &ex->txn);
	if (rc == 0)
		rc = mdb_cursor_open(ex->txn, kv->e.dbi, &ex->cur);
	if (rc == 0 && kv_journal_exists(&kv->e, ex->cur))
		rc = mdb_cursor_open(ex->txn, kv->e.dbi, &ex->journal_cur);
	if (rc != 0)
		kv_env_stop(rc, "begin an export", &kv->e);
	kv->exports++;
	seek(ex, PK_BYTES_NONE);
	return ex;
}

int kv_export_next(struct kv_export *ex, size_t bytes_max, struct pk_buf *out)
{
	size_t start = out->len;

	while (!ex->ended) {
		size_t bytes = RECORD_HEAD_BYTES + ex->key.len + ex->val.len;

		if (out->len > start && out->len - start + bytes > bytes_max)
			return 1;
		if (MUTANT(export_loses_records) && ex->val.len > 500) {
			next(ex);
			continue;
		}
		pk_buf_add_le16(out, (uint16_t)ex->key.len);
		pk_buf_add_le32(out, (uint32_t)ex->val.len);
		pk_buf_add_bytes(out, ex->key);
		pk_buf_add_bytes(out, ex->val);
		next(ex);
	}
	assert_all(ex);
	return 0;
}

bool kv_export_get(struct kv_export *ex, struct pk_bytes key, struct pk_bytes *val)
{
	ex->ended = true; /* the cursor leaves ex->key */
	if (ex->journal_cur != NULL) {
		kv_journal_seek(&ex->kv->e, ex->journal_cur, key, &ex->journal);
		if (!ex->journal.ended && pk_bytes_eq(ex->journal.key, key)) {
			*val = ex->journal.val;
			return !ex->journal.gone;
		}
	}
	return kv_env_find(&ex->kv->e, ex->cur, key, val, NULL);
}

bool kv_export_after(struct kv_export *ex, struct pk_bytes after, struct pk_bytes *key,
		     struct pk_bytes *val)
{
	if (ex->ended || !pk_bytes_eq(ex->key, after))
		seek(ex, after);
	if (!ex->ended && pk_bytes_eq(ex->key, after))
		next(ex);
	*key = ex->key;
	*val = ex->val;
	return !ex->ended;
}

void kv_export_close(struct kv_export *ex)
{
	if (ex == NULL)
		return;
	PK_ASSERT(ex->kv->exports > 0);
	ex->kv->exports--;
	mdb_cursor_close(ex->cur);
	if (ex->journal_cur != NULL)
		mdb_cursor_close(ex->journal_cur);
	mdb_txn_abort(ex->txn);
	free(ex);
}
