/*
 * Command lines: the part of base/opt.h that reads them, and writes --help.
 */
#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>

#include "base/opt.h"

#define NAME_BYTES_MAX 64  /* of an unknown option, as it is shown */
#define HELP_INDENT    31  /* column of an option's text */
#define BARE_MS_MAX    999 /* below a second a number without a unit was hardly meant */

static const struct pk_opt *flag_find(const struct pk_cmd *cmd, struct pk_bytes name)
{
	for (size_t i = 0; i < cmd->opts_count; i++) {
		if (pk_bytes_is(name, cmd->opts[i].name))
			return &cmd->opts[i];
	}
	return NULL;
}

static int flag_unknown(const struct pk_cmd *cmd, struct pk_bytes name, struct pk_err *err)
{
	char shown[NAME_BYTES_MAX + 1];
	struct pk_nearest near;

	snprintf(shown, sizeof(shown), "%.*s", (int)(name.len < 64 ? name.len : 64),
		 name.len > 0 ? (const char *)name.data : "");
	if (strcmp(shown, "help") == 0 || strcmp(shown, "version") == 0)
		return pk_err_set(err, PK_EINVAL, "--%s takes no value", shown);
	near = pk_nearest_to(shown);
	for (size_t i = 0; i < cmd->opts_count; i++)
		pk_nearest_try(&near, cmd->opts[i].name);
	pk_nearest_try(&near, "help");
	pk_nearest_try(&near, "version");
	if (near.best != NULL)
		return pk_err_set(err, PK_EINVAL, "unknown option --%s: did you mean --%s?", shown,
				  near.best);
	return pk_err_set(err, PK_EINVAL, "unknown option --%s: see %s --help", shown, cmd->name);
}

/* A bare number counts milliseconds. A user who writes 10 may mean seconds. */
static void note_bare_ms(const struct pk_cmd *cmd, const struct pk_opt *row, struct pk_bytes value)
{
	uint64_t v = 0;

	for (size_t i = 0; i < value.len; i++) {
		if (!isdigit(value.data[i]) || v > BARE_MS_MAX)
			return;
		v = v * 10 + (uint64_t)(value.data[i] - '0');
	}
	if (row->type == PK_OPT_MS && cmd->notes != NULL && v > 0 && v <= BARE_MS_MAX)
		pk_buf_printf(cmd->notes,
			      "--%s %" PRIu64 " is %" PRIu64 " ms; seconds are written %" PRIu64
			      "s\n",
			      row->name, v, v, v);
}

/* A time with the unit "duration" takes no bare number but 0. */
static bool needs_unit(const struct pk_opt *row)
{
	return row->type == PK_OPT_MS && row->unit != NULL && strcmp(row->unit, "duration") == 0;
}

/* Reads one "--..." argument; *taken is set when the following word was its value. */
static int flag_read(const struct pk_cmd *cmd, const char *arg, const char *next, void *to,
		     bool *taken, struct pk_err *err)
{
	const char *equals = strchr(arg, '=');
	struct pk_bytes name = pk_bytes(arg, equals != NULL ? (size_t)(equals - arg) : strlen(arg));
	const struct pk_opt *row = flag_find(cmd, name);
	struct pk_bytes value;
	int rc;

	if (row == NULL && equals == NULL && strncmp(arg, "no-", 3) == 0) {
		row = flag_find(cmd, pk_bytes_str(arg + 3));
		if (row != NULL && row->type == PK_OPT_BOOL)
			return pk_opt_set(row, to, pk_bytes_str("false"), err);
		row = NULL;
	}
	if (row == NULL)
		return flag_unknown(cmd, name, err);
	if (equals != NULL) {
		value = pk_bytes_str(equals + 1);
	} else if (row->type == PK_OPT_BOOL) {
		value = pk_bytes_str("true");
	} else if (next != NULL) {
		value = pk_bytes_str(next);
		*taken = true;
	} else {
		return pk_err_set(err, PK_EINVAL, "--%s wants a value", row->name);
	}
	if (needs_unit(row) && value.len > 0 && isdigit(value.data[value.len - 1]) &&
	    !pk_bytes_is(value, "0"))
		return pk_err_set(err, PK_EINVAL, "--%s needs a unit, as in 30s or 5m", row->name);
	note_bare_ms(cmd, row, value);
	rc = pk_opt_set(row, to, value, err);
	return rc != 0 ? pk_err_wrap(err, "command line") : 0;
}

/* Reads one word of letters, "-l", "-es", "-n5"; *taken as above. */
static int letters_read(const struct pk_cmd *cmd, const char *word, const char *next, void *to,
			bool *taken, struct pk_err *err)
{
	for (const char *c = word + 1; *c != '\0'; c++) {
		const struct pk_opt *row = NULL;
		const char *value = "true";

		for (size_t i = 0; i < cmd->opts_count; i++)
			row = cmd->opts[i].letter == *c ? &cmd->opts[i] : row;
		if (row == NULL)
			return pk_err_set(err, PK_EINVAL,
					  "unknown option -%c in %.64s: see %s --help", *c, word,
					  cmd->name);
		if (row->type != PK_OPT_BOOL) {
			value = c[1] != '\0' ? c + 1 : next;
			*taken = c[1] == '\0';
			if (value == NULL)
				return pk_err_set(err, PK_EINVAL, "-%c wants a value", *c);
		}
		note_bare_ms(cmd, row, pk_bytes_str(value));
		if (pk_opt_set(row, to, pk_bytes_str(value), err) != 0)
			return pk_err_wrap(err, "command line");
		if (row->type != PK_OPT_BOOL)
			break;
	}
	return 0;
}

/* Returns whether the argument is a whole name, also behind one dash ("-server") as zkCli and
 * programs in Go have it. */
static bool is_long_name(const struct pk_cmd *cmd, const char *arg)
{
	size_t len = strcspn(arg + 1, "=");

	return arg[1] == '-' || (len > 1 && flag_find(cmd, pk_bytes(arg + 1, len)) != NULL);
}

int pk_cmd_parse(const struct pk_cmd *cmd, int argc, char *const *argv, void *to,
		 struct pk_strs *args, struct pk_err *err)
{
	bool only_args = false;

	for (int i = 1; i < argc; i++) {
		const char *arg = argv[i];
		const char *next = i + 1 < argc ? argv[i + 1] : NULL;
		bool taken = false;
		int rc;

		if (only_args || arg[0] != '-' || arg[1] == '\0' ||
		    isdigit((unsigned char)arg[1])) {
			pk_strs_add(args, pk_bytes_str(arg));
			continue;
		}
		if (strcmp(arg, "--") == 0) {
			only_args = true;
			continue;
		}
		if (strcmp(arg, "-h") == 0 || strcmp(arg, "--help") == 0)
			return PK_CMD_HELP;
		if (strcmp(arg, "--version") == 0)
			return PK_CMD_VERSION;
		if (is_long_name(cmd, arg))
			rc = flag_read(cmd, arg + 1 + (arg[1] == '-'), next, to, &taken, err);
		else
			rc = letters_read(cmd, arg, next, to, &taken, err);
		if (rc != 0)
			return rc;
		i += taken;
	}
	/* A usage line with "..." does not show the limit. */
	if (args->count > cmd->args_most && cmd->args != NULL && strstr(cmd->args, "...") != NULL)
		return pk_err_set(err, PK_EINVAL, "%s takes at most %zu arguments, not %zu",
				  cmd->name, cmd->args_most, args->count);
	if (args->count < cmd->args_least || args->count > cmd->args_most)
		return pk_err_set(err, PK_EINVAL, "usage: %s [options] %s", cmd->name, cmd->args);
	return PK_CMD_RUN;
}

static void help_value(const struct pk_opt *row, struct pk_buf *out)
{
	switch (row->type) {
	case PK_OPT_BOOL:
		return;
	case PK_OPT_ENUM:
		pk_buf_printf(out, " %s", (row->unit != NULL ? row->unit : ""));
		return;
	case PK_OPT_INT:
	case PK_OPT_I64:
		pk_buf_add_str(out, " N");
		return;
	case PK_OPT_MS:
		pk_buf_add_str(out, needs_unit(row) ? " DURATION" : " TIME");
		return;
	case PK_OPT_BYTES:
		pk_buf_add_str(out, " SIZE");
		return;
	case PK_OPT_STRING:
	case PK_OPT_LIST:
		pk_buf_printf(out, " %s",
			      row->unit != NULL && *row->unit != '\0' ? row->unit : "TEXT");
		return;
	}
}

void pk_help_wrap(struct pk_buf *out, size_t column, size_t indent, const char *text)
{
	while (*text != '\0') {
		size_t len = strcspn(text, " ");
		size_t shown = 0; /* columns: bytes that begin a character of UTF-8 */

		for (size_t i = 0; i < len; i++)
			shown += ((uint8_t)text[i] & 0xc0) != 0x80;
		if (column > indent && column + 1 + shown > PK_HELP_COLUMNS) {
			pk_buf_printf(out, "\n%*s", (int)indent, "");
			column = indent;
		} else if (column > indent) {
			pk_buf_add_str(out, " ");
			column++;
		}
		pk_buf_add(out, text, len);
		column += shown;
		text += len;
		text += *text == ' ';
	}
	pk_buf_add_str(out, "\n");
}

void pk_help_entry(struct pk_buf *out, const char *left, size_t indent, const char *text)
{
	size_t len = strlen(left) + 2;

	pk_buf_printf(out, "  %s", left);
	if (len + 1 > indent)
		pk_buf_add_str(out, "\n");
	pk_buf_printf(out, "%*s", (int)(len + 1 > indent ? indent : indent - len), "");
	pk_help_wrap(out, indent, indent, text);
}

static void help_option(const struct pk_opt *row, struct pk_buf *out)
{
	struct pk_buf left = PK_BUF_INIT, text = PK_BUF_INIT;
	const char *dflt = row->type == PK_OPT_BOOL || row->dflt == NULL ? "" : row->dflt;

	if (row->letter != 0)
		pk_buf_printf(&left, "-%c, ", row->letter);
	pk_buf_printf(&left, "--%s", row->name);
	help_value(row, &left);
	pk_buf_add_str(&text, row->help);
	if (*dflt != '\0')
		pk_buf_printf(&text, " [%s]", dflt);
	pk_help_entry(out, pk_buf_str(&left), HELP_INDENT, pk_buf_str(&text));
	pk_buf_release(&left);
	pk_buf_release(&text);
}

static bool has_type(const struct pk_cmd *cmd, enum pk_opt_type type)
{
	for (size_t i = 0; i < cmd->opts_count; i++) {
		if (cmd->opts[i].type == type && !needs_unit(&cmd->opts[i]))
			return true;
	}
	return false;
}

static bool group_begins_at(const struct pk_cmd *cmd, size_t at)
{
	for (size_t i = 0; i < at; i++)
		if (strcmp(cmd->opts[i].group, cmd->opts[at].group) == 0)
			return false;
	return true;
}

/* Writes one heading for all options of the group, wherever they stand in the table. */
static void help_group(const struct pk_cmd *cmd, const char *group, struct pk_buf *out)
{
	pk_buf_printf(out, "\n%s:\n", group);
	for (size_t i = 0; i < cmd->opts_count; i++)
		if (strcmp(cmd->opts[i].group, group) == 0)
			help_option(&cmd->opts[i], out);
}

void pk_cmd_help(const struct pk_cmd *cmd, struct pk_buf *out)
{
	pk_buf_printf(out, "usage: %s [options]%s%s\n\n", cmd->name, *cmd->args != '\0' ? " " : "",
		      cmd->args);
	pk_help_wrap(out, 0, 0, cmd->about);
	for (size_t i = 0; i < cmd->opts_count; i++) {
		const char *group = cmd->opts[i].group;

		if (group_begins_at(cmd, i))
			help_group(cmd, group, out);
	}
	pk_buf_add_str(out, "\n");
	pk_help_entry(out, "-h, --help", HELP_INDENT, "Show this text.");
	pk_help_entry(out, "--version", HELP_INDENT, "Show the version.");
	if (has_type(cmd, PK_OPT_MS))
		pk_buf_add_str(out, "\nTIME is 500ms, 10s, 5m or 1h; a bare number counts "
				    "milliseconds.\n");
	if (has_type(cmd, PK_OPT_BYTES))
		pk_buf_add_str(out,
			       "\nSIZE is 64KiB, 16MiB or 1GiB; a bare number counts bytes.\n");
}
