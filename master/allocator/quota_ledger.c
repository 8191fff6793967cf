#include "master/allocator/quota_ledger.h"

#include <math.h>

#include "master/eviction/eviction.h"
#include "master/master_impl.h"

/* The quantities that will be added to, and taken from, what the allocator counts as consumed. */
struct changes {
	struct resources coming, going;
};

struct account {
	UT_hash_handle hh; /* in quota_ledger.accounts, by the name of `top` */
	const struct role *top;
	struct changes changes;
};

struct quota_ledger {
	struct master *master;
	struct account *accounts;
	struct changes cluster;
};

static bool has_quota(const struct role *r)
{
	return r != NULL && r->quota != NULL && r->quota->n_guarantees + r->quota->n_limits > 0;
}

const struct role *quota_role_of(const struct master *m, const char *name)
{
	const struct role *top;

	HASH_FIND(hh, m->roles, name, strcspn(name, "/"), top);
	return has_quota(top) ? top : NULL;
}

static bool counts(const struct resource_kind *kind)
{
	return kind->role == NULL && !kind->revocable;
}

int64_t quota_milli(const struct resources *r, const char *name)
{
	int64_t milli = 0;

	for (size_t i = 0; i < r->count; i++)
		if (counts(r->all[i].kind) && strcmp(r->all[i].kind->name, name) == 0)
			milli += r->all[i].milli;
	return milli;
}

static int64_t milli_of(const Mesos__Value__Scalar *v)
{
	return llround(v->value * 1000);
}

const char *quota_exceeded(const struct master *m, const struct role *top,
			   const struct resources *r)
{
	for (size_t i = 0; top != NULL && i < top->quota->n_limits; i++) {
		const char *name = top->quota->limits[i]->key;

		if (quota_milli(r, name) > 0 && allocator_consumed(m->allocator, top->name, name) >
							milli_of(top->quota->limits[i]->value))
			return name;
	}
	return NULL;
}

/* ---- booking --------------------------------------------------------------------------------- */

static struct account *account_of(const struct quota_ledger *l, const struct role *top)
{
	struct account *a = NULL;

	if (top != NULL)
		HASH_FIND_STR(l->accounts, top->name, a);
	return a;
}

static void changes_add(struct changes *c, const struct resources *r, bool coming)
{
	for (size_t i = 0; i < r->count; i++)
		if (counts(r->all[i].kind))
			resources_add_quantities(
				coming ? &c->coming : &c->going,
				&(struct resources){ .all = &r->all[i], .count = 1 }, 1);
}

static void book(struct quota_ledger *l, const char *role, const struct resources *r, bool coming)
{
	struct account *a = account_of(l, quota_role_of(l->master, role));

	changes_add(&l->cluster, r, coming);
	if (a != NULL)
		changes_add(&a->changes, r, coming);
}

static void book_agent(struct quota_ledger *l, struct agent *g)
{
	const struct master *m = l->master;

	if (g == NULL || g->visit == m->visit)
		return;
	g->visit = m->visit;
	TAILQ_FOREACH_SAFE (t, &g->tasks, of_agent)
		if (t->usage.held && task_is_leaving(m, t))
			book(l, t->usage.role->name, &t->usage.resources, false);
	TAILQ_FOREACH_SAFE (x, &g->executors, of_agent)
		if (x->usage.held && executor_is_leaving(m, x))
			book(l, x->usage.role->name, &x->usage.resources, false);
	TAILQ_FOREACH_SAFE (p, &g->places, of_agent)
		book(l, p->role, &p->resources, true);
}

struct quota_ledger *quota_ledger_new(struct master *m)
{
	struct quota_ledger *l = pk_alloc(sizeof(*l));
	struct eviction *e;

	l->master = m;
	for (const struct role *r = m->roles; r != NULL; r = r->hh.next) {
		if (!has_quota(r))
			continue;
		struct account *a = pk_alloc(sizeof(*a));
		a->top = r;
		HASH_ADD_KEYPTR(hh, l->accounts, r->name, strlen(r->name), a);
	}
	if (l->accounts == NULL)
		return l;
	for (const struct offer *o = m->offers; o != NULL; o = o->hh.next)
		book(l, o->role->name, &o->resources, false);
	m->visit++;
	TAILQ_FOREACH_SAFE (p, &m->evictions->places, of_master)
		book_agent(l, p->agent);
	LIST_FOREACH (e, &m->evictions->under_way, of_master)
		book_agent(l, e->task->agent);
	return l;
}

static void changes_release(struct changes *c)
{
	resources_release(&c->coming);
	resources_release(&c->going);
}

void quota_ledger_free(struct quota_ledger *l)
{
	if (l == NULL)
		return;
	struct account *a = l->accounts, *next;
	HASH_CLEAR(hh, l->accounts);
	for (; a != NULL; a = next) {
		next = a->hh.next;
		changes_release(&a->changes);
		free(a);
	}
	changes_release(&l->cluster);
	free(l);
}

/* ---- questions ------------------------------------------------------------------------------- */

static int64_t change_of(const struct changes *c, const char *name)
{
	return resources_milli(&c->coming, name) - resources_milli(&c->going, name);
}

static int64_t consumed(const struct quota_ledger *l, const struct role *top, const char *name)
{
	return allocator_consumed(l->master->allocator, top->name, name) +
	       change_of(&account_of(l, top)->changes, name);
}

bool quota_ledger_may_lose(const struct quota_ledger *l, const struct role *top,
			   const struct resources *lost)
{
	for (size_t i = 0; i < top->quota->n_guarantees; i++) {
		const char *name = top->quota->guarantees[i]->key;
		int64_t milli = quota_milli(lost, name);

		if (milli > 0 &&
		    consumed(l, top, name) - milli < milli_of(top->quota->guarantees[i]->value))
			return false;
	}
	return true;
}

int64_t quota_ledger_surplus(const struct quota_ledger *l, const struct role *top, const char *name)
{
	for (size_t i = 0; i < top->quota->n_guarantees; i++) {
		if (strcmp(top->quota->guarantees[i]->key, name) != 0)
			continue;
		int64_t surplus = consumed(l, top, name) -
				  milli_of(top->quota->guarantees[i]->value);
		return surplus > 0 ? surplus : 0;
	}
	return INT64_MAX;
}

bool quota_ledger_may_gain(const struct quota_ledger *l, const struct role *top,
			   const struct resources *gained, const struct resources *lost)
{
	for (size_t i = 0; i < top->quota->n_limits; i++) {
		const char *name = top->quota->limits[i]->key;
		int64_t milli = quota_milli(gained, name);

		if (milli > 0 && consumed(l, top, name) + milli - quota_milli(lost, name) >
					 milli_of(top->quota->limits[i]->value))
			return false;
	}
	return true;
}

static int64_t unmet(const struct quota_ledger *l, const struct role *top, const char *name)
{
	int64_t missing = 0;

	for (size_t i = 0; top != NULL && i < top->quota->n_guarantees; i++)
		if (strcmp(top->quota->guarantees[i]->key, name) == 0)
			missing = milli_of(top->quota->guarantees[i]->value) -
				  consumed(l, top, name);
	return missing > 0 ? missing : 0;
}

int64_t quota_ledger_spare(const struct quota_ledger *l, const struct role *top, const char *name)
{
	int64_t of_all = 0, own = unmet(l, top, name);

	for (const struct account *a = l->accounts; a != NULL; a = a->hh.next)
		of_all += unmet(l, a->top, name);
	if (of_all == own)
		return INT64_MAX;
	int64_t spare = allocator_open_free(l->master->allocator, name) -
			change_of(&l->cluster, name) - of_all;
	return own + (spare > 0 ? spare : 0);
}
