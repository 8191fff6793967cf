/*
 * cli/apps/job_io.h - what the commands under `paddock job` share. They use Metronome's API, through the gateway.
 *
 * The job meant is always the first argument of the command line. Answers are owned, and failures are as in
 * cli/remote_io.h.
 */
#ifndef PK_CLI_JOB_IO_H
#define PK_CLI_JOB_IO_H

#include "cli/gateway_io.h"

#define JOBS_PREFIX "/service/metronome"

/* Sends a request without a body for /v1/jobs/JOB, followed by `rest`. `answer` may be NULL. */
PK_CHECKED int job_ask(struct remote *r, const char *method, const char *rest, json_t **answer);
/* Finds the run whose id is or ends with `word`, or the newest one that had a task if `word` is NULL. */
PK_CHECKED int job_find_run(struct remote *r, const char *word, json_t **run);
bool run_has_ended(const json_t *run);

struct job_watch {
	bool until_active;   /* the wait ends as soon as the task runs */
	bool is_interrupted; /* a callback of the loop sets it, which ends the wait with PK_ECLOSED */
};
/* Shows the run's output until it ends, and keeps *run current. */
PK_CHECKED int job_follow_run(struct remote *r, json_t **run, const struct job_watch *watch);

#endif
