/*
 * cli/volumes/loss_io.h - what commands say about persistent volumes before they act. All of it goes to standard
 * error.
 */
#ifndef PK_CLI_LOSS_IO_H
#define PK_CLI_LOSS_IO_H

#include "cli/remote_io.h"

/* Says that a volume of cli/volumes/volumes.h will be destroyed, and whether its agent keeps the data. */
void loss_note_volume(struct remote *r, const json_t *volume);
/* Does the same for each volume of an app or a pod. */
void loss_note_service(struct remote *r, const char *id);
/* Lists the volumes that the cluster has on a machine, which may be dead. Returns how many there are. */
size_t loss_note_machine(const struct remote *r, const char *name, const char *address);
/* Lists an array of volume ids as lost with the machine. */
void loss_note_ids(const char *machine, const json_t *ids);

#endif
