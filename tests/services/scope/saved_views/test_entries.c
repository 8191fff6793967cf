#include "tests/lib/test.h"

#include "base/mem.h"
#include "saved_views/entries.h"

#define WEB "web;<container>"

static struct graph *graph_with_web(void)
{
	struct graph *g = graph_new(NULL, 1000);
	struct map_node n;

	map_node_init(&n, TOPOLOGY_CONTAINER, WEB);
	graph_put(g, "test", &n);
	map_node_release(&n);
	return g;
}

/* Returns the error's code, and sets *changes to the owned plan. */
static int plan(const json_t *entries, const struct graph *g, const char *body, json_t **changes)
{
	json_auto_t *parsed = value_parse(pk_bytes_str(body), NULL);
	struct pk_err err = PK_ERR_INIT;

	json_decref(*changes);
	*changes = json_object();
	json_decref(
		tags_plan(entries, g, parsed, (struct author){ "alice", 5000 }, *changes, &err));
	return err.code;
}

static void test_a_tag_appears_on_its_node_and_leaves_it_again(void **state)
{
	json_auto_t *none = json_object(), *changes = NULL;
	struct graph *g = graph_with_web();

	(void)state;
	assert_int_equal(plan(none, g,
			      "{\"nodes\":[\"" WEB "\",\"x\"],\"set\":{\"a.b/c\":\"<i>\"}}",
			      &changes),
			 0);
	assert_int_equal(json_object_size(changes), 1);
	assert_non_null(json_object_get(changes, "tags/web%3B%3Ccontainer%3E=a%2Eb%2Fc"));
	tags_publish(changes, g);
	assert_string_equal(map_node_get(graph_find(g, WEB), TAG_TABLE "a.b/c"), "<i>");
	tags_publish(none, g);
	assert_null(map_node_get(graph_find(g, WEB), TAG_TABLE "a.b/c"));
	graph_free(g);
}

static void test_bad_requests_plan_nothing(void **state)
{
	static const char *const bodies[] = {
		"[]",
		"{\"nodes\":[],\"set\":{\"a\":\"b\"}}",
		"{\"nodes\":[1],\"set\":{\"a\":\"b\"}}",
		"{\"nodes\":[\"web;<container>\"]}",
		"{\"nodes\":[\"web;<container>\"],\"set\":{\"a b\":\"c\"}}",
		"{\"nodes\":[\"web;<container>\"],\"set\":{\"a\":1}}",
		"{\"nodes\":[\"web;<container>\"],\"set\":{\"a\":\"two\\nlines\"}}",
		"{\"nodes\":[\"web;<container>\"],\"remove\":[null]}",
	};
	json_auto_t *none = json_object(), *changes = NULL;
	struct graph *g = graph_with_web();

	(void)state;
	for (size_t i = 0; i < PK_COUNT(bodies); i++) {
		assert_int_equal(plan(none, g, bodies[i], &changes), PK_EINVAL);
		assert_int_equal(json_object_size(changes), 0);
	}
	graph_free(g);
}

static void test_a_full_saved_views_drops_only_tags_of_nodes_that_have_gone(void **state)
{
	static const char body[] = "{\"nodes\":[\"" WEB "\"],\"set\":{\"team\":\"pay\"}}";
	json_auto_t *entries = json_object(), *changes = NULL;
	struct graph *g = graph_with_web();

	(void)state;
	for (int i = 0; i < TAGS_MAX; i++) {
		char *key = pk_asprintf("tags/%d", i);

		json_object_set_new(entries, key, json_pack("{ss si}", "node", WEB, "saved", i));
		free(key);
	}
	assert_int_equal(plan(entries, g, body, &changes), PK_ELIMIT);
	json_object_set_new(json_object_get(entries, "tags/7"), "node", json_string("gone"));
	json_object_set_new(json_object_get(entries, "tags/9"), "node", json_string("gone"));
	assert_int_equal(plan(entries, g, body, &changes), 0);
	assert_int_equal(json_object_size(changes), 2);
	assert_true(json_is_null(json_object_get(changes, "tags/7")));
	graph_free(g);
}

static void test_the_name_of_a_view_is_text_and_no_path(void **state)
{
	json_auto_t *body = json_pack("{ss}", "query", "view=hosts"), *changes = json_object();
	const struct author author = { NULL, 5000 };
	struct pk_err err = PK_ERR_INIT;

	(void)state;
	assert_null(views_plan_save(NULL, pk_bytes_str("caf\xe9"), body, author, changes, &err));
	assert_non_null(views_plan_save(NULL, pk_bytes_str("../x"), body, author, changes, &err));
	assert_non_null(json_object_get(changes, "views/%2E%2E%2Fx"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_tag_appears_on_its_node_and_leaves_it_again),
		cmocka_unit_test(test_bad_requests_plan_nothing),
		cmocka_unit_test(test_a_full_saved_views_drops_only_tags_of_nodes_that_have_gone),
		cmocka_unit_test(test_the_name_of_a_view_is_text_and_no_path),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
