/*
 * marathon/providers.h - apps that hold volumes for others, and their users: see framework/project_volumes.h.
 *
 * A user is launched only on the agent of its provider's running task, and is stopped when that task is. This follows
 * from the instances alone, so nothing is stored, and a standby can answer for the scheduler of jobs.
 */
#ifndef PK_MARATHON_PROVIDERS_H
#define PK_MARATHON_PROVIDERS_H

#include "framework/project_volumes.h"
#include "marathon/launch.h"

/* Sets the member `sharing` of a new spec, after its policies. */
void providers_read_spec(struct spec *s, const json_t *definition);
shared_volume_find_f providers_find_volume; /* its owner is the core */
/* Returns whether all volumes that the spec uses are provided on the agent. An agent of NULL stands for any. */
bool providers_admit(const struct marathon *m, const struct spec *spec, const char *agent_id);
/* Returns the enum refusal bits for new volumes of a provider, whose users need room on the same agent. */
unsigned providers_judge_offer(struct marathon *m, const struct demand *d, const struct bid *b);
/* Stops the instances that have lost their provider. For a provider, it has the users reviewed. */
void providers_review(struct marathon *m, struct service *s);

/* These two return the next after `last`, which may be NULL: a service that uses the provider, and the instance of a
 * provider that must be on the same agent. */
struct service *providers_next_user(struct marathon *m, const struct service *provider,
				    struct service *last);
struct instance *providers_next_linked(struct marathon *m, const struct service *provider,
				       const struct instance *last);

/* Appends how shared volumes limit the demand. Returns whether that is the whole reason for its wait. */
bool providers_explain(const struct marathon *m, const struct demand *d, struct pk_buf *out);

#endif
