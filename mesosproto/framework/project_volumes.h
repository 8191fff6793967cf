/*
 * framework/project_volumes.h - how the definitions of a project name its volumes. Pure.
 *
 * A set is the persistent volumes of one app. It has a lasting name within the app's group, and passes to whichever
 * app gives that name. A set that several services or a job use belongs to a provider, which is an app whose task only
 * sleeps. Those users run beside that task, and end before it does. Whatever stops, moves, saves or restores the
 * provider therefore does so for all of them, under the rules of volume_rules.h.
 */
#ifndef PK_FRAMEWORK_PROJECT_VOLUMES_H
#define PK_FRAMEWORK_PROJECT_VOLUMES_H

#include "framework/value_message.h"
#include "mesosproto/mesos.pb-c.h"
#include "mesosproto/shared_volumes.h"

#define VOLUME_SET_LABEL  "PADDOCK_VOLUME_SET" /* the default is the app's own name */
/* Providers of one group with the same value stay on one agent. */
#define VOLUME_LINK_LABEL "PADDOCK_VOLUME_LINK"

/* Returns the name of the set of an app with an absolute id, borrowed. */
const char *volume_set_of(const json_t *app);
/* Returns owned: each APP:NAME that an app, a job or a job's task uses -> APP. Returns NULL if there is none. */
json_t *shared_volumes_of(const json_t *definition);

/* Returns owned: {id, agentId} of the volume APP:NAME, or NULL while APP does not provide it to the group path. */
typedef json_t *shared_volume_find_f(void *owner, const char *path, const char *use);

struct shared_volume_user { /* borrows its members */
	shared_volume_find_f *find;
	void *owner;
	const char *path;
};

/* Returns the first APP:NAME of `uses` that is not provided on the agent, or NULL. An agent of NULL stands for any. */
const char *shared_volumes_missing(const struct shared_volume_user *u, json_t *uses,
				   const char *agent_id);
/* Replaces each APP:NAME among the task's parameters by the volume's id, in the arena. */
void shared_volumes_resolve(const struct shared_volume_user *u, Mesos__TaskInfo *task,
			    struct pk_arena *a);

#endif
