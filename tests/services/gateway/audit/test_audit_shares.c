/* audit/shares.h: a worker cannot fill the disk, nor use up the share of another. */
#include "tests/lib/test.h"

#include "audit/record.h"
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
	int64_t wait_ms = audit_shares_wait_ms(&s, "a", 0);

	assert_false(audit_shares_allow(&s, "a", wait_ms - 1));
	assert_true(audit_shares_allow(&s, "a", wait_ms));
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

static void a_user_is_charged_for_changes_and_refusals_alone(void **state)
{
	json_auto_t *bytes = json_object();
	struct record_batch b = { .bytes_by_user = bytes };
	const char *body = "{\"records\": ["
			   "{\"who\": \"writer\", \"action\": \"PUT\", \"status\": 200},"
			   "{\"who\": \"refused\", \"action\": \"GET\", \"status\": 403},"
			   "{\"who\": \"reader\", \"action\": \"GET\", \"status\": 200},"
			   "{\"who\": \"paddock:agent\", \"action\": \"PUT\", \"status\": 200},"
			   "{\"action\": \"NO_LOGIN\", \"status\": 401}]}";

	(void)state;
	assert_int_equal(record_batch_add(&b, pk_bytes_str(body),
					  &(struct record_sender){ "master", "n1", 1 },
					  &PK_ERR_INIT),
			 0);
	assert_int_equal(json_object_size(bytes), 2);
	assert_in_range(value_int(bytes, "writer"), RECORD_CHAIN_BYTES + 1, b.lines.len);
	assert_in_range(value_int(bytes, "refused"), RECORD_CHAIN_BYTES + 1, b.lines.len);
	pk_buf_release(&b.lines);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_share_is_the_workers_own_and_comes_back),
		cmocka_unit_test(a_user_is_charged_for_changes_and_refusals_alone),
		cmocka_unit_test(a_year_of_sending_leaves_room_on_a_small_disk),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
