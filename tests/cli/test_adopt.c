#include "tests/lib/test.h"

#include "cli/adopt/adopt.h"

/* Returns the owned, finished report of a cluster with these members, which are written with ' for ". */
static json_t *report_of(const char *members)
{
	json_t *report = adopt_new("old:2181", "/mesos", false);
	struct pk_buf text = PK_BUF_INIT;

	for (const char *c = members; *c != '\0'; c++)
		pk_buf_add_u8(&text, *c == '\'' ? '"' : (uint8_t)*c);
	assert_int_equal(json_object_update_new(report, json_loads(pk_buf_str(&text), 0, NULL)), 0);
	pk_buf_release(&text);
	adopt_finish(report);
	return report;
}

/* Asserts the state of a step, and that its first action holds `part`. A NULL part means that nothing is to do. */
static void expect_step(const char *members, const char *name, const char *state, const char *part)
{
	json_auto_t *report = report_of(members);
	const json_t *step = doc_find(value_at(report, "steps"), "name", name);

	assert_string_equal(value_str(step, "state"), state);
	if (part == NULL)
		assert_int_equal(value_count(step, "actions"), 0);
	else
		assert_non_null(strstr(
			value_str(json_array_get(value_at(step, "actions"), 0), "text"), part));
}

#define STAGE(name) "{'new_store': {'hosts': 'new:2181', 'stage': '" name "'}}"

static void test_the_stage_of_the_store_decides_the_first_and_the_last_step(void **state)
{
	(void)state;
	expect_step("{}", "store", "open", "--target-zk");
	expect_step("{}", "store", "open", "paddock.migrateFrom");
	expect_step("{'new_store': {'hosts': 'new:2181', 'denied': true}}", "store", "unknown",
		    "paddock.migrateFrom");
	expect_step(STAGE("alone"), "store", "open", "follow every change");
	expect_step(STAGE("copying"), "store", "begun", "how far");
	expect_step("{'new_store': {'hosts': 'new:2181'}}", "store", "unknown", "how far");
	expect_step(STAGE("following"), "store", "done", NULL);
	expect_step(STAGE("following"), "hand-over", "open", "hand the tree over");
	expect_step(STAGE("owner"), "hand-over", "begun", "each ZooKeeper server");
}

#define MESOS(address, quorum)                                                                     \
	"{'address': '" address "', 'program': 'mesos', 'quorum': " #quorum "}"
#define OURS(copy) "{'address': 'p', 'program': 'paddock', 'takeover': '" copy "'}"

static void test_no_mesos_master_is_stopped_before_that_is_safe(void **state)
{
	(void)state;
	expect_step("{'masters': [" MESOS("a", 2) "," MESOS("b", 2) "," MESOS("c", 2) "]}",
		    "masters", "open", "Replace one standby. On c:");
	expect_step("{'masters': [" MESOS("a", 2) "," MESOS("b", 2) "]}", "masters", "open",
		    "another machine");
	expect_step("{'masters': [" MESOS("a", 2) "," MESOS("b", 2) "," OURS("incomplete") "]}",
		    "masters", "begun", "Stop no other Mesos master");
	expect_step("{'masters': [" MESOS("a", 2) "," MESOS("b", 2) "," OURS("complete") "]}",
		    "masters", "begun", "On b, then on a:");
}

static void test_a_daemon_that_did_not_answer_is_never_counted_as_replaced(void **state)
{
	(void)state;
	expect_step("{'masters': [" OURS("applied") ", {'address': 'b'}]}", "masters", "unknown",
		    NULL);
	expect_step("{'agents': [{'program': 'paddock'}, {'address': 'b'}]}", "agents", "unknown",
		    NULL);
	expect_step("{}", "schedulers", "unknown", NULL);
}

static void test_jobs_count_as_imported_without_their_framework(void **state)
{
	(void)state;
	expect_step("{'frameworks': [{'id': 'f', 'name': 'chronos', 'state': 'disconnected'}],"
		    " 'schedulers': [{'kind': 'chronos', 'framework_id': 'f'}],"
		    " 'new_schedulers': [{'imports': {'chronos': {'frameworkId': 'f'}}}]}",
		    "schedulers", "done", NULL);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_the_stage_of_the_store_decides_the_first_and_the_last_step),
		cmocka_unit_test(test_no_mesos_master_is_stopped_before_that_is_safe),
		cmocka_unit_test(test_a_daemon_that_did_not_answer_is_never_counted_as_replaced),
		cmocka_unit_test(test_jobs_count_as_imported_without_their_framework),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
