/*
 * paddock.h - write a scheduler or an executor for Paddock or Apache Mesos. See libpaddock(3).
 *
 * A driver carries the calls and events of Mesos's v1 scheduler API or v1 executor API, as JSON or
 * as serialized protobuf. It finds the leading master, logs in, subscribes again after a failure and
 * acknowledges updates. Its own thread keeps the connection alive, however long the program takes
 * between two events. It opens no port and installs no signal handler.
 *
 * Any thread may call any function, with two exceptions: only one thread at a time may call
 * paddock_receive, and no other call may run during or after paddock_close.
 */
#ifndef PADDOCK_H
#define PADDOCK_H

#include <stddef.h>

#ifdef __cplusplus
extern "C" {
#endif

struct paddock_driver;

/* A function that fails writes the cause here, unless the pointer is NULL. */
struct paddock_error {
	char text[512];
};

enum paddock_flag {
	/* Calls and events are serialized protobuf. Without this flag they are JSON. */
	PADDOCK_PROTOBUF = 1,
	/* The scheduler sends ACKNOWLEDGE itself. Without this flag, an update is acknowledged when
	 * the program comes back to paddock_receive for the next event. */
	PADDOCK_EXPLICIT_ACKNOWLEDGEMENTS = 2,
	/* The scheduler speaks the bare API. It sends SUBSCRIBE after each PADDOCK_CONNECTED,
	 * acknowledges by itself, and receives heartbeats. The driver makes up no updates. */
	PADDOCK_MANUAL = 4,
};

/*
 * Opens a scheduler's driver, or returns NULL. The first call to send is SUBSCRIBE.
 *
 * `master` is HOST[:PORT][,HOST[:PORT]...], zk://[USER:PASSWORD@]HOSTS/PATH, or file://PATH of a
 * file that holds one of them. For a login, pass `principal` and `secret`, or a token as `secret`
 * alone; otherwise pass NULL for both. TLS follows the LIBPROCESS_SSL_* variables.
 */
struct paddock_driver *paddock_scheduler_open(const char *master, const char *principal,
					      const char *secret, unsigned flags,
					      struct paddock_error *error);

/*
 * Opens an executor's driver from the variables that the agent has set, and subscribes. Returns
 * NULL if a variable is missing. The only flag that applies is PADDOCK_PROTOBUF.
 */
struct paddock_driver *paddock_executor_open(unsigned flags, struct paddock_error *error);

/*
 * Queues a copy of one Call and returns 0 without waiting. Calls leave in their order. Returns -1 if
 * the call is malformed or not allowed, too many calls wait, or the driver is stopped.
 *
 * The driver fills in the framework's and the executor's id. It remembers a scheduler's SUBSCRIBE,
 * with later changes by SUPPRESS, REVIVE and UPDATE_FRAMEWORK. It drops a scheduler's other calls
 * while it is not subscribed, and reports each task of a dropped launch as lost.
 *
 * An executor's UPDATE gets its uuid, timestamp, source and agent id, and is repeated until the agent
 * has acknowledged it.
 */
int paddock_send(struct paddock_driver *driver, const void *call, size_t size,
		 struct paddock_error *error);

enum paddock_result {
	PADDOCK_STOPPED = 0,      /* after paddock_stop or paddock_abort; nothing else follows */
	PADDOCK_TIMEOUT = 1,      /* nothing arrived in time */
	PADDOCK_EVENT = 2,        /* the data is one Event */
	PADDOCK_CONNECTED = 3,    /* only with PADDOCK_MANUAL: a master waits for SUBSCRIBE */
	PADDOCK_DISCONNECTED = 4, /* the subscription broke, and its offers are void */
	PADDOCK_CALL_FAILED = 5,  /* a call was refused or lost; the data is a text that says why */
};

/*
 * Waits for what happens next, for at most `timeout_ms`, or for ever if that is negative. *data
 * belongs to the driver until the next paddock_receive or paddock_close. A NUL follows its *size
 * bytes, so JSON is a C string. `size` may be NULL.
 *
 * A refused login arrives as an ERROR event. After any ERROR event a scheduler's driver does not
 * subscribe again by itself. An executor that has lost its agent for good receives SHUTDOWN.
 */
enum paddock_result paddock_receive(struct paddock_driver *driver, const char **data, size_t *size,
				    int timeout_ms);

/* Ends a scheduler's subscription, as if its connection had broken. The driver then reconnects. */
void paddock_reconnect(struct paddock_driver *driver);

/*
 * Ends the delivery of events but keeps the connection, so that tasks go on. A scheduler's driver
 * suppresses offers, declines those that it holds, and acknowledges nothing more. Calls may still be
 * sent.
 */
void paddock_abort(struct paddock_driver *driver);

/*
 * Waits until the queued calls have arrived, for at most 30 s. Then closes the connection and ends
 * the driver's thread. A framework's tasks go on for its failover_timeout, unless it sent TEARDOWN.
 */
void paddock_stop(struct paddock_driver *driver);

/* Stops the driver if it still runs, and frees it. NULL is allowed. */
void paddock_close(struct paddock_driver *driver);

#ifdef __cplusplus
}
#endif

#endif
