/*
 * master/eviction/victims.h - finds the agent on which a request fits at the least cost. It changes nothing.
 *
 * On each agent the resources count that are free, on offer or about to be left by earlier victims,
 * less the places there. If they are not enough, tasks of strictly lower priority are added: the
 * lowest priority first, and then the least work lost, which is cpus times age. Then every task
 * that is not needed after all is spared. The tasks of a default executor end together, so they are
 * chosen together.
 *
 * The best agent needs no victims. Otherwise its highest victim has the lowest priority, and then
 * its victims lose the least work. A search reads the tasks of the agents with the lowest priorities
 * and the newest tasks first, and makes do with the best plan after 10,000 tasks.
 */
#ifndef PK_MASTER_VICTIMS_H
#define PK_MASTER_VICTIMS_H

#include "master/eviction/eviction.h"

struct plan {
	struct agent *agent;
	struct resources resources; /* of the place, as the agent has them */
	struct task **victims;
	size_t victim_count;
};

struct victim_search;

/* Looks at every agent that the request admits. Without `may_evict` no plan has victims. Places
 * must not be held. Until the search is freed, only place_make may change the master. */
struct victim_search *victim_search_new(struct master *m, const struct resource_request *r,
					bool may_evict);
void victim_search_free(struct victim_search *s);
/* Returns the best plan for one more of the requests, borrowed until the next call. Returns NULL if
 * there is none, with the reason as a constant sentence in *obstacle. */
const struct plan *victim_search_next(struct victim_search *s, const char **obstacle);
size_t victim_search_work(const struct victim_search *s); /* tasks and agents looked at so far */

#endif
