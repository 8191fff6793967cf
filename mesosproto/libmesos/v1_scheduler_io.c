/* V1Mesos and V0Mesos, which give a scheduler the calls and events of the v1 API as they are. Both
 * start in their constructor, and have no method that stops them. */
#include "framework/calls.h"
#include "libmesos/subscribe_io.h"
#include "mesosproto/fields.h"
#include "net/loop.h"

#define HEARTBEAT_DEFAULT_MS 15000

#define V1_KIND(deliver_function, bytes)                                                           \
	{                                                                                          \
		.thread_name = "mesos-scheduler", .handle_field = "__mesos",                       \
		.listener_field = "scheduler",                                                     \
		.listener_type = JAVA_TYPE("v1/scheduler/Scheduler"),                              \
		.self_type = JAVA_TYPE("v1/scheduler/Mesos"),                                      \
		.classes = { "v1/scheduler/Protos$Event" },                                        \
		.event = &mesos__scheduler__event__descriptor, .deliver = (deliver_function),      \
		.survives_exceptions = true, .memory_bytes = (bytes),                              \
	}

static void received(const struct delivery *d, const Mesos__Scheduler__Event *e)
{
	delivery_call(d, "received", JAVA_TYPE("v1/scheduler/Protos$Event"),
		      delivery_message(d, 0, e));
}

/* These classes have no error callback, so the constructor throws if the driver cannot be opened. */
static void initialize(JNIEnv *env, jobject self, const struct binding_kind *kind,
		       binding_open_f *open)
{
	struct paddock_error error;

	binding_initialize(env, self, kind);
	struct binding *b = binding_of(env, self, kind);
	if (b == NULL)
		return;
	binding_start(env, self, b, open, &error);
	if (error.text[0] != '\0')
		java_throw(env, JAVA_ILLEGAL_ARGUMENT, "%s", error.text);
}

static const Mesos__Scheduler__Call *call_read(JNIEnv *env, jobject call, struct pk_arena *a)
{
	return java_read_message(env, call, "call", &mesos__scheduler__call__descriptor, a);
}

/* ---- V1Mesos: the scheduler subscribes by itself --------------------------------------------- */

static void v1_deliver(struct delivery *d)
{
	if (d->result == PADDOCK_CONNECTED)
		delivery_call(d, "connected", "");
	else if (d->result == PADDOCK_DISCONNECTED)
		delivery_call(d, "disconnected", "");
	else if (d->event != NULL)
		received(d, d->event);
}

static const struct binding_kind v1_mesos = V1_KIND(v1_deliver, 0);

static struct paddock_driver *v1_open(JNIEnv *env, jobject self, struct paddock_error *error)
{
	return subscribe_from_fields(env, self, true, PADDOCK_MANUAL, error);
}

JAVA_NATIVE(void, v1_scheduler_V1Mesos_initialize, jobject self)
{
	initialize(env, self, &v1_mesos, v1_open);
}

JAVA_NATIVE(void, v1_scheduler_V1Mesos_finalize, jobject self)
{
	binding_finalize(env, self, &v1_mesos);
}

JAVA_NATIVE(void, v1_scheduler_V1Mesos_send, jobject self, jobject message)
{
	struct pk_arena a = { 0 };
	const Mesos__Scheduler__Call *call = call_read(env, message, &a);
	struct binding *b = binding_of(env, self, &v1_mesos);

	if (b != NULL)
		binding_send(env, b, call);
	pk_arena_release(&a);
}

JAVA_NATIVE(void, v1_scheduler_V1Mesos_reconnect, jobject self)
{
	struct binding *b = binding_of(env, self, &v1_mesos);

	if (b != NULL)
		binding_reconnect(b);
}

/* ---- V0Mesos: the driver subscribes, and the scheduler's SUBSCRIBE only lets the events go ---- */

struct v0_session {
	bool connected;                     /* as far as the scheduler was told */
	int64_t heartbeat_ms, next_beat_ms; /* the interval, and a time on the monotonic clock */
};

static int64_t now_ms(void)
{
	return net_now_fresh_us() / 1000;
}

/* Calls `connected`, and waits until the scheduler has sent SUBSCRIBE. Returns false after a stop. */
static bool v0_connect(struct delivery *d, struct v0_session *session)
{
	session->connected = true;
	binding_pause(d->binding, true);
	delivery_call(d, "connected", "");
	java_report(d->env);
	return delivery_wait_resumed(d);
}

/* The driver passes on no heartbeats in this mode, and a v1 scheduler may wait for them. */
static void v0_heartbeat(struct delivery *d, struct v0_session *session)
{
	Mesos__Scheduler__Event beat = MESOS__SCHEDULER__EVENT__INIT;

	d->timeout_ms = -1;
	if (session->heartbeat_ms == 0)
		return;
	if (now_ms() >= session->next_beat_ms) {
		FIELD_SET(&beat, type, EVENT(HEARTBEAT));
		session->next_beat_ms = now_ms() + session->heartbeat_ms;
		received(d, &beat);
	}
	int64_t left_ms = session->next_beat_ms - now_ms();
	d->timeout_ms = left_ms < 0 ? 0 : left_ms > INT32_MAX ? INT32_MAX : (int)left_ms;
}

static void v0_deliver(struct delivery *d)
{
	struct v0_session *session = binding_memory(d->binding);
	const Mesos__Scheduler__Event *e = d->event;

	if (d->result == PADDOCK_DISCONNECTED) {
		*session = (struct v0_session){ 0 };
		delivery_call(d, "disconnected", "");
	} else if (e != NULL) {
		if (e->subscribed != NULL) {
			int64_t interval_ms = field_seconds_ms(
				e->subscribed->heartbeat_interval_seconds);

			session->heartbeat_ms = interval_ms > 0 ? interval_ms
								: HEARTBEAT_DEFAULT_MS;
		} else if (e->error != NULL) {
			session->heartbeat_ms = 0;
		}
		/* A refusal needs `connected` too, or the scheduler would never receive it. */
		bool begins = !session->connected && (e->subscribed != NULL || e->error != NULL);
		if (begins && !v0_connect(d, session))
			return;
		received(d, e);
	}
	java_report(d->env);
	v0_heartbeat(d, session);
}

static const struct binding_kind v0_mesos = V1_KIND(v0_deliver, sizeof(struct v0_session));

static struct paddock_driver *v0_open(JNIEnv *env, jobject self, struct paddock_error *error)
{
	return subscribe_from_fields(env, self, true, PADDOCK_EXPLICIT_ACKNOWLEDGEMENTS, error);
}

JAVA_NATIVE(void, v1_scheduler_V0Mesos_initialize, jobject self)
{
	initialize(env, self, &v0_mesos, v0_open);
}

JAVA_NATIVE(void, v1_scheduler_V0Mesos_finalize, jobject self)
{
	binding_finalize(env, self, &v0_mesos);
}

JAVA_NATIVE(void, v1_scheduler_V0Mesos_send, jobject self, jobject message)
{
	struct pk_arena a = { 0 };
	const Mesos__Scheduler__Call *call = call_read(env, message, &a);
	struct binding *b = binding_of(env, self, &v0_mesos);

	if (b != NULL && call->type == MESOS__SCHEDULER__CALL__TYPE__SUBSCRIBE)
		binding_pause(b, false);
	else if (b != NULL && call->type == MESOS__SCHEDULER__CALL__TYPE__TEARDOWN)
		binding_stop(b, call);
	else if (b != NULL)
		binding_send(env, b, call);
	pk_arena_release(&a);
}
