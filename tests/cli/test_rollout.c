#include "tests/lib/test.h"

#include "cli/machines/rollout.h"

static json_t *node(const char *address, const char *store)
{
	return json_pack("{s:s, s:s?, s:b, s:{s:s, s:s, s:s}}", "address", address, "store", store,
			 "healthy", true, "members", "1", "a", "2", "b", "3", "c");
}

static void test_workers_go_first_and_the_leader_last(void **state)
{
	static const int order[] = { 2, 1, 3, 0 };
	json_t *all = json_pack("[oooo]", node("a", "leader"), node("b", "follower"),
				node("w", NULL), node("c", "follower"));

	(void)state;
	for (size_t i = 0; i < PK_COUNT(order); i++) {
		assert_int_equal(rollout_next(all, "2"), order[i]);
		json_object_set_new(json_array_get(all, (size_t)order[i]), "slot",
				    json_pack("{s:s}", "version", "2"));
	}
	assert_int_equal(rollout_next(all, "2"), -1);
	json_decref(all);
}

static void test_only_other_healthy_members_count_and_each_once(void **state)
{
	json_t *all = json_pack("[oooo]", node("a", "leader"), node("b", "follower"),
				node("b", "follower"), node("w", NULL));

	(void)state;
	assert_false(rollout_keeps_quorum(all, json_array_get(all, 0)));
	assert_true(rollout_keeps_quorum(all, json_array_get(all, 3)));
	json_array_append_new(all, node("c", "follower"));
	assert_true(rollout_keeps_quorum(all, json_array_get(all, 0)));
	json_object_set_new(doc_last(all), "healthy", json_false());
	assert_false(rollout_keeps_quorum(all, json_array_get(all, 0)));
	json_decref(all);
}

static void test_a_machine_with_the_package_counts_for_the_quorum_but_is_not_updated(void **state)
{
	json_auto_t *all = json_pack("[ooo]", node("a", "leader"), node("b", "follower"),
				     node("c", "follower"));

	(void)state;
	for (size_t i = 1; i < 3; i++)
		json_object_set_new(json_array_get(all, i), "packaged", json_true());
	assert_int_equal(rollout_next(all, "2"), 0);
	assert_true(rollout_keeps_quorum(all, json_array_get(all, 0)));
}

static void test_a_node_without_digests_does_not_run_a_newer_release(void **state)
{
	json_auto_t *old = node("a", NULL), *bundle = json_object();

	(void)state;
	assert_int_equal(rollout_compare(old, bundle), CONTENT_UNKNOWN);
	json_object_set_new(bundle, "paddock", json_string("0.2.0"));
	assert_int_equal(rollout_compare(old, bundle), CONTENT_DIFFERS);
}

static bool has_previews(const char *first, const char *second, const char *bundle)
{
	json_auto_t *statuses = json_pack("[{ss} {ss}]", "version", first, "version", second);
	json_auto_t *manifest = json_pack("{ss*}", "paddock", bundle);

	return rollout_has_previews(statuses, manifest);
}

static void test_one_old_node_or_an_old_bundle_rules_out_previews(void **state)
{
	(void)state;
	assert_true(has_previews("0.3.0", "0.10.0", "1.0.0"));
	assert_false(has_previews("0.3.0", "0.2.0", "0.3.0"));
	assert_false(has_previews("0.3.0", "0.3.0", "0.2.0"));
	assert_false(
		has_previews("0.3.0", "0.3.0", NULL)); /* A bundle of 0.1.0 names no version. */
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_node_without_digests_does_not_run_a_newer_release),
		cmocka_unit_test(test_one_old_node_or_an_old_bundle_rules_out_previews),
		cmocka_unit_test(test_workers_go_first_and_the_leader_last),
		cmocka_unit_test(test_only_other_healthy_members_count_and_each_once),
		cmocka_unit_test(
			test_a_machine_with_the_package_counts_for_the_quorum_but_is_not_updated),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
