#include "tests/lib/test.h"

#include <stdlib.h>

#include "fetcher/uri.h"

static void test_sources_and_targets(void **state)
{
	static const struct {
		const char *value, *output_file, *source, *target; /* target NULL: refused */
		enum packing packing;
	} cases[] = {
		{ " HTTPS://h/a.tgz?p=x/y#z\r\n", NULL, "HTTPS://h/a.tgz?p=x/y#z", "a.tgz",
		  PACKING_ARCHIVE },
		{ "file://localhost/a?.gz", NULL, "/a?.gz", "a?.gz", PACKING_GZIP },
		{ "file:///a.jar", "", "/a.jar", "a.jar", PACKING_NONE },
		{ "lib/a", "d/..b.zip", "/home/lib/a", "d/..b.zip", PACKING_ARCHIVE },
		{ "s3://b/d/a#1?.tgz", NULL, "s3://b/d/a#1?.tgz", "a#1?.tgz", PACKING_ARCHIVE },
		{ "hdfs:///d/a", NULL, "hdfs:///d/a", "a", PACKING_NONE },
		{ .value = "" },
		{ .value = "http://host/" },
		{ .value = "http://host/.." },
		{ .value = "file://a/b" },
		{ .value = "hdfs://host/*.jar" },
		{ .value = "gs://bucket/a" },
		{ .value = "/a", .output_file = "/b" },
		{ .value = "/a", .output_file = "b/../../c" },
	};
	Mesos__CommandInfo__URI uri = MESOS__COMMAND_INFO__URI__INIT;
	struct uri_plan plan;

	(void)state;
	for (size_t i = 0; i < PK_COUNT(cases); i++) {
		uri.value = cases[i].value;
		uri.output_file = cases[i].output_file;
		assert_int_equal(uri_plan_init(&plan, &uri, "/home", NULL),
				 cases[i].target != NULL ? 0 : PK_EINVAL);
		if (cases[i].target != NULL) {
			assert_string_equal(plan.source, cases[i].source);
			assert_string_equal(plan.target, cases[i].target);
			assert_int_equal(plan.packing, cases[i].packing);
		}
		uri_plan_release(&plan);
	}
}

static void test_messages_show_no_secret(void **state)
{
	char *shown = uri_shown("https://me:p@ss@host/a@b?signature=1");

	(void)state;
	assert_string_equal(shown, "https://host/a@b");
	free(shown);
	shown = uri_shown("s3n://id:se/cret@bucket/key");
	assert_string_equal(shown, "s3n://bucket/key");
	free(shown);
}

static void test_s3_urls(void **state)
{
	static const struct {
		const char *uri, *variable, *url; /* url NULL: refused */
	} cases[] = {
		{ "s3://b/a b+c/../d", NULL,
		  "https://b.s3.us-east-1.amazonaws.com/a%20b%2Bc/../d" },
		{ "s3a://b.c/k", "AWS_REGION=eu-west-1",
		  "https://s3.eu-west-1.amazonaws.com/b.c/k" },
		{ "s3://b/k", "AWS_DEFAULT_REGION=cn-north-1",
		  "https://b.s3.cn-north-1.amazonaws.com.cn/k" },
		{ "s3://b/k", "AWS_ENDPOINT_URL=http://h:9000/\n", "http://h:9000/b/k" },
		{ "s3://b/k", "AWS_ENDPOINT_URL=h:9000", NULL },
		{ "s3://b/k", "AWS_ENDPOINT_URL=http://", NULL },
		{ "s3://b/k", "AWS_REGION=evil/", NULL },
		{ "s3://b", NULL, NULL },
		{ "s3://b/folder/", NULL, NULL },
		{ "s3://id:secret@b/k", NULL, NULL },
	};
	struct s3_request r;

	(void)state;
	for (size_t i = 0; i < PK_COUNT(cases); i++) {
		char *agent[] = { (char *)"AWS_ACCESS_KEY_ID=id",
				  (char *)"AWS_SECRET_ACCESS_KEY=key", (char *)cases[i].variable,
				  NULL };

		assert_int_equal(s3_request_init(&r, cases[i].uri, NULL, agent, NULL),
				 cases[i].url != NULL ? 0 : PK_EINVAL);
		if (cases[i].url != NULL)
			assert_string_equal(r.url, cases[i].url);
		assert_null(r.key_id); /* the agent's keys are never used */
		s3_request_release(&r);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_sources_and_targets),
		cmocka_unit_test(test_messages_show_no_secret),
		cmocka_unit_test(test_s3_urls),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
