/*
 * master/eviction/priorities.h - the priorities of roles. They decide whose tasks give way to a framework
 * that waits (eviction.h).
 */
#ifndef PK_MASTER_PRIORITIES_H
#define PK_MASTER_PRIORITIES_H

#include "master/master.h"

#define PRIORITIES_MAX 10000 /* in one call */

/*
 * Applies a list such as [{"role": "prod", "priority": 100}]. The priority null removes a role's
 * own priority. The call is authorised like a change of weights. Returns 200, to be answered once
 * the records put so far are durable, or 400 or 403 with the body in *err and nothing changed.
 */
unsigned master_set_priorities(struct master *m, const json_t *list, const char *principal,
			       struct pk_err *err);
/* Returns the role's own priority, or else that of its nearest ancestor that has one, or else 0. */
int32_t role_priority(const struct master *m, const char *name);
/* Sets the role's own priority, or removes it if `priority` is NULL. Nothing is stored. */
void role_set_priority(struct master *m, const char *name, const int32_t *priority);
/* Updates the priorities that frameworks keep for their roles. Call it after role_set_priority. */
void priorities_refresh(struct master *m);

#endif
