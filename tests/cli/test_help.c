#include "tests/lib/test.h"

#include "cli/cmd_line.h"
#include "cli/help.h"
#include "cli/zk/words.h"

/* Returns the name of the command that the line means, once its options have been read; else the text shown. */
static const char *read_line(const char *text, struct pk_buf *out)
{
	struct pk_strs words = PK_STRS_INIT;
	struct pk_err err = PK_ERR_INIT;
	struct cli_line line = { 0 };
	struct cli_reading reading;

	pk_buf_clear(out);
	assert_int_equal(words_split(text, &words, NULL), 0);
	if (cli_line_read(&line, (int)words.count, words.items, out) == CLI_LINE_RUN) {
		pk_buf_add_str(out, line.command->name);
		if (line.command->own == NULL) {
			if (cli_read(&reading, line.command, line.argc, line.argv, NULL, &err) !=
			    PK_CMD_RUN)
				pk_buf_printf(out, ": %s", err.text);
			cli_read_release(&reading);
		}
	}
	cli_line_release(&line);
	pk_strs_release(&words);
	return pk_buf_str(out);
}

static void test_every_command_has_an_example_that_it_accepts(void **state)
{
	struct pk_buf text = PK_BUF_INIT;

	(void)state;
	for (size_t i = 0; i < cli_command_count; i++) {
		pk_buf_clear(&text);
		help_examples(&cli_commands[i], &text);
		struct pk_strs lines = pk_strs_split(pk_buf_str(&text), "\n");

		if (lines.count < 2)
			fail_msg("cli/examples.tbl has no row for %s", cli_commands[i].name);
		for (size_t k = 1; k < lines.count; k++) {
			lines.items[k][strcspn(lines.items[k], "<>")] = '\0';
			assert_string_equal(read_line(lines.items[k], &text), cli_commands[i].name);
		}
		pk_strs_release(&lines);
	}
	pk_buf_release(&text);
}

static void test_the_first_screen_names_every_command_in_24_lines(void **state)
{
	struct pk_buf text = PK_BUF_INIT;
	struct pk_strs words = pk_strs_split(read_line("paddock --help", &text), " ,\n");
	size_t lines = 0;

	(void)state;
	for (const char *at = pk_buf_str(&text); *at != '\0'; at = strchr(at, '\n') + 1, lines++)
		assert_true(strcspn(at, "\n") <= PK_HELP_COLUMNS);
	assert_true(lines < 24);
	for (size_t i = 0; i < cli_command_count; i++)
		assert_true(strchr(cli_commands[i].name, ' ') != NULL ||
			    pk_strs_has(&words, cli_commands[i].name));
	for (size_t i = 0; i < cli_group_count; i++)
		assert_true(pk_strs_has(&words, cli_groups[i].name));
	pk_strs_release(&words);
	pk_buf_release(&text);
}

static void test_the_usual_verbs_work_and_hints_fit_their_group(void **state)
{
	static const char *const cases[][2] = {
		{ "paddock app ls", "app list" },
		{ "paddock app delete web", "app rm" },
		{ "paddock app status web", "app show" },
		{ "paddock node ls", "node status" },
		{ "paddock package rm nginx", "package uninstall" },
		{ "paddock cluster rm m3", "cluster remove" },
		{ "paddock zk delete /a", "zk delete" },
		{ "paddock app stop web",
		  "paddock app: unknown command stop: here it is paddock app scale APP 0\n" },
		{ "paddock volume stop",
		  "paddock volume: unknown command stop: see paddock help volume\n" },
		{ "paddock app deploy --min-uptime 30 a",
		  "app deploy: --min-uptime needs a unit, as in 30s or 5m" },
	};
	struct pk_buf text = PK_BUF_INIT;

	(void)state;
	for (size_t i = 0; i < PK_COUNT(cases); i++)
		assert_string_equal(read_line(cases[i][0], &text), cases[i][1]);
	pk_buf_release(&text);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_every_command_has_an_example_that_it_accepts),
		cmocka_unit_test(test_the_first_screen_names_every_command_in_24_lines),
		cmocka_unit_test(test_the_usual_verbs_work_and_hints_fit_their_group),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
