/*
 * master/views/role_sums.h - every known role with what it and the roles below it hold. A view.
 *
 * A role is known if it is on the list of --roles, or if it or a role below it has a framework, a
 * reservation, a weight, a priority or a quota.
 */
#ifndef PK_MASTER_ROLE_SUMS_H
#define PK_MASTER_ROLE_SUMS_H

#include "master/model.h"

/* CONSUMED counts against a quota: reservations, and what is allocated beyond them. */
enum role_measure {
	ROLE_ALLOCATED,
	ROLE_OFFERED,
	ROLE_RESERVED,
	ROLE_CONSUMED,
	ROLE_HELD,
	ROLE_MEASURES
};

struct role_amount {
	struct role_amount *next;
	const char *name;
	bool scalar;                  /* if false, ports or set items are counted */
	int64_t milli[ROLE_MEASURES]; /* HELD is allocated and offered together */
};

struct role_member {
	struct role_member *next;
	const struct framework *framework;
};

struct role_sum {
	UT_hash_handle hh;
	const char *name;
	struct role_sum *parent;
	double weight;
	const Mesos__Quota__QuotaConfig *quota; /* never NULL */
	struct role_amount *amounts;            /* by name */
	struct role_member *members;            /* of this role alone */
	size_t member_count;
};

struct role_sums {
	struct role_sum *all; /* by name; borrows from the master until its next input */
	struct pk_arena memory;
};

void role_sums_init(struct role_sums *s, const struct master *m); /* walks all tasks */
void role_sums_release(struct role_sums *s);

#endif
