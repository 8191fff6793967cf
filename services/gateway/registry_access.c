#include "gateway/registry_access.h"

#include "api/share.h"
#include "base/mem.h"

/* A name may contain these words too. The first one gives the shortest name, which needs the widest right. */
static size_t name_bytes(const char *path)
{
	static const char *const ends[] = { "/blobs/", "/manifests/", "/referrers/", "/tags/" };

	for (const char *at = path; *at != '\0'; at++)
		for (size_t i = 0; i < PK_COUNT(ends); i++)
			if (strncmp(at, ends[i], strlen(ends[i])) == 0)
				return (size_t)(at - path);
	return 0;
}

bool registry_allows(const struct caller *caller, const char *registry, const char *path,
		     bool changes)
{
	unsigned right = changes ? RIGHT_OPERATE : RIGHT_SERVICE_READ;

	if (caller_may(caller, right, registry))
		return true;
	if (share_team(registry).len > 0 || strstr(path, "/.") != NULL ||
	    strpbrk(path, "%\\") != NULL)
		return false;
	char *name = pk_strndup(path, name_bytes(path));
	bool allowed = caller_may(caller, right, name);

	free(name);
	return allowed;
}
