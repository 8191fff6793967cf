/*
 * Requests are HTTP/1.0, so every body is plain bytes up to the end of the connection, just like
 * the streams of attach and exec, for which the Engine leaves HTTP.
 */
#include "container/docker/engine.h"

#include <errno.h>
#include <jansson.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/base64.h"
#include "container/sys.h"

#define HEAD_BYTES_MAX  8192
#define API_MINOR_MAX   44
#define PIECE_BYTES     (32 << 10)
#define GO_MODE_SYMLINK (1 << 27) /* in Go's fs.FileMode */

struct engine engine_of(const struct record *r)
{
	return (struct engine){ .a = r->a,
				.socket = r->plan->docker_socket,
				.timeout_ms = ENGINE_TIMEOUT_MS };
}

const char *engine_request(const struct record *r, const char *method, const char *rest)
{
	return arena_printf(r->a, "%s /containers/mesos-%s%s", method, arena_escape(r->a, r->name),
			    rest);
}

static int unreachable(const struct engine *e, const char *why, struct pk_err *err)
{
	if (e->plugin != NULL)
		return pk_err_set(err, PK_EAGAIN,
				  "The volume plugin %s at %s cannot be reached: %s", e->plugin,
				  e->socket, why);
	return pk_err_set(err, PK_EAGAIN, "The Docker Engine at %s cannot be reached: %s",
			  e->socket, why);
}

static int receive(const struct engine *e, int fd, void *to, size_t bytes, struct pk_err *err)
{
	ssize_t n;

	while ((n = recv(fd, to, bytes, MSG_DONTWAIT)) < 0 && errno == EAGAIN) {
		int rc = sys_wait(fd, e->timeout_ms, e->cancellable, err);

		if (rc == PK_ETIMEDOUT && e->plugin != NULL)
			return pk_err_set(err, PK_EAGAIN,
					  "The volume plugin %s has not answered within %g s "
					  "(--paddock.volumePluginTimeout)",
					  e->plugin, e->timeout_ms / 1000.0);
		if (rc != 0)
			return rc == PK_ETIMEDOUT ? unreachable(e, "it does not answer", err) : rc;
	}
	return n >= 0 ? (int)n : unreachable(e, strerror(errno), err);
}

int engine_read(const struct engine *e, int fd, struct pk_buf *to, struct pk_err *err)
{
	if (to->len > SYS_FILE_BYTES_MAX)
		return pk_err_set(err, PK_ELIMIT, "The answer from %s has no end", e->socket);
	int n = receive(e, fd, pk_buf_reserve(to, PIECE_BYTES), PIECE_BYTES, err);

	to->len += n > 0 ? (size_t)n : 0;
	return n;
}

/* Returns the rest of the reply, which a NUL follows; `data` is NULL after an error. */
static struct pk_bytes read_bytes(const struct engine *e, int fd, struct pk_err *err)
{
	struct pk_buf body = PK_BUF_INIT;
	struct pk_bytes all = { 0 };
	int n;

	do
		n = engine_read(e, fd, &body, err);
	while (n > 0);
	if (n == 0)
		all = pk_bytes(memcpy(pk_arena_alloc(e->a, body.len + 1), body.data, body.len),
			       body.len);
	pk_buf_release(&body);
	return all;
}

static const char *read_body(const struct engine *e, int fd, struct pk_err *err)
{
	return (const char *)read_bytes(e, fd, err).data;
}

/* Reads the reply's head byte by byte, so that the body stays in the socket. Returns the status. */
static int read_head(const struct engine *e, int fd, char head[HEAD_BYTES_MAX], struct pk_err *err)
{
	memset(head, 0, HEAD_BYTES_MAX);
	for (size_t len = 0; len < 4 || strcmp(head + len - 4, "\r\n\r\n") != 0; len++) {
		int n = len + 1 < HEAD_BYTES_MAX ? receive(e, fd, head + len, 1, err) : 0;

		if (n <= 0)
			return n < 0 ? n : unreachable(e, "its answer broke off", err);
	}
	long status = strtol(head + strlen("HTTP/1.x"), NULL, 10);

	if (text_after(head, "HTTP/1.") == NULL || status < 100 || status > 599)
		return unreachable(e, "its answer is not HTTP", err);
	return (int)status;
}

static int refusal(const struct engine *e, int fd, int status, struct pk_err *err)
{
	const char *message = read_body(e, fd, err);
	json_t *reply = json_loads(message, 0, NULL);

	json_unpack(reply, "{ss}", e->plugin != NULL ? "Err" : "message", &message);
	pk_err_set(err, status == 404 ? PK_ENOENT : PK_EIO, "%s: %s",
		   e->plugin != NULL ? arena_printf(e->a, "The volume plugin %s", e->plugin)
				     : "Docker Engine",
		   text_set(message) ? message : arena_printf(e->a, "status %d", status));
	json_decref(reply);
	return err->code;
}

/* A server that has stopped with a full backlog would block connect for ever. */
static bool limit_connect(const struct engine *e, int fd)
{
	struct timeval limit = { e->timeout_ms / 1000, e->timeout_ms % 1000 * 1000L };

	return setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit)) == 0;
}

static int send_request(const struct engine *e, const char *request, const char *field,
			const char *body, char head[HEAD_BYTES_MAX], struct pk_err *err)
{
	struct sockaddr_un address = { .sun_family = AF_UNIX };
	const char *text = arena_printf(
		e->a,
		"%s HTTP/1.0\r\nHost: docker\r\n%s%s"
		"Content-Type: application/json\r\nContent-Length: %zu\r\n\r\n%s",
		request, field != NULL ? field : "", field != NULL ? "\r\n" : "",
		body != NULL ? strlen(body) : 0, body != NULL ? body : "");
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0), status;

	snprintf(address.sun_path, sizeof(address.sun_path), "%s", e->socket);
	if (fd < 0 || (e->plugin != NULL && !limit_connect(e, fd)) ||
	    connect(fd, (struct sockaddr *)&address, sizeof(address)) != 0 ||
	    !sys_send(fd, pk_bytes_str(text)))
		status = unreachable(e, strerror(errno), err);
	else if ((status = read_head(e, fd, head, err)) >= 400)
		status = refusal(e, fd, status, err);
	if (status < 0)
		sys_close(fd);
	return status < 0 ? status : fd;
}

static int send_versioned(const struct engine *e, const char *request, const char *field,
			  const char *body, char head[HEAD_BYTES_MAX], struct pk_err *err)
{
	static const char version_field[] = "\r\nApi-Version: 1.";
	int fd = send_request(e, "GET /_ping", NULL, NULL, head, err);

	sys_close(fd);
	if (fd < 0 && fd != PK_EIO &&
	    fd != PK_ENOENT) /* a proxy of the socket may refuse the ping */
		return fd;
	const char *told = strcasestr(head, version_field), *path = strchr(request, '/');
	long minor = told != NULL ? strtol(told + strlen(version_field), NULL, 10) : 0;

	if (minor > 0)
		request = arena_printf(e->a, "%.*s/v1.%ld%s", (int)(path - request), request,
				       minor < API_MINOR_MAX ? minor : API_MINOR_MAX, path);
	return send_request(e, request, field, body, head, err);
}

int engine_open(const struct engine *e, const char *request, const char *field, const char *body,
		struct pk_err *err)
{
	char head[HEAD_BYTES_MAX] = "";

	return (e->plugin != NULL ? send_request : send_versioned)(e, request, field, body, head,
								   err);
}

int engine_is_link(const struct engine *e, const char *request, bool *link, struct pk_err *err)
{
	static const char stat_field[] = "\r\nX-Docker-Container-Path-Stat: ";
	char head[HEAD_BYTES_MAX] = "";
	struct pk_buf text = PK_BUF_INIT;
	json_int_t mode = 0;
	int fd = send_versioned(e, request, NULL, NULL, head, err);

	if (fd < 0)
		return fd;
	close(fd);
	const char *field = strcasestr(head, stat_field);
	const char *value = field != NULL ? field + strlen(stat_field) : "";
	int rc = pk_base64_decode_any(pk_bytes(value, strcspn(value, "\r")), &text, err);
	json_auto_t *facts = json_loads(pk_buf_str(&text), 0, NULL);

	pk_buf_release(&text);
	if (rc != 0 || json_unpack(facts, "{sI}", "mode", &mode) != 0)
		return pk_err_set(err, PK_EPROTO, "The Docker Engine did not tell a file's type");
	*link = (mode & GO_MODE_SYMLINK) != 0;
	return 0;
}

const char *engine_call(const struct engine *e, const char *request, const char *body,
			struct pk_err *err)
{
	int fd = engine_open(e, request, NULL, body, err);
	const char *reply = fd >= 0 ? read_body(e, fd, err) : NULL;

	sys_close(fd);
	return reply;
}

struct pk_bytes engine_fetch(const struct engine *e, const char *request, struct pk_err *err)
{
	int fd = engine_open(e, request, NULL, NULL, err);
	struct pk_bytes reply = fd >= 0 ? read_bytes(e, fd, err) : (struct pk_bytes){ 0 };

	sys_close(fd);
	return reply;
}

int engine_live_restore(const struct engine *e, bool *on, struct pk_err *err)
{
	const char *reply = engine_call(e, "GET /info", NULL, err);

	if (reply == NULL)
		return err->code;
	json_t *info = json_loads(reply, 0, NULL);

	*on = json_is_true(json_object_get(info, "LiveRestoreEnabled"));
	json_decref(info);
	return 0;
}
