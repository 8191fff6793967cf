#include "tests/lib/test.h"

#include "base/mem.h"
#include "store/server/server_commit.h"
#include "tests/lib/tree_fix.h"

/* Commits begin by what the log holds; memory never makes one due unless a test says so. */
static struct server_config config(void)
{
	return (struct server_config){ .tick_ms = 2000,
				       .commit_overlay_bytes = UINT64_MAX,
				       .commit_log_bytes = 80000,
				       .commit_pages_bytes = UINT64_MAX,
				       .waiting_bytes_max = UINT64_MAX };
}

static void commit(struct fix *f, struct commits *c, int64_t begin_ms, int64_t end_ms)
{
	struct pk_err err = PK_ERR_INIT;
	struct kv_job *job = commits_begin(c, f->kv, f->t, begin_ms);

	assert_non_null(job);
	assert_true(commits_under_way(c));
	assert_int_equal(kv_commit_run(job, &err), 0);
	commits_check(c);
	commits_end(c, f->kv, job, end_ms);
	commits_check(c);
}

static void test_cheap_commits_come_early_and_dear_ones_when_due(void **state)
{
	struct fix *f = *state;
	struct server_config cfg = config();
	struct commits *c = commits_new(&cfg, tree_meta(f->t));

	assert_false(commits_are_due(c, f->kv, 0));
	commits_applied(c, 10000, 0); /* an eighth */
	assert_true(commits_are_due(c, f->kv, 0));
	commit(f, c, 0, 100);
	assert_int_equal(create(f, "/a", "", 0), 0);
	commits_applied(c, 10000, 100);
	assert_false(commits_are_due(c, f->kv, 999)); /* it took 100 ms: nine times that */
	assert_true(commits_are_due(c, f->kv, 1000));
	commits_applied(c, 70000, 100);
	assert_true(commits_are_due(c, f->kv, 100));
	commits_free(c);
}

static void test_large_values_wait_longer_unless_disk_space_is_scarce(void **state)
{
	struct fix *f = *state;
	struct server_config cfg = config();
	struct commits *c = commits_new(&cfg, tree_meta(f->t));

	commit(f, c, 0, 100); /* no commit comes early for 900 ms */
	commits_value_applied(c, 150000);
	commits_applied(c, 150000, 100);
	assert_false(commits_are_due(c, f->kv, 100));
	commits_confine(c, true);
	assert_true(commits_are_due(c, f->kv, 100));
	commits_confine(c, false);
	for (int i = 0; i < 10; i++) {
		assert_false(commits_are_due(c, f->kv, 100));
		commits_value_applied(c, 3000);
		commits_applied(c, 3000, 100);
	}
	assert_true(commits_are_due(c, f->kv, 100));
	commits_free(c);
}

enum { NODES = 4000, NODES_ON_A_LEAF = 20 };

static void create_nodes(struct fix *f, int stride, const char *suffix)
{
	f->lazy = true; /* A check after each node would take quadratic time. */
	for (int i = 0; i < NODES; i += stride) {
		char *path = pk_asprintf("/n%04d%s", i, suffix);

		assert_int_equal(create(f, path, "", 0), 0);
		free(path);
	}
	tree_check(f->t);
}

static void test_changes_on_many_pages_gather_until_they_are_worth_their_writes(void **state)
{
	struct fix *f = *state;
	struct server_config cfg = config();
	struct commits *c = commits_new(&cfg, tree_meta(f->t));

	cfg.commit_log_bytes = 1 << 20;
	create_nodes(f, 1, "");
	commit(f, c, 0, 0);
	create_nodes(f, 1, "a");
	create_nodes(f, 1, "b");
	create_nodes(f, 1, "c");
	commit(f, c, 0, 0); /* writes more than 1.5 MiB */
	create_nodes(f, NODES_ON_A_LEAF, "d");
	commits_applied(c, 300000, 0);
	commits_tick(c, 2999);
	assert_false(commits_are_due(c, f->kv, 2999));
	commits_tick(c, 3000); /* a long pause */
	assert_true(commits_are_due(c, f->kv, 3000));
	commits_free(c);
}

static void test_a_commit_may_outgrow_its_memory_unless_disk_space_is_scarce(void **state)
{
	struct fix *f = *state;
	struct server_config cfg = config();
	struct commits *c = commits_new(&cfg, tree_meta(f->t));
	struct commits_wait w;

	create_nodes(f, 1, "");
	commit(f, c, 0, 0);
	create_nodes(f, NODES_ON_A_LEAF, "a");
	cfg.commit_pages_bytes = kv_commit_bytes(f->kv) / 2;
	cfg.commit_disk_bytes = UINT64_MAX;
	assert_false(commits_are_due(c, f->kv, 0));
	commits_confine(c, true);
	assert_true(commits_are_due(c, f->kv, 0));
	commits_confine(c, false);

	struct kv_job *job = commits_begin(c, f->kv, f->t, 0);
	assert_int_equal(kv_commit_step(job, NULL), 1);
	commits_applied(c, cfg.commit_log_bytes - 1, 0);
	assert_false(commits_wait(c, f->kv, 0, &w));
	commits_applied(c, 1, 0); /* a restart would replay too much */
	assert_true(commits_wait(c, f->kv, 0, &w));
	assert_int_equal(kv_commit_run(job, NULL), 0);
	commits_end(c, f->kv, job, 0);
	assert_false(commits_wait(c, f->kv, 0, &w));
	commits_free(c);
}

static void test_what_was_applied_is_durable_once_its_commit_has_ended(void **state)
{
	struct fix *f = *state;
	struct server_config cfg = config();
	struct tree_meta before = *tree_meta(f->t);
	struct commits *c = commits_new(&cfg, &before);

	assert_int_equal(create(f, "/a", "", 0), 0);
	uint64_t index = tree_meta(f->t)->index;
	struct kv_job *job = commits_begin(c, f->kv, f->t, 0);
	assert_int_equal(create(f, "/b", "", 0), 0);
	assert_int_equal(commits_durable(c)->index, before.index);
	struct pk_err err = PK_ERR_INIT;
	assert_int_equal(kv_commit_run(job, &err), 0);
	assert_false(commits_end(c, f->kv, job, 1));
	assert_int_equal(commits_durable(c)->index, index);
	commits_free(c);
}

static void test_without_room_it_is_undone_and_tried_again_later(void **state)
{
	struct fix *f = *state;
	struct server_config cfg = config();
	struct commits *c = commits_new(&cfg, tree_meta(f->t));

	assert_true(commits_undo(c, f->kv, commits_begin(c, f->kv, f->t, 0), 10));
	assert_false(commits_have_room(c));
	assert_false(commits_are_due(c, f->kv, 599)); /* half a second, and nine times 10 ms */
	assert_true(commits_are_due(c, f->kv, 600));
	assert_false(commits_undo(c, f->kv, commits_begin(c, f->kv, f->t, 600), 600));
	commit(f, c, 1200, 1200);
	assert_true(commits_have_room(c));
	commits_free(c);
}

static void test_a_wait_ends_with_its_commit_and_forgives_what_is_beyond_a_tick(void **state)
{
	struct fix *f = *state;
	struct server_config cfg = config();
	struct commits *c = commits_new(&cfg, tree_meta(f->t));
	struct commits_wait w;
	struct pk_err err = PK_ERR_INIT;

	struct kv_job *job = commits_begin(c, f->kv, f->t, 0);
	assert_false(commits_wait(c, f->kv, 0, &w));
	cfg.waiting_bytes_max = 1;
	assert_true(commits_wait(c, f->kv, 100, &w));
	assert_int_equal(w.step, COMMITS_WAIT_BEGINS);
	assert_true(commits_wait(c, f->kv, 1100, &w));
	assert_int_equal(w.step, COMMITS_WAIT_IS_LONG);
	assert_int_equal(w.ms, 1100);
	assert_true(commits_wait(c, f->kv, 2100, &w));
	assert_int_equal(w.step, COMMITS_WAIT_AS_BEFORE);
	assert_int_equal(commits_forgiven_ms(c, 2100), 0);
	assert_int_equal(commits_forgiven_ms(c, 2600), 500);
	assert_int_equal(kv_commit_run(job, &err), 0);
	commits_end(c, f->kv, job, 2600);
	assert_false(commits_wait(c, f->kv, 2600, &w));
	assert_int_equal(w.step, COMMITS_WAIT_ENDS);
	assert_int_equal(w.ms, 2500);
	assert_true(w.was_long);
	assert_int_equal(commits_waited_ms(c, 9000), -1);
	assert_int_equal(commits_forgiven_ms(c, 9000), 500);
	commits_free(c);
}

int main(void)
{
#define T(name) cmocka_unit_test_setup_teardown(name, fix_setup, fix_teardown)
	const struct CMUnitTest tests[] = {
		T(test_cheap_commits_come_early_and_dear_ones_when_due),
		T(test_large_values_wait_longer_unless_disk_space_is_scarce),
		T(test_changes_on_many_pages_gather_until_they_are_worth_their_writes),
		T(test_a_commit_may_outgrow_its_memory_unless_disk_space_is_scarce),
		T(test_what_was_applied_is_durable_once_its_commit_has_ended),
		T(test_without_room_it_is_undone_and_tried_again_later),
		T(test_a_wait_ends_with_its_commit_and_forgives_what_is_beyond_a_tick),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
