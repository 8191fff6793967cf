/*
 * past/worker_io.h - jobs on the disk, one at a time and in order, off the loop.
 *
 * The worker has a thread of its own, so a slow disk delays no name lookup in the loop's pool. No job sees a file that
 * another is changing.
 */
#ifndef PK_PAST_WORKER_IO_H
#define PK_PAST_WORKER_IO_H

#include <sys/queue.h>

#include "net/loop.h"

struct job { /* the first member of the caller's own struct */
	/* Optional. It runs on the loop just before `work`, when all earlier jobs are done. */
	void (*begin)(struct job *job);
	void (*work)(struct job *job); /* on the worker's thread; it may touch only the job */
	void (*done)(struct job *job); /* on the loop; not after worker_free */
	void (*free)(struct job *job); /* always, and last */
	TAILQ_ENTRY(job) link;
};

struct worker;

struct worker *worker_new(struct net_loop *l, struct pk_err *err); /* returns owned, or NULL */
/* Waits for the job that runs, and drops the others. NULL is allowed. */
void worker_free(struct worker *w);
void worker_add(struct worker *w, struct job *job); /* takes the job */

#endif
