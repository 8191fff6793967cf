/*
 * discovery/lb/versions.h - the earlier definitions of apps, which /v2/apps does not show. A core.
 *
 * A version never changes, so each is fetched once and kept while it is needed. They are added to the
 * entries of /v2/apps as two members:
 *
 *     taskVersions   version -> definition, for running tasks of another version than the app's
 *     history        the stored definitions, the newest first; only for apps that contest a claim
 */
#ifndef PK_DISCOVERY_VERSIONS_H
#define PK_DISCOVERY_VERSIONS_H

#include "api/value.h"
#include "discovery/lb/lb_config.h"

/*
 * Adds the two members to `apps` from `known`, which maps keys to the scheduler's answers (JSON null
 * where it has none). Returns owned: key -> request target, for the answers that are missing. Call it
 * again when they are in `known`. Without `balancer`, no history is needed. The apps of
 * app_mirror.h have their taskVersions already.
 */
json_t *versions_attach(json_t *apps, json_t *known, const struct lb_config *balancer,
			bool has_task_versions);

/* Returns the definition that the task runs; the app's own if the scheduler no longer has it. */
const json_t *versions_definition(const json_t *app, const json_t *task);

#endif
