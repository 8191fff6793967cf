#include "cli/backup/restic_io.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/file.h"
#include "base/mem.h"
#include "base/system/outside.h"
#include "cli/backup/backup_file_io.h"
#include "cli/backup/backup_state_io.h"
#include "cli/backup/s3_credentials.h"
#include "cli/local/local_io.h"
#include "net/proc.h"

#define PIPE_BYTES   (1 << 20)
#define KILL_WAIT_MS 3000
#define WATCH_MS     200
#define MISSES_MAX   3 /* attempts to read a file that the repository lacks */

extern char **environ;

/* ---- settings ---- */

/* Other kinds of restic's repositories start programs, which a schedule must not name. */
static int check_repository(const char *name, struct pk_err *err)
{
	if (*name == '/' || (strncmp(name, "s3:", 3) == 0 && strncmp(name, "s3://", 5) != 0 &&
			     strchr(name, '@') == NULL))
		return 0;
	return pk_err_set(err, PK_EINVAL,
			  "the repository must be an absolute path, or s3:https://HOST/BUCKET "
			  "without a login; "
			  "Amazon's HOST is s3.amazonaws.com");
}

static json_t *read_credentials(struct remote *r)
{
	const char *path = r->cli->set.s3_credentials;
	pk_buf_auto_t text = PK_BUF_INIT;
	json_t *s3 = NULL;

	for (const char *const *name = s3_variables; path == NULL && *name != NULL; name++)
		if (cli_variable(*name) != NULL)
			pk_buf_printf(&text, "%s=%s\n", *name, cli_variable(*name));
	if ((path == NULL || pk_file_read(path, S3_CREDENTIALS_BYTES_MAX, &text, &r->err) == 0) &&
	    (s3 = s3_credentials_parse(pk_buf_bytes(&text), &r->err)) == NULL)
		pk_err_wrap(&r->err, "%s",
			    path != NULL ? path
					 : "give --s3-credentials FILE, or set the variables");
	return s3;
}

json_t *restic_settings_read(struct remote *r, bool is_new)
{
	const char *name = r->cli->args.items[0];
	pk_buf_auto_t passphrase = PK_BUF_INIT;
	json_auto_t *s3 = NULL;
	json_t *settings = NULL;

	if (check_repository(name, &r->err) != 0 ||
	    (*name != '/' && (s3 = read_credentials(r)) == NULL))
		return NULL;
	if (*name == '/' && r->cli->set.s3_credentials != NULL)
		pk_err_set(&r->err, PK_EINVAL, "%s is a directory, and needs no --s3-credentials",
			   name);
	else if (backup_passphrase_read(r, is_new, &passphrase) == 0 &&
		 (settings = json_pack("{ss ss sO*}", "repository", name, "passphrase",
				       pk_buf_str(&passphrase), "s3", s3)) == NULL)
		pk_err_set(&r->err, PK_EINVAL,
			   "the repository's name and its passphrase must be UTF-8");
	return settings;
}

/* ---- one call ---- */

struct call {
	struct net_proc *proc;
	int output, errors; /* files in memory */
	struct net_timer *watch;
	bool ended, succeeded, misses_file;
};

static int check_stop(const struct restic *x)
{
	return x->stop.code != 0 ? pk_err_set(&x->r->err, x->stop.code, "%s", x->stop.text) : 0;
}

int restic_await_pipe(const struct restic *x, int fd, short events)
{
	pk_ignore(poll(&(struct pollfd){ .fd = fd, .events = events }, 1, WATCH_MS),
		  "the next read or write tells");
	net_loop_turn(x->r->loop, false);
	return check_stop(x);
}

/* restic tries a missing file again for minutes. */
static void watch_for_misses(void *owner)
{
	struct call *c = owner;
	char said[8192] = "";
	size_t misses = 0;

	pk_ignore(pread(c->errors, said, sizeof(said) - 1, 0), "restic gives up by itself later");
	for (char *rest = said, *line; (line = strsep(&rest, "\n")) != NULL;)
		misses += strstr(line, "Load(<data/") != NULL &&
			  (strstr(line, "no such file") != NULL ||
			   strstr(line, "does not exist") != NULL);
	c->misses_file = misses >= MISSES_MAX;
	if (c->misses_file)
		pk_ignore(net_proc_kill(c->proc, SIGKILL, NULL), "it may have ended by itself");
}

static void on_end(void *owner, int64_t exit_status, int term_signal)
{
	struct call *c = owner;

	c->ended = true;
	c->succeeded = exit_status == 0 && term_signal == 0;
}

static void add_variable(struct pk_strs *all, const char *name, const char *value)
{
	pk_text_auto_t *both = value != NULL ? pk_asprintf("%s=%s", name, value) : NULL;

	if (both != NULL)
		pk_strs_add(all, pk_bytes_str(both));
}

static struct pk_strs environment_of(const json_t *settings)
{
	struct pk_strs all = PK_STRS_INIT;

	for (char **each = environ; *each != NULL; each++)
		if (strncmp(*each, "RESTIC_", 7) != 0 && strncmp(*each, "AWS_", 4) != 0)
			pk_strs_add(&all, pk_bytes_str(*each));
	add_variable(&all, "RESTIC_REPOSITORY", value_str(settings, "repository"));
	add_variable(&all, "RESTIC_PASSWORD", value_str(settings, "passphrase"));
	for (const char *const *name = s3_variables; *name != NULL; name++)
		add_variable(&all, *name, value_text(value_at(settings, "s3"), *name));
	return all;
}

/* Returns an owned array that borrows the items, and ends with NULL. */
static const char **terminated(const struct pk_strs *list)
{
	const char **array = pk_alloc((list->count + 1) * sizeof(*array));

	for (size_t i = 0; i < list->count; i++)
		array[i] = list->items[i];
	return array;
}

/* A descriptor of 0 is not used. Call call_end in any case. */
static int call_begin(const struct restic *x, const char *const *args, int input, int output,
		      struct call *c)
{
	struct pk_err *err = &x->r->err;

	*c = (struct call){ .output = memfd_create("restic", MFD_CLOEXEC),
			    .errors = memfd_create("restic", MFD_CLOEXEC) };
	if (c->output < 0 || c->errors < 0)
		return pk_err_sys(err, errno, "memfd_create");
	if (check_stop(x) != 0 || check_repository(value_str(x->settings, "repository"), err) != 0)
		return err->code;
	pk_strs_auto_t words = pk_strs_split("restic --no-cache --quiet", " "),
		       variables = environment_of(x->settings);
	for (; *args != NULL; args++)
		pk_strs_add(&words, pk_bytes_str(*args));
	const char **argv = terminated(&words), **env = terminated(&variables);
	const struct net_proc_opts opts = { .argv = argv,
					    .env = env,
					    .stdin_fd = input,
					    .stdout_fd = output > 0 ? output : c->output,
					    .stderr_fd = c->errors };

	c->proc = net_proc_spawn(x->r->loop, &opts, on_end, c, err);
	if (c->proc != NULL) {
		c->watch = net_timer_new(x->r->loop, watch_for_misses, c);
		net_timer_start(c->watch, WATCH_MS, WATCH_MS);
	}
	free(argv);
	free(env);
	if (c->proc == NULL && err->code == PK_ENOENT)
		return pk_err_set(err, PK_ENOENT,
				  "this machine lacks the program restic: run %s install restic",
				  pk_outside_installer());
	return c->proc != NULL ? 0 : err->code;
}

static int read_memory_file(int fd, struct pk_buf *out, struct pk_err *err)
{
	pk_text_auto_t *path = pk_asprintf("/proc/self/fd/%d", fd);

	return pk_file_read(path, BACKUP_BYTES_MAX, out, err);
}

json_t *restic_last_member(const char *output, const char *name)
{
	pk_strs_auto_t lines = pk_strs_split(output, "\n");
	json_t *member = NULL;

	for (size_t i = lines.count; member == NULL && i-- > 0;) {
		json_auto_t *line = value_parse(pk_bytes_str(lines.items[i]), NULL);

		member = value_string(value_text(line, name));
	}
	return member;
}

/* restic's own complaint explains more than the broken pipe that follows from it. */
static int explain_failure(const struct call *c, int rc, struct pk_err *err)
{
	pk_buf_auto_t said = PK_BUF_INIT;

	pk_ignore(read_memory_file(c->errors, &said, NULL),
		  "the failure is reported without its text");
	json_auto_t *message = restic_last_member(pk_buf_str(&said), "message"); /* since 0.18 */
	const char *all = message != NULL ? json_string_value(message) : pk_buf_str(&said);
	const char *fatal = strstr(all, "Fatal: ");
	const char *text = fatal != NULL ? fatal + strlen("Fatal: ") : all;

	if (strstr(text, "wrong password") != NULL)
		rc = pk_err_set(err, PK_EAUTH, "the repository has another passphrase");
	else if (c->misses_file || strstr(text, "repository contains errors") != NULL ||
		 strstr(text, "not found in repository") != NULL)
		rc = pk_err_set(err, PK_ECORRUPT, "the repository has lost data");
	else if (strstr(all, "no space left") != NULL)
		rc = pk_err_set(err, PK_ENOSPC,
				"the disk of the repository or of /tmp is full: make room, or "
				"schedule with a smaller --keep");
	else if (*text != '\0')
		rc = pk_err_set(err, PK_EIO, "restic: %.*s", (int)strcspn(text, "\n"), text);
	else if (rc == 0)
		rc = pk_err_set(
			err, PK_EIO,
			"restic has ended without a message; it may have run out of memory");
	return rc;
}

/* `rc` is the result so far. A restic that is stopped is awaited only briefly, because its disk may hang. */
static int call_end(const struct restic *x, struct call *c, int rc, struct pk_buf *out)
{
	struct remote *r = x->r;

	while (c->proc != NULL && !c->ended && x->stop.code == 0)
		net_loop_turn(r->loop, true);
	if (c->proc != NULL && !c->ended) {
		pk_ignore(net_proc_kill(c->proc, SIGKILL, NULL), "it may have ended by itself");
		local_await(r->loop, &c->ended, KILL_WAIT_MS);
	}
	if (c->proc != NULL && !c->succeeded)
		rc = check_stop(x) != 0 ? r->err.code : explain_failure(c, rc, &r->err);
	if (c->watch != NULL)
		net_timer_free(c->watch);
	if (rc == 0 && out != NULL)
		rc = read_memory_file(c->output, out, &r->err);
	net_proc_free(c->proc);
	if (c->output >= 0)
		close(c->output);
	if (c->errors >= 0)
		close(c->errors);
	return rc;
}

int restic_run(const struct restic *x, const char *const *args, struct pk_buf *out)
{
	struct call c;
	int rc = call_begin(x, args, 0, 0, &c);

	return call_end(x, &c, rc, out);
}

int restic_run_piped(const struct restic *x, const char *const *args, enum restic_pipe piped,
		     restic_stream_f *stream, const void *arg, struct pk_buf *out)
{
	bool feeds = piped == RESTIC_INPUT;
	struct call c;
	int ends[2];

	if (pipe2(ends, O_CLOEXEC) != 0)
		return pk_err_sys(&x->r->err, errno, "pipe");
	pk_ignore(fcntl(ends[0], F_SETPIPE_SZ, PIPE_BYTES), "a small pipe is only slower");
	signal(SIGPIPE, SIG_IGN);
	int ours = ends[feeds ? 1 : 0], theirs = ends[feeds ? 0 : 1];
	int rc = call_begin(x, args, feeds ? theirs : 0, feeds ? 0 : theirs, &c);

	close(theirs);
	pk_ignore(fcntl(ours, F_SETFL, O_NONBLOCK), "it cannot fail on our own pipe");
	if (rc == 0 && (rc = stream(x, arg, ours)) != 0)
		pk_ignore(net_proc_kill(c.proc, SIGKILL, NULL), "it may have ended by itself");
	close(ours);
	return call_end(x, &c, rc, out);
}
