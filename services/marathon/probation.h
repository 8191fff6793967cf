/*
 * marathon/probation.h - whether the version of a release has stayed up, and services that may end.
 *
 * PUT /v2/releases can give its deployment two times. Until a new instance has run for the first, no new instance
 * counts as good, so the old ones stay and the step goes on. If tasks keep ending for longer than the second, the
 * deployment is rolled back. The client usually does that earlier, because it also restores secrets and jobs.
 */
#ifndef PK_MARATHON_PROBATION_H
#define PK_MARATHON_PROBATION_H

#include "marathon/engine.h"

#define PROBATION_REVIEW_MS 500 /* a deployment with one of the times is looked at this often */

/* The next two take a change of the current step. */
bool probation_lasts(const struct marathon *m, const struct change *c);
bool probation_has_failed(const struct change *c);
/* Returns whether a service of the current step is still starting. Others may exit until it is up. */
bool probation_excuses(const struct marathon *m, const struct deployment *d);

/* Makes the active version need no instance if it may end, and its task has ended with status 0. */
void probation_review_end(struct service *s);
/* Returns the number of instances that a new version with the same size must have. */
int probation_defined_instances(const struct spec *spec);

#endif
