/*
 * libmesos/state_client_io.h - runs the operations of state.h on a thread with a ZooKeeper session.
 *
 * Operations run one at a time, in the order of their submission. Without a connection they wait, and
 * standard error says why. A session that ends is replaced. Any thread may call these functions.
 */
#ifndef PK_LIBMESOS_STATE_CLIENT_IO_H
#define PK_LIBMESOS_STATE_CLIENT_IO_H

#include "libmesos/state.h"

#define STATE_WAITING_MAX 100000 /* operations of one client; a further one fails */

struct state_client;
struct state_future;

struct state_client_config { /* copied */
	const char *servers; /* "host:port,host:port" */
	int32_t timeout_ms;  /* of the session */
	const char *znode;
	const char
		*scheme; /* of the login, or NULL. With a login, others may only read new znodes */
	struct pk_bytes credentials;
};

/* Returns owned; NULL with PK_EINVAL for malformed servers or znode, or with PK_EIO. */
struct state_client *state_client_open(const struct state_client_config *cfg, struct pk_err *err);
/* Ends the session and the thread. Unfinished operations fail. NULL is allowed. */
void state_client_close(struct state_client *c);

/* Copies the variable, which is NULL for STATE_NAMES. Returns owned; it may outlive the client. */
struct state_future *state_client_submit(struct state_client *c, enum state_verb verb,
					 const struct state_variable *v);
/* Returns the finished operation, borrowed from the future; or NULL after `timeout_us`. */
const struct state_operation *state_future_wait(struct state_future *f, int64_t timeout_us);
/* An operation that has not finished goes on. NULL is allowed. */
void state_future_free(struct state_future *f);

#endif
