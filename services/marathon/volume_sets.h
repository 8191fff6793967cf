/*
 * marathon/volume_sets.h - volumes that belong to a project, and pass between its apps: see framework/project_volumes.h.
 *
 * Among the apps that want a set, the one that was configured last gets it, as kept.h describes. A rollback therefore
 * hands it back. A set can gain volumes (reserve_update.h) but loses none: a version that leaves one out gets it
 * without a mount.
 */
#ifndef PK_MARATHON_VOLUME_SETS_H
#define PK_MARATHON_VOLUME_SETS_H

#include "marathon/launch.h"

/* Sets the member `set` of a new spec. */
void volume_sets_read_spec(struct spec *s, const json_t *definition);
/* Returns the other app to which the spec's set belongs now, or NULL. */
const struct service *volume_sets_successor(const struct marathon *m, const struct spec *spec);
/* Returns whether an instance of another app has volumes of the spec's set. */
bool volume_sets_cover(const struct spec *spec, const struct instance *i);
/* Returns the one with the lowest slot among those instances, or NULL. */
struct instance *volume_sets_source(struct marathon *m, const struct spec *spec);
/* Stops the tasks of other apps on the service's set. Deletes a kept service whose set has passed on. */
void volume_sets_review(struct marathon *m, struct service *s);

/* Adds to a draft's new versions the volumes of their sets that they leave out, and adds their faults. */
void volume_sets_complete(struct marathon *m, struct deployment *draft, struct faults *f);
/* Returns whether another app wants the set of `held` after the draft. */
bool volume_sets_pass_on(const struct marathon *m, const struct deployment *draft,
			 const struct spec *held);

#endif
