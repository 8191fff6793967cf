#include "documents/envelope.h"

#include <inttypes.h>

#include "api/json_tree.h"
#include "api/value.h"
#include "base/base64.h"
#include "base/encode.h"
#include "base/mem.h"
#include "base/utf8.h"

json_t *envelope_parse_value(struct pk_bytes text)
{
	json_error_t why;
	json_t *value = NULL;

	return json_tree_read(&value, text, JSON_VALUES_MAX, JSON_DECODE_ANY | JSON_ALLOW_NUL,
			      &why) == 0
		       ? value
		       : NULL;
}

static int append(const char *text, size_t len, void *out)
{
	pk_buf_add(out, text, len);
	return 0;
}

void envelope_write_value(const json_t *value, struct pk_buf *out)
{
	int rc = json_dump_callback(value, append, out, JSON_COMPACT | JSON_ENCODE_ANY);

	PK_ASSERT(rc == 0);
}

static int64_t revision_at(const json_t *stored, const char *member)
{
	json_int_t number = json_integer_value(json_object_get(stored, member));

	return number > 0 && number <= REVISION_MAX ? number : 0;
}

int envelope_parse(struct envelope *out, struct pk_bytes stored, struct pk_err *err)
{
	json_auto_t *all = envelope_parse_value(stored);
	json_int_t format = json_integer_value(json_object_get(all, "format"));
	const char *sealed = value_text(all, "sealed");
	struct envelope e = { .revision = revision_at(all, "revision"),
			      .origin = revision_at(all, "origin"),
			      .value = json_object_get(all, "value") };

	if (format > ENVELOPE_FORMAT)
		return pk_err_set(err, PK_EFOREIGN,
				  "it has format %lld, and this version reads format %d: update "
				  "Paddock on this machine",
				  format, ENVELOPE_FORMAT);
	if (format != ENVELOPE_FORMAT || e.revision == 0 || e.origin == 0 ||
	    (e.value != NULL) == (sealed != NULL) ||
	    (sealed != NULL && pk_base64_decode(pk_bytes_str(sealed), &e.sealed, NULL) != 0)) {
		pk_buf_release(&e.sealed);
		return pk_err_set(err, PK_ECORRUPT, "its znode does not hold a document");
	}
	json_incref(e.value);
	*out = e;
	return 0;
}

void envelope_write(const struct envelope *e, struct pk_buf *out)
{
	pk_buf_printf(out, "{\"format\":%d,\"revision\":%" PRId64 ",\"origin\":%" PRId64 ",",
		      ENVELOPE_FORMAT, e->revision, e->origin);
	if (e->value != NULL) {
		pk_buf_add_str(out, "\"value\":");
		envelope_write_value(e->value, out);
	} else {
		pk_buf_add_str(out, "\"sealed\":\"");
		pk_base64_encode(pk_buf_bytes(&e->sealed), out);
		pk_buf_add_u8(out, '"');
	}
	pk_buf_add_u8(out, '}');
}

void envelope_release(struct envelope *e)
{
	json_decref(e->value);
	pk_buf_release(&e->sealed);
	*e = (struct envelope){ 0 };
}

int envelope_check_key(const char *key, size_t bytes_max, struct pk_err *err)
{
	struct pk_bytes rest = pk_bytes_str(key);

	if (rest.len == 0 || rest.len > bytes_max)
		return pk_err_set(err, PK_EINVAL, "a name must have 1 to %zu bytes", bytes_max);
	while (rest.len > 0) {
		size_t len = pk_utf8_char(rest, NULL);

		if (len == 0)
			return pk_err_set(err, PK_EINVAL, "a name must be UTF-8");
		rest = pk_bytes(rest.data + len, rest.len - len);
	}
	return 0;
}

void envelope_node_name(const char *key, struct pk_buf *out)
{
	bool only_dots = key[strspn(key, ".")] == '\0'; /* "." and ".." are not names of znodes */

	pk_percent_encode(key, only_dots ? "" : "-._@:", out);
}

char *envelope_key(const char *node_name)
{
	struct pk_buf key = PK_BUF_INIT, again = PK_BUF_INIT;
	char *result = NULL;

	for (const char *at = node_name; *at != '\0'; at++) {
		if (at[0] == '%' && at[1] != '\0' && at[2] != '\0') {
			pk_buf_add_u8(&key,
				      (uint8_t)strtoul((char[]){ at[1], at[2], 0 }, NULL, 16));
			at += 2;
		} else {
			pk_buf_add_u8(&key, (uint8_t)*at);
		}
	}
	envelope_node_name(pk_buf_str(&key), &again);
	if (pk_bytes_is(pk_buf_bytes(&again), node_name) &&
	    envelope_check_key(pk_buf_str(&key), SIZE_MAX, NULL) == 0)
		result = pk_strdup(pk_buf_str(&key));
	pk_buf_release(&key);
	pk_buf_release(&again);
	return result;
}
