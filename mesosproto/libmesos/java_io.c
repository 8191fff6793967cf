#include "libmesos/java_io.h"

#include "base/mem.h"

bool java_failed(JNIEnv *env)
{
	return (*env)->ExceptionCheck(env);
}

/* ThrowNew would take the text for modified UTF-8, which users' text is not. */
void java_throw(JNIEnv *env, const char *class_name, const char *fmt, ...)
{
	struct pk_buf text = PK_BUF_INIT;
	va_list args;

	va_start(args, fmt);
	pk_buf_vprintf(&text, fmt, args);
	va_end(args);
	jobject exception = java_construct(env, class_name, "(Ljava/lang/String;)V",
					   java_text(env, pk_buf_bytes(&text)));
	if (exception != NULL)
		(*env)->Throw(env, exception);
	pk_buf_release(&text);
}

bool java_report(JNIEnv *env)
{
	if (!java_failed(env))
		return false;
	(*env)->ExceptionDescribe(env);
	(*env)->ExceptionClear(env);
	return true;
}

bool java_present(JNIEnv *env, jobject object, const char *what)
{
	if (object == NULL)
		java_throw(env, "java/lang/NullPointerException", "%s must not be null", what);
	return !java_failed(env);
}

/* ---- methods and fields ---------------------------------------------------------------------- */

static jmethodID method_of(JNIEnv *env, jobject object, const char *name, const char *signature)
{
	if (java_failed(env))
		return NULL;
	jclass type = (*env)->GetObjectClass(env, object);
	jmethodID id = (*env)->GetMethodID(env, type, name, signature);

	(*env)->DeleteLocalRef(env, type);
	return id;
}

jobject java_call(JNIEnv *env, jobject object, const char *method, const char *signature, ...)
{
	jmethodID id = method_of(env, object, method, signature);
	va_list args;

	if (id == NULL)
		return NULL;
	va_start(args, signature);
	jobject result = (*env)->CallObjectMethodV(env, object, id, args);
	va_end(args);
	return java_failed(env) ? NULL : result;
}

jobject java_call_static(JNIEnv *env, const char *class_name, const char *method,
			 const char *signature, ...)
{
	jclass type = java_failed(env) ? NULL : (*env)->FindClass(env, class_name);
	jobject result = NULL;
	va_list args;

	if (type == NULL)
		return NULL;
	jmethodID id = (*env)->GetStaticMethodID(env, type, method, signature);
	va_start(args, signature);
	if (id != NULL)
		result = (*env)->CallStaticObjectMethodV(env, type, id, args);
	va_end(args);
	(*env)->DeleteLocalRef(env, type);
	return java_failed(env) ? NULL : result;
}

jobject java_construct(JNIEnv *env, const char *class_name, const char *signature, ...)
{
	jclass type = java_failed(env) ? NULL : (*env)->FindClass(env, class_name);
	jobject result = NULL;
	va_list args;

	if (type == NULL)
		return NULL;
	jmethodID id = (*env)->GetMethodID(env, type, "<init>", signature);
	va_start(args, signature);
	if (id != NULL)
		result = (*env)->NewObjectV(env, type, id, args);
	va_end(args);
	(*env)->DeleteLocalRef(env, type);
	return java_failed(env) ? NULL : result;
}

jfieldID java_field_id(JNIEnv *env, jobject object, const char *name, const char *type)
{
	if (java_failed(env))
		return NULL;
	jclass owner = (*env)->GetObjectClass(env, object);
	jfieldID id = (*env)->GetFieldID(env, owner, name, type);

	(*env)->DeleteLocalRef(env, owner);
	return id;
}

jobject java_field(JNIEnv *env, jobject object, const char *name, const char *type)
{
	jfieldID id = java_field_id(env, object, name, type);

	return id != NULL ? (*env)->GetObjectField(env, object, id) : NULL;
}

void *java_handle(JNIEnv *env, jobject object, const char *field)
{
	jfieldID id = java_field_id(env, object, field, "J");
	void *handle = id != NULL ? (void *)(intptr_t)(*env)->GetLongField(env, object, id) : NULL;

	if (handle == NULL)
		java_throw(env, JAVA_ILLEGAL_STATE,
			   "libmesos has not initialized this object, or has finalized it");
	return handle;
}

void *java_handle_take(JNIEnv *env, jobject object, const char *field)
{
	jfieldID id = java_field_id(env, object, field, "J");

	if (id == NULL)
		return NULL;
	void *handle = (void *)(intptr_t)(*env)->GetLongField(env, object, id);
	(*env)->SetLongField(env, object, id, 0);
	return handle;
}

void java_handle_set(JNIEnv *env, jobject object, const char *field, void *handle)
{
	jfieldID id = java_field_id(env, object, field, "J");

	if (id != NULL)
		(*env)->SetLongField(env, object, id, (jlong)(intptr_t)handle);
}

/* ---- from Java ------------------------------------------------------------------------------- */

struct pk_bytes java_read_bytes(JNIEnv *env, jbyteArray array, const char *what, struct pk_arena *a)
{
	if (!java_present(env, array, what))
		return PK_BYTES_NONE;
	jsize len = (*env)->GetArrayLength(env, array);
	jbyte *data = pk_arena_alloc(a, (size_t)len + 1);

	(*env)->GetByteArrayRegion(env, array, 0, len, data);
	return pk_bytes(data, (size_t)len);
}

/* JNI's own string functions use a modified UTF-8, which differs for NUL and above U+FFFF. */
static jstring charset_name(JNIEnv *env)
{
	return java_failed(env) ? NULL : (*env)->NewStringUTF(env, "UTF-8");
}

struct pk_bytes java_read_text(JNIEnv *env, jstring text, const char *what, struct pk_arena *a)
{
	if (!java_present(env, text, what))
		return PK_BYTES_NONE;
	jstring charset = charset_name(env);
	jbyteArray array = java_call(env, text, "getBytes", "(Ljava/lang/String;)[B", charset);
	struct pk_bytes utf8 = java_read_bytes(env, array, what, a);

	(*env)->DeleteLocalRef(env, array);
	(*env)->DeleteLocalRef(env, charset);
	return utf8;
}

const char *java_read_string(JNIEnv *env, jstring text, const char *what, struct pk_arena *a)
{
	struct pk_bytes utf8 = java_read_text(env, text, what, a);

	if (utf8.len > 0 && memchr(utf8.data, '\0', utf8.len) != NULL)
		java_throw(env, JAVA_ILLEGAL_ARGUMENT, "%s must not contain a NUL character", what);
	return java_failed(env) ? NULL : (const char *)utf8.data;
}

void *java_read_message(JNIEnv *env, jobject message, const char *what,
			const ProtobufCMessageDescriptor *kind, struct pk_arena *a)
{
	struct pk_err err = PK_ERR_INIT;

	if (!java_present(env, message, what))
		return NULL;
	jbyteArray array = java_call(env, message, "toByteArray", "()[B");
	struct pk_bytes bytes = java_read_bytes(env, array, what, a);

	(*env)->DeleteLocalRef(env, array);
	if (java_failed(env))
		return NULL;
	void *decoded = message_decode(kind, bytes, a, &err);
	if (decoded == NULL)
		java_throw(env, JAVA_ILLEGAL_ARGUMENT, "%s is not a complete %s: %s", what,
			   kind->short_name, err.text);
	return decoded;
}

void *java_read_all(JNIEnv *env, jobject collection, const char *what,
		    const ProtobufCMessageDescriptor *kind, size_t *count, struct pk_arena *a)
{
	*count = 0;
	if (!java_present(env, collection, what))
		return NULL;
	jobjectArray array = java_call(env, collection, "toArray", "()[Ljava/lang/Object;");
	if (!java_present(env, array, what))
		return NULL;
	jsize len = (*env)->GetArrayLength(env, array);
	const void **items = pk_arena_alloc(a, ((size_t)len + 1) * sizeof(*items));
	char *element = pk_asprintf("an element of %s", what);

	for (jsize i = 0; i < len && !java_failed(env); i++) {
		jobject item = (*env)->GetObjectArrayElement(env, array, i);

		if (kind != NULL)
			items[i] = java_read_message(env, item, element, kind, a);
		else
			items[i] = java_read_string(env, item, element, a);
		(*env)->DeleteLocalRef(env, item);
	}
	free(element);
	(*env)->DeleteLocalRef(env, array);
	if (java_failed(env))
		return NULL;
	*count = (size_t)len;
	return items;
}

int64_t java_read_ns(JNIEnv *env, jlong amount, jobject unit)
{
	jmethodID id = java_present(env, unit, "unit") ? method_of(env, unit, "toNanos", "(J)J")
						       : NULL;
	jlong ns = id != NULL ? (*env)->CallLongMethod(env, unit, id, amount) : 0;

	return java_failed(env) ? 0 : ns;
}

/* ---- to Java --------------------------------------------------------------------------------- */

jbyteArray java_bytes(JNIEnv *env, struct pk_bytes bytes)
{
	PK_ASSERT(bytes.len <= INT32_MAX);
	jbyteArray array = java_failed(env) ? NULL : (*env)->NewByteArray(env, (jsize)bytes.len);

	if (array != NULL && bytes.len > 0)
		(*env)->SetByteArrayRegion(env, array, 0, (jsize)bytes.len,
					   (const jbyte *)bytes.data);
	return array;
}

jstring java_text(JNIEnv *env, struct pk_bytes utf8)
{
	jstring charset = charset_name(env);
	jbyteArray array = java_bytes(env, utf8);
	jstring text = java_construct(env, "java/lang/String", "([BLjava/lang/String;)V", array,
				      charset);

	(*env)->DeleteLocalRef(env, array);
	(*env)->DeleteLocalRef(env, charset);
	return text;
}

jobject java_list(JNIEnv *env)
{
	return java_construct(env, "java/util/ArrayList", "()V");
}

void java_list_add(JNIEnv *env, jobject list, jobject item)
{
	jmethodID id = method_of(env, list, "add", "(Ljava/lang/Object;)Z");

	if (id != NULL)
		(*env)->CallBooleanMethod(env, list, id, item);
	(*env)->DeleteLocalRef(env, item);
}
