/*
 * marathon/releases/volume_steps.h - what a release does to volumes. Each function may be repeated.
 *
 * A restore never writes to the volumes that are in use. Its client fills new ones, and the commit gives them the
 * slots. So a restore that is interrupted has changed nothing. Another release fills only sets that have no volume.
 */
#ifndef PK_MARATHON_VOLUME_STEPS_H
#define PK_MARATHON_VOLUME_STEPS_H

#include "marathon/releases/plan.h"

/* Returns owned: the declarations of the group's shared volumes, by name. */
json_t *volume_steps_declared(const struct marathon *m, const char *group);
/* Gives the filled volumes their slots, and declares the plan's shared volumes. Those that it drops stay declared until
 * the commit. */
void volume_steps_begin(struct marathon *m, const struct release_plan *p);
/* Has the volumes made that the client fills. */
void volume_steps_fill(struct marathon *m, const struct release_plan *p);
/* Returns owned: [{set, app, slot, path, id, agentId, host}] for each disk to fill. While one does not exist, it returns NULL,
 * and appends the cause to `why`, which may be NULL. */
json_t *volume_steps_describe(const struct marathon *m, const struct release_plan *p,
			      struct pk_buf *why);
/* Gives the filled volumes their slots, destroys those that they replace, and leaves exactly the plan's declarations. */
void volume_steps_commit(struct marathon *m, const struct release_plan *p);
/* Returns a task that still has a volume which the commit has replaced, or NULL. An unreachable task does not count. */
const struct instance *volume_steps_find_old_user(const struct marathon *m,
						  const struct release_plan *p);
/* Brings back the earlier declarations, and gives up the volumes of a restore. Unless the release's record
 * `is_current`, the restore may have been committed in a state that the store has lost, and they are only set aside. */
void volume_steps_cancel(struct marathon *m, const struct release_plan *p, bool is_current);

#endif
