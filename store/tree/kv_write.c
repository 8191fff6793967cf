/*
 * Writes a frozen overlay to LMDB, on any thread.
 *
 * LMDB holds every page that a transaction changes in memory. A commit that would change more than
 * its step_bytes is therefore divided. The first transaction writes all changes to the journal,
 * which needs few pages, and makes the commit durable. Each later one moves the next range of keys
 * from the journal to its places.
 */
#include "base/mem.h"
#include "base/mutant.h"
#include "tree/kv_impl.h"
#include "tree/kv_journal.h"

#define CACHE_LINE_BYTES 64
#define PREFETCH_BYTES   320 /* of a record that is about to be written: its key and a small value */
#define PREFETCH_AHEAD   6   /* records */

static const char marker_text[] = "the journal has this record";

/* ---- records ---- */

/*
 * New names come in rising order, and LMDB, which splits a full page in its middle unless the new
 * key is the page's last, would leave the pages behind them half full. Hence two walks: of each
 * `round` keys the first walk takes `first`, from the last key down, so that every split is in the
 * middle; the second brings the others to pages that have room for just these.
 */
struct fill {
	size_t round, first;
};

static struct fill fill_of(const struct kv_env *e, const struct kv_overlay *o)
{
	enum { PAGE_HEAD = 16, ENTRY_BYTES = 8 + 2 + 1 + KV_SUM_BYTES, FEW = 20, MANY = 10 };
	size_t each = (size_t)(kv_overlay_payload(o) / kv_overlay_count(o)) + ENTRY_BYTES;
	size_t fit = (e->page_bytes - PAGE_HEAD) / each;

	if (fit < 2) /* such values have pages of their own */
		return (struct fill){ 1, 1 };
	/* mdb_page_split: of few keys one more than half stays below the new page, if they fit */
	size_t below = (fit + 1) / 2 + (fit < FEW);
	if (below > fit)
		below = fit;
	/* a tenth stays free where that is a whole key: not all are of one size */
	return (struct fill){ fit - fit / MANY, fit + 1 - below };
}

static int write_rec(MDB_cursor *cur, const struct kv_rec *r)
{
	struct pk_bytes key = pk_bytes(r->key, r->key_len);
	MDB_val k = kv_mdb(key);

	if (!r->gone)
		return kv_env_put(cur, key, pk_bytes(r->val, r->val_len), 0);
	int rc = mdb_cursor_get(cur, &k, NULL, MDB_SET);
	if (rc == 0)
		return mdb_cursor_del(cur, 0);
	return rc == MDB_NOTFOUND ? 0 : rc; /* put and deleted since the last commit */
}

/* The records were made in another order and by another thread, so each would miss the cache.
 * Without forced inlining, gcc drops the function as having no effect. */
__attribute__((always_inline)) static inline void prefetch_rec(const struct kv_rec *r)
{
	for (size_t at = 0; at < PREFETCH_BYTES; at += CACHE_LINE_BYTES)
		__builtin_prefetch((const void *)((uintptr_t)r + at));
}

/* Writes records that are in key order. Both walks keep that order: neighbours share their pages. */
static int write_recs(const struct kv_job *job, MDB_cursor *cur, const struct kv_rec *const *recs,
		      size_t count)
{
	struct fill fill = fill_of(&job->kv->e, job->kv->frozen);
	int rc = 0;

	for (size_t i = count; rc == 0 && i-- > 0;) {
		if (i >= PREFETCH_AHEAD && (i - PREFETCH_AHEAD) % fill.round < fill.first)
			prefetch_rec(recs[i - PREFETCH_AHEAD]);
		if (i % fill.round < fill.first)
			rc = write_rec(cur, recs[i]);
	}
	for (size_t i = 0; rc == 0 && i < count; i++) {
		if (i + PREFETCH_AHEAD < count && (i + PREFETCH_AHEAD) % fill.round >= fill.first)
			prefetch_rec(recs[i + PREFETCH_AHEAD]);
		if (i % fill.round >= fill.first)
			rc = write_rec(cur, recs[i]);
	}
	return rc;
}

/* ---- which pages a commit changes ---- */

static struct pk_bytes key_of(const struct kv_rec *r)
{
	return pk_bytes(r->key, r->key_len);
}

/* Returns the bytes of so many leaves and the branches above them. */
static uint64_t leaves_bytes(const struct kv_job *job, uint64_t leaves)
{
	uint64_t branches = leaves < job->branch_pages ? leaves : job->branch_pages;

	return (leaves + branches) * job->kv->e.page_bytes;
}

/* The first record of the table whose key is not below the one that was looked for. */
struct successor {
	bool known, none;
	MDB_val key, val;
};

/* Keys must rise from call to call, so that those between two records need only one search. */
static int find_successor(MDB_cursor *cur, struct pk_bytes key, struct successor *s)
{
	if (s->known && (s->none || pk_bytes_cmp(kv_bytes(s->key), key) >= 0))
		return 0;
	s->key = kv_mdb(key);
	int rc = mdb_cursor_get(cur, &s->key, &s->val, MDB_SET_RANGE);
	s->known = true;
	s->none = rc == MDB_NOTFOUND;
	return s->none ? 0 : rc;
}

/* Returns false for a key that was put and deleted since the last commit, and for a record that an
 * unfinished commit has already moved to its place. */
static bool changes_table(const struct kv *kv, const struct kv_rec *r, const struct successor *s)
{
	if (s->none || !pk_bytes_eq(kv_bytes(s->key), key_of(r)))
		return !r->gone;
	return r->gone || !kv->unfinished || !kv_journal_takes(&kv->e, r) ||
	       s->val.mv_size != r->val_len + KV_SUM_BYTES ||
	       !pk_bytes_eq(pk_bytes(s->val.mv_data, r->val_len), pk_bytes(r->val, r->val_len));
}

/*
 * Lists the records to write, and counts the leaves on which they lie. The transaction must have
 * changed nothing yet: then every page is in the map, and the address of a key tells its page.
 */
static int plan(struct kv_job *job, MDB_cursor *cur, uint64_t *leaves)
{
	const struct kv_env *e = &job->kv->e;
	const struct kv_overlay *o = job->kv->frozen;
	struct kv_overlay_pos pos = kv_overlay_seek(o, PK_BYTES_NONE);
	struct successor next = { 0 };
	uintptr_t last_page = UINTPTR_MAX;
	const struct kv_rec *r;

	job->recs = pk_realloc(NULL, kv_overlay_count(o) * sizeof(*job->recs));
	job->begins_leaf = pk_realloc(NULL, kv_overlay_count(o) * sizeof(*job->begins_leaf));
	for (*leaves = 0; (r = kv_overlay_at(pos)) != NULL; kv_overlay_step(&pos)) {
		int rc = find_successor(cur, key_of(r), &next);

		if (rc != 0)
			return rc;
		if (r != job->marker && !changes_table(job->kv, r, &next))
			continue;
		uintptr_t page = next.none ? 0 : (uintptr_t)next.key.mv_data / e->page_bytes;
		job->begins_leaf[job->count] = page != last_page;
		job->recs[job->count++] = r;
		*leaves += page != last_page;
		last_page = page;
	}
	return 0;
}

void kv_job_forget_plan(struct kv_job *job)
{
	free(job->recs);
	free(job->begins_leaf);
	job->recs = NULL;
	job->begins_leaf = NULL;
	job->count = 0;
	job->done = 0;
	job->divided = false;
}

/* ---- transactions ---- */

/* Fills the journal. It writes the records that the journal does not take to their places, and
 * leaves those and the marker out of the job's list. */
static int write_journal(struct kv_job *job, MDB_cursor *cur)
{
	size_t kept = 0;
	bool begins_leaf = false;
	int rc = kv_journal_set_count(cur, 1);

	for (size_t i = 0; rc == 0 && i < job->count; i++) {
		const struct kv_rec *r = job->recs[i];
		bool taken = kv_journal_takes(&job->kv->e, r);

		rc = taken ? kv_journal_add(cur, r) : write_rec(cur, r);
		begins_leaf |= job->begins_leaf[i];
		if (!taken || r == job->marker)
			continue;
		job->begins_leaf[kept] = begins_leaf;
		job->recs[kept++] = r;
		begins_leaf = false;
	}
	job->count = kept;
	job->divided = true;
	if (rc == 0 && !MUTANT(journal_without_marker))
		rc = kv_env_put(cur, key_of(job->marker), pk_bytes_str(marker_text), 0);
	return rc == 0 ? kv_journal_set_count(cur, kept + 1) : rc;
}

static int write_first(struct kv_job *job, MDB_txn *txn, MDB_cursor *cur)
{
	MDB_stat stat;
	uint64_t leaves = 0;

	int rc = mdb_stat(txn, job->kv->e.dbi, &stat);
	if (rc == 0)
		rc = plan(job, cur, &leaves);
	if (rc == 0) /* the overlay has every change of an earlier journal */
		rc = kv_journal_clear(cur);
	if (rc != 0)
		return rc;
	job->branch_pages = stat.ms_branch_pages;
	job->written_bytes = leaves_bytes(job, leaves) + kv_overlay_payload(job->kv->frozen);
	if (job->marker != NULL && leaves_bytes(job, leaves) > job->step_bytes)
		return write_journal(job, cur);
	job->done = job->count;
	return write_recs(job, cur, job->recs, job->count);
}

/* Returns how many of the remaining records fit into one transaction. */
static size_t step_count(const struct kv_job *job)
{
	uint64_t leaves = 0, payload = 0;
	size_t i = job->done;

	for (; i < job->count && leaves_bytes(job, leaves) + 2 * payload < job->step_bytes; i++) {
		leaves += job->begins_leaf[i];
		payload += (uint64_t)job->recs[i]->key_len + job->recs[i]->val_len;
	}
	return i - job->done;
}

/* Moves the next records out of the journal. The marker's record goes last. */
static int write_step(struct kv_job *job, MDB_cursor *cur)
{
	const struct kv_rec *const *recs = job->recs + job->done;
	size_t count = step_count(job);
	int rc = 0;

	/* The writes can then use the pages that the removals have freed. */
	for (size_t i = 0; rc == 0 && i < count; i++)
		rc = kv_journal_remove(cur, recs[i]);
	if (rc == 0)
		rc = write_recs(job, cur, recs, count);
	job->done += count;
	if (rc == 0 && job->done < job->count)
		return kv_journal_set_count(cur, job->count - job->done + 1);
	job->divided = false;
	if (rc == 0)
		rc = kv_journal_remove(cur, job->marker);
	if (rc == 0)
		rc = write_rec(cur, job->marker);
	return rc == 0 ? kv_journal_set_count(cur, 0) : rc;
}

void kv_commit_divide(struct kv_job *job, uint64_t step_bytes, struct pk_bytes marker_key)
{
	struct kv *kv = job->kv;
	const struct kv_rec *r = kv_overlay_find(kv->frozen, kv_overlay_hash(kv->seed, marker_key),
						 marker_key);

	PK_ASSERT(job->recs == NULL && step_bytes > 0);
	job->step_bytes = step_bytes;
	job->marker = r != NULL && kv_journal_takes(&kv->e, r) ? r : NULL;
}

int kv_commit_step(struct kv_job *job, struct pk_err *err)
{
	struct kv_env *e = &job->kv->e;
	MDB_cursor *cur;
	MDB_txn *txn;

	PK_ASSERT(!job->written);
	int rc = mdb_txn_begin(e->env, NULL, 0, &txn);
	if (rc != 0)
		return kv_env_err(err, rc, "begin a commit", e);
	kv_env_in_pages(true);
	rc = mdb_cursor_open(txn, e->dbi, &cur); /* the transaction's end closes it */
	if (rc == 0)
		rc = job->recs == NULL ? write_first(job, txn, cur) : write_step(job, cur);
	if (rc != 0)
		mdb_txn_abort(txn);
	else
		rc = mdb_txn_commit(txn);
	kv_env_in_pages(false);
	if (rc != 0) {
		kv_job_forget_plan(job);
		return kv_env_err(err, rc, "commit", e);
	}
	job->written = !job->divided;
	return job->divided;
}

int kv_commit_run(struct kv_job *job, struct pk_err *err)
{
	int rc;

	do
		rc = kv_commit_step(job, err);
	while (rc == 1);
	return rc;
}

uint64_t kv_commit_written_bytes(const struct kv_job *job)
{
	PK_ASSERT(job->written);
	return job->written_bytes;
}
