/* The native methods of ZooKeeperState, AbstractState, its futures, and Variable. */
#include "base/mem.h"
#include "libmesos/java_io.h"
#include "libmesos/state_client_io.h"
#include "net/loop.h"

/* JNI cannot wake a native wait when its thread is interrupted, so a wait looks this often. */
#define INTERRUPT_CHECK_US 100000
#define FOR_EVER           INT64_MAX

/* ---- Variable -------------------------------------------------------------------------------- */

static jobject variable_new(JNIEnv *env, const struct state_variable *v)
{
	jobject object = java_construct(env, JAVA_PACKAGE "state/Variable", "()V");

	if (object != NULL)
		java_handle_set(env, object, "__variable", state_variable_copy(v));
	return object;
}

static const struct state_variable *variable_of(JNIEnv *env, jobject object)
{
	return java_present(env, object, "variable") ? java_handle(env, object, "__variable")
						     : NULL;
}

JAVA_NATIVE(jbyteArray, state_Variable_value, jobject self)
{
	const struct state_variable *v = variable_of(env, self);

	return v != NULL ? java_bytes(env, v->value) : NULL;
}

JAVA_NATIVE(jobject, state_Variable_mutate, jobject self, jbyteArray value)
{
	const struct state_variable *v = variable_of(env, self);
	struct pk_arena a = { 0 };

	if (v == NULL)
		return NULL;
	struct state_variable changed = *v;
	changed.value = java_read_bytes(env, value, "value", &a);
	jobject object = variable_new(env, &changed);
	pk_arena_release(&a);
	return object;
}

JAVA_NATIVE(void, state_Variable_finalize, jobject self)
{
	free(java_handle_take(env, self, "__variable"));
}

/* ---- ZooKeeperState -------------------------------------------------------------------------- */

/* Completes the configuration, opens the client, and releases the arena. */
static void initialize(JNIEnv *env, jobject self, jstring servers, int64_t timeout_ns,
		       jstring znode, struct state_client_config cfg, struct pk_arena *a)
{
	int64_t timeout_ms = timeout_ns / 1000000;
	struct pk_err err = PK_ERR_INIT;

	if (timeout_ns < 0)
		java_throw(env, JAVA_ILLEGAL_ARGUMENT,
			   "The session's timeout must not be negative");
	cfg.timeout_ms = timeout_ms < INT32_MAX ? (int32_t)timeout_ms : INT32_MAX;
	cfg.servers = java_read_string(env, servers, "servers", a);
	cfg.znode = java_read_string(env, znode, "znode", a);
	struct state_client *client = java_failed(env) ? NULL : state_client_open(&cfg, &err);

	if (client != NULL)
		java_handle_set(env, self, "__state", client);
	else
		java_throw(env, err.code == PK_EINVAL ? JAVA_ILLEGAL_ARGUMENT : JAVA_ILLEGAL_STATE,
			   "%s", err.text);
	pk_arena_release(a);
}

JAVA_NATIVE(
	void,
	state_ZooKeeperState_initialize__Ljava_lang_String_2JLjava_util_concurrent_TimeUnit_2Ljava_lang_String_2,
	jobject self, jstring servers, jlong timeout, jobject unit, jstring znode)
{
	struct state_client_config no_login = { 0 };
	struct pk_arena a = { 0 };

	initialize(env, self, servers, java_read_ns(env, timeout, unit), znode, no_login, &a);
}

JAVA_NATIVE(
	void,
	state_ZooKeeperState_initialize__Ljava_lang_String_2JLjava_util_concurrent_TimeUnit_2Ljava_lang_String_2Ljava_lang_String_2_3B,
	jobject self, jstring servers, jlong timeout, jobject unit, jstring znode, jstring scheme,
	jbyteArray credentials)
{
	struct state_client_config login = { 0 };
	struct pk_arena a = { 0 };

	/* Mesos takes two nulls for no login. One null is a mistake that would leave the znodes open. */
	if (scheme != NULL || credentials != NULL) {
		login.scheme = java_read_string(env, scheme, "scheme", &a);
		login.credentials = java_read_bytes(env, credentials, "credentials", &a);
	}
	initialize(env, self, servers, java_read_ns(env, timeout, unit), znode, login, &a);
}

JAVA_NATIVE(void, state_AbstractState_finalize, jobject self)
{
	state_client_close(java_handle_take(env, self, "__state"));
}

static jlong submit(JNIEnv *env, jobject self, enum state_verb verb, const struct state_variable *v)
{
	struct state_client *client = java_handle(env, self, "__state");

	return client != NULL ? (jlong)(intptr_t)state_client_submit(client, verb, v) : 0;
}

JAVA_NATIVE(jlong, state_AbstractState__1_1fetch, jobject self, jstring name)
{
	struct pk_arena a = { 0 };
	const struct state_variable asked = { .name = java_read_text(env, name, "name", &a) };
	jlong future = submit(env, self, STATE_FETCH, &asked);

	pk_arena_release(&a);
	return future;
}

JAVA_NATIVE(jlong, state_AbstractState__1_1store, jobject self, jobject variable)
{
	return submit(env, self, STATE_STORE, variable_of(env, variable));
}

JAVA_NATIVE(jlong, state_AbstractState__1_1expunge, jobject self, jobject variable)
{
	return submit(env, self, STATE_EXPUNGE, variable_of(env, variable));
}

JAVA_NATIVE(jlong, state_AbstractState__1_1names, jobject self)
{
	return submit(env, self, STATE_NAMES, NULL);
}

/* ---- futures --------------------------------------------------------------------------------- */

static jobject names_iterator(JNIEnv *env, const struct state_operation *op)
{
	jobject list = java_list(env);

	for (size_t i = 0; i < op->name_count; i++)
		java_list_add(env, list, java_text(env, op->names[i]));
	return java_call(env, list, "iterator", "()Ljava/util/Iterator;");
}

static jobject result_of(JNIEnv *env, const struct state_operation *op)
{
	if (op->outcome == STATE_FAILED) {
		java_throw(env, "java/util/concurrent/ExecutionException", "%s", op->error.text);
		return NULL;
	}
	if (op->verb == STATE_NAMES)
		return names_iterator(env, op);
	if (op->verb == STATE_EXPUNGE)
		return java_call_static(env, "java/lang/Boolean", "valueOf",
					"(Z)Ljava/lang/Boolean;", op->outcome == STATE_DONE);
	return op->outcome == STATE_DONE ? variable_new(env, op->variable) : NULL;
}

static void throw_if_interrupted(JNIEnv *env)
{
	jclass thread = (*env)->FindClass(env, "java/lang/Thread");
	jmethodID id = thread != NULL ? (*env)->GetStaticMethodID(env, thread, "interrupted", "()Z")
				      : NULL;

	if (id != NULL && (*env)->CallStaticBooleanMethod(env, thread, id))
		java_throw(env, "java/lang/InterruptedException",
			   "Interrupted while waiting for the store");
	(*env)->DeleteLocalRef(env, thread);
}

static jobject future_get(JNIEnv *env, struct state_future *f, int64_t timeout_ns)
{
	int64_t end_us = net_now_fresh_us() + timeout_ns / 1000;

	while (!java_failed(env)) {
		int64_t left_us = end_us - net_now_fresh_us();
		const struct state_operation *op = state_future_wait(
			f, left_us < INTERRUPT_CHECK_US ? left_us : INTERRUPT_CHECK_US);

		if (op != NULL)
			return result_of(env, op);
		if (left_us > INTERRUPT_CHECK_US)
			throw_if_interrupted(env);
		else
			java_throw(env, "java/util/concurrent/TimeoutException",
				   "The store has not answered in time; the operation goes on");
	}
	return NULL;
}

static jboolean future_is_done(struct state_future *f)
{
	return f != NULL && state_future_wait(f, 0) != NULL;
}

/* An operation cannot be cancelled, as in Mesos. The method's further arguments are not read. */
#define ANSWER_FALSE(name)                                                                         \
	JAVA_NATIVE(jboolean, name, jobject self)                                                  \
	{                                                                                          \
		pk_ignore(env, "the answer is always the same");                                   \
		pk_ignore(self, "as above");                                                       \
		return JNI_FALSE;                                                                  \
	}

/* The methods of one of AbstractState's four future classes. */
#define FUTURE_CLASS(class)                                                                        \
	ANSWER_FALSE(state_AbstractState_00024##class##_cancel)                                    \
	ANSWER_FALSE(state_AbstractState_00024##class##_isCancelled)                               \
	JAVA_NATIVE(jboolean, state_AbstractState_00024##class##_isDone, jobject self)             \
	{                                                                                          \
		return future_is_done(java_handle(env, self, "future"));                           \
	}                                                                                          \
	JAVA_NATIVE(jobject, state_AbstractState_00024##class##_get__, jobject self)               \
	{                                                                                          \
		return future_get(env, java_handle(env, self, "future"), FOR_EVER);                \
	}                                                                                          \
	JAVA_NATIVE(jobject,                                                                       \
		    state_AbstractState_00024##class##_get__JLjava_util_concurrent_TimeUnit_2,     \
		    jobject self, jlong timeout, jobject unit)                                     \
	{                                                                                          \
		int64_t timeout_ns = java_read_ns(env, timeout, unit);                             \
		return future_get(env, java_handle(env, self, "future"), timeout_ns);              \
	}                                                                                          \
	JAVA_NATIVE(void, state_AbstractState_00024##class##_finalize, jobject self)               \
	{                                                                                          \
		state_future_free(java_handle_take(env, self, "future"));                          \
	}

FUTURE_CLASS(FetchFuture)
FUTURE_CLASS(StoreFuture)
FUTURE_CLASS(ExpungeFuture)
FUTURE_CLASS(NamesFuture)
