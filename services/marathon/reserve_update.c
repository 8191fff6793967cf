#include "marathon/reserve_update.h"

#include <math.h>
#include <stdio.h>

#include "framework/custom_resources.h"
#include "marathon/fixed_ports.h"
#include "marathon/kept.h"
#include "marathon/slots.h"

#define AMOUNT_MIN 0.0005 /* resources count in thousandths */
#define DISK       (REFUSAL_DISK - REFUSAL_CPUS)

/* What an instance needs besides its volumes and the resources of its live tasks. */
struct need_more {
	/* The usual scalars are indexed from REFUSAL_CPUS, and the custom ones follow. */
	double scalars[REFUSAL_SCALARS + CUSTOM_RESOURCES_MAX];
	char custom_names[CUSTOM_RESOURCES_MAX][CUSTOM_RESOURCE_NAME_BYTES_MAX + 1];
	size_t scalar_count;
	uint16_t fixed_ports[DEFINITION_PORTS_MAX];
	size_t fixed_count;
	int64_t random_count;
};

static const char *scalar_name(const struct need_more *n, size_t index)
{
	return index < REFUSAL_SCALARS ? refusal_resource((enum refusal)(REFUSAL_CPUS + index))
				       : n->custom_names[index - REFUSAL_SCALARS];
}

static double scalar_of(const json_t *workload, const struct need_more *n, size_t index)
{
	return index < REFUSAL_SCALARS
		       ? workload_total(workload, scalar_name(n, index))
		       : json_number_value(json_object_get(value_at(workload, "customResources"),
							   scalar_name(n, index)));
}

static bool has_port(const uint16_t *ports, size_t count, uint16_t port)
{
	for (size_t k = 0; k < count; k++)
		if (ports[k] == port)
			return true;
	return false;
}

static double volume_size(const json_t *workload, const char *name)
{
	json_t *volume;
	size_t k;

	json_array_foreach (value_at(workload, "persistent"), k, volume) {
		if (value_is(volume, "containerPath", name))
			return value_real(volume, "persistent.size");
	}
	return 0;
}

double reserve_volume_lack(const json_t *workload, const Mesos__Resource *volume)
{
	if (volume->disk->source != NULL || volume->disk->volume == NULL || volume->scalar == NULL)
		return 0;
	double lack = volume_size(workload, volume->disk->volume->container_path) -
		      volume->scalar->value;

	return lack >= AMOUNT_MIN ? lack : 0;
}

static const char *name_of(const Mesos__Resource *volume)
{
	return volume->disk->volume != NULL ? volume->disk->volume->container_path : "";
}

bool reserve_volume_is_wanted(const json_t *workload, const Mesos__Resource *volume)
{
	return volume_size(workload, name_of(volume)) > 0;
}

static void need_all(const json_t *workload, struct need_more *n)
{
	json_t *port, *amount;
	const char *name;
	size_t k;

	n->scalar_count = REFUSAL_SCALARS;
	json_object_foreach (value_at(workload, "customResources"), name, amount)
		if (n->scalar_count < PK_COUNT(n->scalars))
			snprintf(n->custom_names[n->scalar_count++ - REFUSAL_SCALARS],
				 sizeof(n->custom_names[0]), "%s", name);
	for (k = 0; k < n->scalar_count; k++)
		n->scalars[k] = scalar_of(workload, n, k);
	json_array_foreach (value_at(workload, "ports"), k, port) {
		uint16_t fixed = (uint16_t)value_int(port, "hostPort");

		if (fixed == 0)
			n->random_count += value_at(port, "hostPort") != NULL;
		else if (!has_port(n->fixed_ports, n->fixed_count, fixed) &&
			 n->fixed_count < PK_COUNT(n->fixed_ports))
			n->fixed_ports[n->fixed_count++] = fixed;
	}
}

/* Sets *n to what `to` needs more than the running instance has. Returns whether that is anything. */
static bool need_beyond(const struct instance *i, const struct spec *to, struct need_more *n)
{
	json_auto_t *has = spec_workload(i->spec), *wants = spec_workload(to);
	bool any = false;
	json_t *volume;
	size_t k;

	need_all(wants, n);
	json_array_foreach (value_at(wants, "persistent"), k, volume)
		n->scalars[DISK] += fmax(
			0, value_real(volume, "persistent.size") -
				   volume_size(has, value_str(volume, "containerPath")));
	for (k = 0; k < n->scalar_count; k++) {
		n->scalars[k] = fmax(0, n->scalars[k] - scalar_of(has, n, k));
		any |= n->scalars[k] >= AMOUNT_MIN;
	}
	for (k = 0; k < i->spec->port_count; k++)
		n->random_count -= i->ports[k] != fixed_port(i->spec, k) && i->ports[k] != 0 &&
				   !has_port(i->ports, k, i->ports[k]) &&
				   !has_port(n->fixed_ports, n->fixed_count, i->ports[k]);
	for (k = n->fixed_count; k-- > 0;)
		if (has_port(i->ports, i->spec->port_count, n->fixed_ports[k]))
			n->fixed_ports[k] = n->fixed_ports[--n->fixed_count];
	return any || n->fixed_count > 0 || n->random_count > 0;
}

/* Returns the version that a deployment is about to give the instance, or NULL. */
static const struct spec *next_version(const struct instance *i)
{
	const struct change *c = i->service->change;

	return i->spec->resident && change_is_current(c) && c->to != NULL && c->to != i->spec &&
			       c->to->resident && c->to->instances > 0
		       ? c->to
		       : NULL;
}

bool reserve_awaits_room(const struct instance *i)
{
	const struct spec *to = next_version(i);

	return to != NULL && i->goal == GOAL_RUN && i->phase != PHASE_IDLE &&
	       i->room_for != to->version && need_beyond(i, to, &(struct need_more){ 0 });
}

static bool lacks_room(const struct instance *i)
{
	return i->phase == PHASE_IDLE && i->service->active != NULL &&
	       i->no_room_for == i->service->active->version;
}

bool reserve_needs_fallback(const struct service *s)
{
	const struct spec *fallback = s->change->fallback;

	if (fallback == NULL || !fallback->resident || fallback->instances == 0)
		return false;
	for (const struct instance *i = kept_first_holder(s); i != NULL; i = TAILQ_NEXT(i, next))
		if (lacks_room(i) && i->goal == GOAL_RUN &&
		    i->spec->configured_at == fallback->configured_at)
			return true;
	return false;
}

static bool waits_for_offer(const struct instance *i)
{
	return i->spec->resident && (kept_is_undeleting(i) || reserve_awaits_room(i));
}

bool reserve_watch(struct marathon *m, const struct instance *i)
{
	if (!waits_for_offer(i))
		return false;
	if (value_set_add(m->reserving, i->uuid.text))
		offers_sweep(m);
	return true;
}

/* ---- one instance and one offer ---- */

struct update {
	struct marathon *m;
	struct instance *instance;
	struct bid *bid;
	struct pool_filter held, unreserved;
	Mesos__Resource__ReservationInfo *info; /* of all that the instance is to have */
	/* The instance's offered volumes, and what it has under another ReservationInfo. */
	struct pool_share volumes, mislabelled;
};

/* Takes the need from the instance's offered reservation, and the rest, which goes to `more`, from unreserved
 * resources. Returns false if those do not suffice. */
static bool take_need(const struct update *u, const struct need_more *n, struct pool_share *more)
{
	struct pool *pool = u->bid->pool;
	struct pool_share has = { 0 };
	bool fits = true;

	for (size_t k = 0; k < n->scalar_count; k++) {
		double missing = n->scalars[k] - pool_left(pool, &u->held, scalar_name(n, k));

		if (!pool_take(pool, &u->held, scalar_name(n, k), n->scalars[k], &has))
			fits &= pool_take(pool, &u->unreserved, scalar_name(n, k), missing, more);
	}
	for (size_t k = 0; k < n->fixed_count + (size_t)most(n->random_count, 0); k++) {
		uint16_t port = k < n->fixed_count ? n->fixed_ports[k] : 0;

		if (pool_take_port(pool, &u->held, port, &u->m->rng, &has) == 0)
			fits &= pool_take_port(pool, &u->unreserved, port, &u->m->rng, more) != 0;
	}
	return fits;
}

static void grow_volume(const struct update *u, Mesos__Resource *volume, double mib)
{
	struct pk_arena *a = u->bid->arena;
	Mesos__Offer__Operation__GrowVolume *grow = message_new(
		&mesos__offer__operation__grow_volume__descriptor, a);

	grow->volume = volume;
	grow->addition = pool_share_add(&(struct pool_share){ 0 }, volume, a);
	grow->addition->disk = NULL;
	grow->addition->scalar = message_new(&mesos__value__scalar__descriptor, a);
	grow->addition->scalar->value = mib;
	bid_add(u->bid, MESOS__OFFER__OPERATION__TYPE__GROW_VOLUME)->grow_volume = grow;
}

/* The labels of an imported or renamed instance are known only while its volumes are offered. What was reserved
 * for the instance before that gets the volumes' labels now. */
static void relabel(struct update *u)
{
	struct pool_share again = { 0 };

	for (size_t k = 0; k < u->mislabelled.count; k++)
		pool_share_add(&again, u->mislabelled.all[k], u->bid->arena);
	reserve_release(u->bid, &u->mislabelled);
	reserve_add(u->bid, &again, u->info);
}

static bool is_on_disk(const void *root, const Mesos__Resource *disk)
{
	const Mesos__Resource__DiskInfo__Source *source = disk->disk != NULL ? disk->disk->source
									     : NULL;

	if (source == NULL || root == NULL)
		return source == NULL && root == NULL;
	return source->path != NULL && source->path->root != NULL &&
	       strcmp(source->path->root, root) == 0;
}

/* Returns owned: the workload's volumes that the instance has never had. It notes the ids of those that were added. */
static json_t *volumes_to_add(const struct update *u, const json_t *workload)
{
	json_auto_t *made = kept_made_disks(u->instance);
	json_t *missing = json_array(), *volume;
	size_t k;

	for (k = 0; k < u->volumes.count; k++)
		if (value_set_add(made, name_of(u->volumes.all[k])))
			json_object_set_new(value_at(u->instance->origin, "volumes"),
					    name_of(u->volumes.all[k]),
					    json_pack("{ss}", "persistenceId",
						      u->volumes.all[k]->disk->persistence->id));
	json_array_foreach (value_at(workload, "persistent"), k, volume)
		if (json_object_get(made, value_str(volume, "containerPath")) == NULL)
			json_array_append(missing, volume);
	return missing;
}

/* The offer shows that their disk is reserved. */
static void add_volumes(const struct update *u, json_t *volumes)
{
	json_auto_t *part = json_pack("{sO}", "persistent", volumes);
	struct pool_share disks = { 0 };

	pool_undo(u->bid->pool);
	for (size_t k = 0; k < json_array_size(volumes); k++)
		if (!pool_take_disk(u->bid->pool, &u->held,
				    value_real(json_array_get(volumes, k), "persistent.size"),
				    is_on_disk, NULL, &disks))
			return;
	reserve_create_volumes(&(struct launch){ u->m, u->instance, { .workload = part } }, u->bid,
			       &disks);
}

static void update_idle(struct update *u, const struct spec *to)
{
	json_auto_t *workload = spec_workload(to);
	struct instance *i = u->instance;
	struct need_more need = { 0 };
	struct pool_share more = { 0 };

	if (u->mislabelled.count > 0) {
		relabel(u);
		return;
	}
	json_auto_t *added = volumes_to_add(u, workload);

	need_all(workload, &need);
	for (size_t k = 0; k < json_array_size(added); k++)
		need.scalars[DISK] += value_real(json_array_get(added, k), "persistent.size");
	for (size_t k = 0; k < u->volumes.count; k++)
		need.scalars[DISK] += reserve_volume_lack(workload, u->volumes.all[k]);
	if (!take_need(u, &need, &more)) {
		if (to == i->service->active)
			i->no_room_for = to->version;
		service_touch(u->m, i->service);
		return;
	}
	if (more.count == 0 && json_array_size(added) > 0)
		add_volumes(u, added);
	reserve_add(u->bid, &more, u->info);
	for (size_t k = 0; k < u->volumes.count; k++)
		if (reserve_volume_lack(workload, u->volumes.all[k]) > 0)
			grow_volume(u, u->volumes.all[k],
				    reserve_volume_lack(workload, u->volumes.all[k]));
}

/* Room counts only when it is offered as the instance's own, because a RESERVE can get lost or be refused. */
static void reserve_room(struct update *u, const struct spec *to)
{
	struct need_more need = { 0 };
	struct pool_share more = { 0 };

	if (!need_beyond(u->instance, to, &need) || !take_need(u, &need, &more))
		return;
	reserve_add(u->bid, &more, u->info);
	if (more.count == 0) {
		u->instance->room_for = to->version;
		service_touch(u->m, u->instance->service);
	}
}

/* A pod needs the resources of a finished container again at its next launch. */
static bool all_tasks_run(const struct instance *i)
{
	for (size_t k = 0; k < i->spec->task_count; k++)
		if (i->tasks[k].state != TASK(RUNNING))
			return false;
	return true;
}

static void create_again(struct update *u)
{
	const struct instance *i = u->instance;
	json_auto_t *workload = spec_workload(i->spec), *part = json_pack("{s[]}", "persistent");
	struct match match = { .tasks = pk_arena_alloc(
				       u->bid->arena, i->spec->task_count * sizeof(*match.tasks)) };
	json_t *volume;
	size_t k;

	json_array_foreach (value_at(workload, "persistent"), k, volume) {
		const json_t *was = json_object_get(value_at(i->origin, "volumes"),
						    value_str(volume, "containerPath"));

		if (value_flag(was, "added"))
			continue;
		json_array_append(value_at(part, "persistent"), volume);
		if (!pool_take_disk(u->bid->pool, &u->unreserved, value_real(was, "size"),
				    is_on_disk, value_text(was, "root"), &match.volumes))
			return;
	}
	reserve_create(&(struct launch){ u->m, i, { .workload = part } }, u->bid, &match);
}

static void end_undelete(struct marathon *m, struct instance *i)
{
	const char *name;
	json_t *volume;

	json_object_foreach (value_at(i->origin, "volumes"), name, volume)
		json_object_del(volume, "deleted");
	instance_changed(m, i);
}

/* Finds the instance's resources in the offer. `plain` receives those that are not volumes. */
static void gather(struct update *u, struct pool_share *plain)
{
	const Mesos__Offer *offer = u->bid->offer;

	for (size_t k = 0; k < offer->n_resources; k++)
		if (reserve_owner(u->m, offer->resources[k]) == u->instance)
			pool_share_add(reserve_is_volume(offer->resources[k]) ? &u->volumes : plain,
				       offer->resources[k], u->bid->arena);
	if (u->volumes.count == 0) {
		u->info = reserve_info(u->m, u->instance, u->bid->arena);
		u->held.holder = pk_arena_text(u->bid->arena,
					       pk_bytes_str(instance_id(u->instance).text));
		return;
	}
	u->info = u->volumes.all[0]->reservations[u->volumes.all[0]->n_reservations - 1];
	u->held.holder = pool_label(u->volumes.all[0], POOL_HOLDER_LABEL);
	for (size_t k = 0; k < plain->count; k++)
		if (plain->all[k]->n_reservations == 1 &&
		    !message_equal(plain->all[k]->reservations[0], u->info))
			pool_share_add(&u->mislabelled, plain->all[k], u->bid->arena);
}

static void update_instance(struct marathon *m, struct instance *i, struct bid *b)
{
	json_auto_t *any_role = json_pack("[s]", "*");
	struct update u = { m, i, b, .unreserved.roles = any_role };
	const struct demand *d = i->service->demand;
	size_t operations = b->operation_count;
	struct pool_share plain = { 0 };

	gather(&u, &plain);
	if (kept_is_undeleting(i) && u.volumes.count == 0) {
		create_again(&u);
	} else if (kept_is_undeleting(i)) {
		end_undelete(m, i);
	} else if (u.volumes.count > 0) {
		if (slots_is_awaited(i) && d != NULL && kept_volumes_suit(i, d->spec))
			update_idle(&u, d->spec);
	} else if (reserve_awaits_room(i)) {
		reserve_room(&u, next_version(i));
	} else if (i->goal == GOAL_RUN && i->service->change == NULL && all_tasks_run(i)) {
		i->room_for = 0; /* until the deployment's end, a rollback needed these resources */
		reserve_release(b, &plain);
	}
	if (b->operation_count == operations) {
		pool_undo(b->pool);
		return;
	}
	pool_commit(b->pool);
	b->changes_reservation = m->offers_stale = true;
}

/* Returns owned: an agent's id -> the set of the instances that wait for its offer. */
static json_t *watchers_by_agent(struct marathon *m)
{
	json_t *agents = json_object(), *member;
	const char *uuid;
	void *next;

	json_object_foreach_safe (m->reserving, next, uuid, member) {
		const struct instance *i = instance_by_uuid(m, uuid, strlen(uuid));

		if (i != NULL && waits_for_offer(i))
			value_set_add(value_ensure(agents, instance_agent(i), json_object()), uuid);
		else
			json_object_del(m->reserving, uuid);
	}
	return agents;
}

static void update_offer(struct marathon *m, struct bid *b, json_t *watchers)
{
	const Mesos__Resource__AllocationInfo *to = b->offer->allocation_info;
	json_auto_t *concerned = watchers != NULL ? json_copy(watchers) : json_object();
	const char *uuid;
	json_t *member;

	for (size_t k = 0; k < b->offer->n_resources; k++) {
		const struct instance *i = reserve_owner(m, b->offer->resources[k]);

		if (i != NULL)
			value_set_add(concerned, i->uuid.text);
	}
	json_object_foreach (concerned, uuid, member) {
		struct instance *i = instance_by_uuid(m, uuid, strlen(uuid));

		if (i->goal != GOAL_REMOVE &&
		    (to == NULL || to->role == NULL || strcmp(to->role, i->spec->role) == 0))
			update_instance(m, i, b);
	}
}

void reserve_update_offers(struct marathon *m, struct bid *bids, size_t count)
{
	json_auto_t *watchers = watchers_by_agent(m);

	for (struct bid *b = bids; b < bids + count; b++)
		update_offer(m, b, json_object_get(watchers, b->offer->agent_id->value));
}

static void add_need(const struct instance *i, struct pk_buf *out)
{
	struct need_more need = { 0 };

	need_beyond(i, next_version(i), &need);
	for (size_t k = 0; k < need.scalar_count; k++)
		if (need.scalars[k] >= AMOUNT_MIN)
			pk_buf_printf(out, "%s +%.10g, ", scalar_name(&need, k), need.scalars[k]);
	if (need.fixed_count > 0)
		pk_buf_printf(out, "port %u, ", need.fixed_ports[0]);
	if (need.random_count > 0)
		pk_buf_printf(out, "ports +%d, ", (int)need.random_count);
	out->len -= strlen(", ");
}

void reserve_explain(const struct service *s, struct pk_buf *out)
{
	const struct instance *i = kept_first_holder(s);

	while (i != NULL && !lacks_room(i) && !reserve_awaits_room(i))
		i = TAILQ_NEXT(i, next);
	if (i == NULL)
		return;
	pk_buf_printf(out, ". Its volume is on %s, which has not offered room for this version",
		      value_text_or(i->place, "name", instance_host(i)));
	if (i->phase != PHASE_IDLE) {
		pk_buf_add_str(out, " (");
		add_need(i, out);
		pk_buf_add_str(out, "), so the old task keeps running");
	}
	pk_buf_add_str(out, ". Make room there and in the role's quota, or roll back and choose "
			    "another machine with paddock volume move");
}
