#include "tests/lib/test.h"

#include "api/value.h"
#include "cli/apps/template_view.h"

/* Parses JSON that is written with single quotes. */
static json_t *parse(const char *text)
{
	char *copy = strdup(text);

	for (char *quote = copy; (quote = strchr(quote, '\'')) != NULL;)
		*quote = '"';
	json_t *value = value_parse(pk_bytes_str(copy), NULL);

	free(copy);
	assert_non_null(value);
	return value;
}

static void expect(const char *app_text, const char *want_text)
{
	json_auto_t *app = parse(app_text), *want = parse(want_text), *tasks = template_tasks(app);

	assert_true(json_equal(tasks, want));
}

#define TASK(id, state, alive)                                                                     \
	"{'id':'" id "','host':'h','ports':[1],'state':'TASK_" state                               \
	"','healthCheckResults':[" alive "]}"
#define ALIVE "{'alive':true}"

static void test_only_tasks_that_pass_their_checks_are_listed(void **state)
{
	(void)state;
	expect("{'portDefinitions':[{}],'healthChecks':[{}],'readinessCheckResults':[{'taskId':'e',"
	       "'ready':false}],'tasks':[" TASK("f", "RUNNING", ALIVE) "," TASK(
		       "b", "KILLING",
		       ALIVE) "," TASK("c", "RUNNING",
				       "") "," TASK("d", "RUNNING",
						    "{'alive':false}") "," TASK("e", "RUNNING",
										ALIVE) "," TASK("a",
												"RU"
												"NN"
												"IN"
												"G",
												ALIVE) "]}",
	       "[{'id':'a','host':'h','port':1,'address':'h:1'},{'id':'f','host':'h','port':1,'"
	       "address':'h:1'}]");
}

static void test_a_port_that_the_host_does_not_map_has_the_containers_address(void **state)
{
	(void)state;
	expect("{'container':{'portMappings':[{'name':'web','containerPort':80},{'name':'admin','"
	       "containerPort':81,'hostPort':0}]},"
	       "'tasks':[{'id':'a','state':'TASK_RUNNING','host':'fd00::1','ports':[31000],'"
	       "ipAddresses':[{'ipAddress':'10.208.0.2'}]},"
	       "{'id':'older','state':'TASK_RUNNING','host':'h','ipAddresses':[{'ipAddress':'10."
	       "208.0.3'}]}]}",
	       "[{'id':'a','host':'10.208.0.2','port':80,'address':'10.208.0.2:80',"
	       "'addresses':{'web':'10.208.0.2:80','admin':'[fd00::1]:31000'}}]");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_only_tasks_that_pass_their_checks_are_listed),
		cmocka_unit_test(test_a_port_that_the_host_does_not_map_has_the_containers_address),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
