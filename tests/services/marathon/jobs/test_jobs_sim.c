/*
 * The core of jobs under seeded faults: schedulers die amid their writes, agents get lost, tasks are
 * dropped or fail, and people start, stop, change and delete jobs. jobs_check runs after every step.
 *
 *     SEED=7 build/tests/services/marathon/jobs/test_jobs_sim     replays one seed; SEEDS=1000 runs more
 */
#include "tests/mesosproto/framework/story.h"

#include <inttypes.h>

#include "tests/services/marathon/jobs/core.h"

#define SEEDS     25
#define FAULTS_MS 60000
#define STARTS    20 /* of the job `tick`, all within FAULTS_MS */

#define CHRONOS(name, more)                                                                        \
	"POST /scheduler/iso8601 {\"name\": \"" name "\", \"command\": \"finish\", " more "}"
#define METRONOME(id, parents)                                                                     \
	"{\"id\": \"" id "\", \"dependencies\": [" parents "], "                                   \
	"\"run\": {\"cmd\": \"finish\", \"cpus\": 1, \"mem\": 32, \"disk\": 0}}"

static const char *const definitions[] = {
	CHRONOS("tick", "\"schedule\": \"R20//PT3S\", \"epsilon\": \"PT2S\", \"retries\": 0"),
	CHRONOS("after", "\"parents\": [\"tick\"], \"retries\": 1"),
	"POST /v1/jobs " METRONOME("first", ""),
};

/* Many are refused, since the jobs that they name come and go. */
static const char *const requests[] = {
	CHRONOS("top", "\"schedule\": \"R9//PT2S\", \"concurrent\": true"),
	CHRONOS("top", "\"schedule\": \"R9//PT1S\", \"softError\": true, \"retries\": 0"),
	CHRONOS("middle", "\"parents\": [\"top\", \"tick\"]"),
	CHRONOS("bottom", "\"parents\": [\"middle\"], \"concurrent\": true"),
	"PUT /scheduler/job/middle",
	"PUT /scheduler/job/success/top",
	"DELETE /scheduler/job/middle",
	"DELETE /scheduler/job/top",
	"DELETE /scheduler/task/kill/tick",
	"DELETE /scheduler/task/kill/after",
	"POST /v1/jobs/first/runs",
	"POST /v1/jobs " METRONOME("second", "{\"id\": \"first\"}"),
	"POST /v1/jobs " METRONOME("third", "{\"id\": \"second\"}"),
	"PUT /v1/jobs/third " METRONOME("third", ""),
	"PUT /v1/jobs/third " METRONOME("third", "{\"id\": \"second\"}"),
	"DELETE /v1/jobs/second?stopCurrentJobRuns=true",
};

static json_t *started; /* the due times of `tick` for which a task has run */

static bool is_tick(const json_t *task)
{
	return value_is(task, "info.name", "ChronosTask:tick");
}

/* `tick` has no retries, so a due time gets a second task only if the first one was dropped. */
static void watch_launch(struct world *w, const json_t *task)
{
	const char *due = value_text(task, "info.task_id.value") + strlen("ct:");

	if (value_flag(task, "killed"))
		return;
	if (pk_rng_below(&w->rng, 8) == 0) {
		world_set_state((json_t *)task, "TASK_DROPPED");
	} else if (is_tick(task)) {
		PK_ASSERT(json_object_getn(started, due, strcspn(due, ":")) == NULL);
		json_object_setn_new(started, due, strcspn(due, ":"), json_true());
	}
}

static void fail_some_tasks(struct world *w)
{
	const char *id;
	json_t *task;

	json_object_foreach (w->tasks, id, task) {
		if (value_is(task, "state", "TASK_RUNNING") && pk_rng_below(&w->rng, 6) == 0)
			world_set_state(task, "TASK_FAILED");
	}
}

static void send_some_requests(struct world *w)
{
	while (pk_rng_below(&w->rng, 5) < 2)
		json_decref(world_request(w, requests[pk_rng_below(&w->rng, PK_COUNT(requests))]));
}

static void suffer_one_tick(struct world *w)
{
	int agent = (int)pk_rng_below(&w->rng, WORLD_AGENTS);

	send_some_requests(w);
	fail_some_tasks(w);
	world_tick(w);
	send_some_requests(w);
	if (pk_rng_below(&w->rng, w->lost[agent] ? 3 : 20) == 0)
		world_set_lost(w, agent, !w->lost[agent]);
	if (pk_rng_below(&w->rng, 6) == 0)
		world_crash(w, pk_rng_below(&w->rng, 8) == 0 ? pk_rng_range(&w->rng, 0, 5000) : 0);
	world_commit(w, SIZE_MAX);
}

static int64_t outcomes(const json_t *job)
{
	return value_int(job, "body.successCount") + value_int(job, "body.errorCount") +
	       value_int(job, "body.missedCount");
}

static void check_the_end(struct world *w)
{
	json_auto_t *tick = world_request(w, "GET /scheduler/job/tick");
	json_auto_t *after = world_request(w, "GET /scheduler/job/after");
	json_auto_t *all = world_request(w, "GET /scheduler/graph/csv");
	int64_t successes = value_int(tick, "body.successCount");

	assert_int_equal(outcomes(tick), STARTS);
	assert_in_range(json_object_size(started), successes,
			successes + value_int(tick, "body.errorCount"));
	assert_in_range(outcomes(after), successes > 0, successes);
	assert_null(strstr(value_text(all, "body"), ",running"));
	assert_null(strstr(value_text(all, "body"), ",queued"));
	assert_int_equal(json_object_size(w->tasks), 0);
}

static void run_seed(uint64_t seed)
{
	struct world w;

	print_message("seed %" PRIu64 "\n", seed);
	started = json_object();
	world_init(&w, seed);
	w.watch = watch_launch;
	w.slow_ppm = 200000;
	for (size_t k = 0; k < PK_COUNT(definitions); k++) {
		json_auto_t *answer = story_do(&w, definitions[k]);

		assert_in_range(value_int(answer, "status"), 201, 204);
	}
	while (w.now_ms < WORLD_EPOCH_MS + FAULTS_MS)
		suffer_one_tick(&w);
	for (int agent = 0; agent < WORLD_AGENTS; agent++)
		world_set_lost(&w, agent, false);
	world_wait(&w, FAULTS_MS);
	check_the_end(&w);
	world_release(&w);
	json_decref(started);
}

static void test_no_start_is_lost_or_repeated_under_faults(void **state)
{
	const char *only = getenv("SEED"), *count = getenv("SEEDS");
	uint64_t first = only != NULL ? strtoull(only, NULL, 10) : 1;
	uint64_t last = only != NULL ? first : count != NULL ? strtoull(count, NULL, 10) : SEEDS;

	(void)state;
	for (uint64_t seed = first; seed <= last; seed++)
		run_seed(seed);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_no_start_is_lost_or_repeated_under_faults),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
