#include "tests/lib/test.h"

#include "cli/tasks/drain.h"

static json_t *counts_of(const char *const tasks[][4], size_t count)
{
	json_auto_t *frameworks = json_pack("[{s{s{ss} s{s[{ss}]}}} {s{s{ss}}}]", "framework_info",
					    "id", "value", "new", "labels", "labels", "key",
					    "paddock.moves_tasks", "framework_info", "id", "value",
					    "old");
	json_auto_t *list = json_array();

	for (size_t i = 0; i < count; i++)
		json_array_append_new(list, json_pack("{ss ss ss ss}", "id", tasks[i][0],
						      "framework_id", tasks[i][1], "slave_id",
						      tasks[i][2], "state", tasks[i][3]));
	return drain_count_instances(frameworks, list, "here");
}

static void test_only_services_that_lost_an_instance_are_named(void **state)
{
	static const char *const first[][4] = {
		{ "shop_web.instance-1._app.1", "new", "here", "TASK_RUNNING" },
		{ "pod.instance-2.a.1", "new", "here", "TASK_RUNNING" },
		{ "pod.instance-2.b.1", "new", "here", "TASK_RUNNING" },
		{ "db.instance-3._app.1", "new", "here", "TASK_RUNNING" },
		{ "db.instance-4._app.1", "new", "there", "TASK_RUNNING" },
		{ "far.instance-5._app.1", "new", "there", "TASK_RUNNING" },
		{ "other.instance-6._app.1", "old", "here", "TASK_RUNNING" },
	};
	static const char *const last[][4] = {
		{ "shop_web.instance-7._app.1", "new", "there", "TASK_RUNNING" },
		{ "pod.instance-8.a.1", "new", "there", "TASK_STAGING" },
		{ "db.instance-4._app.1", "new", "there", "TASK_RUNNING" },
		{ "db.instance-9._app.1", "new", "there", "TASK_FAILED" },
	};
	json_auto_t *before = counts_of(first, PK_COUNT(first)),
		    *now = counts_of(last, PK_COUNT(last));
	struct pk_buf names = PK_BUF_INIT;

	(void)state;
	drain_name_present(before, &names);
	assert_string_equal(pk_buf_str(&names), "/shop/web, /pod, /db");
	pk_buf_clear(&names);
	drain_name_short(before, now, &names);
	assert_string_equal(pk_buf_str(&names), "/db");
	pk_buf_release(&names);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_only_services_that_lost_an_instance_are_named),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
