/*
 * sdk/driver_io.h - the thread of a driver, and the two queues between it and the program.
 *
 *     program ── paddock_send ──> requests ──> loop thread: a role ──> master or agent
 *     program <─ paddock_receive ─ results <──┘
 *
 * A role is the scheduler's or the executor's part. It lives on the loop's thread and needs no lock.
 */
#ifndef PK_SDK_DRIVER_IO_H
#define PK_SDK_DRIVER_IO_H

#include "base/arena.h"
#include "net/loop.h"
#include "sdk/paddock.h"

#define DRIVER_QUEUE_BYTES_MAX (256u << 20) /* in each direction */
#define DRIVER_FLUSH_MS        30000

struct driver_role {
	/* Runs on the program's thread. Returns the call as a message in the arena, or NULL with err. */
	void *(*read_call)(struct pk_bytes in, unsigned flags, struct pk_arena *a,
			   struct pk_err *err);
	/* Returns the role's state, which the functions below get; NULL with err. */
	void *(*open)(struct paddock_driver *d, struct net_loop *l, const void *config,
		      struct pk_err *err);
	void (*close)(void *role);
	/* Takes one call, which is in an arena and may be changed. */
	void (*call)(void *role, void *call);
	/* Returns the memory that undelivered calls take; 0 means that there are none. */
	size_t (*waiting_bytes)(const void *role);
	/* The rest is optional. Requests stay queued while `is_ready` returns false. */
	bool (*is_ready)(const void *role);
	void (*abort)(void *role);
	void (*reconnect)(void *role);
};

/* Starts the thread and waits for the role's `open`, which borrows `config`. Returns NULL with err. */
struct paddock_driver *sdk_driver_open(const struct driver_role *role, unsigned flags,
				       const void *config, struct pk_err *err);
/* Copies err to `error` (may be NULL) if `d` is NULL. Returns `d`. */
struct paddock_driver *sdk_driver_or_error(struct paddock_driver *d, const struct pk_err *err,
					   struct paddock_error *error);

/* Stops the driver as paddock_stop does, but lets the program receive the results that are queued. */
void sdk_driver_finish(struct paddock_driver *d);

enum driver_delivery {
	DELIVER_ALWAYS,
	DELIVER_IF_ROOM, /* for messages, which the protocol may lose anyway */
	DELIVER_IF_IDLE, /* for heartbeats, which say nothing while other results wait */
};

/* These two are for the role. `acknowledgement` (may be NULL) becomes a call when the program asks for
 * the result after this one. */
void sdk_driver_deliver(struct paddock_driver *d, const void *event, const void *acknowledgement,
			enum driver_delivery when);
void sdk_driver_tell(struct paddock_driver *d, enum paddock_result result, const char *text);

#endif
