/* gateway/rules.h and gateway/service_names.h: what passes the gateway, and where it goes. */
#include "tests/lib/test.h"

#include "api/value.h"
#include "base/mem.h"
#include "gateway/rules.h"
#include "gateway/service_names.h"

static void assert_field(enum audience to, const char *name, const char *value, const char *want)
{
	struct pk_buf head = PK_BUF_INIT;

	rules_add_request_field(to, name, value, &head);
	assert_string_equal(pk_buf_str(&head), want);
	pk_buf_release(&head);
}

static void logins_and_claims_stay_behind_in_any_spelling(void **state)
{
	static const char *const names[] = { "AUTHORIZATION", "X_Forwarded_For", "x-paddock-caller",
					     "Proxy", "Transfer_Encoding" };

	pk_ignore(state, "no fixture");
	for (size_t i = 0; i < PK_COUNT(names); i++)
		assert_field(AUDIENCE_TASK, names[i], "1", "");
	assert_field(AUDIENCE_TASK, "Test", "1", "Test: 1\r\n");
	assert_field(AUDIENCE_TASK, "cookie", "a=1;dcos-acs-auth-cookie=t; b",
		     "Cookie: a=1; b\r\n");
	assert_field(AUDIENCE_WORKER, "Cookie", "a=1", "");
}

static void a_task_cannot_change_the_login_or_the_origin(void **state)
{
	pk_ignore(state, "no fixture");
	assert_true(rules_answer_field_passes(AUDIENCE_TASK, "Set-Cookie", "a=1"));
	assert_false(rules_answer_field_passes(AUDIENCE_TASK, "Set-Cookie", "=DCOS-acs-x=1"));
	assert_false(rules_answer_field_passes(AUDIENCE_TASK, "WWW-Authenticate", "Basic"));
	assert_false(rules_answer_field_passes(AUDIENCE_WORKER, "Clear-Site-Data", "*"));
}

static void a_prefix_ends_with_its_segment(void **state)
{
	pk_ignore(state, "no fixture");
	assert_string_equal(rules_target_rest("//%6desos/a%2Fb?c", "/mesos"), "/a%2Fb?c");
	assert_string_equal(rules_target_rest("https://host/mesos?c", "/mesos"), "?c");
	assert_null(rules_target_rest("/mesosx", "/mesos"));
	assert_null(rules_target_rest("/mesos%2Fstate", "/mesos"));
	assert_null(rules_target_rest("/mes", "/mesos"));
}

static void redirects_stay_below_the_prefix_unless_they_lead_elsewhere(void **state)
{
	static const struct mapping m = { "h1", 4040, "/ui", "https://gate:9443", "/service/x" };
	static const char *const cases[][2] = {
		{ "/ui/jobs?a", "/service/x/jobs?a" },
		{ "/service/x/jobs", "/service/x/jobs" },
		{ "http://h1:4040/ui", "https://gate:9443/service/x/" },
		{ "//gate:9443/ui/a", "https://gate:9443/service/x/a" },
		{ "http://h1:4041/ui", "http://h1:4041/ui" },
		{ "jobs", "jobs" },
	};

	pk_ignore(state, "no fixture");
	for (size_t i = 0; i < PK_COUNT(cases); i++) {
		struct pk_buf out = PK_BUF_INIT;

		rules_add_location(&m, cases[i][0], &out);
		assert_string_equal(pk_buf_str(&out), cases[i][1]);
		pk_buf_release(&out);
	}
}

static json_t *task(const char *host, bool alive)
{
	return json_pack("{ss ss s[ii] s[{sb}]}", "state", "TASK_RUNNING", "host", host, "ports",
			 31000, 31001, "healthCheckResults", "alive", alive);
}

static json_t *app(const char *id, const char *name)
{
	return json_pack("{ss s{ss ss} s[{}] s[ooo]}", "id", id, "labels", "DCOS_SERVICE_NAME",
			 name, "DCOS_SERVICE_PORT_INDEX", "1", "healthChecks", "tasks",
			 task("h1", false), task("h2", true), task("h3\r\nA: b", true));
}

static void a_name_leads_to_healthy_tasks_of_its_rightful_app(void **state)
{
	json_auto_t *answer = json_pack("{s[oooooo]}", "apps", app("/a/x", "web"),
					app("/web", "web"), app("/a/y", "db"), app("/b/y", "db"),
					app("/b/z", "web/admin"), app("/web/api", "/web/api"));
	json_auto_t *names = service_names_of_apps(answer);
	json_auto_t *want = json_pack("[{ss si}]", "host", "h2", "port", 31001);
	size_t bytes;

	pk_ignore(state, "no fixture");
	const json_t *web = service_names_find(names, "web/admin/page", &bytes);
	assert_string_equal(value_str(web, "path"), "/web");
	assert_true(json_equal(value_at(web, "servers"), want));
	assert_string_equal(value_str(service_names_find(names, "web/api/v1", &bytes), "path"),
			    "/web/api");
	assert_int_equal(bytes, strlen("web/api"));
	assert_int_equal(value_count(service_names_find(names, "db", &bytes), "servers"), 0);
	assert_null(service_names_find(names, "webs", &bytes));
}

static void an_unready_task_serves_only_while_none_is_ready(void **state)
{
	json_t *web = app("/web", "web"), *first = task("h1", true);
	json_auto_t *answer = json_pack("{s[o]}", "apps", web);

	pk_ignore(state, "no fixture");
	json_object_set_new(first, "id", json_string("first"));
	json_object_update_new(web, json_pack("{s[oo] s[{ss sb}]}", "tasks", first,
					      task("h2", true), "readinessCheckResults", "taskId",
					      "first", "ready", false));
	json_auto_t *beside = service_names_of_apps(answer);
	assert_int_equal(value_count(beside, "web.servers"), 1);
	assert_string_equal(value_str(json_array_get(value_at(beside, "web.servers"), 0), "host"),
			    "h2");
	json_array_remove(value_at(web, "tasks"), 1);
	json_auto_t *alone = service_names_of_apps(answer);
	assert_string_equal(value_str(json_array_get(value_at(alone, "web.servers"), 0), "host"),
			    "h1");
}

static void an_app_may_have_the_name_of_its_group(void **state)
{
	json_auto_t *answer = json_pack(
		"{s[ooo]}", "apps", app("/shop/flink/jobmanager", "shop/flink"),
		app("/shop/flinkier/web", "shop/flink"), app("/bank/shop/flink/web", "shop/flink"));
	json_auto_t *names = service_names_of_apps(answer);
	size_t bytes;

	pk_ignore(state, "no fixture");
	const json_t *flink = service_names_find(names, "shop/flink/overview", &bytes);
	assert_string_equal(value_str(flink, "path"), "/shop/flink/jobmanager");
	assert_int_equal(value_count(flink, "servers"), 1);
}

static void a_task_on_the_overlay_needs_no_host_port(void **state)
{
	json_auto_t *answer = json_pack(
		"{s[{ss s{ss ss} s[{ss ss}] s{s[{si}]} s[{ss ss s[] s[{ss}]}]}]}", "apps", "id",
		"/web", "labels", "DCOS_SERVICE_NAME", "web", "DCOS_SERVICE_PORT_INDEX", "0",
		"networks", "mode", "container", "name", "dcos", "container", "portMappings",
		"containerPort", 8080, "tasks", "state", "TASK_RUNNING", "host", "h1", "ports",
		"ipAddresses", "ipAddress", "9.0.1.2");
	json_auto_t *names = service_names_of_apps(answer);
	json_auto_t *want = json_pack("[{ss si}]", "host", "9.0.1.2", "port", 8080);

	pk_ignore(state, "no fixture");
	assert_true(json_equal(value_at(names, "web.servers"), want));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(logins_and_claims_stay_behind_in_any_spelling),
		cmocka_unit_test(a_task_cannot_change_the_login_or_the_origin),
		cmocka_unit_test(a_prefix_ends_with_its_segment),
		cmocka_unit_test(redirects_stay_below_the_prefix_unless_they_lead_elsewhere),
		cmocka_unit_test(a_name_leads_to_healthy_tasks_of_its_rightful_app),
		cmocka_unit_test(an_unready_task_serves_only_while_none_is_ready),
		cmocka_unit_test(an_app_may_have_the_name_of_its_group),
		cmocka_unit_test(a_task_on_the_overlay_needs_no_host_port),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
