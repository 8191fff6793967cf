/*
 * cli/backup/repository_io.h - how backups lie in a repository of restic.
 *
 * A backup is one snapshot with a tar archive for each volume, and a last one with the file of paddock backup, whose
 * state names the others. So a backup that was cut off is never listed. Each snapshot has the cluster's id as its
 * host, the backup's time as the tag run=TIME, and one of the tags `volume`, `complete` and `partial`.
 */
#ifndef PK_CLI_REPOSITORY_IO_H
#define PK_CLI_REPOSITORY_IO_H

#include "cli/backup/restic_io.h"

/* Makes the repository if it does not exist, and removes the locks of runs that have died. */
PK_CHECKED int repository_prepare(const struct restic *x);
/* Saves a volume of cli/volumes/volumes.h for the backup of `state`. *snapshot is its owned id. */
PK_CHECKED int repository_save_volume(const struct restic *x, const json_t *state,
				      const json_t *volume, json_t **snapshot);
/* Ends the backup. It is not complete if a chosen volume is missing. */
PK_CHECKED int repository_save_state(const struct restic *x, const json_t *state, bool complete);
/* Deletes the cluster's backups that `keep` ({"daily": 7}) does not name, and all that are not complete. */
PK_CHECKED int repository_apply_retention(const struct restic *x, const char *cluster,
					  json_t *keep);

/* *backups is an owned array of {id, time, cluster, complete}, the oldest first. */
PK_CHECKED int repository_list(const struct restic *x, json_t **backups);
/* Returns the owned state of that backup, or NULL with r->err. */
json_t *repository_load_state(const struct restic *x, const char *id);
/* Lets `stream` read the archive of a saved volume. */
PK_CHECKED int repository_read_volume(const struct restic *x, const char *snapshot,
				      restic_stream_f *stream, const void *arg);
/* Reads all data of the repository, and checks them. The volumes that the state names must be there. */
PK_CHECKED int repository_check(const struct restic *x, const json_t *state);

#endif
