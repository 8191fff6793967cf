/* audit/shares.h: a worker cannot fill the disk, nor use up the share of another. */
#include "tests/lib/test.h"

#include "audit/shares.h"

#define HOUR_MS  3600000
#define GIB      (1LL << 30)
#define GATEWAYS 3 /* each has a copy of what the others take */

static void a_share_is_the_workers_own_and_comes_back(void **state)
{
	struct audit_shares s = { .free_bytes = 1000 * GIB };

	(void)state;
	audit_shares_charge(&s, "a", SHARE_BYTES_MAX - 1, 0);
	assert_true(audit_shares_allow(&s, "a", 0));
	audit_shares_charge(&s, "a", SHARE_BYTES_MAX / 2, 0);
	assert_true(audit_shares_allow(&s, "b", 0));
	assert_false(audit_shares_allow(&s, "a", 11LL * HOUR_MS));
	assert_true(audit_shares_allow(&s, "a", 12LL * HOUR_MS));
	audit_shares_release(&s);
}

static void a_year_of_sending_leaves_room_on_a_small_disk(void **state)
{
	struct audit_shares s = { .free_bytes = 2 * GIB };
	const int64_t batch_bytes = 1 << 20;

	(void)state;
	for (int64_t now_ms = 0; now_ms < 366LL * SHARE_PERIOD_MS; now_ms += HOUR_MS) {
		while (audit_shares_allow(&s, "a", now_ms)) {
			audit_shares_charge(&s, "a", batch_bytes, now_ms);
			s.free_bytes -= GATEWAYS * batch_bytes;
		}
	}
	assert_in_range(s.free_bytes, GIB / 2, GIB);
	audit_shares_release(&s);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_share_is_the_workers_own_and_comes_back),
		cmocka_unit_test(a_year_of_sending_leaves_room_on_a_small_disk),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
