#include "master/victims.h"

#include <math.h>

#include "base/mutant.h"
#include "master/master_impl.h"
#include "master/quota_ledger.h"
#include "mesosproto/resources_overlap.h"

#define NO_SLOT   (-1)
#define AGE_S_MIN 0.001 /* so that the smallest of the tasks that have not started goes first */

/* For each wanted resource: thousandths of a scalar, or the number of wanted ports or items. */
typedef int64_t amounts[REQUEST_NAMES_MAX];

/* What can only be evicted as a whole: a task, or a default executor with its tasks. */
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

struct option {
	struct agent *agent;
	struct cost cost;
};

enum obstacle { NO_ROOM, BARRED, GUARANTEE, LIMIT };
static const char *const obstacles[] = {
	[NO_ROOM] = "evicting tasks of lower priority would not make it fit on any agent that it "
		    "may use",
	[BARRED] = "the framework has declined a place, and cannot evict for a minute",
	[GUARANTEE] = "evicting would take a role below its quota guarantee",
	[LIMIT] = "it would take its role above its quota limit",
};

struct victim_search {
	struct master *master;
	const struct resource_request *request;
	const struct role *top; /* the asker's role with a quota, or NULL */
	bool may_evict;
	size_t width; /* of all amounts */
	amounts need, spare;
	struct kind_use {
		bool known, is_cpus;
		int slot; /* the wanted resource that it can serve, or NO_SLOT */
	} * kinds;        /* by the number of a kind */
	struct quota_ledger *ledger;
	enum obstacle obstacle;
	size_t work;
	struct pk_buf options;

	/* The agent that was looked at last. */
	struct candidate *candidates;
	size_t candidate_count, candidate_cap;
	struct pk_buf chosen; /* pointers to candidates, in the order of choice */
	struct pk_buf victims;
	struct plan plan;
};

/* ---- amounts --------------------------------------------------------------------------------- */

/* A reservation with labels belongs to one task of its framework. */
static bool is_usable(const struct framework_role *role, const struct resource_kind *kind)
{
	size_t depth = kind->spec->n_reservations;

	if (kind->revocable || kind->shared || kind->spec->disk != NULL)
		return false;
	return depth == 0 || (role_is_within(role->name, kind->role) &&
			      kind->spec->reservations[depth - 1]->labels == NULL &&
			      (depth == 1 || CAN(role->framework, RESERVATION_REFINEMENT)));
}

static const struct kind_use *use_of(struct victim_search *s, const struct resource_kind *kind)
{
	struct kind_use *use = &s->kinds[kind->number];
	const struct resources *wanted = &s->request->wanted;

	if (use->known)
		return use;
	*use = (struct kind_use){ true, strcmp(kind->name, "cpus") == 0, NO_SLOT };
	for (size_t i = 0; i < wanted->count && is_usable(s->request->role, kind); i++)
		if (wanted->all[i].kind->shape == kind->shape &&
		    strcmp(wanted->all[i].kind->name, kind->name) == 0)
			use->slot = (int)i;
	return use;
}

static int64_t amount_of(const struct victim_search *s, const struct resource *one, int slot)
{
	return one->kind->shape == RESOURCE_SCALAR
		       ? one->milli
		       : resource_overlap(one, &s->request->wanted.all[slot]);
}

/* The resources of an agent that a new place can have without further victims. */
struct room {
	amounts unreserved, reserved;
};

static void room_add(struct victim_search *s, struct room *room, const struct resources *r,
		     int sign)
{
	for (const struct resource *one = r->all; one < r->all + r->count; one++) {
		int slot = use_of(s, one->kind)->slot;

		if (slot != NO_SLOT)
			(one->kind->role != NULL
				 ? room->reserved
				 : room->unreserved)[slot] += sign * amount_of(s, one, slot);
	}
}

/* Sets `lack` to what the room lacks. An entry is negative where there is more than enough. Unused
 * resources that are kept for the guarantees of other roles do not count. */
static void lack_of(const struct victim_search *s, const struct room *room, amounts lack)
{
	for (size_t i = 0; i < s->width; i++)
		lack[i] = s->need[i] - room->reserved[i] -
			  (room->unreserved[i] < s->spare[i] ? room->unreserved[i] : s->spare[i]);
}

static bool lacks(const struct victim_search *s, const amounts lack)
{
	for (size_t i = 0; i < s->width; i++)
		if (lack[i] > 0)
			return true;
	return false;
}

/* ---- the candidates of one agent ------------------------------------------------------------- */

static struct candidate *candidate_new(struct victim_search *s, const struct framework_role *role)
{
	if (s->candidate_count == s->candidate_cap) {
		s->candidate_cap = s->candidate_cap > 0 ? 2 * s->candidate_cap : 32;
		s->candidates = pk_realloc(s->candidates,
					   s->candidate_cap * sizeof(*s->candidates));
	}
	struct candidate *c = &s->candidates[s->candidate_count++];
	*c = (struct candidate){ .role = role, .priority = role->priority };
	return c;
}

static bool ranks_below(const struct victim_search *s, const struct framework_role *role)
{
	int32_t asker = s->request->role->priority;

	return role->priority < asker ||
	       (MUTANT(master_evicts_equal_priority) && role->priority == asker);
}

static void candidate_add(struct victim_search *s, struct candidate *c, const struct usage *u,
			  double started_s)
{
	double age_s = fmax(started_s > 0 ? master_wall_s(s->master) - started_s : 0, AGE_S_MIN);
	const struct resources *r = &u->resources;

	if (!ranks_below(s, u->role))
		c->state = EXEMPT;
	if (u->role->priority > c->priority)
		c->priority = u->role->priority;
	for (const struct resource *one = r->all; one < r->all + r->count; one++) {
		const struct kind_use *use = use_of(s, one->kind);

		if (one->kind->volume != NULL)
			c->state = EXEMPT;
		if (use->is_cpus)
			c->lost_cpu_s += age_s * (double)one->milli / 1000;
		if (use->slot != NO_SLOT)
			c->gain[use->slot] += amount_of(s, one, use->slot);
	}
}

/* The candidates begin with one for each executor. Returns that of the task's executor, or NULL. */
static struct candidate *executor_of(struct victim_search *s, const struct task *t)
{
	for (size_t i = 0; t->executor_id != NULL && i < t->agent->executor_count; i++)
		if (task_runs_in(t, s->candidates[i].executor))
			return &s->candidates[i];
	return NULL;
}

static void add_task(struct victim_search *s, struct task *t)
{
	struct candidate *around = executor_of(s, t);
	/* A task that its framework is killing loses no work by an eviction. */
	double started_s = t->kill.len > 0 ? 0 : t->started_s;

	if (around != NULL && around->executor->runs_groups) {
		candidate_add(s, around, &t->usage, started_s);
		if (t->eviction != NULL)
			around->state = EXEMPT;
		around->task = t;
	} else if (t->eviction == NULL && ranks_below(s, t->usage.role) &&
		   (around == NULL || around->state != EXEMPT)) {
		struct candidate *c = candidate_new(s, t->usage.role);

		c->task = t;
		candidate_add(s, c, &t->usage, started_s);
	}
}

/* Lists the agent's candidates, and adds what earlier victims will leave to the room. */
static void list_candidates(struct victim_search *s, const struct agent *g, struct room *room)
{
	TAILQ_FOREACH_SAFE (x, &g->executors, of_agent) {
		struct candidate *c = candidate_new(s, x->usage.role);

		c->executor = x;
		candidate_add(s, c, &x->usage, 0);
	}
	TAILQ_FOREACH_SAFE (t, &g->tasks, of_agent) {
		s->work++;
		if (t->usage.held && task_is_leaving(s->master, t))
			room_add(s, room, &t->usage.resources, 1);
		else if (t->usage.held)
			add_task(s, t);
	}
	for (struct candidate *c = s->candidates; c < s->candidates + g->executor_count; c++) {
		const struct executor *x = c->executor;

		if (x->runs_groups && x->usage.held && c->task == NULL)
			room_add(s, room, &x->usage.resources, 1);
		if (c->task == NULL || !x->usage.held)
			c->state = EXEMPT;
	}
}

/* Adds the candidate's resources to `sum` and its tasks to `tasks`, unless that is NULL. */
static void collect(const struct victim_search *s, const struct candidate *c, struct resources *sum,
		    struct pk_buf *tasks)
{
	struct task *t = c->executor != NULL ? TAILQ_FIRST(&c->executor->agent->tasks) : c->task;

	if (c->executor != NULL)
		resources_add(sum, &c->executor->usage.resources);
	for (; t != NULL; t = c->executor != NULL ? TAILQ_NEXT(t, of_agent) : NULL) {
		if (c->executor != NULL && (!t->usage.held || !task_runs_in(t, c->executor) ||
					    task_is_leaving(s->master, t)))
			continue;
		resources_add(sum, &t->usage.resources);
		if (tasks != NULL)
			pk_buf_add(tasks, &t, sizeof(t));
	}
}

/* Adds the resources of the chosen candidates at or below the role `top` to `lost`. */
static void collect_lost(const struct victim_search *s, const struct role *top,
			 struct resources *lost)
{
	for (const struct candidate *c = s->candidates; c < s->candidates + s->candidate_count; c++)
		if (c->state == CHOSEN && role_is_within(c->role->name, top->name))
			collect(s, c, lost, NULL);
}

/* ---- the choice on one agent ----------------------------------------------------------------- */

static void note_obstacle(struct victim_search *s, enum obstacle obstacle)
{
	if (obstacle > s->obstacle)
		s->obstacle = obstacle;
}

static bool keeps_guarantee(struct victim_search *s, const struct candidate *c)
{
	const struct role *top = quota_role_of(s->master, c->role->name);
	struct resources lost = { 0 };

	if (top == NULL || top->quota->n_guarantees == 0)
		return true;
	collect_lost(s, top, &lost);
	bool keeps = quota_ledger_may_lose(s->ledger, top, &lost);
	resources_release(&lost);
	return keeps;
}

static bool helps(const struct victim_search *s, const struct candidate *c, const amounts lack)
{
	for (size_t i = 0; i < s->width; i++)
		if (lack[i] > 0 && c->gain[i] > 0)
			return true;
	return false;
}

static struct candidate *cheapest(struct victim_search *s, const amounts lack)
{
	struct candidate *best = NULL;

	for (struct candidate *c = s->candidates; c < s->candidates + s->candidate_count; c++)
		if (c->state == OPEN &&
		    (best == NULL || c->priority < best->priority ||
		     (c->priority == best->priority && c->lost_cpu_s < best->lost_cpu_s)) &&
		    helps(s, c, lack))
			best = c;
	return best;
}

static bool all_would_do(const struct victim_search *s, const amounts lack)
{
	amounts left;

	memcpy(left, lack, sizeof(left));
	for (const struct candidate *c = s->candidates; c < s->candidates + s->candidate_count; c++)
		for (size_t i = 0; c->state == OPEN && i < s->width; i++)
			left[i] -= c->gain[i];
	return !lacks(s, left);
}

/* Spares the chosen candidates that later ones have made needless, the dearest first. */
static void spare_needless(struct victim_search *s, amounts lack)
{
	struct candidate **chosen = (void *)s->chosen.data;

	for (size_t at = s->chosen.len / sizeof(*chosen); at-- > 0;) {
		struct candidate *c = chosen[at];
		bool needed = MUTANT(master_evicts_too_many);

		for (size_t i = 0; i < s->width; i++)
			needed = needed || lack[i] + c->gain[i] > 0;
		for (size_t i = 0; !needed && i < s->width; i++)
			lack[i] += c->gain[i];
		if (!needed)
			c->state = OPEN;
	}
}

/* Chooses candidates until nothing lacks. Returns false if that is not possible. */
static bool choose(struct victim_search *s, amounts lack)
{
	if (!all_would_do(s, lack))
		return false;
	if (lacks(s, lack) && !s->may_evict) {
		note_obstacle(s, BARRED);
		return false;
	}
	pk_buf_clear(&s->chosen);
	while (lacks(s, lack)) {
		struct candidate *c = cheapest(s, lack);

		if (c == NULL) {
			note_obstacle(s, GUARANTEE);
			return false;
		}
		c->state = CHOSEN;
		if (!keeps_guarantee(s, c)) {
			c->state = EXEMPT;
			continue;
		}
		pk_buf_add(&s->chosen, &c, sizeof(c));
		for (size_t i = 0; i < s->width; i++)
			lack[i] -= c->gain[i];
	}
	spare_needless(s, lack);
	return true;
}

/* Takes the wanted resources out of `pool`, reserved ones first, since they cost no quota. */
static void take_wanted(struct victim_search *s, const struct resources *pool)
{
	amounts lack;

	memcpy(lack, s->need, sizeof(lack));
	for (int reserved = 1; reserved >= 0; reserved--) {
		for (const struct resource *one = pool->all; one < pool->all + pool->count; one++) {
			int slot = use_of(s, one->kind)->slot;

			if (slot == NO_SLOT || lack[slot] <= 0 ||
			    (one->kind->role != NULL) != reserved)
				continue;
			struct resource wanted = s->request->wanted.all[slot];
			if (one->kind->shape == RESOURCE_SCALAR)
				wanted.milli = lack[slot];
			resource_add_overlap(&s->plan.resources, one, &wanted);
			lack[slot] -= amount_of(s, one, slot);
		}
	}
}

/* Fills s->plan from the chosen candidates. */
static void make_plan(struct victim_search *s, struct agent *g)
{
	struct resources pool = { 0 }, taken = { 0 };

	resources_copy(&pool, alloc_agent_free(g->alloc));
	TAILQ_FOREACH_SAFE (o, &g->offers, of_agent)
		resources_add(&pool, &o->resources);
	TAILQ_FOREACH_SAFE (t, &g->tasks, of_agent)
		if (t->usage.held && task_is_leaving(s->master, t))
			resources_add(&pool, &t->usage.resources);
	TAILQ_FOREACH_SAFE (x, &g->executors, of_agent)
		if (x->usage.held && executor_is_leaving(s->master, x))
			resources_add(&pool, &x->usage.resources);
	pk_buf_clear(&s->victims);
	for (const struct candidate *c = s->candidates; c < s->candidates + s->candidate_count; c++)
		if (c->state == CHOSEN)
			collect(s, c, &pool, &s->victims);
	TAILQ_FOREACH_SAFE (p, &g->places, of_agent) {
		resources_add_common(&taken, &p->resources, &pool);
		resources_subtract(&pool, &taken);
		resources_release(&taken);
	}
	resources_release(&s->plan.resources);
	take_wanted(s, &pool);
	resources_release(&pool);
	s->plan.agent = g;
	s->plan.victims = (void *)s->victims.data;
	s->plan.victim_count = s->victims.len / sizeof(struct task *);
}

static bool keeps_limit(struct victim_search *s, struct agent *g)
{
	struct resources lost = { 0 };

	if (s->top == NULL || s->top->quota->n_limits == 0 || MUTANT(master_evicts_above_limit))
		return true;
	make_plan(s, g);
	collect_lost(s, s->top, &lost);
	bool keeps = quota_ledger_may_gain(s->ledger, s->top, &s->plan.resources, &lost);
	resources_release(&lost);
	if (!keeps)
		note_obstacle(s, LIMIT);
	return keeps;
}

/* Chooses the victims on the agent. Returns false if the request cannot get a place there. */
static bool look_at(struct victim_search *s, struct agent *g, struct cost *cost)
{
	struct room room = { 0 };
	amounts lack = { 0 };

	s->work++;
	s->candidate_count = 0;
	if (g->alloc == NULL || agent_obstacle(s->master, g) != NULL)
		return false;
	room_add(s, &room, alloc_agent_free(g->alloc), 1);
	TAILQ_FOREACH_SAFE (o, &g->offers, of_agent)
		room_add(s, &room, &o->resources, 1);
	TAILQ_FOREACH_SAFE (p, &g->places, of_agent)
		room_add(s, &room, &p->resources, -1);
	lack_of(s, &room, lack);
	*cost = (struct cost){ .priority = INT32_MIN,
			       .waits = lacks(s, lack),
			       .rescinds = !TAILQ_EMPTY(&g->offers) };
	if (cost->waits) {
		list_candidates(s, g, &room);
		lack_of(s, &room, lack);
		if (!choose(s, lack))
			return false;
	}
	for (const struct candidate *c = s->candidates; c < s->candidates + s->candidate_count;
	     c++) {
		if (c->state != CHOSEN)
			continue;
		cost->evicts = true;
		cost->candidates++;
		cost->lost_cpu_s += c->lost_cpu_s;
		if (c->priority > cost->priority)
			cost->priority = c->priority;
	}
	return admission_obstacle(s->master, s->request->role, g) == NULL && keeps_limit(s, g);
}

/* ---- the choice among agents ----------------------------------------------------------------- */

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
	for (size_t i = 0; i < s->width; i++)
		s->spare[i] = quota_ledger_spare(s->ledger, s->top,
						 s->request->wanted.all[i].kind->name);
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
		s->need[i] = amount_of(s, &r->wanted.all[i], (int)i);
	s->kinds = pk_alloc((resource_kinds_mark(m->kinds) + 1) * sizeof(*s->kinds));
	read_quotas(s);
	s->work = HASH_COUNT(m->offers);
	for (struct agent *g = r->agent_id != NULL ? agent_find(m, r->agent_id) : m->agents;
	     g != NULL; g = r->agent_id != NULL ? NULL : g->hh.next) {
		struct option option = { .agent = g };

		if (look_at(s, g, &option.cost))
			pk_buf_add(&s->options, &option, sizeof(option));
	}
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

/* The places made since the first look have changed their agents and the quotas, so the best option
 * is looked at again until its cost holds. */
const struct plan *victim_search_next(struct victim_search *s, const char **obstacle)
{
	if (s->plan.agent != NULL)
		read_quotas(s);
	for (struct option *best; (best = best_option(s)) != NULL;) {
		struct cost before = best->cost;

		if (!look_at(s, best->agent, &best->cost)) {
			best->agent = NULL;
		} else if (!is_cheaper(&before, &best->cost)) {
			make_plan(s, best->agent);
			*obstacle = NULL;
			return &s->plan;
		}
	}
	*obstacle = obstacles[s->obstacle];
	return NULL;
}

size_t victim_search_work(const struct victim_search *s)
{
	return s->work;
}

void victim_search_free(struct victim_search *s)
{
	resources_release(&s->plan.resources);
	pk_buf_release(&s->victims);
	pk_buf_release(&s->chosen);
	pk_buf_release(&s->options);
	quota_ledger_free(s->ledger);
	free(s->candidates);
	free(s->kinds);
	free(s);
}
