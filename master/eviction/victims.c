/* The choice among agents. */
#include <math.h>

#include "base/mutant.h"
#include "master/eviction/victims_impl.h"

/* Reading a task mostly waits for memory. A search that has found a plan reads no more than these. */
#define TASKS_ENOUGH 10000

/* An agent that needs victims, before its tasks were read. */
struct prospect {
	struct agent *agent;
	int32_t priority; /* from search_glance */
	uint32_t number;
	double started_s; /* of its newest task */
};

/* An agent on which the request can get a place; NULL once it cannot any more. */
struct option {
	struct agent *agent;
	struct cost cost;
};

static const char *const obstacles[] = {
	[NO_ROOM] = ("evicting tasks of lower priority would not make it fit on any agent that it "
		     "may use"),
	[BARRED] = "the framework has declined a place, and cannot evict for a minute",
	[GUARANTEE] = "evicting would take a role below its quota guarantee",
	[LIMIT] = "it would take its role above its quota limit",
};

static bool is_cheaper(const struct cost *a, const struct cost *b)
{
	if (a->evicts != b->evicts)
		return b->evicts;
	if (a->priority != b->priority)
		return a->priority < b->priority;
	if (a->lost_cpu_s != b->lost_cpu_s)
		return a->lost_cpu_s < b->lost_cpu_s;
	if (a->candidates != b->candidates)
		return a->candidates < b->candidates;
	return a->waits != b->waits ? b->waits : !a->rescinds && b->rescinds;
}

static void read_quotas(struct victim_search *s)
{
	quota_ledger_free(s->ledger);
	s->ledger = quota_ledger_new(s->master);
	s->near_limit = s->top != NULL && !MUTANT(master_evicts_above_limit) &&
			!quota_ledger_may_gain(s->ledger, s->top, &s->request->wanted,
					       &(struct resources){ 0 });
	for (size_t i = 0; i < s->width; i++)
		s->spare[i] = quota_ledger_spare(s->ledger, s->top,
						 s->request->wanted.all[i].kind->name);
}

static void add_option(struct victim_search *s, struct agent *g)
{
	struct option option = { .agent = g };

	if (search_look_at(s, g, &option.cost))
		pk_buf_add(&s->options, &option, sizeof(option));
}

static int compare_prospects(const void *left, const void *right)
{
	const struct prospect *a = left, *b = right;

	if (a->priority != b->priority)
		return a->priority < b->priority ? -1 : 1;
	if (a->started_s != b->started_s)
		return a->started_s > b->started_s ? -1 : 1;
	return (a->number > b->number) - (a->number < b->number);
}

static void glance_at_agents(struct victim_search *s)
{
	struct master *m = s->master;
	const char *only = s->request->agent_id;
	struct eviction *e;

	m->visit++;
	LIST_FOREACH (e, &m->evictions->under_way, of_master)
		if (e->task->agent != NULL)
			e->task->agent->visit = m->visit;
	for (struct agent *g = only != NULL ? agent_find(m, only) : m->agents; g != NULL;
	     g = only != NULL ? NULL : g->hh.next) {
		struct prospect p = { .agent = g, .number = g->number, .started_s = INFINITY };
		enum glance glance = search_glance(
			s, g, g->visit == m->visit || !TAILQ_EMPTY(&g->places), &p.priority);
		const struct task *last = TAILQ_LAST(&g->tasks, tasks);

		s->work++;
		if (glance == GLANCE_ROOM)
			add_option(s, g);
		if (glance != GLANCE_VICTIMS)
			continue;
		if (last != NULL && last->started_s > 0)
			p.started_s = last->started_s;
		pk_buf_add(&s->prospects, &p, sizeof(p));
	}
	if (s->prospects.len > 0)
		qsort(s->prospects.data, s->prospects.len / sizeof(struct prospect),
		      sizeof(struct prospect), compare_prospects);
	s->tasks_enough = s->tasks_seen + TASKS_ENOUGH;
}

struct victim_search *victim_search_new(struct master *m, const struct resource_request *r,
					bool may_evict)
{
	struct victim_search *s = pk_alloc(sizeof(*s));

	PK_ASSERT(r->flaw == NULL);
	s->master = m;
	s->request = r;
	s->top = quota_role_of(m, r->role->name);
	s->may_evict = may_evict;
	s->width = r->wanted.count;
	for (size_t i = 0; i < s->width; i++)
		s->need[i] = search_amount_of(s, &r->wanted.all[i], (int)i);
	s->kinds = pk_alloc((resource_kinds_mark(m->kinds) + 1) * sizeof(*s->kinds));
	read_quotas(s);
	glance_at_agents(s);
	return s;
}

static struct option *best_option(const struct victim_search *s)
{
	struct option *all = (void *)s->options.data, *best = NULL;

	for (size_t i = 0; i < s->options.len / sizeof(*all); i++)
		if (all[i].agent != NULL && (best == NULL || is_cheaper(&all[i].cost, &best->cost)))
			best = &all[i];
	return best;
}

/* Looks at further prospects while one may be better than the best option, and returns the best. */
static struct option *best_after_prospects(struct victim_search *s)
{
	const struct prospect *all = (void *)s->prospects.data;
	const struct option *best = best_option(s);
	size_t options_len = s->options.len;
	bool found = best != NULL;

	if (found && !best->cost.evicts)
		return best_option(s);
	while (s->prospects_seen < s->prospects.len / sizeof(*all) &&
	       (!found || s->tasks_seen < s->tasks_enough)) {
		add_option(s, all[s->prospects_seen++].agent);
		found = found || s->options.len > options_len;
	}
	return best_option(s);
}

/* The places made since the first look have changed their agents and the quotas, so the best option
 * is looked at again until its cost holds. */
const struct plan *victim_search_next(struct victim_search *s, const char **obstacle)
{
	if (s->plan.agent != NULL)
		read_quotas(s);
	for (struct option *best; (best = best_after_prospects(s)) != NULL;) {
		struct cost before = best->cost;

		if (!search_look_at(s, best->agent, &best->cost)) {
			best->agent = NULL;
		} else if (!is_cheaper(&before, &best->cost)) {
			search_make_plan(s, best->agent);
			*obstacle = NULL;
			return &s->plan;
		}
	}
	*obstacle = obstacles[s->obstacle];
	return NULL;
}

size_t victim_search_work(const struct victim_search *s)
{
	return s->work + s->tasks_seen;
}

void victim_search_free(struct victim_search *s)
{
	resources_release(&s->plan.resources);
	pk_buf_release(&s->victims);
	pk_buf_release(&s->chosen);
	pk_buf_release(&s->options);
	pk_buf_release(&s->prospects);
	quota_ledger_free(s->ledger);
	free(s->candidates);
	free(s->kinds);
	free(s);
}
