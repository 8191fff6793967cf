/* Frameworks: their roles, and what happens when they go away. */
#include "master/eviction/eviction.h"
#include "master/eviction/priorities.h"
#include "master/master_impl.h"

#include <math.h>

struct framework *framework_find(const struct master *m, const char *id)
{
	struct framework *f;

	HASH_FIND_STR(m->frameworks, id, f);
	return f;
}

struct framework *framework_live(const struct master *m, const Mesos__FrameworkID *id)
{
	struct framework *f = id != NULL ? framework_find(m, id->value) : NULL;

	return f != NULL && !f->removed ? f : NULL;
}

/* ---- roles ----------------------------------------------------------------------------------- */

static uint64_t capabilities_of(const Mesos__FrameworkInfo *info)
{
	uint64_t bits = 0;

	for (size_t i = 0; i < info->n_capabilities; i++)
		if ((unsigned)info->capabilities[i]->type < 64)
			bits |= 1ull << info->capabilities[i]->type;
	return bits;
}

struct role_list framework_info_roles(const Mesos__FrameworkInfo *info)
{
	if (capabilities_of(info) >> MESOS__FRAMEWORK_INFO__CAPABILITY__TYPE__MULTI_ROLE & 1)
		return (struct role_list){ info->roles, info->n_roles };
	return (struct role_list){ &info->role, 1 };
}

static void role_refresh(struct master *m, const struct framework_role *r)
{
	allocator_claim_active(m->allocator, r->claim,
			       r->framework->active && !r->suppressed && !r->left);
}

struct framework_role *framework_role(struct master *m, struct framework *f, const char *name)
{
	for (size_t i = 0; i < f->role_count; i++)
		if (strcmp(f->roles[i]->name, name) == 0)
			return f->roles[i];
	struct framework_role *r = pk_alloc(sizeof(*r));
	r->name = pk_strdup(name);
	r->framework = f;
	r->left = true;
	r->priority = role_priority(m, name);
	r->claim = allocator_claim_add(m->allocator, name, f->id, r);
	f->roles = pk_realloc(f->roles, (f->role_count + 1) * sizeof(*f->roles));
	f->roles[f->role_count++] = r;
	role_refresh(m, r);
	return r;
}

const char *framework_role_meant(const struct framework *f, const char *name)
{
	return f->star_role != NULL && strcmp(name, "*") == 0 ? f->star_role->name : name;
}

static struct alloc_minimum minimum_of(struct master *m,
				       const Mesos__OfferFilters__ResourceQuantities *set)
{
	struct alloc_quantity *all = pk_arena_alloc(&m->scratch, set->n_quantities * sizeof(*all));

	for (size_t i = 0; i < set->n_quantities; i++) {
		all[i].name = set->quantities[i]->key;
		all[i].milli = llround(set->quantities[i]->value->value * 1000);
	}
	return (struct alloc_minimum){ all, set->n_quantities };
}

static void role_set_minimums(struct master *m, const struct framework_role *r)
{
	const Mesos__FrameworkInfo *info = r->framework->info;
	const Mesos__OfferFilters__MinAllocatableResources *own = NULL;

	for (size_t i = 0; i < info->n_offer_filters; i++)
		if (strcmp(info->offer_filters[i]->key, r->name) == 0)
			own = info->offer_filters[i]->value->min_allocatable_resources;
	if (own == NULL) {
		allocator_claim_minimums(m->allocator, r->claim, NULL, 0);
		return;
	}
	struct alloc_minimum *all = pk_arena_alloc(&m->scratch, own->n_quantities * sizeof(*all));
	for (size_t i = 0; i < own->n_quantities; i++)
		all[i] = minimum_of(m, own->quantities[i]);
	allocator_claim_minimums(m->allocator, r->claim, all, own->n_quantities);
}

static void take_roles(struct master *m, struct framework *f, struct role_list suppressed)
{
	struct role_list roles = framework_info_roles(f->info);
	unsigned takes = (CAN(f, REVOCABLE_RESOURCES) ? ALLOC_REVOCABLE : 0) |
			 (CAN(f, SHARED_RESOURCES) ? ALLOC_SHARED : 0) |
			 (CAN(f, RESERVATION_REFINEMENT) ? ALLOC_REFINED : 0);

	for (size_t i = 0; i < f->role_count; i++)
		f->roles[i]->left = true;
	for (size_t i = 0; i < roles.count; i++)
		framework_role(m, f, roles.all[i])->left = false;
	for (size_t i = 0; i < f->role_count; i++) {
		struct framework_role *r = f->roles[i];
		bool suppress = texts_contain(suppressed.all, suppressed.count, r->name);

		if (r->left || (r->suppressed && !suppress))
			allocator_revive(m->allocator, r->claim);
		r->suppressed = suppress;
		allocator_claim_takes(m->allocator, r->claim, takes);
		role_set_minimums(m, r);
		role_refresh(m, r);
	}
	TAILQ_FOREACH_SAFE (o, &f->offers, of_framework)
		if (o->role->left)
			offer_rescind(m, o);
}

void framework_suppress(struct master *m, struct framework *f, struct role_list roles,
			bool suppress)
{
	struct role_list own = framework_info_roles(f->info);

	for (size_t i = 0; i < roles.count; i++)
		if (!texts_contain(own.all, own.count, framework_role_meant(f, roles.all[i])))
			return; /* Mesos drops the whole call */
	if (roles.count == 0)
		roles = own;
	for (size_t i = 0; i < roles.count; i++) {
		struct framework_role *r = framework_role(m, f,
							  framework_role_meant(f, roles.all[i]));

		r->suppressed = suppress;
		if (!suppress)
			allocator_revive(m->allocator, r->claim);
		role_refresh(m, r);
	}
	if (suppress)
		return;
	TAILQ_FOREACH_SAFE (o, &f->inverse_offers, of_framework)
		o->refused_until_ms = 0;
	allocator_ask(m->allocator, NULL);
}

/* ---- life ------------------------------------------------------------------------------------ */

void framework_set_info(struct master *m, struct framework *f, const Mesos__FrameworkInfo *info,
			struct role_list suppressed)
{
	struct pk_arena memory = { 0 };
	Mesos__FrameworkInfo wanted = *info;

	wanted.id = NEW(m, framework_id);
	wanted.id->value = f->id;
	if (f->info != NULL) { /* these two never change */
		wanted.user = f->info->user;
		SET(&wanted, checkpoint, f->info->checkpoint);
	}
	f->info = message_copy(&wanted, &memory);
	pk_arena_release(&f->memory);
	f->memory = memory;
	f->capabilities = capabilities_of(f->info);
	take_roles(m, f, suppressed);
}

struct framework *framework_new(struct master *m, const char *id, const Mesos__FrameworkInfo *info)
{
	struct framework *f = pk_alloc(sizeof(*f));

	f->id = pk_strdup(id);
	f->recovered = true;
	TAILQ_INIT(&f->completed);
	TAILQ_INIT(&f->executors);
	TAILQ_INIT(&f->offers);
	TAILQ_INIT(&f->inverse_offers);
	HASH_ADD_KEYPTR(hh, m->frameworks, f->id, strlen(f->id), f);
	framework_set_info(m, f, info, (struct role_list){ 0 });
	framework_await(m, f, m->cfg.reregister_timeout_ms);
	return f;
}

void framework_free(struct master *m, struct framework *f)
{
	requests_clear(m, f);
	while (f->tasks != NULL)
		task_free(f->tasks);
	while (f->operations != NULL)
		operation_free(f, f->operations);
	TAILQ_FOREACH_SAFE (t, &f->completed, of_completed)
		task_free(t);
	TAILQ_FOREACH_SAFE (x, &f->executors, of_framework)
		executor_free(x);
	TAILQ_FOREACH_SAFE (o, &f->inverse_offers, of_framework)
		inverse_offer_free(o);
	for (size_t i = 0; i < f->role_count; i++) {
		resources_release(&f->roles[i]->used);
		resources_release(&f->roles[i]->offered);
		free(f->roles[i]->name);
		free(f->roles[i]);
	}
	PK_ASSERT(m->frameworks != NULL);
	HASH_DEL(m->frameworks, f);
	constraints_free(f->constraints);
	pk_arena_release(&f->memory);
	free(f->roles);
	free(f->pid);
	free(f->id);
	free(f);
}

void framework_activate(struct master *m, struct framework *f, bool active)
{
	f->active = active;
	for (size_t i = 0; i < f->role_count; i++) {
		allocator_revive(m->allocator, f->roles[i]->claim);
		role_refresh(m, f->roles[i]);
	}
	if (active) {
		allocator_ask(m->allocator, NULL);
		return;
	}
	TAILQ_FOREACH_SAFE (o, &f->offers, of_framework)
		offer_rescind(m, o);
	TAILQ_FOREACH_SAFE (o, &f->inverse_offers, of_framework)
		inverse_offer_rescind(m, o);
}

void framework_await(struct master *m, struct framework *f, int64_t extra_ms)
{
	f->remove_ms = m->now_ms + extra_ms + (int64_t)(fmax(f->info->failover_timeout, 0) * 1000);
}

void framework_disconnect(struct master *m, struct framework *f)
{
	f->connected = false;
	f->stream = NULL;
	requests_clear(m, f);
	framework_activate(m, f, false);
	framework_await(m, f, 0);
}

void framework_tell_agent(struct master *m, const struct framework *f, struct agent *g)
{
	Mesos__Internal__ShutdownFrameworkMessage stop =
		MESOS__INTERNAL__SHUTDOWN_FRAMEWORK_MESSAGE__INIT;
	Mesos__Internal__UpdateFrameworkMessage update =
		MESOS__INTERNAL__UPDATE_FRAMEWORK_MESSAGE__INIT;

	if (f->removed) {
		stop.framework_id = f->info->id;
		outbox_hold(m, &g->gate);
		agent_send(m, g, &stop);
	} else if (!f->recovered) {
		update.framework_id = f->info->id;
		update.framework_info = f->info;
		update.pid = f->pid != NULL ? f->pid : NOBODY_PID;
		agent_send(m, g, &update);
	}
}

static void tell_once(struct master *m, const struct framework *f, struct agent *g)
{
	if (g->visit != m->visit)
		framework_tell_agent(m, f, g);
	g->visit = m->visit;
}

void framework_tell_agents(struct master *m, const struct framework *f)
{
	m->visit++;
	for (const struct task *t = f->tasks; t != NULL; t = t->hh.next)
		tell_once(m, f, t->agent);
	TAILQ_FOREACH_SAFE (x, &f->executors, of_framework)
		tell_once(m, f, x->agent);
}

void framework_retire(struct master *m, struct framework *f)
{
	struct framework *later = TAILQ_FIRST(&m->completed);

	f->removed = true;
	f->recovered = false;
	for (size_t i = 0; i < f->role_count; i++) {
		allocator_claim_remove(m->allocator, f->roles[i]->claim);
		f->roles[i]->claim = NULL;
	}
	while (later != NULL && later->unregistered_s <= f->unregistered_s)
		later = TAILQ_NEXT(later, of_completed);
	if (later != NULL)
		TAILQ_INSERT_BEFORE(later, f, of_completed);
	else
		TAILQ_INSERT_TAIL(&m->completed, f, of_completed);
	m->completed_count++;
}

static void remove_work(struct master *m, struct framework *f)
{
	struct verdict killed = { STATE(KILLED), REASON(FRAMEWORK_REMOVED),
				  scratch_printf(m, "Framework %s removed", f->id) };

	TAILQ_FOREACH_SAFE (x, &f->executors, of_framework)
		executor_remove(m, x);
	TAILQ_FOREACH_SAFE (o, &f->inverse_offers, of_framework)
		inverse_offer_free(o);
	while (f->tasks != NULL) {
		struct agent *g = f->tasks->agent;

		task_decide(m, f->tasks, killed);
		drain_check(m, g);
	}
	while (f->operations != NULL) {
		operation_erase(m, f, f->operations);
		operation_free(f, f->operations);
	}
}

void framework_remove(struct master *m, struct framework *f, const char *why)
{
	master_notef(m, PK_LOG_INFO, "framework.remove", "id=%s why=\"%s\"", f->id, why);
	if (f->stream != NULL)
		m->out.end_stream(m->out.owner, f->stream);
	framework_disconnect(m, f);
	f->removed = true;
	f->unregistered_s = master_wall_s(m);
	framework_save(m, f);
	framework_tell_agents(m, f);
	remove_work(m, f);
	framework_retire(m, f);
	watch_framework_removed(m, f);
	m->frameworks_ms = m->now_ms;
}

void frameworks_step(struct master *m)
{
	for (struct framework *f = m->frameworks; f != NULL; f = f->hh.next) {
		if (f->connected)
			operations_retry(m, f, false);
		else if (!f->removed && m->now_ms >= f->remove_ms)
			framework_remove(m, f, "its failover_timeout is over");
	}
	TAILQ_FOREACH_SAFE (oldest, &m->completed, of_completed) {
		if (m->completed_count <= m->cfg.completed_frameworks_max)
			break;
		TAILQ_REMOVE(&m->completed, oldest, of_completed);
		m->completed_count--;
		framework_erase(m, oldest);
		framework_free(m, oldest);
	}
}
