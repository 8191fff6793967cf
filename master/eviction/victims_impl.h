/*
 * master/eviction/victims_impl.h - what the two halves of a search share: victims_agent.c chooses on one
 * agent, and victims.c among the agents.
 */
#ifndef PK_MASTER_VICTIMS_IMPL_H
#define PK_MASTER_VICTIMS_IMPL_H

#include "master/allocator/quota_ledger.h"
#include "master/eviction/victims.h"
#include "master/master_impl.h"

/* For each wanted resource: thousandths of a scalar, or the number of wanted ports or items. */
typedef int64_t amounts[REQUEST_NAMES_MAX];

/* A candidate is evicted as a whole. It is a task, or a default executor with its tasks. */
struct candidate {
	struct task *task;
	const struct executor *executor; /* NULL if it is a task */
	const struct framework_role *role;
	enum { OPEN, EXEMPT, CHOSEN } state;
	int32_t priority;
	double lost_cpu_s;
	amounts gain;
};

/* The cost of a plan. Fields compare in this order. */
struct cost {
	bool evicts;
	int32_t priority; /* the highest among the victims */
	double lost_cpu_s;
	size_t candidates;
	bool waits; /* for earlier victims */
	bool rescinds;
};

enum obstacle { NO_ROOM, BARRED, GUARANTEE, LIMIT };
struct victim_search {
	struct master *master;
	const struct resource_request *request;
	const struct role *top; /* the asker's role with a quota, or NULL */
	bool may_evict;
	bool near_limit; /* the request does not fit into what is left of the asker's limit */
	size_t width;    /* of all amounts */
	amounts need, spare;
	struct kind_use {
		bool known, is_cpus;
		int slot; /* the wanted resource that it can serve, or NO_SLOT */
	} * kinds;        /* by the number of a kind */
	struct quota_ledger *ledger;
	enum obstacle obstacle;
	size_t work;
	size_t tasks_seen, tasks_enough;
	struct pk_buf options, prospects; /* victims.c */
	size_t prospects_seen;

	/* The agent that was looked at last. */
	struct candidate *candidates;
	size_t candidate_count, candidate_cap;
	bool cut_by_guarantee; /* a guarantee has reduced the gain of a candidate */
	size_t last_executor;  /* the candidate that executor_of has found last */
	struct pk_buf chosen;  /* pointers to candidates, in the order of choice */
	struct pk_buf victims;
	struct plan plan;
};

/* Returns the size of the part of `one` that serves the wanted resource `slot`. */
int64_t search_amount_of(const struct victim_search *s, const struct resource *one, int slot);

enum glance {
	GLANCE_HOPELESS,
	GLANCE_ROOM, /* it may need no new victims */
	GLANCE_VICTIMS,
};
/* Judges the agent by what each role holds there, without reading its tasks. For GLANCE_VICTIMS it
 * sets *priority to the least that the highest victim can have. */
enum glance search_glance(struct victim_search *s, const struct agent *g, bool has_evictions,
			  int32_t *priority);
/* Chooses the victims on the agent. Returns false if the request cannot get a place there. */
bool search_look_at(struct victim_search *s, struct agent *g, struct cost *cost);
void search_make_plan(struct victim_search *s, struct agent *g); /* after search_look_at */

#endif
