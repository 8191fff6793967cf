/* Records of 0.2.0 name no earlier totals. The stories outdated_record*.t cover today's records. */
#include "tests/lib/test.h"

#include "master/missed_changes.h"

static void a_record_without_earlier_totals_is_sent_unless_it_would_destroy_a_volume(void **state)
{
	struct resource_kinds *kinds = resource_kinds_new();
	struct resources plain = { 0 }, volume = { 0 };

	(void)state;
	assert_int_equal(resources_parse(&plain, kinds, "disk(r):1", "*", NULL), 0);
	assert_int_equal(
		resources_parse(
			&volume, kinds,
			"[{\"name\": \"disk\", \"type\": \"SCALAR\", \"scalar\": {\"value\": 1}, "
			"\"role\": \"r\", \"disk\": {\"persistence\": {\"id\": \"v\"}, \"volume\": "
			"{\"container_path\": \"d\", \"mode\": \"RW\"}}}]",
			"*", NULL),
		0);
	assert_true(missed_changes_explain(&(struct agent){ .unconfirmed = true, .total = volume },
					   &plain));
	assert_false(missed_changes_explain(&(struct agent){ .unconfirmed = true, .total = plain },
					    &volume));
	resources_release(&plain);
	resources_release(&volume);
	resource_kinds_free(kinds);
}

int main(void)
{
	const struct CMUnitTest tests[] = { cmocka_unit_test(
		a_record_without_earlier_totals_is_sent_unless_it_would_destroy_a_volume) };

	return cmocka_run_group_tests(tests, NULL, NULL);
}
