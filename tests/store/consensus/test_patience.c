#include "tests/lib/test.h"

#include "base/check.h"
#include "consensus/patience.h"

static void elapse(struct patience *p, int64_t ms)
{
	for (int64_t until_ms = p->input_ms + ms; p->input_ms < until_ms;)
		patience_advance(p, p->input_ms + 25);
}

static void elect_after(struct patience *p, int64_t ms)
{
	elapse(p, ms);
	patience_leader_known(p, p->term + 1);
}

static void test_the_timers_follow_the_clock_but_skip_a_stall(void **state)
{
	(void)state;
	struct patience p;

	patience_init(&p, 50, 500, 1000);
	assert_int_equal(patience_advance(&p, 1025), 1025);
	assert_int_equal(patience_advance(&p, 1125), 1125);
	assert_int_equal(patience_advance(&p, 9000), 1225);
	assert_int_equal(patience_advance(&p, 9025), 1250);
	assert_int_equal(p.stalled_ms, 7775);
}

static void test_elections_in_a_row_lengthen_the_timeout_until_a_leader_stays(void **state)
{
	(void)state;
	static const unsigned timeouts_ms[] = { 500, 500, 1000, 2000, 2000 };
	struct patience p;

	patience_init(&p, 50, 500, 1000);
	for (size_t i = 0; i < PK_COUNT(timeouts_ms); i++) {
		elect_after(&p, 2000);
		assert_int_equal(patience_election_ms(&p), timeouts_ms[i]);
	}
	elapse(&p, 41000);
	assert_int_equal(patience_election_ms(&p), 1000);
	elapse(&p, 21000);
	assert_int_equal(patience_election_ms(&p), 500);
}

static void test_leaders_that_last_or_die_leave_the_timeout_alone(void **state)
{
	(void)state;
	struct patience p;

	patience_init(&p, 50, 500, 1000);
	for (int i = 0; i < 10; i++)
		elect_after(&p, 6000);
	assert_int_equal(patience_election_ms(&p), 500);
	for (int i = 0; i < 10; i++) {
		patience_connection_broke(&p);
		elect_after(&p, 200);
		assert_int_equal(patience_election_ms(&p), 500);
	}
}

static void test_failed_elections_lengthen_the_timeout_until_one_succeeds(void **state)
{
	(void)state;
	struct patience p;

	patience_init(&p, 50, 500, 1000);
	patience_leader_known(&p, 1);
	for (unsigned failed = 0; failed < 4; failed++) {
		patience_leader_unknown(&p, 2 + failed, 600);
		patience_connection_broke(&p);
		assert_int_equal(patience_election_ms(&p), (500u << failed) + 1200);
	}
	patience_leader_known(&p, 5);
	assert_int_equal(patience_election_ms(&p), 500);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_failed_elections_lengthen_the_timeout_until_one_succeeds),
		cmocka_unit_test(test_the_timers_follow_the_clock_but_skip_a_stall),
		cmocka_unit_test(test_elections_in_a_row_lengthen_the_timeout_until_a_leader_stays),
		cmocka_unit_test(test_leaders_that_last_or_die_leave_the_timeout_alone),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
