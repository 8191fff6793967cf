/*
 * paddock exec: a command in a container nested in a task's, by the agent's v1 API.
 *
 *     LAUNCH_NESTED_CONTAINER_SESSION   its answer streams the output; closing it ends the command
 *     ATTACH_CONTAINER_INPUT            its body streams input and window sizes; empty data is EOF
 *     WAIT_NESTED_CONTAINER             the wait status
 */
#include "cli/tasks/exec_io.h"

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/wait.h>
#include <termios.h>
#include <unistd.h>

#include "base/base64.h"
#include "base/rng.h"
#include "cli/tasks/launch_io.h"
#include "cli/tasks/output_io.h"
#include "mesosproto/recordio.h"

#define INPUT_BYTES       32768
#define INPUT_POLL_MS     50 /* so that the reading thread notices the end */
#define RECORD_BYTES_MAX  (16u << 20)
#define REFUSAL_BYTES_MAX 4096
#define HEARTBEAT_MS      10000
#define FOREVER_MS        INT32_MAX
#define JSON              "application/json"
#define RECORDIO          "application/recordio"

struct session {
	struct remote *r;
	const struct exec_opts *opts;
	struct api_client client;
	json_t *container_id;
	bool done;
	int rc;
	/* output */
	unsigned status;
	struct recordio records;
	struct pk_buf refusal;
	struct pk_buf gathered[OUTPUT_STREAMS]; /* for --json */
	/* input; `chunk` belongs to the pool's thread while `reading` */
	struct net_http_call *input; /* NULL once nothing more may be written */
	bool reading, input_ended;
	uint8_t chunk[INPUT_BYTES];
	ssize_t chunk_len; /* -1: nothing yet */
};

static void finish(struct session *s, int rc)
{
	if (!s->done)
		s->rc = rc;
	s->done = true;
}

static json_t *window_size(void)
{
	struct winsize size = { 0 };

	if (ioctl(STDIN_FILENO, TIOCGWINSZ, &size) != 0 || size.ws_col == 0)
		size = (struct winsize){ .ws_row = 24, .ws_col = 80 };
	return json_pack("{s:{s:i, s:i}}", "window_size", "rows", size.ws_row, "columns",
			 size.ws_col);
}

/* ---- input ---- */

/* Takes fields. */
static void add_input_record(struct pk_buf *out, json_t *fields)
{
	json_auto_t *call = remote_v1_call("ATTACH_CONTAINER_INPUT", fields);
	pk_buf_auto_t text = PK_BUF_INIT;

	value_format(call, &text);
	recordio_add(out, pk_buf_bytes(&text));
}

/* Takes io. Returns whether more may be sent now. */
static bool send_io(struct session *s, json_t *io)
{
	pk_buf_auto_t record = PK_BUF_INIT;

	add_input_record(&record, json_pack("{s:s, s:o}", "type", "PROCESS_IO", "process_io", io));

	return s->input != NULL && net_http_call_write(s->input, pk_buf_bytes(&record));
}

static bool send_data(struct session *s, struct pk_bytes data)
{
	pk_buf_auto_t text = PK_BUF_INIT;

	pk_base64_encode(data, &text);

	return send_io(s, remote_v1_call("DATA", json_pack("{s:s, s:s}", "type", "STDIN", "data",
							   pk_buf_str(&text))));
}

static void end_input(struct session *s)
{
	s->input_ended = true;
	if (s->r->cli->set.tty) { /* a terminal's input is never closed: it gets Ctrl-D */
		if (s->opts->input >= 0)
			send_data(s, pk_bytes_str("\004"));
		return;
	}
	send_data(s, PK_BYTES_NONE);
	if (s->input != NULL)
		net_http_call_end(s->input);
	s->input = NULL;
}

/* On a pool thread: standard input may be a file, which a loop cannot watch. */
static void read_chunk(void *owner)
{
	struct session *s = owner;
	struct pollfd in = { .fd = s->opts->input, .events = POLLIN };

	s->chunk_len = -1;
	if (poll(&in, 1, INPUT_POLL_MS) == 1) {
		ssize_t n = read(s->opts->input, s->chunk, sizeof(s->chunk));

		s->chunk_len = n > 0 ? n : 0;
	}
}

static void read_input(void *owner);

static void on_chunk(void *owner)
{
	struct session *s = owner;

	s->reading = false;
	if (s->chunk_len == 0)
		end_input(s);
	else if (s->chunk_len < 0 || send_data(s, pk_bytes(s->chunk, (size_t)s->chunk_len)))
		read_input(s);
}

static void read_input(void *owner)
{
	struct session *s = owner;

	if (s->reading || s->done || s->input_ended || s->input == NULL)
		return;
	s->reading = true;
	net_work_run(s->r->loop, read_chunk, on_chunk, s);
}

static void on_input_done(void *owner, const struct net_http_answer *a, const struct pk_err *err)
{
	struct session *s = owner;

	pk_ignore(err, "a command may end before its input does");
	s->input = NULL;
	if (a != NULL && a->status == 403 && s->opts->input >= 0)
		finish(s, remote_refused(s->r, a->status, a->body));
}

static void open_input(struct session *s)
{
	static const struct net_http_call_ops ops = { .on_done = on_input_done,
						      .on_drain = read_input };
	const struct net_http_field fields[] = { { "Content-Type", RECORDIO },
						 { "Message-Content-Type", JSON },
						 { "Accept", JSON } };
	pk_buf_auto_t first = PK_BUF_INIT;

	add_input_record(&first, json_pack("{s:s, s:O}", "type", "CONTAINER_ID", "container_id",
					   s->container_id));
	struct net_http_ask ask = { .method = "POST",
				    .target = "/api/v1",
				    .fields = fields,
				    .field_count = PK_COUNT(fields),
				    .body = pk_buf_bytes(&first),
				    .chunked = true,
				    .more = true,
				    .timeout_ms = FOREVER_MS };
	s->input = api_client_call(&s->client, ask, NULL, &ops, s);
	if (s->opts->input >= 0)
		read_input(s);
	else
		end_input(s);
}

static void on_heartbeat(void *owner)
{
	send_io(owner, remote_v1_call("CONTROL", remote_v1_call("HEARTBEAT", json_object())));
}

static void on_signal(void *owner, int signum)
{
	struct session *s = owner;

	if (signum != SIGWINCH)
		finish(s, pk_err_set(&s->r->err, PK_ECLOSED, "interrupted"));
	else if (s->r->cli->set.tty)
		send_io(s, remote_v1_call("CONTROL", remote_v1_call("TTY_INFO", window_size())));
}

/* ---- output ---- */

static bool write_all(int fd, struct pk_bytes data)
{
	for (size_t done = 0; done < data.len;) {
		ssize_t n = write(fd, data.data + done, data.len - done);

		if (n < 0 && errno != EINTR)
			return false;
		done += n > 0 ? (size_t)n : 0;
	}
	return true;
}

static int on_record(void *owner, struct pk_bytes record, struct pk_err *err)
{
	struct session *s = owner;
	json_auto_t *io = value_parse(record, err);
	bool errors = value_is(io, "data.type", "STDERR");
	struct pk_buf *data = &s->gathered[errors];
	int rc = io != NULL ? pk_base64_decode(pk_bytes_str(value_str(io, "data.data")), data, err)
			    : PK_EPROTO;

	if (rc != 0 || s->r->cli->set.json || data->len == 0)
		return rc;
	if (!write_all(errors ? STDERR_FILENO : s->opts->output, pk_buf_bytes(data)))
		return pk_err_set(err, PK_ECLOSED, "the output cannot be written");
	pk_buf_clear(data);
	return 0;
}

static void on_head(void *owner, const struct net_http_answer *a)
{
	struct session *s = owner;

	s->status = a->status;
	if (a->status == 200)
		open_input(s);
}

static void on_bytes(void *owner, struct pk_bytes piece)
{
	struct session *s = owner;

	if (s->status != 200 && s->refusal.len < REFUSAL_BYTES_MAX)
		pk_buf_add_bytes(&s->refusal, piece);
	if (s->status == 200 && !s->done &&
	    recordio_feed(&s->records, piece, on_record, s, &s->r->err) != 0)
		finish(s, PK_EPROTO);
}

static void on_done(void *owner, const struct net_http_answer *a, const struct pk_err *err)
{
	struct session *s = owner;

	if (a == NULL)
		finish(s, pk_err_set(&s->r->err, PK_ETIMEDOUT, "the agent: %s", err->text));
	else if (a->status != 200)
		finish(s, remote_refused(s->r, a->status, pk_buf_bytes(&s->refusal)));
	else
		finish(s, 0);
}

static json_t *launch_call(const struct session *s)
{
	const struct cli *c = s->r->cli;
	json_t *fields = json_pack(
		"{s:O, s:o}", "container_id", s->container_id, "command",
		doc_program(&(struct pk_strs){ s->opts->words, s->opts->word_count }, 0));

	if (c->set.tty) {
		json_object_set_new(
			fields, "container",
			json_pack("{s:s, s:o}", "type", "MESOS", "tty_info", window_size()));
		launch_add_variable(fields, "TERM",
				    cli_variable("TERM") != NULL ? cli_variable("TERM") : "xterm");
	}
	return remote_v1_call("LAUNCH_NESTED_CONTAINER_SESSION", fields);
}

static void open_output(struct session *s)
{
	static const struct net_http_call_ops ops = { .on_head = on_head,
						      .on_bytes = on_bytes,
						      .on_done = on_done };
	const struct net_http_field fields[] = { { "Content-Type", JSON },
						 { "Accept", RECORDIO },
						 { "Message-Accept", JSON } };
	json_auto_t *call = launch_call(s);
	pk_buf_auto_t body = PK_BUF_INIT;

	value_format(call, &body);
	struct net_http_ask ask = { .method = "POST",
				    .target = "/api/v1",
				    .fields = fields,
				    .field_count = PK_COUNT(fields),
				    .body = pk_buf_bytes(&body) };
	api_client_call(&s->client, ask, NULL, &ops, s);
}

/* ---- the session ---- */

/* Returns whether *before has to be restored. */
static bool make_raw(const struct cli_settings *set, struct termios *before)
{
	if (!set->tty || !set->interactive || tcgetattr(STDIN_FILENO, before) != 0)
		return false;
	struct termios raw = *before;
	cfmakeraw(&raw);
	return tcsetattr(STDIN_FILENO, TCSANOW, &raw) == 0;
}

static int converse(struct session *s, const struct pk_err *stop)
{
	static const int watched[] = { SIGWINCH, SIGINT, SIGTERM, SIGHUP };
	struct net_signal *signals[PK_COUNT(watched)];
	struct net_timer *heartbeat = net_timer_new(s->r->loop, on_heartbeat, s);
	struct termios before;

	for (size_t i = 0; i < PK_COUNT(watched); i++)
		signals[i] = net_signal_on(s->r->loop, watched[i], on_signal, s, &s->r->err);
	bool raw = make_raw(&s->r->cli->set, &before);
	net_timer_start(heartbeat, HEARTBEAT_MS, HEARTBEAT_MS);
	open_output(s);
	while (!s->done || s->reading) {
		net_loop_turn(s->r->loop, stop->code == 0 || s->done);
		if (stop->code != 0 && !s->done)
			finish(s, pk_err_set(&s->r->err, stop->code, "%s", stop->text));
	}
	if (raw)
		pk_ignore(tcsetattr(STDIN_FILENO, TCSADRAIN, &before), "the terminal may be gone");
	net_timer_free(heartbeat);
	for (size_t i = 0; i < PK_COUNT(watched); i++)
		net_signal_free(signals[i]);
	return s->rc;
}

/* Returns the command's exit status as a shell gives it, or a negative code. */
static int collect(struct session *s, const struct peer *agent)
{
	json_auto_t *fields = json_pack("{s:O}", "container_id", s->container_id), *answer = NULL;
	int rc = remote_agent_call(s->r, agent, "WAIT_NESTED_CONTAINER", json_incref(fields),
				   &answer);
	const json_t *known = value_at(answer, "wait_nested_container.exit_status");
	int status = (int)json_integer_value(known);

	if (rc != 0)
		return rc;
	if (known == NULL)
		return pk_err_set(&s->r->err, PK_ESTATE, "the command has no exit status: %s",
				  value_str(answer, "wait_nested_container.message"));
	pk_ignore(remote_agent_call(s->r, agent, "REMOVE_NESTED_CONTAINER", json_incref(fields),
				    NULL),
		  "else its files go with the task's");
	return WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status);
}

int exec_run(struct remote *r, const json_t *task, const struct exec_opts *opts)
{
	return exec_run_until(r, task, opts, &PK_ERR_INIT);
}

int exec_run_until(struct remote *r, const json_t *task, const struct exec_opts *opts,
		   const struct pk_err *stop)
{
	struct session s = { .r = r, .opts = opts, .records.record_bytes_max = RECORD_BYTES_MAX };
	struct peer agent;
	uint64_t id;

	if (pk_random_secret(&id, sizeof(id), &r->err) != 0 ||
	    agent_address_by_id(r, value_str(task, "slave_id"), &agent) != 0 ||
	    remote_connect(r, &agent, &s.client) != 0)
		return r->err.code;
	s.container_id = json_pack("{s:o, s:O}", "value",
				   json_sprintf("%s-%016" PRIx64, opts->purpose, id), "parent",
				   task_container_id(task));
	int rc = converse(&s, stop);
	api_client_close(&s.client);
	if (rc == 0)
		rc = collect(&s, &agent);
	if (rc >= 0 && r->cli->set.json)
		output_print_result(NULL, rc, s.gathered);
	json_decref(s.container_id);
	recordio_release(&s.records);
	pk_buf_release(&s.refusal);
	pk_buf_release(&s.gathered[OUTPUT_STDOUT]);
	pk_buf_release(&s.gathered[OUTPUT_STDERR]);
	return rc;
}

int cmd_exec(struct remote *r)
{
	const struct cli *c = r->cli;
	const struct exec_opts opts = { "exec", c->args.items + 1, c->args.count - 1,
					c->set.interactive ? STDIN_FILENO : -1, STDOUT_FILENO };
	json_auto_t *task = NULL;
	int rc = task_find_running(r, c->args.items[0], &task);

	return rc == 0 ? exec_run(r, task, &opts) : rc;
}
