/* Divided commits: their memory, their full disks, and what other versions see of them. */
#include "tests/lib/test.h"

#include <lmdb.h>
#include <malloc.h>
#include <signal.h>
#include <sys/resource.h>
#include <sys/stat.h>

#include "base/crc.h"
#include "tests/store/tree/kv_fix.h"

enum { KEYS = 20000, STRIDE = 10, VAL_BYTES = 200, STEP_BYTES = 512 << 10 };

static struct pk_bytes key_of(uint32_t n, char to[16])
{
	return pk_bytes(to, (size_t)snprintf(to, 16, "k%06u", n));
}

static void put_every(struct fix *f, uint32_t stride, char letter)
{
	char key[16], val[VAL_BYTES];

	memset(val, letter, sizeof(val));
	for (uint32_t n = 0; n < KEYS; n += stride)
		kv_put(f->kv, key_of(n, key), pk_bytes(val, sizeof(val)));
	kv_put(f->kv, pk_bytes_str("M"), pk_bytes(val, 1));
}

static struct kv_job *begin_divided(struct fix *f)
{
	struct kv_job *job = begin(f);

	kv_commit_divide(job, STEP_BYTES, pk_bytes_str("M"));
	return job;
}

/* Commits all keys with the letter a, and then changes some on every leaf to b. */
static void change_every_leaf(struct fix *f)
{
	put_every(f, 1, 'a');
	commit(f);
	put_every(f, STRIDE, 'b');
}

static void expect_changed(struct fix *f)
{
	struct pk_bytes val;
	char key[16];

	for (uint32_t n = 0; n < KEYS; n++) {
		assert_int_equal(kv_get(f->kv, key_of(n, key), &val), 1);
		assert_int_equal(val.data[VAL_BYTES - 1], n % STRIDE == 0 ? 'b' : 'a');
	}
	expect(f, "M", "b");
	kv_check(f->kv);
}

static void step(struct kv_job *job)
{
	assert_int_equal(kv_commit_step(job, NULL), 1);
}

static void reopen(struct fix *f)
{
	kv_close(f->kv);
	fix_open(f);
}

/* The file as a version without journals reads it. The kv is closed meanwhile. */
struct table {
	MDB_env *env;
	MDB_txn *txn;
	MDB_dbi dbi;
};

static struct table table_open(struct fix *f)
{
	struct table t;

	kv_close(f->kv);
	f->kv = NULL;
	assert_int_equal(mdb_env_create(&t.env), 0);
	assert_int_equal(mdb_env_open(t.env, f->dir, MDB_NOSYNC, 0600), 0);
	assert_int_equal(mdb_txn_begin(t.env, NULL, 0, &t.txn), 0);
	assert_int_equal(mdb_dbi_open(t.txn, NULL, 0, &t.dbi), 0);
	return t;
}

static void table_close(struct table *t)
{
	assert_int_equal(mdb_txn_commit(t->txn), 0);
	mdb_env_close(t->env);
}

static void test_older_versions_find_a_marker_and_afterwards_only_their_format(void **state)
{
	struct fix *f = *state;
	MDB_val key = { 1, (char[]){ 'M' } }, val;
	MDB_stat stat;

	change_every_leaf(f);
	step(begin_divided(f));
	struct table t = table_open(f);
	assert_int_equal(mdb_get(t.txn, t.dbi, &key, &val), 0);
	assert_true(
		pk_bytes_starts(pk_bytes(val.mv_data, val.mv_size), pk_bytes_str("the journal")));
	table_close(&t);

	fix_open(f);
	assert_true(kv_commit_unfinished(f->kv));
	expect_changed(f);
	end(f, begin_divided(f));
	assert_false(kv_commit_unfinished(f->kv));
	t = table_open(f);
	assert_int_equal(mdb_stat(t.txn, t.dbi, &stat), 0);
	assert_int_equal(stat.ms_entries, KEYS + 1);
	table_close(&t);
	fix_open(f);
	expect_changed(f);
}

static void test_a_journal_that_lacks_a_change_is_corrupt(void **state)
{
	struct fix *f = *state;
	char name[] = "\xff"
		      "k000010";
	MDB_val key = { sizeof(name) - 1, name };

	change_every_leaf(f);
	step(begin_divided(f));
	struct table t = table_open(f);
	assert_int_equal(mdb_del(t.txn, t.dbi, &key, NULL), 0);
	table_close(&t);
	assert_int_equal(kv_open(&f->kv, &f->cfg, &PK_ERR_INIT), PK_ECORRUPT);
}

static void test_a_journal_of_a_later_version_is_refused_but_is_no_damage(void **state)
{
	struct fix *f = *state;
	uint8_t name[] = { KV_KEY_RESERVED }, header[4 + 4] = { 2 };
	MDB_val key = { 1, name }, val = { sizeof(header), header };
	struct table t = table_open(f);

	pk_put_le32(header + 4, pk_crc32c(pk_crc32c(1, name, 1), header, 4));
	assert_int_equal(mdb_put(t.txn, t.dbi, &key, &val, 0), 0);
	table_close(&t);
	assert_int_equal(kv_open(&f->kv, &f->cfg, &PK_ERR_INIT), PK_ESTATE);
}

static void test_lmdb_holds_only_the_pages_of_one_step(void **state)
{
	struct fix *f = *state;

	put_every(f, 1, 'a');
	commit(f);
	reopen(f); /* LMDB keeps the memory of earlier commits */
	put_every(f, STRIDE, 'b');
	uint64_t most = kv_commit_memory_bytes(f->kv, STEP_BYTES);
	struct kv_job *job = begin_divided(f);
	size_t before = mallinfo2().uordblks;
	assert_int_equal(kv_commit_run(job, NULL), 0);
	assert_true(mallinfo2().uordblks <= before + most);
	assert_true(kv_commit_written_bytes(job) > 3 * most);
	kv_commit_end(f->kv, job);
	expect_changed(f);
}

static void test_many_neighbours_need_no_journal(void **state)
{
	struct fix *f = *state;
	char key[16];

	put_every(f, 1, 'a');
	commit(f);
	for (uint32_t n = KEYS; n < 2 * KEYS; n++)
		kv_put(f->kv, key_of(n, key), pk_bytes_str("new"));
	put(f, "M", "b");
	assert_true(kv_commit_bytes(f->kv) > STEP_BYTES);
	struct kv_job *job = begin_divided(f);
	assert_int_equal(kv_commit_step(job, NULL), 0);
	kv_commit_end(f->kv, job);
}

static void test_the_longest_keys_keep_their_order_in_an_export(void **state)
{
	struct fix *f = *state;
	struct pk_bytes key, val;
	uint8_t name[KV_KEY_BYTES_MAX];

	change_every_leaf(f);
	memset(name, 'z', sizeof(name));
	for (size_t len = sizeof(name) - 2; len <= sizeof(name); len++)
		kv_put(f->kv, pk_bytes(name, len), pk_bytes(&len, sizeof(len)));
	step(begin_divided(f));
	reopen(f);
	struct kv_export *ex = kv_export_open(f->kv);
	for (size_t len = sizeof(name) - 2; len <= sizeof(name); len++) {
		assert_true(kv_export_get(ex, pk_bytes(name, len), &val));
		assert_memory_equal(val.data, &len, sizeof(len));
		assert_true(kv_export_after(ex, pk_bytes(name, len - 1), &key, &val));
		assert_int_equal(key.len, len);
	}
	assert_false(kv_export_after(ex, pk_bytes(name, sizeof(name)), &key, &val));
	kv_export_close(ex);
}

/* Each attempt frees the pages that it has replaced, and the next one uses them. */
static void test_a_commit_larger_than_the_free_disk_space_gets_through(void **state)
{
	struct fix *f = *state;
	struct rlimit before, tight;
	struct stat st;
	int attempts = 0, rc;

	change_every_leaf(f);
	char *path = pk_asprintf("%s/data.mdb", f->dir);
	assert_int_equal(stat(path, &st), 0);
	free(path);
	assert_int_equal(getrlimit(RLIMIT_FSIZE, &before), 0);
	tight = (struct rlimit){ (rlim_t)st.st_size + (rlim_t)st.st_size / 2, before.rlim_max };
	assert_true(signal(SIGXFSZ, SIG_IGN) != SIG_ERR);
	assert_int_equal(setrlimit(RLIMIT_FSIZE, &tight), 0);
	do {
		struct kv_job *job = begin_divided(f);

		rc = kv_commit_run(job, &PK_ERR_INIT);
		if (rc == 0)
			kv_commit_end(f->kv, job);
		else
			kv_commit_undo(f->kv, job);
		expect_changed(f);
	} while (++attempts < 10 && rc == PK_ENOSPC);
	assert_int_equal(setrlimit(RLIMIT_FSIZE, &before), 0);
	assert_int_equal(rc, 0);
	assert_true(attempts > 1);
	reopen(f);
	assert_false(kv_commit_unfinished(f->kv));
	expect_changed(f);
}

static void test_an_import_refuses_the_keys_of_a_journal(void **state)
{
	struct fix *f = *state;
	static const uint8_t chunk[] = { 1, 0, 0, 0, 0, 0, KV_KEY_RESERVED };
	struct pk_err err = PK_ERR_INIT;
	struct kv_import *im;

	kv_close(f->kv);
	f->kv = NULL;
	char *path = pk_asprintf("%s/data.mdb", f->dir);
	assert_int_equal(unlink(path), 0);
	free(path);
	assert_int_equal(kv_import_open(&im, &f->cfg, &err), 0);
	assert_int_equal(kv_import_add(im, pk_bytes(chunk, sizeof(chunk)), &err), PK_EPROTO);
	kv_import_drop(im);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_older_versions_find_a_marker_and_afterwards_only_their_format),
		TEST(test_a_journal_that_lacks_a_change_is_corrupt),
		TEST(test_a_journal_of_a_later_version_is_refused_but_is_no_damage),
		TEST(test_lmdb_holds_only_the_pages_of_one_step),
		TEST(test_many_neighbours_need_no_journal),
		TEST(test_the_longest_keys_keep_their_order_in_an_export),
		TEST(test_a_commit_larger_than_the_free_disk_space_gets_through),
		TEST(test_an_import_refuses_the_keys_of_a_journal),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
