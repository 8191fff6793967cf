/* A balancer's copy of the apps, kept by the updates of the routing feed. */
#include "tests/lib/test.h"

#include "base/mem.h"
#include "discovery/lb/app_mirror.h"

#define STATE                                                                                      \
	"{'sequence': 7, 'apps': {'/b': {'id': '/b'}}, 'tasks': {'t': {'id': 't', 'appId': "       \
	"'/b'}}}"

/* Returns owned: the text with double quotes for its single ones. */
static char *quoted(const char *text)
{
	char *json = pk_strdup(text);

	for (char *c = json; (c = strchr(c, '\'')) != NULL;)
		*c = '"';
	return json;
}

static bool take(struct app_mirror *m, bool is_state, const char *text)
{
	char *json = quoted(text);
	bool is_good = is_state ? app_mirror_take_state(m, pk_bytes_str(json))
				: app_mirror_take_update(m, pk_bytes_str(json));

	free(json);
	return is_good;
}

/* Takes `got`. */
static void expect(json_t *got, const char *text)
{
	char *json = quoted(text);
	json_auto_t *wanted = json_loads(json, 0, NULL);

	if (!json_equal(got, wanted))
		fail_msg("got %s, want %s", json_dumps(got, 0), json);
	json_decref(got);
	free(json);
}

static void test_updates_add_replace_and_remove_records(void **state)
{
	struct app_mirror m = { 0 };

	(void)state;
	assert_true(take(&m, true, STATE));
	json_t *before = app_mirror_list(&m);
	assert_true(
		take(&m, false,
		     "{'sequence': 8, 'apps': {'/a': {'id': '/a'}}, 'versions': {'/a 1': {'id': "
		     "'/a', 'version': '1'}}, 'tasks': {'t': null, 'u': {'appId': '/a', "
		     "'unready': true}}}"));
	expect(app_mirror_list(&m),
	       "[{'id': '/a', 'tasks': [{'appId': '/a', 'unready': true}], 'taskVersions': {'1': "
	       "{'id': '/a', 'version': '1'}}, 'readinessCheckResults': [{'taskId': 'u', 'ready': "
	       "false}]}, {'id': '/b', 'tasks': [], 'taskVersions': {}, 'readinessCheckResults': "
	       "[]}]");
	expect(before, "[{'id': '/b', 'tasks': [{'id': 't', 'appId': '/b'}], 'taskVersions': {}, "
		       "'readinessCheckResults': []}]");
	app_mirror_release(&m);
}

static void test_updates_before_the_state_count_only_if_they_are_newer(void **state)
{
	struct app_mirror m = { 0 };

	(void)state;
	assert_true(take(&m, false, "{'sequence': 7, 'apps': {'/old': {}}}"));
	assert_true(take(&m, false, "{'sequence': 8, 'apps': {'/b': null}}"));
	assert_true(take(&m, true, STATE));
	expect(app_mirror_list(&m), "[]");
	app_mirror_release(&m);
}

static void test_a_missing_or_malformed_update_is_noticed(void **state)
{
	static const char *const bad[] = { "{'sequence': 9}", "{'sequence': 8, 'apps': []}",
					   "{'apps': {}}", "{'sequence': 8" };
	struct app_mirror m = { 0 };

	(void)state;
	for (size_t k = 0; k < PK_COUNT(bad); k++) {
		assert_true(take(&m, true, STATE));
		assert_false(take(&m, false, bad[k]));
		app_mirror_release(&m);
		assert_true(take(&m, false, bad[k]));
		assert_false(take(&m, true, STATE));
		app_mirror_release(&m);
	}
	assert_false(take(&m, true, "{'sequence': 1}"));
}

static void test_each_wait_is_confirmed_once(void **state)
{
	json_auto_t *ids = json_pack("[ss]", "gone", "t");
	struct app_mirror m = { 0 };

	(void)state;
	expect(app_mirror_confirm(&m, ids), "[]");
	assert_true(take(&m, true, STATE));
	assert_true(take(&m, false, "{'sequence': 8, 'draining': {'gone': 1}}"));
	expect(app_mirror_confirm(&m, ids), "['gone']");
	expect(app_mirror_confirm(&m, ids), "[]");
	expect(app_mirror_unconfirmed(&m), "{}");
	assert_true(take(&m, false, "{'sequence': 9, 'draining': {'gone': 2}}"));
	json_auto_t *again = app_mirror_unconfirmed(&m);
	assert_non_null(json_object_get(again, "gone"));
	app_mirror_release(&m);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_updates_add_replace_and_remove_records),
		cmocka_unit_test(test_updates_before_the_state_count_only_if_they_are_newer),
		cmocka_unit_test(test_a_missing_or_malformed_update_is_noticed),
		cmocka_unit_test(test_each_wait_is_confirmed_once),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
