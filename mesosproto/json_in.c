#include <errno.h>
#include <math.h>
#include <stdlib.h>

#include "api/json_tree.h"
#include "base/base64.h"
#include "mesosproto/descriptor.h"
#include "mesosproto/json.h"

#define MISSING_BYTES_MAX 400 /* of names in the sentence about missing fields */

struct reader {
	struct pk_arena *arena;
	struct pk_err *err;
	const ProtobufCMessageDescriptor *kind; /* the outermost, for sentences */
	unsigned depth;
};

static int refuse(struct reader *r, int code, const char *fmt, ...) PK_PRINTF(3, 4);
static int refuse(struct reader *r, int code, const char *fmt, ...)
{
	char text[PK_ERR_TEXT_BYTES / 2];
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	return pk_err_set(r->err, code, "Failed to convert JSON into %s protobuf: %s",
			  r->kind->short_name, text);
}

static int too_large(struct reader *r)
{
	return refuse(r, PK_ELIMIT, "it wants more than %zu bytes", r->arena->limit);
}

static int wrong_kind(struct reader *r, const ProtobufCFieldDescriptor *f, const json_t *v)
{
	static const char *const names[] = { "object", "array",   "string",  "number",
					     "number", "boolean", "boolean", "null" };

	return refuse(r, PK_EPROTO, "Not expecting a JSON %s for field '%s'", names[json_typeof(v)],
		      f->name);
}

/* ---- single values --------------------------------------------------------------------------- */

static int read_real(struct reader *r, const ProtobufCFieldDescriptor *f, const json_t *v,
		     double *to)
{
	if (json_is_number(v)) {
		*to = json_number_value(v);
		return 0;
	}
	if (!json_is_string(v))
		return wrong_kind(r, f, v);
	const char *text = json_string_value(v);
	char *end;
	errno = 0;
	*to = strtod(text, &end);
	if (end == text || *end != 0 || strpbrk(text, "xX \t\n") != NULL)
		return refuse(r, PK_EPROTO, "'%.40s' is no number for field '%s'", text, f->name);
	return 0;
}

static bool fits(enum field_width width, double v)
{
	switch (width) {
	case FIELD_S32:
		return v >= INT32_MIN && v <= INT32_MAX;
	case FIELD_U32:
		return v >= 0 && v <= UINT32_MAX;
	case FIELD_S64:
		return v >= -0x1p63 && v < 0x1p63;
	case FIELD_U64:
		return v >= 0 && v < 0x1p64;
	default:
		return false;
	}
}

static void store_integer(enum field_width width, int64_t v, void *to)
{
	if (width == FIELD_S32 || width == FIELD_U32)
		*(uint32_t *)to = (uint32_t)v;
	else
		*(uint64_t *)to = (uint64_t)v;
}

/* Reads a text of digits, exact also beyond the 53 bits of a double. */
static bool read_digits(enum field_width width, const char *text, void *to)
{
	char *end;

	errno = 0;
	if (width == FIELD_U64 && *text >= '0' && *text <= '9')
		*(uint64_t *)to = strtoull(text, &end, 10);
	else if (width == FIELD_S64)
		*(int64_t *)to = strtoll(text, &end, 10);
	else
		return false;
	return errno == 0 && end != text && *end == 0;
}

/* A fraction is cut off, as in the original. */
static int read_integer(struct reader *r, const ProtobufCFieldDescriptor *f, const json_t *v,
			void *to)
{
	enum field_width width = field_width(f);
	double real = 0;

	if (json_is_integer(v) &&
	    (width == FIELD_S64 || fits(width, (double)json_integer_value(v)))) {
		store_integer(width, json_integer_value(v), to);
		return 0;
	}
	if (json_is_string(v) && read_digits(width, json_string_value(v), to))
		return 0;
	int rc = read_real(r, f, v, &real);
	if (rc != 0)
		return rc;
	if (isnan(real) || !fits(width, trunc(real)))
		return refuse(r, PK_EPROTO, "%g is out of range for field '%s'", real, f->name);
	if (width == FIELD_U64)
		*(uint64_t *)to = (uint64_t)real;
	else
		store_integer(width, (int64_t)real, to);
	return 0;
}

static int read_bool(struct reader *r, const ProtobufCFieldDescriptor *f, const json_t *v,
		     protobuf_c_boolean *to)
{
	const char *text = json_string_value(v);

	if (json_is_boolean(v))
		*to = json_is_true(v);
	else if (text != NULL && (strcmp(text, "true") == 0 || strcmp(text, "false") == 0))
		*to = *text == 't';
	else if (text != NULL)
		return refuse(r, PK_EPROTO, "'%.40s' is neither true nor false for field '%s'",
			      text, f->name);
	else
		return wrong_kind(r, f, v);
	return 0;
}

static int read_bytes(struct reader *r, const ProtobufCFieldDescriptor *f, const json_t *v,
		      ProtobufCBinaryData *to)
{
	struct pk_buf raw = PK_BUF_INIT;
	struct pk_err why = PK_ERR_INIT;
	int rc = 0;

	if (!json_is_string(v))
		return wrong_kind(r, f, v);
	if (pk_base64_decode_any(pk_bytes(json_string_value(v), json_string_length(v)), &raw,
				 &why) != 0)
		rc = refuse(r, PK_EPROTO, "Failed to base64 decode bytes field '%s': %s", f->name,
			    why.text);
	if (rc == 0) {
		to->len = raw.len;
		to->data = (uint8_t *)pk_arena_text(r->arena, pk_buf_bytes(&raw));
		rc = to->data != NULL ? 0 : too_large(r);
	}
	pk_buf_release(&raw);
	return rc;
}

/* Reads an enum by its name. Returns 1 if the name is unknown. */
static int read_enum(struct reader *r, const ProtobufCFieldDescriptor *f, const json_t *v, int *to)
{
	if (!json_is_string(v))
		return wrong_kind(r, f, v);
	const ProtobufCEnumValue *e = protobuf_c_enum_descriptor_get_value_by_name(
		f->descriptor, json_string_value(v));
	if (e == NULL && f->label == PROTOBUF_C_LABEL_REQUIRED)
		return refuse(r, PK_EPROTO, "Failed to find enum for '%.60s' in field '%s'",
			      json_string_value(v), f->name);
	if (e == NULL)
		return 1;
	*to = e->value;
	return 0;
}

static int read_text(struct reader *r, const ProtobufCFieldDescriptor *f, const json_t *v,
		     char **to)
{
	if (!json_is_string(v))
		return wrong_kind(r, f, v);
	*to = pk_arena_text(r->arena, pk_bytes(json_string_value(v), json_string_length(v)));
	return *to != NULL ? 0 : too_large(r);
}

static int read_message(struct reader *r, const ProtobufCMessageDescriptor *kind, const json_t *v,
			void **to);

/* Returns 0, an error, or 1 if the value is to be treated as absent. */
static int read_value(struct reader *r, const ProtobufCFieldDescriptor *f, const json_t *v,
		      void *to)
{
	switch (f->type) {
	case PROTOBUF_C_TYPE_BOOL:
		return read_bool(r, f, v, to);
	case PROTOBUF_C_TYPE_ENUM:
		return read_enum(r, f, v, to);
	case PROTOBUF_C_TYPE_STRING:
		return read_text(r, f, v, to);
	case PROTOBUF_C_TYPE_BYTES:
		return read_bytes(r, f, v, to);
	case PROTOBUF_C_TYPE_DOUBLE:
		return read_real(r, f, v, to);
	case PROTOBUF_C_TYPE_MESSAGE:
		if (!json_is_object(v))
			return wrong_kind(r, f, v);
		return read_message(r, f->descriptor, v, to);
	default:
		return read_integer(r, f, v, to);
	}
}

/* ---- lists, maps, objects ------------------------------------------------------------------------ */

static int list_begin(struct reader *r, const ProtobufCFieldDescriptor *f, size_t count,
		      ProtobufCMessage *m, uint8_t **items)
{
	if (count == 0)
		return 0;
	*items = pk_arena_alloc(r->arena, count * field_bytes(f));
	*field_list(f, m) = *items;
	return *items != NULL ? 0 : too_large(r);
}

static int read_list(struct reader *r, const ProtobufCFieldDescriptor *f, const json_t *v,
		     ProtobufCMessage *m)
{
	size_t count = json_array_size(v), *filled = field_count(f, m);
	uint8_t *items = NULL;
	int rc = list_begin(r, f, count, m, &items);

	for (size_t i = 0; rc >= 0 && i < count; i++) {
		const json_t *item = json_array_get(v, i);

		if (json_is_null(item))
			continue;
		rc = read_value(r, f, item, items + *filled * field_bytes(f));
		*filled += rc == 0;
	}
	return rc < 0 ? rc : 0;
}

static int read_map(struct reader *r, const ProtobufCFieldDescriptor *f, json_t *v,
		    ProtobufCMessage *m)
{
	const ProtobufCMessageDescriptor *entry = f->descriptor;
	size_t *filled = field_count(f, m);
	uint8_t *items = NULL;
	const char *key;
	json_t *value;
	int rc = list_begin(r, f, json_object_size(v), m, &items);

	if (items == NULL) /* empty, or too large */
		return rc;
	json_object_foreach (v, key, value) {
		ProtobufCMessage *e = message_new(entry, r->arena);

		if (e == NULL)
			return too_large(r);
		char *name = pk_arena_text(r->arena, pk_bytes_str(key));
		if (name == NULL)
			return too_large(r);
		*(char **)field_at(&entry->fields[0], e) = name;
		rc = read_value(r, &entry->fields[1], value, field_at(&entry->fields[1], e));
		if (rc < 0)
			return rc;
		((ProtobufCMessage **)(void *)items)[(*filled)++] = e;
	}
	return 0;
}

static int read_field(struct reader *r, const ProtobufCFieldDescriptor *f, json_t *v,
		      ProtobufCMessage *m)
{
	if (f->label == PROTOBUF_C_LABEL_REPEATED) {
		if (json_is_array(v))
			return read_list(r, f, v, m);
		if (json_is_object(v) && field_is_map(f))
			return read_map(r, f, v, m);
		if (!json_is_object(v) || f->type != PROTOBUF_C_TYPE_MESSAGE)
			return wrong_kind(r, f, v);
		uint8_t *items = NULL;
		int rc = list_begin(r, f, 1, m, &items);
		if (rc == 0)
			rc = read_value(r, f, v, items);
		*field_count(f, m) = rc == 0;
		return rc;
	}
	int rc = read_value(r, f, v, field_at(f, m));
	if (rc == 0 && f->quantifier_offset != 0)
		*field_has(f, m) = true;
	return rc < 0 ? rc : 0;
}

/* Mesos's drivers fill in a framework's user, so examples leave it out. It is then read as empty. */
static bool is_framework_user(const ProtobufCMessageDescriptor *kind,
			      const ProtobufCFieldDescriptor *f)
{
	return f->label == PROTOBUF_C_LABEL_REQUIRED && strcmp(f->name, "user") == 0 &&
	       strcmp(kind->short_name, "FrameworkInfo") == 0;
}

static int read_message(struct reader *r, const ProtobufCMessageDescriptor *kind, const json_t *v,
			void **to)
{
	ProtobufCMessage *m = message_new(kind, r->arena);
	int rc = 0;

	if (m == NULL)
		return too_large(r);
	if (r->depth == MESSAGE_DEPTH_MAX)
		return refuse(r, PK_ELIMIT, "nested more than %d deep", MESSAGE_DEPTH_MAX);
	r->depth++;
	for (unsigned i = 0; rc == 0 && i < kind->n_fields; i++) {
		json_t *field = json_object_get(v, kind->fields[i].name);

		if (field != NULL && !json_is_null(field)) {
			rc = read_field(r, &kind->fields[i], field, m);
		} else if (is_framework_user(kind, &kind->fields[i])) {
			json_auto_t *empty = json_string("");

			rc = read_field(r, &kind->fields[i], empty, m);
		}
	}
	r->depth--;
	*to = m;
	return rc;
}

/* ---- required fields --------------------------------------------------------------------------- */

/*
 * The JSON is asked, not the message: a required number that is missing leaves no trace in it.
 * Appends "a.b, a.c" to `names`.
 */
static void find_missing(const ProtobufCMessageDescriptor *kind, const json_t *v, const char *path,
			 struct pk_buf *names);

static void find_missing_below(const ProtobufCFieldDescriptor *f, const json_t *v, const char *path,
			       struct pk_buf *names)
{
	char below[256];
	const char *key;
	json_t *value;
	size_t i;

	if (field_is_map(f) && json_is_object(v)) {
		const ProtobufCMessageDescriptor *entry = f->descriptor;

		if (entry->fields[1].type != PROTOBUF_C_TYPE_MESSAGE)
			return;
		json_object_foreach ((json_t *)(uintptr_t)v, key, value) {
			snprintf(below, sizeof(below), "%s%s[%s].", path, f->name, key);
			find_missing(entry->fields[1].descriptor, value, below, names);
		}
		return;
	}
	if (!json_is_array(v)) {
		snprintf(below, sizeof(below), "%s%s.", path, f->name);
		find_missing(f->descriptor, v, below, names);
		return;
	}
	json_array_foreach (v, i, value) {
		snprintf(below, sizeof(below), "%s%s[%zu].", path, f->name, i);
		find_missing(f->descriptor, value, below, names);
	}
}

static void find_missing(const ProtobufCMessageDescriptor *kind, const json_t *v, const char *path,
			 struct pk_buf *names)
{
	for (unsigned i = 0; i < kind->n_fields && names->len < MISSING_BYTES_MAX; i++) {
		const ProtobufCFieldDescriptor *f = &kind->fields[i];
		const json_t *field = json_object_get(v, f->name);

		if (field == NULL || json_is_null(field)) {
			if (f->label == PROTOBUF_C_LABEL_REQUIRED && !is_framework_user(kind, f))
				pk_buf_printf(names, "%s%s%s", names->len > 0 ? ", " : "", path,
					      f->name);
		} else if (f->type == PROTOBUF_C_TYPE_MESSAGE) {
			find_missing_below(f, field, path, names);
		}
	}
}

/* Takes the names. */
static int refuse_missing(struct reader *r, struct pk_buf *names)
{
	int rc = 0;

	if (names->len > 0)
		rc = refuse(r, PK_EPROTO, "Missing required fields: %s", pk_buf_str(names));
	pk_buf_release(names);
	return rc;
}

void *message_from_json(const ProtobufCMessageDescriptor *kind, struct pk_bytes text,
			struct pk_arena *a, struct pk_err *err)
{
	struct reader r = { .arena = a, .err = err, .kind = kind };
	struct pk_buf missing = PK_BUF_INIT;
	struct pk_err why = PK_ERR_INIT;
	json_t *v = json_tree_parse(text, &why);
	void *m = NULL;

	if (v == NULL) {
		pk_err_set(err, why.code, "Failed to parse body into JSON: %s", why.text);
		return NULL;
	}
	int rc = json_is_object(v) ? read_message(&r, kind, v, &m)
				   : refuse(&r, PK_EPROTO, "Expecting a JSON object");
	if (rc == 0) {
		find_missing(kind, v, "", &missing);
		rc = refuse_missing(&r, &missing);
	}
	json_decref(v);
	return rc == 0 ? m : NULL;
}

int message_field_from_json(void *message, const char *field, struct pk_bytes text,
			    struct pk_arena *a, struct pk_err *err)
{
	ProtobufCMessage *m = message;
	const ProtobufCFieldDescriptor *f = protobuf_c_message_descriptor_get_field_by_name(
		m->descriptor, field);
	struct reader r = { .arena = a, .err = err, .kind = f->descriptor };
	struct pk_buf missing = PK_BUF_INIT;
	bool is_list = f->label == PROTOBUF_C_LABEL_REPEATED;
	json_t *v = json_tree_parse(text, err);
	int rc;

	PK_ASSERT(f->type == PROTOBUF_C_TYPE_MESSAGE);
	if (v == NULL)
		return PK_EPROTO;
	if (is_list ? json_is_array(v) : json_is_object(v))
		rc = read_field(&r, f, v, m);
	else
		rc = pk_err_set(err, PK_EPROTO, "Unexpected JSON type parsed: expecting an %s",
				is_list ? "array" : "object");
	if (rc == 0) {
		find_missing_below(f, v, "", &missing);
		rc = refuse_missing(&r, &missing);
	}
	json_decref(v);
	return rc;
}
