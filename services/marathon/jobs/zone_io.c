#include "jobs/zone_io.h"

#include <stdlib.h>
#include <time.h>

#include "base/file.h"
#include "base/mem.h"

#define ZONES          "/usr/share/zoneinfo/"
#define ZONE_BYTES_MAX (1u << 20)

/* Once TZ exists, glibc only replaces a pointer and frees no string, which readers survive. */
void zone_setup(void)
{
	int rc = setenv("TZ", "UTC", true);

	PK_ASSERT(rc == 0);
}

static const char *after_prefix(const char *name, const char *prefix)
{
	return strncmp(name, prefix, strlen(prefix)) == 0 ? name + strlen(prefix) : name;
}

static bool fixed_offset(const char *name, int64_t *offset_ms)
{
	const char *rest = name;

	for (const char *const *prefix = (const char *const[]){ "UTC", "UT", "GMT", NULL };
	     *prefix != NULL && rest == name; prefix++)
		rest = after_prefix(name, *prefix);
	*offset_ms = 0;
	return *rest == 0 || offset_parse(offset_ms, rest + strspn(rest, " "));
}

/* Returns whether the zone has a file. tzset silently treats a zone that it cannot read as UTC. */
static bool exists(const char *name)
{
	struct pk_buf file = PK_BUF_INIT;
	char *path = pk_asprintf(ZONES "%s", name);
	bool found = name[0] != '/' && strchr(name, '.') == NULL &&
		     strstr(name, "right/") == NULL &&
		     pk_file_read(path, ZONE_BYTES_MAX, &file, NULL) == 0 &&
		     pk_bytes_starts(pk_buf_bytes(&file), pk_bytes_str("TZif"));

	pk_buf_release(&file);
	free(path);
	return found;
}

/* Java's short names, which Chronos takes. Several mislead: BST is Bangladesh's time. */
static const char *const short_names[][2] = {
	{ "ACT", "Australia/Darwin" },
	{ "AET", "Australia/Sydney" },
	{ "AGT", "America/Argentina/Buenos_Aires" },
	{ "ART", "Africa/Cairo" },
	{ "AST", "America/Anchorage" },
	{ "BET", "America/Sao_Paulo" },
	{ "BST", "Asia/Dhaka" },
	{ "CAT", "Africa/Harare" },
	{ "CNT", "America/St_Johns" },
	{ "CST", "America/Chicago" },
	{ "CTT", "Asia/Shanghai" },
	{ "EAT", "Africa/Addis_Ababa" },
	{ "ECT", "Europe/Paris" },
	{ "EST", "-05:00" },
	{ "HST", "-10:00" },
	{ "IET", "America/Indiana/Indianapolis" },
	{ "IST", "Asia/Kolkata" },
	{ "JST", "Asia/Tokyo" },
	{ "MIT", "Pacific/Apia" },
	{ "MST", "-07:00" },
	{ "NET", "Asia/Yerevan" },
	{ "NST", "Pacific/Auckland" },
	{ "PLT", "Asia/Karachi" },
	{ "PNT", "America/Phoenix" },
	{ "PRT", "America/Puerto_Rico" },
	{ "PST", "America/Los_Angeles" },
	{ "SST", "Pacific/Guadalcanal" },
	{ "VST", "Asia/Ho_Chi_Minh" },
};

/* The files under right/ are for a clock that counts leap seconds, which the system's does not. */
static const char *usual_name(const char *name)
{
	for (size_t k = 0; k < PK_COUNT(short_names); k++)
		if (strcmp(short_names[k][0], name) == 0)
			return short_names[k][1];
	const char *zone = after_prefix(after_prefix(name, "right/"), "posix/");

	return *zone != 0 ? zone : name;
}

bool zone_offset(const char *name, int64_t at_ms, int64_t *offset_ms)
{
	const char *current = getenv("TZ");
	time_t seconds = at_ms / 1000;
	struct tm t = { 0 };

	name = usual_name(name);
	if (fixed_offset(name, offset_ms))
		return true;
	/* "GMT+2" means east in Java and west in POSIX; only names with a file are taken. */
	if (current == NULL || strcmp(current, name) != 0) {
		if (!exists(name) || setenv("TZ", name, true) != 0)
			return false;
		tzset();
	}
	localtime_r(&seconds, &t);
	*offset_ms = t.tm_gmtoff * 1000;
	return true;
}
