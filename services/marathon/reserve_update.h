/*
 * marathon/reserve_update.h - changes to the reservation of an instance with persistent volumes.
 *
 *     old task runs: RESERVE what the new version needs more ──offered──> the old task may stop
 *     idle:          RESERVE what is still missing, GROW_VOLUME, CREATE ──next offer──> launch
 *     new task runs: UNRESERVE what it does not use
 *
 * Each step follows from the offer and the instance alone, so nothing is stored, and a lost ACCEPT is repeated.
 * A volume never shrinks.
 *
 * An undeleted instance has volumes that its origin marks as `deleted`. They are created again under their old
 * ids, and the agent puts the data back.
 */
#ifndef PK_MARATHON_RESERVE_UPDATE_H
#define PK_MARATHON_RESERVE_UPDATE_H

#include "marathon/launch.h"

/* Returns whether the instance's tasks must keep running, because the next version has no room yet. */
bool reserve_awaits_room(const struct instance *i);
/* Returns whether an instance has ended by itself, and only its old version has room to start again. */
bool reserve_needs_fallback(const struct service *s);
/* Returns whether the instance waits for an offer of its agent. If so, reserve_update_offers will visit it. */
bool reserve_watch(struct marathon *m, const struct instance *i);
/* Returns by how many MiB an offered volume is smaller than the workload wants it, or 0. */
double reserve_volume_lack(const json_t *workload, const Mesos__Resource *volume);
/* Returns whether the workload has the offered volume. One that a cancelled update has added stays unused. */
bool reserve_volume_is_wanted(const json_t *workload, const Mesos__Resource *volume);
/* Adds the operations of the picture above to the bids. Call it before instances are matched. */
void reserve_update_offers(struct marathon *m, struct bid *bids, size_t count);
/* Appends why the service waits, if one of its instances has no room. */
void reserve_explain(const struct service *s, struct pk_buf *out);

#endif
