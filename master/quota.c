/* Quotas: guarantees and limits of top-level roles. */
#include "master/master_impl.h"

#include <math.h>

/* A QuotaConfig in thousandths. An entry that is not valid has a negative amount. */
struct quota {
	struct alloc_quantity guarantees[ALLOC_NAMES_MAX], limits[ALLOC_NAMES_MAX];
	size_t guarantee_count, limit_count;
};

static struct alloc_quantity quantity_of(const char *name, const Mesos__Value__Scalar *v)
{
	bool valid = name != NULL && *name != 0 && v != NULL && v->value >= 0 &&
		     v->value <= RESOURCE_SCALAR_MAX;

	return (struct alloc_quantity){ name != NULL ? name : "",
					valid ? llround(v->value * 1000) : -1 };
}

static struct quota quota_of(const Mesos__Quota__QuotaConfig *c)
{
	struct quota q = { .guarantee_count = c->n_guarantees, .limit_count = c->n_limits };

	for (size_t i = 0; i < c->n_guarantees; i++)
		q.guarantees[i] = quantity_of(c->guarantees[i]->key, c->guarantees[i]->value);
	for (size_t i = 0; i < c->n_limits; i++)
		q.limits[i] = quantity_of(c->limits[i]->key, c->limits[i]->value);
	return q;
}

static int64_t amount_of(const struct alloc_quantity *all, size_t count, const char *name,
			 int64_t otherwise)
{
	for (size_t i = 0; i < count; i++)
		if (strcmp(all[i].name, name) == 0)
			return all[i].milli;
	return otherwise;
}

static double units(int64_t milli)
{
	return (double)milli / 1000;
}

static const char *amounts_fault(struct master *m, const struct alloc_quantity *all, size_t count,
				 const char *what)
{
	for (size_t i = 0; i < count; i++) {
		if (all[i].milli < 0)
			return scratch_printf(m,
					      "Invalid %s configuration for '%.100s': Negative "
					      "values not supported, nor values above 1e11",
					      what, all[i].name);
		if (amount_of(all, i, all[i].name, -1) >= 0)
			return scratch_printf(m, "Duplicate %s for '%.100s'", what, all[i].name);
	}
	return NULL;
}

const char *quota_fault(struct master *m, const Mesos__Quota__QuotaConfig *c)
{
	if (role_fault(c->role) != NULL)
		return scratch_printf(m, "Invalid role '%.100s': %s", c->role, role_fault(c->role));
	if (strcmp(c->role, "*") == 0)
		return "Setting quota for the default '*' role is not supported";
	if (strchr(c->role, '/') != NULL)
		return scratch_printf(
			m,
			"Quota on nested role '%s' is not supported: set it on the top-level role",
			c->role);
	if (c->n_guarantees > ALLOC_NAMES_MAX || c->n_limits > ALLOC_NAMES_MAX)
		return scratch_printf(m, "A quota names at most %d resources", ALLOC_NAMES_MAX);
	struct quota q = quota_of(c);
	const char *fault = amounts_fault(m, q.guarantees, q.guarantee_count, "guarantee");
	if (fault == NULL)
		fault = amounts_fault(m, q.limits, q.limit_count, "limit");
	for (size_t i = 0; fault == NULL && i < q.guarantee_count; i++) {
		const struct alloc_quantity *g = &q.guarantees[i];
		int64_t limit = amount_of(q.limits, q.limit_count, g->name, INT64_MAX);

		if (g->milli > limit)
			fault = scratch_printf(
				m,
				"'QuotaConfig.guarantees' { %s: %g } is not contained within the "
				"'QuotaConfig.limits' { %s: %g }",
				g->name, units(g->milli), g->name, units(limit));
	}
	return fault;
}

struct role *role_set_quota(struct master *m, const Mesos__Quota__QuotaConfig *config)
{
	struct role *r = role_of(m, config->role);
	struct quota q = quota_of(config);

	pk_arena_reset(&r->memory);
	r->quota = message_copy(config, &r->memory);
	allocator_set_quota(m->allocator, r->name, q.guarantees, q.guarantee_count, q.limits,
			    q.limit_count);
	return r;
}

static int64_t firm_milli(const struct resources *r, const char *name, bool reserved_too)
{
	int64_t sum = 0;

	for (size_t i = 0; i < r->count; i++) {
		const struct resource_kind *kind = r->all[i].kind;

		if (!kind->revocable && (reserved_too || kind->role == NULL) &&
		    strcmp(kind->name, name) == 0)
			sum += r->all[i].milli;
	}
	return sum;
}

static int64_t offered_to(const struct offer *o, const char *role, const char *name)
{
	return role_is_within(o->role->name, role) ? firm_milli(&o->resources, name, false) : 0;
}

/* Offers can be taken back, tasks and reservations cannot. */
static const char *consumption_fault(struct master *m, const Mesos__Quota__QuotaConfig *c)
{
	struct quota q = quota_of(c);

	for (size_t i = 0; i < q.limit_count; i++) {
		const char *name = q.limits[i].name;
		int64_t consumed = allocator_consumed(m->allocator, c->role, name);

		for (const struct offer *o = m->offers; o != NULL && consumed > q.limits[i].milli;
		     o = o->hh.next)
			consumed -= offered_to(o, c->role, name);
		if (consumed > q.limits[i].milli)
			return scratch_printf(
				m,
				"Role '%s' is already consuming '%s:%g'; this is more than the "
				"requested limit '%s:%g' (use 'force' flag to bypass this check)",
				c->role, name, units(consumed), name, units(q.limits[i].milli));
	}
	return NULL;
}

/* The guarantees of all roles by resource, and the names that are limited. */
struct totals {
	struct alloc_quantity all[ALLOC_NAMES_MAX];
	size_t count;
	bool overflow;
};

static void totals_add_one(struct totals *t, const char *name, int64_t milli)
{
	size_t at = 0;

	while (at < t->count && strcmp(t->all[at].name, name) != 0)
		at++;
	if (at == t->count && at < ALLOC_NAMES_MAX)
		t->all[t->count++].name = name;
	t->overflow |= at == ALLOC_NAMES_MAX ||
		       __builtin_add_overflow(t->all[at].milli, milli, &t->all[at].milli);
}

static void totals_add(struct totals *t, const Mesos__Quota__QuotaConfig *c, int sign)
{
	if (c == NULL)
		return;
	struct quota q = quota_of(c);
	for (size_t i = 0; i < q.guarantee_count; i++)
		totals_add_one(t, q.guarantees[i].name, sign * q.guarantees[i].milli);
	for (size_t i = 0; i < q.limit_count; i++)
		totals_add_one(t, q.limits[i].name, 0);
}

static const char *capacity_fault(struct master *m, const Mesos__Master__Call__UpdateQuota *u)
{
	struct totals t = { 0 };
	size_t new_names = 0;

	for (const struct role *r = m->roles; r != NULL; r = r->hh.next)
		totals_add(&t, r->quota, 1);
	struct totals before = t;
	for (size_t i = 0; i < u->n_quota_configs; i++) {
		const struct role *old = role_find(m, u->quota_configs[i]->role);

		totals_add(&t, old != NULL ? old->quota : NULL, -1);
		totals_add(&t, u->quota_configs[i], 1);
	}
	for (size_t i = 0; i < t.count; i++) {
		const struct alloc_quantity *sum = &t.all[i];

		new_names += !allocator_knows_name(m->allocator, sum->name);
		if (!u->force && sum->milli > before.all[i].milli &&
		    sum->milli > firm_milli(&m->counts.total, sum->name, true))
			return scratch_printf(
				m,
				"total quota guarantees '%s:%g' exceed cluster capacity '%s' (use "
				"'force' flag to bypass this check)",
				sum->name, units(sum->milli),
				scratch_resources(m, &m->counts.total));
	}
	if (t.overflow || new_names > allocator_names_left(m->allocator))
		return scratch_printf(m, "A cluster counts at most %d names of scalar resources",
				      ALLOC_NAMES_MAX);
	return NULL;
}

static const char *configs_fault(struct master *m, const Mesos__Master__Call__UpdateQuota *u)
{
	const char **roles = pk_arena_alloc(&m->scratch, u->n_quota_configs * sizeof(*roles));

	for (size_t i = 0; i < u->n_quota_configs; i++) {
		const Mesos__Quota__QuotaConfig *c = u->quota_configs[i];
		const char *fault = quota_fault(m, c);

		roles[i] = c->role;
		if (!role_is_allowed(m, c->role))
			return scratch_printf(m, "'%.100s' is not on the roles whitelist", c->role);
		if (fault == NULL && !u->force)
			fault = consumption_fault(m, c);
		if (fault != NULL)
			return fault;
	}
	const char *twice = texts_duplicate(m, roles, u->n_quota_configs);
	return twice != NULL ? scratch_printf(m, "Role '%s' appears more than once", twice) : NULL;
}

static bool exceeds_limit(const struct master *m, const struct offer *o, const char *role,
			  const struct quota *q)
{
	for (size_t i = 0; i < q->limit_count; i++)
		if (offered_to(o, role, q->limits[i].name) > 0 &&
		    allocator_consumed(m->allocator, role, q->limits[i].name) > q->limits[i].milli)
			return true;
	return false;
}

/* The role's own offers until it is within its limits, others' until guarantees can be met. */
static void rescind_for(struct master *m, const Mesos__Quota__QuotaConfig *c)
{
	struct quota q = quota_of(c);

	for (struct offer *o = m->offers, *next; o != NULL; o = next) {
		next = o->hh.next;
		if (role_is_within(o->role->name, c->role)
			    ? exceeds_limit(m, o, c->role, &q)
			    : q.guarantee_count > 0 && !allocator_has_headroom(m->allocator))
			offer_rescind(m, o);
	}
}

/* `no_room` is the status for guarantees that the cluster cannot meet. */
static unsigned update(struct master *m, const Mesos__Master__Call__UpdateQuota *u,
		       const char *principal, unsigned no_room, struct pk_err *err)
{
	for (size_t i = 0; i < u->n_quota_configs; i++)
		if (!master_allows(m, "update_quotas", principal, u->quota_configs[i]->role))
			return master_refuse(err, 403,
					     "Not authorized to update the quota of role '%.100s'",
					     u->quota_configs[i]->role);
	const char *fault = configs_fault(m, u);
	if (fault != NULL)
		return master_refuse(err, 400, "Invalid QuotaConfig: %s", fault);
	fault = capacity_fault(m, u);
	if (fault != NULL)
		return master_refuse(err, no_room, "Invalid QuotaConfig: %s", fault);
	for (size_t i = 0; i < u->n_quota_configs; i++)
		role_save(m, role_set_quota(m, u->quota_configs[i]));
	for (size_t i = 0; i < u->n_quota_configs; i++)
		rescind_for(m, u->quota_configs[i]);
	allocator_ask(m->allocator, NULL);
	return 200;
}

unsigned quota_update(struct master *m, const Mesos__Master__Call__UpdateQuota *u,
		      const char *principal, struct pk_err *err)
{
	return update(m, u, principal, 400, err);
}

/* ---- the calls from before limits: a guarantee is a limit too -------------------------------- */

static bool has_quota(const struct master *m, const char *name)
{
	const struct role *r = role_find(m, name);

	return r != NULL && r->quota != NULL && r->quota->n_guarantees + r->quota->n_limits > 0;
}

static unsigned update_one(struct master *m, Mesos__Quota__QuotaConfig *c, bool force,
			   const char *principal, struct pk_err *err)
{
	Mesos__Master__Call__UpdateQuota u = MESOS__MASTER__CALL__UPDATE_QUOTA__INIT;

	u.force = force;
	u.quota_configs = &c;
	u.n_quota_configs = 1;
	return update(m, &u, principal, 409, err);
}

bool quota_from_guarantee(Mesos__Quota__QuotaConfig *c, Mesos__Resource *const *all, size_t count,
			  struct pk_arena *a)
{
	c->guarantees = pk_arena_alloc(a, count * sizeof(*c->guarantees));
	c->limits = pk_arena_alloc(a, count * sizeof(*c->limits));
	for (size_t i = 0; i < count; i++) {
		const Mesos__Resource *one = all[i];

		if (one->scalar == NULL || one->n_reservations > 0 || strcmp(one->role, "*") != 0 ||
		    one->disk != NULL || one->revocable != NULL)
			return false;
		c->guarantees[i] = message_new(
			&mesos__quota__quota_config__guarantees_entry__descriptor, a);
		c->limits[i] = message_new(&mesos__quota__quota_config__limits_entry__descriptor,
					   a);
		c->guarantees[i]->key = c->limits[i]->key = one->name;
		c->guarantees[i]->value = c->limits[i]->value = one->scalar;
	}
	c->n_guarantees = c->n_limits = count;
	return true;
}

unsigned quota_set(struct master *m, const Mesos__Quota__QuotaRequest *r, const char *principal,
		   struct pk_err *err)
{
	static const char invalid[] = "Failed to validate set quota request";
	Mesos__Quota__QuotaConfig *c = NEW(m, quota__quota_config);

	if (r->role == NULL || r->n_guarantee == 0)
		return master_refuse(err, 400, "%s: it needs a 'role' and a 'guarantee'", invalid);
	if (has_quota(m, r->role))
		return master_refuse(err, 400,
				     "%s: Cannot set quota for role '%s' which already has quota",
				     invalid, r->role);
	c->role = r->role;
	if (!quota_from_guarantee(c, r->guarantee, r->n_guarantee, &m->scratch))
		return master_refuse(err, 400, "%s: a guarantee is of plain, unreserved scalars",
				     invalid);
	return update_one(m, c, r->force, principal, err);
}

unsigned quota_remove(struct master *m, const char *role, const char *principal, struct pk_err *err)
{
	Mesos__Quota__QuotaConfig *none = NEW(m, quota__quota_config);

	if (!has_quota(m, role))
		return master_refuse(
			err, 400, "Failed to remove quota: Role '%.100s' has no quota set", role);
	none->role = role;
	return update_one(m, none, true, principal, err);
}
