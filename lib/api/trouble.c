#include "api/trouble.h"

#include <inttypes.h>
#include <stdio.h>

void trouble_write(struct pk_json *j, const struct trouble *t)
{
	pk_json_str(j, "kind", t->kind);
	pk_json_str(j, "id", t->id);
	pk_json_str(j, "name", t->name != NULL ? t->name : t->id);
	pk_json_str(j, "path", t->path != NULL ? t->path : "/");
	pk_json_str(j, "state", t->is_bad ? "bad" : "warn");
	pk_json_str(j, "word", t->word);
	pk_json_str(j, "text", t->text);
	if (t->since_ms > 0)
		pk_json_int(j, "since", t->since_ms);
}

struct stamp trouble_span(int64_t ms)
{
	static const struct {
		int64_t seconds;
		const char *name;
	} units[] = { { 86400, "days" }, { 3600, "h" }, { 60, "min" }, { 1, "s" } };
	int64_t seconds = ms >= 1000 ? ms / 1000 : 1;
	struct stamp span;
	size_t unit = 0;

	while (unit + 1 < PK_COUNT(units) && seconds < 2 * units[unit].seconds)
		unit++;
	snprintf(span.text, sizeof(span.text), "%" PRId64 " %s", seconds / units[unit].seconds,
		 units[unit].name);
	return span;
}

void trouble_quote(const char *lead, const char *message, struct pk_buf *out)
{
	size_t len = message != NULL ? strcspn(message, "\r\n") : 0;

	if (len > TROUBLE_QUOTE_BYTES)
		len = TROUBLE_QUOTE_BYTES;
	while (len > 0 && (message[len - 1] == '.' || message[len - 1] == ' '))
		len--;
	if (len > 0)
		pk_buf_printf(out, " %s%.*s.", lead, (int)len, message);
}
