#include "cli/moment_io.h"

#include <sys/param.h>

#include "api/stamp.h"
#include "base/mem.h"
#include "net/loop.h"

#define DAY_MS     86400000
#define DIGITS_MAX 6
#define PARTS_MAX  5

/* Reads "90m" or "1h30m". Returns -1 for anything else. */
static int64_t parse_age_ms(const char *text)
{
	static const char units[] = "smhdw";
	static const int64_t unit_ms[] = { 1000, 60000, 3600000, DAY_MS, 7LL * DAY_MS };
	int64_t ms = 0;

	for (int parts = 0; parts < PARTS_MAX; parts++) {
		size_t digits = strspn(text, "0123456789");
		const char *unit = text[digits] != '\0' ? strchr(units, text[digits]) : NULL;

		if (digits == 0 || digits > DIGITS_MAX || unit == NULL)
			return -1;
		ms += strtoll(text, NULL, 10) * unit_ms[unit - units];
		text += digits + 1;
		if (*text == '\0')
			return ms;
	}
	return -1;
}

int moment_parse(const char *option, const char *text, int64_t *ms, struct pk_err *err)
{
	int64_t age_ms = parse_age_ms(text);
	char *whole = pk_asprintf("%s%s", text,
				  strlen(text) == strlen("2026-01-31") ? "T00:00:00Z" : "");

	*ms = age_ms >= 0 ? MAX(1, net_wall_ms() - age_ms) : stamp_parse(whole);
	free(whole);
	if (*ms > 0)
		return 0;
	return pk_err_set(err, PK_EINVAL,
			  "--%s %s: write 90m, 7d, 2026-01-31 or 2026-01-31T08:00:00Z", option,
			  text);
}
