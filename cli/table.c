#include "cli/table.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/mem.h"
#include "base/utf8.h"

#define GAP 2

struct table table_new(const char *headings)
{
	struct table t = { .cells = pk_strs_split(headings, " ") };

	t.columns = t.cells.count;
	return t;
}

void table_text(struct table *t, const char *text)
{
	pk_buf_auto_t clean = PK_BUF_INIT;

	pk_utf8_add_line(&clean, pk_bytes_str(*text != '\0' ? text : "-"));
	pk_strs_add(&t->cells, pk_buf_bytes(&clean));
}

void table_cell(struct table *t, const char *fmt, ...)
{
	struct pk_buf text = PK_BUF_INIT;
	va_list ap;

	va_start(ap, fmt);
	pk_buf_vprintf(&text, fmt, ap);
	va_end(ap);
	table_take(t, &text);
}

void table_members(struct table *t, const json_t *doc, const char *paths)
{
	pk_strs_auto_t each = pk_strs_split(paths, " ");

	for (size_t i = 0; i < each.count; i++)
		table_text(t, value_str(doc, each.items[i]));
}

static bool continues_character(char byte)
{
	return ((unsigned char)byte & 0xc0) == 0x80;
}

void table_shortened(struct table *t, const char *text, size_t most)
{
	size_t len = strlen(text), head = (most - 3) / 2, tail = len - head;

	if (len <= most) {
		table_text(t, text);
		return;
	}
	while (head > 0 && continues_character(text[head]))
		head--;
	while (continues_character(text[tail]))
		tail++;
	table_cell(t, "%.*s...%s", (int)head, text, text + tail);
}

void table_take(struct table *t, struct pk_buf *text)
{
	table_text(t, pk_buf_str(text));
	pk_buf_release(text);
}

static size_t width_of(const char *text)
{
	size_t width = 0;

	for (; *text != '\0'; text++)
		width += ((uint8_t)*text & 0xc0) != 0x80;
	return width;
}

void table_render(struct table *t, struct pk_buf *out)
{
	PK_ASSERT(t->columns > 0 && t->cells.count % t->columns == 0);
	size_t *widths = pk_alloc(t->columns * sizeof(*widths));

	for (size_t i = 0; i < t->cells.count; i++) {
		size_t width = width_of(t->cells.items[i]);

		if (width > widths[i % t->columns])
			widths[i % t->columns] = width;
	}
	for (size_t i = 0; i < t->cells.count; i++) {
		const char *cell = t->cells.items[i];
		size_t column = i % t->columns;

		if (column == t->columns - 1)
			pk_buf_printf(out, "%s\n", cell);
		else
			pk_buf_printf(out, "%s%*s", cell,
				      (int)(widths[column] - width_of(cell) + GAP), "");
	}
	free(widths);
	pk_strs_release(&t->cells);
}

void table_print(struct table *t, const char *if_empty)
{
	bool empty = t->cells.count == t->columns;
	pk_buf_auto_t out = PK_BUF_INIT;

	table_render(t, &out);
	if (empty)
		puts(if_empty);
	else
		fputs(pk_buf_str(&out), stdout);
}

struct amount amount_size(double mebibytes)
{
	static const char *const units[] = { "MiB", "GiB", "TiB", "PiB" };
	struct amount a;
	size_t unit = 0;

	if (mebibytes > 0 && mebibytes < 1) {
		snprintf(a.text, sizeof(a.text), "%.0fKiB", mebibytes * 1024);
		return a;
	}
	for (; mebibytes >= 1024 && unit + 1 < PK_COUNT(units); unit++)
		mebibytes /= 1024;
	snprintf(a.text, sizeof(a.text), "%.*g%s", mebibytes < 999 ? 3 : 4, mebibytes, units[unit]);
	return a;
}

struct amount amount_age(double seconds)
{
	static const struct {
		char unit;
		double seconds;
	} steps[] = { { 's', 1 }, { 'm', 60 }, { 'h', 3600 }, { 'd', 86400 } };
	struct amount a;
	size_t i = 0;

	while (i + 1 < PK_COUNT(steps) && seconds >= 2 * steps[i + 1].seconds)
		i++;
	snprintf(a.text, sizeof(a.text), "%.0f%c", seconds > 0 ? seconds / steps[i].seconds : 0,
		 steps[i].unit);
	return a;
}

struct amount amount_of(const char *resource, double value)
{
	struct amount a;

	if (strcmp(resource, "mem") == 0 || strcmp(resource, "disk") == 0)
		return amount_size(value);
	snprintf(a.text, sizeof(a.text), "%.10g", value < 0.0005 ? 0 : value);
	return a;
}
