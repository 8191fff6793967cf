/* When a certificate is ordered, and the weights of canaries. */
#include "tests/lib/test.h"

#include "discovery/lb/acme.h"
#include "discovery/lb/canary.h"

static void test_only_dns_names_with_a_dot_can_be_proved(void **state)
{
	static const char *const wrong[] = { "",         "shop",       "10.0.0.1",   "a.example:80",
					     "a..b",     "a.example.", "-a.example", "a_b.example",
					     "../a.pem", "*.example" };

	(void)state;
	assert_true(acme_host_is_valid("www.shop-1.example"));
	for (size_t i = 0; i < PK_COUNT(wrong); i++)
		assert_false(acme_host_is_valid(wrong[i]));
}

static void test_a_certificate_is_renewed_in_the_last_third_of_its_life(void **state)
{
	const struct validity certificate = { 1000, 1900 };

	(void)state;
	assert_true(acme_is_due((struct validity){ 0 }, NULL, 0));
	assert_false(acme_is_due(certificate, NULL, 1599000));
	assert_true(acme_is_due(certificate, NULL, 1600000));
}

static void test_the_pause_doubles_until_there_is_a_new_certificate(void **state)
{
	const struct validity none = { 0 }, issued = { 1, 2 };
	json_t *order = NULL;

	(void)state;
	for (int attempt = 0; attempt < 70; attempt++) {
		int64_t pause_ms = attempt < 16 ? 1000 << attempt : ACME_PAUSE_MAX_MS;
		json_t *next = acme_next_order(none, order, 5, 1000);

		json_decref(order);
		order = next;
		assert_false(acme_is_due(none, order, 4 + pause_ms));
		assert_true(acme_is_due(none, order, 5 + pause_ms));
	}
	json_auto_t *renewal = acme_next_order(issued, order, 5000, 1000);
	assert_int_equal(value_int(renewal, "next_ms"), 6000);
	json_object_set_new(order, "next_ms", json_integer(INT64_MAX));
	assert_true(acme_is_due(none, order, 5000));
	json_decref(order);
}

static void test_a_failure_gives_the_servers_own_reason(void **state)
{
	static const char *const cases[][2] = {
		{ "ERROR: Challenge is invalid!\n[\"error\",\"detail\"]\t\"no such host\"\n",
		  "no such host" },
		{ "# INFO\nERROR: no connection\nlater\n", "ERROR: no connection" },
		{ "", "it printed nothing" },
	};

	(void)state;
	for (size_t i = 0; i < PK_COUNT(cases); i++) {
		char *reason = acme_failure(cases[i][0]);

		assert_string_equal(reason, cases[i][1]);
		free(reason);
	}
}

static void test_canaries_get_their_percentage_whatever_their_number(void **state)
{
	static const size_t counts[][2] = { { 1, 1 }, { 1, 2 }, { 3, 7 }, { 2, 1 }, { 10, 25 } };

	(void)state;
	for (unsigned percent = 1; percent < 100; percent++) {
		for (size_t i = 0; i < PK_COUNT(counts); i++) {
			struct canary_weights w = canary_weights_for(percent, counts[i][0],
								     counts[i][1]);
			size_t theirs = w.canary * counts[i][0];

			assert_in_range(w.canary, 1, CANARY_WEIGHT_MAX);
			assert_in_range(w.stable, 1, CANARY_WEIGHT_MAX);
			assert_in_range(1000 * theirs / (theirs + w.stable * counts[i][1]),
					10 * percent - 2, 10 * percent + 2);
		}
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_only_dns_names_with_a_dot_can_be_proved),
		cmocka_unit_test(test_a_certificate_is_renewed_in_the_last_third_of_its_life),
		cmocka_unit_test(test_the_pause_doubles_until_there_is_a_new_certificate),
		cmocka_unit_test(test_a_failure_gives_the_servers_own_reason),
		cmocka_unit_test(test_canaries_get_their_percentage_whatever_their_number),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
