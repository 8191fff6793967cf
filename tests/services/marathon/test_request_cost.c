/* The memory that large requests take, measured in jansson's allocations. */
#include "tests/mesosproto/framework/story.h"

#include <stdlib.h>

#include "api/cost.h"
#include "marathon/definition/definition.h"
#include "tests/services/marathon/core.h"

#define MIB ((size_t)1 << 20)

static size_t allocated; /* freed or not */

static void *counting_malloc(size_t bytes)
{
	allocated += bytes;
	return malloc(bytes);
}

/* Returns owned: `before`, then `count` times `item` with commas between, then `after`. */
static char *repeated(const char *before, const char *item, size_t count, const char *after)
{
	struct pk_buf text = PK_BUF_INIT;

	pk_buf_add_str(&text, before);
	for (size_t k = 0; k < count; k++)
		pk_buf_printf(&text, "%s%s", k > 0 ? "," : "", item);
	pk_buf_add_str(&text, after);
	char *result = pk_strdup(pk_buf_str(&text));
	pk_buf_release(&text);
	return result;
}

/* Sends a list of `count` items, and returns the bytes that jansson allocated meanwhile. */
static size_t cost_of(const char *before, const char *item, size_t count, const char *after)
{
	char *line = repeated(before, item, count, after);
	struct world w;

	world_init(&w, 1);
	allocated = 0;
	story_expect(&w, line);
	size_t bytes = allocated;
	world_release(&w);
	free(line);
	return bytes;
}

#define TOO_DENSE " -> 400 {\"details\": [{\"errors\": [\"~too many small objects\"]}]}"
#define TOO_MANY  " -> 422 {\"details\": [{\"errors\": [\"~more than 1000000 defaults\"]}]}"

static void test_thousands_of_short_lists_are_refused_before_they_are_parsed(void **state)
{
	char *app = repeated("{\"id\": \"a\", \"healthChecks\": [", "{}", 100, "]}");

	(void)state;
	assert_true(cost_of("PUT /v2/apps [", app, 12000, "]" TOO_DENSE) < MIB);
	free(app);
}

static void test_the_defaults_of_all_apps_are_counted_before_any_is_filled_in(void **state)
{
	char *app = repeated("{\"id\": \"a\", \"readinessChecks\": [", "{}", 100, "]}");

	(void)state;
	assert_true(cost_of("PUT /v2/apps [", app, 1300, "]" TOO_MANY) < 32 * MIB);
	assert_true(cost_of("PUT /v2/groups {\"groups\": [{\"id\": \"g\", \"apps\": [", app, 1300,
			    "]}]}" TOO_MANY) < 32 * MIB);
	free(app);
}

/* One pod or one job can hold lists of lists. */
static void test_the_defaults_of_one_definition_are_counted_first_too(void **state)
{
	static const struct schema_field leaf[] = { { "a", .type = SCHEMA_INT, .dflt = "1" },
						    { 0 } };
	static const struct schema_field branch[] = {
		{ "leaves", .type = SCHEMA_OBJECT, .shape = SCHEMA_LIST, .fields = leaf }, { 0 }
	};
	static const struct schema_field root[] = {
		{ "branches", .type = SCHEMA_OBJECT, .shape = SCHEMA_LIST, .fields = branch }, { 0 }
	};
	json_auto_t *one = json_pack("{s[]}", "leaves"), *in = json_pack("{s[]}", "branches");
	struct faults f = { 0 };

	(void)state;
	for (int k = 0; k < 1001; k++) {
		json_array_append_new(value_at(one, "leaves"), json_object());
		json_array_append(value_at(in, "branches"), one);
	}
	allocated = 0;
	json_decref(schema_read(root, in, &f));
	assert_int_equal(f.count, 1);
	assert_true(allocated < MIB);
	faults_release(&f);
}

static void test_the_most_apps_of_one_request_stay_within_the_limits(void **state)
{
	static const char *const apps[] = {
		"{\"id\":\"a\",\"cmd\":\"x\",\"portDefinitions\":[{},{},{}],\"healthChecks\":[{}]}",
		"{\"id\":\"a\",\"container\":{\"docker\":{\"image\":\"web\"},\"portMappings\":[{"
		"\"containerPort\":80},{\"containerPort\":443}]},\"networks\":[{\"mode\":"
		"\"container/"
		"bridge\"}],\"env\":{\"A\":\"1\",\"B\":\"2\"},\"labels\":{\"HAPROXY_GROUP\":"
		"\"external\"},"
		"\"healthChecks\":[{\"path\":\"/\"}],\"constraints\":[[\"hostname\",\"UNIQUE\"]]}",
	};

	(void)state;
	for (size_t k = 0; k < PK_COUNT(apps); k++) {
		char *text = repeated("[", apps[k], DEFINITION_MEMBERS_MAX, "]");
		json_auto_t *app = json_loads(apps[k], 0, NULL);

		assert_true(cost_tree_bytes(pk_bytes_str(text)) <=
			    cost_tree_bytes_max(strlen(text)));
		assert_true(cost_defaults(app_fields, app) * DEFINITION_MEMBERS_MAX <=
			    SCHEMA_DEFAULTS_MAX);
		free(text);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_thousands_of_short_lists_are_refused_before_they_are_parsed),
		cmocka_unit_test(test_the_defaults_of_all_apps_are_counted_before_any_is_filled_in),
		cmocka_unit_test(test_the_defaults_of_one_definition_are_counted_first_too),
		cmocka_unit_test(test_the_most_apps_of_one_request_stay_within_the_limits),
	};

	json_set_alloc_funcs(counting_malloc, free);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
