#include "tests/lib/test.h"

#include "marathon/api/timeline.h"

#define TIMELINES_MAX 50

static struct timeline *add_ended(struct timelines *all, int64_t version, const char *app)
{
	struct timeline *t = timelines_add(all, version, json_pack("{sb}", app, true));

	t->ended_us = 1;
	return t;
}

static void test_a_full_timeline_keeps_the_longest_of_the_rest(void **state)
{
	struct timelines *all = timelines_new(TIMELINES_MAX);
	struct timeline *t = add_ended(all, 1, "/a");

	(void)state;
	for (int k = 0; k < TIMELINE_STEPS_MAX + 3; k++)
		timeline_add_step(all, t,
				  &(struct step){ .name = "start",
						  .note = "text",
						  .end_us = k == TIMELINE_STEPS_MAX + 1 ? 9 : 1 });
	assert_int_equal(t->step_count, TIMELINE_STEPS_MAX);
	assert_int_equal(t->omitted_count, 3);
	assert_int_equal(t->steps[TIMELINE_STEPS_MAX - 1].end_us, 9);
	timelines_free(all);
}

static void test_a_busy_app_pushes_out_only_its_own_timelines(void **state)
{
	struct timelines *all = timelines_new(TIMELINES_MAX);

	(void)state;
	add_ended(all, 1, "/quiet");
	for (int64_t version = 2; version < 2 * TIMELINES_MAX; version++)
		add_ended(all, version, "/busy");
	assert_int_equal(all->count, 1 + TIMELINES_PER_APP_MAX);
	assert_non_null(timelines_find(all, 1));
	timelines_free(all);
}

static void test_the_oldest_timelines_go_but_never_a_running_one(void **state)
{
	struct timelines *all = timelines_new(TIMELINES_MAX);
	char app[32];

	(void)state;
	add_ended(all, 1, "/running")->ended_us = 0;
	for (int version = 2; version < TIMELINES_MAX + 3; version++) {
		snprintf(app, sizeof(app), "/app%d", version);
		add_ended(all, version, app);
	}
	assert_int_equal(all->count, TIMELINES_MAX);
	assert_non_null(timelines_find(all, 1));
	assert_null(timelines_find(all, 3));
	assert_non_null(timelines_find(all, 4));
	timelines_free(all);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_full_timeline_keeps_the_longest_of_the_rest),
		cmocka_unit_test(test_a_busy_app_pushes_out_only_its_own_timelines),
		cmocka_unit_test(test_the_oldest_timelines_go_but_never_a_running_one),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
