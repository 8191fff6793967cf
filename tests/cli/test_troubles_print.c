#include "tests/lib/test.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "cli/status/troubles_io.h"

/* Returns what the list prints on standard output. The text is valid until the next call. */
static const char *printed(const char *list_text)
{
	static char text[1024];
	json_auto_t *list = json_loads(list_text, 0, NULL);
	FILE *file = tmpfile();
	int saved = dup(STDOUT_FILENO);

	assert_non_null(list);
	assert_non_null(file);
	fflush(stdout);
	dup2(fileno(file), STDOUT_FILENO);
	troubles_print(&(struct cli){ 0 }, list);
	fflush(stdout);
	dup2(saved, STDOUT_FILENO);
	close(saved);
	rewind(file);
	text[fread(text, 1, sizeof(text) - 1, file)] = '\0';
	fclose(file);
	return text;
}

static void test_no_count_is_given_when_nothing_has_answered(void **state)
{
	(void)state;
	assert_string_equal(
		printed("{\"count\": 0, \"pending\": [\"master\"]}"),
		"the list may lack troubles of the master, which did not answer in time\n");
}

static void test_known_troubles_are_counted(void **state)
{
	const char *text = printed("{\"count\": 2, \"pending\": [\"master\"],"
				   " \"troubles\": [{\"kind\": \"app\", \"name\": \"/shop\"}]}");

	(void)state;
	assert_non_null(strstr(text, "2 things need a look"));
	assert_non_null(strstr(text, "/shop"));
	assert_non_null(strstr(text, "and 1 more"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_no_count_is_given_when_nothing_has_answered),
		cmocka_unit_test(test_known_troubles_are_counted),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
