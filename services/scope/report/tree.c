#include "report/tree.h"

#include <math.h>
#include <mpack.h>

#include "api/json_tree.h"
#include "report/decode.h"

#define DEPTH_MAX        32
#define ESCAPE_BYTES     6 /* \u0000 */
#define GO_TIME_BYTES    15
#define YEAR_1_TO_1970_S 62135596800
#define YEAR_10000_S     315537897600 /* since the year 1 */

static json_t *too_many_values(struct pk_err *err)
{
	pk_err_set(err, PK_ELIMIT, "the report has more than %d values", REPORT_VALUES_MAX);
	return NULL;
}

/* ---- JSON ------------------------------------------------------------------------------------ */

/* Returns the number of the escape \uXXXX at that place, or -1. */
static long escape_at(const struct pk_buf *text, size_t at)
{
	char digits[5] = { 0 };

	if (text->len - at < ESCAPE_BYTES || memcmp(text->data + at, "\\u", 2) != 0)
		return -1;
	memcpy(digits, text->data + at + 2, 4);
	return strspn(digits, "0123456789abcdefABCDEF") == 4 ? strtol(digits, NULL, 16) : -1;
}

/* Replaces the escapes that jansson refuses and Go accepts: NUL, and half of a surrogate pair. */
static void mend_escapes(struct pk_buf *text)
{
	for (size_t at = 0; at + 1 < text->len; at++) {
		if (text->data[at] != '\\')
			continue;
		long code = escape_at(text, at);
		bool is_pair = (code & ~0x3ff) == 0xd800 &&
			       (escape_at(text, at + ESCAPE_BYTES) & ~0x3ff) == 0xdc00;

		if (!is_pair && (code == 0 || (code & ~0x7ff) == 0xd800))
			memcpy(text->data + at, "\\ufffd", ESCAPE_BYTES);
		at += is_pair ? ESCAPE_BYTES + 1 : 1;
	}
}

json_t *report_tree_of_json(struct pk_bytes in, struct pk_err *err)
{
	struct pk_buf text = PK_BUF_INIT;
	json_t *tree = NULL;
	json_error_t why;

	map_text_add(&text, in, false);
	mend_escapes(&text);
	int rc = json_tree_read(&tree, pk_buf_bytes(&text), REPORT_VALUES_MAX,
				JSON_DECODE_INT_AS_REAL, &why);
	pk_buf_release(&text);
	if (rc == PK_ELIMIT)
		return too_many_values(err);
	if (rc != 0)
		pk_err_set(err, PK_EINVAL, "the report is not JSON: line %d: %s", why.line,
			   why.text);
	return tree;
}

/* ---- msgpack --------------------------------------------------------------------------------- */

struct reader {
	const char *at;
	size_t left, values;
	struct pk_buf text;
};

/* Reads the next token, and for a string also its bytes. */
static bool read_token(struct reader *r, mpack_token_t *token, struct pk_bytes *bytes)
{
	mpack_tokbuf_t state = MPACK_TOKBUF_INITIAL_VALUE;

	if (r->left == 0 || ++r->values > REPORT_VALUES_MAX ||
	    mpack_read(&state, &r->at, &r->left, token) != MPACK_OK)
		return false;
	if (token->type < MPACK_TOKEN_BIN)
		return true;
	if (token->length > r->left)
		return false;
	*bytes = pk_bytes(r->at, token->length);
	r->at += token->length;
	r->left -= token->length;
	return true;
}

static bool is_text(const mpack_token_t *token)
{
	return token->type == MPACK_TOKEN_STR || token->type == MPACK_TOKEN_BIN;
}

static const char *text_of(struct reader *r, struct pk_bytes bytes)
{
	pk_buf_clear(&r->text);
	map_text_add(&r->text, bytes, true);
	return pk_buf_str(&r->text);
}

/* Reads what Go's Time.MarshalBinary writes: 1, seconds since the year 1, nanoseconds, and the zone. */
static json_t *time_of(struct pk_bytes bytes)
{
	uint64_t seconds = pk_get_be64(bytes.data + 1);
	int64_t ms = pk_get_be32(bytes.data + 9) / 1000000;

	if (seconds >= YEAR_10000_S)
		return NULL;
	return json_real((double)(((int64_t)seconds - YEAR_1_TO_1970_S) * 1000 + ms));
}

static json_t *read_value(struct reader *r, unsigned depth, bool may_be_time);

static json_t *read_array(struct reader *r, uint32_t count, unsigned depth)
{
	json_auto_t *array = json_array();

	for (uint32_t i = 0; i < count; i++) {
		if (json_array_append_new(array, read_value(r, depth, false)) != 0)
			return NULL;
	}
	return json_incref(array);
}

static json_t *read_map(struct reader *r, uint32_t count, unsigned depth)
{
	json_auto_t *object = json_object();

	for (uint32_t i = 0; i < count; i++) {
		struct pk_bytes key = PK_BYTES_NONE;
		mpack_token_t token;

		if (!read_token(r, &token, &key) || !is_text(&token))
			return NULL;
		r->values--; /* a key and its value count as one, as in JSON */
		json_t *value = read_value(
			r, depth, pk_bytes_is(key, "timestamp") || pk_bytes_is(key, "date"));
		if (json_object_set_new_nocheck(object, text_of(r, key), value) != 0)
			return NULL;
	}
	return json_incref(object);
}

static json_t *read_value(struct reader *r, unsigned depth, bool may_be_time)
{
	struct pk_bytes bytes = PK_BYTES_NONE;
	mpack_token_t token;

	if (depth == DEPTH_MAX || !read_token(r, &token, &bytes))
		return NULL;
	switch (token.type) {
	case MPACK_TOKEN_ARRAY:
		return read_array(r, token.length, depth + 1);
	case MPACK_TOKEN_MAP:
		return read_map(r, token.length, depth + 1);
	case MPACK_TOKEN_BOOLEAN:
		return json_boolean(mpack_unpack_boolean(token));
	case MPACK_TOKEN_UINT:
		return json_real((double)mpack_unpack_uint(token));
	case MPACK_TOKEN_SINT:
		return json_real((double)mpack_unpack_sint(token));
	case MPACK_TOKEN_FLOAT: {
		double number = mpack_unpack_float(token);

		return isfinite(number) ? json_real(number) : json_null();
	}
	case MPACK_TOKEN_STR:
	case MPACK_TOKEN_BIN:
		if (may_be_time && bytes.len == GO_TIME_BYTES && bytes.data[0] == 1)
			return time_of(bytes);
		return json_string_nocheck(text_of(r, bytes));
	default:
		return json_null();
	}
}

json_t *report_tree_of_msgpack(struct pk_bytes in, struct pk_err *err)
{
	struct reader r = { .at = (const char *)in.data, .left = in.len };
	json_auto_t *tree = read_value(&r, 0, false);

	pk_buf_release(&r.text);
	if (r.values > REPORT_VALUES_MAX)
		return too_many_values(err);
	if (tree != NULL && r.left == 0)
		return json_incref(tree);
	pk_err_set(err, PK_EINVAL, "the report is not msgpack, or is cut off: see byte %zu",
		   in.len - r.left);
	return NULL;
}
