#include "cli/machines/rollout.h"

#include <string.h>

#include "base/upgrade.h"

static int rank(const json_t *status)
{
	return (value_at(status, "store") != NULL) + value_is(status, "store", "leader");
}

bool rollout_is_due(const json_t *status, const char *version)
{
	return !value_flag(status, "packaged") && !value_is(status, "slot.version", version);
}

static bool has_content(const json_t *status, const json_t *manifest)
{
	DOC_MEMBERS (value_at(status, "slot.parts"), name, digest) {
		const json_t *part = json_object_get(value_at(manifest, "parts"), name);

		if (!json_equal(digest, json_object_get(part, "sha256")))
			return false;
	}
	return true;
}

int rollout_check(const json_t *status, const json_t *manifest, struct pk_err *err)
{
	const char *version = value_str(manifest, "version");

	/* The bundles of 0.1.0 do not name the version of their programs. */
	if (pk_upgrade_check_step(value_str(status, "version"),
				  value_text_or(manifest, "paddock", "0.1.0"), err) != 0)
		return err->code;
	/* A cluster of vm and metal nodes is updated with one bundle for each variant. */
	if (!value_is(status, "slot.version", version) ||
	    strcmp(value_str(status, "slot.variant"), value_str(manifest, "variant")) != 0 ||
	    has_content(status, manifest))
		return 0;
	return pk_err_set(
		err, PK_ESTATE,
		"it runs a version %s with other content than this bundle: build and sign "
		"the bundle with a new IMAGE_VERSION",
		version);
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

bool rollout_keeps_quorum(const json_t *statuses, const json_t *node)
{
	size_t others = 0;

	if (value_at(node, "store") == NULL)
		return true;
	DOC_MEMBERS (value_at(node, "members"), number, member) {
		const char *address = json_string_value(member);

		others += address != NULL && !value_is(node, "address", address) &&
			  value_flag(doc_find(statuses, "address", address), "healthy");
	}
	return others > value_count(node, "members") / 2;
}
