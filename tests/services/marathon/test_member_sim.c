/*
 * A numbered app under random updates, shrinking, drains and volume moves, while tasks, agents and schedulers die. The
 * judge sees only the tasks of the simulated Mesos. SEEDS=n runs more; SEED=n replays one.
 *
 *     1. A member that is up is killed only while all others are up, and none is stopping.
 *     2. A member that has been up leaves only after its command before removal has succeeded.
 *     3. Once the faults have ended, the app becomes what was asked for.
 */
#include "tests/mesosproto/framework/story.h"

#include "framework/alarm.h"
#include "mesosproto/extensions/drain.h"
#include "tests/services/marathon/core.h"
#include "tests/services/marathon/volume_moves.h"

#define MEMBERS_MAX 5
#define TICKS       400
#define UNNOTICED_MS                                                                               \
	(2 * WORLD_TICK_MS) /* a kill may have been decided before such a recent fault */

struct sim {
	struct world w;
	int seed, size, version;
	bool resident, has_command;
	bool drained[WORLD_AGENTS];
	bool joined[MEMBERS_MAX];
	int64_t disturbed_at;
};

static long kills, moves, crashes;

static void require(const struct sim *s, bool holds, const char *what)
{
	if (!holds)
		fail_msg("SEED=%d at %d ms: %s", s->seed, (int)(s->w.now_ms - WORLD_EPOCH_MS),
			 what);
}

static int number_of(const json_t *task)
{
	json_t *variable;
	size_t k;

	json_array_foreach (value_at(task, "info.command.environment.variables"), k, variable)
		if (value_is(variable, "name", "PADDOCK_INSTANCE"))
			return (int)strtol(value_text(variable, "value"), NULL, 10);
	return -1;
}

/* ---- the judge ---- */

static bool has_passed(const struct world *w, const json_t *task)
{
	return value_is(task, "state", "TASK_RUNNING") && !world_is_lost(w, task) &&
	       value_at(task, "check") != NULL && value_int(task, "check") == 0;
}

static void note_members(struct sim *s)
{
	const char *id;
	json_t *task;

	json_object_foreach (s->w.tasks, id, task) {
		if (has_passed(&s->w, task) && value_flag(task, "acknowledged") &&
		    !value_flag(task, "killed") && value_set_add(task, "was up"))
			s->joined[number_of(task)] = true;
		if (value_is(task, "removal", "done") && value_set_add(task, "has left"))
			s->joined[number_of(task)] = false;
	}
}

/* The stop of a task that was cut off, or has run its command, may have been decided long ago. */
static void judge(struct world *w, const json_t *victim)
{
	const struct sim *s = PK_CONTAINER(w, struct sim, w);
	bool is_up[MEMBERS_MAX] = { false };
	const char *id;
	json_t *task;

	if (!value_flag(victim, "was up") || !world_is_alive(victim) ||
	    value_flag(victim, "cut off") || value_at(victim, "removal") != NULL ||
	    w->now_ms <= s->disturbed_at + UNNOTICED_MS)
		return;
	kills++;
	json_object_foreach (w->tasks, id, task) {
		if (task == victim || !has_passed(w, task))
			continue;
		require(s, !value_flag(task, "killed") || value_flag(task, "cut off"),
			"two members are stopping at once");
		is_up[number_of(task)] = true;
	}
	for (int number = 0; number < most(s->size, number_of(victim)); number++)
		require(s, is_up[number] || number == number_of(victim),
			"a member was stopped while another was not ready");
}

/* ---- operations and faults ---- */

/* Takes `line`. Returns owned. */
static json_t *request(struct sim *s, json_t *line)
{
	json_t *answer = world_request(&s->w, json_string_value(line));

	json_decref(line);
	world_commit(&s->w, SIZE_MAX);
	return answer;
}

static void deploy(struct sim *s, const char *command)
{
	json_auto_t *answer = request(
		s, json_sprintf(
			   "PUT /v2/apps/db?force=true {\"cmd\": \"%s %d\", \"cpus\": 0.1, "
			   "\"instances\": %d, \"numbered\": true, \"stopBudget\": true, "
			   "\"beforeRemoval\": \"%s\", \"healthChecks\": [{\"protocol\": "
			   "\"MESOS_TCP\"}], \"readinessChecks\": [{\"protocol\": \"COMMAND\", "
			   "\"command\": {\"value\": \"x\"}}], \"container\": {\"volumes\": [%s]}}",
			   command, ++s->version, s->size, s->has_command ? "leave" : "",
			   s->resident ? "{\"containerPath\": \"d\", \"persistent\": {\"size\": 1}}"
				       : ""));

	require(s, value_int(answer, "status") / 100 == 2, "a deployment was refused");
}

static void scale(struct sim *s, int size)
{
	if (size > s->size)
		s->disturbed_at = s->w.now_ms;
	s->size = size;
	json_decref(
		request(s, json_sprintf("PUT /v2/apps/db?force=true {\"instances\": %d}", size)));
}

static void set_drained(struct sim *s, int agent, bool drained)
{
	const char name[] = { 'a', (char)('0' + agent), 0 };

	s->drained[agent] = s->w.withheld[agent] = drained;
	if (!drained)
		world_send(&s->w,
			   json_pack("{ss s{s{ss}}}", "type", "RESCIND_INVERSE_OFFER",
				     "rescind_inverse_offer", "inverse_offer_id", "value", name));
	else
		world_send(&s->w, json_pack("{ss s{s[{s{ss} s{ss} s{ss} s{s{si}} s{sI}}]}}", "type",
					    "INVERSE_OFFERS", "inverse_offers", "inverse_offers",
					    "id", "value", name, "framework_id", "value", "f",
					    "agent_id", "value", name, "unavailability", "start",
					    "nanoseconds", 0, "paddock_wait", "nanoseconds",
					    (json_int_t)DRAIN_WAIT_UNLIMITED_MS * 1000000));
}

static json_t *any_task(struct sim *s)
{
	size_t index = pk_rng_below(&s->w.rng, json_object_size(s->w.tasks) + 1);
	const char *id;
	json_t *task;

	json_object_foreach (s->w.tasks, id, task)
		if (index-- == 0 && world_is_alive(task) && !world_is_lost(&s->w, task))
			return task;
	return NULL;
}

static void move_volume(struct sim *s, const json_t *task)
{
	json_auto_t *answer = request(s, json_sprintf("POST /v2/volumes/moves {\"volume\": \"%s\"}",
						      volume_in(value_at(task, "info.resources"))));

	moves += value_int(answer, "status") == 200;
}

static void set_lost(struct sim *s, int agent, bool lost)
{
	const char *id;
	json_t *task;

	json_object_foreach (s->w.tasks, id, task)
		if (lost && world_agent_of(value_at(task, "info")) == agent)
			value_set_add(task, "cut off");
	s->disturbed_at = s->w.now_ms;
	world_set_lost(&s->w, agent, lost);
}

static void act(struct sim *s)
{
	int agent = (int)pk_rng_below(&s->w.rng, WORLD_AGENTS);
	uint64_t choice = pk_rng_below(&s->w.rng, 240);
	json_t *task = any_task(s);

	if (choice < 2) {
		deploy(s, pk_rng_below(&s->w.rng, 4) == 0 ? "unready" : "serve");
	} else if (choice < 6) {
		scale(s, (int)pk_rng_range(&s->w.rng, 2, MEMBERS_MAX));
	} else if (choice < 9 || (choice < 25 && s->drained[agent])) {
		set_drained(s, agent, !s->drained[agent]);
	} else if (choice == 25 || (choice < 45 && s->w.lost[agent])) {
		set_lost(s, agent, !s->w.lost[agent]);
	} else if (choice >= 45 && choice < 47 && task != NULL) {
		s->disturbed_at = s->w.now_ms;
		world_set_state(task, "TASK_FAILED");
	} else if (choice >= 47 && choice < 53 && task != NULL && s->resident) {
		move_volume(s, task);
	}
}

/* ---- time ---- */

static void answer_posts(struct world *w)
{
	json_t *posts = ((struct core *)w->core)->posts, *post;
	size_t k;

	json_array_foreach (posts, k, post) {
		json_auto_t *answer = w->lost[value_str(post, "address")[1] - '0']
					      ? NULL
					      : json_pack("{ss ss}", "ticket", "t", "state",
							  "done");

		marathon_agent_answer(core_of(w), value_str(post, "key"), 0, answer, "no answer");
	}
	json_array_clear(posts);
}

static void tick(struct sim *s, bool crashes_now)
{
	struct world *w = &s->w;
	json_t *call;
	size_t k;

	world_tick(w);
	json_array_foreach (w->calls, k, call)
		end_trial(w, value_at(call, "accept"), NULL);
	answer_posts(w);
	if (crashes_now) {
		world_crash(w, 0);
		crashes++;
		for (int agent = 0; agent < WORLD_AGENTS; agent++)
			if (s->drained[agent])
				set_drained(s, agent, true);
	}

	world_commit(w, SIZE_MAX);
	note_members(s);
}

static void run_for(struct sim *s, int seconds)
{
	for (int k = 0; k < seconds * 1000 / WORLD_TICK_MS; k++)
		tick(s, false);
}

static int count_up(const struct sim *s)
{
	const char *id;
	json_t *task;
	int count = 0;

	json_object_foreach (s->w.tasks, id, task)
		count += has_passed(&s->w, task) && !value_flag(task, "killed");
	return count;
}

static bool is_at_rest(struct sim *s)
{
	json_auto_t *answer = request(s, json_string("GET /v2/deployments"));

	return value_count(answer, "body") == 0 && count_up(s) == s->size;
}

static void begin(struct sim *s, int size)
{
	world_init(&s->w, (uint64_t)s->seed);
	list_agents(&s->w);
	s->w.watch = judge;
	s->size = size;
	deploy(s, "serve");
	run_for(s, 5);
}

static void run_seed(int seed)
{
	struct sim s = { .seed = seed, .resident = seed % 3 != 0, .has_command = seed % 2 == 0 };

	begin(&s, 4);
	s.w.slow_ppm = 600000;
	for (int k = 0; k < TICKS; k++) {
		act(&s);
		tick(&s, pk_rng_below(&s.w.rng, 60) == 0);
	}
	for (int agent = 0; agent < WORLD_AGENTS; agent++) {
		set_lost(&s, agent, false);
		set_drained(&s, agent, false);
	}
	deploy(&s, "serve");
	for (int rounds = 0; !is_at_rest(&s); rounds++) {
		require(&s, rounds < 100, "the last deployment does not end");
		run_for(&s, 2);
	}
	for (int number = s.size; s.has_command && number < MEMBERS_MAX; number++)
		require(&s, !s.joined[number], "a member has left without its command");
	world_release(&s.w);
}

static void no_planned_stop_exceeds_the_budget(void **state)
{
	const char *one = getenv("SEED"), *many = getenv("SEEDS");
	int first = one != NULL ? (int)strtol(one, NULL, 10) : 1;
	int count = one != NULL ? 1 : many != NULL ? (int)strtol(many, NULL, 10) : 12;

	(void)state;
	for (int seed = first; seed < first + count; seed++)
		run_seed(seed);
	print_message("%ld kills judged, %ld moves begun, %ld schedulers died\n", kills, moves,
		      crashes);
	assert_true(one != NULL || (kills > 0 && moves > 0));
}

/* ---- single situations ---- */

static void set_health_of_all(struct sim *s, bool healthy)
{
	const char *id;
	json_t *task;

	json_object_foreach (s->w.tasks, id, task) {
		if (!value_flag(task, "was up") || !world_is_alive(task))
			continue;
		json_object_set_new(task, "healthy", json_boolean(healthy));
		world_set_state(task, "TASK_RUNNING");
	}
}

static void members_whose_checks_fail_together_are_updated_one_at_a_time(void **state)
{
	struct sim s = { .seed = 1, .resident = true };

	(void)state;
	begin(&s, 3);
	set_health_of_all(&s, false);
	run_for(&s, 1);
	deploy(&s, "unready");
	run_for(&s, 20);
	assert_int_equal(count_up(&s), 2);
	deploy(&s, "serve");
	run_for(&s, 20);
	assert_true(is_at_rest(&s));
	world_release(&s.w);
}

static void members_that_never_came_up_are_replaced_at_once(void **state)
{
	struct sim s = { .seed = 1, .resident = true };

	(void)state;
	begin(&s, 0);
	s.size = 3;
	deploy(&s, "unready");
	run_for(&s, 5);
	deploy(&s, "serve");
	run_for(&s, 5);
	assert_true(is_at_rest(&s));
	world_release(&s.w);
}

static void a_command_that_began_before_the_app_grew_again_still_counts(void **state)
{
	struct sim s = { .seed = 1, .resident = true, .has_command = true };

	(void)state;
	begin(&s, 3);
	scale(&s, 2);
	scale(&s, 3);
	run_for(&s, 10);
	story_expect(&s.w, "GET /v2/volumes -> 200 {\"persistent\": [{}, {}, {\"state\": \"set "
			   "aside\"}, {\"number\": 2, \"state\": \"in use\"}]}");
	assert_true(is_at_rest(&s));
	world_release(&s.w);
}

static void an_update_during_the_move_of_a_former_leader_leaves_no_unknown_volume(void **state)
{
	(void)state;
	for (int ticks = 1; ticks <= 12; ticks++) {
		struct sim s = { .seed = ticks, .resident = true };

		begin(&s, 3);
		move_volume(&s, json_object_iter_value(json_object_iter(s.w.tasks)));
		for (int k = 1; k <= ticks; k++)
			tick(&s, k == ticks);
		deploy(&s, "serve");
		run_for(&s, 30);
		json_auto_t *volumes = request(&s, json_string("GET /v2/volumes"));

		require(&s, value_count(volumes, "body.unknown") == 0, "a volume is unknown");
		require(&s, is_at_rest(&s), "the update does not end");
		world_release(&s.w);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(no_planned_stop_exceeds_the_budget),
		cmocka_unit_test(members_whose_checks_fail_together_are_updated_one_at_a_time),
		cmocka_unit_test(members_that_never_came_up_are_replaced_at_once),
		cmocka_unit_test(a_command_that_began_before_the_app_grew_again_still_counts),
		cmocka_unit_test(
			an_update_during_the_move_of_a_former_leader_leaves_no_unknown_volume),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
