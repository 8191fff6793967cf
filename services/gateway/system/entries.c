#include "system/entries.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/stamp.h"
#include "base/encode.h"
#include "base/mem.h"
#include "base/utf8.h"
#include "system/tail.h"

#define LINES_MAX      1000000000
#define FIELD_LETTERS  "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_"
#define CURSOR_LETTERS "abcdefghijklmnopqrstuvwxyz0123456789=;"

/* ---- the query ------------------------------------------------------------------------------- */

static bool number_of(const char *text, int64_t least, int64_t most, int64_t *out)
{
	char *end;

	errno = 0;
	int64_t number = strtoll(text, &end, 10);
	if (errno != 0 || end == text || *end != '\0' || number < least || number > most)
		return false;
	*out = number;
	return true;
}

static int add_filter(struct log_query *q, const char *text, struct pk_err *err)
{
	size_t name_bytes = strspn(text, FIELD_LETTERS);

	if (name_bytes == 0 || text[name_bytes] != ':')
		return pk_err_set(err, PK_EINVAL,
				  "A filter must be FIELD:value with the field in capitals, as in "
				  "PRIORITY:3.");
	if (q->filters.count == LOG_FILTERS_MAX)
		return pk_err_set(err, PK_EINVAL, "At most %d filters are allowed.",
				  LOG_FILTERS_MAX);
	pk_strs_add(&q->filters, pk_bytes_str(text));
	q->filters.items[q->filters.count - 1][name_bytes] = '=';
	return 0;
}

static int set_cursor(struct log_query *q, const char *text, struct pk_err *err)
{
	if (strcmp(text, "BEG") != 0 && strcmp(text, "END") != 0 &&
	    (*text == '\0' || text[strspn(text, CURSOR_LETTERS)] != '\0'))
		return pk_err_set(err, PK_EINVAL,
				  "The cursor must be BEG, END, or the cursor of an entry.");
	free(q->cursor);
	q->cursor = pk_strdup(text);
	return 0;
}

int log_query_set(struct log_query *q, const char *name, const char *value, struct pk_err *err)
{
	if (strcmp(name, "filter") == 0)
		return add_filter(q, value, err);
	if (strcmp(name, "cursor") == 0)
		return set_cursor(q, value, err);
	if (strcmp(name, "skip") == 0)
		return number_of(value, -LINES_MAX, LINES_MAX, &q->skip)
			       ? 0
			       : pk_err_set(err, PK_EINVAL,
					    "The parameter skip must be a number of lines, such as "
					    "-10.");
	if (strcmp(name, "limit") == 0)
		return number_of(value, 0, LINES_MAX, &q->limit)
			       ? 0
			       : pk_err_set(err, PK_EINVAL,
					    "The parameter limit must be a number of lines, such "
					    "as 10.");
	return pk_err_set(err, PK_EINVAL,
			  "A log takes only the parameters cursor, skip, limit and filter.");
}

int log_query_offset(const struct log_query *q, uint64_t *offset, struct pk_err *err)
{
	const char *cursor = q->cursor != NULL ? q->cursor : q->skip < 0 ? "END" : "BEG";
	int64_t number = 0;

	if (q->filters.count > 0)
		return pk_err_set(
			err, PK_EINVAL,
			"This log is a file, and filters work only on a machine's journal.");
	if (strcmp(cursor, "END") != 0 && strcmp(cursor, "BEG") != 0 &&
	    !number_of(cursor, 0, INT64_MAX, &number))
		return pk_err_set(err, PK_EINVAL, "The cursor does not belong to this log.");
	*offset = strcmp(cursor, "END") == 0 ? TAIL_END : (uint64_t)number;
	return 0;
}

void log_query_release(struct log_query *q)
{
	free(q->cursor);
	pk_strs_release(&q->filters);
}

/* ---- entries --------------------------------------------------------------------------------- */

struct entry {
	json_t *fields; /* without the message */
	struct pk_bytes message;
	const char *cursor;
	int64_t realtime_us, monotonic_us;
};

static void write_json(const struct entry *e, struct pk_buf *out)
{
	struct pk_json j = { .out = out };
	const char *name;
	json_t *value;

	pk_json_object(&j, NULL);
	pk_json_object(&j, "fields");
	pk_json_bytes(&j, "MESSAGE", e->message);
	json_object_foreach (e->fields, name, value)
		if (json_is_string(value) && strncmp(name, "__", 2) != 0 &&
		    strcmp(name, "MESSAGE") != 0)
			value_write(&j, name, value);
	pk_json_end(&j);
	pk_json_str(&j, "cursor", e->cursor);
	pk_json_int(&j, "monotonic_timestamp", e->monotonic_us);
	pk_json_int(&j, "realtime_timestamp", e->realtime_us);
	pk_json_end(&j);
}

/* Returns whether the next line is wanted, and counts it. */
static bool count_line(struct log_writer *w)
{
	if (w->to_skip > 0) {
		w->to_skip--;
		return false;
	}
	if (w->to_write == 0)
		return false;
	w->to_write -= w->to_write > 0;
	return true;
}

static void write_entry(struct log_writer *w, const struct entry *e, struct pk_buf *out)
{
	if (!count_line(w))
		return;
	if (w->form == LOG_EVENTS)
		pk_buf_printf(out, "id: %s\ndata: ", e->cursor);
	if (w->form == LOG_TEXT)
		pk_buf_add_bytes(out, e->message);
	else
		write_json(e, out);
	pk_buf_add_str(out, w->form == LOG_EVENTS ? "\n\n" : "\n");
}

/* Our daemons begin each line with its time. */
static int64_t time_of_line(struct pk_bytes line, int64_t otherwise_ms)
{
	char text[PK_TIME_TEXT_BYTES] = "";

	if (line.len >= sizeof(text))
		memcpy(text, line.data, sizeof(text) - 1);
	int64_t ms = stamp_parse(text);
	return ms != 0 ? ms : otherwise_ms;
}

static void write_line(struct log_writer *w, struct pk_bytes line, uint64_t end_offset,
		       int64_t now_ms, struct pk_buf *out)
{
	char cursor[24];

	snprintf(cursor, sizeof(cursor), "%" PRIu64, end_offset);
	write_entry(
		w, &(struct entry){ w->fields, line, cursor, time_of_line(line, now_ms) * 1000, 0 },
		out);
}

/* Text keeps a long line whole, so the pieces of such a line get no line end, and are not counted. */
static void write_piece(struct log_writer *w, struct pk_bytes piece, uint64_t end_offset,
			int64_t now_ms, struct pk_buf *out)
{
	if (w->to_skip > 0 || w->to_write == 0)
		return;
	if (w->form == LOG_TEXT) {
		pk_buf_add_bytes(out, piece);
		return;
	}
	w->to_write += w->to_write > 0;
	write_line(w, piece, end_offset, now_ms, out);
}

void log_writer_add_file(struct log_writer *w, struct pk_bytes bytes, uint64_t end_offset,
			 int64_t now_ms, struct pk_buf *out)
{
	size_t used = 0;

	pk_buf_add_bytes(&w->unfinished, bytes);
	while (used < w->unfinished.len) {
		struct pk_bytes rest = pk_bytes(w->unfinished.data + used,
						w->unfinished.len - used);
		const uint8_t *end = memchr(rest.data, '\n', rest.len);
		bool is_whole = end != NULL && (size_t)(end - rest.data) <= LOG_LINE_BYTES_MAX;

		if (!is_whole && rest.len <= LOG_LINE_BYTES_MAX)
			break;
		struct pk_bytes line = is_whole ? pk_bytes(rest.data, (size_t)(end - rest.data))
						: pk_utf8_cut(rest, LOG_LINE_BYTES_MAX);
		if (!is_whole && line.len == 0) /* it is no UTF-8 */
			line = pk_bytes(rest.data, LOG_LINE_BYTES_MAX);
		used += line.len + is_whole;
		size_t left = w->unfinished.len - used;
		(is_whole ? write_line : write_piece)(
			w, line, end_offset > left ? end_offset - left : 0, now_ms, out);
	}
	pk_buf_drop(&w->unfinished, used);
}

void log_writer_finish(struct log_writer *w, uint64_t end_offset, int64_t now_ms,
		       struct pk_buf *out)
{
	if (w->unfinished.len > 0)
		write_line(w, pk_buf_bytes(&w->unfinished), end_offset, now_ms, out);
	w->unfinished.len = 0;
}

/* journalctl writes a message that is not plain text as an array of its bytes. */
static void add_message(const json_t *value, struct pk_buf *out)
{
	const json_t *byte;
	size_t i;

	if (json_is_string(value))
		pk_buf_add_bytes(out,
				 pk_bytes(json_string_value(value), json_string_length(value)));
	json_array_foreach (value, i, byte)
		pk_buf_add_u8(out, (uint8_t)json_integer_value(byte));
}

void log_writer_add_journal(struct log_writer *w, struct pk_bytes line, struct pk_buf *out)
{
	json_auto_t *record = value_parse(line, &PK_ERR_INIT);
	struct entry e = { .fields = record, .cursor = value_str(record, "__CURSOR") };
	struct pk_buf message = PK_BUF_INIT;

	if (*e.cursor == '\0' || e.cursor[strspn(e.cursor, CURSOR_LETTERS)] != '\0')
		return;
	e.realtime_us = strtoll(value_str(record, "__REALTIME_TIMESTAMP"), NULL, 10);
	e.monotonic_us = strtoll(value_str(record, "__MONOTONIC_TIMESTAMP"), NULL, 10);
	add_message(value_at(record, "MESSAGE"), &message);
	e.message = pk_buf_bytes(&message);
	write_entry(w, &e, out);
	pk_buf_release(&message);
	free(w->cursor);
	w->cursor = pk_strdup(e.cursor);
}

void log_writer_release(struct log_writer *w)
{
	json_decref(w->fields);
	free(w->cursor);
	pk_buf_release(&w->unfinished);
}
