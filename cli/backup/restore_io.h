/*
 * cli/backup/restore_io.h - brings the state of a backup back on a cluster.
 */
#ifndef PK_CLI_RESTORE_IO_H
#define PK_CLI_RESTORE_IO_H

#include "cli/backup/backup_state_io.h"
#include "cli/backup/restore_plan.h"

#define RESTORE_QUERY "force=true&restore=true&keepVolumes=true"

struct restic;

struct restore {
	struct remote *r;
	const json_t *state;       /* of the backup */
	struct restic *repository; /* has the data of its volumes; NULL for a file */
	struct pk_strs only;       /* borrowed: the absolute ids of --only */
	struct restore_plan plan;
	json_t *units;     /* owned: restore_unit.h */
	int64_t waited_ms; /* for machines */
	size_t filled;     /* counts the services that have got their data */
	json_t *present;   /* owned: the state of the cluster before the restore */
	size_t refused;    /* counts what was named to the user and left out */
};

/* Does what the options of paddock restore ask for. The caller sets the first four members, and zeroes the rest. */
PK_CHECKED int restore_run(struct restore *job);

/* Sends each element of the array by `put_one`. A refused one is named and counted, and does not stop the others. */
typedef int restore_put_f(struct remote *r, const json_t *definition);
PK_CHECKED int restore_each(struct restore *job, json_t *definitions, restore_put_f *put_one);

/* Returns the owned ids of --only, each with one slash at its start and none at its end. */
struct pk_strs restore_only_ids(const struct cli *c);

/* restore_preview_io.c: makes job->plan, and prints it. */
PK_CHECKED int restore_preview(struct restore *job);

/* restore_services_io.c */
/* Fails if the scheduler would refuse one of the services. Changes nothing. */
PK_CHECKED int restore_try_services(struct restore *job);
/* Fills job->units from the plan. */
void restore_divide(struct restore *job);
PK_CHECKED int restore_services(struct restore *job);
/* Says what the backup has, and asks the scheduler whether it would take each service. Changes nothing. */
PK_CHECKED int restore_verify(struct remote *r, const json_t *state, const char *name);
/* backup_io.c: does that for the file of the first argument. */
cli_remote_f restore_verify_file;

/* restore_release_io.c: brings one unit back. After a failure it has changed nothing, unless the scheduler fell silent.
 * PK_ECLOSED: a signal has interrupted it. */
PK_CHECKED int restore_release(struct restore *job, const json_t *unit);

#endif
