/* The native methods of MesosSchedulerDriver. Overloaded methods have their long JNI names only,
 * because a short name would also catch the overloads of newer jars. */
#include "libmesos/scheduler_events_io.h"
#include "libmesos/subscribe_io.h"
#include "mesosproto/fields.h"
#include "mesosproto/scheduler.pb-c.h"

#define METHOD(name, ...) JAVA_NATIVE(jobject, MesosSchedulerDriver_##name, __VA_ARGS__)

#define CALL_NEW(type, arena)                                                                      \
	((Mesos__Scheduler__Call *)message_new_typed(&mesos__scheduler__call__descriptor,          \
						     MESOS__SCHEDULER__CALL__TYPE__##type,         \
						     (arena)))

static struct binding *binding(JNIEnv *env, jobject self)
{
	return binding_of(env, self, &mesos_scheduler_driver);
}

/* Sends the call unless it is NULL, releases the arena, and returns the driver's Status. */
static jobject send_and_release(JNIEnv *env, jobject self, const Mesos__Scheduler__Call *call,
				struct pk_arena *a)
{
	struct binding *b = binding(env, self);
	jobject status = b != NULL ? java_status(env, binding_send(env, b, call)) : NULL;

	pk_arena_release(a);
	return status;
}

static bool acknowledges_implicitly(JNIEnv *env, jobject self)
{
	jfieldID id = java_field_id(env, self, "implicitAcknowledgements", "Z");

	return id != NULL && (*env)->GetBooleanField(env, self, id);
}

/* ---- life ------------------------------------------------------------------------------------ */

JAVA_NATIVE(void, MesosSchedulerDriver_initialize, jobject self)
{
	binding_initialize(env, self, &mesos_scheduler_driver);
}

JAVA_NATIVE(void, MesosSchedulerDriver_finalize, jobject self)
{
	binding_finalize(env, self, &mesos_scheduler_driver);
}

static struct paddock_driver *open_driver(JNIEnv *env, jobject self, struct paddock_error *error)
{
	unsigned flags = acknowledges_implicitly(env, self) ? 0 : PADDOCK_EXPLICIT_ACKNOWLEDGEMENTS;

	return subscribe_from_fields(env, self, false, flags, error);
}

METHOD(start, jobject self)
{
	struct binding *b = binding(env, self);
	struct paddock_error error;

	if (b == NULL)
		return NULL;
	enum driver_status status = binding_start(env, self, b, open_driver, &error);
	if (error.text[0] != '\0')
		binding_fail(env, self, b, error.text);
	return java_status(env, status);
}

METHOD(stop, jobject self, jboolean failover)
{
	struct binding *b = binding(env, self);
	Mesos__Scheduler__Call teardown = MESOS__SCHEDULER__CALL__INIT;

	FIELD_SET(&teardown, type, MESOS__SCHEDULER__CALL__TYPE__TEARDOWN);
	return b != NULL ? java_status(env, binding_stop(b, failover ? NULL : &teardown)) : NULL;
}

METHOD(abort, jobject self)
{
	struct binding *b = binding(env, self);

	return b != NULL ? java_status(env, binding_abort(b)) : NULL;
}

METHOD(join, jobject self)
{
	struct binding *b = binding(env, self);

	return b != NULL ? java_status(env, binding_join(b)) : NULL;
}

/* ---- answering offers ------------------------------------------------------------------------ */

static Mesos__OfferID **one_offer_id(JNIEnv *env, jobject id, size_t *count, struct pk_arena *a)
{
	Mesos__OfferID **ids = pk_arena_alloc(a, sizeof(*ids));

	ids[0] = java_read_message(env, id, "offerId", &mesos__offer_id__descriptor, a);
	*count = 1;
	return ids;
}

static Mesos__OfferID **offer_ids(JNIEnv *env, jobject ids, size_t *count, struct pk_arena *a)
{
	return java_read_all(env, ids, "offerIds", &mesos__offer_id__descriptor, count, a);
}

static Mesos__Filters *filters_read(JNIEnv *env, jobject filters, struct pk_arena *a)
{
	return java_read_message(env, filters, "filters", &mesos__filters__descriptor, a);
}

/* Completes an ACCEPT that has its offers. Without tasks it has no operation, and declines them. */
static jobject launch(JNIEnv *env, jobject self, Mesos__Scheduler__Call *call, jobject tasks,
		      jobject filters, struct pk_arena *a)
{
	Mesos__Offer__Operation *op = message_new_typed(&mesos__offer__operation__descriptor,
							MESOS__OFFER__OPERATION__TYPE__LAUNCH, a);

	op->launch->task_infos = java_read_all(env, tasks, "tasks", &mesos__task_info__descriptor,
					       &op->launch->n_task_infos, a);
	if (op->launch->n_task_infos > 0)
		FIELD_ADD(a, call->accept, operations, op);
	call->accept->filters = filters_read(env, filters, a);
	return send_and_release(env, self, call, a);
}

METHOD(launchTasks__Lorg_apache_mesos_Protos_00024OfferID_2Ljava_util_Collection_2Lorg_apache_mesos_Protos_00024Filters_2,
       jobject self, jobject offer_id, jobject tasks, jobject filters)
{
	struct pk_arena a = { 0 };
	Mesos__Scheduler__Call *call = CALL_NEW(ACCEPT, &a);

	call->accept->offer_ids = one_offer_id(env, offer_id, &call->accept->n_offer_ids, &a);
	return launch(env, self, call, tasks, filters, &a);
}

METHOD(launchTasks__Ljava_util_Collection_2Ljava_util_Collection_2Lorg_apache_mesos_Protos_00024Filters_2,
       jobject self, jobject ids, jobject tasks, jobject filters)
{
	struct pk_arena a = { 0 };
	Mesos__Scheduler__Call *call = CALL_NEW(ACCEPT, &a);

	call->accept->offer_ids = offer_ids(env, ids, &call->accept->n_offer_ids, &a);
	return launch(env, self, call, tasks, filters, &a);
}

METHOD(acceptOffers, jobject self, jobject ids, jobject operations, jobject filters)
{
	struct pk_arena a = { 0 };
	Mesos__Scheduler__Call *call = CALL_NEW(ACCEPT, &a);
	Mesos__Scheduler__Call__Accept *accept = call->accept;

	accept->offer_ids = offer_ids(env, ids, &accept->n_offer_ids, &a);
	accept->operations = java_read_all(env, operations, "operations",
					   &mesos__offer__operation__descriptor,
					   &accept->n_operations, &a);
	accept->filters = filters_read(env, filters, &a);
	for (size_t i = 0; i < accept->n_operations; i++)
		if (accept->operations[i]->id != NULL)
			java_throw(
				env, JAVA_ILLEGAL_ARGUMENT,
				"An operation has the id '%s', but a Scheduler has no callback for "
				"the status of operations. Leave the id out, or use V1Mesos.",
				accept->operations[i]->id->value);
	return send_and_release(env, self, call, &a);
}

METHOD(declineOffer, jobject self, jobject offer_id, jobject filters)
{
	struct pk_arena a = { 0 };
	Mesos__Scheduler__Call *call = CALL_NEW(DECLINE, &a);

	call->decline->offer_ids = one_offer_id(env, offer_id, &call->decline->n_offer_ids, &a);
	call->decline->filters = filters_read(env, filters, &a);
	return send_and_release(env, self, call, &a);
}

/* ---- asking for offers ----------------------------------------------------------------------- */

METHOD(requestResources, jobject self, jobject requests)
{
	struct pk_arena a = { 0 };
	Mesos__Scheduler__Call *call = CALL_NEW(REQUEST, &a);

	call->request->requests = java_read_all(env, requests, "requests",
						&mesos__request__descriptor,
						&call->request->n_requests, &a);
	return send_and_release(env, self, call, &a);
}

METHOD(reviveOffers__, jobject self)
{
	struct pk_arena a = { 0 };

	return send_and_release(env, self, CALL_NEW(REVIVE, &a), &a);
}

METHOD(suppressOffers__, jobject self)
{
	struct pk_arena a = { 0 };

	return send_and_release(env, self, CALL_NEW(SUPPRESS, &a), &a);
}

/* In these two, an empty collection means no role. In the call it would mean all roles. */
METHOD(reviveOffers__Ljava_util_Collection_2, jobject self, jobject roles)
{
	struct pk_arena a = { 0 };
	Mesos__Scheduler__Call *call = CALL_NEW(REVIVE, &a);

	call->revive->roles = java_read_all(env, roles, "roles", NULL, &call->revive->n_roles, &a);
	return send_and_release(env, self, call->revive->n_roles > 0 ? call : NULL, &a);
}

METHOD(suppressOffers__Ljava_util_Collection_2, jobject self, jobject roles)
{
	struct pk_arena a = { 0 };
	Mesos__Scheduler__Call *call = CALL_NEW(SUPPRESS, &a);

	call->suppress->roles = java_read_all(env, roles, "roles", NULL, &call->suppress->n_roles,
					      &a);
	return send_and_release(env, self, call->suppress->n_roles > 0 ? call : NULL, &a);
}

static Mesos__Scheduler__Call *update_read(JNIEnv *env, jobject framework, jobject roles,
					   struct pk_arena *a)
{
	Mesos__Scheduler__Call *call = CALL_NEW(UPDATE_FRAMEWORK, a);
	Mesos__Scheduler__Call__UpdateFramework *update = call->update_framework;

	update->framework_info = java_read_message(env, framework, "frameworkInfo",
						   &mesos__framework_info__descriptor, a);
	update->suppressed_roles = java_read_all(env, roles, "suppressedRoles", NULL,
						 &update->n_suppressed_roles, a);
	return call;
}

METHOD(updateFramework, jobject self, jobject framework, jobject roles)
{
	struct pk_arena a = { 0 };

	return send_and_release(env, self, update_read(env, framework, roles, &a), &a);
}

METHOD(updateFrameworkWithConstraints, jobject self, jobject framework, jobject roles,
       jobject constraints)
{
	struct pk_arena a = { 0 };
	Mesos__Scheduler__Call *call = update_read(env, framework, roles, &a);

	call->update_framework->offer_constraints = java_read_message(
		env, constraints, "offerConstraints",
		&mesos__scheduler__offer_constraints__descriptor, &a);
	return send_and_release(env, self, call, &a);
}

/* ---- tasks ----------------------------------------------------------------------------------- */

METHOD(killTask, jobject self, jobject task_id)
{
	struct pk_arena a = { 0 };
	Mesos__Scheduler__Call *call = CALL_NEW(KILL, &a);

	call->kill->task_id = java_read_message(env, task_id, "taskId", &mesos__task_id__descriptor,
						&a);
	return send_and_release(env, self, call, &a);
}

METHOD(reconcileTasks, jobject self, jobject statuses)
{
	struct pk_arena a = { 0 };
	Mesos__Scheduler__Call *call = CALL_NEW(RECONCILE, &a);
	size_t count;
	Mesos__TaskStatus **all = java_read_all(env, statuses, "statuses",
						&mesos__task_status__descriptor, &count, &a);

	for (size_t i = 0; i < count; i++) {
		Mesos__Scheduler__Call__Reconcile__Task *task = message_new(
			&mesos__scheduler__call__reconcile__task__descriptor, &a);

		task->task_id = all[i]->task_id;
		task->agent_id = all[i]->agent_id;
		FIELD_ADD(&a, call->reconcile, tasks, task);
	}
	return send_and_release(env, self, call, &a);
}

METHOD(acknowledgeStatusUpdate, jobject self, jobject update)
{
	struct pk_arena a = { 0 };
	Mesos__Scheduler__Call *call = NULL;
	const Mesos__TaskStatus *status = java_read_message(env, update, "status",
							    &mesos__task_status__descriptor, &a);

	if (acknowledges_implicitly(env, self))
		java_throw(env, JAVA_ILLEGAL_STATE,
			   "This driver acknowledges updates implicitly. To acknowledge them "
			   "yourself, construct it with implicitAcknowledgements set to false.");
	/* Updates that the master or the driver made have no uuid, and need no acknowledgement. */
	if (status != NULL && status->uuid.len > 0 && status->agent_id != NULL) {
		call = CALL_NEW(ACKNOWLEDGE, &a);
		call->acknowledge->agent_id = status->agent_id;
		call->acknowledge->task_id = status->task_id;
		call->acknowledge->uuid = status->uuid;
	}
	return send_and_release(env, self, call, &a);
}

METHOD(sendFrameworkMessage, jobject self, jobject executor_id, jobject agent_id, jbyteArray data)
{
	struct pk_arena a = { 0 };
	Mesos__Scheduler__Call *call = CALL_NEW(MESSAGE, &a);

	call->message->executor_id = java_read_message(env, executor_id, "executorId",
						       &mesos__executor_id__descriptor, &a);
	call->message->agent_id = java_read_message(env, agent_id, "slaveId",
						    &mesos__agent_id__descriptor, &a);
	call->message->data = field_binary(java_read_bytes(env, data, "data", &a));
	return send_and_release(env, self, call, &a);
}
