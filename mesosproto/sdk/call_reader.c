#include "sdk/call_reader.h"

#include "api/value.h"
#include "mesosproto/fields.h"
#include "mesosproto/json.h"
#include "sdk/paddock.h"

static void default_text(json_t *object, const char *member)
{
	if (json_is_object(object) && value_at(object, member) == NULL)
		json_object_set_new(object, member, json_string(""));
}

/* The protocol requires these fields, and the driver replaces their empty values later. */
static void add_placeholders(const ProtobufCMessageDescriptor *kind, json_t *call)
{
	if (kind == &mesos__executor__call__descriptor) {
		json_object_set_new(call, "framework_id", json_pack("{ss}", "value", ""));
		json_object_set_new(call, "executor_id", json_pack("{ss}", "value", ""));
	} else {
		default_text(value_at(call, "subscribe.framework_info"), "user");
		default_text(value_at(call, "update_framework.framework_info"), "user");
	}
}

static void *read_json(const ProtobufCMessageDescriptor *kind, struct pk_bytes in,
		       struct pk_arena *a, struct pk_err *err)
{
	json_auto_t *value = value_parse(in, err);
	struct pk_buf text = PK_BUF_INIT;

	if (value == NULL)
		return NULL;
	if (!json_is_object(value)) {
		pk_err_set(err, PK_EINVAL,
			   "a call is a JSON object such as {\"type\": \"REVIVE\"}");
		return NULL;
	}
	add_placeholders(kind, value);
	value_format(value, &text);
	void *call = message_from_json(kind, pk_buf_bytes(&text), a, err);
	pk_buf_release(&text);
	return call;
}

static void *read_protobuf(const ProtobufCMessageDescriptor *kind, struct pk_bytes in,
			   struct pk_arena *a, struct pk_err *err)
{
	/* Fields 1 and 2, each an id with an empty value. The program's own ids merge over them. */
	static const uint8_t empty_ids[] = { 0x0a, 2, 0x0a, 0, 0x12, 2, 0x0a, 0 };
	struct pk_buf joined = PK_BUF_INIT;

	if (kind != &mesos__executor__call__descriptor)
		return message_decode(kind, in, a, err);
	pk_buf_add(&joined, empty_ids, sizeof(empty_ids));
	pk_buf_add_bytes(&joined, in);
	void *call = message_decode(kind, pk_buf_bytes(&joined), a, err);
	pk_buf_release(&joined);
	return call;
}

static void *read_call(const ProtobufCMessageDescriptor *kind, struct pk_bytes in, unsigned flags,
		       struct pk_arena *a, struct pk_err *err)
{
	/* JSON is larger than the protobuf that it becomes. */
	size_t len = flags & PADDOCK_PROTOBUF ? in.len : in.len / 2;
	void *call = NULL;

	if (len <= SDK_CALL_BYTES_MAX) {
		call = flags & PADDOCK_PROTOBUF ? read_protobuf(kind, in, a, err)
						: read_json(kind, in, a, err);
		if (call == NULL)
			return NULL;
		len = protobuf_c_message_get_packed_size(call);
	}
	if (len <= SDK_CALL_BYTES_MAX)
		return call;
	pk_err_set(err, PK_ELIMIT, "the call is larger than %u MiB", SDK_CALL_BYTES_MAX >> 20);
	return NULL;
}

/* Checks that the call has a type, and the member that is named after it. */
static int check_type(const ProtobufCMessage *call, int type, bool needs_member, struct pk_err *err)
{
	const ProtobufCEnumDescriptor *types = protobuf_c_message_descriptor_get_field_by_name(
						       call->descriptor, "type")
						       ->descriptor;
	struct pk_buf names = PK_BUF_INIT;
	const char *member;

	if (type != 0 && protobuf_c_enum_descriptor_get_value(types, type) != NULL) {
		if (!needs_member || field_of_type_present(call, type, &member))
			return 0;
		return pk_err_set(err, PK_EINVAL, "a call of type %s needs the member \"%s\"",
				  message_enum_name(types, type), member);
	}
	for (unsigned i = 1; i < types->n_values; i++)
		pk_buf_printf(&names, "%s%s", i > 1 ? ", " : "", types->values[i].name);
	pk_err_set(err, PK_EINVAL,
		   "the call's \"type\" is missing or unknown: it must be one of %s",
		   pk_buf_str(&names));
	pk_buf_release(&names);
	return PK_EINVAL;
}

Mesos__Scheduler__Call *call_read_scheduler(struct pk_bytes in, unsigned flags, struct pk_arena *a,
					    struct pk_err *err)
{
	Mesos__Scheduler__Call *call = read_call(&mesos__scheduler__call__descriptor, in, flags, a,
						 err);

	if (call == NULL)
		return NULL;
	bool needs_member = call->type != MESOS__SCHEDULER__CALL__TYPE__REVIVE &&
			    call->type != MESOS__SCHEDULER__CALL__TYPE__SUPPRESS;
	if (check_type(&call->base, call->type, needs_member, err) != 0)
		return NULL;
	if (call->type == MESOS__SCHEDULER__CALL__TYPE__ACKNOWLEDGE &&
	    !(flags & (PADDOCK_EXPLICIT_ACKNOWLEDGEMENTS | PADDOCK_MANUAL))) {
		pk_err_set(err, PK_EINVAL,
			   "ACKNOWLEDGE is not allowed while implicit acknowledgements are on");
		return NULL;
	}
	call->framework_id = NULL;
	return call;
}

Mesos__Executor__Call *call_read_executor(struct pk_bytes in, unsigned flags, struct pk_arena *a,
					  struct pk_err *err)
{
	Mesos__Executor__Call *call = read_call(&mesos__executor__call__descriptor, in, flags, a,
						err);

	if (call == NULL || check_type(&call->base, call->type, true, err) != 0)
		return NULL;
	if (call->type == MESOS__EXECUTOR__CALL__TYPE__MESSAGE)
		return call;
	if (call->type != MESOS__EXECUTOR__CALL__TYPE__UPDATE)
		pk_err_set(err, PK_EINVAL,
			   "an executor sends only UPDATE and MESSAGE: its driver does the rest");
	else if (call->update->status->state == MESOS__TASK_STATE__TASK_STAGING)
		pk_err_set(err, PK_EINVAL,
			   "an executor may not send TASK_STAGING: use TASK_STARTING");
	else
		return call;
	return NULL;
}
