#include "api/units.h"

#include <inttypes.h>
#include <stdlib.h>
#include <strings.h>

#include "base/duration.h"

#define VALUE_MAX 0x1p62
#define ROUNDING  1e-7 /* 1.1 * 1000 is a little above 1100 */

struct unit {
	const char *name;
	double factor;
};

/* Largest first. */
static const struct unit durations[] = {
	{ "weeks", 604800000 }, { "days", 86400000 }, { "hrs", 3600000 }, { "mins", 60000 },
	{ "secs", 1000 },       { "ms", 1 },          { NULL, 0 },
};
static const struct unit sizes[] = {
	{ "TB", 0x1p40 }, { "GB", 0x1p30 }, { "MB", 0x1p20 },
	{ "KB", 0x1p10 }, { "B", 1 },       { NULL, 0 },
};

static bool parse(const struct unit *u, const char *text, int64_t *out)
{
	char *end;
	double value = strtod(text, &end);

	if (end == text || end != text + strspn(text, "0123456789."))
		return false;
	end += strspn(end, " ");
	while (u->name != NULL && strcasecmp(u->name, end) != 0)
		u++;
	value *= u->factor;
	if (u->name == NULL || value > VALUE_MAX)
		return false;
	*out = (int64_t)value;
	*out += value - (double)*out > ROUNDING;
	return true;
}

static void format(const struct unit *u, int64_t value, struct pk_buf *out)
{
	while (u->factor > 1 && (value == 0 || value % (int64_t)u->factor != 0))
		u++;
	pk_buf_printf(out, "%" PRId64 "%s", value / (int64_t)u->factor, u->name);
}

bool units_parse_ms(const char *text, int64_t *ms)
{
	return pk_duration_parse_ms(text, ms);
}

bool units_parse_bytes(const char *text, int64_t *bytes)
{
	return parse(sizes, text, bytes);
}

void units_format_ms(int64_t ms, struct pk_buf *out)
{
	if (ms == 0)
		pk_buf_add_str(out, "0ns");
	else
		format(durations, ms, out);
}

void units_format_bytes(int64_t bytes, struct pk_buf *out)
{
	format(sizes, bytes, out);
}
