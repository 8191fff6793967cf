/*
 * libmesos/binding_io.h - ties one Java driver object to one driver of sdk/paddock.h.
 *
 *     NOT_STARTED ──start──> RUNNING ──stop──> STOPPED
 *          └──start fails──> ABORTED <─abort─┘    ^
 *                               └──────stop───────┘
 *
 * While a binding runs, a daemon thread of its own waits in paddock_receive and makes the callbacks,
 * one at a time. The connection is served by another thread, so a callback may take any time. The
 * binding holds the Java object and its classes weakly, and the object's finalizer frees the binding.
 * Any Java thread may call these functions. Exceptions are handled as in java_io.h.
 */
#ifndef PK_LIBMESOS_BINDING_IO_H
#define PK_LIBMESOS_BINDING_IO_H

#include "libmesos/java_io.h"
#include "sdk/paddock.h"

#define BINDING_CLASSES_MAX 12

/* The numbers of Protos.Status. */
enum driver_status { DRIVER_NOT_STARTED = 1, DRIVER_RUNNING, DRIVER_ABORTED, DRIVER_STOPPED };

struct binding;

/* One result of paddock_receive on its way to Java. All of it is borrowed for one call of `deliver`. */
struct delivery {
	JNIEnv *env;
	struct binding *binding;
	jobject self, listener; /* the driver object, and its Scheduler or Executor */
	enum paddock_result result;
	const void *event; /* decoded; NULL unless the result is PADDOCK_EVENT */
	int timeout_ms;    /* `deliver` may set how long to wait for the next result; at first -1 */
};

/* Describes one of the jar's driver classes. */
struct binding_kind {
	const char *thread_name;
	const char *handle_field;
	const char *listener_field, *listener_type;
	const char *self_type; /* the type of the first argument of every callback */
	/* The message classes that callbacks take, without JAVA_PACKAGE. A thread of ours cannot look them up, because it
	 * sees only the system class loader. */
	const char *classes[BINDING_CLASSES_MAX];
	const ProtobufCMessageDescriptor *event;
	void (*deliver)(struct delivery *d);
	bool survives_exceptions; /* otherwise an exception from a callback aborts the driver */
	size_t memory_bytes;      /* of binding_memory */
};

/* The native methods initialize and finalize. binding_of throws outside that span. */
void binding_initialize(JNIEnv *env, jobject self, const struct binding_kind *kind);
void binding_finalize(JNIEnv *env, jobject self, const struct binding_kind *kind);
struct binding *binding_of(JNIEnv *env, jobject self, const struct binding_kind *kind);
/* Returns zeroed memory that lives as long as the binding, for the kind's own use. */
void *binding_memory(struct binding *b);

/* Opens the driver. Returns NULL with a text in `error`, or with a pending exception. */
typedef struct paddock_driver *binding_open_f(JNIEnv *env, jobject self,
					      struct paddock_error *error);
/* Starts a binding that is NOT_STARTED. If that fails, the binding is ABORTED and `error` has a text,
 * which is empty in all other cases. An exception leaves it NOT_STARTED. */
enum driver_status binding_start(JNIEnv *env, jobject self, struct binding *b, binding_open_f *open,
				 struct paddock_error *error);
/* Sends `last_call` unless it is NULL, and returns when all calls have left. Returns ABORTED if the
 * binding was aborted before, as Mesos does. */
enum driver_status binding_stop(struct binding *b, const void *last_call);
enum driver_status binding_abort(struct binding *b);
/* Waits until the binding neither runs nor is in the middle of binding_stop. As in Mesos, a wait that
 * began earlier also lasts until the present callback has returned, so run() returns after error(). */
enum driver_status binding_join(struct binding *b);
/* Queues the call if the binding runs, and throws if the driver refuses it. NULL sends nothing. */
enum driver_status binding_send(JNIEnv *env, struct binding *b, const void *call);
void binding_reconnect(struct binding *b);
/* A `deliver` holds events back by waiting until another call has ended the pause. The wait returns
 * false if the binding has ceased to run. */
void binding_pause(struct binding *b, bool paused);
bool delivery_wait_resumed(struct delivery *d);

/* Encodes the call, and returns the result of paddock_send. */
int driver_call_send(struct paddock_driver *driver, const void *call, struct paddock_error *error);
jobject java_status(JNIEnv *env, enum driver_status status); /* returns a Protos.Status */

/* Returns the message as an object of kind->classes[index]. */
jobject delivery_message(const struct delivery *d, size_t index, const void *message);
/* Calls a method of the listener. `types` and the arguments are those after the driver object. */
void delivery_call(const struct delivery *d, const char *method, const char *types, ...);
/* Aborts the binding and then calls error(String), in the order of Mesos. `self` is its object. */
void binding_fail(JNIEnv *env, jobject self, struct binding *b, const char *text);

#endif
