#include "master/views/role_sums.h"

#define ITEMS_MAX 1000000000 /* counted of one range, so that sums cannot overflow */

static struct role_sum *sum_of(struct role_sums *s, struct pk_bytes name)
{
	static const Mesos__Quota__QuotaConfig no_quota = MESOS__QUOTA__QUOTA_CONFIG__INIT;
	struct role_sum *r;

	HASH_FIND(hh, s->all, name.data, name.len, r);
	if (r != NULL)
		return r;
	const uint8_t *slash = memrchr(name.data, '/', name.len);
	r = pk_arena_alloc(&s->memory, sizeof(*r));
	r->name = pk_arena_text(&s->memory, name);
	r->weight = 1;
	r->quota = &no_quota;
	HASH_ADD_KEYPTR(hh, s->all, r->name, name.len, r);
	if (slash != NULL)
		r->parent = sum_of(s, pk_bytes(name.data, (size_t)(slash - name.data)));
	return r;
}

static struct role_amount *amount_of(struct role_sums *s, struct role_sum *r,
				     const struct resource_kind *kind)
{
	struct role_amount **at = &r->amounts;

	while (*at != NULL && strcmp((*at)->name, kind->name) < 0)
		at = &(*at)->next;
	if (*at == NULL || strcmp((*at)->name, kind->name) != 0) {
		struct role_amount *fresh = pk_arena_alloc(&s->memory, sizeof(*fresh));

		fresh->next = *at;
		fresh->name = kind->name;
		fresh->scalar = kind->shape == RESOURCE_SCALAR;
		*at = fresh;
	}
	return *at;
}

static int64_t quantity(const struct resource *one)
{
	int64_t items = (int64_t)one->count;

	if (one->kind->shape == RESOURCE_SCALAR)
		return one->milli;
	for (size_t i = 0; one->kind->shape == RESOURCE_RANGES && i < one->count; i++) {
		uint64_t span = one->ranges[i].end - one->ranges[i].begin;

		items += span < ITEMS_MAX ? (int64_t)span : ITEMS_MAX;
	}
	return items * 1000;
}

static void add_one(struct role_sums *s, const char *role, enum role_measure measure,
		    const struct resource *one)
{
	bool consumes = measure == ROLE_RESERVED ||
			(measure == ROLE_ALLOCATED && one->kind->role == NULL &&
			 !one->kind->revocable);
	int64_t milli = quantity(one);

	for (struct role_sum *r = sum_of(s, pk_bytes_str(role)); r != NULL; r = r->parent) {
		struct role_amount *amount = amount_of(s, r, one->kind);

		amount->milli[measure] += milli;
		amount->milli[ROLE_CONSUMED] += consumes ? milli : 0;
		amount->milli[ROLE_HELD] += measure != ROLE_RESERVED ? milli : 0;
	}
}

static void add_usage(struct role_sums *s, const struct usage *u)
{
	for (size_t i = 0; u->held && i < u->resources.count; i++)
		add_one(s, u->role->name, ROLE_ALLOCATED, &u->resources.all[i]);
}

static void add_agent(struct role_sums *s, const struct agent *g)
{
	const struct executor *x;
	const struct offer *o;
	const struct task *t;

	for (size_t i = 0; i < g->total.count; i++) {
		if (g->total.all[i].kind->role != NULL)
			add_one(s, g->total.all[i].kind->role, ROLE_RESERVED, &g->total.all[i]);
	}
	TAILQ_FOREACH (t, &g->tasks, of_agent)
		add_usage(s, &t->usage);
	TAILQ_FOREACH (x, &g->executors, of_agent)
		add_usage(s, &x->usage);
	TAILQ_FOREACH (o, &g->offers, of_agent) {
		for (size_t i = 0; i < o->resources.count; i++)
			add_one(s, o->role->name, ROLE_OFFERED, &o->resources.all[i]);
	}
}

static void add_framework(struct role_sums *s, const struct framework *f)
{
	for (size_t i = 0; !f->removed && i < f->role_count; i++) {
		if (f->roles[i]->left && f->roles[i]->used.count == 0)
			continue;
		struct role_sum *r = sum_of(s, pk_bytes_str(f->roles[i]->name));
		struct role_member *member = pk_arena_alloc(&s->memory, sizeof(*member));
		*member = (struct role_member){ r->members, f };
		r->members = member;
		r->member_count++;
	}
}

static void add_settings(struct role_sums *s, const struct role *role)
{
	if (role->has_priority)
		sum_of(s, pk_bytes_str(role->name));
	if (role->weight != 0)
		sum_of(s, pk_bytes_str(role->name))->weight = role->weight;
	if (role->quota != NULL && role->quota->n_guarantees + role->quota->n_limits > 0)
		sum_of(s, pk_bytes_str(role->name))->quota = role->quota;
}

static int compare_names(const struct role_sum *a, const struct role_sum *b)
{
	return strcmp(a->name, b->name);
}

void role_sums_init(struct role_sums *s, const struct master *m)
{
	*s = (struct role_sums){ 0 };
	if (m->cfg.roles != NULL) {
		sum_of(s, pk_bytes_str("*"));
		for (const char *const *name = m->cfg.roles; *name != NULL; name++)
			sum_of(s, pk_bytes_str(*name));
	}
	for (const struct role *role = m->roles; role != NULL; role = role->hh.next)
		add_settings(s, role);
	for (const struct framework *f = m->frameworks; f != NULL; f = f->hh.next)
		add_framework(s, f);
	for (const struct agent *g = m->agents; g != NULL; g = g->hh.next) {
		if (g->alloc != NULL)
			add_agent(s, g);
	}
	HASH_SORT(s->all, compare_names);
}

void role_sums_release(struct role_sums *s)
{
	HASH_CLEAR(hh, s->all);
	pk_arena_release(&s->memory);
}
