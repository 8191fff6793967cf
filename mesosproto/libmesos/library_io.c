/* Loading the library, its version, and the classes of the jar that it does not serve. */
#include "libmesos/java_io.h"

/* The version of Mesos whose behaviour we have, as the master's /version gives it. */
static const jlong version[] = { 1, 12, 0 };

/* The jar leaves it to the library to set MesosNativeLibrary.loaded. Nothing is kept here, so the
 * library may be loaded again by another class loader when the first one is gone. */
JNIEXPORT jint JNI_OnLoad(JavaVM *vm, void *reserved)
{
	JNIEnv *env;

	pk_ignore(reserved, "JNI gives it no meaning");
	if ((*vm)->GetEnv(vm, (void **)&env, JNI_VERSION_1_6) != JNI_OK)
		return JNI_ERR;
	jclass library = (*env)->FindClass(env, JAVA_PACKAGE "MesosNativeLibrary");
	jfieldID loaded = library != NULL ? (*env)->GetStaticFieldID(env, library, "loaded", "Z")
					  : NULL;

	if (loaded == NULL)
		return JNI_ERR;
	(*env)->SetStaticBooleanField(env, library, loaded, JNI_TRUE);
	return JNI_VERSION_1_6;
}

JAVA_NATIVE(jobject, MesosNativeLibrary__1version, jclass library)
{
	pk_ignore(library, "the version is the same for every jar");
	return java_construct(env, JAVA_PACKAGE "MesosNativeLibrary$Version", "(JJJ)V", version[0],
			      version[1], version[2]);
}

/*
 * These classes keep their data in LevelDB files of Mesos's own format. A short JNI name stands for
 * all overloads of a method, whose further arguments are not read.
 */
#define UNSUPPORTED(name, class_name)                                                              \
	JAVA_NATIVE(jobject, name, jobject self)                                                   \
	{                                                                                          \
		pk_ignore(self, "it is never initialized");                                        \
		java_throw(env, "java/lang/UnsupportedOperationException",                         \
			   "Paddock's libmesos does not implement " class_name ". Keep the "       \
			   "framework's state in org.apache.mesos.state.ZooKeeperState instead."); \
		return NULL;                                                                       \
	}

/* A finalizer also runs for an object whose constructor threw. */
#define NOTHING_TO_FINALIZE(name)                                                                  \
	JAVA_NATIVE(void, name##_finalize, jobject self)                                           \
	{                                                                                          \
		pk_ignore(env, "there is nothing to free");                                        \
		pk_ignore(self, "as above");                                                       \
	}

UNSUPPORTED(state_LevelDBState_initialize, "LevelDBState")
UNSUPPORTED(state_LogState_initialize, "LogState")
UNSUPPORTED(Log_initialize, "Log")
UNSUPPORTED(Log_00024Reader_initialize, "Log")
UNSUPPORTED(Log_00024Reader_read, "Log")
UNSUPPORTED(Log_00024Reader_beginning, "Log")
UNSUPPORTED(Log_00024Reader_ending, "Log")
UNSUPPORTED(Log_00024Reader_catchup, "Log")
UNSUPPORTED(Log_00024Writer_initialize, "Log")
UNSUPPORTED(Log_00024Writer_append, "Log")
UNSUPPORTED(Log_00024Writer_truncate, "Log")
NOTHING_TO_FINALIZE(state_LogState)
NOTHING_TO_FINALIZE(Log)
NOTHING_TO_FINALIZE(Log_00024Reader)
NOTHING_TO_FINALIZE(Log_00024Writer)
