#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "api/share.h"

static void test_a_team_is_a_whole_top_level_group(void **state)
{
	(void)state;
	assert_true(share_same_team("/shop/web", "shop/db/password"));
	assert_true(share_same_team("/web", "password"));
	assert_false(share_same_team("/shop/web", "/shopping/web"));
	assert_false(share_same_team("/shop/web", "/shop"));
}

static void test_each_greedy_holder_leaves_room_for_the_next(void **state)
{
	static const size_t shares[] = { 75, 19, 5, 1, 0 };
	size_t others = 0;

	(void)state;
	for (size_t i = 0; i < PK_COUNT(shares); others += shares[i++]) {
		assert_true(share_allows(100, shares[i], others));
		assert_false(share_allows(100, shares[i] + 1, others));
	}
	assert_false(share_allows(100, 1, 200));
}

static void test_only_the_largest_teams_lose_entries(void **state)
{
	json_auto_t *tally = json_object();

	(void)state;
	assert_int_equal(share_count(tally, "/blog/a", 500), 500);
	assert_int_equal(share_level(tally, 100), 100);
	assert_int_equal(share_count(tally, "/shop/a", 10), 10);
	assert_int_equal(share_level(tally, 100), 90);
	assert_int_equal(share_count(tally, "/shop/b", 90), 100);
	assert_int_equal(share_level(tally, 100), 50);
	assert_int_equal(share_level(tally, 1), 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_team_is_a_whole_top_level_group),
		cmocka_unit_test(test_each_greedy_holder_leaves_room_for_the_next),
		cmocka_unit_test(test_only_the_largest_teams_lose_entries),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
