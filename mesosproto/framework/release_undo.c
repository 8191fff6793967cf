#include "framework/release_undo.h"

#include "base/mutant.h"

enum release_verdict release_judge_failure(struct release_progress p)
{
	if (p.timed_out)
		return RELEASE_MAY_GO_ON;
	/* A repeated release changes nothing, but answers for the deployment that its first attempt left running. */
	if (p.deployment == RELEASE_DEPLOYMENT_HELD ||
	    (!p.changes_something && p.deployment != RELEASE_DEPLOYMENT_RUNNING))
		return RELEASE_STAYS;
	if (p.deployment == RELEASE_DEPLOYMENT_FAILED && !MUTANT(release_undoes_later_change))
		return RELEASE_IS_REPLACED;
	return RELEASE_GOES_BACK;
}

enum release_undo_step release_undo_next(enum release_undo_step done, struct release_progress p)
{
	if (done < RELEASE_UNDO_RUNNING && p.deployment == RELEASE_DEPLOYMENT_RUNNING)
		return RELEASE_UNDO_RUNNING;
	if (done < RELEASE_UNDO_DEPLOYED && p.deployed_count > 0)
		return RELEASE_UNDO_DEPLOYED;
	if (done < RELEASE_UNDO_JOBS && p.changes_jobs)
		return RELEASE_UNDO_JOBS;
	return RELEASE_UNDO_ENDED;
}

enum release_inverse release_inverse_of(struct release_change c)
{
	if (!c.is_deployed)
		return RELEASE_LEAVE;
	return c.existed_before ? RELEASE_REDEFINE : RELEASE_REMOVE;
}
