/* Which values the mask hides, and which it must leave readable. */
#include "tests/lib/test.h"

#include <stdio.h>

#include "report/mask.h"

static void expect_variable(const struct mask *m, const char *name, const char *value,
			    const char *shown)
{
	struct pk_buf out = PK_BUF_INIT;

	mask_variable(m, pk_bytes_str(name), pk_bytes_str(value), &out);
	assert_string_equal(pk_buf_str(&out), shown);
	pk_buf_release(&out);
}

/* Both texts have a | after each argument. */
static void expect_arguments(const struct mask *m, const char *line, const char *shown)
{
	struct pk_buf in = PK_BUF_INIT, out = PK_BUF_INIT;

	for (const char *c = line; *c != '\0'; c++)
		pk_buf_add_u8(&in, *c == '|' ? '\0' : (uint8_t)*c);
	mask_arguments(m, pk_buf_bytes(&in), &out);
	for (size_t i = 0; i < out.len; i++)
		out.data[i] = out.data[i] == '\0' ? '|' : out.data[i];
	assert_string_equal(pk_buf_str(&out), shown);
	pk_buf_release(&in);
	pk_buf_release(&out);
}

static void names_suggest_secrets(void **state)
{
	static const char *const secret[] = { "DB_PASSWORD",
					      "PGPASSWORD",
					      "MYSQL_PWD",
					      "apiKey",
					      "AWS_SECRET_ACCESS_KEY",
					      "--db-pass",
					      "GITHUB_TOKEN",
					      "spring.datasource.password",
					      "SENTRY_DSN" };
	static const char *const plain[] = {
		"PATH",   "PWD", "OLDPWD", "KEYBOARD", "AUTHOR", "BYPASS", "POSTGRES_PASSWORD_FILE",
		"MONKEY", ""
	};

	(void)state;
	for (size_t i = 0; i < PK_COUNT(secret); i++)
		expect_variable(NULL, secret[i], "x", MASK_TEXT);
	for (size_t i = 0; i < PK_COUNT(plain); i++)
		expect_variable(NULL, plain[i], "x", "x");
}

static void values_that_look_secret_are_masked_under_any_name(void **state)
{
	static const char *const cases[][2] = {
		{ "postgres://shop:p@ss/word@db:5432/shop",
		  "postgres://shop:********@db:5432/shop" },
		{ "shop:p@ss@tcp(db:3306)/orders", "shop:********@tcp(db:3306)/orders" },
		{ "redis://:word@cache", "redis://:********@cache" },
		{ "http://api/v1?token=abc&page=2", "http://api/v1?token=********&page=2" },
		{ "Server=db;Password=abc;Port=1", "Server=db;Password=********;Port=1" },
		{ "{\"user\":\"u\",\"password\": \"a b\"}",
		  "{\"user\":\"u\",\"password\": \"********\"}" },
		{ "-Xmx1g -Ddb.password=abc -ea", "-Xmx1g -Ddb.password=******** -ea" },
		{ "ghp_0000000000000000", MASK_TEXT },
		{ "aB3dE5fG7hJ9kL1mN2pQ4rS6tU8vW0xYz", MASK_TEXT },
		{ "a PRIVATE KEY-----b", MASK_TEXT },
		{ "http://db:5432/a", "http://db:5432/a" },
		{ "/usr/local/bin:/usr/bin", "/usr/local/bin:/usr/bin" },
		{ "7eb771bce2891898e82e3cec089539564077d262",
		  "7eb771bce2891898e82e3cec089539564077d262" },
		{ "auth:8080", "auth:8080" },
	};

	(void)state;
	for (size_t i = 0; i < PK_COUNT(cases); i++)
		expect_variable(NULL, "OPTIONS", cases[i][0], cases[i][1]);
}

static void arguments_keep_their_form(void **state)
{
	static const char *const cases[][2] = {
		{ "app|--password|a b|--port|80|", "app|--password|********|--port|80|" },
		{ "app|--api-key=a b|--token|--verbose|",
		  "app|--api-key=********|--token|--verbose|" },
		{ "/bin/mysql|-uroot|-pword|", "/bin/mysql|-uroot|-p********|" },
		{ "curl|-u|me:word|-H|Authorization: Bearer abc|",
		  "curl|-u|me:********|-H|Authorization: ********|" },
		{ "sh|-c|app --secret abc --port 80|", "sh|-c|app --secret ******** --port 80|" },
		{ "env|redis-cli|-h|mysql|-a|word|", "env|redis-cli|-h|mysql|-a|********|" },
		{ "docker|run|-u|1000:1000|-p8080||x", "docker|run|-u|1000:1000|-p8080||x|" },
	};

	(void)state;
	for (size_t i = 0; i < PK_COUNT(cases); i++)
		expect_arguments(NULL, cases[i][0], cases[i][1]);
}

static void passwords_of_clients_are_masked_in_a_shell_command(void **state)
{
	static const char *const cases[][2] = {
		{ "/bin/mysql -uroot -pword shop", "/bin/mysql -uroot -p******** shop" },
		{ "mysqldump -p'a; b' shop; cp -pr a b", "mysqldump -p******** shop; cp -pr a b" },
		{ "mariadb -e \"a; b\" \\\n -pword", "mariadb -e \"a; b\" \\\n -p********" },
		{ "mysql -p shop && ls -p", "mysql -p shop && ls -p" },
		{ "redis-cli -a  a\\ b ping && ls -a /", "redis-cli -a  ******** ping && ls -a /" },
		{ "sshpass -p one ssh db 'redis-cli -a two ping'",
		  "sshpass -p ******** ssh db 'redis-cli -a ******** ping'" },
		{ "mkdir -p /a; sshpass -pword true", "mkdir -p /a; sshpass -p******** true" },
		{ "sshpass -p \\", "sshpass -p ********" },
	};
	char line[100], shown[100];

	(void)state;
	for (size_t i = 0; i < PK_COUNT(cases); i++) {
		snprintf(line, sizeof(line), "sh|-c|%s|", cases[i][0]);
		snprintf(shown, sizeof(shown), "sh|-c|%s|", cases[i][1]);
		expect_arguments(NULL, line, shown);
	}
}

static void each_of_many_secrets_is_found_whatever_its_length(void **state)
{
	enum { COUNT = 5000, PADDING_MAX = 150 };
	char text[PADDING_MAX + 30];
	struct mask m = { 0 };

	(void)state;
	for (int n = 0; n < COUNT; n++) {
		snprintf(text, sizeof(text), "TOKEN=<%0*d>", 2 + n % PADDING_MAX, n);
		mask_learn_variable(&m, text);
	}
	for (int n = 0; n < COUNT; n++) {
		snprintf(text, sizeof(text), "a<%0*d>b", 2 + n % PADDING_MAX, n);
		expect_variable(&m, "TEXT", text, "a" MASK_TEXT "b");
	}
	expect_variable(&m, "TEXT", "<0000x> <00", "<0000x> <00");
	mask_release(&m);
}

static void a_known_secret_is_masked_everywhere(void **state)
{
	struct mask m = { 0 };

	(void)state;
	mask_add_name(&m, "COLOUR");
	mask_learn_variable(&m, "COLOUR=turquoise\n");
	mask_learn_variable(&m, "USE_AUTH=true");
	mask_learn_variable(&m, "SHAPE=round");
	expect_variable(&m, "COLOUR", "x", MASK_TEXT);
	expect_variable(&m, "GREETING", "a turquoise sea", "a ******** sea");
	expect_arguments(&m, "paint|turquoise|round|true|", "paint|********|round|true|");
	m.hides_all = true;
	expect_variable(&m, "SHAPE", "round", MASK_TEXT);
	mask_release(&m);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(names_suggest_secrets),
		cmocka_unit_test(values_that_look_secret_are_masked_under_any_name),
		cmocka_unit_test(arguments_keep_their_form),
		cmocka_unit_test(passwords_of_clients_are_masked_in_a_shell_command),
		cmocka_unit_test(each_of_many_secrets_is_found_whatever_its_length),
		cmocka_unit_test(a_known_secret_is_masked_everywhere),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
