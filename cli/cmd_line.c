#include "cli/cmd_line.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"
#include "base/version.h"
#include "cli/help.h"

#define ABOUT_INDENT 18

/* The command words of other tools, and our commands for them. The rows of zk also hold without a group. */
static const struct {
	const char *group, *word, *ours;
} habits[] = {
	{ "zk", "put", "paddock zk set, or zk create" },
	{ "zk", "del", "paddock zk rm" },
	{ "zk", "cat", "paddock zk get" },
	{ "zk", "txn", "paddock zk multi" },
	{ "zk", "member", "paddock zk config, or paddock status" },
	{ "zk", "members", "paddock zk config, or paddock status" },
	{ "zk", "endpoint", "paddock status" },
	{ "zk", "snapshot", "paddock zk export, and zk import" },
	{ "zk", "kv", "paddock zk" },
	{ "", "agent", "paddock up, or paddock agents" },
	{ "", "nodes", "paddock agents, or paddock cluster list" },
	{ "", "top", "paddock stats" },
	{ "", "deploy", "paddock apply, or paddock app deploy" },
	{ "", "rm", "paddock app rm" },
	{ "", "delete", "paddock app rm" },
	{ "", "start", "paddock up" },
	{ "", "stop", "paddock down for the local cluster, or paddock app scale APP 0" },
	{ "", "monitor", "paddock logs -f" },
	{ "app", "stop", "paddock app scale APP 0" },
	{ "app", "start", "paddock app scale APP INSTANCES" },
	{ "app", "add", "paddock app deploy" },
	{ "app", "create", "paddock app deploy" },
	{ "app", "update", "paddock app deploy" },
	{ "app", "exec", "paddock exec" },
	{ "app", "events", "paddock events" },
	{ "job", "start", "paddock job run" },
	{ "job", "stop", "paddock job kill" },
	{ "secret", "add", "paddock secret set" },
	{ "secret", "create", "paddock secret set" },
	{ "node", "rm", "paddock cluster remove" },
	{ "node", "delete", "paddock cluster remove" },
	{ "node", "drain", "paddock drain" },
};

/* A verb that a group lacks means the first of these that the group has. */
static const struct {
	const char *group; /* NULL: every group */
	const char *verbs, *ours;
} synonyms[] = {
	{ "", "ps ls", "tasks" },
	{ "client", "rm remove delete", "revoke" },
	{ NULL, "ls list", "list ls status" },
	{ NULL, "rm remove delete", "rm remove uninstall" },
	{ NULL, "show status describe inspect", "show describe status" },
	{ NULL, "create", "add" },
};

/* Is it one of the group's, without a further blank? */
static bool in_group(const char *name, const char *group)
{
	size_t len = strlen(group);

	return len == 0 ? strchr(name, ' ') == NULL
			: strncmp(name, group, len) == 0 && name[len] == ' ';
}

static const char *leaf(const char *name, const char *group)
{
	return *group == '\0' ? name : name + strlen(group) + 1;
}

static void add_commands(const char *group, bool of_zkcli, struct pk_buf *out)
{
	for (size_t i = 0; i < cli_command_count; i++) {
		const struct cli_command *c = &cli_commands[i];
		const char *about = cli_command_about(c);

		if (!in_group(c->name, group) || c->of_zkcli != of_zkcli)
			continue;
		pk_text_auto_t *first = pk_asprintf("%.*s.", (int)cli_sentence(about), about);
		pk_help_entry(out, leaf(c->name, group), ABOUT_INDENT, first);
	}
}

static void add_group(const struct cli_group *g, struct pk_buf *out)
{
	pk_text_auto_t *left = pk_asprintf("%s ...", g->name);
	pk_text_auto_t *text = pk_asprintf("%s: see paddock help %s.", g->about, g->name);

	pk_help_entry(out, left, ABOUT_INDENT, text);
}

void cli_overview(const char *group, struct pk_buf *out)
{
	const char *blank = *group == '\0' ? "" : " ";

	pk_buf_printf(out, "usage: paddock %s%sCOMMAND [options] [arguments]\n\n", group, blank);
	if (*group == '\0')
		pk_help_wrap(
			out, 0, 0,
			"Starts a local Paddock cluster, runs tasks and services on any cluster, "
			"and talks to any ZooKeeper.\n");
	add_commands(group, false, out);
	for (size_t i = 0; *group == '\0' && i < cli_group_count; i++)
		add_group(&cli_groups[i], out);
	if (strcmp(group, "zk") == 0) {
		pk_buf_add_str(out, "\nAs in zkCli:\n");
		add_commands(group, true, out);
	}
	pk_buf_printf(out,
		      "\npaddock help %s%sCOMMAND says more about each; paddock --version.\n\n",
		      group, blank);
	if (*group != '\0' && strcmp(group, "zk") != 0)
		return;
	pk_help_wrap(out, 0, 0,
		     "The servers are the first of these that exists: --server, --dir, "
		     "$PADDOCK_SERVER, $PADDOCK_DIR, the cluster of paddock up, 127.0.0.1:2181 "
		     "(not for bench).");
}

void cli_overview_short(struct pk_buf *out)
{
	add_commands("zk", false, out);
	add_commands("zk", true, out);
	pk_help_entry(out, "help COMMAND", ABOUT_INDENT, "Says more about it.");
	pk_help_entry(out, "history, redo N", ABOUT_INDENT,
		      "Lists earlier command lines, or repeats one.");
	pk_help_entry(out, "quit", ABOUT_INDENT, "Leaves.");
}

void cli_unknown(const char *group, const char *word, struct pk_buf *out)
{
	struct pk_nearest near = pk_nearest_to(word);

	pk_buf_printf(out, "unknown command %s", word);
	for (size_t i = 0; i < PK_COUNT(habits); i++) {
		bool fits = strcmp(habits[i].group, group) == 0 ||
			    (*group == '\0' && strcmp(habits[i].group, "zk") == 0);

		if (fits && strcmp(habits[i].word, word) == 0) {
			pk_buf_printf(out, ": here it is %s\n", habits[i].ours);
			return;
		}
	}
	for (size_t i = 0; i < cli_command_count; i++) {
		if (in_group(cli_commands[i].name, group))
			pk_nearest_try(&near, leaf(cli_commands[i].name, group));
	}
	for (size_t i = 0; *group == '\0' && i < cli_group_count; i++)
		pk_nearest_try(&near, cli_groups[i].name);
	if (near.best != NULL)
		pk_buf_printf(out, ": did you mean %s?\n", near.best);
	else
		pk_buf_printf(out, ": see paddock help%s%s\n", *group == '\0' ? "" : " ", group);
}

/* ---- a line ---- */

const struct cli_command *cli_command_named(const char *group, const char *word)
{
	for (size_t i = 0; i < cli_command_count; i++) {
		if (in_group(cli_commands[i].name, group) &&
		    strcmp(leaf(cli_commands[i].name, group), word) == 0)
			return &cli_commands[i];
	}
	return NULL;
}

static const struct cli_command *command_meant(const char *group, const char *word)
{
	const struct cli_command *command = cli_command_named(group, word);

	for (size_t i = 0; command == NULL && i < PK_COUNT(synonyms); i++) {
		pk_strs_auto_t verbs = pk_strs_split(synonyms[i].verbs, " ");
		pk_strs_auto_t ours = pk_strs_split(synonyms[i].ours, " ");
		bool fits = pk_strs_has(&verbs, word) &&
			    (synonyms[i].group != NULL ? strcmp(synonyms[i].group, group) == 0
						       : *group != '\0');

		for (size_t k = 0; fits && command == NULL && k < ours.count; k++)
			command = cli_command_named(group, ours.items[k]);
	}
	return command;
}

static bool is_group(const char *word)
{
	for (size_t i = 0; i < cli_command_count; i++) {
		if (in_group(cli_commands[i].name, word))
			return true;
	}
	return false;
}

static bool is_any(const char *word, const char *a, const char *b, const char *c)
{
	return strcmp(word, a) == 0 || strcmp(word, b) == 0 || strcmp(word, c) == 0;
}

static void add(struct cli_line *line, char *word)
{
	line->argv = pk_realloc(line->argv, ((size_t)line->argc + 2) * sizeof(*line->argv));
	line->argv[line->argc++] = word;
	line->argv[line->argc] = NULL;
}

static enum cli_line_end refuse(const char *group, const char *word, struct pk_buf *text)
{
	pk_buf_printf(text, "paddock%s%s: ", *group == '\0' ? "" : " ", group);
	cli_unknown(group, word, text);
	return CLI_LINE_REFUSE;
}

enum cli_line_end cli_line_read(struct cli_line *line, int argc, char *const *argv,
				struct pk_buf *text)
{
	const char *group = "";
	bool help = false;
	int i = 1;

	add(line, argc > 0 ? argv[0] : NULL);
	if (argc > 0 && strcmp(basename(argv[0]), "mesos-execute") == 0)
		line->command = cli_command_named("", "execute");
	for (; i < argc && line->command == NULL; i++) {
		char *word = argv[i];

		if (is_any(word, "help", "--help", "-h")) {
			help = true;
		} else if (strcmp(word, HELP_ALL) == 0) {
			cli_overview(group, text);
			return CLI_LINE_SHOW;
		} else if (*group == '\0' && is_any(word, "version", "--version", "-version")) {
			pk_buf_printf(text, "paddock %s\n", pk_version_shown());
			return CLI_LINE_SHOW;
		} else if (word[0] == '-' && word[1] != '\0') {
			add(line, word);
			if (cli_option_takes_next(word) && i + 1 < argc)
				add(line, argv[++i]);
		} else {
			line->command = command_meant(group, word);
			if (line->command == NULL && (*group != '\0' || !is_group(word)))
				return refuse(group, word, text);
			group = line->command == NULL ? word : group;
		}
	}
	if (line->command == NULL) {
		if (*group == '\0')
			help_first_screen(text);
		else
			cli_overview(group, text);
		return help ? CLI_LINE_SHOW : CLI_LINE_REFUSE;
	}
	if (help)
		add(line, (char *)(uintptr_t) "--help");
	for (; i < argc; i++)
		add(line, argv[i]);
	return CLI_LINE_RUN;
}

void cli_line_release(struct cli_line *line)
{
	free(line->argv);
	*line = (struct cli_line){ 0 };
}
