#include "tests/lib/test.h"

#include "cli/zk/words.h"

static void check(const char *line, const char *const *want)
{
	struct pk_strs words = PK_STRS_INIT;
	size_t i = 0;

	assert_int_equal(words_split(line, &words, NULL), 0);
	for (; want[i] != NULL; i++) {
		assert_true(i < words.count);
		assert_string_equal(words.items[i], want[i]);
	}
	assert_int_equal(words.count, i);
	pk_strs_release(&words);
}
#define CHECK(line, ...) check(line, (const char *const[]){ __VA_ARGS__, NULL })

static void test_blanks_part_words_and_quotes_hold_them(void **state)
{
	(void)state;
	CHECK("ls /", "ls", "/");
	CHECK("  set\t/a 'two words' \r\n", "set", "/a", "two words");
	CHECK("set /a \"it's\" 'say \"x\"'", "set", "/a", "it's", "say \"x\"");
	CHECK("set /a ''", "set", "/a", "");
	CHECK("a'b c'd", "ab cd");
	CHECK("a\\ b \"c\\\"d\" 'e\\f'", "a b", "c\"d", "e\\f");
}

static void test_a_comment_begins_where_a_word_would(void **state)
{
	(void)state;
	CHECK("ls / # all", "ls", "/");
	CHECK("ls /a#b", "ls", "/a#b");
	check("# nothing", (const char *const[]){ NULL });
	check("", (const char *const[]){ NULL });
}

static void test_an_open_quote_is_refused(void **state)
{
	struct pk_strs words = PK_STRS_INIT;
	struct pk_err err = PK_ERR_INIT;

	(void)state;
	assert_int_equal(words_split("set /a 'x", &words, &err), PK_EINVAL);
	assert_string_equal(err.text, "a quote is not closed");
	pk_strs_release(&words);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_blanks_part_words_and_quotes_hold_them),
		cmocka_unit_test(test_a_comment_begins_where_a_word_would),
		cmocka_unit_test(test_an_open_quote_is_refused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
