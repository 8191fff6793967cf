/*
 * Lines for a person that may hold other people's text: cli_say, cli_note, cli_progress of cmd.h.
 */
#include <stdarg.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "base/utf8.h"
#include "cli/cmd.h"

#define WAIT_TOLD_AFTER_MS 5000
#define ERASE_LINE         "\r\033[K"

static bool progress_shown;

static void print_clean(FILE *to, size_t bytes_max, const char *end, const char *fmt, va_list ap)
	PK_PRINTF(4, 0);
static void print_clean(FILE *to, size_t bytes_max, const char *end, const char *fmt, va_list ap)
{
	pk_buf_auto_t text = PK_BUF_INIT, clean = PK_BUF_INIT;

	pk_buf_vprintf(&text, fmt, ap);
	pk_utf8_add_line(&clean, pk_utf8_cut(pk_buf_bytes(&text), bytes_max));
	cli_progress_end();
	fflush(stdout);
	fprintf(to, "%s%s", pk_buf_str(&clean), end);
	fflush(to);
}

void cli_say(const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	print_clean(stdout, SIZE_MAX, "\n", fmt, ap);
	va_end(ap);
}

void cli_note(const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	print_clean(stderr, SIZE_MAX, "\n", fmt, ap);
	va_end(ap);
}

void cli_progress(const char *fmt, ...)
{
	struct winsize size;
	va_list ap;

	if (ioctl(STDERR_FILENO, TIOCGWINSZ, &size) != 0)
		return; /* no terminal */
	va_start(ap, fmt);
	print_clean(stderr, (size.ws_col > 0 ? size.ws_col : PK_HELP_COLUMNS) - 1U, "", fmt, ap);
	va_end(ap);
	progress_shown = true;
}

static struct {
	char reason[PK_ERR_TEXT_BYTES];
	int64_t due_ms; /* INT64_MAX: the reason was printed */
} waiting;

void cli_waiting(const char *reason, int64_t now_ms)
{
	if (isatty(STDERR_FILENO)) {
		cli_progress("%s", reason);
	} else if (strcmp(reason, waiting.reason) != 0) {
		snprintf(waiting.reason, sizeof(waiting.reason), "%s", reason);
		waiting.due_ms = now_ms + WAIT_TOLD_AFTER_MS;
	} else if (now_ms >= waiting.due_ms) {
		waiting.due_ms = INT64_MAX;
		cli_note("%s", reason);
	}
}

void cli_progress_end(void)
{
	*waiting.reason = '\0';
	if (progress_shown)
		fputs(ERASE_LINE, stderr);
	progress_shown = false;
}
