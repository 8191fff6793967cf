/* gateway/origins.h: the flag --group_pages. */
#include "tests/lib/test.h"

#include "gateway/origins.h"

static void test_an_app_gets_the_port_of_its_innermost_group(void **state)
{
	struct origins o;

	(void)state;
	assert_int_equal(origins_parse(&o, "shop=9445, /shop/eu/ = 9446", NULL), 0);
	assert_int_equal(origins_port_of(&o, "/shop/web"), 9445);
	assert_int_equal(origins_port_of(&o, "/shop/eu/web"), 9446);
	assert_int_equal(origins_port_of(&o, "/shopping"), 0);
	assert_int_equal(origins_port_of(&o, "/"), 0);
	assert_true(origins_have_port(&o, 9446) && !origins_have_port(&o, 9444));
}

static void test_faults_are_refused(void **state)
{
	static const char *const faulty[] = { "shop",      "=9445",      "/=9445",  "shop=",
					      "shop=0",    "shop=65536", "shop=1x", "Shop=9445",
					      "shop:9445", "a=1,b=1",    "a=1,/a=2" };
	struct origins o;

	(void)state;
	for (size_t i = 0; i < PK_COUNT(faulty); i++) {
		struct pk_err err = PK_ERR_INIT;

		assert_int_equal(origins_parse(&o, faulty[i], &err), PK_EINVAL);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_an_app_gets_the_port_of_its_innermost_group),
		cmocka_unit_test(test_faults_are_refused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
