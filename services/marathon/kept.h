/*
 * marathon/kept.h - persistent volumes that outlive their service.
 *
 * With ?keepVolumes=true, a service that has persistent volumes is not deleted. It gets a version with no instances
 * and the label KEPT_LABEL, and its idle instances keep the volumes. That is an ordinary definition, so a scheduler
 * of an earlier release keeps the volumes too.
 *
 * A new version with the same id uses those instances again. A service with another id takes them by naming the kept
 * service in KEPT_SOURCE_LABEL. One record changes for each instance, and its `origin` (import.h) holds the ids of
 * its volumes.
 */
#ifndef PK_MARATHON_KEPT_H
#define PK_MARATHON_KEPT_H

#include "marathon/launch.h"

#define KEPT_LABEL         "PADDOCK_VOLUMES_KEPT"
#define KEPT_PACKAGE_LABEL "PADDOCK_PACKAGE_KEPT" /* set by the uninstall of a package */
#define KEPT_SOURCE_LABEL  "PADDOCK_VOLUMES_FROM"

/* Sets the members `kept` and `volumes_from` of a new spec. */
void kept_read_labels(struct spec *s, const json_t *labels);
/* Returns the first instance that has volumes and is not being wiped, or NULL. `s` may be NULL. */
const struct instance *kept_first_holder(const struct service *s);
/* Adds the deletion of a service to a draft. With `keep`, a service that has volumes becomes a kept one instead. */
void kept_add_removal(struct marathon *m, struct deployment *draft, struct spec *from, bool keep);
/* Returns whether `to` is exactly what kept_add_removal makes of `from`. */
bool kept_stands_for(const struct spec *from, const struct spec *to);
/* These return owned: a volume's name -> its member `persistent`. The second leaves out those that are yet to be added. */
json_t *kept_disks(const struct spec *spec);
json_t *kept_made_disks(const struct instance *i);
/* Returns whether a task of `to` can use the instance's volumes. Their sizes may differ, and a
 * project's app may have more. */
bool kept_volumes_suit(const struct instance *i, const struct spec *to);
/* Adds the faults and warnings that concern the persistent volumes of a draft's changes. A draft that `undoes` a
 * failed release may return a service to having no volumes; those that it has stay unused. */
void kept_check(struct marathon *m, struct deployment *draft, bool undoes, struct faults *f);

/* Returns whether the demand can expect volumes from the service that it names as its source. */
bool kept_is_coming(struct marathon *m, const struct demand *d);
/* Gives the idle instances of kept services to the services that wait for them. Each keeps its slot if it can. */
void kept_hand_over(struct marathon *m);
/* Returns the instance that has the volume with this id, or NULL. */
struct instance *kept_find_volume(const struct marathon *m, const char *id);
/* Returns whether the instance's volumes have yet to be created again: see reserve_update.h. */
bool kept_is_undeleting(const struct instance *i);
/* Makes the instance an idle one of `spec` at `place`. Takes `volumes`: a volume's name -> {persistenceId}.
 * The spec's other volumes are marked as `added`. */
void kept_assign(struct marathon *m, struct instance *i, struct spec *spec, json_t *place,
		 json_t *volumes);

/* Appends {id, owner, instance, path, size, type, agentId, host, state, slot} for each persistent volume of the service. */
void kept_describe(const struct service *s, json_t *volumes);

#endif
