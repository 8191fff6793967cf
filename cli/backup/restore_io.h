/*
 * cli/backup/restore_io.h - brings the state of a backup back on a cluster.
 */
#ifndef PK_CLI_RESTORE_IO_H
#define PK_CLI_RESTORE_IO_H

#include "cli/backup/backup_state_io.h"

#define RESTORE_QUERY "force=true&restore=true&keepVolumes=true"

struct restore {
	struct remote *r;
	const json_t *state; /* of the backup */
	json_t *present;     /* owned: the state of the cluster before the restore */
	size_t refused;      /* counts what was named to the user and left out */
};

/* Does what the options of paddock restore ask for. The caller sets `r` and `state`, and zeroes the rest. */
PK_CHECKED int restore_run(struct restore *job);

/* Sends each element of the array by `put_one`. A refused one is named and counted, and does not stop the others. */
typedef int restore_put_f(struct remote *r, const json_t *definition);
PK_CHECKED int restore_each(struct restore *job, json_t *definitions, restore_put_f *put_one);

/* restore_services_io.c */
PK_CHECKED int restore_services(struct restore *job);
/* Asks the scheduler whether it would take each service, and counts those that it would refuse. Changes nothing. */
PK_CHECKED int restore_try_services(struct restore *job);

#endif
