#include "base/opt.h"

#include <ctype.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <strings.h>

#include "base/duration.h"
#include "base/mem.h"
#include "base/text.h"

#define NAME_BYTES_MAX 64 /* of a name that we look for a neighbour of */
#define SHOWN_BYTES    80 /* of a wrong value in an error */

void pk_strs_add(struct pk_strs *s, struct pk_bytes item)
{
	s->items = pk_realloc(s->items, (s->count + 1) * sizeof(*s->items));
	s->items[s->count++] = pk_strndup((const char *)item.data, item.len);
}

struct pk_strs pk_strs_split(const char *text, const char *separators)
{
	struct pk_strs parts = PK_STRS_INIT;

	for (const char *at = text; at != NULL && *at != '\0'; at += strspn(at, separators)) {
		size_t len = strcspn(at, separators);
		struct pk_bytes part = pk_text_trim(pk_bytes(at, len));

		if (part.len > 0)
			pk_strs_add(&parts, part);
		at += len;
	}
	return parts;
}

bool pk_strs_has(const struct pk_strs *s, const char *item)
{
	for (size_t i = 0; i < s->count; i++)
		if (strcmp(s->items[i], item) == 0)
			return true;
	return false;
}

void pk_strs_printf(struct pk_strs *s, const char *fmt, ...)
{
	pk_buf_auto_t item = PK_BUF_INIT;
	va_list args;

	va_start(args, fmt);
	pk_buf_vprintf(&item, fmt, args);
	va_end(args);
	pk_strs_add(s, pk_buf_bytes(&item));
}

const char *const *pk_strs_argv(struct pk_strs *s)
{
	s->items = pk_realloc(s->items, (s->count + 1) * sizeof(*s->items));
	s->items[s->count] = NULL;
	return (const char *const *)s->items;
}

void pk_strs_release(struct pk_strs *s)
{
	for (size_t i = 0; i < s->count; i++)
		free(s->items[i]);
	free(s->items);
	*s = PK_STRS_INIT;
}

static void *field_of(const struct pk_opt *row, void *owner)
{
	return (char *)owner + row->offset;
}

static const void *field_of_const(const struct pk_opt *row, const void *owner)
{
	return (const char *)owner + row->offset;
}

static struct pk_bytes trimmed(struct pk_bytes text)
{
	while (text.len > 0 && isspace(text.data[0])) {
		text.data++;
		text.len--;
	}
	while (text.len > 0 && isspace(text.data[text.len - 1]))
		text.len--;
	return text;
}

static bool is_word(struct pk_bytes text, const char *word)
{
	return strlen(word) == text.len &&
	       (text.len == 0 || strncasecmp((const char *)text.data, word, text.len) == 0);
}

static bool bool_of(struct pk_bytes text, bool *out)
{
	static const char *const yes[] = { "true", "yes", "on", "1" };
	static const char *const no[] = { "false", "no", "off", "0" };

	for (size_t i = 0; i < PK_COUNT(yes); i++) {
		if (is_word(text, yes[i]) || is_word(text, no[i])) {
			*out = is_word(text, yes[i]);
			return true;
		}
	}
	return false;
}

/* A signed number, decimal or 0x; what follows it goes to *rest. False: no number, or too large. */
static bool number_of(struct pk_bytes text, int64_t *out, struct pk_bytes *rest)
{
	size_t at = 0;
	bool minus = false;
	uint64_t base = 10;
	uint64_t v = 0;
	size_t digits = 0;

	if (at < text.len && (text.data[at] == '-' || text.data[at] == '+'))
		minus = text.data[at++] == '-';
	if (at + 2 < text.len && text.data[at] == '0' && (text.data[at + 1] | 0x20) == 'x') {
		base = 16;
		at += 2;
	}
	for (; at < text.len; at++, digits++) {
		uint8_t c = text.data[at];
		uint64_t d;

		if (c >= '0' && c <= '9')
			d = c - '0';
		else if (base == 16 && isxdigit(c))
			d = (uint64_t)((c | 0x20) - 'a') + 10;
		else
			break;
		if (v > ((uint64_t)INT64_MAX - d) / base)
			return false;
		v = v * base + d;
	}
	if (digits == 0)
		return false;
	*out = minus ? -(int64_t)v : (int64_t)v;
	*rest = pk_bytes(text.data + at, text.len - at);
	return true;
}

struct suffix {
	const char *name;
	int64_t factor;
};
static const struct suffix bytes_suffixes[] = {
	{ "", 1 },          { "b", 1 },        { "k", 1 << 10 },   { "kb", 1 << 10 },
	{ "kib", 1 << 10 }, { "m", 1 << 20 },  { "mb", 1 << 20 },  { "mib", 1 << 20 },
	{ "g", 1 << 30 },   { "gb", 1 << 30 }, { "gib", 1 << 30 }, { NULL, 0 },
};
static const struct suffix no_suffixes[] = { { "", 1 }, { NULL, 0 } };

static bool scaled_of(struct pk_bytes text, const struct suffix *suffixes, int64_t *out)
{
	int64_t v;
	struct pk_bytes rest;

	if (!number_of(text, &v, &rest))
		return false;
	rest = trimmed(rest);
	for (const struct suffix *s = suffixes; s->name != NULL; s++) {
		if (is_word(rest, s->name))
			return !__builtin_mul_overflow(v, s->factor, out);
	}
	return false;
}

/* The index of `text` among "a|b|c", or -1. */
static int enum_of(const char *names, struct pk_bytes text)
{
	int index = 0;

	for (const char *at = names; *at != '\0'; index++) {
		size_t len = strcspn(at, "|");

		if (len == text.len &&
		    (len == 0 || strncasecmp(at, (const char *)text.data, len) == 0))
			return index;
		at += len;
		at += *at == '|';
	}
	return -1;
}

static struct pk_bytes enum_name(const char *names, int index)
{
	const char *at = names;

	for (; index > 0; index--) {
		at += strcspn(at, "|");
		PK_ASSERT(*at == '|');
		at++;
	}
	return pk_bytes(at, strcspn(at, "|"));
}

static const char *unit_word(const struct pk_opt *row)
{
	return row->unit != NULL ? row->unit : "";
}

/* What switches a BOOL on or off, for people. */
static const char *bool_word(const struct pk_opt *row, bool on)
{
	bool yes = strcmp(unit_word(row), "yes") == 0;

	return on ? (yes ? "yes" : "true") : (yes ? "no" : "false");
}

bool pk_opt_says(const char *text, bool value)
{
	const struct pk_opt row = { .name = "", .type = PK_OPT_BOOL, .unit = "" };
	bool said = false;

	return pk_opt_set(&row, &said, pk_bytes_str(text), &PK_ERR_INIT) == 0 && said == value;
}

bool pk_opt_half_on(const struct pk_opt *row, struct pk_bytes text)
{
	bool on = false;

	if (row->type != PK_OPT_BOOL || *unit_word(row) == '\0' || !bool_of(text, &on) || !on)
		return false;
	for (const char *at = row->unit; *at != '\0';) {
		size_t len = strcspn(at, "|");

		if (len == text.len && memcmp(at, text.data, len) == 0)
			return false;
		at += len;
		at += *at == '|';
	}
	return true;
}

static bool is_secret(const struct pk_opt *row)
{
	return row->type == PK_OPT_STRING && strcmp(unit_word(row), "secret") == 0;
}

static bool is_boundless(const struct pk_opt *row)
{
	int64_t most = row->type == PK_OPT_INT ? INT_MAX : INT64_MAX;

	return row->most >= most;
}

void pk_opt_format_allowed(const struct pk_opt *row, struct pk_buf *out)
{
	const char *unit = unit_word(row);

	switch (row->type) {
	case PK_OPT_BOOL:
		pk_buf_printf(out, "%s or %s", bool_word(row, true), bool_word(row, false));
		return;
	case PK_OPT_ENUM:
		for (const char *at = unit; *at != '\0'; at++) {
			if (*at == '|')
				pk_buf_add_str(out, ", ");
			else
				pk_buf_add(out, at, 1);
		}
		return;
	case PK_OPT_STRING:
	case PK_OPT_LIST:
		if (row->most > 0)
			pk_buf_printf(out, "%" PRId64 " to %" PRId64 " bytes", row->least,
				      row->most);
		else
			pk_buf_add_str(out, "text");
		return;
	case PK_OPT_MS:
		unit = "ms";
		break;
	case PK_OPT_BYTES:
		unit = "bytes";
		break;
	case PK_OPT_INT:
	case PK_OPT_I64:
		break;
	}
	if (is_boundless(row))
		pk_buf_printf(out, "%" PRId64 " or more", row->least);
	else
		pk_buf_printf(out, "%" PRId64 " to %" PRId64, row->least, row->most);
	if (*unit != '\0')
		pk_buf_printf(out, " %s", unit);
}

static int refuse(const struct pk_opt *row, struct pk_bytes text, int code, struct pk_err *err)
{
	struct pk_buf allowed = PK_BUF_INIT;
	bool cut = text.len > SHOWN_BYTES;
	int shown = (int)(cut ? SHOWN_BYTES : text.len);

	pk_opt_format_allowed(row, &allowed);
	if (is_secret(row)) {
		text = pk_bytes_str("***");
		shown = 3;
		cut = false;
	}
	pk_err_set(err, code, "%s=%.*s%s: %s %s", row->name, shown,
		   text.len > 0 ? (const char *)text.data : "", cut ? "..." : "",
		   code == PK_ELIMIT ? "allowed is" : "want", pk_buf_str(&allowed));
	pk_buf_release(&allowed);
	return code;
}

/* A whole number may have a sign or be hexadecimal, and means milliseconds if it has no unit. */
static bool duration_of(struct pk_bytes text, int64_t *ms)
{
	struct pk_bytes rest;
	int64_t count;

	if (number_of(text, &count, &rest)) {
		int64_t unit_ms = rest.len > 0 ? pk_duration_unit_ns(trimmed(rest)) / PK_NS_PER_MS
					       : 1;

		if (unit_ms > 0)
			return !__builtin_mul_overflow(count, unit_ms, ms);
	}
	char *copy = pk_strndup((const char *)text.data, text.len);
	bool valid = strlen(copy) == text.len && pk_duration_parse_ms(copy, ms);

	free(copy);
	return valid;
}

static bool amount_of(const struct pk_opt *row, struct pk_bytes text, int64_t *out)
{
	if (row->type == PK_OPT_MS)
		return duration_of(text, out);
	return scaled_of(text, row->type == PK_OPT_BYTES ? bytes_suffixes : no_suffixes, out);
}

int64_t pk_opt_nearest(const struct pk_opt *row, struct pk_bytes text)
{
	int64_t v = 0, dflt = row->least;

	if (!amount_of(row, trimmed(text), &v) || v > row->most)
		return row->most;
	if (v <= 0 && row->dflt != NULL)
		PK_ASSERT(amount_of(row, pk_bytes_str(row->dflt), &dflt));
	return dflt;
}

int pk_opt_set(const struct pk_opt *row, void *to, struct pk_bytes text, struct pk_err *err)
{
	void *field = field_of(row, to);
	int64_t v = 0;
	bool flag;
	int index;

	text = trimmed(text);
	switch (row->type) {
	case PK_OPT_BOOL:
		if (!bool_of(text, &flag) || pk_opt_half_on(row, text))
			return refuse(row, text, PK_EINVAL, err);
		*(bool *)field = flag;
		return 0;
	case PK_OPT_ENUM:
		index = enum_of(unit_word(row), text);
		if (index < 0)
			return refuse(row, text, PK_EINVAL, err);
		*(int *)field = index;
		return 0;
	case PK_OPT_STRING:
	case PK_OPT_LIST:
		if (row->most > 0 &&
		    (text.len < (size_t)row->least || text.len > (size_t)row->most))
			return refuse(row, text, PK_ELIMIT, err);
		if (text.len > 0 && memchr(text.data, '\0', text.len) != NULL)
			return pk_err_set(err, PK_EINVAL, "%s: a zero byte in the value",
					  row->name);
		if (row->type == PK_OPT_LIST) {
			pk_strs_add(field, text);
			return 0;
		}
		free(*(char **)field);
		*(char **)field = pk_strndup((const char *)text.data, text.len);
		return 0;
	case PK_OPT_MS:
	case PK_OPT_BYTES:
	case PK_OPT_INT:
	case PK_OPT_I64:
		break;
	}
	if (!amount_of(row, text, &v))
		return refuse(row, text, PK_EINVAL, err);
	if (v < row->least || v > row->most)
		return refuse(row, text, PK_ELIMIT, err);
	if (row->type == PK_OPT_INT) {
		PK_ASSERT(v >= INT_MIN && v <= INT_MAX);
		*(int *)field = (int)v;
	} else {
		*(int64_t *)field = v;
	}
	return 0;
}

void pk_opt_defaults(const struct pk_opt *rows, size_t count, void *to)
{
	for (size_t i = 0; i < count; i++) {
		const struct pk_opt *row = &rows[i];
		void *field = field_of(row, to);
		struct pk_err err = PK_ERR_INIT;

		if (row->type == PK_OPT_STRING)
			*(char **)field = NULL;
		if (row->type == PK_OPT_LIST)
			*(struct pk_strs *)field = PK_STRS_INIT;
		else if (row->dflt != NULL)
			PK_ASSERT(pk_opt_set(row, to, pk_bytes_str(row->dflt), &err) == 0);
		else
			PK_ASSERT(row->type == PK_OPT_STRING);
	}
}

void pk_opt_release(const struct pk_opt *rows, size_t count, void *to)
{
	for (size_t i = 0; i < count; i++) {
		void *field = field_of(&rows[i], to);

		if (rows[i].type == PK_OPT_STRING) {
			free(*(char **)field);
			*(char **)field = NULL;
		} else if (rows[i].type == PK_OPT_LIST) {
			pk_strs_release(field);
		}
	}
}

const struct pk_opt *pk_opt_find(const struct pk_opt *rows, size_t count, const char *name)
{
	for (size_t i = 0; i < count; i++) {
		if (strcmp(rows[i].name, name) == 0)
			return &rows[i];
	}
	return NULL;
}

void pk_opt_format(const struct pk_opt *row, const void *from, struct pk_buf *out)
{
	const void *field = field_of_const(row, from);
	const struct pk_strs *list;
	const char *text;

	switch (row->type) {
	case PK_OPT_BOOL:
		pk_buf_add_str(out, bool_word(row, *(const bool *)field));
		return;
	case PK_OPT_INT:
		pk_buf_printf(out, "%d", *(const int *)field);
		return;
	case PK_OPT_I64:
	case PK_OPT_MS:
	case PK_OPT_BYTES:
		pk_buf_printf(out, "%" PRId64, *(const int64_t *)field);
		return;
	case PK_OPT_ENUM:
		pk_buf_add_bytes(out, enum_name(unit_word(row), *(const int *)field));
		return;
	case PK_OPT_STRING:
		text = *(char *const *)field;
		if (text != NULL)
			pk_buf_add_str(out, is_secret(row) ? "***" : text);
		return;
	case PK_OPT_LIST:
		list = field;
		for (size_t i = 0; i < list->count; i++)
			pk_buf_printf(out, "%s%s", i > 0 ? "," : "", list->items[i]);
		return;
	}
}

size_t pk_edit_distance(const char *a, const char *b)
{
	size_t la = strlen(a);
	size_t lb = strlen(b);
	/* rows of the table: before the last, the last, and the one being filled */
	size_t row[3][NAME_BYTES_MAX + 1];

	if (la > NAME_BYTES_MAX || lb > NAME_BYTES_MAX)
		return la > lb ? la : lb;
	for (size_t j = 0; j <= lb; j++)
		row[1][j] = j;
	for (size_t i = 1; i <= la; i++) {
		row[2][0] = i;
		for (size_t j = 1; j <= lb; j++) {
			int ca = tolower((unsigned char)a[i - 1]);
			int cb = tolower((unsigned char)b[j - 1]);
			size_t best = row[1][j - 1] + (ca != cb);

			if (row[1][j] + 1 < best)
				best = row[1][j] + 1;
			if (row[2][j - 1] + 1 < best)
				best = row[2][j - 1] + 1;
			if (i > 1 && j > 1 && ca == tolower((unsigned char)b[j - 2]) &&
			    cb == tolower((unsigned char)a[i - 2]) && row[0][j - 2] + 1 < best)
				best = row[0][j - 2] + 1;
			row[2][j] = best;
		}
		memcpy(row[0], row[1], sizeof(row[0]));
		memcpy(row[1], row[2], sizeof(row[1]));
	}
	return row[1][lb];
}

struct pk_nearest pk_nearest_to(const char *name)
{
	return (struct pk_nearest){ .name = name, .distance = strlen(name) / 3 + 1 };
}

void pk_nearest_try(struct pk_nearest *n, const char *candidate)
{
	size_t mine = strlen(n->name);
	size_t its = strlen(candidate);
	size_t d = mine > its ? mine - its : its - mine; /* it cannot be nearer than that */

	if (d > n->distance)
		return;
	d = pk_edit_distance(n->name, candidate);
	if (d < n->distance || (n->best == NULL && d == n->distance && d == 1)) {
		n->distance = d;
		n->best = candidate;
	}
}
