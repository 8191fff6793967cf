#include "framework/calls.h"

#include "framework/value_message.h"
#include "mesosproto/message.h"

static Mesos__Scheduler__Call call_of(Mesos__Scheduler__Call__Type type)
{
	Mesos__Scheduler__Call call = MESOS__SCHEDULER__CALL__INIT;

	call.has_type = true;
	call.type = type;
	return call;
}

void calls_answer(const struct calls *c, const Mesos__Offer *offer,
		  Mesos__Offer__Operation **operations, size_t count, int64_t refuse_ms)
{
	Mesos__Scheduler__Call call = call_of(count > 0 ? MESOS__SCHEDULER__CALL__TYPE__ACCEPT
							: MESOS__SCHEDULER__CALL__TYPE__DECLINE);
	Mesos__Scheduler__Call__Accept accept = MESOS__SCHEDULER__CALL__ACCEPT__INIT;
	Mesos__Scheduler__Call__Decline decline = MESOS__SCHEDULER__CALL__DECLINE__INIT;
	Mesos__Filters filters = MESOS__FILTERS__INIT;
	Mesos__OfferID *id = offer->id;

	filters.has_refuse_seconds = true;
	filters.refuse_seconds = (double)refuse_ms / 1000;
	accept.n_offer_ids = decline.n_offer_ids = 1;
	accept.offer_ids = decline.offer_ids = &id;
	accept.filters = decline.filters = &filters;
	accept.n_operations = count;
	accept.operations = operations;
	if (count > 0)
		call.accept = &accept;
	else
		call.decline = &decline;
	c->send(c->owner, &call);
}

void calls_revive(const struct calls *c)
{
	Mesos__Scheduler__Call call = call_of(MESOS__SCHEDULER__CALL__TYPE__REVIVE);

	c->send(c->owner, &call);
}

void calls_revive_role(const struct calls *c, const char *role)
{
	Mesos__Scheduler__Call call = call_of(MESOS__SCHEDULER__CALL__TYPE__REVIVE);
	Mesos__Scheduler__Call__Revive revive = MESOS__SCHEDULER__CALL__REVIVE__INIT;

	revive.roles = &role;
	revive.n_roles = 1;
	call.revive = &revive;
	c->send(c->owner, &call);
}

void calls_suppress(const struct calls *c)
{
	Mesos__Scheduler__Call call = call_of(MESOS__SCHEDULER__CALL__TYPE__SUPPRESS);

	c->send(c->owner, &call);
}

void calls_kill(const struct calls *c, const char *task_id, const char *agent_id)
{
	Mesos__Scheduler__Call call = call_of(MESOS__SCHEDULER__CALL__TYPE__KILL);
	Mesos__Scheduler__Call__Kill kill = MESOS__SCHEDULER__CALL__KILL__INIT;
	Mesos__TaskID task = MESOS__TASK_ID__INIT;
	Mesos__AgentID agent = MESOS__AGENT_ID__INIT;

	task.value = task_id;
	agent.value = agent_id;
	kill.task_id = &task;
	kill.agent_id = agent_id != NULL ? &agent : NULL;
	call.kill = &kill;
	c->send(c->owner, &call);
}

void calls_message(const struct calls *c, const char *agent_id, const char *executor_id,
		   struct pk_bytes data)
{
	Mesos__Scheduler__Call call = call_of(MESOS__SCHEDULER__CALL__TYPE__MESSAGE);
	Mesos__Scheduler__Call__Message message = MESOS__SCHEDULER__CALL__MESSAGE__INIT;
	Mesos__ExecutorID executor = MESOS__EXECUTOR_ID__INIT;
	Mesos__AgentID agent = MESOS__AGENT_ID__INIT;

	executor.value = executor_id;
	agent.value = agent_id;
	message.agent_id = &agent;
	message.executor_id = &executor;
	message.data = (ProtobufCBinaryData){ data.len, (uint8_t *)data.data };
	call.message = &message;
	c->send(c->owner, &call);
}

void calls_acknowledge(const struct calls *c, const Mesos__TaskStatus *status)
{
	Mesos__Scheduler__Call call = call_of(MESOS__SCHEDULER__CALL__TYPE__ACKNOWLEDGE);
	Mesos__Scheduler__Call__Acknowledge ack = MESOS__SCHEDULER__CALL__ACKNOWLEDGE__INIT;

	if (!status->has_uuid || status->uuid.len == 0 || status->agent_id == NULL)
		return;
	ack.agent_id = status->agent_id;
	ack.task_id = status->task_id;
	ack.uuid = status->uuid;
	call.acknowledge = &ack;
	c->send(c->owner, &call);
}

void calls_reconcile(const struct calls *c, const struct calls_task *tasks, size_t count)
{
	Mesos__Scheduler__Call call = call_of(MESOS__SCHEDULER__CALL__TYPE__RECONCILE);
	Mesos__Scheduler__Call__Reconcile reconcile = MESOS__SCHEDULER__CALL__RECONCILE__INIT;
	struct pk_arena a = { 0 };

	reconcile.n_tasks = count;
	reconcile.tasks = pk_arena_alloc(&a, (count + 1) * sizeof(*reconcile.tasks));
	for (size_t i = 0; i < count; i++) {
		Mesos__Scheduler__Call__Reconcile__Task *task = message_new(
			&mesos__scheduler__call__reconcile__task__descriptor, &a);

		task->task_id = message_new(&mesos__task_id__descriptor, &a);
		task->task_id->value = tasks[i].task_id;
		task->agent_id = message_new(&mesos__agent_id__descriptor, &a);
		task->agent_id->value = tasks[i].agent_id;
		reconcile.tasks[i] = task;
	}
	call.reconcile = &reconcile;
	c->send(c->owner, &call);
	pk_arena_release(&a);
}

const char *calls_state_name(Mesos__TaskState state)
{
	const ProtobufCEnumValue *v = protobuf_c_enum_descriptor_get_value(
		&mesos__task_state__descriptor, (int)state);

	return v != NULL ? v->name : "TASK_UNKNOWN";
}

bool calls_state_ended(Mesos__TaskState state)
{
	return state != TASK(STAGING) && state != TASK(STARTING) && state != TASK(RUNNING) &&
	       state != TASK(KILLING) && state != TASK(UNREACHABLE);
}

bool calls_framework_removed(const Mesos__Scheduler__Event *e)
{
	return e->error != NULL && strstr(e->error->message, "has been removed") != NULL;
}

Mesos__FrameworkInfo *calls_framework_info(const struct calls_framework *f, const char *id,
					   json_t *roles, struct pk_arena *a)
{
	static const char *const capabilities[] = { "MULTI_ROLE",         "RESERVATION_REFINEMENT",
						    "PARTITION_AWARE",    "REGION_AWARE",
						    "TASK_KILLING_STATE", "GPU_RESOURCES" };
	json_t *v = json_pack("{so so sI sb s[] s[]}", "name", value_string(f->name), "user",
			      value_string(f->user), "failover_timeout",
			      (json_int_t)f->failover_seconds, "checkpoint", f->checkpoint, "roles",
			      "capabilities");
	const char *role;
	json_t *member;

	json_object_foreach (roles, role, member)
		json_array_append_new(value_at(v, "roles"), value_string(role));
	for (size_t k = 0; k < PK_COUNT(capabilities); k++)
		json_array_append_new(value_at(v, "capabilities"),
				      json_pack("{ss}", "type", capabilities[k]));
	if (f->revocable)
		json_array_append_new(value_at(v, "capabilities"),
				      json_pack("{ss}", "type", "REVOCABLE_RESOURCES"));
	if (id != NULL)
		json_object_set_new(v, "id", json_pack("{ss}", "value", id));
	Mesos__FrameworkInfo *info = value_to_message(&mesos__framework_info__descriptor, v, a);
	info->hostname = f->hostname;
	info->principal = f->principal;
	info->webui_url = f->webui_url;
	return info;
}
