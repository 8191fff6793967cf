#include "trust/zones.h"

#include <ctype.h>

#define NUMBER_DIGITS_MAX 5

/*
 * The first row that matches decides. In a pattern, * is the rest of one name, # is nothing or a suffix such
 * as "-2" for a further cluster in the same store, and + at the end is nothing or any path below.
 */
static const struct zone zones[] = {
	{ "/mesos#", TRUST_KIND_MASTER, 0, true },
	{ "/mesos#/json.info_*", TRUST_KIND_MASTER, 0, true },
	{ "/mesos#+", TRUST_KIND_MASTER, 0, false },
	{ "/marathon#/*/candidates+", TRUST_KIND_SCHEDULER, 0, true },
	{ "/marathon#+", TRUST_KIND_SCHEDULER, 0, false },
	{ "/paddock/trust+", 0, TRUST_KIND_GATEWAY, false },
	{ "/paddock+", TRUST_KIND_GATEWAY, 0, false },
	{ "/paddock-map+", TRUST_KIND_SCOPE, 0, false },
	{ "/paddock-net+", TRUST_KIND_NET, 0, false },
	/* A quota or an ACL on these would lock the daemons out. */
	{ "/zookeeper+", 0, 0, true },
	{ "/", 0, 0, true },
	{ "", 0, 0, true }, /* reads take it for the root */
};

static size_t number_bytes(struct pk_bytes path, size_t at)
{
	size_t end = at + 1;

	if (end >= path.len || path.data[at] != '-' || path.data[end] == '0')
		return 0;
	while (end < path.len && end - at <= NUMBER_DIGITS_MAX && isdigit(path.data[end]))
		end++;
	return end > at + 1 ? end - at : 0;
}

static bool matches(const char *pattern, struct pk_bytes path)
{
	size_t at = 0;

	for (; *pattern != '\0'; pattern++) {
		if (*pattern == '+')
			return at == path.len || path.data[at] == '/';
		if (*pattern == '#') {
			at += number_bytes(path, at);
		} else if (*pattern == '*') {
			while (at < path.len && path.data[at] != '/')
				at++;
		} else if (at == path.len || path.data[at++] != (uint8_t)*pattern) {
			return false;
		}
	}
	return at == path.len;
}

const struct zone *zone_of(struct pk_bytes path)
{
	for (size_t i = 0; i < PK_COUNT(zones); i++) {
		if (matches(zones[i].pattern, path))
			return &zones[i];
	}
	return NULL;
}

bool zone_may_read(struct pk_bytes path, enum trust_kind kind)
{
	const struct zone *z = zone_of(path);

	return z == NULL || z->is_public || (kind & (z->readers | z->writers | ZONE_SUPER)) != 0;
}

bool zone_may_write(struct pk_bytes path, enum trust_kind kind)
{
	const struct zone *z = zone_of(path);

	return z == NULL || (kind & (z->writers | ZONE_SUPER)) != 0;
}

int zone_check_root(const char *path, enum trust_kind kind, struct pk_err *err)
{
	const struct zone *z = zone_of(pk_bytes_str(path));
	const char *usual = kind == TRUST_KIND_MASTER ? "/mesos" : "/marathon";

	if (z != NULL && z->writers == (unsigned)kind && strchr(path + 1, '/') == NULL)
		return 0;
	return pk_err_set(err, PK_EINVAL,
			  "with --security_dir the path must be %s, or %s-2 and so on: the store "
			  "does not protect %.100s for a %s",
			  usual, usual, path, trust_kind_name(kind));
}
