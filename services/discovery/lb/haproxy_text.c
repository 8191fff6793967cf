/* The text of a configuration: lines, the parts that they belong to, and users' templates. */
#include <ctype.h>
#include <stdarg.h>

#include "base/mem.h"
#include "discovery/lb/haproxy_impl.h"

void writer_begin(const struct writer *w, const char *part)
{
	json_array_append_new(w->out->parts, json_pack("[I,s?]", (json_int_t)w->text->len, part));
}

const char *haproxy_config_part(const struct haproxy_config *c, size_t line)
{
	const char *part = NULL;
	size_t offset = 0, i;
	json_t *entry;

	for (; line > 1 && offset < c->text.len; offset++)
		line -= c->text.data[offset] == '\n';
	json_array_foreach (c->parts, i, entry)
		if ((size_t)json_integer_value(json_array_get(entry, 0)) <= offset)
			part = json_string_value(json_array_get(entry, 1));
	return part;
}

static size_t line_of_word(const struct haproxy_config *c, struct pk_bytes word)
{
	const uint8_t *text = c->text.data;
	size_t line = 1;

	for (size_t at = 1; at + word.len < c->text.len; line += text[at++] == '\n')
		if (memcmp(text + at, word.data, word.len) == 0 &&
		    strchr(" (", text[at - 1]) != NULL &&
		    strchr(" )\n", text[at + word.len]) != NULL)
			return line;
	return 0;
}

/* Before version 2.6, an alert about a taken port names only its frontend. */
static size_t line_of_frontend(const struct haproxy_config *c, const char *name)
{
	char *heading = pk_asprintf("frontend %.*s\n", (int)strcspn(name, ":"), name);
	const uint8_t *at = memmem(c->text.data, c->text.len, heading, strlen(heading));
	size_t line = at != NULL;

	for (const uint8_t *before = c->text.data; at != NULL && before < at; before++)
		line += *before == '\n';
	free(heading);
	return line;
}

size_t haproxy_config_find(const struct haproxy_config *c, const char *alert)
{
	static const char starting[] = "Starting frontend ";
	const char *first, *last;
	size_t found = 0;

	if (strncmp(alert, starting, strlen(starting)) == 0)
		return line_of_frontend(c, alert + strlen(starting));
	for (; (first = strchr(alert, '\'')) != NULL && (last = strchr(++first, '\'')) != NULL;
	     alert = last + 1) {
		size_t line = line_of_word(c, pk_bytes(first, (size_t)(last - first)));

		if (haproxy_config_part(c, line) != NULL)
			found = line;
	}
	return found;
}

void writer_line(const struct writer *w, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	pk_buf_add_str(w->text, "  ");
	pk_buf_vprintf(w->text, fmt, ap);
	pk_buf_add_u8(w->text, '\n');
	va_end(ap);
}

void writer_section(const struct writer *w, const char *kind, const char *name)
{
	pk_buf_printf(w->text, "\n%s%s%s\n", kind, name[0] != '\0' ? " " : "", name);
}

void writer_problem(const struct writer *w, const char *fmt, ...)
{
	struct pk_buf sentence = PK_BUF_INIT;
	va_list ap;

	va_start(ap, fmt);
	pk_buf_vprintf(&sentence, fmt, ap);
	va_end(ap);
	for (size_t i = 0; i < sentence.len; i++) /* the keys of labels reach terminals and logs */
		if (!isprint(sentence.data[i]) || sentence.data[i] == '"')
			sentence.data[i] = sentence.data[i] == '"' ? '\'' : '?';
	json_object_set_new_nocheck(w->out->problems, pk_buf_str(&sentence), json_true());
	pk_buf_release(&sentence);
}

bool writer_trusted_proxies(const struct writer *w)
{
	struct pk_strs networks = pk_strs_split(w->in->cfg->trusted_proxies, ", ");

	for (size_t i = 0; i < networks.count; i++)
		writer_line(w, "acl trusted_proxy src %s", networks.items[i]);
	pk_strs_release(&networks);
	return w->in->cfg->trusted_proxies != NULL;
}

bool writer_refuses(const struct writer *w, const char *part)
{
	const char *reason = json_string_value(json_object_get(w->in->refused, part));

	if (reason != NULL)
		writer_problem(w, "%s is left out, HAProxy refused it: %s", part, reason);
	return reason != NULL;
}

const char *template_find(const struct writer *w, const struct proxy *p, const char *name)
{
	const char *label = p != NULL && w->in->cfg->raw_labels ? service_label(p->service, name)
								: NULL;

	return label != NULL ? label : value_text(w->in->templates, name);
}

/* Replaces each {name}, and turns doubled braces into single braces. Other braces stay, because
 * HAProxy's syntax uses them too. */
void template_expand(const char *template, const json_t *values, struct pk_buf *out)
{
	for (const char *at = template; *at != '\0'; at++) {
		size_t len = *at == '{' ? strcspn(at + 1, "{}") : 0;
		const json_t *value = len > 0 && at[len + 1] == '}'
					      ? json_object_getn(values, at + 1, len)
					      : NULL;

		if (value != NULL) {
			pk_buf_add_str(out, json_string_value(value));
			at += len + 1;
		} else if (*at != '\r') {
			pk_buf_add_u8(out, (uint8_t)*at);
			at += (*at == '{' || *at == '}') && at[1] == *at;
		}
	}
}

bool writer_template(const struct writer *w, const struct proxy *p, const char *name)
{
	const char *template = template_find(w, p, name);

	if (template == NULL)
		return false;
	template_expand(template, p != NULL ? p->values : NULL, w->text);
	pk_buf_add_u8(w->text, '\n');
	return true;
}

/* Returns the name in a line that opens a section of that kind, or no bytes. */
static struct pk_bytes section_name(const char *line, const char *kind)
{
	const char *at = line + strspn(line, " \t");

	if (strncmp(at, kind, strlen(kind)) != 0 || strspn(at + strlen(kind), " \t") == 0)
		return PK_BYTES_NONE;
	at += strlen(kind) + strspn(at + strlen(kind), " \t");
	return pk_bytes(at, strcspn(at, " \t\n#"));
}

static const char *next_line(const char *line)
{
	const char *end = strchrnul(line, '\n');

	return end + (*end != '\0');
}

/* The renaming works on the finished text, because templates and labels of marathon-lb write
 * "frontend {backend}". */
void writer_rename_frontends(const struct writer *w)
{
	struct pk_buf renamed = PK_BUF_INIT;
	json_auto_t *backends = json_object();
	const char *text = pk_buf_str(w->text);
	size_t part = 0;

	for (const char *line = text; *line != '\0'; line = next_line(line)) {
		struct pk_bytes name = section_name(line, "backend");

		if (name.len > 0)
			json_object_setn_new_nocheck(backends, (const char *)name.data, name.len,
						     json_true());
	}
	for (const char *line = text; *line != '\0'; line = next_line(line)) {
		struct pk_bytes name = section_name(line, "frontend");
		const char *rest = line;

		for (json_t *start;
		     (start = json_array_get(json_array_get(w->out->parts, part), 0)) != NULL &&
		     json_integer_value(start) <= line - text;
		     part++)
			json_integer_set(start, (json_int_t)renamed.len);
		if (name.len > 0 &&
		    json_object_getn(backends, (const char *)name.data, name.len) != NULL) {
			rest = (const char *)name.data + name.len;
			pk_buf_printf(&renamed, "%.*s_in", (int)(rest - line), line);
		}
		pk_buf_add(&renamed, rest, (size_t)(next_line(line) - rest));
	}
	for (; part < json_array_size(w->out->parts); part++)
		json_integer_set(json_array_get(json_array_get(w->out->parts, part), 0),
				 (json_int_t)renamed.len);
	pk_buf_release(w->text);
	*w->text = renamed;
}
