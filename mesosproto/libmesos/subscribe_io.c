#include "libmesos/subscribe_io.h"

#include "mesosproto/scheduler.pb-c.h"

static const Mesos__Credential *credential_read(JNIEnv *env, jobject self, bool v1,
						struct pk_arena *a)
{
	jobject field = java_field(env, self, "credential",
				   v1 ? JAVA_TYPE("v1/Protos$Credential")
				      : JAVA_MESSAGE("Credential"));

	if (field == NULL)
		return NULL;
	return java_read_message(env, field, "credential", &mesos__credential__descriptor, a);
}

static Mesos__Scheduler__Call *subscription_read(JNIEnv *env, jobject self, bool v1,
						 struct pk_arena *a)
{
	Mesos__Scheduler__Call *call = message_new_typed(
		&mesos__scheduler__call__descriptor, MESOS__SCHEDULER__CALL__TYPE__SUBSCRIBE, a);
	Mesos__Scheduler__Call__Subscribe *subscribe = call->subscribe;
	jobject framework = java_field(env, self, "framework",
				       v1 ? JAVA_TYPE("v1/Protos$FrameworkInfo")
					  : JAVA_MESSAGE("FrameworkInfo"));

	subscribe->framework_info = java_read_message(env, framework, "framework",
						      &mesos__framework_info__descriptor, a);
	if (java_failed(env))
		return NULL;
	jobject roles = java_field(env, self, "suppressedRoles", "Ljava/util/Collection;");
	(*env)->ExceptionClear(env); /* jars before 1.9 lack the field */
	if (roles != NULL)
		subscribe->suppressed_roles = java_read_all(env, roles, "suppressedRoles", NULL,
							    &subscribe->n_suppressed_roles, a);
	return call;
}

struct paddock_driver *subscribe_from_fields(JNIEnv *env, jobject self, bool v1, unsigned flags,
					     struct paddock_error *error)
{
	struct pk_arena a = { 0 };
	jstring field = java_field(env, self, "master", "Ljava/lang/String;");
	const char *master = java_read_string(env, field, "master", &a);
	const Mesos__Credential *login = credential_read(env, self, v1, &a);
	const Mesos__Scheduler__Call *call = (flags & PADDOCK_MANUAL) == 0
						     ? subscription_read(env, self, v1, &a)
						     : NULL;
	const char *principal = NULL, *secret = NULL;
	struct paddock_driver *driver = NULL;

	if (login != NULL) {
		principal = login->principal;
		secret = login->secret != NULL ? login->secret : "";
	}
	if (!java_failed(env))
		driver = paddock_scheduler_open(master, principal, secret, flags | PADDOCK_PROTOBUF,
						error);
	if (driver != NULL && call != NULL && driver_call_send(driver, call, error) != 0) {
		paddock_close(driver);
		driver = NULL;
	}
	pk_arena_release(&a);
	return driver;
}
