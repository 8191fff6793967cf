#include "cli/help.h"

#define NAMES_INDENT         16
#define CONNECTION_SHOWN_MAX 3

static const struct {
	const char *name, *text;
} daily[] = {
	{ "apply", "Deploys a Compose file, and waits until it stays up." },
	{ "status", "Shows what runs, and what is wrong." },
	{ "app", "Lists, shows, scales, restarts and rolls back services." },
	{ "logs", "Shows the output of an app or a group." },
	{ "events", "Shows deployments, crashes and changes of health." },
	{ "exec", "Runs a program inside an app's container." },
	{ "login", "Logs in to a cluster." },
	{ "up", "Starts a cluster on this machine; down stops it." },
};

/* A command that no row names is added to the last row. */
static const struct {
	const char *task, *names;
} tasks[] = {
	{ "Run", "job, run, package, secret, volume, kill" },
	{ "Inspect", "tasks, stats, map, flows, net, cp, port-forward" },
	{ "Machines", "cluster, node, image, agents, drain" },
	{ "Access", "context, user, client, admission, security, audit" },
	{ "Data", "backups, backup, restore, zk, consistency, bench" },
	{ "Resources", "quota, priority, roles, frameworks, offers" },
	{ "From Mesos", "adopt, import, execute, framework" },
	{ "Other", "demo" },
};

static const struct {
	const char *command, *arguments;
} examples[] = {
#define EXAMPLE(command, arguments) { command, arguments },
#include "cli/examples.tbl"
#undef EXAMPLE
};

static void add_if_unlisted(const char *name, struct pk_buf *names)
{
	bool is_listed = strchr(name, ' ') != NULL;

	for (size_t i = 0; i < PK_COUNT(daily); i++)
		is_listed |= strcmp(daily[i].name, name) == 0;
	for (size_t i = 0; i < PK_COUNT(tasks); i++) {
		pk_strs_auto_t listed = pk_strs_split(tasks[i].names, ",");

		is_listed |= pk_strs_has(&listed, name);
	}
	if (!is_listed)
		pk_buf_printf(names, ", %s", name);
}

void help_first_screen(struct pk_buf *out)
{
	const size_t last = PK_COUNT(tasks) - 1;
	pk_buf_auto_t others = PK_BUF_INIT;

	pk_buf_add_str(out, "usage: paddock COMMAND [options] [arguments]\n\nEvery day:\n");
	for (size_t i = 0; i < PK_COUNT(daily); i++)
		pk_help_entry(out, daily[i].name, NAMES_INDENT, daily[i].text);
	pk_buf_add_str(&others, tasks[last].names);
	for (size_t i = 0; i < cli_command_count; i++)
		add_if_unlisted(cli_commands[i].name, &others);
	for (size_t i = 0; i < cli_group_count; i++)
		add_if_unlisted(cli_groups[i].name, &others);
	pk_buf_add_str(out, "\n");
	for (size_t i = 0; i <= last; i++) {
		pk_buf_printf(out, "%s:%*s", tasks[i].task,
			      NAMES_INDENT - 1 - (int)strlen(tasks[i].task), "");
		pk_help_wrap(out, NAMES_INDENT, NAMES_INDENT,
			     i < last ? tasks[i].names : pk_buf_str(&others));
	}
	pk_buf_add_str(out, "\npaddock help COMMAND has examples; paddock " HELP_ALL
			    " describes every command.\n");
}

void help_examples(const struct cli_command *command, struct pk_buf *out)
{
	pk_buf_auto_t lines = PK_BUF_INIT;

	for (size_t i = 0; i < PK_COUNT(examples); i++)
		if (strcmp(examples[i].command, command->name) == 0)
			pk_buf_printf(&lines, "  paddock %s%s%s\n", command->name,
				      *examples[i].arguments != '\0' ? " " : "",
				      examples[i].arguments);
	if (lines.len == 0 && command->args_least == 0)
		pk_buf_printf(&lines, "  paddock %s\n", command->name);
	if (lines.len > 0)
		pk_buf_printf(out, "Example:\n%s\n", pk_buf_str(&lines));
}

void help_command(const struct cli_command *command, bool all, struct pk_buf *out)
{
	struct pk_opt rows[CLI_OPTS_MAX], own[CLI_OPTS_MAX];
	pk_buf_auto_t folded = PK_BUF_INIT;
	char name[CLI_NAME_BYTES];
	struct pk_cmd cmd;
	size_t count = 0;

	cli_command_describe(command, rows, name, sizeof(name), &cmd);
	pk_buf_add_str(&folded, HELP_ALL " describes the options for the connection:");
	for (size_t i = 0; i < cmd.opts_count; i++) {
		if (strcmp(rows[i].group, "Connection") == 0)
			pk_buf_printf(&folded, " --%s", rows[i].name);
		else
			own[count++] = rows[i];
	}
	bool folds = !all && cmd.opts_count - count > CONNECTION_SHOWN_MAX;
	if (folds) {
		cmd.opts = own;
		cmd.opts_count = count;
	}
	help_examples(command, out);
	pk_cmd_help(&cmd, out);
	if (folds) {
		pk_buf_add_str(out, "\n");
		pk_help_wrap(out, 0, 0, pk_buf_str(&folded));
	}
}
