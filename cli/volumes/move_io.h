/*
 * cli/volumes/move_io.h - moves of persistent volumes. The scheduler does them, and a command only watches.
 */
#ifndef PK_CLI_MOVE_IO_H
#define PK_CLI_MOVE_IO_H

#include "cli/remote_io.h"

/* Moves the volumes of all apps and pods off the agent, one instance after the other, and stops at a failure. */
PK_CHECKED int volumes_move_off(struct remote *r, const json_t *agent);
/* Appends the owners of the agent's persistent volumes that tasks use or wait for, joined by commas. With
 * `instances` (drain_count_instances) it says which of them go on running elsewhere. */
void volumes_name_users(struct remote *r, const json_t *agent, const json_t *instances,
			struct pk_buf *out);

#endif
