/*
 * paddock framework: a scheduler's driver as a filter, with calls on standard input and events on
 * standard output, one JSON object on each line. The main thread reads, and a second thread prints.
 */
#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "api/value.h"
#include "base/log.h"
#include "base/text.h"
#include "cli/tasks/launch_io.h"
#include "sdk/driver_io.h"
#include "sdk/scheduler_io.h"

#define LINE_BYTES_MAX (64u << 20)
#define READ_BYTES     65536

struct filter {
	struct paddock_driver *driver;
	int subscribed_fd, ended_fd; /* the printer makes these readable, once */
	struct pk_err failure;       /* belongs to the printer until it is joined */

	/* These belong to the reader. */
	struct pk_buf line;
	uint64_t line_count;
	bool line_too_long, subscribe_sent;
};

/* ---- standard output ------------------------------------------------------------------------- */

/* Returns 0, or the errno of the write. */
static int print_line(const char *text)
{
	flockfile(stdout);
	int rc = puts(text) < 0 || fflush(stdout) != 0 ? errno : 0;
	funlockfile(stdout);
	return rc;
}

/* Prints {"type": type, member: {"message": message}}, with "line" in the member unless it is 0. */
static int print_notice(const char *type, const char *member, const char *message, uint64_t line)
{
	pk_buf_auto_t text = PK_BUF_INIT;
	struct pk_json j = { .out = &text };

	pk_json_object(&j, NULL);
	pk_json_str(&j, "type", type);
	pk_json_object(&j, member);
	pk_json_str(&j, "message", message);
	if (line > 0)
		pk_json_uint(&j, "line", line);
	pk_json_end(&j);
	pk_json_end(&j);

	return print_line(pk_buf_str(&text));
}

static void announce(int fd)
{
	pk_ignore(eventfd_write(fd, 1), "only a counter near 2^64 fails");
}

static bool has_type(const char *event, const char *type)
{
	char start[64];

	snprintf(start, sizeof(start), "{\"type\":\"%s\"", type);
	return strncmp(event, start, strlen(start)) == 0;
}

static int print_event(struct filter *f, const char *event)
{
	if (has_type(event, "ERROR")) {
		json_auto_t *error = value_parse(pk_bytes_str(event), NULL);

		pk_err_set(&f->failure, PK_ESTATE, "%s", value_str(error, "error.message"));
	}
	int rc = print_line(event);
	if (has_type(event, "SUBSCRIBED"))
		announce(f->subscribed_fd);
	return rc;
}

/* After a failed write this does not come back to paddock_receive, so the update stays unacknowledged. */
static void *print_events(void *filter)
{
	struct filter *f = filter;
	enum paddock_result result;
	const char *data;
	int rc = 0;

	while (rc == 0 &&
	       (result = paddock_receive(f->driver, &data, NULL, -1)) != PADDOCK_STOPPED) {
		if (result == PADDOCK_EVENT)
			rc = print_event(f, data);
		else if (result == PADDOCK_DISCONNECTED)
			rc = print_line("{\"type\":\"DISCONNECTED\"}");
		else if (result == PADDOCK_CALL_FAILED)
			rc = print_notice("CALL_FAILED", "call_failed", data, 0);
	}
	if (rc != 0)
		pk_err_sys(&f->failure, rc, "standard output");
	announce(f->ended_fd);
	return NULL;
}

/* ---- standard input -------------------------------------------------------------------------- */

/* Waits until `fd` is readable. Returns false if the printer has ended. */
static bool await_readable(const struct filter *f, int fd)
{
	struct pollfd fds[] = { { .fd = f->ended_fd, .events = POLLIN },
				{ .fd = fd, .events = POLLIN } };

	while (poll(fds, PK_COUNT(fds), -1) < 0)
		if (errno != EINTR)
			return false;
	return fds[0].revents == 0;
}

/* A script may write its next calls at once, and the driver would drop them before SUBSCRIBED. */
static int subscribe(struct filter *f, struct pk_bytes call, struct paddock_error *error)
{
	if (paddock_send(f->driver, call.data, call.len, error) != 0)
		return -1;
	f->subscribe_sent = true;
	pk_ignore(await_readable(f, f->subscribed_fd), "the reader's loop notices the end too");
	return 0;
}

static int send_line(struct filter *f, struct pk_bytes call, struct paddock_error *error)
{
	if (f->subscribe_sent)
		return paddock_send(f->driver, call.data, call.len, error);
	struct pk_err err = PK_ERR_INIT;
	json_auto_t *value = value_parse(call, &err);
	if (value_is(value, "type", "SUBSCRIBE"))
		return subscribe(f, call, error);
	snprintf(error->text, sizeof(error->text), "%s",
		 value == NULL ? err.text
			       : "the first call must be SUBSCRIBE, unless you give --name");
	return -1;
}

static void end_line(struct filter *f)
{
	struct pk_bytes call = pk_text_trim(pk_buf_bytes(&f->line));
	pk_buf_auto_t message = PK_BUF_INIT;
	struct paddock_error error;

	f->line_count++;
	if (f->line_too_long)
		snprintf(error.text, sizeof(error.text), "it is longer than %u MiB",
			 LINE_BYTES_MAX >> 20);
	if (f->line_too_long || (call.len > 0 && send_line(f, call, &error) != 0)) {
		pk_buf_printf(&message, "line %llu is skipped: %s",
			      (unsigned long long)f->line_count, error.text);
		pk_ignore(print_notice("ERROR", "error", pk_buf_str(&message), f->line_count),
			  "the printer meets the same failure");
	}
	pk_buf_release(&f->line);
	f->line_too_long = false;
}

static void take_input(struct filter *f, struct pk_bytes in)
{
	while (in.len > 0) {
		const uint8_t *end = memchr(in.data, '\n', in.len);
		size_t len = end != NULL ? (size_t)(end - in.data) + 1 : in.len;

		f->line_too_long |= f->line.len + len > LINE_BYTES_MAX;
		if (!f->line_too_long)
			pk_buf_add(&f->line, in.data, len);
		if (end != NULL)
			end_line(f);
		in = pk_bytes(in.data + len, in.len - len);
	}
}

static int read_calls(struct filter *f, struct pk_err *err)
{
	uint8_t piece[READ_BYTES];

	while (await_readable(f, STDIN_FILENO)) {
		ssize_t count = read(STDIN_FILENO, piece, sizeof(piece));

		if (count > 0) {
			take_input(f, pk_bytes(piece, (size_t)count));
		} else if (count == 0) {
			end_line(f); /* the last line may lack its line feed */
			break;
		} else if (errno != EINTR && errno != EAGAIN) {
			return pk_err_sys(err, errno, "standard input");
		}
	}
	return 0;
}

/* ---- the command ----------------------------------------------------------------------------- */

static int subscribe_by_options(struct filter *f, const struct cli_settings *set,
				struct pk_err *err)
{
	json_auto_t *call = json_pack("{ss s{s{so so*}}}", "type", "SUBSCRIBE", "subscribe",
				      "framework_info", "name", value_string(set->framework_name),
				      "role", value_string(set->framework_role));
	pk_buf_auto_t text = PK_BUF_INIT;
	struct paddock_error error;

	value_format(call, &text);
	int rc = subscribe(f, pk_buf_bytes(&text), &error);
	return rc == 0 ? 0 : pk_err_set(err, PK_EINVAL, "%s", error.text);
}

static int run_filter(struct filter *f, const struct cli_settings *set, struct pk_err *err)
{
	pthread_t printer;
	int rc = pthread_create(&printer, NULL, print_events, f);

	if (rc != 0)
		return pk_err_sys(err, rc, "a thread");
	if (set->framework_name != NULL)
		rc = subscribe_by_options(f, set, err);
	if (rc == 0)
		rc = read_calls(f, err);
	sdk_driver_finish(f->driver);
	pthread_join(printer, NULL);
	if (rc == 0 && f->failure.code != 0)
		*err = f->failure;
	return rc != 0 ? rc : f->failure.code;
}

static struct paddock_driver *open_driver(struct remote *r)
{
	struct scheduler_driver_config connection;
	pk_buf_auto_t masters = PK_BUF_INIT;

	if (launch_find_master(r, &connection, &masters) != 0)
		return NULL;
	connection.tls = net_tls_ref(connection.tls);
	return sdk_scheduler_open(&connection,
				  r->cli->set.explicit_acks ? PADDOCK_EXPLICIT_ACKNOWLEDGEMENTS : 0,
				  &r->err);
}

int cmd_framework(struct remote *r)
{
	const struct cli_settings *set = &r->cli->set;

	if (set->framework_role != NULL && set->framework_name == NULL)
		return pk_err_set(&r->err, PK_EINVAL,
				  "--role needs --name; otherwise your SUBSCRIBE names the role");
	struct filter f = { .driver = open_driver(r) };
	if (f.driver == NULL)
		return r->err.code;
	if (!set->verbose)
		pk_log_set_level(PK_LOG_WARN); /* the driver says why it has no master */
	f.subscribed_fd = eventfd(0, EFD_CLOEXEC);
	f.ended_fd = eventfd(0, EFD_CLOEXEC);
	int rc = f.subscribed_fd >= 0 && f.ended_fd >= 0 ? run_filter(&f, set, &r->err)
							 : pk_err_sys(&r->err, errno, "eventfd");
	paddock_close(f.driver);
	if (f.subscribed_fd >= 0)
		close(f.subscribed_fd);
	if (f.ended_fd >= 0)
		close(f.ended_fd);
	pk_buf_release(&f.line);
	return rc;
}
