#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "cli/machines/firewall.h"
#include "cli/tasks/members.h"
#include "cli/tasks/scalars.h"
#include "cli/tasks/state.h"

#define JSON(...) json_loads(#__VA_ARGS__, 0, NULL)

static void add_task(json_t *tasks, const char *id, const char *name, const char *state,
		     int started)
{
	json_array_append_new(tasks, json_pack("{s:s, s:s, s:s, s:[{s:i}]}", "id", id, "name", name,
					       "state", state, "statuses", "timestamp", started));
}

static void test_a_word_means_one_task(void **state)
{
	json_t *tasks = json_array();
	struct pk_err err = PK_ERR_INIT;

	pk_ignore(state, "none");
	add_task(tasks, "web.1", "web", "TASK_RUNNING", 1);
	add_task(tasks, "web.2", "web", "TASK_FAILED", 2);
	add_task(tasks, "webhook.1", "webhook", "TASK_RUNNING", 3);
	add_task(tasks, "job.b", "job", "TASK_FINISHED", 5);
	add_task(tasks, "job.a", "job", "TASK_FINISHED", 4);
	assert_string_equal(value_str(task_pick(tasks, "web", &err), "id"), "web.1");
	assert_string_equal(value_str(task_pick(tasks, "web.2", &err), "id"), "web.2");
	assert_string_equal(value_str(task_pick(tasks, "webh", &err), "id"), "webhook.1");
	assert_string_equal(value_str(task_pick(tasks, "job", &err), "id"), "job.b");
	assert_null(task_pick(tasks, "", &err));
	assert_null(task_pick(tasks, "we", &err));
	assert_non_null(strstr(err.text, "several tasks, such as web.1 and webhook.1"));
	assert_null(task_pick(tasks, "wehbook", &err));
	assert_non_null(strstr(err.text, "did you mean webhook?"));
	json_decref(tasks);
}

static void test_a_member_has_three_names(void **state)
{
	static const struct {
		const char *word, *app;
		int number;
	} members[] = {
		{ "db-1.shop", "/shop/db", 1 },
		{ "shop/db-1", "/shop/db", 1 },
		{ "/shop/db-10", "/shop/db", 10 },
		{ "db-0.shop.paddock.internal", "/shop/db", 0 },
		{ "db-0.paddock.internal.", "/db", 0 },
		{ "db-2", "/db", 2 },
		{ "pg-15-2.eu-1.shop", "/shop/eu-1/pg-15", 2 },
		{ "my_db-3.shop", "/shop/my.db", 3 },
		{ "my.db-3", "/my.db", 3 },
	};
	static const char *const others[] = {
		"",
		"-1",
		"/-1",
		"shop/-1",
		"db",
		"db-",
		"db-01",
		"db-1x",
		"db-1.",
		".db-1.shop",
		"db-1..shop",
		"db.shop-1.paddock.internal",
		"shop/../db-1",
		"shop/*-1",
		"db-12345678901",
		".paddock.internal",
		"shop/db-1.paddock.internal",
	};
	struct member m;

	pk_ignore(state, "none");
	for (size_t i = 0; i < PK_COUNT(members); i++) {
		assert_true(member_parse(members[i].word, &m));
		assert_string_equal(m.app.text, members[i].app);
		assert_int_equal(m.number, members[i].number);
	}
	for (size_t i = 0; i < PK_COUNT(others); i++)
		if (member_parse(others[i], &m))
			fail_msg("%s names a member", others[i]);
}

#define DB_TASK(digit, launch)                                                                     \
	"shop_db.instance-" #digit "0000000-0000-0000-0000-000000000000._app." #launch

static void add_label(json_t *tasks, const char *key, const char *value)
{
	json_array_append_new(value_ensure(doc_last(tasks), "labels", json_array()),
			      json_pack("{ss ss}", "key", key, "value", value));
}

static const char *picked(const json_t *tasks, const char *word, bool wants_output)
{
	struct member m;

	assert_true(member_parse(word, &m));
	return value_str(member_pick(tasks, &m, wants_output), "id");
}

static void test_the_scheduler_numbers_tasks_without_a_label(void **state)
{
	json_auto_t *tasks = json_array();
	json_auto_t *listed = json_pack("[{ss si} {ss si}]", "id", DB_TASK(1, 3), "number", 0, "id",
					DB_TASK(2, 1), "number", 1);

	pk_ignore(state, "none");
	add_task(tasks, DB_TASK(1, 2), "db.shop", "TASK_FAILED", 2);
	add_task(tasks, DB_TASK(1, 1), "db.shop", "TASK_FAILED", 1);
	add_task(tasks, DB_TASK(1, 3), "db.shop", "TASK_STAGING", 0);
	add_task(tasks, DB_TASK(2, 1), "db.shop", "TASK_RUNNING", 1);
	assert_string_equal(picked(tasks, "db-1.shop", false), "");
	members_add_numbers(tasks, listed);
	assert_string_equal(picked(tasks, "db-1.shop", false), DB_TASK(2, 1));
	assert_string_equal(picked(tasks, "db-0.shop", false), DB_TASK(1, 3));
	assert_string_equal(picked(tasks, "db-0.shop", true), DB_TASK(1, 2));
	assert_string_equal(picked(tasks, "db-1.bank", false), "");
	assert_string_equal(member_label(doc_last(tasks)).text, "shop/db-1");
}

static void test_a_label_does_not_outweigh_the_scheduler_or_the_path(void **state)
{
	json_auto_t *tasks = json_array(), *listed = json_pack("[{ss}]", "id", DB_TASK(2, 1));

	pk_ignore(state, "none");
	add_task(tasks, DB_TASK(1, 1), "db.shop", "TASK_FAILED", 2);
	add_label(tasks, "paddock.number", "1");
	add_label(tasks, "paddock.path", "/shop/db");
	add_task(tasks, DB_TASK(2, 1), "db.shop", "TASK_UNREACHABLE", 1);
	add_label(tasks, "paddock.number", "1");
	add_task(tasks, DB_TASK(3, 1), "db.shop", "TASK_RUNNING", 3);
	add_label(tasks, "paddock.number", "1");
	add_label(tasks, "paddock.path", "/bank/db");
	assert_string_equal(picked(tasks, "db-1.shop", true), DB_TASK(2, 1));
	members_add_numbers(tasks, listed);
	assert_string_equal(picked(tasks, "db-1.shop", true), DB_TASK(1, 1));
}

static void test_a_firewall_must_open_the_fixed_ports_of_a_whole_group(void **state)
{
	json_auto_t *group = json_pack("{s[{s[{si} {si}]}] s[{s[{s[{ss ss}]}]}]}", "apps",
				       "portDefinitions", "port", 80, "fixedPort", 9092, "groups",
				       "apps", "portDefinitions", "fixedPort", "7001", "protocol",
				       "udp,tcp");
	json_auto_t *want = json_pack("{sb sb sb}", "9092/tcp", true, "7001/tcp", true, "7001/udp",
				      true);
	json_auto_t *ports = json_object();

	pk_ignore(state, "none");
	firewall_add_fixed_ports(NULL, ports);
	firewall_add_fixed_ports(group, ports);
	assert_true(json_equal(ports, want));
}

/* An agent with 4 cpus and `more` (taken), and a task of dev/ci that wants 3. */
static void check_wait(json_t *more, bool possible, const char *line)
{
	json_t *agents = JSON(
		[ { "hostname" : "a", "active" : true, "resources" : { "cpus" : 4 } } ]);
	json_t *wanted = JSON({ "cpus" : 3 });
	struct pk_strs lines = PK_STRS_INIT;

	json_object_update_new(doc_last(agents), more);
	assert_int_equal(wait_explain(wanted, "dev/ci", agents, NULL, &lines), possible);
	assert_int_equal(lines.count, 1);
	assert_non_null(strstr(lines.items[0], line));
	pk_strs_release(&lines);
	json_decref(agents);
	json_decref(wanted);
}

static void test_a_wait_names_what_the_agent_lacks(void **state)
{
	pk_ignore(state, "none");
	check_wait(JSON({ "resources" : { "cpus" : 2 } }), false,
		   "a has 2 cpus in all, the task asks for 3");
	check_wait(JSON({ "used_resources" : { "cpus" : 3.9 } }), true, "0.1 cpus free");
	check_wait(JSON({ "offered_resources" : { "cpus" : 4 } }), true,
		   "0 cpus not held in offers");
	check_wait(JSON({ "reserved_resources" : { "de" : { "cpus" : 2 } } }), true,
		   "2 cpus not reserved");
	check_wait(JSON({ "reserved_resources" : { "dev" : { "cpus" : 2 } } }), true, "has room");
	check_wait(JSON({ "drain_info" : { "state" : "DRAINED" } }), true, "a is drained");
}

static void test_amounts_are_read_as_people_type_them(void **state)
{
	static const char *const wrong[] = { "cpus",   "cpus=",    "cpus=1G",  "cpus=nan", "mem=-1",
					     "mem=1X", "mem=1e99", "cpus=0,5", "cpu=1",    "=1" };
	json_t *scalars = json_object();
	struct pk_buf text = PK_BUF_INIT;

	pk_ignore(state, "none");
	assert_int_equal(
		scalars_parse(scalars, "cpus:.5; mem=1.5 GiB,disk=512m,gpus=1,gpus=none", NULL), 0);
	scalars_format(scalars, &text);
	assert_string_equal(pk_buf_str(&text), "cpus=0.5,mem=1.5GiB,disk=512MiB");
	for (size_t i = 0; i < PK_COUNT(wrong); i++)
		assert_int_equal(scalars_parse(scalars, wrong[i], NULL), PK_EINVAL);
	pk_buf_release(&text);
	json_decref(scalars);
}

static void test_a_table_aligns_letters_and_defuses_escapes(void **state)
{
	struct table t = table_new("id name");
	struct pk_buf out = PK_BUF_INIT;

	pk_ignore(state, "none");
	table_text(&t, "größe");
	table_text(&t, "a\n\033[2J");
	table_text(&t, "");
	table_cell(&t, "%d", 7);
	table_render(&t, &out);
	assert_string_equal(pk_buf_str(&out), "id     name\ngröße  a  [2J\n-      7\n");
	pk_buf_release(&out);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_word_means_one_task),
		cmocka_unit_test(test_a_member_has_three_names),
		cmocka_unit_test(test_the_scheduler_numbers_tasks_without_a_label),
		cmocka_unit_test(test_a_label_does_not_outweigh_the_scheduler_or_the_path),
		cmocka_unit_test(test_a_firewall_must_open_the_fixed_ports_of_a_whole_group),
		cmocka_unit_test(test_a_wait_names_what_the_agent_lacks),
		cmocka_unit_test(test_amounts_are_read_as_people_type_them),
		cmocka_unit_test(test_a_table_aligns_letters_and_defuses_escapes),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
