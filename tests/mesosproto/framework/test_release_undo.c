/* Stories of a release that fails: whether it goes back, and by which steps. */
#include "tests/lib/test.h"

#include "base/bytes.h"
#include "framework/release_undo.h"

/* The running deployment succeeds for `late_count` services just before its rollback. */
static void expect_steps(struct release_progress p, size_t late_count, const char *wanted)
{
	static const char *const names[] = { "secrets", " running", " deployed", " jobs" };
	struct pk_buf steps = PK_BUF_INIT;

	assert_int_equal(release_judge_failure(p), RELEASE_GOES_BACK);
	for (enum release_undo_step step = RELEASE_UNDO_SECRETS; step < RELEASE_UNDO_ENDED;
	     step = release_undo_next(step, p)) {
		pk_buf_add_str(&steps, names[step]);
		assert_true(steps.len < 100);
		if (step == RELEASE_UNDO_RUNNING)
			p.deployed_count += late_count;
	}
	assert_string_equal(pk_buf_str(&steps), wanted);
	pk_buf_release(&steps);
}

static void a_release_undoes_as_much_as_it_has_done(void **state)
{
	struct release_progress p = { .changes_something = true };

	(void)state;
	expect_steps(p, 0, "secrets");
	p.deployed_count = 1;
	p.changes_jobs = true;
	expect_steps(p, 0, "secrets deployed jobs");
	p.deployment = RELEASE_DEPLOYMENT_RUNNING;
	expect_steps(p, 0, "secrets running deployed jobs");
}

static void a_deployment_that_ends_before_its_rollback_is_undone_too(void **state)
{
	struct release_progress p = { RELEASE_DEPLOYMENT_RUNNING, .changes_something = true };

	(void)state;
	expect_steps(p, 0, "secrets running");
	expect_steps(p, 2, "secrets running deployed");
}

static void a_repeated_release_undoes_only_a_deployment_that_still_runs(void **state)
{
	struct release_progress p = { .deployment = RELEASE_DEPLOYMENT_RUNNING };

	(void)state;
	expect_steps(p, 0, "secrets running");
	p.deployment = RELEASE_DEPLOYMENT_NONE;
	assert_int_equal(release_judge_failure(p), RELEASE_STAYS);
}

static void a_held_replaced_or_unanswered_release_is_left_alone(void **state)
{
	struct release_progress p = { RELEASE_DEPLOYMENT_HELD, .deployed_count = 1,
				      .changes_something = true };

	(void)state;
	assert_int_equal(release_judge_failure(p), RELEASE_STAYS);
	p.deployment = RELEASE_DEPLOYMENT_FAILED;
	assert_int_equal(release_judge_failure(p), RELEASE_IS_REPLACED);
	p.deployment = RELEASE_DEPLOYMENT_RUNNING;
	p.timed_out = true;
	assert_int_equal(release_judge_failure(p), RELEASE_MAY_GO_ON);
}

static void only_a_service_that_the_release_has_added_is_removed(void **state)
{
	struct release_change added = { 0 }, changed = { .existed_before = true };

	(void)state;
	assert_int_equal(release_inverse_of(added), RELEASE_LEAVE);
	assert_int_equal(release_inverse_of(changed), RELEASE_LEAVE);
	added.is_deployed = changed.is_deployed = true;
	assert_int_equal(release_inverse_of(added), RELEASE_REMOVE);
	assert_int_equal(release_inverse_of(changed), RELEASE_REDEFINE);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_release_undoes_as_much_as_it_has_done),
		cmocka_unit_test(a_deployment_that_ends_before_its_rollback_is_undone_too),
		cmocka_unit_test(a_repeated_release_undoes_only_a_deployment_that_still_runs),
		cmocka_unit_test(a_held_replaced_or_unanswered_release_is_left_alone),
		cmocka_unit_test(only_a_service_that_the_release_has_added_is_removed),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
