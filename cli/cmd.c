#include "cli/cmd.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "cli/bench/bench_io.h"

enum {
	OPT_NONE,
#define OPT(ident, letter, field, name, type, dflt, least, most, unit, group, help) OPT_##ident,
#include "cli/options.tbl"
#undef OPT
};

static const struct pk_opt all_opts[] = {
#define OPT(ident, letter_, field, name, type, dflt, least, most, unit, group, help)               \
	[OPT_##ident] = { name,   PK_OPT_##type, dflt,                                             \
			  least,  most,          unit,                                             \
			  group,  help,          offsetof(struct cli_settings, field),             \
			  letter_ },
#include "cli/options.tbl"
#undef OPT
};

#define O(ident) OPT_##ident
const struct cli_command cli_commands[] = {
#define ROW(name_, args_, least, most, about_, ...)                                                \
	.name = (name_), .args = (args_), .args_least = (least), .args_most = (most),              \
	.about = (about_), .opts = { __VA_ARGS__ }
#define CMD(name, function, ...)      { ROW(name, __VA_ARGS__), .run = (function) },
#define ZKCLI(name, function, ...)    { ROW(name, __VA_ARGS__), .run = (function), .of_zkcli = true },
#define REMOTE(name, function, ...)   { ROW(name, __VA_ARGS__), .remote = (function) },
#define CMD_OWN(name_, function, cmd) { .name = (name_), .own = &(cmd), .own_run = (function) },
#include "cli/commands.tbl"
#undef CMD
#undef ZKCLI
#undef REMOTE
#undef CMD_OWN
};
const size_t cli_command_count = PK_COUNT(cli_commands);

const struct cli_group cli_groups[] = {
#define GROUP(name, about) { name, about },
#include "cli/groups.tbl"
#undef GROUP
};
const size_t cli_group_count = PK_COUNT(cli_groups);

void cli_command_describe(const struct cli_command *command, struct pk_opt *rows, char *name,
			  size_t name_bytes, struct pk_cmd *cmd)
{
	size_t count = 0;

	if (command->own != NULL) {
		snprintf(name, name_bytes, "paddock %s", command->name);
		*cmd = *command->own;
		cmd->name = name;
		return;
	}
	for (; command->opts[count] != OPT_NONE; count++) {
		PK_ASSERT(count < CLI_OPTS_MAX);
		rows[count] = all_opts[command->opts[count]];
	}
	snprintf(name, name_bytes, "paddock %s", command->name);
	*cmd = (struct pk_cmd){
		.name = name,
		.args = command->args,
		.about = command->about,
		.opts = rows,
		.opts_count = count,
		.args_least = command->args_least,
		.args_most = command->args_most,
	};
}

void cli_command_defaults(const struct pk_cmd *cmd, struct cli_settings *set)
{
	*set = (struct cli_settings){ .if_version = -1,
				      .batch = 256,
				      .timeout_ms = 10000 }; /* without the option */
	pk_opt_defaults(cmd->opts, cmd->opts_count, set);
	/* Not given: their defaults hold only for a new cluster, or for the logs of servers. */
	set->count = set->masters = set->agents = 0;
	set->lines = -1;
	set->crash_timeout_ms = -1; /* Its default depends on the command and the deployment. */
	if (strcmp(cmd->name, "paddock apply") == 0)
		set->min_uptime_ms = -1; /* Its default depends on the project. */
}

/* Letters mean different things to different commands; these the same to all. */
static bool is_shared_letter(char letter)
{
	return letter != '\0' && strchr("SdtVj", letter) != NULL;
}

bool cli_option_takes_next(const char *word)
{
	const char *name = word + 1 + (word[1] == '-');

	if (strchr(word, '=') != NULL)
		return false;
	for (size_t i = 1; i < PK_COUNT(all_opts); i++) {
		const struct pk_opt *o = &all_opts[i];
		bool by_letter = word[1] != '-' && word[2] == '\0' && o->letter == word[1] &&
				 is_shared_letter(o->letter);

		if (by_letter || strcmp(o->name, name) == 0)
			return o->type != PK_OPT_BOOL;
	}
	return false;
}

const char *cli_command_about(const struct cli_command *command)
{
	return command->own != NULL ? command->own->about : command->about;
}

size_t cli_sentence(const char *text)
{
	size_t len = 0;

	for (; text[len] != '\0'; len++) {
		bool ends = text[len + 1] == ' ' || text[len + 1] == '\0';

		if (text[len] == ';' || ((text[len] == '.' || text[len] == ':') && ends))
			break;
	}
	return len;
}

int cli_fail(const struct cli *c, int status, const char *fmt, ...)
{
	va_list ap;

	fflush(stdout);
	fprintf(stderr, "%s: ", c->command);
	va_start(ap, fmt);
	vfprintf(stderr, fmt, ap);
	va_end(ap);
	fputc('\n', stderr);
	return status;
}

const char *cli_variable(const char *name)
{
	const char *value = getenv(name);

	return value != NULL && *value != '\0' ? value : NULL;
}

const char *cli_login(const struct cli *c)
{
	return c->set.login != NULL ? c->set.login : cli_variable("PADDOCK_LOGIN");
}

void cli_print(struct pk_buf *out, bool line)
{
	if (line)
		pk_buf_add_str(out, "\n");
	if (out->len > 0)
		pk_ignore(fwrite(out->data, 1, out->len, stdout), "cli_run looks at stdout");
	pk_buf_release(out);
}

const char *cli_colour(const struct cli *c, enum cli_colour colour)
{
	static const char *const codes[] = {
		[CLI_PLAIN] = "\033[0m",   [CLI_BOLD] = "\033[1m",   [CLI_DIM] = "\033[2m",
		[CLI_RED] = "\033[31m",    [CLI_GREEN] = "\033[32m", [CLI_YELLOW] = "\033[33m",
		[CLI_BLUE] = "\033[1;34m",
	};
	static const int always = 1, never = 2; /* of "auto|always|never" */
	const char *term = getenv("TERM");

	if (c->set.colour == never)
		return "";
	if (c->set.colour != always && (isatty(STDOUT_FILENO) != 1 || getenv("NO_COLOR") != NULL ||
					term == NULL || strcmp(term, "dumb") == 0))
		return "";
	return codes[colour];
}
