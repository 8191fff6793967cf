/*
 * An agent's revocable resources. Its total holds its newest estimate, or what is in use if that is
 * more, and sinks to the estimate as those tasks end.
 */
#include "master/master_impl.h"

static void add_if_revocable(struct resources *to, const struct resources *from, bool revocable)
{
	for (size_t i = 0; i < from->count; i++)
		if (from->all[i].kind->revocable == revocable)
			resources_add_one(to, &from->all[i]);
}

static bool has_revocable(const struct resources *r)
{
	for (size_t i = 0; i < r->count; i++)
		if (r->all[i].kind->revocable)
			return true;
	return false;
}

static int64_t milli_of_kind(const struct resources *r, const struct resource_kind *kind)
{
	const struct resource *found = resources_find(r, kind);

	return found != NULL ? found->milli : 0;
}

void agent_trim_revocable(struct master *m, struct agent *g)
{
	struct resources total = { 0 };

	if (g->alloc == NULL || !has_revocable(&g->total))
		return;
	resources_copy(&total, &g->total);
	for (size_t i = 0; i < g->total.count; i++) {
		struct resource excess = g->total.all[i];
		int64_t unused = milli_of_kind(alloc_agent_free(g->alloc), excess.kind);

		if (!excess.kind->revocable || excess.kind->shape != RESOURCE_SCALAR ||
		    excess.kind->whole)
			continue;
		excess.milli -= milli_of_kind(&g->estimate, excess.kind);
		excess.milli = excess.milli < unused ? excess.milli : unused;
		if (excess.milli > 0)
			resources_subtract(&total,
					   &(struct resources){ .all = &excess, .count = 1 });
	}
	agent_set_total(m, g, &total);
	resources_release(&total);
}

/* Offers of ordinary resources stay. A launch on a rescinded offer is lost, and Spark shuns an
 * agent on which it has lost two tasks. */
void agent_take_estimate(struct master *m, struct agent *g, const struct resources *estimate)
{
	struct resources total = { 0 };

	resources_release(&g->estimate);
	add_if_revocable(&g->estimate, estimate, true);
	agent_trim_revocable(m, g);
	add_if_revocable(&total, &g->total, false);
	resources_add(&total, &g->estimate);
	if (!resources_contain(&total, &g->total)) {
		TAILQ_FOREACH_SAFE (o, &g->offers, of_agent)
			if (has_revocable(&o->resources))
				offer_rescind(m, o);
		agent_let_go_all(m, g);
	}
	agent_set_total(m, g, &total);
	agent_hold_all(m, g);
	resources_release(&total);
}
