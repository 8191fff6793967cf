/*
 * discovery/lb/haproxy_io.h - HAProxy as a process, replaced at each change without dropping a connection.
 *
 *     write the file ─> start a new HAProxy, which takes the old one's listening sockets
 *                       ├─ it runs: the old one is told to finish its connections, and is "retiring"
 *                       └─ it refuses: the old one never noticed
 *
 * HAProxy outlives a paddock-lb that is killed or restarted, and the next one in that folder takes it over.
 */
#ifndef PK_DISCOVERY_HAPROXY_IO_H
#define PK_DISCOVERY_HAPROXY_IO_H

#include <jansson.h>

#include "discovery/lb/lb_config.h"
#include "net/loop.h"

struct haproxy;

struct haproxy_owner {
	void *owner;
	/* Reports, before `applied`, a line of the text that HAProxy objects to. `line` is 0 if
	 * HAProxy names no line. */
	void (*refused)(void *owner, size_t line, const char *reason);
	void (*applied)(void *owner, const char *failure); /* NULL: the text is in force */
	void (*retired)(void *owner);                      /* haproxy_oldest has risen */
	/* No HAProxy serves: apply the text again. */
	void (*died)(void *owner);
	/* HAProxy serves, but may run no more health checks: apply the text again. */
	void (*needs_reload)(void *owner);
};

/* Locks cfg->work_dir, and borrows cfg for life. On failure it returns NULL and sets `err`. */
struct haproxy *haproxy_open(struct net_loop *l, const struct lb_config *cfg,
			     const struct haproxy_owner *o, struct pk_err *err);
/* Makes haproxy_close leave HAProxy running, for the next paddock-lb. */
void haproxy_hand_over(struct haproxy *h);
/* Tells HAProxy to stop listening and to finish its connections. Call it after the loop has ended,
 * when no text is being applied. */
void haproxy_close(struct haproxy *h);

/* Returns owned: the configuration that was last written to the folder, or "". It blocks. */
char *haproxy_last_text(const struct haproxy *h);

/* Applies a configuration, and borrows its text and its files until `applied`. Only one text may be applied at a
 * time. */
void haproxy_apply(struct haproxy *h, struct pk_bytes text, json_t *files);

/* Return the number of the configuration in force, and of the oldest that may still have
 * connections. Numbers start at 1. A process that has been retiring for longer than --drain_timeout
 * does not count. */
uint64_t haproxy_newest(const struct haproxy *h);
uint64_t haproxy_oldest(const struct haproxy *h);
bool haproxy_has_run(const struct haproxy *h); /* started by us, or taken over */
/* Returns whether HAProxy has stopped answering. If that lasts, it is killed, and `died` follows. */
bool haproxy_is_silent(const struct haproxy *h);

#endif
