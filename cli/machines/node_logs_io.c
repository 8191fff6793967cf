/* paddock node logs. To follow, it asks for the entries after its last one, so it also outlasts a reboot. */
#include <stdio.h>
#include <time.h>

#include "base/daemons.h"
#include "base/mem.h"
#include "cli/machines/node_io.h"
#include "seed/form.h"

#define BATCH_ENTRIES 2000
#define NO_ENTRIES    "-- No entries --" /* all that journalctl prints for an unknown unit */

/* Returns the unit of a daemon that is named as in a seed or in paddock status, or else `word`. */
static const char *unit_of(const char *word)
{
	const struct pk_daemon *daemon = pk_daemon_named(word);

	return daemon != NULL ? daemon->unit : word;
}

static void note_daemon_names(const char *word)
{
	pk_buf_auto_t names = PK_BUF_INIT;

	for (enum daemon_id id = 0; id < DAEMON_COUNT; id++)
		pk_buf_printf(&names, ", %s", pk_daemons[id].service);
	cli_note("the journal has nothing of a unit %s; Paddock's daemons are node%s", word,
		 pk_buf_str(&names));
}

/* The journal gives a message that is not printable UTF-8 as an array of bytes. */
static void add_message(const json_t *message, struct pk_buf *out)
{
	if (json_is_string(message))
		pk_buf_add_str(out, json_string_value(message));
	for (size_t i = 0; i < json_array_size(message); i++) {
		char byte = (char)json_integer_value(json_array_get(message, i));

		pk_buf_add(out, byte != '\0' ? &byte : " ", 1);
	}
}

/* Prints an entry as `journalctl --output=short-iso --utc` does. */
static void print_entry(const json_t *entry)
{
	time_t when = (time_t)(strtoll(value_str(entry, "__REALTIME_TIMESTAMP"), NULL, 10) /
			       1000000);
	pk_buf_auto_t line = PK_BUF_INIT;
	char stamp[32] = "";
	struct tm parts;

	if (gmtime_r(&when, &parts) != NULL)
		strftime(stamp, sizeof(stamp), "%FT%T+0000", &parts);
	pk_buf_printf(&line, "%s %s %s", stamp, value_str(entry, "_HOSTNAME"),
		      value_str(entry, "SYSLOG_IDENTIFIER"));
	if (value_text(entry, "_PID") != NULL)
		pk_buf_printf(&line, "[%s]", value_text(entry, "_PID"));
	pk_buf_add_str(&line, ": ");
	add_message(value_at(entry, "MESSAGE"), &line);
	cli_say("%s", pk_buf_str(&line));
}

/* Prints the entries of an answer unless `quiet`, moves the cursor, and returns their number. */
static size_t take_entries(const char *answer, bool quiet, struct pk_buf *cursor)
{
	pk_strs_auto_t lines = pk_strs_split(answer, "\n");
	size_t count = 0;

	for (size_t i = 0; i < lines.count; i++) {
		json_auto_t *entry = json_loads(lines.items[i], 0, NULL);

		if (!form_spelled(value_str(entry, "__CURSOR"), FORM_ALNUM "=;", UINT8_MAX))
			continue; /* journalctl's own remarks */
		pk_buf_clear(cursor);
		pk_buf_add_str(cursor, value_str(entry, "__CURSOR"));
		if (!quiet)
			print_entry(entry);
		count++;
	}
	return count;
}

/* Returns how many entries came, or a negative code. */
static int poll_journal(struct remote *r, const char *unit, int lines, struct pk_buf *cursor)
{
	pk_buf_auto_t target = PK_BUF_INIT, answer = PK_BUF_INIT;

	/* Without any line there would be no cursor to go on from. */
	pk_buf_printf(&target, "/v1/journal?lines=%d%s", lines > 0 ? lines : 1, unit);
	if (cursor->len > 0)
		pk_buf_printf(&target, "&after=%s", pk_buf_str(cursor));
	const struct node_request q = { .target = pk_buf_str(&target),
					.timeout_ms = NODE_TOOLS_MS };
	int rc = node_ask(r, r->cli->args.items[0], q, &answer);
	return rc == 0 ? (int)take_entries(pk_buf_str(&answer), lines == 0, cursor) : rc;
}

/* Ends only with an error, or when the output is closed. */
static int follow(struct remote *r, const char *unit)
{
	pk_buf_auto_t cursor = PK_BUF_INIT;
	int rc = poll_journal(r, unit, r->cli->set.journal_lines, &cursor);
	bool was_away = false;

	while (rc >= 0 && fflush(stdout) == 0) {
		if (rc < BATCH_ENTRIES)
			node_pause(r);
		rc = poll_journal(r, unit, BATCH_ENTRIES, &cursor);
		if (rc == PK_ETIMEDOUT && !was_away)
			cli_note("%s; waiting for the node", r->err.text);
		was_away = rc == PK_ETIMEDOUT;
		rc = was_away ? 0 : rc;
	}
	return rc < 0 ? rc : 0;
}

static int print_last(struct remote *r, const char *word, const char *unit)
{
	pk_text_auto_t *target = pk_asprintf("/v1/logs?lines=%d%s", r->cli->set.journal_lines,
					     unit);
	const struct node_request q = { .target = target, .timeout_ms = NODE_TOOLS_MS };
	pk_buf_auto_t text = PK_BUF_INIT;
	int rc = node_ask(r, r->cli->args.items[0], q, &text);
	bool is_empty = rc == 0 && r->cli->set.journal_lines > 0 &&
			strncmp(pk_buf_str(&text), NO_ENTRIES, strlen(NO_ENTRIES)) == 0;

	if (text.len > 0)
		cli_print(&text, text.data[text.len - 1] != '\n');
	if (is_empty && *word != '\0' && unit_of(word) == word)
		note_daemon_names(word);
	return rc;
}

int cmd_node_logs(struct remote *r)
{
	const char *word = r->cli->args.count > 1 ? r->cli->args.items[1] : "";

	if (*word != '\0' && !form_spelled(word, FORM_ALNUM "@._-", UINT8_MAX))
		return pk_err_set(&r->err, PK_EINVAL, "%s: want a unit such as paddock-agent",
				  word);
	pk_text_auto_t *unit = pk_asprintf("%s%s", *word != '\0' ? "&unit=" : "", unit_of(word));

	return r->cli->set.follow ? follow(r, unit) : print_last(r, word, unit);
}
