/*
 * migrate/scheduler_io.h - the scheduler of apps: its leader, and the persistent volumes that it moves. The acts
 * work like those of mesos_io.h.
 */
#ifndef PK_MIGRATE_SCHEDULER_IO_H
#define PK_MIGRATE_SCHEDULER_IO_H

#include "migrate/run_io.h"

/* Appends the clauses of interruptions.h. Call it after a survey. */
void mig_scheduler_interruptions(struct mig_run *run, struct pk_strs *out);
/* Between secure clusters, asks the leading scheduler to resign until one of `side` leads. */
PK_CHECKED int mig_scheduler_elect(struct mig_run *run, enum mig_side side, struct pk_err *err);
/* Moves the volumes from the deactivated agents of `side`, one instance at a time. Returns 0 when none is left. */
PK_CHECKED int mig_scheduler_move_volumes(struct mig_run *run, enum mig_side side,
					  struct pk_err *err);

#endif
