/*
 * cli/machines/rollout.h - the decisions of `paddock cluster update`, from an array of the nodes' statuses.
 */
#ifndef PK_CLI_ROLLOUT_H
#define PK_CLI_ROLLOUT_H

#include "cli/doc.h"

/* Returns whether the node is an appliance that lacks `version`. */
bool rollout_is_due(const json_t *status, const char *version);
enum rollout_content { CONTENT_SAME, CONTENT_DIFFERS, CONTENT_UNKNOWN };
/* Compares what a node runs with the manifest of a bundle. The result is unknown only if both are of release 0.1.0,
 * whose nodes report no digests. */
enum rollout_content rollout_compare(const json_t *status, const json_t *manifest);
/* Returns the index of the next node that is due: workers, followers, then the leader. -1: none. */
int rollout_next(const json_t *statuses, const char *version);
/* Returns whether each node's preview of a drain lists the apps, now and with the bundle of `manifest`. That of 0.2.0
 * does not, and 0.1.0 drains instead. This also holds for a worker that passes the request on to such a node. */
bool rollout_has_previews(const json_t *statuses, const json_t *manifest);
/* Do the other healthy members among `statuses` make a majority while `node` is down? */
bool rollout_keeps_quorum(const json_t *statuses, const json_t *node);

#endif
