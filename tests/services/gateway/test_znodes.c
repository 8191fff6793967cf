/* gateway/znodes.h: what the znode browser shows, and what it never shows. */
#include "tests/lib/test.h"

#include "api/value.h"
#include "base/mem.h"
#include "gateway/znodes.h"
#include "zkproto/zk.h"

#define CHILDREN 1000

static void the_records_of_daemons_are_private(void **state)
{
	static const char *const closed[] = {
		"/paddock",       "/paddock/secrets/shop%2Fdb", "/paddock/iam/directory",
		"/paddock/trust", "/marathon/services/state",   "/mesos-2/registry"
	};
	static const char *const open[] = { "/", "/zookeeper/config", "/paddocks", "/kafka/paddock",
					    "/mesos/json.info_0000000001" };

	pk_ignore(state, "no fixture");
	for (size_t i = 0; i < PK_COUNT(closed); i++)
		assert_true(znode_is_private(closed[i]));
	for (size_t i = 0; i < PK_COUNT(open); i++)
		assert_false(znode_is_private(open[i]));
}

static void an_acl_is_shown_without_the_hash_of_a_password(void **state)
{
	struct pk_buf items = PK_BUF_INIT;

	pk_ignore(state, "no fixture");
	zk_acl_encode(&items, &(struct zk_acl){ ZK_PERM_ALL, pk_bytes_str("digest"),
						pk_bytes_str("alice:aGFzaA==") });
	zk_acl_encode(&items,
		      &(struct zk_acl){ ZK_PERM_READ, pk_bytes_str("ip"), pk_bytes_str("::1") });
	json_auto_t *view = znode_acl_view(
		(struct zk_acls){ .count = 2, .raw = pk_buf_bytes(&items) });
	assert_string_equal(json_string_value(json_array_get(view, 0)), "digest:alice:cdrwa");
	assert_string_equal(json_string_value(json_array_get(view, 1)), "ip:::1:r");
	pk_buf_release(&items);
}

static void long_data_are_cut_and_no_data_are_empty(void **state)
{
	uint8_t *bytes = pk_alloc(ZNODE_DATA_BYTES_MAX + 1);
	json_auto_t *cut = znode_data_view(pk_bytes(bytes, ZNODE_DATA_BYTES_MAX + 1));
	json_auto_t *none = znode_data_view(PK_BYTES_NONE);

	pk_ignore(state, "no fixture");
	assert_true(value_flag(cut, "cut"));
	assert_int_equal(strlen(value_str(cut, "base64")), (ZNODE_DATA_BYTES_MAX + 2) / 3 * 4);
	assert_string_equal(value_text(none, "base64"), "");
	free(bytes);
}

/* Returns the names n0000 to n0999 in a mixed order. They borrow from `items`. */
static struct zk_strings mixed_names(struct pk_buf *items)
{
	for (int i = 0; i < CHILDREN; i++) {
		zk_wr_int(items, 5);
		pk_buf_printf(items, "n%04d", i * 337 % CHILDREN);
	}
	return (struct zk_strings){ .count = CHILDREN, .raw = pk_buf_bytes(items) };
}

static void pages_list_each_child_once_and_in_order(void **state)
{
	struct pk_buf items = PK_BUF_INIT;
	const struct zk_strings names = mixed_names(&items);
	char last[16] = "";
	int seen = 0;

	pk_ignore(state, "no fixture");
	for (bool more = true; more;) {
		json_auto_t *view = znode_children_view(
			names, &(struct znode_page){ .after = pk_bytes_str(last), .limit = 7 });
		json_t *name;
		size_t i;

		assert_int_equal(value_int(view, "matching"), CHILDREN);
		json_array_foreach (value_at(view, "names"), i, name) {
			snprintf(last, sizeof(last), "n%04d", seen++);
			assert_string_equal(json_string_value(name), last);
		}
		more = value_flag(view, "more");
	}
	assert_int_equal(seen, CHILDREN);
	pk_buf_release(&items);
}

static void a_filter_counts_only_the_names_that_contain_it(void **state)
{
	struct pk_buf items = PK_BUF_INIT;
	json_auto_t *view = znode_children_view(
		mixed_names(&items),
		&(struct znode_page){ pk_bytes_str(""), pk_bytes_str("n099"), 10 });

	pk_ignore(state, "no fixture");
	assert_int_equal(value_int(view, "matching"), 10);
	assert_int_equal(value_count(view, "names"), 10);
	assert_false(value_flag(view, "more"));
	pk_buf_release(&items);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_records_of_daemons_are_private),
		cmocka_unit_test(an_acl_is_shown_without_the_hash_of_a_password),
		cmocka_unit_test(long_data_are_cut_and_no_data_are_empty),
		cmocka_unit_test(pages_list_each_child_once_and_in_order),
		cmocka_unit_test(a_filter_counts_only_the_names_that_contain_it),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
