#include "cli/security/password_io.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <termios.h>
#include <unistd.h>

#include "base/text.h"

static struct termios with_echo;

/* Reads at most one byte more than a password may have. */
static void read_line(FILE *in, struct pk_buf *out)
{
	size_t before = out->len;
	int c;

	while (out->len - before <= PASSWORD_BYTES_MAX && (c = getc(in)) != EOF && c != '\n')
		pk_buf_add_u8(out, (uint8_t)c);
	if (out->len > before && out->data[out->len - 1] == '\r')
		out->len--;
}

bool terminal_ask(const char *prompt, struct pk_buf *out)
{
	if (!isatty(STDIN_FILENO))
		return false;
	fputs(prompt, stderr);
	read_line(stdin, out);
	return true;
}

bool terminal_has_person(void)
{
	return isatty(STDIN_FILENO) && isatty(STDERR_FILENO);
}

bool terminal_agrees(const char *prompt)
{
	pk_buf_auto_t line = PK_BUF_INIT;

	return terminal_ask(prompt, &line) && strspn(pk_buf_str(&line), "yY") > 0;
}

int terminal_confirm(struct pk_err *err, const char *sentence)
{
	if (!terminal_has_person())
		return 0;
	fputs(sentence, stderr);
	if (terminal_agrees(" Go on? [y/N] "))
		return 0;
	return pk_err_set(err, PK_ESTATE, "not confirmed; nothing was changed");
}

/* Ctrl-C must not leave the terminal without echo. */
static void on_interrupt(int signum)
{
	tcsetattr(STDIN_FILENO, TCSANOW, &with_echo);
	raise(signum);
}

static bool ask_quietly(const char *what, const char *suffix, struct pk_buf *out)
{
	struct sigaction restore = { .sa_handler = on_interrupt, .sa_flags = SA_RESETHAND }, before;

	if (tcgetattr(STDIN_FILENO, &with_echo) != 0)
		return false;
	struct termios quiet = with_echo;
	quiet.c_lflag = (quiet.c_lflag & ~(tcflag_t)ECHO) | ECHONL;
	sigaction(SIGINT, &restore, &before);
	tcsetattr(STDIN_FILENO, TCSANOW, &quiet);
	fprintf(stderr, "%s%s: ", what, suffix);
	read_line(stdin, out);
	tcsetattr(STDIN_FILENO, TCSANOW, &with_echo);
	sigaction(SIGINT, &before, NULL);
	return true;
}

static int from_terminal(const char *what, bool repeat, struct pk_buf *line, struct pk_err *err)
{
	pk_buf_auto_t again = PK_BUF_INIT;

	if (!ask_quietly(what, "", line))
		return pk_err_set(err, PK_EINVAL,
				  "there is no terminal to ask on: give --password-file FILE, or "
				  "--password-file - for standard input");
	bool same = !repeat || (ask_quietly(what, ", again", &again) &&
				pk_bytes_eq(pk_buf_bytes(line), pk_buf_bytes(&again)));
	return same ? 0 : pk_err_set(err, PK_EINVAL, "the two entries differ");
}

/* A pipe is allowed, as in --password-file <(pass show paddock). */
static int from_file(const char *file, struct pk_buf *line, struct pk_err *err)
{
	FILE *in = strcmp(file, "-") == 0 ? stdin : fopen(file, "re");

	if (in == NULL)
		return pk_err_set(err, PK_EINVAL, "%s: %s", file, strerror(errno));
	read_line(in, line);
	int rc = ferror(in) ? pk_err_set(err, PK_EINVAL, "%s: %s", file, strerror(errno)) : 0;
	if (in != stdin)
		pk_ignore(fclose(in), "it was only read");
	return rc;
}

int password_read(const char *file, const char *what, bool repeat, struct pk_buf *out,
		  struct pk_err *err)
{
	pk_buf_auto_t line = PK_BUF_INIT;
	int rc = file != NULL ? from_file(file, &line, err)
			      : from_terminal(what, repeat, &line, err);
	struct pk_bytes password = pk_buf_bytes(&line);

	if (rc != 0 || pk_text_unmark(&password, err) != 0)
		return err->code;
	if (password.len == 0)
		return pk_err_set(err, PK_EINVAL, "%s: it is empty", what);
	if (line.len > PASSWORD_BYTES_MAX)
		return pk_err_set(err, PK_EINVAL, "%s: it is longer than %d bytes", what,
				  PASSWORD_BYTES_MAX);
	if (memchr(password.data, '\0', password.len) != NULL)
		return pk_err_set(err, PK_EINVAL, "%s: it has a NUL byte; save the file as UTF-8",
				  what);
	pk_buf_add_bytes(out, password);
	return 0;
}
