/* base/file.*: directories and mapped files. */
#include "tests/lib/test.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"

static void test_a_directory_is_made_with_those_above_it(void **state)
{
	static const char *const paths[] = { "a/b/c", "a/b/c", "d//e/", "f" };
	static const char *const there[] = { "a/b/c", "d/e", "f" };
	char dir[] = "/tmp/pk-file-XXXXXX", path[100];
	struct pk_err err = PK_ERR_INIT;
	struct stat st;

	(void)state;
	assert_non_null(mkdtemp(dir));
	for (size_t i = 0; i < PK_COUNT(paths); i++) {
		snprintf(path, sizeof(path), "%s/%s", dir, paths[i]);
		if (pk_dir_make(path, 0750, &err) != 0)
			fail_msg("%s", err.text);
	}
	for (size_t i = 0; i < PK_COUNT(there); i++) {
		snprintf(path, sizeof(path), "%s/%s", dir, there[i]);
		assert_int_equal(stat(path, &st), 0);
		assert_int_equal(st.st_mode & 0777, 0750);
	}
	snprintf(path, sizeof(path), "%s/file", dir);
	FILE *f = fopen(path, "w");
	assert_non_null(f);
	assert_int_equal(fclose(f), 0);
	assert_int_equal(pk_dir_make(path, 0750, &err), PK_EINVAL);
	assert_non_null(strstr(err.text, "is not a directory"));
	snprintf(path, sizeof(path), "%s/file/below", dir);
	assert_int_equal(pk_dir_make(path, 0750, &err), PK_EINVAL);
	snprintf(path, sizeof(path), "rm -rf '%s'", dir);
	assert_int_equal(system(path), 0);
}

static void test_a_relative_directory_is_made_here(void **state)
{
	char dir[] = "/tmp/pk-file-XXXXXX", here[400], path[100];
	struct pk_err err = PK_ERR_INIT;

	(void)state;
	assert_non_null(mkdtemp(dir));
	assert_non_null(getcwd(here, sizeof(here)));
	assert_int_equal(chdir(dir), 0);
	assert_int_equal(pk_dir_make("x/y", 0700, &err), 0);
	assert_int_equal(access("x/y", F_OK), 0);
	assert_int_equal(chdir(here), 0);
	snprintf(path, sizeof(path), "rm -rf '%s'", dir);
	assert_int_equal(system(path), 0);
}

static void test_a_mapped_file_outlasts_its_replacement(void **state)
{
	char path[] = "/tmp/pk-file-XXXXXX";
	struct pk_err err = PK_ERR_INIT;
	struct pk_bytes old, refused;

	(void)state;
	assert_int_equal(close(mkstemp(path)), 0);
	assert_int_equal(pk_file_map(path, 3, &old, &err), 0);
	assert_int_equal(old.len, 0);
	pk_file_unmap(old);
	assert_int_equal(pk_file_replace(path, pk_bytes_str("old"), 0600, false, &err), 0);
	assert_int_equal(pk_file_map(path, 3, &old, &err), 0);
	assert_int_equal(pk_file_replace(path, pk_bytes_str("longer"), 0600, false, &err), 0);
	assert_int_equal(pk_file_map(path, 3, &refused, &err), PK_ELIMIT);
	assert_int_equal(unlink(path), 0);
	assert_int_equal(pk_file_map(path, 3, &refused, &err), PK_ENOENT);
	assert_int_equal(pk_file_map("/tmp", 3, &refused, &err), PK_EINVAL);
	assert_int_equal(old.len, 3);
	assert_memory_equal(old.data, "old", 3);
	pk_file_unmap(old);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_directory_is_made_with_those_above_it),
		cmocka_unit_test(test_a_relative_directory_is_made_here),
		cmocka_unit_test(test_a_mapped_file_outlasts_its_replacement),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
