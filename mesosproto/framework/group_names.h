/*
 * framework/group_names.h - the DNS names by which the members of a group call each other.
 *
 *     /shop/db                 db.shop.paddock.internal, and ALIAS.shop.paddock.internal
 *     its instance number 2    db-2.shop.paddock.internal
 *
 * The scheduler's feed tells paddock-net the names. It writes them into GROUP_NAMES_FILE, as a JSON array of
 * [NAME, ADDRESS], and paddock-dns on the same machine serves that file. A task finds "db" by its search domain.
 * A dot in an id becomes "_", which no id has, so that one group cannot make a name of another.
 */
#ifndef PK_FRAMEWORK_GROUP_NAMES_H
#define PK_FRAMEWORK_GROUP_NAMES_H

#include "api/schema.h"

#define GROUP_NAMES_DOMAIN "paddock.internal"
#define GROUP_NAMES_FILE   "/run/paddock-net/names.json"
#define GROUP_ALIASES_MAX  32
/* The task of a numbered instance has its number in this label, which the master keeps after the task has ended. */
#define GROUP_NUMBER_LABEL "paddock.number"

/* Returns the aliases of the workload's first network. If they are NULL, it has and searches no names. */
const json_t *group_aliases(const json_t *workload);

/* These three return owned JSON, and their names have no final dot. `id` is an absolute path. */
json_t *group_domain(const char *id);
json_t *group_instance_name(const char *id, int number);
/* Returns an array that begins with the name of the id itself, or NULL if the workload has no names. */
json_t *group_names(const char *id, const json_t *workload);

/* Adds faults for aliases on another network than the overlay, and for names that DNS cannot carry.
 * `id` is NULL for a job, which only searches names. */
void group_names_check(const char *id, const json_t *workload, struct faults *f);

#endif
