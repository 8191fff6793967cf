/* base/daemons.tbl: the tables that add to it have a row for each daemon, and no name leads to two daemons. */
#include "tests/lib/test.h"

#include "base/daemons.h"
#include "survey/public.h"
#include "trust/kind.h"

static void test_each_daemon_has_a_certificate_and_is_known_to_the_security_check(void **state)
{
	(void)state;
	for (const struct pk_daemon *d = pk_daemons; d < pk_daemons + DAEMON_ROWS; d++) {
		assert_int_not_equal(trust_kind_parse(d->certificate), TRUST_KIND_NONE);
		if (d->report == NULL && d->health == NULL)
			continue;
		assert_non_null(pk_daemon_port(d));
		assert_non_null(exposure_of(d->kind, "http"));
	}
}

static void test_each_name_leads_to_its_daemon(void **state)
{
	(void)state;
	for (const struct pk_daemon *d = pk_daemons; d < pk_daemons + DAEMON_ROWS; d++) {
		assert_ptr_equal(pk_daemon_named(d->service), d);
		assert_ptr_equal(pk_daemon_named(d->kind), d);
		assert_ptr_equal(pk_daemon_named(d->unit), d);
	}
	assert_ptr_equal(pk_daemon_named("dcos-metronome.service"), &pk_daemons[DAEMON_MARATHON]);
	assert_null(pk_daemon_named(".service"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(
			test_each_daemon_has_a_certificate_and_is_known_to_the_security_check),
		cmocka_unit_test(test_each_name_leads_to_its_daemon),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
