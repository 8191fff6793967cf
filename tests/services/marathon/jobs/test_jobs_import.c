/* An import of jobs is stored completely or not at all. */
#include "tests/mesosproto/framework/story.h"

#include "tests/services/marathon/jobs/core.h"

#define TASK_ID "ct:1000:0:parent:"
#define JOBS(parents_of_parent)                                                                    \
	"POST /v1/import {\"format\": 1, \"source\": \"chronos\", \"frameworkId\": \"f\", "        \
	"\"framework\": {\"state\": \"disconnected\"}, \"jobs\": ["                                \
	"{\"id\": \"child\", \"definition\": {\"name\": \"child\", \"command\": \"x\", "           \
	"\"parents\": [\"parent\"]}}, "                                                            \
	"{\"id\": \"parent\", \"succeeded\": 4, \"definition\": {\"name\": \"parent\", "           \
	"\"command\": \"x\", " parents_of_parent                                                   \
	"}, \"runs\": [{\"id\": \"1\", \"state\": \"active\", \"taskId\": \"" TASK_ID              \
	"\", \"agentId\": \"a0\"}]}]}"
#define IMPORT JOBS("\"schedule\": \"R/2099-01-01T00:00:00Z/P1D\"")

static void crash_after(struct world *w, size_t count)
{
	world_commit(w, count);
	core_free(w);
	json_array_clear(w->writes);
	json_array_clear(w->calls);
	world_elect(w);
}

static void add_old_task(struct world *w)
{
	json_object_set_new(w->tasks, TASK_ID,
			    json_pack("{s{s{ss} s{ss}} ss sb}", "info", "task_id", "value", TASK_ID,
				      "agent_id", "value", "a0", "state", "TASK_RUNNING",
				      "acknowledged", true));
}

static void test_an_import_that_is_cut_off_anywhere_can_be_run_again(void **state)
{
	bool is_complete = false;

	(void)state;
	for (size_t count = 0; !is_complete; count++) {
		struct world w;

		assert_true(count < 100);
		world_init(&w, 1);
		size_t records_before = json_object_size(w.store);
		json_decref(world_request(&w, IMPORT));
		is_complete = count == json_array_size(w.writes);
		if (!is_complete) {
			crash_after(&w, count);
			story_expect(&w, "GET /v1/scheduler/jobs -> 200 []");
			assert_int_equal(json_object_size(w.store), records_before);
			json_decref(world_request(&w, IMPORT));
		}
		add_old_task(&w);
		crash_after(&w, json_array_size(w.writes));
		story_expect(&w, IMPORT " -> 200 {\"outcome\": \"done before\"}");
		story_expect(&w, "wait 2");
		story_expect(&w, "tasks -> [{\"task_id\": {\"value\": \"" TASK_ID "\"}}]");
		world_set_state(json_object_get(w.tasks, TASK_ID), "TASK_FINISHED");
		story_expect(&w, "wait 2");
		story_expect(&w, "tasks -> [{\"name\": \"ChronosTask:child\"}]");
		world_release(&w);
	}
}

static void test_a_cycle_of_parents_stops_the_import(void **state)
{
	struct world w;

	(void)state;
	world_init(&w, 1);
	story_expect(&w, JOBS("\"parents\": [\"child\"]") " -> 422 {\"problems\": [\"~job child\", "
							  "\"~job parent\"]}");
	story_expect(&w, "GET /v1/scheduler/jobs -> 200 []");
	world_release(&w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_an_import_that_is_cut_off_anywhere_can_be_run_again),
		cmocka_unit_test(test_a_cycle_of_parents_stops_the_import),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
