#include "libmesos/binding_io.h"

#include <pthread.h>
#include <stdio.h>

#include "base/log.h"
#include "base/mem.h"

#define SIGNATURE_BYTES   256
#define LOCAL_REFERENCES  32 /* for one delivery */
#define CALLBACK_ARGS_MAX 4

struct message_class {
	jweak type;
	jmethodID parse_from;
};

struct binding {
	const struct binding_kind *kind;
	JavaVM *vm;
	jweak self;
	jweak context_loader; /* of the thread that called start; may be NULL */
	jfieldID listener;
	struct message_class classes[BINDING_CLASSES_MAX];
	void *memory;

	pthread_mutex_t lock; /* guards the rest, and is never held during a callback */
	pthread_cond_t changed;
	enum driver_status status;
	bool stopping, paused;
	bool delivering;               /* `thread` may still make a callback */
	struct paddock_driver *driver; /* if it is not NULL, `thread` was started */
	pthread_t thread, starter;
};

jobject java_status(JNIEnv *env, enum driver_status status)
{
	return java_call_static(env, JAVA_PACKAGE "Protos$Status", "valueOf",
				"(I)" JAVA_MESSAGE("Status"), (jint)status);
}

/* ---- life ------------------------------------------------------------------------------------ */

static void message_class_find(JNIEnv *env, const char *name, struct message_class *out)
{
	char path[SIGNATURE_BYTES], signature[SIGNATURE_BYTES];

	snprintf(path, sizeof(path), JAVA_PACKAGE "%s", name);
	jclass type = java_failed(env) ? NULL : (*env)->FindClass(env, path);
	if (type == NULL)
		return;
	snprintf(signature, sizeof(signature), "([B)" JAVA_TYPE("%s"), name);
	out->parse_from = (*env)->GetStaticMethodID(env, type, "parseFrom", signature);
	if (out->parse_from != NULL)
		out->type = (*env)->NewWeakGlobalRef(env, type);
	(*env)->DeleteLocalRef(env, type);
}

static void weak_delete(JNIEnv *env, jweak reference)
{
	if (reference != NULL)
		(*env)->DeleteWeakGlobalRef(env, reference);
}

static void binding_free(JNIEnv *env, struct binding *b)
{
	for (size_t i = 0; i < BINDING_CLASSES_MAX; i++)
		weak_delete(env, b->classes[i].type);
	weak_delete(env, b->context_loader);
	weak_delete(env, b->self);
	paddock_close(b->driver);
	pthread_cond_destroy(&b->changed);
	pthread_mutex_destroy(&b->lock);
	free(b->memory);
	free(b);
}

void binding_initialize(JNIEnv *env, jobject self, const struct binding_kind *kind)
{
	struct binding *b = pk_alloc(sizeof(*b));

	b->kind = kind;
	b->status = DRIVER_NOT_STARTED;
	b->memory = kind->memory_bytes > 0 ? pk_alloc(kind->memory_bytes) : NULL;
	pthread_mutex_init(&b->lock, NULL);
	pthread_cond_init(&b->changed, NULL);
	(*env)->GetJavaVM(env, &b->vm);
	b->self = (*env)->NewWeakGlobalRef(env, self);
	b->listener = java_field_id(env, self, kind->listener_field, kind->listener_type);
	for (size_t i = 0; i < BINDING_CLASSES_MAX && kind->classes[i] != NULL; i++)
		message_class_find(env, kind->classes[i], &b->classes[i]);
	java_handle_set(env, self, kind->handle_field, b);
	if (java_failed(env))
		binding_free(env, b);
}

struct binding *binding_of(JNIEnv *env, jobject self, const struct binding_kind *kind)
{
	return java_handle(env, self, kind->handle_field);
}

void *binding_memory(struct binding *b)
{
	return b->memory;
}

/* A weak reference still yields an object that waits for its finalizer, so a last callback may be
 * under way. The handle therefore stays valid until the thread has ended. */
void binding_finalize(JNIEnv *env, jobject self, const struct binding_kind *kind)
{
	struct binding *b = binding_of(env, self, kind);

	if (b == NULL) {
		(*env)->ExceptionClear(
			env); /* the constructor threw, or finalize was called before */
		return;
	}
	binding_stop(b, NULL);
	if (b->driver != NULL) {
		if (pthread_equal(b->thread, pthread_self()))
			return; /* a callback called finalize; the collector will call it again */
		pthread_join(b->thread, NULL);
	}
	binding_free(env, java_handle_take(env, self, kind->handle_field));
}

/* ---- callbacks ------------------------------------------------------------------------------- */

jobject delivery_message(const struct delivery *d, size_t index, const void *message)
{
	const struct message_class *c = &d->binding->classes[index];
	struct pk_buf bytes = PK_BUF_INIT;
	JNIEnv *env = d->env;

	message_encode(message, &bytes);
	jbyteArray array = java_bytes(env, pk_buf_bytes(&bytes));
	pk_buf_release(&bytes);
	if (array == NULL)
		return NULL;
	/* The class is alive, because d->self keeps its loader alive. */
	jobject object = (*env)->CallStaticObjectMethod(env, c->type, c->parse_from, array);
	(*env)->DeleteLocalRef(env, array);
	return java_failed(env) ? NULL : object;
}

/* Reads one argument for each type in `types`, which may be ints, classes and byte arrays. */
static void arguments_read(const char *types, va_list args, jvalue *out, size_t count_max)
{
	for (size_t i = 0; *types != '\0'; i++, types++) {
		PK_ASSERT(i < count_max);
		if (*types == 'I') {
			out[i].i = va_arg(args, jint);
			continue;
		}
		out[i].l = va_arg(args, jobject);
		types = strchr(types, *types == '[' ? 'B' : ';');
	}
}

void delivery_call(const struct delivery *d, const char *method, const char *types, ...)
{
	jvalue values[CALLBACK_ARGS_MAX] = { { .l = d->self } };
	char signature[SIGNATURE_BYTES];
	JNIEnv *env = d->env;
	va_list args;

	if (!java_present(env, d->listener, d->binding->kind->listener_field))
		return;
	va_start(args, types);
	arguments_read(types, args, values + 1, CALLBACK_ARGS_MAX - 1);
	va_end(args);
	snprintf(signature, sizeof(signature), "(%s%s)V", d->binding->kind->self_type, types);
	jclass type = (*env)->GetObjectClass(env, d->listener);
	jmethodID id = (*env)->GetMethodID(env, type, method, signature);

	(*env)->DeleteLocalRef(env, type);
	if (id != NULL)
		(*env)->CallVoidMethodA(env, d->listener, id, values);
}

void binding_fail(JNIEnv *env, jobject self, struct binding *b, const char *text)
{
	struct delivery d = { .env = env, .binding = b, .self = self };

	binding_abort(b);
	d.listener = (*env)->GetObjectField(env, self, b->listener);
	delivery_call(&d, "error", "Ljava/lang/String;", java_text(env, pk_bytes_str(text)));
	java_report(env);
}

/* Returns false if the driver object has been collected. */
static bool delivery_find_objects(struct delivery *d)
{
	JNIEnv *env = d->env;

	d->self = (*env)->NewLocalRef(env, d->binding->self);
	if (d->self != NULL)
		d->listener = (*env)->GetObjectField(env, d->self, d->binding->listener);
	return d->self != NULL;
}

static void deliver(struct delivery *d, struct pk_bytes data)
{
	const struct binding_kind *kind = d->binding->kind;
	struct pk_arena arena = { 0 };
	struct pk_err err = PK_ERR_INIT;
	JNIEnv *env = d->env;

	if (!delivery_find_objects(d))
		return;
	d->event = NULL;
	if (d->result == PADDOCK_EVENT)
		d->event = message_decode(kind->event, data, &arena, &err);
	if (err.code == 0)
		kind->deliver(d);
	else
		java_throw(env, JAVA_ILLEGAL_STATE, "an event cannot be read: %s", err.text);
	pk_arena_release(&arena);
}

static bool is_running(struct binding *b)
{
	pthread_mutex_lock(&b->lock);
	bool running = b->status == DRIVER_RUNNING;
	pthread_mutex_unlock(&b->lock);
	return running;
}

/* Coming back to paddock_receive acknowledges the last update, so the status is checked before it. */
static void deliver_all(JNIEnv *env, struct binding *b)
{
	struct delivery d = { .env = env, .binding = b, .timeout_ms = -1 };

	while (is_running(b)) {
		const char *data = NULL;
		size_t size = 0;

		d.result = paddock_receive(b->driver, &data, &size, d.timeout_ms);
		if (d.result == PADDOCK_STOPPED || !is_running(b))
			return;
		if ((*env)->PushLocalFrame(env, LOCAL_REFERENCES) == 0) {
			deliver(&d, pk_bytes(data, size));
			(*env)->PopLocalFrame(env, NULL);
		}
		if (java_report(env) && !b->kind->survives_exceptions) {
			LOG_ERROR("driver.aborted",
				  "reason=\"a callback threw the exception above\"");
			binding_abort(b);
		}
	}
}

static jobject current_thread(JNIEnv *env)
{
	return java_call_static(env, "java/lang/Thread", "currentThread", "()Ljava/lang/Thread;");
}

/* Gives this thread the context class loader that a Java thread would have inherited. */
static void context_loader_inherit(JNIEnv *env, const struct binding *b)
{
	jobject thread = current_thread(env);

	if (thread != NULL && b->context_loader != NULL) {
		jmethodID set = (*env)->GetMethodID(env, (*env)->GetObjectClass(env, thread),
						    "setContextClassLoader",
						    "(Ljava/lang/ClassLoader;)V");

		if (set != NULL)
			(*env)->CallVoidMethod(env, thread, set,
					       (*env)->NewLocalRef(env, b->context_loader));
	}
	java_report(env);
}

static void *callback_thread(void *owner)
{
	struct binding *b = owner;
	JavaVMAttachArgs args = { .version = JNI_VERSION_1_6,
				  .name = (char *)b->kind->thread_name };
	JNIEnv *env;

	if ((*b->vm)->AttachCurrentThreadAsDaemon(b->vm, (void **)&env, &args) == JNI_OK) {
		context_loader_inherit(env, b);
		deliver_all(env, b);
		(*b->vm)->DetachCurrentThread(b->vm);
	} else {
		LOG_ERROR("driver.aborted", "reason=\"the JVM accepts no thread for callbacks\"");
		binding_abort(b);
	}
	pthread_mutex_lock(&b->lock);
	b->delivering = false;
	pthread_cond_broadcast(&b->changed);
	pthread_mutex_unlock(&b->lock);
	return NULL;
}

/* ---- status ---------------------------------------------------------------------------------- */

static enum driver_status unlock_with_status(struct binding *b)
{
	enum driver_status status = b->status;

	pthread_mutex_unlock(&b->lock);
	return status;
}

static void status_set(struct binding *b, enum driver_status status)
{
	b->status = status;
	pthread_cond_broadcast(&b->changed);
}

/* Runs under the lock, so the new thread sees the status that this function sets. */
static void thread_start(struct binding *b, struct paddock_driver *driver,
			 struct paddock_error *error)
{
	int rc = pthread_create(&b->thread, NULL, callback_thread, b);

	if (rc != 0) {
		snprintf(error->text, sizeof(error->text),
			 "cannot start the thread for callbacks: %s", strerror(rc));
		paddock_close(driver);
	}
	b->driver = rc == 0 ? driver : NULL;
	b->delivering = rc == 0;
	b->starter = pthread_self();
	status_set(b, rc == 0 ? DRIVER_RUNNING : DRIVER_ABORTED);
}

enum driver_status binding_start(JNIEnv *env, jobject self, struct binding *b, binding_open_f *open,
				 struct paddock_error *error)
{
	error->text[0] = '\0';
	pthread_mutex_lock(&b->lock);
	if (b->status == DRIVER_NOT_STARTED) {
		jobject loader = java_call(env, current_thread(env), "getContextClassLoader",
					   "()Ljava/lang/ClassLoader;");
		struct paddock_driver *driver = open(env, self, error);

		if (driver != NULL) {
			b->context_loader = (*env)->NewWeakGlobalRef(env, loader);
			thread_start(b, driver, error);
		} else if (!java_failed(env)) {
			status_set(b, DRIVER_ABORTED);
		}
	}
	return unlock_with_status(b);
}

int driver_call_send(struct paddock_driver *driver, const void *call, struct paddock_error *error)
{
	struct pk_buf bytes = PK_BUF_INIT;

	message_encode(call, &bytes);
	int rc = paddock_send(driver, bytes.data, bytes.len, error);
	pk_buf_release(&bytes);
	return rc;
}

enum driver_status binding_send(JNIEnv *env, struct binding *b, const void *call)
{
	struct paddock_error error;
	int rc = 0;

	pthread_mutex_lock(&b->lock);
	if (b->status == DRIVER_RUNNING && call != NULL && !java_failed(env))
		rc = driver_call_send(b->driver, call, &error);
	enum driver_status status = unlock_with_status(b);
	if (rc != 0)
		java_throw(env, JAVA_ILLEGAL_STATE, "%s", error.text);
	return status;
}

void binding_reconnect(struct binding *b)
{
	pthread_mutex_lock(&b->lock);
	if (b->status == DRIVER_RUNNING)
		paddock_reconnect(b->driver);
	pthread_mutex_unlock(&b->lock);
}

void binding_pause(struct binding *b, bool paused)
{
	pthread_mutex_lock(&b->lock);
	b->paused = paused;
	pthread_cond_broadcast(&b->changed);
	pthread_mutex_unlock(&b->lock);
}

bool delivery_wait_resumed(struct delivery *d)
{
	struct binding *b = d->binding;

	/* These references would keep the object from being finalized. */
	(*d->env)->DeleteLocalRef(d->env, d->listener);
	(*d->env)->DeleteLocalRef(d->env, d->self);
	pthread_mutex_lock(&b->lock);
	while (b->paused && b->status == DRIVER_RUNNING)
		pthread_cond_wait(&b->changed, &b->lock);
	return unlock_with_status(b) == DRIVER_RUNNING && delivery_find_objects(d);
}

enum driver_status binding_abort(struct binding *b)
{
	pthread_mutex_lock(&b->lock);
	if (b->status == DRIVER_RUNNING) {
		paddock_abort(b->driver);
		status_set(b, DRIVER_ABORTED);
	}
	return unlock_with_status(b);
}

enum driver_status binding_stop(struct binding *b, const void *last_call)
{
	struct paddock_error error;

	pthread_mutex_lock(&b->lock);
	while (b->stopping)
		pthread_cond_wait(&b->changed, &b->lock);
	enum driver_status before = b->status;
	if (before != DRIVER_RUNNING && before != DRIVER_ABORTED)
		return unlock_with_status(b);
	b->status = DRIVER_STOPPED;
	b->stopping = true;
	pthread_mutex_unlock(&b->lock);

	if (b->driver != NULL) {
		if (last_call != NULL && driver_call_send(b->driver, last_call, &error) != 0)
			LOG_WARN("driver.last_call_lost", "reason=\"%s\"", error.text);
		paddock_stop(b->driver);
	}

	pthread_mutex_lock(&b->lock);
	b->stopping = false;
	pthread_cond_broadcast(&b->changed);
	pthread_mutex_unlock(&b->lock);
	return before == DRIVER_ABORTED ? DRIVER_ABORTED : DRIVER_STOPPED;
}

enum driver_status binding_join(struct binding *b)
{
	pthread_mutex_lock(&b->lock);
	/* run() is start() and join(), and an error may come between the two. */
	bool in_run = b->status == DRIVER_ABORTED && pthread_equal(b->starter, pthread_self());
	bool awaits_callback = (b->status == DRIVER_RUNNING || in_run) &&
			       !pthread_equal(b->thread, pthread_self());

	while (b->status == DRIVER_RUNNING || b->stopping || (awaits_callback && b->delivering))
		pthread_cond_wait(&b->changed, &b->lock);
	return unlock_with_status(b);
}
