/*
 * cli/volumes/loss_io.h - what commands say about persistent volumes before they act. All of it goes to standard
 * error.
 */
#ifndef PK_CLI_LOSS_IO_H
#define PK_CLI_LOSS_IO_H

#include "cli/remote_io.h"

/* Says that a volume of cli/volumes/volumes.h will be destroyed, and whether it can be undeleted. Returns true if
 * its agent usually keeps such data, but cannot do so now. */
bool loss_note_volume(struct remote *r, const json_t *volume);
/* Does the same for a volume whose data will be replaced. It needs only `id`, `name` and `agent_id`. */
bool loss_note_replace(struct remote *r, const json_t *volume);
/* Does the same for each volume of an app or a pod. */
bool loss_note_service(struct remote *r, const char *id);
/* After one of those three has returned true, this lets a person at a terminal confirm by typing `name`. */
PK_CHECKED int loss_confirm(struct remote *r, const char *name);
/* Lists the volumes that the cluster has on a machine, which may be dead. Returns how many there are. */
size_t loss_note_machine(const struct remote *r, const char *name, const char *address);
/* Lists an array of volume ids as lost with the machine. */
void loss_note_ids(const char *machine, const json_t *ids);

#endif
