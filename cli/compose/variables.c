#include "cli/compose/variables.h"

#include <ctype.h>

#include "base/mem.h"
#include "base/text.h"

#define NAME_CHARS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_"

struct expansion {
	struct project *project;
	const char *place;
	const json_t *more;
	struct pk_buf out;
};

static size_t name_length(const char *text)
{
	return isdigit((unsigned char)*text) ? 0 : strspn(text, NAME_CHARS);
}

static const char *look_up(const struct expansion *e, const char *name, size_t len)
{
	const json_t *value = json_object_getn(e->project->variables, name, len);

	return json_string_value(value != NULL ? value : json_object_getn(e->more, name, len));
}

static void add_variable(struct expansion *e, const char *name, size_t len)
{
	const char *value = look_up(e, name, len);

	if (value == NULL)
		project_note(
			e->project, e->place,
			"the variable %.*s is not set, so it is empty; write $$ for a dollar sign",
			(int)len, name);
	else if (project_count(e->project, 0) && project_count(e->project, strlen(value)))
		pk_buf_add_str(&e->out, value);
}

/* Returns the brace that closes the one at `at`, or NULL. */
static const char *closing_brace(const char *at, const char *end)
{
	for (int depth = 0; at < end; at++)
		if ((depth += (*at == '{') - (*at == '}')) == 0)
			return at;
	return NULL;
}

static bool expand(struct expansion *e, const char *at, const char *end, int depth);

/* Expands the text between "${" and "}". Returns false if it is malformed. */
static bool expand_braces(struct expansion *e, const char *name, const char *end, int depth)
{
	size_t len = name_length(name);
	const char *value = look_up(e, name, len), *sign = name + len + (name[len] == ':');
	bool is_set = value != NULL && (*value != '\0' || name[len] != ':');

	if (len == 0 || (name + len != end && strchr("-+?", *sign) == NULL))
		return false;
	if (*sign == (is_set ? '+' : '-'))
		return depth < VARIABLES_DEPTH_MAX && expand(e, sign + 1, end, depth + 1);
	if (*sign == '?' && !is_set)
		project_problem(e->project, e->place,
				"set the variable %.*s in the environment or in .env%s%.*s",
				(int)len, name, sign + 1 < end ? ": " : "", (int)(end - sign - 1),
				sign + 1);
	else if (*sign != '+')
		add_variable(e, name, len);
	return true;
}

static bool expand(struct expansion *e, const char *at, const char *end, int depth)
{
	while (at < end) {
		size_t len = *at == '$' ? name_length(at + 1) : 0;

		if (len > 0) {
			add_variable(e, at + 1, len);
			at += 1 + len;
		} else if (at[0] == '$' && at[1] == '{') {
			const char *brace = closing_brace(at + 1, end);

			if (brace == NULL || !expand_braces(e, at + 2, brace, depth))
				return false;
			at = brace + 1;
		} else {
			pk_buf_add(&e->out, at, 1);
			at += at[0] == '$' && at[1] == '$' ? 2 : 1;
		}
	}
	return true;
}

json_t *variables_expand(struct project *p, const char *place, const char *text, const json_t *more)
{
	struct expansion e = { .project = p, .place = place, .more = more };

	if (!expand(&e, text, text + strlen(text), 0))
		project_problem(p, place,
				"a variable is malformed: write ${NAME} or ${NAME:-default}, or $$ "
				"for a dollar sign");
	json_t *result = value_string(pk_buf_str(&e.out));
	pk_buf_release(&e.out);
	return result;
}

/* ---- env files; no message shows a value, since it may be a password ---- */

struct env_file {
	struct project *project;
	const char *at;
	char *place;
	json_t *values;
	bool raw;
};

static void skip_blanks(struct env_file *f)
{
	for (size_t len;
	     *f->at != '\n' && (len = pk_text_blank(pk_bytes(f->at, strnlen(f->at, 4)))) > 0;)
		f->at += len;
}

static void take_quoted(struct env_file *f, struct pk_buf *text)
{
	static const char escapes[] = "abfnrtv\\$", meanings[] = "\a\b\f\n\r\t\v\\$";
	char quote = *f->at++;

	for (; *f->at != quote && *f->at != '\0'; f->at++) {
		if (*f->at != '\\' || f->at[1] == '\0' || *++f->at == quote) {
			pk_buf_add(text, f->at, 1);
			continue;
		}
		const char *escape = quote == '"' ? strchr(escapes, *f->at) : NULL;
		if (escape == NULL)
			pk_buf_add(text, f->at - 1, 2);
		else
			pk_buf_printf(text, "%c%s", meanings[escape - escapes],
				      *escape == '$' ? "$" : "");
	}
	bool is_closed = *f->at == quote;
	f->at += is_closed;
	skip_blanks(f);
	if (!is_closed || strchr("#\n", *f->at) == NULL)
		project_problem(f->project, f->place,
				"the value begins with a quote, so it must end with one");
}

static json_t *take_value(struct env_file *f)
{
	pk_buf_auto_t text = PK_BUF_INIT;

	if (f->raw)
		return json_stringn(f->at, strcspn(f->at, "\n"));
	skip_blanks(f);
	char first = *f->at;
	if (first == '"' || first == '\'') {
		take_quoted(f, &text);
	} else {
		size_t len = strcspn(f->at, "\n");
		const char *comment = memmem(f->at, len, " #", 2);

		pk_buf_add_bytes(
			&text, pk_text_trim(pk_bytes(
				       f->at, comment != NULL ? (size_t)(comment - f->at) : len)));
		if (pk_text_unquote(pk_buf_bytes(&text)).len < text.len)
			project_note(f->project, f->place,
				     "typographic quotes are a part of the value; straight ones "
				     "are not");
	}

	return first == '\'' ? value_string(pk_buf_str(&text))
			     : variables_expand(f->project, f->place, pk_buf_str(&text), f->values);
}

/* Leaves f->at within the statement's last line. */
static void take_statement(struct env_file *f)
{
	skip_blanks(f);
	if (strchr("#\n", *f->at) != NULL)
		return;
	if (strncmp(f->at, "export", strlen("export")) == 0 &&
	    isblank((unsigned char)f->at[strlen("export")])) {
		f->at += strlen("export");
		skip_blanks(f);
	}
	const char *name = f->at;
	size_t len = strspn(name, NAME_CHARS ".-[]");
	f->at += len;
	skip_blanks(f);
	if (len == 0 || strchr("=:\n", *f->at) == NULL) {
		project_problem(f->project, f->place,
				"write NAME=VALUE, or begin a comment with #");
	} else if (*f->at == '=' || *f->at == ':') {
		f->at++;
		json_object_setn_new(f->values, name, len, take_value(f));
	} else {
		json_object_setn(f->values, name, len,
				 json_object_getn(f->project->variables, name, len));
	}
}

static void unify_line_ends(struct pk_buf *text)
{
	const char *from = pk_buf_str(text);

	for (text->len = 0; *from != '\0'; from++)
		if (from[0] != '\r' || from[1] != '\n')
			text->data[text->len++] = *from == '\r' ? '\n' : (uint8_t)*from;
}

void variables_read_file(struct project *p, const char *place, const char *path, bool raw,
			 json_t *into)
{
	struct env_file f = { .project = p, .values = into, .raw = raw };
	pk_buf_auto_t bytes = PK_BUF_INIT, text = PK_BUF_INIT;
	struct pk_err err = PK_ERR_INIT;

	if (project_load(p, place, path, &bytes) &&
	    pk_text_decode(pk_buf_bytes(&bytes), &text, &err) != 0)
		project_problem(p, project_relative(p, path), "%s", err.text);
	if (strlen(pk_buf_str(&text)) != text.len)
		project_problem(p, project_relative(p, path),
				"the file contains a NUL: save it as UTF-8");
	unify_line_ends(&text);
	f.at = pk_buf_str(&text);
	for (size_t line = 1; *f.at != '\0';) {
		const char *begin = f.at;

		f.place = pk_asprintf("%s:%zu", project_relative(p, path), line);
		take_statement(&f);
		free(f.place);
		f.at += strcspn(f.at, "\n");
		for (f.at += *f.at == '\n'; begin < f.at; begin++)
			line += *begin == '\n';
	}
}

void variables_load(struct project *p)
{
	const struct pk_strs *named = &p->options->env_files;
	json_auto_t *values = json_object();
	pk_text_auto_t *usual = project_path(p->directory, ".env");

	if (named->count == 0 && project_has_file(p, usual))
		variables_read_file(p, "", usual, false, values);
	for (size_t i = 0; i < named->count; i++) {
		pk_text_auto_t *path = project_path(p->options->working_directory, named->items[i]);

		variables_read_file(p, "--env-file", path, false, values);
	}
	json_object_update_missing(p->variables, values);
}
