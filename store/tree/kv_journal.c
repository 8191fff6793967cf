#include "tree/kv_journal.h"

#include <inttypes.h>

#include "base/mutant.h"

enum {
	FORMAT = 1,
	HEADER_BYTES = 4 + 8,
	CHANGE_BYTES_MAX = 2048, /* of a key and its value */
	CHANGE_DELETES = 0,
	CHANGE_PUTS = 1,
};

static const uint8_t header_key[] = { KV_KEY_RESERVED };

/* Writes the table's key for a key of the state to `to`. A longer key is cut. */
static struct pk_bytes prefixed(struct pk_bytes key, uint8_t to[KV_KEY_BYTES_MAX])
{
	size_t len = key.len < KV_KEY_BYTES_MAX ? key.len : KV_KEY_BYTES_MAX - 1;

	to[0] = KV_KEY_RESERVED;
	if (len > 0)
		memcpy(to + 1, key.data, len);
	return pk_bytes(to, 1 + len);
}

bool kv_journal_takes(const struct kv_env *e, const struct kv_rec *r)
{
	size_t bytes = (size_t)r->key_len + r->val_len;

	return r->key_len < KV_KEY_BYTES_MAX && bytes < CHANGE_BYTES_MAX &&
	       bytes < e->page_bytes / 2;
}

/* ---- writing ---- */

int kv_journal_clear(MDB_cursor *cur)
{
	for (;;) {
		MDB_val key, val;
		int rc = mdb_cursor_get(cur, &key, &val, MDB_LAST);

		if (rc == MDB_NOTFOUND || (rc == 0 && !kv_journal_owns(kv_bytes(key))))
			return 0;
		if (rc == 0)
			rc = mdb_cursor_del(cur, 0);
		if (rc != 0)
			return rc;
	}
}

int kv_journal_add(MDB_cursor *cur, const struct kv_rec *r)
{
	uint8_t key[KV_KEY_BYTES_MAX], val[1 + CHANGE_BYTES_MAX];

	PK_ASSERT(r->val_len < sizeof(val));
	val[0] = r->gone && !MUTANT(journal_forgets_deletes) ? CHANGE_DELETES : CHANGE_PUTS;
	if (r->val_len > 0)
		memcpy(val + 1, r->val, r->val_len);
	return kv_env_put(cur, prefixed(pk_bytes(r->key, r->key_len), key),
			  pk_bytes(val, 1 + r->val_len), MDB_APPEND);
}

static int remove_key(MDB_cursor *cur, struct pk_bytes key)
{
	MDB_val k = kv_mdb(key);
	int rc = mdb_cursor_get(cur, &k, NULL, MDB_SET);

	if (rc == MDB_NOTFOUND) /* an earlier transaction of this commit has written it */
		return MDB_CORRUPTED;
	return rc == 0 ? mdb_cursor_del(cur, 0) : rc;
}

int kv_journal_remove(MDB_cursor *cur, const struct kv_rec *r)
{
	uint8_t key[KV_KEY_BYTES_MAX];

	return remove_key(cur, prefixed(pk_bytes(r->key, r->key_len), key));
}

int kv_journal_set_count(MDB_cursor *cur, uint64_t count)
{
	struct pk_bytes key = pk_bytes(header_key, sizeof(header_key));
	uint8_t header[HEADER_BYTES];

	if (count == 0)
		return remove_key(cur, key);
	pk_put_le32(header, FORMAT);
	pk_put_le64(header + 4, count);
	return kv_env_put(cur, key, pk_bytes(header, sizeof(header)), 0);
}

/* ---- reading ---- */

/* Turns the table's record, which *pos holds, into the change that it stands for. Returns false if
 * it is none. */
static bool decode(bool found, struct kv_journal_pos *pos)
{
	pos->ended = !found;
	if (!found)
		return true;
	if (!kv_journal_owns(pos->key) || pos->key.len < 2 || pos->val.len == 0 ||
	    pos->key.data[1] == KV_KEY_RESERVED || pos->val.data[0] > CHANGE_PUTS)
		return false;
	pos->gone = pos->val.data[0] == CHANGE_DELETES;
	pos->key = pk_bytes(pos->key.data + 1, pos->key.len - 1);
	pos->val = pk_bytes(pos->val.data + 1, pos->val.len - 1);
	return true;
}

static bool read_next(struct kv_env *e, MDB_cursor *cur, struct kv_journal_pos *pos)
{
	PK_ASSERT(!pos->ended);
	pos->key = pk_bytes(pos->key.data - 1, pos->key.len + 1);
	return decode(kv_env_next(e, cur, &pos->key, &pos->val), pos);
}

static bool read_from(struct kv_env *e, MDB_cursor *cur, struct pk_bytes from,
		      struct kv_journal_pos *pos)
{
	static const uint8_t least_key[] = { 0 };
	uint8_t key[KV_KEY_BYTES_MAX];
	struct pk_bytes start = prefixed(from.len > 0 ? from : pk_bytes(least_key, 1), key);

	if (!decode(kv_env_seek(e, cur, start, &pos->key, &pos->val), pos))
		return false;
	/* `from` may have been cut. */
	return pos->ended || pk_bytes_cmp(pos->key, from) >= 0 || read_next(e, cur, pos);
}

void kv_journal_next(struct kv_env *e, MDB_cursor *cur, struct kv_journal_pos *pos)
{
	if (!read_next(e, cur, pos))
		kv_env_stop(MDB_CORRUPTED, "read the journal", e);
}

void kv_journal_seek(struct kv_env *e, MDB_cursor *cur, struct pk_bytes from,
		     struct kv_journal_pos *pos)
{
	if (!read_from(e, cur, from, pos))
		kv_env_stop(MDB_CORRUPTED, "read the journal", e);
}

static bool find_header(struct kv_env *e, MDB_cursor *cur, struct pk_bytes *header)
{
	return kv_env_find(e, cur, pk_bytes(header_key, sizeof(header_key)), header, NULL);
}

bool kv_journal_exists(struct kv_env *e, MDB_cursor *cur)
{
	struct pk_bytes header;

	return find_header(e, cur, &header);
}

/* Sets *count to the number of changes that the journal must have, which is 0 without one. */
static int read_header(struct kv_env *e, MDB_cursor *cur, uint64_t *count, struct pk_err *err)
{
	struct pk_rd header = { 0 };

	*count = 0;
	if (!find_header(e, cur, &header.in))
		return 0;
	uint32_t format = pk_rd_le32(&header);
	if (!header.bad && format != FORMAT)
		return pk_err_set(err, PK_ESTATE,
				  "%s/data.mdb has a journal of format %" PRIu32
				  ": start the newer version that wrote it",
				  e->dir, format);
	*count = pk_rd_le64(&header);
	if (header.bad || *count == 0)
		return pk_err_set(err, PK_ECORRUPT, "%s/data.mdb: the journal's header is invalid",
				  e->dir);
	return 0;
}

int kv_journal_load(struct kv_env *e, MDB_cursor *cur, struct kv_overlay *to, uint64_t seed,
		    struct pk_err *err)
{
	struct kv_journal_pos pos;
	uint64_t count;

	int rc = read_header(e, cur, &count, err);
	if (rc != 0 || MUTANT(journal_ignored))
		return rc;
	bool valid = read_from(e, cur, PK_BYTES_NONE, &pos);
	for (; valid && !pos.ended; valid = read_next(e, cur, &pos)) {
		uint64_t hash = kv_overlay_hash(seed, pos.key);

		if (pos.gone)
			kv_overlay_del(to, hash, pos.key);
		else
			kv_overlay_put(to, hash, pos.key, pos.val);
	}
	if (!valid || kv_overlay_count(to) != count)
		return pk_err_set(
			err, PK_ECORRUPT,
			"%s/data.mdb: the journal has %zu valid changes, and should have %" PRIu64,
			e->dir, kv_overlay_count(to), count);
	return 0;
}
