/*
 * jobs/parameters.h - the parameters of a Metronome job: variables with a default, which a request may set for
 * one run. The run keeps the given values in `arguments`, as a JSON object.
 */
#ifndef PK_JOBS_PARAMETERS_H
#define PK_JOBS_PARAMETERS_H

#include "jobs/engine.h"

#define PARAMETERS_BYTES_MAX 2048 /* of one run, as JSON; all runs of a job share one record */

/* Checks the member `parameters` of a definition's `run`. */
void parameters_check(const json_t *run, struct faults *f);
/* Appends the text for `arguments` from a request's body, or nothing if that gives no parameters. PK_EINVAL. */
PK_CHECKED int parameters_read(const struct job *j, struct pk_bytes body, struct pk_buf *out,
			       struct pk_err *err);
/* Returns owned: the values that were given for the run, or NULL. */
json_t *parameters_given(const struct run *r);
/* Sets a variable for each of the job's parameters. */
void parameters_add_variables(const struct run *r, json_t *env);

#endif
