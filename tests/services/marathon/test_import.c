/* An import is stored completely or not at all, and nothing unknown is destroyed after it. */
#include "tests/mesosproto/framework/story.h"

#include "tests/services/marathon/core.h"

#define WEB_UUID   "11111111-0000-1000-8000-000000000001"
#define DB_UUID    "22222222-0000-1000-8000-000000000002"
#define STRAY_NAME "old.33333333-0000-1000-8000-000000000003"
#define WEB_TASK   "web." WEB_UUID
#define DB_TASK    "db." DB_UUID ".2"

static json_t *service(const char *id, json_t *more)
{
	json_t *definition = json_pack("{ss ss ss s[]}", "id", id, "cmd", "x", "role", "r",
				       "portDefinitions");

	json_object_update_new(definition, more);
	return json_pack("{ss s[{si so}]}", "id", id, "versions", "version", 1000, "definition",
			 definition);
}

static json_t *instance(const char *service_id, const char *id, const char *task, const char *state,
			json_t *volumes)
{
	return json_pack("{ss ss si si s{ss ss} s[{ss ss ss}] so*}", "id", id, "service",
			 service_id, "version", 1000, "incarnation", volumes != NULL ? 2 : 0,
			 "place", "@id", "a0", "@hostname", "a0", "tasks", "id", task, "name",
			 "_app", "state", state, "volumes", volumes);
}

/* Returns owned: the request that imports /web, and /db with a volume. The world's framework is always "f". */
static char *import_line(const char *db_state)
{
	json_t *resident = json_pack("{s{s[{ss s{si}}]}}", "container", "volumes", "containerPath",
				     "d", "persistent", "size", 1);
	json_t *volumes = json_pack("{s{ss ss}}", "d", "uuid", "u", "persistenceId", "db#d#u");
	json_auto_t *document = json_pack(
		"{si ss ss s{ss ss ss s[s]} s[{ss}] s[oo] s[oo]}", "format", 1, "source",
		"marathon", "frameworkId", "f", "framework", "state", "disconnected", "name",
		"marathon", "user", "nobody", "roles", "r", "groups", "id", "/empty", "services",
		service("/web", json_object()), service("/db", resident), "instances",
		instance("/web", "web.marathon-" WEB_UUID, WEB_TASK, "TASK_RUNNING", NULL),
		instance("/db", "db.marathon-" DB_UUID, DB_TASK, db_state, volumes));
	struct pk_buf line = PK_BUF_INIT;

	pk_buf_add_str(&line, "POST /v2/import ");
	value_format(document, &line);
	char *text = pk_strdup(pk_buf_str(&line));
	pk_buf_release(&line);
	return text;
}

static json_t *reserved_scalar(const char *name, double amount, const char *label)
{
	json_t *r = world_scalar(name, amount);

	json_object_set_new(r, "reservations",
			    json_pack("[{ss ss s{s[{ss ss} {ss ss}]}}]", "type", "DYNAMIC", "role",
				      "r", "labels", "labels", "key", "marathon_framework_id",
				      "value", "f", "key", "marathon_task_id", "value", label));
	return r;
}

/* Returns owned: a TaskInfo on a0, on a reservation with a volume if there is a label. */
static json_t *task_info(const char *id, const char *label)
{
	json_t *info = json_pack("{s{ss} s{ss} s[o]}", "task_id", "value", id, "agent_id", "value",
				 "a0", "resources", world_scalar("cpus", 1));

	if (label == NULL)
		return info;
	json_t *volume = reserved_scalar("disk", 1, label);
	json_object_set_new(volume, "disk",
			    json_pack("{s{ss} s{ss ss}}", "persistence", "id", "db#d#u", "volume",
				      "container_path", "d", "mode", "RW"));
	json_object_set_new(info, "resources",
			    json_pack("[ooo]", reserved_scalar("cpus", 1, label),
				      reserved_scalar("mem", 128, label), volume));
	return info;
}

static void add_running(struct world *w, const char *id, const char *label)
{
	json_object_set_new(w->tasks, id,
			    json_pack("{so ss sb}", "info", task_info(id, label), "state",
				      "TASK_RUNNING", "acknowledged", true));
}

static void add_old_tasks(struct world *w)
{
	add_running(w, WEB_TASK, NULL);
	add_running(w, DB_TASK, "db." DB_UUID);
}

static void import_with(struct world *w, const char *db_state)
{
	char *line = import_line(db_state);
	json_auto_t *answer = world_request(w, line);

	assert_string_equal(value_str(answer, "body.outcome"), "imported");
	free(line);
}

static void import(struct world *w)
{
	import_with(w, "TASK_RUNNING");
}

/* The scheduler dies after `count` of its effects, and another leads. */
static void crash_after(struct world *w, size_t count)
{
	world_commit(w, count);
	core_free(w);
	json_array_clear(w->writes);
	json_array_clear(w->calls);
	world_elect(w);
}

static void test_an_import_that_is_cut_off_anywhere_can_be_run_again(void **state)
{
	bool is_complete = false;

	(void)state;
	for (size_t count = 0; !is_complete; count++) {
		struct world w;

		assert_true(count < 100);
		world_init(&w, 1);
		world_wait(&w, 1000);
		size_t records_before = json_object_size(w.store);
		import(&w);
		is_complete = count == json_array_size(w.writes);
		if (is_complete) /* only a subscription with the old id reveals the old tasks */
			add_old_tasks(&w);
		crash_after(&w, count);
		world_wait(&w, 1000);
		if (!is_complete) {
			story_expect(&w, "tasks -> []");
			story_expect(&w, "GET /v2/groups -> 200 {\"apps\": [], \"groups\": []}");
			assert_int_equal(json_object_size(w.store), records_before);
			import(&w);
			add_old_tasks(&w);
			crash_after(&w, SIZE_MAX);
		}
		story_expect(&w, "wait 2");
		story_expect(&w, "tasks -> [{\"task_id\": {\"value\": \"" WEB_TASK "\"}}, "
				 "{\"task_id\": {\"value\": \"" DB_TASK "\"}}]");
		world_release(&w);
	}
}

static void test_strays_are_left_alone_until_each_is_confirmed(void **state)
{
	struct world w;

	(void)state;
	world_init(&w, 1);
	import(&w);
	add_old_tasks(&w);
	add_running(&w, STRAY_NAME, NULL);
	json_object_set_new(w.reserved, STRAY_NAME, task_info("", STRAY_NAME));
	crash_after(&w, SIZE_MAX);
	story_expect(&w, "wait 30");
	story_expect(&w, "tasks -> [{}, {}, {}]");
	story_expect(&w, "reserved -> 1");
	story_expect(&w, "GET /v2/import -> 200 {\"unknown\": [{\"kind\": \"task\"}, {\"volumes\": "
			 "[\"db#d#u\"]}]}");
	story_expect(&w, "POST /v2/import/confirm {\"ids\": [\"" STRAY_NAME "\", \"" WEB_TASK
			 "\"]} -> 422");
	story_expect(&w, "POST /v2/import/confirm {\"ids\": [\"" STRAY_NAME "\"]} -> 200");
	story_expect(&w, "wait 30");
	story_expect(&w, "tasks -> [{}, {}]");
	story_expect(&w, "reserved -> 1");
	story_expect(&w,
		     "POST /v2/import/confirm {\"ids\": [\"reservation:" STRAY_NAME "\"]} -> 200");
	crash_after(&w, json_array_size(w.writes));
	story_expect(&w, "wait 2");
	story_expect(&w, "reserved -> 0");
	world_release(&w);
}

static void test_a_task_that_the_state_calls_ended_is_a_stray(void **state)
{
	struct world w;

	(void)state;
	world_init(&w, 1);
	import_with(&w, "TASK_UNKNOWN");
	add_old_tasks(&w);
	crash_after(&w, SIZE_MAX);
	story_expect(&w, "wait 30");
	story_expect(&w, "GET /v2/import -> 200 {\"unknown\": [{\"id\": \"" DB_TASK "\"}]}");
	assert_non_null(json_object_get(w.tasks, DB_TASK));
	story_expect(&w, "POST /v2/import/confirm {\"ids\": [\"" DB_TASK "\"]} -> 200");
	story_expect(&w, "wait 30");
	assert_null(json_object_get(w.tasks, DB_TASK));
	world_release(&w);
}

static void test_a_replaced_task_that_returns_needs_no_confirmation(void **state)
{
	struct world w;

	(void)state;
	world_init(&w, 1);
	import(&w);
	add_old_tasks(&w);
	crash_after(&w, SIZE_MAX);
	for (int agent = 0; agent < 2;
	     agent++) { /* first the imported task, then its replacement */
		for (int other = 0; other < WORLD_AGENTS; other++)
			w.withheld[other] = other != agent + 1;
		world_set_lost(&w, agent, true);
		story_expect(&w, "wait 2");
		assert_int_equal(json_object_size(w.tasks), 3);
		world_set_lost(&w, agent, false);
		story_expect(&w, "wait 2");
		assert_int_equal(json_object_size(w.tasks), 2);
	}
	story_expect(&w, "GET /v2/import -> 200 {\"unknown\": []}");
	world_release(&w);
}

static void test_a_scheduler_that_awaits_an_import_shows_no_empty_list(void **state)
{
	struct world w;

	(void)state;
	world_init(&w, 1);
	((struct core *)w.core)->options.await_import = true;
	story_expect(&w, "GET /v2/apps -> 503");
	story_expect(&w, "POST /v2/apps {\"id\": \"early\", \"cmd\": \"x\"} -> 503");
	story_expect(&w, "GET /v2/info -> 200");
	import(&w);
	story_expect(&w, "GET /v2/apps -> 200 {\"apps\": [{}, {}]}");
	world_release(&w);
}

/* Returns owned: the request for the next step of an import of 150 apps, whose first step it takes. */
static char *begin_large_import(struct world *w)
{
	json_auto_t *document = json_pack("{si ss ss s{ss ss ss s[s]} s[]}", "format", 1, "source",
					  "marathon", "frameworkId", "f", "framework", "state",
					  "disconnected", "name", "marathon", "user", "nobody",
					  "roles", "r", "services");
	struct pk_buf line = PK_BUF_INIT;

	for (int k = 0; k < 150; k++) {
		pk_buf_printf(&line, "/a%d", k);
		json_array_append_new(
			value_at(document, "services"),
			service(pk_buf_str(&line), json_pack("{si}", "instances", 0)));
		pk_buf_clear(&line);
	}
	pk_buf_add_str(&line, "POST /v2/import?check=new ");
	value_format(document, &line);
	json_auto_t *answer = world_request(w, pk_buf_str(&line));
	pk_buf_release(&line);
	assert_int_equal(value_int(answer, "status"), 202);
	assert_int_equal(value_int(answer, "body.items"), 150);
	return pk_asprintf("POST /v2/import?check=%s {}", value_str(answer, "body.check"));
}

static void expect_status(struct world *w, const char *line, int status)
{
	json_auto_t *answer = world_request(w, line);

	assert_int_equal(value_int(answer, "status"), status);
}

static void test_a_check_in_steps_stores_nothing_before_its_last_step(void **state)
{
	struct world w;

	(void)state;
	world_init(&w, 1);
	char *superseded = begin_large_import(&w), *next = begin_large_import(&w);
	story_expect(&w, "GET /v2/apps/a0 -> 404");
	expect_status(&w, superseded, 409);
	expect_status(&w, next, 200);
	story_expect(&w, "GET /v2/apps/a149 -> 200");
	expect_status(&w, next, 409);
	free(superseded);
	free(next);
	world_release(&w);
}

static void test_an_edit_or_a_new_leader_ends_a_check(void **state)
{
	struct world w;

	(void)state;
	world_init(&w, 1);
	char *first = begin_large_import(&w);
	crash_after(&w, SIZE_MAX);
	expect_status(&w, first, 409);
	char *second = begin_large_import(&w);
	story_expect(&w, "POST /v2/apps {\"id\": \"a0\", \"cmd\": \"x\"} -> 201");
	expect_status(&w, second, 409);
	story_expect(&w, "GET /v2/apps -> 200 {\"apps\": [{}]}");
	free(first);
	free(second);
	world_release(&w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_an_import_that_is_cut_off_anywhere_can_be_run_again),
		cmocka_unit_test(test_strays_are_left_alone_until_each_is_confirmed),
		cmocka_unit_test(test_a_task_that_the_state_calls_ended_is_a_stray),
		cmocka_unit_test(test_a_replaced_task_that_returns_needs_no_confirmation),
		cmocka_unit_test(test_a_scheduler_that_awaits_an_import_shows_no_empty_list),
		cmocka_unit_test(test_a_check_in_steps_stores_nothing_before_its_last_step),
		cmocka_unit_test(test_an_edit_or_a_new_leader_ends_a_check),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
