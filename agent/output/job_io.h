/*
 * output/job_io.h - long work on output files, on a thread of its own.
 *
 * Unlike net_work_run, a job can be cancelled, and does not keep the pool from resolving names for minutes.
 */
#ifndef PK_OUTPUT_JOB_IO_H
#define PK_OUTPUT_JOB_IO_H

#include <stdatomic.h>

#include "net/loop.h"

struct output_job;

/* Runs on the job's thread, and should return soon after *cancelled is set. */
typedef void output_work_f(void *owner, const atomic_bool *cancelled);

/* Starts `work`, and calls `done` on the loop after it. Returns owned, or NULL if no thread can be started. */
struct output_job *output_job_start(struct net_loop *loop, output_work_f *work, net_call_f *done,
				    void *owner);
/* Cancels the work and waits for its end; `done` is not called afterwards. Allowed inside `done`, and with NULL. */
void output_job_free(struct output_job *j);

#endif
