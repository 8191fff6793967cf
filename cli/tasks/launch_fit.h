/*
 * cli/tasks/launch_fit.h - whether the tasks of a launch fit an offer. Pure.
 */
#ifndef PK_CLI_LAUNCH_FIT_H
#define PK_CLI_LAUNCH_FIT_H

#include "base/arena.h"
#include "base/rng.h"
#include "cli/tasks/launch_io.h"
#include "mesosproto/mesos.pb-c.h"

/* Validates the spec. PK_EINVAL: a task is no TaskInfo, or asks for what is neither a scalar nor
 * ports. */
PK_CHECKED int launch_check(const struct launch_spec *spec, struct pk_err *err);
/* Returns the owned sum of all scalars that the tasks ask for: {"cpus": 1.1}. */
json_t *launch_wanted(const struct launch_spec *spec);
/* Returns the LAUNCH or LAUNCH_GROUP operation for a checked spec, in the arena; NULL when the
 * offer is too small. */
Mesos__Offer__Operation *launch_fit(const struct launch_spec *spec, const Mesos__Offer *offer,
				    struct pk_rng *rng, struct pk_arena *a);

#endif
