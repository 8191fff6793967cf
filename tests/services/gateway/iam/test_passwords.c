/* Password hashes, and the slowing of failed logins in virtual time. */
#include "tests/lib/test.h"

#include <stdio.h>

#include "base/mem.h"
#include "iam/keys_io.h"
#include "iam/throttle.h"

static void fail_often(struct throttle *t, const char *user, const char *address, unsigned count)
{
	while (count-- > 0)
		throttle_failed(t, user, address, 0);
}

static void test_a_hash_is_salted_and_matches_only_its_password(void **state)
{
	char *one = password_hash("correct horse"), *two = password_hash("correct horse");

	(void)state;
	assert_string_not_equal(one, two);
	assert_true(password_matches(one, "correct horse"));
	assert_false(password_matches(one, "correct horsE"));
	assert_false(password_matches(NULL, ""));
	free(one);
	free(two);
}

/* Python's hashlib.scrypt made this hash. */
static void test_a_stored_hash_of_another_cost_still_matches(void **state)
{
	(void)state;
	assert_true(password_matches(
		"$scrypt$ln=4,r=8,p=1$c2FsdA$6RkQHNQ6zELzESTzJo0wnZlVAV456dXFIFwb9N3o9WU",
		"correct horse"));
}

static void test_the_pause_doubles_from_a_second_to_a_minute(void **state)
{
	static const int64_t pauses_ms[] = { 0,    0,    0,     0,     1000,  2000,
					     4000, 8000, 16000, 32000, 60000, 60000 };
	struct throttle t = { 0 };
	int64_t now_ms = 0;

	(void)state;
	for (size_t i = 0; i < PK_COUNT(pauses_ms); i++) {
		assert_int_equal(throttle_wait_ms(&t, "ann", "a", now_ms), 0);
		throttle_failed(&t, "ann", "a", now_ms);
		assert_int_equal(throttle_wait_ms(&t, "ann", "a", now_ms), pauses_ms[i]);
		now_ms += pauses_ms[i];
	}
	now_ms += THROTTLE_FORGET_MS;
	throttle_failed(&t, "ann", "a", now_ms);
	assert_int_equal(throttle_wait_ms(&t, "ann", "a", now_ms), 0);
	throttle_release(&t);
}

static void test_failures_elsewhere_do_not_lock_a_user_out(void **state)
{
	struct throttle t = { 0 };

	(void)state;
	fail_often(&t, "ann", "far", 100);
	assert_int_equal(throttle_wait_ms(&t, "ann", "home", 0), 0);
	throttle_failed(&t, "ann", "other", 0);
	assert_int_equal(throttle_wait_ms(&t, "ann", "other", 0), THROTTLE_PAUSE_MS_MAX);
	throttle_release(&t);
}

static void test_an_address_that_tries_many_names_waits_but_its_known_users_do_not(void **state)
{
	struct throttle t = { 0 };
	char user[16];

	(void)state;
	for (unsigned n = 0; n < THROTTLE_ADDRESS_FREE; n++) {
		snprintf(user, sizeof(user), "user%u", n);
		throttle_failed(&t, user, "office", 0);
	}
	throttle_succeeded(&t, "ann", "office", 0);
	assert_int_equal(throttle_wait_ms(&t, "new", "office", 0), 1000);
	assert_int_equal(throttle_wait_ms(&t, "ann", "office", 0), 0);
	throttle_release(&t);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_hash_is_salted_and_matches_only_its_password),
		cmocka_unit_test(test_a_stored_hash_of_another_cost_still_matches),
		cmocka_unit_test(test_the_pause_doubles_from_a_second_to_a_minute),
		cmocka_unit_test(test_failures_elsewhere_do_not_lock_a_user_out),
		cmocka_unit_test(
			test_an_address_that_tries_many_names_waits_but_its_known_users_do_not),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
