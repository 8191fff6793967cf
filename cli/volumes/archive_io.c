/* paddock volume export and paddock volume import. */
#include "cli/volumes/archive_io.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/encode.h"
#include "base/mem.h"
#include "cli/local/local_io.h"
#include "cli/tasks/task_io.h"
#include "cli/volumes/loss_io.h"
#include "cli/volumes/volume_io.h"
#include "cli/volumes/volumes.h"

#define PIECE_BYTES       (256 << 10)
#define REFUSAL_BYTES_MAX 4096
#define SILENCE_MS        300000
#define STALL_MINUTES     30
#define POLL_MS           200

struct archive_call {
	struct remote *remote;
	const char *name;
	int fd;
	struct api_client client;
	struct net_http_call *call; /* NULL once it has ended */
	struct pk_buf refusal;
	struct pk_buf unwritten; /* of an export, whose call pauses meanwhile */
	int64_t bytes, shown_ms;
	bool blocked;
	int rc;
};

/* An app's id does not stand for volumes without a slot, unless it has no others. */
static void keep_current(json_t *volumes)
{
	bool has_current = false;

	DOC_EACH (each, volumes)
		has_current |= value_at(each.at, "slot") != NULL;
	for (size_t k = json_array_size(volumes); has_current && k-- > 0;)
		if (value_at(json_array_get(volumes, k), "slot") == NULL)
			json_array_remove(volumes, k);
}

static int find(struct remote *r, const char *word, bool takes_any, json_t **volume)
{
	json_auto_t *all = NULL, *owned = json_array();

	if (volume_list_all(r, &all) != 0)
		return r->err.code;
	json_t *found = volumes_pick(all, word, NULL, &r->err);

	DOC_EACH (each, found == NULL ? all : NULL) {
		if (value_is(each.at, "kind", "persistent") && volumes_is_of(each.at, word))
			json_array_append(owned, each.at);
	}
	keep_current(owned);
	while (takes_any && json_array_size(owned) > 1 &&
	       json_equal(value_at(json_array_get(owned, 0), "instance"),
			  value_at(doc_last(owned), "instance")))
		json_array_remove(owned, 0);
	if (json_array_size(owned) > 1)
		return pk_err_set(&r->err, PK_ENOENT,
				  "%s has %zu volumes: name one of paddock volume list, such as %s",
				  word, json_array_size(owned), value_str(doc_last(owned), "name"));
	if (found == NULL && (found = doc_last(owned)) == NULL)
		return r->err.code;
	if (!value_is(found, "kind", "persistent"))
		return pk_err_set(&r->err, PK_ESTATE,
				  "%s is an external volume, whose data lies outside the cluster: "
				  "use the tools of its storage",
				  word);
	*volume = json_incref(found);
	return 0;
}

int volume_find(struct remote *r, const char *word, json_t **volume)
{
	return find(r, word, false, volume);
}

int volume_find_of_instance(struct remote *r, const char *word, json_t **volume)
{
	return find(r, word, true, volume);
}

/* ---- one streamed call ---- */

static void count_bytes(struct archive_call *x, size_t len)
{
	x->bytes += (int64_t)len;
	if (net_now_ms(x->remote->loop) - x->shown_ms < POLL_MS)
		return;
	x->shown_ms = net_now_ms(x->remote->loop);
	cli_progress("%.50s: %lld MiB", x->name, (long long)(x->bytes >> 20));
}

static void on_head(void *owner, const struct net_http_answer *a)
{
	((struct archive_call *)owner)->remote->status = a->status;
}

static void on_bytes(void *owner, struct pk_bytes piece)
{
	struct archive_call *x = owner;

	if (x->remote->status != 200) {
		if (x->refusal.len < REFUSAL_BYTES_MAX)
			pk_buf_add_bytes(&x->refusal, piece);
		return;
	}
	pk_buf_add_bytes(&x->unwritten, piece);
	count_bytes(x, piece.len);
}

static void on_done(void *owner, const struct net_http_answer *a, const struct pk_err *err)
{
	struct archive_call *x = owner;

	x->call = NULL;
	if (x->rc == 0 && x->remote->status > 200)
		x->rc = remote_refused(x->remote, x->remote->status, pk_buf_bytes(&x->refusal));
	else if (x->rc == 0 && a == NULL)
		x->rc = pk_err_set(&x->remote->err, PK_EIO,
				   "the transfer was cut off (%s); the agent's log may say why",
				   err->text);
}

static void on_drain(void *owner)
{
	((struct archive_call *)owner)->blocked = false;
}

/* Finds the volume's agent. With `unused` it waits for the container of a task that has just ended. */
static int reach_agent(struct remote *r, const json_t *volume, bool unused, struct peer *peer)
{
	int64_t until_ms = net_now_ms(r->loop) + r->timeout_ms;
	json_auto_t *agent = NULL;

	if (agent_by_id(r, value_str(volume, "agent_id"), &agent) != 0 ||
	    agent_address(r, agent, peer) != 0)
		return r->err.code;
	for (;; local_pause(r->loop, POLL_MS)) {
		json_auto_t *list = NULL;

		if (volume_ask_agent(r, agent, &list) != 0)
			return r->status == 404
				       ? pk_err_set(&r->err, PK_ESTATE,
						    "the agent of %s cannot transfer volumes; "
						    "Paddock's can",
						    agent_name(agent))
				       : pk_err_wrap(&r->err, "the agent of %s", agent_name(agent));
		if (!unused || net_now_ms(r->loop) >= until_ms ||
		    !value_flag(doc_find(value_at(list, "volumes"), "id", value_str(volume, "id")),
				"in_use"))
			return 0;
	}
}

static void call_begin(struct archive_call *x, const json_t *volume, bool import, bool replace)
{
	static const struct net_http_call_ops ops = { on_done, on_head, on_bytes, on_drain };
	pk_buf_auto_t target = PK_BUF_INIT;
	struct peer peer;

	if ((x->rc = reach_agent(x->remote, volume, import, &peer)) != 0 ||
	    (x->rc = remote_connect(x->remote, &peer, &x->client)) != 0)
		return;
	pk_buf_printf(&target, "/paddock/volumes/archive?%sid=", replace ? "replace=true&" : "");
	pk_percent_encode(value_str(volume, "id"), PK_PERCENT_UNRESERVED, &target);
	if (value_text(volume, "role") != NULL) {
		pk_buf_add_str(&target, "&role=");
		pk_percent_encode(value_str(volume, "role"), PK_PERCENT_UNRESERVED, &target);
	}
	struct net_http_ask ask = { .method = import ? "PUT" : "GET",
				    .target = pk_buf_str(&target),
				    .chunked = import,
				    .more = import,
				    .timeout_ms = import ? INT32_MAX : SILENCE_MS,
				    .silence_ms = import ? SILENCE_MS : 0 };

	x->name = value_str(volume, "name");
	x->remote->status = 0;
	x->call = api_client_call(&x->client, ask, "application/x-tar", &ops, x);
}

static int call_end(struct archive_call *x)
{
	while (x->rc == 0 && x->call != NULL)
		net_loop_turn(x->remote->loop, true);
	cli_progress_end();
	api_client_close(&x->client);
	pk_buf_release(&x->refusal);
	return x->rc;
}

static void await_reader(struct archive_call *x)
{
	if (x->call != NULL && !x->blocked)
		net_http_call_pause(x->call);
	x->blocked = true;
	pk_ignore(poll(&(struct pollfd){ .fd = x->fd, .events = POLLOUT }, 1, POLL_MS),
		  "the next write tells");
	net_loop_turn(x->remote->loop, false);
}

static void write_received(struct archive_call *x, const struct pk_err *stop)
{
	int64_t until_ms = net_now_ms(x->remote->loop) + STALL_MINUTES * 60000LL;

	for (size_t done = 0; done < x->unwritten.len && x->rc == 0 && stop->code == 0;) {
		ssize_t written = write(x->fd, x->unwritten.data + done, x->unwritten.len - done);

		if (written >= 0)
			done += (size_t)written;
		else if (errno != EINTR && errno != EAGAIN)
			x->rc = pk_err_sys(&x->remote->err, errno, "write the archive");
		else if (net_now_ms(x->remote->loop) >= until_ms)
			x->rc = pk_err_set(&x->remote->err, PK_EIO,
					   "the archive's reader has stalled for %d minutes",
					   STALL_MINUTES);
		else
			await_reader(x);
	}
	pk_buf_clear(&x->unwritten);
	if (x->call != NULL && x->blocked)
		net_http_call_resume(x->call);
	x->blocked = false;
}

static void on_silence(void *owner)
{
	struct archive_call *x = owner;

	if (x->rc == 0 && x->unwritten.len == 0)
		x->rc = pk_err_set(&x->remote->err, PK_EIO,
				   "the transfer was cut off, because the agent is silent");
}

/* The call's own limit for silence would also count the pauses for a slow reader. */
int volume_export_until(struct remote *r, const json_t *volume, int fd, const struct pk_err *stop)
{
	struct archive_call x = { .remote = r, .fd = fd };
	struct net_timer *silence = net_timer_new(r->loop, on_silence, &x);

	call_begin(&x, volume, false, false);
	net_timer_start(silence, SILENCE_MS, POLL_MS);
	while (x.rc == 0 && x.call != NULL) {
		net_loop_turn(r->loop, stop->code == 0);
		if (x.unwritten.len > 0) {
			write_received(&x, stop);
			net_timer_start(silence, SILENCE_MS, POLL_MS);
		}
		if (stop->code != 0)
			x.rc = pk_err_set(&r->err, stop->code, "%s", stop->text);
	}
	net_timer_free(silence);
	pk_buf_release(&x.unwritten);
	return call_end(&x);
}

static void upload(struct archive_call *x, const struct pk_err *stop)
{
	static char piece[PIECE_BYTES];

	for (; x->rc == 0 && x->call != NULL && x->remote->status == 0;
	     net_loop_turn(x->remote->loop, x->blocked && x->rc == 0)) {
		if (stop->code != 0)
			x->rc = pk_err_set(&x->remote->err, stop->code, "%s", stop->text);
		if (x->rc != 0 || x->blocked ||
		    poll(&(struct pollfd){ .fd = x->fd, .events = POLLIN }, 1, POLL_MS) <= 0)
			continue;
		ssize_t got = read(x->fd, piece, sizeof(piece));

		if (got < 0)
			x->rc = pk_err_sys(&x->remote->err, errno, "read the archive");
		if (got == 0)
			net_http_call_end(x->call);
		if (got <= 0)
			return;
		x->blocked = !net_http_call_write(x->call, pk_bytes(piece, (size_t)got));
		count_bytes(x, (size_t)got);
	}
}

int volume_import_until(struct remote *r, const json_t *volume, int fd, bool replace,
			const struct pk_err *stop)
{
	struct archive_call x = { .remote = r, .fd = fd };

	call_begin(&x, volume, true, replace);
	upload(&x, stop);
	if (call_end(&x) != 0 && r->status == 412)
		return pk_err_set(&r->err, PK_EEXIST,
				  "%s is not empty: --replace replaces its files", x.name);
	return x.rc;
}

/* ---- commands ---- */

/* An earlier archive is replaced only by a whole one. A device or a pipe is written directly. */
static int export_to_file(struct remote *r, const json_t *volume, const char *path)
{
	struct stat st;
	bool direct = lstat(path, &st) == 0 && !S_ISREG(st.st_mode);
	pk_text_auto_t *draft = pk_asprintf("%s.partial-XXXXXX", path);
	int fd = direct ? open(path, O_WRONLY | O_TRUNC | O_CLOEXEC) : mkostemp(draft, O_CLOEXEC);
	int rc = fd >= 0 ? volume_export_until(r, volume, fd, &PK_ERR_INIT)
			 : pk_err_sys(&r->err, errno, "create %s", path);

	if (rc == 0 && !direct && (fsync(fd) != 0 || rename(draft, path) != 0))
		rc = pk_err_sys(&r->err, errno, "write %s", path);
	if (rc != 0 && !direct && fd >= 0)
		pk_ignore(unlink(draft), "its name says that it is not whole");
	if (fd >= 0)
		close(fd);
	return rc;
}

static void report(const struct remote *r, const json_t *volume, const char *verb,
		   const char *preposition)
{
	const char *path = r->cli->args.items[1];

	if (r->cli->set.json)
		doc_print(volume);
	else
		cli_say("%s %s %s %s", verb, value_str(volume, "name"), preposition,
			strcmp(path, "-") == 0 ? "standard input" : path);
}

int cmd_volume_export(struct remote *r)
{
	const char *path = r->cli->args.items[1];
	json_auto_t *volume = NULL;

	if (strcmp(path, "-") == 0 && isatty(STDOUT_FILENO))
		return pk_err_set(&r->err, PK_EINVAL,
				  "standard output is a terminal: name a file, or use a pipe");
	if (volume_find(r, r->cli->args.items[0], &volume) != 0)
		return r->err.code;
	if (value_is(volume, "state", "in use"))
		cli_note("%s is in use, so its files may change while they are read. For a "
			 "consistent copy of a database, stop the app first",
			 value_str(volume, "name"));
	if (strcmp(path, "-") == 0)
		return volume_export_until(r, volume, STDOUT_FILENO, &PK_ERR_INIT);
	if (export_to_file(r, volume, path) != 0)
		return r->err.code;
	report(r, volume, "exported", "to");
	return 0;
}

int cmd_volume_import(struct remote *r)
{
	const char *path = r->cli->args.items[1];
	int fd = strcmp(path, "-") == 0 ? dup(STDIN_FILENO) : open(path, O_RDONLY | O_CLOEXEC);
	json_auto_t *volume = NULL;

	if (fd < 0)
		return pk_err_sys(&r->err, errno, "open %s", path);
	int rc = volume_find(r, r->cli->args.items[0], &volume);

	if (rc == 0 && value_is(volume, "state", "in use"))
		rc = pk_err_set(&r->err, PK_EEXIST,
				"%s is in use: stop the services that mount it first, as with "
				"paddock app scale %s 0",
				value_str(volume, "name"), value_text_or(volume, "owner", "APP"));
	if (rc == 0 && r->cli->set.volume_replace && loss_note_replace(r, volume))
		rc = loss_confirm(r, value_str(volume, "name"));
	if (rc == 0)
		rc = volume_import_until(r, volume, fd, r->cli->set.volume_replace, &PK_ERR_INIT);
	if (rc == 0)
		report(r, volume, "imported", "from");
	close(fd);
	return rc;
}
