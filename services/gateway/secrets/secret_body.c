#include "secrets/secret_body.h"

#include "api/json_tree.h"
#include "api/secret_name.h"
#include "api/value.h"
#include "base/base64.h"

#define VALUES_MAX 10000

static json_t *parse(struct pk_bytes body)
{
	json_error_t why;
	json_t *tree = NULL;

	return json_tree_read(&tree, body, VALUES_MAX, JSON_ALLOW_NUL, &why) == 0 ? tree : NULL;
}

static size_t formatted_bytes(const json_t *v)
{
	struct pk_buf text = PK_BUF_INIT;

	value_format(v, &text);
	size_t len = text.len;
	pk_buf_release(&text);
	return len;
}

json_t *secret_body_read(struct pk_bytes body, bool binary, struct pk_err *err)
{
	json_auto_t *in = binary ? NULL : parse(body);
	json_auto_t *out = json_pack("{sO* sO*}", "description", value_at(in, "description"),
				     "labels", value_at(in, "labels"));
	const json_t *text = value_at(in, "value");
	struct pk_bytes value = binary ? body
				       : pk_bytes(json_string_value(text),
						  json_string_length(text));
	struct pk_buf encoded = PK_BUF_INIT;

	if (!binary && !json_is_string(text)) {
		pk_err_set(err, PK_EINVAL,
			   "the body must be {\"value\": \"TEXT\"} in UTF-8, or have the "
			   "type " MEDIA_BYTES);
		return NULL;
	}
	if (value.len > SECRET_VALUE_BYTES_MAX || formatted_bytes(out) > SECRET_NOTES_BYTES_MAX) {
		pk_err_set(err, PK_ELIMIT,
			   "a secret has at most %u KiB, and its description and labels %u KiB",
			   SECRET_VALUE_BYTES_MAX >> 10, SECRET_NOTES_BYTES_MAX >> 10);
		return NULL;
	}
	pk_base64_encode(value, &encoded);
	json_object_update_new(
		out, json_pack("{ss sb}", "data", pk_buf_str(&encoded), "binary", binary));
	pk_buf_release(&encoded);
	return json_incref(out);
}

static bool is_short_text(const json_t *v)
{
	return json_is_string(v) && json_string_length(v) == strlen(json_string_value(v)) &&
	       json_string_length(v) <= 2 * SECRET_NAME_BYTES_MAX;
}

json_t *resolve_body_read(struct pk_bytes body, struct pk_err *err)
{
	json_auto_t *in = parse(body);
	json_t *items = value_at(in, "secrets"), *item;
	bool sound = json_is_array(items) && json_array_size(items) <= RESOLVE_ITEMS_MAX;
	size_t k;

	json_array_foreach (items, k, item)
		sound &= is_short_text(value_at(item, "name")) &&
			 is_short_text(value_at(item, "for"));
	if (sound)
		return json_incref(items);
	pk_err_set(err, PK_EINVAL, "`secrets` must list up to %d objects with `name` and `for`",
		   RESOLVE_ITEMS_MAX);
	return NULL;
}
