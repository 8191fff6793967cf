/*
 * framework/calls.h - the calls of the v1 scheduler API, built for a core that cannot send them.
 *
 * Each function hands one call to `send`, borrowed until it returns. The framework's id is left for
 * the driver to fill in.
 */
#ifndef PK_FRAMEWORK_CALLS_H
#define PK_FRAMEWORK_CALLS_H

#include "base/arena.h"
#include "framework/value_message.h"
#include "mesosproto/scheduler.pb-c.h"

#define TASK(state) MESOS__TASK_STATE__TASK_##state
#define EVENT(type) MESOS__SCHEDULER__EVENT__TYPE__##type

struct calls {
	void (*send)(void *owner, const Mesos__Scheduler__Call *call);
	void *owner;
};

/* Sends ACCEPT, or DECLINE if there are no operations. The unused resources are not offered again
 * for refuse_ms. */
void calls_answer(const struct calls *c, const Mesos__Offer *offer,
		  Mesos__Offer__Operation **operations, size_t count, int64_t refuse_ms);
void calls_revive(const struct calls *c);
void calls_revive_role(const struct calls *c, const char *role);
void calls_suppress(const struct calls *c);
void calls_kill(const struct calls *c, const char *task_id,
		const char *agent_id); /* agent: or NULL */
void calls_message(const struct calls *c, const char *agent_id, const char *executor_id,
		   struct pk_bytes data);
void calls_acknowledge(const struct calls *c,
		       const Mesos__TaskStatus *status); /* if it has a uuid */

struct calls_task {
	const char *task_id, *agent_id;
};
/* Sends RECONCILE for the tasks or, if count is 0, for all tasks that the master knows. */
void calls_reconcile(const struct calls *c, const struct calls_task *tasks, size_t count);

struct calls_framework {
	const char *name, *user;
	const char *hostname, *principal, *webui_url; /* may be NULL */
	int64_t failover_seconds;
	bool checkpoint;
	bool revocable; /* it is offered revocable resources too */
};
/* Builds the FrameworkInfo for SUBSCRIBE in the arena. `id` is NULL the first time. The keys of
 * `roles` are the framework's roles. */
Mesos__FrameworkInfo *calls_framework_info(const struct calls_framework *f, const char *id,
					   json_t *roles, struct pk_arena *a);
/* Is this the ERROR after a teardown or the failover timeout? That id is refused for ever. */
bool calls_framework_removed(const Mesos__Scheduler__Event *e);

const char *calls_state_name(Mesos__TaskState state); /* "TASK_RUNNING" */
/* Is no further update to be expected? TASK_UNKNOWN counts, TASK_UNREACHABLE does not. */
bool calls_state_ended(Mesos__TaskState state);

#endif
