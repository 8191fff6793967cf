/*
 * jobs/trace.h - follows a run as one trace. All functions do nothing unless the owner takes spans.
 *
 *     job run ── for each attempt: offer, launch (with the spans of master and agent), execution
 *
 * Ids and times come from the run's record, so a new leader continues the trace.
 */
#ifndef PK_JOBS_TRACE_H
#define PK_JOBS_TRACE_H

#include "jobs/engine.h"

/* Lets a new run join the trace of the request that starts it, if that is sampled. */
void run_trace_begin(const struct jobs *all, struct run *r);
/* Ends the wait for an offer. Call it once the attempt is counted. */
void run_trace_offer(const struct jobs *all, const struct run *r);
void run_trace_task(const struct jobs *all, const struct run *r, Mesos__TaskInfo *task,
		    struct pk_arena *a);
/* Call this before the update changes the run. */
void run_trace_update(const struct jobs *all, const struct run *r, const Mesos__TaskStatus *status);
/* Ends the run's trace, and passes the note about its end to the owner within that trace. */
void run_trace_end(const struct jobs *all, const struct run *r, enum run_state outcome,
		   const char *event, const char *note);

#endif
