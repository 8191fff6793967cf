#include "universe/mustache.h"

#include "base/mem.h"
#include "base/number.h"
#include "base/text.h"

enum token_kind { TOKEN_TEXT, TOKEN_VALUE, TOKEN_SECTION, TOKEN_INVERTED };

struct token {
	enum token_kind kind;
	struct pk_bytes text; /* of a tag: its name */
	size_t end;           /* the index of the first token behind this one and its section */
};

struct mustache {
	struct pk_bytes source;
	struct token *tokens;
	size_t count, capacity;
};

#define NAME_OF(token) (int)(token)->text.len, (const char *)(token)->text.data

static size_t line_of(const struct mustache *m, const uint8_t *at)
{
	size_t line = 1;

	for (const uint8_t *p = m->source.data; p < at; p++)
		line += *p == '\n';
	return line;
}

/* ---- parsing ---- */

struct parser {
	struct mustache *m;
	struct pk_bytes rest;
	size_t open[MUSTACHE_DEPTH_MAX], depth;
};

static void add_token(struct mustache *m, enum token_kind kind, struct pk_bytes text)
{
	if (m->count == m->capacity) {
		m->capacity = m->capacity * 2 + 64;
		m->tokens = pk_realloc(m->tokens, m->capacity * sizeof(*m->tokens));
	}
	m->tokens[m->count] = (struct token){ kind, text, m->count + 1 };
	m->count++;
}

/* Takes the text before `mark` and the mark off p->rest. Returns false, and takes nothing, if there is none. */
static bool take_until(struct parser *p, const char *mark, struct pk_bytes *before)
{
	const uint8_t *at = memmem(p->rest.data, p->rest.len, mark, strlen(mark));

	if (at == NULL)
		return false;
	*before = pk_bytes(p->rest.data, (size_t)(at - p->rest.data));
	p->rest = pk_bytes(at + strlen(mark), p->rest.len - before->len - strlen(mark));
	return true;
}

static int close_section(struct parser *p, struct pk_bytes name, struct pk_err *err)
{
	if (p->depth == 0)
		return pk_err_set(err, PK_EINVAL, "{{/%.*s}} ends no section", (int)name.len,
				  (const char *)name.data);
	struct token *section = &p->m->tokens[p->open[--p->depth]];
	if (!pk_bytes_eq(section->text, name))
		return pk_err_set(err, PK_EINVAL, "{{/%.*s}} stands where {{/%.*s}} is due",
				  (int)name.len, (const char *)name.data, NAME_OF(section));
	section->end = p->m->count;
	return 0;
}

static int parse_tag(struct parser *p, struct pk_err *err)
{
	bool triple = pk_bytes_starts(p->rest, pk_bytes_str("{"));
	struct pk_bytes tag;

	if (!take_until(p, triple ? "}}}" : "}}", &tag))
		return pk_err_set(err, PK_EINVAL, "a tag lacks its closing braces");
	tag = pk_text_trim(tag);
	char sign = tag.len > 0 ? (char)tag.data[0] : ' ';
	if (sign == '!')
		return 0;
	if (sign == '>' || sign == '=')
		return pk_err_set(err, PK_EINVAL,
				  sign == '>' ? "{{>FILE}} works only in a package's directory"
					      : "other delimiters are not supported");
	if (memchr("#^/&{", sign, 5) != NULL)
		tag = pk_text_trim(pk_bytes(tag.data + 1, tag.len - 1));
	if (tag.len == 0 || tag.len > MUSTACHE_NAME_BYTES_MAX)
		return pk_err_set(err, PK_EINVAL, "a tag needs a name of 1 to %d bytes",
				  MUSTACHE_NAME_BYTES_MAX);
	if (sign == '/')
		return close_section(p, tag, err);
	if (sign != '#' && sign != '^') {
		add_token(p->m, TOKEN_VALUE, tag);
		return 0;
	}
	if (p->depth == MUSTACHE_DEPTH_MAX)
		return pk_err_set(err, PK_ELIMIT, "sections are nested more than %d deep",
				  MUSTACHE_DEPTH_MAX);
	p->open[p->depth++] = p->m->count;
	add_token(p->m, sign == '#' ? TOKEN_SECTION : TOKEN_INVERTED, tag);
	return 0;
}

static int parse_all(struct parser *p, struct pk_err *err)
{
	struct pk_bytes text;

	while (take_until(p, "{{", &text)) {
		const uint8_t *tag = p->rest.data;

		add_token(p->m, TOKEN_TEXT, text);
		if (parse_tag(p, err) != 0)
			return pk_err_wrap(err, "line %zu", line_of(p->m, tag));
	}
	add_token(p->m, TOKEN_TEXT, p->rest);
	if (p->depth == 0)
		return 0;
	const struct token *section = &p->m->tokens[p->open[p->depth - 1]];
	return pk_err_set(err, PK_EINVAL, "line %zu: the section lacks its {{/%.*s}}",
			  line_of(p->m, section->text.data), NAME_OF(section));
}

struct mustache *mustache_parse(struct pk_bytes text, struct pk_err *err)
{
	if (text.len == 0 || text.len > MUSTACHE_BYTES_MAX) {
		pk_err_set(err, PK_ELIMIT, "a template has 1 byte to %u KiB",
			   MUSTACHE_BYTES_MAX >> 10);
		return NULL;
	}
	struct parser p = { .m = pk_alloc(sizeof(*p.m)), .rest = text };

	p.m->source = text;
	if (parse_all(&p, err) == 0)
		return p.m;
	mustache_free(p.m);
	return NULL;
}

void mustache_free(struct mustache *m)
{
	if (m != NULL)
		free(m->tokens);
	free(m);
}

static void note_name(json_t *set, struct pk_bytes name, bool value)
{
	const char *key = (const char *)name.data;

	if (value || json_object_getn(set, key, name.len) == NULL)
		json_object_setn_new(set, key, name.len, json_boolean(value));
}

json_t *mustache_names(const struct mustache *m)
{
	json_t *names = json_object();
	size_t inside_until = 0;

	for (size_t i = 0; i < m->count; i++) {
		const struct token *t = &m->tokens[i];

		if (t->kind != TOKEN_TEXT && !pk_bytes_is(t->text, "."))
			note_name(names, t->text, i >= inside_until);
		if (t->end > inside_until)
			inside_until = t->end;
	}
	return names;
}

/* ---- rendering ---- */

struct renderer {
	const struct mustache *m;
	struct mustache_output *out;
	struct faults *faults;
	struct pk_err *err;
	struct frame {
		const json_t *value;
		bool is_element; /* of an array */
	} frames[MUSTACHE_DEPTH_MAX + 1];
	size_t depth, steps;
	bool in_string, after_backslash;
};

void mustache_escape(struct pk_bytes text, struct pk_buf *out)
{
	for (size_t i = 0; i < text.len; i++) {
		uint8_t c = text.data[i];
		bool may_begin_tag = c == '{' && (i + 1 == text.len || text.data[i + 1] == '{');

		if (c == '"' || c == '\\' || c == '\n')
			pk_buf_printf(out, "\\%c", c == '\n' ? 'n' : c);
		else if (c < ' ' || may_begin_tag)
			pk_buf_printf(out, "\\u%04x", c);
		else
			pk_buf_add_u8(out, c);
	}
}

static void write_text(struct renderer *r, struct pk_bytes text)
{
	for (size_t i = 0; !r->out->is_plain && i < text.len; i++) {
		if (r->after_backslash)
			r->after_backslash = false;
		else if (text.data[i] == '"')
			r->in_string = !r->in_string;
		else
			r->after_backslash = r->in_string && text.data[i] == '\\';
	}
	pk_buf_add_bytes(&r->out->text, text);
}

/* A key may itself hold dots, so the whole name is tried before its first part. */
static const json_t *member_of(const json_t *value, struct pk_bytes name)
{
	while (json_is_object(value)) {
		const json_t *whole = json_object_getn(value, (const char *)name.data, name.len);
		const uint8_t *dot = memchr(name.data, '.', name.len);

		if (whole != NULL || dot == NULL)
			return whole;
		value = json_object_getn(value, (const char *)name.data, (size_t)(dot - name.data));
		name = pk_bytes(dot + 1, name.len - (size_t)(dot + 1 - name.data));
	}
	return NULL;
}

static struct frame look_up(const struct renderer *r, struct pk_bytes name)
{
	struct frame found = { 0 };

	if (pk_bytes_is(name, "."))
		return r->frames[r->depth];
	for (size_t i = r->depth + 1; i > 0 && found.value == NULL; i--)
		found.value = member_of(r->frames[i - 1].value, name);
	return found;
}

static bool has_object(const json_t *value)
{
	bool found = json_is_object(value);

	for (size_t i = 0; !found && i < json_array_size(value); i++)
		found = has_object(json_array_get(value, i));
	return found;
}

/* Packages declare numbers and lists of constraints as strings, and write them without quotes. */
static void write_bare_string(struct renderer *r, const struct token *t, struct pk_bytes text)
{
	struct pk_buf list = PK_BUF_INIT;

	pk_buf_add_u8(&list, '[');
	pk_buf_add_bytes(&list, text);
	pk_buf_add_u8(&list, ']');
	json_auto_t *values = value_parse(pk_buf_bytes(&list), NULL);
	pk_buf_release(&list);
	if (json_array_size(values) == 0)
		note_name(r->out->absent, t->text, true);
	if (values != NULL && !has_object(values)) {
		pk_buf_add_bytes(&r->out->text, text);
		return;
	}
	size_t mark = faults_enter(r->faults, "/%.*s", NAME_OF(t));
	for (char *dot = r->faults->path + mark; (dot = strchr(dot, '.')) != NULL;)
		*dot = '/';
	faults_add(
		r->faults, "",
		"must spell a number or a JSON list, because the template has it outside quotes");
	faults_leave(r->faults, mark);
}

static void format_value(const json_t *value, struct pk_buf *out)
{
	char real[PK_REAL_TEXT_BYTES];

	if (json_is_real(value))
		pk_buf_add_str(out, pk_real_text(json_real_value(value), real));
	else
		value_format(value, out);
}

static int write_value(struct renderer *r, const struct token *t)
{
	const struct frame found = look_up(r, t->text);
	struct pk_buf json = PK_BUF_INIT;

	if (found.value == NULL || json_is_null(found.value)) {
		if (!r->in_string)
			note_name(r->out->absent, t->text, true);
		return 0;
	}
	if (r->after_backslash)
		return pk_err_set(r->err, PK_EINVAL, "line %zu: {{%.*s}} follows a backslash",
				  line_of(r->m, t->text.data), NAME_OF(t));
	bool as_text = json_is_string(found.value) &&
		       (r->in_string || r->out->is_plain || !found.is_element);
	if (!as_text)
		format_value(found.value, &json);
	struct pk_bytes text = as_text ? pk_bytes(json_string_value(found.value),
						  json_string_length(found.value))
				       : pk_buf_bytes(&json);
	if (r->in_string)
		mustache_escape(text, &r->out->text);
	else if (as_text && !r->out->is_plain)
		write_bare_string(r, t, text);
	else
		pk_buf_add_bytes(&r->out->text, text);
	r->steps += text.len / 64; /* a refused string costs time, but adds no output */
	pk_buf_release(&json);
	return 0;
}

static bool is_true(const json_t *value)
{
	if (json_is_string(value))
		return json_string_length(value) > 0;
	if (json_is_array(value))
		return json_array_size(value) > 0;
	return value != NULL && !json_is_null(value) && !json_is_false(value);
}

static int render_range(struct renderer *r, size_t first, size_t end);

static int render_section(struct renderer *r, size_t index)
{
	const struct token *t = &r->m->tokens[index];
	const struct frame found = look_up(r, t->text);
	bool is_list = json_is_array(found.value);
	int rc = 0;

	if (is_true(found.value) == (t->kind == TOKEN_INVERTED))
		return 0;
	if (t->kind == TOKEN_INVERTED)
		return render_range(r, index + 1, t->end);
	r->depth++;
	for (size_t i = 0; rc == 0 && i < (is_list ? json_array_size(found.value) : 1); i++) {
		r->frames[r->depth] = is_list ? (struct frame){ json_array_get(found.value, i),
								true }
					      : found;
		rc = render_range(r, index + 1, t->end);
	}
	r->depth--;
	return rc;
}

static int render_range(struct renderer *r, size_t first, size_t end)
{
	int rc = 0;

	for (size_t i = first; rc == 0 && i < end; i = r->m->tokens[i].end) {
		const struct token *t = &r->m->tokens[i];

		if (t->kind == TOKEN_TEXT)
			write_text(r, t->text);
		else
			rc = t->kind == TOKEN_VALUE ? write_value(r, t) : render_section(r, i);
		if (rc == 0 && (++r->steps > MUSTACHE_STEPS_MAX ||
				r->out->text.len > MUSTACHE_OUTPUT_BYTES_MAX))
			rc = pk_err_set(
				r->err, PK_ELIMIT,
				"rendering takes more than %d steps or gives more than %u KiB",
				MUSTACHE_STEPS_MAX, MUSTACHE_OUTPUT_BYTES_MAX >> 10);
	}
	return rc;
}

int mustache_render(const struct mustache *m, const json_t *view, struct mustache_output *out,
		    struct faults *f, struct pk_err *err)
{
	struct renderer r = { .m = m, .out = out, .faults = f, .err = err };

	r.frames[0].value = view;
	out->absent = json_object();
	return render_range(&r, 0, m->count);
}

void mustache_output_release(struct mustache_output *out)
{
	pk_buf_release(&out->text);
	json_decref(out->absent);
	out->absent = NULL;
}
