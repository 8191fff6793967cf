#include "api/share.h"

#include <sys/param.h>

struct pk_bytes share_team(const char *path)
{
	const char *name = path + (*path == '/'), *slash = strchr(name, '/');

	return pk_bytes(name, slash != NULL ? (size_t)(slash - name) : 0);
}

bool share_same_team(const char *path, const char *other)
{
	return pk_bytes_eq(share_team(path), share_team(other));
}

bool share_allows(size_t places, size_t own, size_t others)
{
	size_t left = places - MIN(others, places);

	return own <= left - left / 4;
}

size_t share_count(json_t *tally, const char *path, size_t amount)
{
	struct pk_bytes team = share_team(path);
	const char *key = (const char *)team.data;
	size_t sum = (size_t)json_integer_value(json_object_getn(tally, key, team.len)) + amount;

	if (amount > 0)
		json_object_setn_new_nocheck(tally, key, team.len, json_integer((json_int_t)sum));
	return sum;
}

static size_t kept_at(json_t *tally, size_t level)
{
	size_t kept = 0;
	const char *team;
	json_t *sum;

	json_object_foreach (tally, team, sum)
		kept += MIN((size_t)json_integer_value(sum), level);
	return kept;
}

size_t share_level(json_t *tally, size_t places)
{
	size_t least = 1, most = places;

	while (least < most) {
		size_t level = most - (most - least) / 2;

		if (kept_at(tally, level) <= places)
			least = level;
		else
			most = level - 1;
	}
	return least;
}
