/*
 * Stored values as JSON. The converter of mesosproto/json.h passes over whatever it does not know. This one
 * reports it, because a field that is dropped would change the next task that is launched.
 */
#include <math.h>

#include "legacy/marathon.pb-c.h"
#include "legacy/reader.h"

struct decoding {
	struct legacy *l;
	const char *subject;
	struct pk_buf place; /* "container.volumes." */
	bool failed;
};

static json_t *message_value(struct decoding *d, const ProtobufCMessage *m);

static json_t *refuse(struct decoding *d, const char *name, const char *reason, long long number)
{
	legacy_problem(d->l, d->subject, "%.200s%s %s %lld", pk_buf_str(&d->place), name, reason,
		       number);
	d->failed = true;
	return NULL;
}

static size_t item_bytes(ProtobufCType type)
{
	switch (type) {
	case PROTOBUF_C_TYPE_INT64:
	case PROTOBUF_C_TYPE_UINT64:
	case PROTOBUF_C_TYPE_DOUBLE:
		return sizeof(int64_t);
	case PROTOBUF_C_TYPE_STRING:
	case PROTOBUF_C_TYPE_MESSAGE:
		return sizeof(void *);
	case PROTOBUF_C_TYPE_BYTES:
		return sizeof(ProtobufCBinaryData);
	default:
		return sizeof(int32_t);
	}
}

static json_t *enum_value(struct decoding *d, const ProtobufCFieldDescriptor *f, int number)
{
	const ProtobufCEnumValue *known = protobuf_c_enum_descriptor_get_value(f->descriptor,
									       number);

	return known != NULL ? json_string(known->name)
			     : refuse(d, f->name, "has the unknown value", number);
}

/* The API spells an infinite limit "unlimited". In any other field, the scheduler refuses that word. */
static json_t *real_value(double real)
{
	return isfinite(real) ? json_real(real)
			      : json_string(real > 0 ? "unlimited" : "not a number");
}

static json_t *text_value(struct decoding *d, const ProtobufCFieldDescriptor *f, const char *text)
{
	json_t *v = json_string(text);

	return v != NULL ? v : refuse(d, f->name, "is not UTF-8; its number is", f->id);
}

static json_t *nested_value(struct decoding *d, const ProtobufCFieldDescriptor *f,
			    const ProtobufCMessage *m)
{
	size_t mark = d->place.len;

	pk_buf_printf(&d->place, "%s.", f->name);
	json_t *v = message_value(d, m);
	d->place.len = mark;
	return v;
}

static json_t *item_value(struct decoding *d, const ProtobufCFieldDescriptor *f, const void *at)
{
	switch (f->type) {
	case PROTOBUF_C_TYPE_INT32:
		return json_integer(*(const int32_t *)at);
	case PROTOBUF_C_TYPE_UINT32:
		return json_integer(*(const uint32_t *)at);
	case PROTOBUF_C_TYPE_INT64:
	case PROTOBUF_C_TYPE_UINT64:
		return json_integer(*(const int64_t *)at);
	case PROTOBUF_C_TYPE_DOUBLE:
		return real_value(*(const double *)at);
	case PROTOBUF_C_TYPE_BOOL:
		return json_boolean(*(const protobuf_c_boolean *)at);
	case PROTOBUF_C_TYPE_ENUM:
		return enum_value(d, f, *(const int *)at);
	case PROTOBUF_C_TYPE_STRING:
		return text_value(d, f, *(const char *const *)at);
	case PROTOBUF_C_TYPE_MESSAGE:
		return nested_value(d, f, *(const ProtobufCMessage *const *)at);
	case PROTOBUF_C_TYPE_BYTES: /* the readers only ask whether such a field is present */
		return json_true();
	default:
		return refuse(d, f->name, "has a type that is not read; its number is", f->id);
	}
}

static json_t *field_value(struct decoding *d, const ProtobufCMessage *m,
			   const ProtobufCFieldDescriptor *f)
{
	const void *at = (const char *)m + f->offset,
		   *quantifier = (const char *)m + f->quantifier_offset;

	if (f->label == PROTOBUF_C_LABEL_REPEATED) {
		size_t count = *(const size_t *)quantifier;
		json_t *list = count > 0 ? json_array() : NULL;

		for (size_t k = 0; k < count; k++)
			json_array_append_new(list, item_value(d, f,
							       *(const char *const *)at +
								       k * item_bytes(f->type)));
		return list;
	}
	if (f->type == PROTOBUF_C_TYPE_STRING || f->type == PROTOBUF_C_TYPE_MESSAGE)
		return *(const void *const *)at != NULL ? item_value(d, f, at) : NULL;
	bool present = f->label == PROTOBUF_C_LABEL_REQUIRED || f->default_value != NULL ||
		       *(const protobuf_c_boolean *)quantifier;
	return present ? item_value(d, f, at) : NULL;
}

/* Marathon no longer writes these fields of an app, but a version that an early release stored may have them. */
static bool is_retired(const ProtobufCMessage *m, uint32_t number)
{
	return m->descriptor == &legacy__marathon__app__descriptor &&
	       (number == 5 || number == 10 || number == 17 || number == 26);
}

static json_t *message_value(struct decoding *d, const ProtobufCMessage *m)
{
	json_t *object = json_object();

	for (unsigned k = 0; k < m->descriptor->n_fields; k++)
		json_object_set_new(object, m->descriptor->fields[k].name,
				    field_value(d, m, &m->descriptor->fields[k]));
	for (unsigned k = 0; k < m->n_unknown_fields; k++) {
		uint32_t number = m->unknown_fields[k].tag;

		if (is_retired(m, number))
			legacy_note(d->l, d->subject,
				    "its field %u is left out, as later releases of Marathon do",
				    number);
		else
			refuse(d, m->descriptor->short_name, "has the unknown field", number);
	}
	return object;
}

json_t *legacy_decode(struct legacy *l, const char *subject, const ProtobufCMessageDescriptor *kind,
		      struct pk_bytes value)
{
	struct pk_arena arena = { .limit = LEGACY_ARENA_BYTES_MAX };
	struct decoding d = { .l = l, .subject = subject };
	struct pk_err err = PK_ERR_INIT;
	const ProtobufCMessage *m = message_decode(kind, value, &arena, &err);
	json_auto_t *v = m != NULL ? message_value(&d, m) : NULL;

	if (m == NULL)
		legacy_problem(l, subject, "the record is damaged: %s", err.text);
	pk_buf_release(&d.place);
	pk_arena_release(&arena);
	return d.failed ? NULL : json_incref(v);
}

json_t *legacy_parse(struct legacy *l, const char *subject, struct pk_bytes value)
{
	struct pk_err err = PK_ERR_INIT;
	json_auto_t *v = value_parse(value, &err);

	if (json_is_object(v))
		return json_incref(v);
	legacy_problem(l, subject, "the record is damaged: %s",
		       v != NULL ? "it is not a JSON object" : err.text);
	return NULL;
}
