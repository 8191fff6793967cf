#include "tests/lib/test.h"

#include "tests/lib/tree_fix.h"
#include "tree/tree_restore.h"
#include "zkproto/restore.h"

#define NODE(at, ...) ((struct zk_snapshot_node){ .path = pk_bytes_str(at), __VA_ARGS__ })

static int restore(struct fix *f, enum zk_restore_action action, struct zk_snapshot_node node)
{
	struct txn_header header = { .term = 1, .index = ++f->index };
	struct pk_buf items = PK_BUF_INIT;

	zk_restore_encode(&items, &(struct zk_restore_item){
					  .action = action, .acl = zk_acls_open(), .node = node });
	assert_true(tree_entry_begin(f->t, &header, header.index, header.term));
	int rc = tree_restore(f->t, pk_buf_bytes(&items), &f->r, &PK_ERR_INIT);
	tree_entry_end(f->t);
	tree_check(f->t);
	pk_buf_release(&items);
	return rc;
}

static void test_a_counter_is_raised_and_never_lowered(void **state)
{
	struct fix *f = *state;

	assert_int_equal(restore(f, ZK_RESTORE_PUT, NODE("/q", .cversion = 10)), 0);
	assert_string_equal(events(f), "created /q, children /");
	assert_int_equal(restore(f, ZK_RESTORE_PUT, NODE("/q", .cversion = 3)), 0);
	assert_int_equal(create(f, "/q/", "", ZK_CREATE_SEQUENTIAL), 0);
	assert_string_equal(created(f), "/q/0000000010");
	assert_int_equal(restore(f, ZK_RESTORE_ENSURE,
				 NODE("/q", .cversion = 20, .data = pk_bytes_str("x"))),
			 0);
	fix_reopen(f);
	assert_int_equal(create(f, "/q/", "", ZK_CREATE_SEQUENTIAL), 0);
	assert_string_equal(created(f), "/q/0000000020");
	assert_string_equal(data_of(f, "/q"), "(null)");
}

static void test_other_data_and_types_count_as_one_write(void **state)
{
	static const int64_t owners[] = { ZK_OWNER_CONTAINER, (int64_t)(ZK_OWNER_TTL_TAG | 5), 0 };
	static const char large[2000];
	struct fix *f = *state;

	assert_int_equal(create(f, "/a", "later", 0), 0);
	assert_int_equal(set_acl(f, "/a", acls("1 world anyone"), -1), 0);
	for (size_t i = 0; i < PK_COUNT(owners); i++) {
		assert_int_equal(restore(f, ZK_RESTORE_PUT,
					 NODE("/a", .owner = owners[i],
					      .data = pk_bytes(large, sizeof(large)))),
				 0);
		assert_int_equal(f->r.event_count, i == 0);
		assert_int_equal(stat_of(f, "/a").version, 1);
		assert_int_equal(stat_of(f, "/a").aversion, 2);
	}
}

static void test_what_would_damage_the_tree_is_refused(void **state)
{
	static const char *const fixed[] = { "/a/e", "/a/e/x", "/no/x", "/zookeeper/config" };
	struct fix *f = *state;

	assert_int_equal(create(f, "/a", "", 0), 0);
	assert_int_equal(create(f, "/a/e", "", ZK_CREATE_EPHEMERAL), 0);
	for (size_t i = 0; i < PK_COUNT(fixed); i++)
		assert_int_equal(restore(f, ZK_RESTORE_PUT, NODE(fixed[i], .owner = 0)), PK_ESTATE);
	assert_int_equal(restore(f, ZK_RESTORE_PUT, NODE("/b", .owner = 7)), PK_ESTATE);
	assert_int_equal(restore(f, ZK_RESTORE_PUT, NODE("/", .owner = ZK_OWNER_CONTAINER)),
			 PK_ESTATE);
	assert_int_equal(restore(f, ZK_RESTORE_DELETE, NODE("/a", .owner = 0)), PK_ESTATE);
	assert_int_equal(restore(f, ZK_RESTORE_DELETE, NODE("/zookeeper/quota", .owner = 0)),
			 PK_ESTATE);
	assert_int_equal(restore(f, ZK_RESTORE_PUT, NODE("/a/", .owner = 0)), PK_ECORRUPT);
}

int main(void)
{
#define T(name) cmocka_unit_test_setup_teardown(name, fix_setup, fix_teardown)
	const struct CMUnitTest tests[] = {
		T(test_a_counter_is_raised_and_never_lowered),
		T(test_other_data_and_types_count_as_one_write),
		T(test_what_would_damage_the_tree_is_refused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
