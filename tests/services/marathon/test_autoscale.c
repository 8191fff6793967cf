/* Autoscaling on the real core, under loads that rise and fall. */
#include "tests/mesosproto/framework/story.h"

#include "framework/alarm.h"
#include "tests/services/marathon/core.h"

#define WEB    "POST /v2/apps {\"id\": \"web\", \"cmd\": \"serve\", \"cpus\": 1, \"mem\": 100, "
#define BY_CPU WEB "\"autoscale\": {\"min\": 2, \"max\": 20, \"cpu\": 0.5}} -> 201"

struct stage {
	struct world w;
	double cpus, mem_mib; /* that all instances use together */
	double noise;         /* the load varies by up to this share */
	int silent;           /* the agent that gives no figures, or -1 */
	int size, ups, downs;
};

static int running_count(const struct world *w)
{
	const char *id;
	json_t *task;
	int count = 0;

	json_object_foreach (w->tasks, id, task)
		count += value_is(task, "state", "TASK_RUNNING");
	return count;
}

/* Adds a second of the load, spread evenly, to what the agents report. */
static void burn(struct stage *s)
{
	double wobble = 1 + s->noise * ((double)pk_rng_below(&s->w.rng, 2001) / 1000 - 1);
	double share = 1.0 / (double)most(running_count(&s->w), 1);
	const char *id;
	json_t *task;

	json_object_clear(s->w.documents);
	json_object_foreach (s->w.tasks, id, task) {
		int agent = world_agent_of(value_at(task, "info"));
		json_t *used = value_ensure(task, "cpuSeconds", json_real(0));

		if (!value_is(task, "state", "TASK_RUNNING") || agent == s->silent)
			continue;
		char *target = pk_asprintf("/paddock/agents/a%d/monitor/statistics", agent);

		json_real_set(used, json_real_value(used) + s->cpus * wobble * share);
		json_array_append_new(value_ensure(s->w.documents, target, json_array()),
				      json_pack("{ss ss s{sf sf sf}}", "executor_id", id,
						"framework_id", "f", "statistics", "timestamp",
						(double)s->w.now_ms / 1000, "cpus_user_time_secs",
						json_real_value(used), "mem_rss_bytes",
						s->mem_mib * share * (1 << 20)));
		free(target);
	}
}

static void play(struct stage *s, int seconds)
{
	while (seconds-- > 0) {
		burn(s);
		world_wait(&s->w, 1000);
		json_auto_t *answer = world_request(&s->w, "GET /v2/autoscale/web");
		int size = (int)value_int(answer, "body.instances");

		s->ups += s->size != 0 && size > s->size;
		s->downs += size < s->size;
		s->size = size;
	}
}

static void begin(struct stage *s, const char *definition, uint64_t seed)
{
	*s = (struct stage){ .silent = -1 };
	world_init(&s->w, seed);
	story_expect(&s->w, definition);
}

static void test_an_app_follows_a_noisy_load_without_swinging(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= 3; seed++) {
		struct stage s;

		begin(&s, BY_CPU, seed);
		s.noise = 0.15;
		s.cpus = 0.4;
		play(&s, 30);
		assert_int_equal(s.size, 2);
		s.cpus = 5.9;
		play(&s, 60); /* three steps, with a warm-up after each */
		assert_in_range(s.size, 11, 14);
		play(&s, 400);
		assert_in_range(s.size, 11, 14);
		assert_int_equal(s.downs, 0);
		s.ups = 0;
		s.cpus = 1.7;
		play(&s, 110);
		assert_in_range(s.size, 11, 14);
		play(&s, 300);
		assert_int_equal(s.size, 4);
		assert_int_equal(s.ups, 0);
		story_expect(&s.w,
			     "GET /v2/autoscale/web -> 200 {\"steps\": [{\"to\": 4, \"reason\": "
			     "\"~4 would have sufficed for the last 120 s\"}, \"...\"]}");
		world_release(&s.w);
	}
}

static void test_the_measure_with_the_highest_need_decides(void **state)
{
	struct stage s;

	(void)state;
	begin(&s, WEB "\"autoscale\": {\"max\": 3, \"cpu\": 0.5, \"mem\": 0.5}} -> 201", 1);
	s.cpus = 0.1;
	s.mem_mib = 90;
	play(&s, 40);
	story_expect(
		&s.w,
		"GET /v2/autoscale/web -> 200 {\"steps\": [{\"from\": 1, \"to\": 2, \"reason\": "
		"\"The instances use 90 % of their memory, and the target is 50 %.\"}]}");
	s.cpus = 9;
	play(&s, 40);
	story_expect(&s.w,
		     "GET /v2/autoscale/web -> 200 {\"instances\": 3, \"status\": \"~maximum\"}");
	world_release(&s.w);
}

static void test_missing_figures_allow_growth_that_is_certain_but_no_shrinking(void **state)
{
	struct stage s;

	(void)state;
	begin(&s, BY_CPU, 1);
	story_expect(&s.w, "PUT /v2/apps/web?force=true {\"instances\": 4} -> 200");
	s.silent = 1;
	play(&s, 300);
	story_expect(
		&s.w,
		"GET /v2/autoscale/web -> 200 {\"instances\": 4, \"status\": \"~on a1 gives no\"}");
	s.cpus = 4;
	play(&s, 15);
	assert_int_equal(s.size, 6);
	world_release(&s.w);
}

static void test_an_unreachable_instance_keeps_the_app_from_shrinking(void **state)
{
	struct stage s;

	(void)state;
	begin(&s,
	      WEB "\"instances\": 4, \"autoscale\": {\"max\": 9, \"cpu\": 0.5}, "
		  "\"unreachableStrategy\": \"disabled\"} -> 201",
	      1);
	play(&s, 20);
	story_expect(&s.w, "lose 1");
	play(&s, 200);
	story_expect(
		&s.w,
		"GET /v2/autoscale/web -> 200 {\"instances\": 4, \"status\": \"~unreachable\"}");
	world_release(&s.w);
}

static void test_it_holds_still_during_a_deployment(void **state)
{
	struct stage s;

	(void)state;
	begin(&s, BY_CPU, 1);
	play(&s, 5);
	story_expect(&s.w, "PUT /v2/apps/web {\"cmd\": \"hang\"} -> 200");
	s.cpus = 5;
	play(&s, 60);
	story_expect(
		&s.w,
		"GET /v2/autoscale/web -> 200 {\"instances\": 2, \"status\": \"~deployment\"}");
	world_release(&s.w);
}

static void test_the_serving_version_grows_while_a_rollout_waits(void **state)
{
	static const char *const updates[] = {
		"PUT /v2/apps/web {\"cmd\": \"two\", \"rollout\": {\"strategy\": \"canary\", "
		"\"approve\": true}} -> 200",
		"PUT /v2/apps/web {\"cmd\": \"two\", \"rollout\": {\"strategy\": \"blueGreen\", "
		"\"approve\": true}} -> 200",
	};
	struct stage s;

	(void)state;
	for (size_t k = 0; k < 2 * PK_COUNT(updates); k++) {
		begin(&s, WEB "\"autoscale\": {\"min\": 2, \"max\": 8, \"cpu\": 0.5}} -> 201", 1);
		play(&s, 5);
		story_expect(&s.w, updates[k / 2]);
		s.cpus = 6;
		play(&s, 60);
		json_auto_t *list = world_request(&s.w, "GET /v2/deployments");
		char *decision = pk_asprintf(
			k % 2 == 0 ? "POST /v2/deployments/%s/approve -> 200"
				   : "DELETE /v2/deployments/%s -> 200",
			value_str(json_array_get(value_at(list, "body"), 0), "id"));

		story_expect(&s.w, "restart 0");
		for (int second = 0; second < 90; second++) {
			if (second == 60)
				story_expect(&s.w, decision);
			play(&s, 1);
			assert_in_range(running_count(&s.w), 8, 16);
		}
		story_expect(&s.w, "GET /v2/apps/web -> 200 {\"app\": {\"instances\": 8, "
				   "\"tasksRunning\": 8, \"deployments\": []}}");
		free(decision);
		world_release(&s.w);
	}
}

static void test_a_step_without_room_locks_nothing_and_keeps_the_versions_of_people(void **state)
{
	struct stage s;

	(void)state;
	begin(&s, WEB "\"autoscale\": {\"max\": 60, \"cpu\": 0.5}} -> 201", 1);
	s.cpus = 25;
	play(&s, 120);
	assert_true(s.ups > 3);
	story_expect(&s.w,
		     "GET /v2/apps/web -> 200 {\"app\": {\"instances\": 50, \"tasksRunning\": 32, "
		     "\"deployments\": []}}");
	story_expect(&s.w,
		     "GET /v2/apps/web/versions -> 200 {\"versions\": [\"~T\", \"~00:00:00\"]}");
	s.cpus = 0.9;
	story_expect(&s.w, "restart 0");
	play(&s, 100);
	assert_int_equal(s.size, 50);
	play(&s, 80);
	assert_int_equal(s.size, 2);
	world_release(&s.w);
}

static void report_for(struct stage *s, int seconds, const char *first, const char *second)
{
	for (; seconds > 0; seconds -= 5) {
		story_expect(&s->w, first);
		if (second != NULL)
			story_expect(&s->w, second);
		play(s, 5);
	}
}

#define REPORT(balancer, rate)                                                                     \
	"POST /v2/balancers/" balancer "/requests {\"requestsPerSecond\": {\"/web\": " #rate       \
	"}} -> 204"

static void test_the_requests_of_all_balancers_add_up(void **state)
{
	struct stage s;

	(void)state;
	begin(&s, WEB "\"autoscale\": {\"max\": 9, \"requestsPerSecond\": 100}} -> 201", 1);
	play(&s, 10);
	story_expect(&s.w, "GET /v2/autoscale/web -> 200 {\"status\": \"~no balancer serves\"}");
	assert_true(marathon_balancer_attach(core_of(&s.w), "x"));
	assert_true(marathon_balancer_attach(core_of(&s.w), "y"));
	story_expect(
		&s.w,
		"POST /v2/balancers/x/requests {\"requestsPerSecond\": {\"/web\": -1}} -> 422");
	report_for(&s, 10, REPORT("x", 250), REPORT("y", 140));
	assert_int_equal(s.size, 4);
	report_for(&s, 300, REPORT("x", 10), NULL);
	story_expect(
		&s.w,
		"GET /v2/autoscale/web -> 200 {\"instances\": 4, \"status\": \"~balancer y\"}");
	report_for(&s, 130, REPORT("x", 10), REPORT("y", 10));
	assert_int_equal(s.size, 1);
	world_release(&s.w);
}

static void test_the_serving_version_grows_while_an_update_is_stuck(void **state)
{
	static const char *const updates[] = {
		"PUT /v2/apps/web {\"mem\": 1000000} -> 200",
		"PUT /v2/apps/web {\"cmd\": \"hang\"} -> 200",
		"PUT /v2/apps/web {\"cmd\": \"sick\", \"healthChecks\": [{\"protocol\": "
		"\"MESOS_TCP\"}]} -> 200",
		"PUT /v2/apps/web {\"mem\": 1000000, \"rollout\": {\"strategy\": \"blueGreen\"}} "
		"-> 200",
	};
	struct stage s;

	(void)state;
	for (size_t k = 0; k < PK_COUNT(updates); k++) {
		begin(&s, WEB "\"autoscale\": {\"max\": 8, \"cpu\": 0.5}} -> 201", 1);
		play(&s, 5);
		story_expect(&s.w, updates[k]);
		s.cpus = 6;
		play(&s, 90);
		for (int second = 0; second < 90; second++) {
			assert_in_range(running_count(&s.w), 8, 16);
			if (second == 0)
				story_expect(&s.w, "restart 0");
			if (second == 30)
				story_expect(&s.w, "PUT /v2/apps/web?force=true {\"cmd\": \"two\", "
						   "\"mem\": 100} -> 200");
			play(&s, 1);
		}
		story_expect(&s.w, "GET /v2/apps/web -> 200 {\"app\": {\"instances\": 8, "
				   "\"tasksRunning\": 8, \"deployments\": []}}");
		world_release(&s.w);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_the_serving_version_grows_while_an_update_is_stuck),
		cmocka_unit_test(test_an_app_follows_a_noisy_load_without_swinging),
		cmocka_unit_test(test_the_measure_with_the_highest_need_decides),
		cmocka_unit_test(
			test_missing_figures_allow_growth_that_is_certain_but_no_shrinking),
		cmocka_unit_test(test_an_unreachable_instance_keeps_the_app_from_shrinking),
		cmocka_unit_test(test_the_serving_version_grows_while_a_rollout_waits),
		cmocka_unit_test(test_it_holds_still_during_a_deployment),
		cmocka_unit_test(
			test_a_step_without_room_locks_nothing_and_keeps_the_versions_of_people),
		cmocka_unit_test(test_the_requests_of_all_balancers_add_up),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
