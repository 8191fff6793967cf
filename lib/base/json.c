#include "base/json.h"

#include <math.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/json_raw.h"
#include "base/number.h"
#include "base/utf8.h"

#define ESCAPE_BYTES_MAX 6 /* that one byte of text becomes: \u001f */

/* ---- text ---- */

static void add_escaped(struct pk_buf *out, uint8_t c)
{
	static const char hex[] = "0123456789abcdef";
	static const char after_backslash[0x20] = {
		['\b'] = 'b', ['\f'] = 'f', ['\n'] = 'n', ['\r'] = 'r', ['\t'] = 't',
	};
	uint8_t *to;

	if (c == '"' || c == '\\' || after_backslash[c & 0x1f] != 0) {
		to = pk_buf_grow(out, 2);
		to[0] = '\\';
		to[1] = c < 0x20 ? (uint8_t)after_backslash[c] : c;
		return;
	}
	to = pk_buf_grow(out, ESCAPE_BYTES_MAX);
	memcpy(to, "\\u00", 4);
	to[4] = (uint8_t)hex[c >> 4];
	to[5] = (uint8_t)hex[c & 15];
}

static bool is_plain(uint8_t c)
{
	return c >= 0x20 && c < 0x80 && c != '"' && c != '\\';
}

static void add_text(struct pk_buf *out, struct pk_bytes in)
{
	size_t from = 0, at = 0; /* what lies between is copied as it is */

	pk_buf_add_u8(out, '"');
	while (at < in.len) {
		size_t len = 1, bad = 0;

		if (is_plain(in.data[at])) {
			at++;
			continue;
		}
		if (in.data[at] >= 0x80) {
			len = pk_utf8_char(pk_bytes(in.data + at, in.len - at), &bad);
			if (len > 0) {
				at += len;
				continue;
			}
		}
		pk_buf_add(out, in.data + from, at - from);
		if (bad > 0)
			pk_buf_add_str(out, "\xef\xbf\xbd"); /* U+FFFD */
		else
			add_escaped(out, in.data[at]);
		at += len + bad;
		from = at;
	}
	if (at > from)
		pk_buf_add(out, in.data + from, at - from);
	pk_buf_add_u8(out, '"');
}

/* ---- structure ---- */

static bool in_object(const struct pk_json *j)
{
	return j->depth > 0 && (j->objects[(j->depth - 1) / 64] >> (j->depth - 1) % 64 & 1) != 0;
}

static void line_begin(struct pk_json *j)
{
	if (j->indent == 0)
		return;
	pk_buf_add_u8(j->out, '\n');
	memset(pk_buf_grow(j->out, (size_t)j->depth * j->indent), ' ',
	       (size_t)j->depth * j->indent);
}

/* Whatever stands before a value or its name. */
static void place_begin(struct pk_json *j)
{
	PK_ASSERT(j->depth > 0 || !j->filled); /* one outermost value */
	if (j->filled)
		pk_buf_add_u8(j->out, ',');
	if (j->depth > 0)
		line_begin(j);
	j->filled = true;
}

void pk_json_name(struct pk_json *j, struct pk_bytes name)
{
	PK_ASSERT(in_object(j) && !j->named);
	place_begin(j);
	add_text(j->out, name);
	pk_buf_add(j->out, ": ", j->indent > 0 ? 2 : 1);
	j->named = true;
}

static void value_begin(struct pk_json *j, const char *name)
{
	if (name != NULL)
		pk_json_name(j, pk_bytes_str(name));
	PK_ASSERT(j->named == in_object(j));
	if (!j->named)
		place_begin(j);
	j->named = false;
}

static void level_begin(struct pk_json *j, const char *name, bool object)
{
	uint64_t bit = (uint64_t)1 << j->depth % 64;

	value_begin(j, name);
	PK_ASSERT(j->depth < PK_JSON_DEPTH_MAX);
	if (object)
		j->objects[j->depth / 64] |= bit;
	else
		j->objects[j->depth / 64] &= ~bit;
	j->depth++;
	j->filled = false;
	pk_buf_add_u8(j->out, object ? '{' : '[');
}

void pk_json_object(struct pk_json *j, const char *name)
{
	level_begin(j, name, true);
}

void pk_json_array(struct pk_json *j, const char *name)
{
	level_begin(j, name, false);
}

void pk_json_end(struct pk_json *j)
{
	bool object = in_object(j);

	PK_ASSERT(j->depth > 0 && !j->named);
	j->depth--;
	if (j->filled)
		line_begin(j);
	pk_buf_add_u8(j->out, object ? '}' : ']');
	j->filled = true;
}

bool pk_json_whole(const struct pk_json *j)
{
	return j->depth == 0 && j->filled;
}

/* ---- values ---- */

void pk_json_bytes(struct pk_json *j, const char *name, struct pk_bytes text)
{
	value_begin(j, name);
	add_text(j->out, text);
}

void pk_json_raw(struct pk_json *j, const char *name, struct pk_bytes value)
{
	value_begin(j, name);
	pk_buf_add_bytes(j->out, value);
}

void pk_json_str(struct pk_json *j, const char *name, const char *text)
{
	if (text == NULL)
		pk_json_null(j, name);
	else
		pk_json_bytes(j, name, pk_bytes_str(text));
}

void pk_json_printf(struct pk_json *j, const char *name, const char *fmt, ...)
{
	va_list args;
	size_t len, room;
	char *raw;
	int rc;

	value_begin(j, name);
	va_start(args, fmt);
	rc = vsnprintf(NULL, 0, fmt, args);
	va_end(args);
	PK_ASSERT(rc >= 0);
	len = (size_t)rc;
	/* Behind the room that it takes at most when escaped, so that the one never meets the
	 * other. */
	room = 2 + len * ESCAPE_BYTES_MAX;
	raw = (char *)pk_buf_reserve(j->out, room + len + 1) + room;
	va_start(args, fmt);
	vsnprintf(raw, len + 1, fmt, args);
	va_end(args);
	add_text(j->out, pk_bytes(raw, len));
}

static void add_digits(struct pk_buf *out, uint64_t v, bool minus)
{
	char text[21];
	size_t at = sizeof(text);

	do {
		text[--at] = (char)('0' + v % 10);
		v /= 10;
	} while (v > 0);
	if (minus)
		text[--at] = '-';
	pk_buf_add(out, text + at, sizeof(text) - at);
}

void pk_json_int(struct pk_json *j, const char *name, int64_t v)
{
	value_begin(j, name);
	add_digits(j->out, v < 0 ? -(uint64_t)v : (uint64_t)v, v < 0);
}

void pk_json_uint(struct pk_json *j, const char *name, uint64_t v)
{
	value_begin(j, name);
	add_digits(j->out, v, false);
}

void pk_json_real(struct pk_json *j, const char *name, double v)
{
	char text[PK_REAL_TEXT_BYTES];

	value_begin(j, name);
	pk_buf_add_str(j->out, isfinite(v) ? pk_real_text(v, text) : "null");
}

void pk_json_bool(struct pk_json *j, const char *name, bool v)
{
	value_begin(j, name);
	pk_buf_add_str(j->out, v ? "true" : "false");
}

void pk_json_null(struct pk_json *j, const char *name)
{
	value_begin(j, name);
	pk_buf_add_str(j->out, "null");
}
