/*
 * cli/apps/apply_jobs_io.h - the jobs of a release. All lists are arrays of Metronome's definitions.
 */
#ifndef PK_CLI_APPLY_JOBS_IO_H
#define PK_CLI_APPLY_JOBS_IO_H

#include "cli/remote_io.h"

/* Reads the jobs within the group, in the form that apply_check_job gives. *jobs is owned. */
PK_CHECKED int apply_list_jobs(struct remote *r, const char *group, json_t **jobs);
/* Changes nothing. *answer is owned: the job with its defaults, or the refusal. */
PK_CHECKED int apply_check_job(struct remote *r, const json_t *job, json_t **answer);
/* Creates or replaces the job. */
PK_CHECKED int apply_put_job(struct remote *r, const json_t *job);
/* Defines the jobs in their order, and removes the others that releases of the group have made. */
PK_CHECKED int apply_set_jobs(struct remote *r, const char *group, const json_t *jobs);
/* Sets the jobs of the release that the group has now, as after a rollback. It does nothing without a release. */
PK_CHECKED int apply_restore_jobs(struct remote *r, const char *group);
/* Removes the jobs that releases of the group have made. Call it before the group is removed. */
PK_CHECKED int apply_remove_jobs(struct remote *r, const char *group);
/* Runs the job, and waits as long as --wait says. If it fails, it prints the program's last lines. */
PK_CHECKED int apply_run_job(struct remote *r, const char *id);

#endif
