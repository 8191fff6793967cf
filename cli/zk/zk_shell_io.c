/*
 * paddock zk shell: these commands without "paddock zk" before them, in one session, so that
 * ephemeral nodes and watches live as long as it does.
 */
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/mem.h"
#include "cli/cmd_line.h"
#include "cli/prompt_io.h"
#include "cli/zk/words.h"
#include "cli/zk/zk_tree_io.h"

#define HISTORY_MAX 1000

struct shell {
	const struct cli *c;
	struct zks *z;
	struct pk_strs history;
	bool quiet;   /* printwatches off */
	bool printed; /* something stands where the prompt was */
	bool over;
	int status; /* of the last command */
};

/* ---- what happens meanwhile ---- */

static void on_told(void *owner, const struct zkc_event *event)
{
	struct shell *s = owner;

	if (s->quiet)
		return;
	printf("%s%s %.*s\n", isatty(STDOUT_FILENO) == 1 ? "\r\033[K" : "",
	       zk_event_name(event->type), (int)event->path.len, event->path.data);
	fflush(stdout);
	s->printed = true;
}

static bool on_idle(void *owner)
{
	struct shell *s = owner;

	s->printed = false;
	zks_breathe(s->z);
	if (zks_take_interrupt(s->z)) {
		printf("\n(quit or Ctrl-D leaves)\n");
		s->printed = true;
	}
	return s->printed;
}

/* ---- completion ---- */

/* The i-th command that begins so. */
static char *complete_command(const char *start, int i)
{
	size_t len = strlen(start);

	for (size_t k = 0; k < cli_command_count; k++) {
		const char *name = cli_commands[k].name;

		if (strncmp(name, "zk ", 3) == 0 && strncmp(name + 3, start, len) == 0 && i-- == 0)
			return pk_asprintf("%s ", name + 3);
	}
	return NULL;
}

/* The i-th node whose path begins so. */
static char *complete_path(struct shell *s, const char *start, int i)
{
	const char *slash = strrchr(start, '/');
	struct walk w = { 0 };
	char *found = NULL;

	if (slash == NULL)
		return NULL;
	pk_text_auto_t *parent = slash == start ? pk_strdup("/")
						: pk_strndup(start, (size_t)(slash - start));
	if (zks_walk(s->z, parent, 1, &w) != ZK_OK)
		w.count = 0;
	for (size_t k = 1; found == NULL && k < w.count; k++) {
		if (strncmp(w.nodes[k].path, start, strlen(start)) == 0 && i-- == 0)
			found = pk_asprintf("%s%s", w.nodes[k].path,
					    w.nodes[k].stat.num_children > 0 ? "/" : "");
	}
	walk_release(&w);
	return found;
}

static char *on_complete(void *owner, const char *start, bool first, int i)
{
	return first ? complete_command(start, i) : complete_path(owner, start, i);
}

static const struct prompt_ops prompt_ops = { .idle = on_idle, .complete = on_complete };

/* ---- lines ---- */

static void run_line(struct shell *s, const char *line);

static int show_help(struct shell *s, const struct pk_strs *words)
{
	const struct cli_command *command = words->count > 1
						    ? cli_command_named("zk", words->items[1])
						    : NULL;
	char *argv[] = { words->items[0], (char *)(uintptr_t) "--help", NULL };
	struct pk_buf text = PK_BUF_INIT;

	if (command != NULL)
		return cli_run(command, 2, argv, s->z);
	cli_overview_short(&text);
	cli_print(&text, false);
	return CLI_OK;
}

static int show_history(struct shell *s, const struct pk_strs *words)
{
	pk_ignore(words, "it has no arguments");
	for (size_t i = 0; i < s->history.count; i++)
		printf("%zu - %s\n", i, s->history.items[i]);
	return CLI_OK;
}

static int redo(struct shell *s, const struct pk_strs *words)
{
	size_t i = words->count > 1 ? (size_t)atoi(words->items[1]) : SIZE_MAX;

	if (i + 1 >= s->history.count || strncmp(s->history.items[i], "redo", 4) == 0)
		return cli_fail(s->c, CLI_USAGE, "redo NUMBER: see history");
	pk_text_auto_t *line = pk_strdup(s->history.items[i]);
	run_line(s, line);
	return s->status;
}

static int set_quiet(struct shell *s, const struct pk_strs *words)
{
	if (words->count > 1)
		s->quiet = strcmp(words->items[1], "off") == 0;
	printf("printwatches is %s\n", s->quiet ? "off" : "on");
	return CLI_OK;
}

static int leave(struct shell *s, const struct pk_strs *words)
{
	pk_ignore(words, "it has no arguments");
	s->over = true;
	return CLI_OK;
}

/* The commands that exist only in the shell. */
static const struct {
	const char *word;
	int (*run)(struct shell *s, const struct pk_strs *words);
} own_words[] = {
	{ "help", show_help }, { "history", show_history },
	{ "redo", redo },      { "printwatches", set_quiet },
	{ "quit", leave },     { "exit", leave },
	{ "close", leave },
};

static int run_words(struct shell *s, const struct pk_strs *words)
{
	const struct cli_command *command = cli_command_named("zk", words->items[0]);
	pk_buf_auto_t text = PK_BUF_INIT;

	for (size_t i = 0; i < PK_COUNT(own_words); i++) {
		if (strcmp(own_words[i].word, words->items[0]) == 0)
			return own_words[i].run(s, words);
	}
	if (command != NULL && command->run != cmd_zk_shell)
		return cli_run(command, (int)words->count, words->items, s->z);
	cli_unknown("zk", words->items[0], &text);
	fputs(pk_buf_str(&text), stderr);
	return CLI_USAGE;
}

static void run_line(struct shell *s, const char *line)
{
	pk_strs_auto_t words = PK_STRS_INIT;
	struct pk_err err = PK_ERR_INIT;

	if (words_split(line, &words, &err) != 0)
		s->status = cli_fail(s->c, CLI_USAGE, "%s", err.text);
	else if (words.count > 0)
		s->status = run_words(s, &words);
	fflush(stdout);
}

int cmd_zk_shell(const struct cli *c)
{
	struct shell s = { .c = c };
	bool person = isatty(STDIN_FILENO) == 1;
	int status = zks_open(&s.z, c);

	if (status != CLI_OK)
		return status;
	zks_share(s.z, on_told, &s);
	prompt_begin(&prompt_ops, &s);
	if (person)
		printf("connected to %s; help lists the commands, quit leaves\n", zks_server(s.z));
	while (!s.over) {
		pk_text_auto_t *line = prompt_line("zk> ");

		if (line == NULL)
			break;
		if (*line != '\0' && s.history.count < HISTORY_MAX)
			pk_strs_add(&s.history, pk_bytes_str(line));
		run_line(&s, line);
		pk_ignore(zks_take_interrupt(s.z), "it ended the command, not us");
		s.over = s.over ||
			 (!person && s.status != CLI_OK); /* a script ends where it fails */
	}
	if (person && !s.over)
		putchar('\n');
	pk_strs_release(&s.history);
	zks_unshare(s.z);
	return zks_close(s.z, person ? CLI_OK : s.status);
}
