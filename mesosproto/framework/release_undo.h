/*
 * framework/release_undo.h - whether a failed release goes back, and by which steps. Pure.
 *
 *     restore the secrets ─► roll the running deployment back ─► undo the deployments that succeeded ─► restore the jobs
 *
 * The secrets come first, because the old definitions must start with the old values. The caller carries out each
 * step, and stops at the first one that fails.
 */
#ifndef PK_FRAMEWORK_RELEASE_UNDO_H
#define PK_FRAMEWORK_RELEASE_UNDO_H

#include <stdbool.h>
#include <stddef.h>

enum release_deployment {
	RELEASE_DEPLOYMENT_NONE, /* also one that has succeeded, or that changes the services of others */
	RELEASE_DEPLOYMENT_RUNNING,
	RELEASE_DEPLOYMENT_HELD, /* it is paused, or awaits an approval */
	RELEASE_DEPLOYMENT_FAILED, /* the scheduler has rolled it back, or a later change has replaced it */
};

struct release_progress {
	enum release_deployment deployment; /* the last one that the release has waited for */
	size_t deployed_count;              /* of the services whose deployment has succeeded */
	bool changes_something;             /* a service, a job, a secret or the release's record */
	bool changes_jobs;
	bool timed_out; /* an answer is missing, so the release may still succeed */
};

enum release_verdict {
	RELEASE_MAY_GO_ON,
	RELEASE_STAYS,       /* a person decides, or there is nothing to undo */
	RELEASE_IS_REPLACED, /* an undo would overwrite what runs now */
	RELEASE_GOES_BACK,
};

enum release_verdict release_judge_failure(struct release_progress p);

enum release_undo_step {
	RELEASE_UNDO_SECRETS, /* the first step */
	RELEASE_UNDO_RUNNING,
	RELEASE_UNDO_DEPLOYED,
	RELEASE_UNDO_JOBS,
	RELEASE_UNDO_ENDED,
};

/* Returns the step that follows `done`. Read `p` anew for each call: a running deployment can succeed meanwhile. */
enum release_undo_step release_undo_next(enum release_undo_step done, struct release_progress p);

struct release_change { /* to one service */
	bool existed_before, is_deployed;
};

enum release_inverse { RELEASE_LEAVE, RELEASE_REMOVE, RELEASE_REDEFINE };

/* Returns what RELEASE_UNDO_DEPLOYED does to the service. */
enum release_inverse release_inverse_of(struct release_change c);

#endif
