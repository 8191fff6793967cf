#include "tests/lib/test.h"

#include <stdlib.h>

#include "cli/local/zoo_cfg.h"

static bool to_new(void *owner, const char *key, const char *old, struct pk_buf *value)
{
	if (strcmp(key, owner) != 0 || strncmp(old, "/old/", 5) != 0)
		return false;
	pk_buf_add_str(value, old + 5);
	return true;
}

static void check_edit(const char *key, const char *text, int changed, const char *want)
{
	struct pk_buf out = PK_BUF_INIT;
	struct pk_err err = PK_ERR_INIT;

	assert_int_equal(
		zoo_cfg_edit(pk_bytes_str(text), to_new, (void *)(uintptr_t)key, &out, &err),
		changed);
	assert_string_equal(pk_buf_str(&out), want);
	pk_buf_release(&out);
}

static void test_only_what_is_meant_changes(void **state)
{
	(void)state;
	check_edit("dataDir", "# mine \\\r\n\ndataDir = /old/a\r\n  b:2\nlast", 1,
		   "# mine \\\r\n\ndataDir=a\n  b:2\nlast");
	check_edit("dataDir", "#dataDir=/old/a\ndataDirs=/old/a\n", 0,
		   "#dataDir=/old/a\ndataDirs=/old/a\n");
	check_edit("dataDir", "", 0, "");
}

static void test_a_line_that_goes_on_is_one(void **state)
{
	(void)state;
	check_edit("dataDir", "x=1\\\n  dataDir=/old/a\ndataDir=/old\\\n   /b\\\\c\ny=\\\\\nz=", 1,
		   "x=1\\\n  dataDir=/old/a\ndataDir=b\\\\c\ny=\\\\\nz=");
}

static void test_the_last_one_counts(void **state)
{
	(void)state;
	char *value = zoo_cfg_get(pk_bytes_str("a=1\nb=2\na:3\n"), "a");

	assert_string_equal(value, "3");
	free(value);
	assert_null(zoo_cfg_get(pk_bytes_str("a=1\n"), "b"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_only_what_is_meant_changes),
		cmocka_unit_test(test_a_line_that_goes_on_is_one),
		cmocka_unit_test(test_the_last_one_counts),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
