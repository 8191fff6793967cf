/* base/connect_limit.h */
#include "tests/lib/test.h"

#include "base/connect_limit.h"

#define FIRST_MS 2000

/* Plays an attempt that runs into its limit, and returns that limit. */
static int64_t time_out(struct pk_connect_limit *p, int64_t *now_ms, size_t server_count)
{
	int64_t limit_ms = pk_connect_limit_begin(p, *now_ms, server_count);

	*now_ms += limit_ms;
	pk_connect_limit_failed(p, *now_ms);
	return limit_ms;
}

static void test_the_limit_doubles_only_after_every_server_was_slow(void **state)
{
	static const int64_t limits_ms[] = { 2000, 2000, 4000, 4000, 8000, 8000, 8000, 8000 };
	struct pk_connect_limit p = { .first_ms = FIRST_MS };
	int64_t now_ms = 0;

	(void)state;
	for (size_t k = 0; k < sizeof(limits_ms) / sizeof(*limits_ms); k++)
		assert_int_equal(time_out(&p, &now_ms, 2), limits_ms[k]);
}

static void test_an_answer_or_a_refusal_brings_the_first_limit_back(void **state)
{
	struct pk_connect_limit p = { .first_ms = FIRST_MS };
	int64_t now_ms = 0;

	(void)state;
	time_out(&p, &now_ms, 1);
	pk_connect_limit_reset(&p);
	assert_int_equal(time_out(&p, &now_ms, 1), FIRST_MS);

	assert_int_equal(pk_connect_limit_begin(&p, now_ms, 1), 2 * FIRST_MS);
	pk_connect_limit_failed(&p, now_ms + 1);
	assert_int_equal(time_out(&p, &now_ms, 1), FIRST_MS);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_the_limit_doubles_only_after_every_server_was_slow),
		cmocka_unit_test(test_an_answer_or_a_refusal_brings_the_first_limit_back),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
