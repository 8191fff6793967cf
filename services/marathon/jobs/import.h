/*
 * jobs/import.h - taking over the jobs of a Metronome or a Chronos, from a document of services/marathon/legacy.
 *
 * The record of framework/takeover.h is written before and after the jobs. A leader that finds it `pending` removes
 * those jobs again, so an import happens completely or not at all.
 *
 * Both kinds of job run under one framework here. The old framework's id is taken if it has running tasks, or if this
 * scheduler has no framework yet. Otherwise only the jobs are imported.
 */
#ifndef PK_JOBS_IMPORT_H
#define PK_JOBS_IMPORT_H

#include "jobs/api.h"

extern const struct schema_field jobs_import_fields[];

/* Undoes an import that was interrupted. A new leader calls it before its first step. */
void jobs_import_resume(struct jobs *all);
/* Returns whether the task, which belongs to no run, must be left alone, and lists it if so. */
bool jobs_import_spares(struct jobs *all, const Mesos__TaskStatus *status);

void job_call_import(struct job_call *c);
void job_call_import_show(struct job_call *c);
void job_call_import_confirm(struct job_call *c);

#endif
