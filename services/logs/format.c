#include "logs/format.h"

#include <inttypes.h>

#include "api/stamp.h"
#include "base/utf8.h"

/* ---- syslog ---------------------------------------------------------------------------------- */

#define FACILITY_USER   1
#define FACILITY_DAEMON 3
#define HOST_BYTES_MAX  255
#define NAME_BYTES_MAX  48
#define MSGID_BYTES_MAX 32
#define LABEL_BYTES_MAX 255 /* with escapes; so the head leaves room in the shortest message */
/* 32473 is the enterprise number that RFC 5612 sets aside for examples; Paddock has none of its own. */
#define LABELS_ID       "paddock@32473"
#define CONTINUES       " continues=\"true\""

static int severity_of(const struct record *r)
{
	return value_is(r->fields, "level", "error")   ? 3
	       : value_is(r->fields, "level", "warn")  ? 4
	       : value_is(r->fields, "level", "debug") ? 7
						       : 6;
}

/* Adds a field of the head, which may have only visible ASCII. rsyslog ends a program's name at a slash. */
static void add_word(struct pk_buf *out, const char *text, size_t bytes_max)
{
	text = text != NULL ? text + strspn(text, "/") : "";
	for (size_t i = 0; text[i] != '\0' && i < bytes_max; i++)
		pk_buf_add_u8(out,
			      text[i] > ' ' && text[i] <= '~' && text[i] != '/' ? text[i] : '_');
	pk_buf_add_str(out, *text != '\0' ? " " : "- ");
}

static void add_label(struct pk_buf *out, const char *name, const char *value)
{
	if (value == NULL)
		return;
	pk_buf_add_u8(out, ' ');
	pk_buf_add_str(out, name);
	pk_buf_add_str(out, "=\"");
	size_t end = out->len + LABEL_BYTES_MAX;

	for (struct pk_bytes rest = pk_bytes_str(value); rest.len > 0 && out->len < end;) {
		size_t len = *rest.data < 0x80 ? 1 : pk_utf8_char(rest, NULL);

		if (*rest.data == '"' || *rest.data == '\\' || *rest.data == ']')
			pk_buf_add_u8(out, '\\');
		if (len == 0 || *rest.data < ' ')
			pk_buf_add(out, "?", len = 1);
		else
			pk_buf_add(out, rest.data, len);
		rest = pk_bytes(rest.data + len, rest.len - len);
	}
	pk_buf_add_u8(out, '"');
}

/* Writes a message up to the bracket that ends its labels. */
static void write_head(const struct record *r, struct pk_buf *out)
{
	int facility = r->task != NULL ? FACILITY_USER : FACILITY_DAEMON;

	pk_buf_printf(out, "<%d>1 %s ", facility * 8 + severity_of(r), stamp_time(r->time_ms).text);
	add_word(out, r->node, HOST_BYTES_MAX);
	add_word(out, r->task != NULL ? r->app : r->component, NAME_BYTES_MAX);
	pk_buf_add_str(out, "- ");
	add_word(out, r->task != NULL ? r->stream : value_text(r->fields, "event"),
		 MSGID_BYTES_MAX);
	pk_buf_add_str(out, "[" LABELS_ID);
	add_label(out, "node", r->node);
	add_label(out, "app", r->app);
	add_label(out, "task", r->task);
	add_label(out, "framework", r->framework);
	add_label(out, "stream", r->stream);
	add_label(out, "component", r->component);
	add_label(out, "trace_id", value_text(r->fields, "trace_id"));
}

/* An entry of the journal may have line ends in its text, which is the last `len` bytes. They become blanks. */
static void end_line(struct pk_buf *out, size_t len)
{
	for (size_t i = out->len - len; i < out->len; i++)
		if (out->data[i] == '\n' || out->data[i] == '\0')
			out->data[i] = ' ';
	pk_buf_add_u8(out, '\n');
}

static void write_syslog(const struct format *f, const struct record *r, struct pk_buf *out)
{
	struct pk_buf head = PK_BUF_INIT;
	struct pk_bytes rest = r->line;

	write_head(r, &head);
	size_t overhead = head.len + strlen(CONTINUES "] ");
	PK_ASSERT(overhead + 4 <= f->message_bytes_max);
	for (;;) {
		struct pk_bytes piece = pk_utf8_cut(rest, f->message_bytes_max - overhead);
		bool is_last = piece.len == rest.len;
		const char *middle = r->continues || !is_last ? CONTINUES "] " : "] ";

		if (!f->ends_lines)
			pk_buf_printf(out, "%zu ", head.len + strlen(middle) + piece.len);
		pk_buf_add_bytes(out, pk_buf_bytes(&head));
		pk_buf_add_str(out, middle);
		pk_buf_add_bytes(out, piece);
		if (f->ends_lines)
			end_line(out, piece.len);
		if (is_last)
			break;
		rest = pk_bytes(rest.data + piece.len, rest.len - piece.len);
	}
	pk_buf_release(&head);
}

/* ---- JSON ------------------------------------------------------------------------------------ */

/* Returns the class of a record. Each class has indices or a source type of its own, for a retention of its own. */
static const char *class_of(const struct record *r)
{
	if (r->task != NULL)
		return "task";
	return r->component != NULL && strcmp(r->component, "zk-migrate") == 0 ? "migration"
									       : "daemon";
}

static void write_if_set(struct pk_json *j, const char *name, const char *text)
{
	if (text != NULL)
		pk_json_str(j, name, text);
}

/* The keys of an event go into an object of their own, so that none can take the place of a label. */
static void write_daemon_fields(struct pk_json *j, const json_t *fields)
{
	static const char *const common[] = { "level", "event", "trace_id", "span_id" };
	static const char *const written[] = { "ts", "timestamp", "component", "message" };
	const char *key;
	json_t *value;

	for (size_t i = 0; i < PK_COUNT(common); i++)
		write_if_set(j, common[i], value_text(fields, common[i]));
	pk_json_object(j, "fields");
	json_object_foreach ((json_t *)fields, key, value) {
		bool is_own = json_is_string(value);

		for (size_t i = 0; i < PK_COUNT(common); i++)
			is_own = is_own && strcmp(key, common[i]) != 0;
		for (size_t i = 0; i < PK_COUNT(written); i++)
			is_own = is_own && strcmp(key, written[i]) != 0;
		if (is_own)
			pk_json_str(j, key, json_string_value(value));
	}
	pk_json_end(j);
}

static void write_document(struct pk_json *j, const char *name, const struct record *r,
			   const char *time)
{
	const char *message = value_text(r->fields, "message");

	pk_json_object(j, name);
	write_if_set(j, "@timestamp", time);
	write_if_set(j, "node", r->node);
	write_if_set(j, "app", r->app);
	write_if_set(j, "task", r->task);
	write_if_set(j, "framework", r->framework);
	write_if_set(j, "stream", r->stream);
	write_if_set(j, "component", r->component);
	if (r->fields != NULL)
		write_daemon_fields(j, r->fields);
	pk_json_bytes(j, "message", message != NULL ? pk_bytes_str(message) : r->line);
	if (r->continues)
		pk_json_bool(j, "continues", true);
	pk_json_end(j);
}

static void write_elasticsearch(const struct format *f, const struct record *r, struct pk_buf *out)
{
	struct stamp time = stamp_time(r->time_ms);

	/* The flag's check has left nothing in the prefix that JSON would escape. A data stream takes only `create`. */
	pk_buf_printf(out, "{\"create\":{\"_index\":\"%s-%s", f->index, class_of(r));
	if (!f->omits_date)
		pk_buf_printf(out, "-%.4s.%.2s.%.2s", time.text, time.text + strlen("2026-"),
			      time.text + strlen("2026-01-"));
	pk_buf_add_str(out, "\"}}\n");
	write_document(&(struct pk_json){ .out = out }, NULL, r, time.text);
	pk_buf_add_u8(out, '\n');
}

static void write_splunk(const struct format *f, const struct record *r, struct pk_buf *out)
{
	struct pk_json j = { .out = out };

	pk_json_object(&j, NULL);
	pk_json_printf(&j, "time", "%" PRId64 ".%03d", r->time_ms / 1000, (int)(r->time_ms % 1000));
	write_if_set(&j, "host", r->node);
	write_if_set(&j, "source", r->task != NULL ? r->app : r->component);
	pk_json_printf(&j, "sourcetype", "paddock:%s", class_of(r));
	write_if_set(&j, "index", f->index);
	write_document(&j, "event", r, NULL);
	pk_json_end(&j);
	pk_buf_add_u8(out, '\n');
}

void format_record(const struct format *f, const struct record *r, struct batch *to)
{
	if (f->kind == FORMAT_SYSLOG)
		write_syslog(f, r, &to->data);
	else if (f->kind == FORMAT_ELASTICSEARCH)
		write_elasticsearch(f, r, &to->data);
	else
		write_splunk(f, r, &to->data);
	batch_end_record(to);
}
