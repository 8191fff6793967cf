/*
 * libmesos/java_io.h - moving messages, text and bytes between Java and C.
 *
 * A failure is a pending Java exception. While one is pending, every function here does nothing and
 * returns NULL or nothing, so a caller may take several steps and ask java_failed once. Objects are
 * returned as local references. `what` names an argument in the exception that a null value causes.
 *
 * No function names a class of protobuf's own, because shaded jars move those classes.
 */
#ifndef PK_LIBMESOS_JAVA_IO_H
#define PK_LIBMESOS_JAVA_IO_H

#include <jni.h>

#include "mesosproto/message.h"

#define JAVA_PACKAGE       "org/apache/mesos/"
/* The type of a class of that package, and of a message, in a signature. */
#define JAVA_TYPE(name)    "L" JAVA_PACKAGE name ";"
#define JAVA_MESSAGE(name) JAVA_TYPE("Protos$" name)

/* Begins the definition of a native method. `name` is its JNI name without the package. */
#define JAVA_NATIVE(result, name, ...)                                                             \
	JNIEXPORT result Java_org_apache_mesos_##name(JNIEnv *env, __VA_ARGS__);                   \
	JNIEXPORT result Java_org_apache_mesos_##name(JNIEnv *env, __VA_ARGS__)

#define JAVA_ILLEGAL_ARGUMENT "java/lang/IllegalArgumentException"
#define JAVA_ILLEGAL_STATE    "java/lang/IllegalStateException"

bool java_failed(JNIEnv *env);
void java_throw(JNIEnv *env, const char *class_name, const char *fmt, ...) PK_PRINTF(3, 4);
/* Prints and clears a pending exception. Returns whether there was one. */
bool java_report(JNIEnv *env);
/* Returns whether the object may be used. Throws NullPointerException if it is null. */
bool java_present(JNIEnv *env, jobject object, const char *what);

/* Calls an instance method, or a static one, that returns an object. */
jobject java_call(JNIEnv *env, jobject object, const char *method, const char *signature, ...);
jobject java_call_static(JNIEnv *env, const char *class_name, const char *method,
			 const char *signature, ...);
jobject java_construct(JNIEnv *env, const char *class_name, const char *signature, ...);

/* Returns NULL, and throws, if the object has no such field. */
jfieldID java_field_id(JNIEnv *env, jobject object, const char *name, const char *type);
jobject java_field(JNIEnv *env, jobject object, const char *name, const char *type);

/* A handle is a pointer in a long field that the jar reserves for the library. java_handle throws
 * if the field is 0. java_handle_take sets it to 0, and returns what it held, which may be NULL. */
void *java_handle(JNIEnv *env, jobject object, const char *field);
void *java_handle_take(JNIEnv *env, jobject object, const char *field);
void java_handle_set(JNIEnv *env, jobject object, const char *field, void *handle);

/* From Java. The results live in the arena, and a NUL follows their bytes. Text is UTF-8. */
struct pk_bytes java_read_bytes(JNIEnv *env, jbyteArray array, const char *what,
				struct pk_arena *a);
struct pk_bytes java_read_text(JNIEnv *env, jstring text, const char *what, struct pk_arena *a);
/* Like java_read_text, as a C string. Throws if the text contains a NUL. */
const char *java_read_string(JNIEnv *env, jstring text, const char *what, struct pk_arena *a);
/* Fields that `kind` does not know are kept. */
void *java_read_message(JNIEnv *env, jobject message, const char *what,
			const ProtobufCMessageDescriptor *kind, struct pk_arena *a);
/* Reads a Collection into an array of *count pointers: to messages, or to C strings if `kind` is NULL. */
void *java_read_all(JNIEnv *env, jobject collection, const char *what,
		    const ProtobufCMessageDescriptor *kind, size_t *count, struct pk_arena *a);
/* Converts an amount of a TimeUnit. The result saturates. */
int64_t java_read_ns(JNIEnv *env, jlong amount, jobject unit);

/* To Java. */
jbyteArray java_bytes(JNIEnv *env, struct pk_bytes bytes);
jstring java_text(JNIEnv *env, struct pk_bytes utf8);
jobject java_list(JNIEnv *env); /* an empty ArrayList */
/* Appends the item, and deletes its local reference. */
void java_list_add(JNIEnv *env, jobject list, jobject item);

#endif
