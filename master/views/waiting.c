/* Why a task waits: the resource or the rule that keeps each agent from a framework. */
#include "master/master_impl.h"
#include "master/views/state.h"
#include "master/views/state_evictions.h"

#define WANTED_MAX 32

/* The resources of the query. They have their own kinds, since a view adds none to the master's. */
struct wanted {
	struct resource_kinds *kinds;
	struct resources resources;
};

static int wanted_init(struct wanted *w, const char *text, struct pk_err *err)
{
	*w = (struct wanted){ .kinds = resource_kinds_new() };
	if (text != NULL && resources_parse(&w->resources, w->kinds, text, "*", err) != 0)
		return PK_EINVAL;
	if (w->resources.count > WANTED_MAX)
		return pk_err_set(err, PK_EINVAL, "More than %d resources", WANTED_MAX);
	return 0;
}

static void wanted_release(struct wanted *w)
{
	resources_release(&w->resources);
	resource_kinds_free(w->kinds);
}

int state_check_waiting(const struct view *v, const struct state_query *q, struct pk_err *err)
{
	struct wanted w;

	if (q->framework_id == NULL)
		return pk_err_set(err, PK_EINVAL, "Expecting 'framework_id=value' in query");
	const struct framework *f = framework_find(v->master, q->framework_id);
	if (f == NULL || f->removed || !view_shows_framework(v, f->info) ||
	    !view_shows_whole_framework(v, f->info))
		return pk_err_set(err, PK_ENOENT, "No framework found with specified ID");
	int rc = wanted_init(&w, q->resources, err);
	wanted_release(&w);
	return rc;
}

/* ---- one agent and one role ------------------------------------------------------------------ */

struct pairing {
	const struct view *view;
	const struct master *master;
	const struct framework_role *role;
	const struct agent *agent;
	struct pk_json *json;
};

static int64_t open_to(const struct resources *r, const char *name, const char *role)
{
	int64_t milli = 0;

	for (size_t i = 0; i < r->count; i++) {
		const struct resource_kind *kind = r->all[i].kind;

		if (strcmp(kind->name, name) == 0 &&
		    (kind->role == NULL || role_is_within(role, kind->role)))
			milli += r->all[i].milli;
	}
	return milli;
}

/* Free or on offer to anybody. */
static int64_t unused(const struct pairing *p, const char *name)
{
	int64_t milli = open_to(alloc_agent_free(p->agent->alloc), name, p->role->name);
	const struct offer *o;

	TAILQ_FOREACH (o, &p->agent->offers, of_agent)
		milli += open_to(&o->resources, name, p->role->name);
	return milli;
}

static bool explain_shortage(const struct pairing *p, const struct resource *need)
{
	const char *name = need->kind->name;
	const struct {
		const char *reason, *phrase;
		int64_t milli;
	} bounds[] = {
		{ "too_small", "in all", resources_milli(&p->agent->total, name) },
		{ "reserved", "that other roles have not reserved",
		  open_to(&p->agent->total, name, p->role->name) },
		{ "in_use", "that tasks do not use", unused(p, name) },
	};

	for (size_t i = 0; i < PK_COUNT(bounds); i++) {
		if (bounds[i].milli >= need->milli)
			continue;
		pk_json_str(p->json, "reason", bounds[i].reason);
		pk_json_printf(p->json, "message", "%s: %.15g needed, and the agent has %.15g %s",
			       name, (double)need->milli / 1000, (double)bounds[i].milli / 1000,
			       bounds[i].phrase);
		return true;
	}
	return false;
}

/* The quota of the role's topmost ancestor, or NULL. */
static const Mesos__Quota__QuotaConfig *quota_over(const struct master *m, const char *name)
{
	const struct role *top;

	HASH_FIND(hh, m->roles, name, strcspn(name, "/"), top);
	return top != NULL ? top->quota : NULL;
}

static bool explain_quota(const struct pairing *p, const struct resource *need)
{
	const Mesos__Quota__QuotaConfig *quota = quota_over(p->master, p->role->name);
	const char *name = need->kind->name;

	for (size_t i = 0; quota != NULL && i < quota->n_limits; i++) {
		if (strcmp(quota->limits[i]->key, name) != 0)
			continue;
		int64_t taken = allocator_consumed(p->master->allocator, quota->role, name) -
				resources_milli(&p->role->offered, name);
		double limit = quota->limits[i]->value->value;
		if ((double)(taken + need->milli) / 1000 <= limit)
			return false;
		pk_json_str(p->json, "reason", "quota");
		pk_json_printf(p->json, "message",
			       "%s: %.15g needed, and role %s holds %.15g of its limit of %.15g",
			       name, (double)need->milli / 1000, quota->role, (double)taken / 1000,
			       limit);
		return true;
	}
	return false;
}

static void explain(const struct pairing *p, const struct resources *wanted)
{
	if (state_explain_places(p->view, p->role, p->agent, true, p->json))
		return;
	for (size_t i = 0; p->agent->alloc != NULL && i < wanted->count; i++) {
		if (explain_shortage(p, &wanted->all[i]) || explain_quota(p, &wanted->all[i]))
			return;
	}
	if (state_explain_places(p->view, p->role, p->agent, false, p->json))
		return;
	const char *obstacle = offer_obstacle(p->master, p->role, p->agent);
	pk_json_str(p->json, "reason", obstacle != NULL ? "rule" : "turn");
	pk_json_str(p->json, "message",
		    obstacle != NULL ? obstacle : "it will be offered in the framework's turn");
}

static void write_pairings(const struct view *v, const struct framework_role *role,
			   const struct resources *wanted, struct document *d)
{
	for (const struct agent *g = v->master->agents; g != NULL; g = g->hh.next) {
		if (g->state == AGENT_GONE)
			continue;
		pk_json_object(&d->json, NULL);
		pk_json_str(&d->json, "id", g->id);
		pk_json_str(&d->json, "hostname", g->info->hostname);
		pk_json_str(&d->json, "role", role->name);
		explain(&(struct pairing){ v, v->master, role, g, &d->json }, wanted);
		pk_json_end(&d->json);
		document_flush(d);
	}
}

void state_write_waiting(const struct view *v, const struct state_query *q, struct document *d)
{
	const struct framework *f = framework_find(v->master, q->framework_id);
	struct wanted w;

	pk_ignore(wanted_init(&w, q->resources, NULL), "state_check_waiting has read it before");
	pk_json_array(&d->json, "agents");
	for (size_t i = 0; f != NULL && !f->removed && i < f->role_count; i++) {
		if (!f->roles[i]->left)
			write_pairings(v, f->roles[i], &w.resources, d);
	}
	pk_json_end(&d->json);
	wanted_release(&w);
}

/* ---- /allocator/offer_constraints_debug ------------------------------------------------------ */

static void write_excluded(const struct master *m, const struct framework_role *role,
			   struct document *d)
{
	const struct constraints *constraints = role->framework->constraints;

	pk_json_array(&d->json, role->name);
	for (const struct agent *g = m->agents; constraints != NULL && g != NULL; g = g->hh.next) {
		if (view_lists_agent(g) && !constraints_admit(constraints, role->name, g->info))
			pk_json_str(&d->json, NULL, g->id);
		document_flush(d);
	}
	pk_json_end(&d->json);
}

static void write_constraints(const struct master *m, const struct framework *f, struct document *d)
{
	pk_json_object(&d->json, f->id);
	pk_json_array(&d->json, "suppressed_roles");
	for (size_t i = 0; i < f->role_count; i++) {
		if (!f->roles[i]->left && f->roles[i]->suppressed)
			pk_json_str(&d->json, NULL, f->roles[i]->name);
	}
	pk_json_end(&d->json);
	pk_json_object(&d->json, "excluded_by_attribute_constraints");
	for (size_t i = 0; i < f->role_count; i++) {
		if (!f->roles[i]->left)
			write_excluded(m, f->roles[i], d);
	}
	pk_json_end(&d->json);
	pk_json_end(&d->json);
}

void state_write_constraints(const struct view *v, const struct state_query *q, struct document *d)
{
	pk_json_object(&d->json, "frameworks");
	for (const struct framework *f = NULL; (f = view_next_framework(v, f)) != NULL;) {
		if (!f->removed && state_selects(q->framework_id, f->id))
			write_constraints(v->master, f, d);
	}
	pk_json_end(&d->json);
}
