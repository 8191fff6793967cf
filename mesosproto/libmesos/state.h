/*
 * libmesos/state.h - the four operations of ZooKeeperState, on a ZooKeeper client. A core.
 *
 * A variable is the znode ZNODE/NAME, which holds an Entry of state.proto. Every write gives the
 * entry a new uuid, and succeeds only if the znode still has the uuid that the writer had read.
 *
 *     sync, get ──> compare the uuids ──> create, set or delete, with the znode's version
 *         ^──────────────────────────────────┘ somebody else wrote in between
 *
 * Source: Apache Mesos 1.12, src/state/zookeeper.cpp, for the format and the ACLs.
 */
#ifndef PK_LIBMESOS_STATE_H
#define PK_LIBMESOS_STATE_H

#include "base/arena.h"
#include "base/uuid.h"
#include "zkproto/client.h"

struct state_variable {
	struct pk_bytes name, value;
	uint8_t uuid[PK_UUID_BYTES];
};

/* Returns a copy in one heap block, which free() releases. */
struct state_variable *state_variable_copy(const struct state_variable *v);

enum state_verb { STATE_FETCH, STATE_STORE, STATE_EXPUNGE, STATE_NAMES };

enum state_outcome {
	STATE_DONE,
	STATE_LOST,   /* a store or an expunge found another uuid, or nothing to expunge */
	STATE_FAILED, /* see `error`; the variable has not changed */
	STATE_AGAIN,  /* the connection or the session failed: start the operation again */
};

struct state_operation {
	enum state_verb verb;
	/* Owned, and NULL for STATE_NAMES. After a fetch or a store that is done, it is the result. */
	struct state_variable *variable;
	uint8_t fresh_uuid
		[PK_UUID_BYTES]; /* random: for a store, or for a variable that is missing */

	/* The results. */
	enum state_outcome outcome;
	struct pk_err error;
	struct pk_bytes *names; /* sorted */
	size_t name_count;

	/* Private, and zero at first. */
	const struct state_session *session;
	struct pk_buf path;
	struct pk_arena arena;
	bool may_have_deleted;
};

struct state_session {
	struct zkc *client;
	struct zk_acls acl;
	void (*finished)(void *owner); /* the running operation has an outcome; it may be freed */
	void *owner;
};

/* Returns false, with the outcome STATE_FAILED, if the name or the size rules the operation out.
 * `znode` has no final slash, so it is "" for the root. */
bool state_operation_prepare(struct state_operation *op, const char *znode);
/* Starts a prepared operation. Borrows it and the session until `finished` is called, or the client is
 * freed. An operation that is started again recognises its own earlier write. */
void state_operation_start(struct state_operation *op, const struct state_session *session);
void state_operation_release(struct state_operation *op);

#endif
