/* survey/targets.h: which daemons and tasks Prometheus is told about, and by which way. */
#include "tests/lib/test.h"

#include "api/value.h"
#include "base/mem.h"
#include "survey/targets.h"

#define DAEMON(kind, host, role, state, ports)                                                     \
	"{'kind':'" kind "','node':'n-" host "','host':'" host "','role':'" role                   \
	"','state':'" state "','ports':[" ports "]}"
#define LEADER        DAEMON("master", "h1", "leader", "ok", "{'port':5050}")
#define STANDBY       DAEMON("master", "h2", "standby", "ok", "{'port':5050}")
#define GATEWAY(host) DAEMON("gateway", host, "", "ok", "{'port':9443}")
#define STORE(host)   DAEMON("store", host, "", "ok", "{'port':2181},{'name':'metrics','port':7000}")

static json_t *parsed(const char *text) /* takes apostrophes for quotes; returns owned */
{
	char *copy = pk_strdup(text);

	for (char *at = copy; (at = strchr(at, '\'')) != NULL;)
		*at = '"';
	json_t *value = value_parse(pk_bytes_str(copy), NULL);
	free(copy);
	assert_non_null(value);
	return value;
}

static void remember(json_t *table, const char *daemons, int64_t now_ms)
{
	json_auto_t *daemon_list = json_pack("{so}", "daemons", parsed(daemons));

	targets_remember(table, daemon_list, now_ms);
}

static void assert_url(json_t *table, const char *instance, const char *want)
{
	const struct targets_view view = { "asked:443", true, true, false, false };
	json_auto_t *groups = targets_document(&table, 1, &view), *url = NULL;
	const json_t *group;
	size_t i;

	json_array_foreach (groups, i, group)
		if (url == NULL && value_is(group, "labels.instance", instance))
			url = json_sprintf(
				"%s://%s%s", value_str(group, "labels.__scheme__"),
				json_string_value(json_array_get(value_at(group, "targets"), 0)),
				value_str(group, "labels.__metrics_path__"));
	assert_string_equal(url != NULL ? json_string_value(url) : "", want);
}

static void a_missing_daemon_lingers_and_waits_for_a_leader(void **state)
{
	json_auto_t *table = json_object();

	(void)state;
	remember(table, "[" LEADER "," STANDBY "]", 1);
	remember(table, "[" LEADER "]", TARGETS_LINGER_MS);
	assert_url(table, "h2:5050", "http://h2:5050/metrics");
	remember(table, "[]", 10 * TARGETS_LINGER_MS);
	assert_int_equal(json_object_size(table), 2);
	remember(table, "[" LEADER "]", 11 * TARGETS_LINGER_MS);
	assert_url(table, "h2:5050", "");
}

static void a_dead_leader_loses_its_label(void **state)
{
	json_auto_t *table = json_object();

	(void)state;
	remember(table, "[" LEADER "," STANDBY "]", 1);
	remember(table, "[" DAEMON("master", "h2", "leader", "ok", "{'port':5050}") "]", 2);
	assert_true(value_is(json_object_get(table, "master/h1:5050"), "labels.leader", "false"));
	assert_true(value_is(json_object_get(table, "master/h2:5050"), "labels.leader", "true"));
}

static void a_daemon_under_a_new_name_is_listed_once(void **state)
{
	json_auto_t *table = json_object();

	(void)state;
	remember(table, "[" LEADER "]", 1);
	remember(table, "[{'kind':'master','node':'n-h1','host':'::1','ports':[{'port':5050}]}]",
		 2);
	assert_int_equal(json_object_size(table), 1);
	assert_url(table, "[::1]:5050", "http://[::1]:5050/metrics");
}

static void a_store_is_relayed_by_the_gateway_beside_it(void **state)
{
	json_auto_t *table = json_object();

	(void)state;
	remember(table, "[" STORE("h2") "," GATEWAY("h1") "," GATEWAY("h2") "]", 1);
	assert_url(table, "h2:2181", "https://h2:9443/paddock/v1/targets/store/h2:2181/metrics");
	remember(table,
		 "[" DAEMON("store", "h2", "", "silent", "{'port':2181}") "," GATEWAY("h1") "]", 2);
	assert_url(table, "h2:2181", "https://asked:443/paddock/v1/targets/store/h2:2181/metrics");
	assert_int_equal(value_int(json_object_get(table, "store/h2:2181"), "port"), 7000);
	assert_null(value_text(json_object_get(table, "store/h2:2181"), "problem"));
}

static void a_store_without_a_reachable_port_says_so(void **state)
{
	json_auto_t *table = json_object();

	(void)state;
	remember(table,
		 "[" DAEMON("store", "h1", "", "ok", "{'port':2181}") "," DAEMON(
			 "store", "h2", "", "ok",
			 "{'port':2181},{'name':'metrics','port':7000,'host':'127.0.0.1'}") "]",
		 1);
	assert_non_null(strstr(value_str(json_object_get(table, "store/h1:2181"), "problem"),
			       "metricsProvider.className"));
	assert_non_null(strstr(value_str(json_object_get(table, "store/h2:2181"), "problem"),
			       "metricsProvider.httpHost"));
}

/* Checks the one task of an app with three mapped ports, of which the first has no host port. */
static void assert_task(const char *labels, int64_t port, const char *problem)
{
	char *text = pk_asprintf(
		"{'apps':[{'id':'/a','labels':{%s},'container':{'portMappings':[{'name':'inner'},"
		"{'name':'web','hostPort':0},{'name':'stats','hostPort':0}]},'tasks':["
		"{'id':'t','host':'h','state':'TASK_RUNNING','ports':[31001,31002]},"
		"{'id':'u','host':'h','state':'TASK_STAGING','ports':[31003,31004]}]}]}",
		labels);
	json_auto_t *answer = parsed(text), *table = targets_of_apps(answer);
	const json_t *target = json_object_get(table, "task/t");

	free(text);
	assert_int_equal(json_object_size(table), 1);
	assert_int_equal(value_int(target, "port"), port);
	assert_non_null(strstr(value_text_or(target, "problem", "none"), problem));
}

static void labels_choose_a_host_port_or_name_their_fault(void **state)
{
	(void)state;
	assert_task("'PROMETHEUS_PORT':'stats'", 31002, "none");
	assert_task("'PROMETHEUS_PORT':'1','PROMETHEUS_SCHEME':'HTTPS'", 31001, "none");
	assert_task("'PROMETHEUS_PORT':'inner'", 0, "PROMETHEUS_PORT");
	assert_task("'PROMETHEUS_PORT':'9100'", 0, "PROMETHEUS_PORT");
	assert_task("'PROMETHEUS_PORT':''", 0, "PROMETHEUS_PORT");
	assert_task("'PROMETHEUS_PORT':'web','PROMETHEUS_PATH':'/m?x=1'", 31001, "PROMETHEUS_PATH");
	assert_task("'PROMETHEUS_PORT':'web','PROMETHEUS_PATH':'../../x'", 31001,
		    "PROMETHEUS_PATH");
	assert_task("'PROMETHEUS_PORT':'web','PROMETHEUS_SCHEME':'h2'", 31001, "PROMETHEUS_SCHEME");
}

static void a_task_has_the_node_label_of_its_agent(void **state)
{
	json_auto_t *answer = parsed(
		"{'apps':[{'id':'/a','labels':{'PROMETHEUS_PORT':'0'},'tasks':["
		"{'id':'t','host':'h1','state':'TASK_RUNNING'},"
		"{'id':'u','host':'h2','state':'TASK_RUNNING'}]}]}");
	json_auto_t *daemons = json_object(), *tasks = targets_of_apps(answer);
	json_t *const tables[] = { daemons, tasks };

	(void)state;
	remember(daemons, "[" DAEMON("agent", "h1", "", "ok", "{'port':5051}") "]", 1);
	json_auto_t *groups = targets_document(
		tables, PK_COUNT(tables), &(struct targets_view){ .own_address = "asked:443" });
	assert_string_equal(value_str(json_array_get(groups, 1), "labels.node"), "n-h1");
	assert_string_equal(value_str(json_array_get(groups, 2), "labels.node"), "h2");
}

static void tasks_beyond_the_limit_leave_one_failing_target(void **state)
{
	json_auto_t *answer = parsed(
		"{'apps':[{'id':'/a','labels':{'PROMETHEUS_PORT':'0'},'tasks':[]}]}");
	json_t *all = value_at(json_array_get(value_at(answer, "apps"), 0), "tasks");

	(void)state;
	for (int k = 0; k < TARGETS_TASKS_MAX + 3; k++)
		json_array_append_new(all, json_pack("{so ss ss}", "id",
						     json_sprintf("a.instance-%d", k), "host", "h",
						     "state", "TASK_RUNNING"));
	json_auto_t *tasks = targets_of_apps(answer);
	assert_int_equal(json_object_size(tasks), TARGETS_TASKS_MAX + 1);
	assert_non_null(
		strstr(value_str(json_object_get(tasks, "task/a"), "problem"), "too many tasks"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_missing_daemon_lingers_and_waits_for_a_leader),
		cmocka_unit_test(a_dead_leader_loses_its_label),
		cmocka_unit_test(a_daemon_under_a_new_name_is_listed_once),
		cmocka_unit_test(a_store_is_relayed_by_the_gateway_beside_it),
		cmocka_unit_test(a_store_without_a_reachable_port_says_so),
		cmocka_unit_test(labels_choose_a_host_port_or_name_their_fault),
		cmocka_unit_test(a_task_has_the_node_label_of_its_agent),
		cmocka_unit_test(tasks_beyond_the_limit_leave_one_failing_target),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
