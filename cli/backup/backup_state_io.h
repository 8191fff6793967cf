/*
 * cli/backup/backup_state_io.h - the state that paddock backup saves, as the cluster's APIs show it:
 *
 *     {"time", "cluster", "documents": the gateway's tables, "quotas", "weights", "priorities",
 *      "groups": the root group with its apps, "pods", "metronome": jobs, "chronos": jobs}
 *
 * It has definitions, and nothing that names a machine, a framework or a task. So it fits any cluster.
 */
#ifndef PK_CLI_BACKUP_STATE_IO_H
#define PK_CLI_BACKUP_STATE_IO_H

#include "cli/gateway_io.h"

#define BACKUP_WAIT_MS 120000 /* for one answer */

/* Reads the state through the gateway. *state is owned, also after a failure. */
PK_CHECKED int backup_state_read(struct remote *r, json_t **state);
/* Returns how many services, jobs, secrets and quotas the state has. */
size_t backup_state_count(const json_t *state);
/* Appends "3 apps, 1 pod, 2 jobs, 4 secrets, 1 quota". */
void backup_state_describe(const json_t *state, struct pk_buf *out);

#endif
