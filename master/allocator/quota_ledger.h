/*
 * master/allocator/quota_ledger.h - what roles with a quota will consume once the evictions under way are
 * over: without their offers and their victims, and with their places. Amounts are thousandths.
 */
#ifndef PK_MASTER_QUOTA_LEDGER_H
#define PK_MASTER_QUOTA_LEDGER_H

#include "master/model.h"

struct quota_ledger;

/* Returns the top-level role at or above `name` if it has a guarantee or a limit; or else NULL. */
const struct role *quota_role_of(const struct master *m, const char *name);
/* Returns how much of the resource `name` in r counts when r is allocated: the part that is neither
 * reserved nor revocable. */
int64_t quota_milli(const struct resources *r, const char *name);
/* Returns the name of a resource of r of which `top` now consumes more than its limit, or NULL.
 * `top` may be NULL. */
const char *quota_exceeded(const struct master *m, const struct role *top,
			   const struct resources *r);

/* The ledger is valid until the master changes. Places must not be held. */
struct quota_ledger *quota_ledger_new(struct master *m);
void quota_ledger_free(struct quota_ledger *l); /* NULL is fine */
/* Returns whether `top` keeps its guarantee of each resource in `lost`. */
bool quota_ledger_may_lose(const struct quota_ledger *l, const struct role *top,
			   const struct resources *lost);
/* Returns how much of `name` the role consumes above its guarantee, or INT64_MAX if it has none. */
int64_t quota_ledger_surplus(const struct quota_ledger *l, const struct role *top,
			     const char *name);
/* Returns whether `top` stays within its limit of each resource in `gained`. */
bool quota_ledger_may_gain(const struct quota_ledger *l, const struct role *top,
			   const struct resources *gained, const struct resources *lost);
/* Returns how much of the cluster's unused `name` is not kept for the guarantees of roles other
 * than `top`, which may be NULL. Returns INT64_MAX if they are all met. */
int64_t quota_ledger_spare(const struct quota_ledger *l, const struct role *top, const char *name);

#endif
