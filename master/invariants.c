/* The invariants of README.md, for tests and the simulator. */
#include "master/eviction/eviction.h"
#include "master/master_impl.h"

/* M2: subtracting one by one also finds a port that is given twice. */
static void take_out(struct resources *rest, const struct resources *part)
{
	for (size_t i = 0; i < part->count; i++) {
		if (part->all[i].kind->shared)
			PK_ASSERT(resources_find(rest, part->all[i].kind) != NULL);
		else
			resources_subtract(rest,
					   &(struct resources){ .all = &part->all[i], .count = 1 });
	}
}

static void check_usage(const struct usage *u, struct resources *rest, struct master_counts *sums)
{
	if (!u->held)
		return;
	take_out(rest, &u->resources);
	resources_add_quantities(&sums->used, &u->resources, 1);
}

static void check_resources(const struct agent *g, struct master_counts *sums)
{
	struct resources rest = { 0 };

	resources_copy(&rest, &g->total);
	resources_add_quantities(&sums->total, &g->total, 1);
	TAILQ_FOREACH_SAFE (t, &g->tasks, of_agent)
		check_usage(&t->usage, &rest, sums);
	TAILQ_FOREACH_SAFE (x, &g->executors, of_agent)
		check_usage(&x->usage, &rest, sums);
	TAILQ_FOREACH_SAFE (o, &g->offers, of_agent) {
		take_out(&rest, &o->resources);
		resources_add_quantities(&sums->offered, &o->resources, 1);
	}
	take_out(&rest, alloc_agent_free(g->alloc));
	for (size_t i = 0; i < rest.count; i++)
		PK_ASSERT(rest.all[i].kind->shared);
	resources_release(&rest);
}

static void check_agent(const struct master *m, const struct agent *g, struct master_counts *sums)
{
	bool present = g->state == AGENT_RECOVERED || g->state == AGENT_REGISTERED;

	PK_ASSERT((g->alloc != NULL) == present); /* M1 */
	PK_ASSERT((agent_at(m, g->pid) == g) == present);
	PK_ASSERT(!g->connected || g->state == AGENT_REGISTERED);
	PK_ASSERT(g->machine != NULL || drain_is_moving(g) || TAILQ_EMPTY(&g->inverse_offers));
	PK_ASSERT(g->state != AGENT_GONE || TAILQ_EMPTY(&g->tasks)); /* M5 */
	sums->agents[g->state]++;
	TAILQ_FOREACH_SAFE (o, &g->offers, of_agent) { /* M3 */
		PK_ASSERT(g->connected && !g->deactivated);
		PK_ASSERT(o->framework->active && !o->role->left);
	}
	TAILQ_FOREACH_SAFE (t, &g->tasks, of_agent) {
		PK_ASSERT(t->agent == g && task_find(t->framework, t->id) == t);
		PK_ASSERT(!t->usage.held || (present && !state_is_terminal(t->state))); /* M4 */
		PK_ASSERT(!t->framework->removed);                                      /* M5 */
		sums->tasks[t->state]++;
	}
	if (present)
		check_resources(g, sums);
}

static void check_sum(struct resources *counted, const struct resources *kept)
{
	PK_ASSERT(resources_equal(counted, kept));
	resources_release(counted);
}

/* M7 */
static void check_places(const struct master *m)
{
	size_t unaccounted = 0;

	for (const struct framework *f = m->frameworks; f != NULL; f = f->hh.next) {
		for (const struct resource_request *r = f->requests != NULL ? f->requests->all
									    : NULL;
		     r != NULL; r = r->hh.next) {
			PK_ASSERT(f->connected && r->placed <= r->count);
			unaccounted += r->placed;
		}
	}
	TAILQ_FOREACH_SAFE (p, &m->evictions->places, of_master) {
		PK_ASSERT(p->holder == NULL && !p->accepted);
		PK_ASSERT(!p->whole || p->victim_count == 0);
		unaccounted -= p->request != NULL;
	}
	PK_ASSERT(unaccounted == 0);
}

void master_check(const struct master *m)
{
	struct master_counts sums = { 0 };

	allocator_check(m->allocator);
	check_places(m);
	for (const struct agent *g = m->agents; g != NULL; g = g->hh.next)
		check_agent(m, g, &sums);
	for (int s = 0; s < TASK_STATES; s++) /* M6 */
		PK_ASSERT(state_is_terminal(s) || sums.tasks[s] == m->counts.tasks[s]);
	PK_ASSERT(memcmp(sums.agents, m->counts.agents, sizeof(sums.agents)) == 0);
	check_sum(&sums.total, &m->counts.total);
	check_sum(&sums.used, &m->counts.used);
	check_sum(&sums.offered, &m->counts.offered);
}
