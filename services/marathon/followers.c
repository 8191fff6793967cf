#include "marathon/followers.h"

#include "base/mem.h"

#define ID_MARK "._"

char *follower_name(const struct caller *caller, const char *given)
{
	if (given == NULL)
		return NULL;
	if (*given == '\0' || !caller_is_daemon(caller, "lb, net") || caller->node_id == NULL)
		return pk_strdup(given);
	return pk_asprintf("%.66s" ID_MARK "%s", given, caller->node_id); /* at most 100 bytes */
}

bool followers_share_machine(const char *name, const char *other)
{
	const char *id = strrchr(name, '.'), *other_id = strrchr(other, '.');

	return id != NULL && other_id != NULL && strncmp(id, ID_MARK, strlen(ID_MARK)) == 0 &&
	       strcmp(id, other_id) == 0;
}
