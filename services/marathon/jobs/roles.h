/*
 * jobs/roles.h - the role in which a job runs.
 *
 * In a secure cluster, a job below a top-level group runs in the role of that name if the role has a quota, so that
 * the quota holds for everything that a team runs. All other jobs have the scheduler's role. The quotas are read
 * from the master while runs wait, and are not stored.
 */
#ifndef PK_JOBS_ROLES_H
#define PK_JOBS_ROLES_H

#include "jobs/engine.h"

/* Returns the waiting run's role, borrowed until the master's next answer; NULL while the quotas are being read. */
const char *run_role(const struct jobs *all, const struct run *r);
/* Asks for the quotas if a run needs them. Returns when to call it again. */
int64_t roles_step(struct jobs *all);
/* Takes the master's answer, which is NULL after a failure. Returns false if `target` was not asked for here. */
bool roles_take_answer(struct jobs *all, const char *target, const json_t *answer);

#endif
