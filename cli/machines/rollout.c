#include "cli/machines/rollout.h"

#include <string.h>

#define FIRST_WITH_PREVIEWS "0.3.0"

static int rank(const json_t *status)
{
	return (value_at(status, "store") != NULL) + value_is(status, "store", "leader");
}

bool rollout_is_due(const json_t *status, const char *version)
{
	return !value_flag(status, "packaged") && !value_is(status, "slot.version", version);
}

enum rollout_content rollout_compare(const json_t *status, const json_t *manifest)
{
	json_t *running = value_at(status, "slot.parts"), *digest;
	const char *name;

	if (running == NULL)
		return value_at(manifest, "paddock") != NULL ? CONTENT_DIFFERS : CONTENT_UNKNOWN;
	json_object_foreach (running, name, digest) {
		const json_t *part = json_object_get(value_at(manifest, "parts"), name);

		if (!json_equal(digest, json_object_get(part, "sha256")))
			return CONTENT_DIFFERS;
	}
	return CONTENT_SAME;
}

int rollout_next(const json_t *statuses, const char *version)
{
	const json_t *best = NULL;
	int index = -1;

	DOC_EACH (status, statuses) {
		if (!rollout_is_due(status.at, version) ||
		    (best != NULL && rank(best) <= rank(status.at)))
			continue;
		best = status.at;
		index = (int)status.index;
	}
	return index;
}

bool rollout_has_previews(const json_t *statuses, const json_t *manifest)
{
	DOC_EACH (node, statuses)
		if (strverscmp(value_str(node.at, "version"), FIRST_WITH_PREVIEWS) < 0)
			return false;
	return strverscmp(value_str(manifest, "paddock"), FIRST_WITH_PREVIEWS) >= 0;
}

bool rollout_keeps_quorum(const json_t *statuses, const json_t *node)
{
	const char *number;
	json_t *member;
	size_t others = 0;

	if (value_at(node, "store") == NULL)
		return true;
	json_object_foreach (value_at(node, "members"), number, member) {
		const char *address = json_string_value(member);

		others += address != NULL && !value_is(node, "address", address) &&
			  value_flag(doc_find(statuses, "address", address), "healthy");
	}
	return others > value_count(node, "members") / 2;
}
