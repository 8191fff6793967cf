#include "base/duration.h"

#include <stdlib.h>
#include <strings.h>

#define SECOND_NS  INT64_C(1000000000)
#define RESULT_MAX 0x1p62L
#define ROUNDING   1e-7L /* 1.1 * 1000 is a little above 1100 */
#define DIGITS     "0123456789."

static const struct {
	const char *names[2];
	int64_t ns;
} units[] = {
	{ { "ns" }, 1 },
	{ { "us", "\xc2\xb5s" }, 1000 },
	{ { "ms" }, PK_NS_PER_MS },
	{ { "s", "secs" }, SECOND_NS },
	{ { "m", "mins" }, 60 * SECOND_NS },
	{ { "h", "hrs" }, 3600 * SECOND_NS },
	{ { "d", "days" }, 86400 * SECOND_NS },
	{ { "w", "weeks" }, 604800 * SECOND_NS },
};

static bool is_named(struct pk_bytes text, const char *name)
{
	return name != NULL && text.len > 0 && strlen(name) == text.len &&
	       strncasecmp(name, (const char *)text.data, text.len) == 0;
}

int64_t pk_duration_unit_ns(struct pk_bytes name)
{
	for (size_t i = 0; i < PK_COUNT(units); i++)
		if (is_named(name, units[i].names[0]) || is_named(name, units[i].names[1]))
			return units[i].ns;
	return 0;
}

static bool parse(const char *text, int64_t result_unit_ns, int64_t *out)
{
	long double sum = 0;

	text += *text == '+';
	do {
		char *end;
		long double amount = strtold(text, &end);

		if (end == text || end != text + strspn(text, DIGITS))
			return false;
		end += strspn(end, " ");
		size_t len = strcspn(end, DIGITS " ");
		int64_t unit_ns = pk_duration_unit_ns(pk_bytes(end, len));

		sum += amount * ((long double)unit_ns / (long double)result_unit_ns);
		if (unit_ns == 0 || sum > RESULT_MAX)
			return false;
		text = end + len + strspn(end + len, " ");
	} while (*text != '\0');
	*out = (int64_t)sum;
	*out += sum - (long double)*out > ROUNDING;
	return true;
}

bool pk_duration_parse_ms(const char *text, int64_t *ms)
{
	return parse(text, PK_NS_PER_MS, ms);
}

bool pk_duration_parse_ns(const char *text, int64_t *ns)
{
	return parse(text, 1, ns);
}
