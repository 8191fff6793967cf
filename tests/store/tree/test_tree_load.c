#include "tests/lib/test.h"

#include "tests/lib/tree_fix.h"
#include "tree/tree_foreign.h"

/* Loads the nodes at these paths, which a NULL ends, in one entry. Returns tree_load's result. */
static int load(struct fix *f, const char *const *paths, struct pk_err *err)
{
	struct pk_buf items = PK_BUF_INIT, acl = PK_BUF_INIT;
	struct txn_header header = { .term = 1, .index = ++f->index };

	zk_wr_acls(&acl, zk_acls_open());
	for (; *paths != NULL; paths++) {
		struct pk_bytes path = pk_bytes_str(*paths);

		tree_item_node(&items, &(struct zk_snapshot_node){ .path = path, .data = path },
			       pk_buf_bytes(&acl));
	}
	assert_true(tree_entry_begin(f->t, &header, header.index, header.term));
	int rc = tree_load(f->t, pk_buf_bytes(&items), err);
	tree_entry_end(f->t);
	tree_check(f->t);
	pk_buf_release(&items);
	pk_buf_release(&acl);
	return rc;
}

#define PATHS(...) ((const char *const[]){ __VA_ARGS__, NULL })

static void test_parents_count_children_that_come_in_several_runs(void **state)
{
	struct fix *f = *state;
	struct pk_err err = PK_ERR_INIT;

	assert_int_equal(load(f, PATHS("/a", "/", "/b", "/a/1", "/a/1/x", "/a/2", "/a/3"), &err),
			 0);
	fix_reopen(f);
	assert_int_equal(load(f, PATHS("/a/4", "/c", "/a/5"), &err), 0);
	assert_string_equal(children_of(f, "/a"), "1 2 3 4 5");
	assert_int_equal(stat_of(f, "/a").num_children, 5);
	assert_int_equal(stat_of(f, "/a/1").num_children, 1);
	assert_int_equal(stat_of(f, "/").num_children, 4);
	assert_string_equal(data_of(f, "/"), "/");
	assert_string_equal(data_of(f, "/a"), "/a");
}

static void test_the_nodes_before_a_bad_one_are_counted(void **state)
{
	struct fix *f = *state;
	struct pk_err twice = PK_ERR_INIT, stored = PK_ERR_INIT, orphan = PK_ERR_INIT;

	assert_int_equal(load(f, PATHS("/a", "/a/1", "/a/1"), &twice), PK_ECORRUPT);
	assert_string_equal(twice.text, "a second /a/1");
	fix_reopen(f);
	assert_int_equal(load(f, PATHS("/a/2", "/a/1"), &stored), PK_ECORRUPT);
	assert_string_equal(stored.text, "a second /a/1");
	assert_int_equal(load(f, PATHS("/a/3", "/b/1"), &orphan), PK_ECORRUPT);
	assert_string_equal(orphan.text, "no parent for /b/1");
	assert_int_equal(stat_of(f, "/a").num_children, 3);
}

int main(void)
{
#define T(name) cmocka_unit_test_setup_teardown(name, fix_setup, fix_teardown)
	const struct CMUnitTest tests[] = {
		T(test_parents_count_children_that_come_in_several_runs),
		T(test_the_nodes_before_a_bad_one_are_counted),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
