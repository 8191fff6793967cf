/*
 * marathon/slots.h - which persistent volumes a service runs on: rules 1 and 2 of framework/volume_rules.h.
 *
 * The owner is a service, and each of its instances with volumes is one record. The slot of a numbered instance is
 * its number. An idle instance that is set aside also counts as abandoned, which earlier releases understand.
 */
#ifndef PK_MARATHON_SLOTS_H
#define PK_MARATHON_SLOTS_H

#include "marathon/launch.h"

#define SLOTS_REPLICATED_LABEL                                                                     \
	"PADDOCK_VOLUMES_REPLICATED" /* an empty member copies the data from the others */
#define SLOTS_RESTORING_LABEL                                                                      \
	"PADDOCK_RESTORING" /* the version only makes the volumes for a restore */

/* Returns when a version with this workload may replace a lost volume by an empty one. */
enum volume_consent slots_consent(const struct marathon *m, const json_t *workload);
/* Names the service's volumes, and stops the tasks on those that it does not need. Converging begins with this. */
void slots_review(struct marathon *m, struct service *s);

bool slots_is_needed(const struct instance *i);
/* Returns whether the instance is needed, and waits for an offer of its volumes. */
bool slots_is_awaited(const struct instance *i);
bool slots_may_start(const struct marathon *m, const struct instance *i);
/* Returns whether the instance waits until a person chooses between its volume and one that may be newer. */
bool slots_is_in_doubt(const struct marathon *m, const struct instance *i);
/* Returns whether a launch of the instance needs VOLUME_UNCONFIRMED_LABEL. */
bool slots_is_unconfirmed(const struct marathon *m, const struct instance *i);
struct volume_vacancies slots_vacancies(const struct marathon *m, const struct service *s);
/* Returns the instance that has the slot, or NULL. */
struct instance *slots_holder(const struct service *s, int slot);
/* Returns whether the slot has no volume, or a lost one. */
bool slots_is_open(const struct service *s, int slot);
int slots_first_open(const struct service *s);

/* Gives the slot to an instance, which needs no spec yet. The caller stores the instance, which commits the change.
 * The slot's former volume is set aside at the next review. */
void slots_give(const struct marathon *m, struct instance *i, int slot);
/* Makes an instance that a person has stopped the one that is scaled away, if the wanted version is smaller. */
void slots_retire(struct marathon *m, struct instance *i);

/* Gives the slot of a wiped instance to the service's last volume, unless the service is numbered. The empty
 * replacement is then the first to be scaled away. */
void slots_fill_gap(struct marathon *m, const struct instance *wiped);

/* If a slot waits for a person, appends the cause and the cures, without the last full stop, and returns the word of
 * its verdict. Otherwise it returns NULL. */
const char *slots_explain(const struct marathon *m, const struct service *s, struct pk_buf *out);

#endif
