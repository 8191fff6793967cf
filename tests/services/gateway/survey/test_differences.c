#include "tests/lib/test.h"

#include "survey/client_expiry.h"
#include "survey/daemon_list.h"
#include "survey/differences.h"

#define DAY_S 86400

static json_t *control(int checksum)
{
	return json_pack("{s{s[] s{so*}}}", "settings", "differs", "checksums", "store.key",
			 checksum != 0 ? json_integer(checksum) : NULL);
}

static size_t differences(const json_t *daemons, size_t index)
{
	assert_null(value_at(json_array_get(daemons, index), "settings.checksums"));
	return value_count(json_array_get(daemons, index), "settings.differs");
}

static void test_the_minority_differs_and_in_a_tie_all_do(void **state)
{
	json_auto_t *three = json_pack("[o o {} o]", control(0), control(7), control(7));
	json_auto_t *two = json_pack("[o o]", control(7), control(8));

	(void)state;
	differences_find(three);
	differences_find(two);
	for (size_t i = 0; i < json_array_size(three); i++)
		assert_int_equal(differences(three, i), i == 0);
	assert_int_equal(differences(two, 0) + differences(two, 1), 2);
}

static size_t warnings_on(const json_t *trust, int64_t day)
{
	json_auto_t *list = daemon_list_new();

	client_expiry_judge(list, trust, day * DAY_S);
	return value_count(list, "problems");
}

static void test_only_the_last_certificate_of_a_client_is_warned_of(void **state)
{
	json_auto_t *trust = json_pack("{s{s{ss}} s{s{ss ss si} s{ss ss si}}}", "authorities",
				       "all", "a", "", "clients", "1", "name", "shop", "authority",
				       "a", "expires", 365 * DAY_S, "2", "name", "shop",
				       "authority", "a", "expires", DAY_S);

	(void)state;
	assert_int_equal(warnings_on(trust, 334), 0);
	assert_int_equal(warnings_on(trust, 335), 1);
	assert_int_equal(warnings_on(trust, 366), 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_the_minority_differs_and_in_a_tie_all_do),
		cmocka_unit_test(test_only_the_last_certificate_of_a_client_is_warned_of),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
