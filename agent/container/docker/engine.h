/*
 * container/docker/engine.h - calls to a Docker Engine, or to one of Docker's plugins, on its socket. Blocks.
 *
 * Each call asks for API 1.44, or for the Engine's newest if that is older: from 1.41 (Engine 20.10)
 * to 1.44 our requests mean the same. The version is agreed anew for each call, since an Engine can
 * be upgraded while its containers run.
 * Errors: PK_EAGAIN, the Engine cannot be reached or broke off; PK_ENOENT for 404; PK_EIO for other
 * statuses from 400 on, with the Engine's message.
 */
#ifndef PK_CONTAINER_ENGINE_H
#define PK_CONTAINER_ENGINE_H

#include "container/record.h"

#define ENGINE_TIMEOUT_MS 120000

struct engine {
	struct pk_arena *a;
	const char *socket;
	const char *
		plugin; /* the name of a volume plugin, whose calls have no version; NULL: the Engine */
	int timeout_ms;   /* the longest silence of the Engine */
	bool cancellable; /* as in container/sys.h */
};

struct engine engine_of(const struct record *r);
/* Returns "METHOD /containers/NAME" followed by `rest`, for the record's container. */
const char *engine_request(const struct record *r, const char *method, const char *rest);

/* Sends a request and returns the reply's body, in the arena, or NULL with err. `request` is
 * "METHOD /path"; `body` is JSON or NULL. */
const char *engine_call(const struct engine *e, const char *request, const char *body,
			struct pk_err *err);
/* Works like engine_call, for a GET whose reply is not text. `data` is NULL after an error. */
struct pk_bytes engine_fetch(const struct engine *e, const char *request, struct pk_err *err);
/* Sends a HEAD of a container's /archive, and tells whether its path names a symbolic link. */
PK_CHECKED int engine_is_link(const struct engine *e, const char *request, bool *link,
			      struct pk_err *err);
PK_CHECKED int engine_live_restore(const struct engine *e, bool *on, struct pk_err *err);

/* Sends a request whose reply is a stream. Returns the socket, from which the body can be read
 * until it closes. `field` is an extra header line, or NULL. */
PK_CHECKED int engine_open(const struct engine *e, const char *request, const char *field,
			   const char *body, struct pk_err *err);
/* Appends the next bytes of the reply to `to`. Returns their number, or 0 at the end. */
PK_CHECKED int engine_read(const struct engine *e, int fd, struct pk_buf *to, struct pk_err *err);

#endif
