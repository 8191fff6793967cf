/*
 * Reservations and persistent volumes. An instance reserves all that it uses, under its id, in the
 * ACCEPT that first launches it. unknown_volumes.h judges a reservation that is offered under the id of no instance.
 */
#include "marathon/launch.h"

#include "framework/value_message.h"
#include "marathon/import.h"
#include "marathon/relocation/relocation.h"
#include "marathon/reserve_update.h"
#include "marathon/slots.h"
#include "marathon/unknown_volumes.h"

bool reserve_is_volume(const Mesos__Resource *r)
{
	return r->disk != NULL && r->disk->persistence != NULL;
}

const char *reserve_holder(const struct marathon *m, const Mesos__Resource *r)
{
	const char *framework = pool_label(r, RESERVE_FRAMEWORK_LABEL);

	return framework != NULL && strcmp(framework, m->framework_id) == 0
		       ? pool_label(r, POOL_HOLDER_LABEL)
		       : NULL;
}

static void reserve_share(struct pool_share *share, Mesos__Resource__ReservationInfo *info,
			  struct pool_share *all, struct pk_arena *a)
{
	for (size_t k = 0; k < share->count; k++) {
		Mesos__Resource *r = share->all[k];

		r->reservations = pk_arena_alloc(a, sizeof(info));
		r->reservations[0] = info;
		r->n_reservations = 1;
		r->role =
			mesos__resource__role__default_value; /* so the older form is not sent too */
		pool_share_add(all, r, a);
	}
}

void reserve_create_volumes(const struct launch *l, struct bid *b, struct pool_share *volumes)
{
	Mesos__Offer__Operation__Create *create = message_new(
		&mesos__offer__operation__create__descriptor, b->arena);

	for (size_t k = 0; k < volumes->count; k++) {
		const char *path = value_text(
			json_array_get(value_at(l->context.workload, "persistent"), k),
			"containerPath");
		Mesos__Resource *r = volumes->all[k];
		Mesos__Resource__DiskInfo *disk = value_to_message(
			&mesos__resource__disk_info__descriptor,
			json_pack("{s{so so*} s{ss ss}}", "persistence", "id",
				  value_string(instance_volume_id(l->instance, path).text),
				  "principal", value_string(l->m->options->principal), "volume",
				  "container_path", path, "mode", "RW"),
			b->arena);

		disk->source = r->disk != NULL ? r->disk->source : NULL;
		r->disk = disk;
	}
	create->volumes = volumes->all;
	create->n_volumes = volumes->count;
	bid_add(b, MESOS__OFFER__OPERATION__TYPE__CREATE)->create = create;
}

Mesos__Resource__ReservationInfo *reserve_info(const struct marathon *m, const struct instance *i,
					       struct pk_arena *a)
{
	json_auto_t *labels = json_pack("{ss ss}", RESERVE_FRAMEWORK_LABEL, m->framework_id,
					POOL_HOLDER_LABEL, instance_id(i).text);

	return value_to_message(
		&mesos__resource__reservation_info__descriptor,
		json_pack("{ss ss so* so*}", "type", "DYNAMIC", "role", i->spec->role, "principal",
			  value_string(m->options->principal), "labels", task_labels(labels)),
		a);
}

void reserve_add(struct bid *b, struct pool_share *share, Mesos__Resource__ReservationInfo *info)
{
	struct pool_share all = { 0 };

	if (share->count == 0)
		return;
	Mesos__Offer__Operation__Reserve *reserve = message_new(
		&mesos__offer__operation__reserve__descriptor, b->arena);

	reserve_share(share, info, &all, b->arena);
	reserve->resources = all.all;
	reserve->n_resources = all.count;
	bid_add(b, MESOS__OFFER__OPERATION__TYPE__RESERVE)->reserve = reserve;
}

void reserve_release(struct bid *b, const struct pool_share *share)
{
	if (share->count == 0)
		return;
	Mesos__Offer__Operation__Unreserve *unreserve = message_new(
		&mesos__offer__operation__unreserve__descriptor, b->arena);

	unreserve->resources = share->all;
	unreserve->n_resources = share->count;
	bid_add(b, MESOS__OFFER__OPERATION__TYPE__UNRESERVE)->unreserve = unreserve;
}

void reserve_create(const struct launch *l, struct bid *b, struct match *match)
{
	const struct instance *i = l->instance;
	Mesos__Resource__ReservationInfo *info = reserve_info(l->m, i, b->arena);
	struct pool_share all = { 0 };

	for (size_t k = 0; k < i->spec->task_count; k++)
		reserve_share(&match->tasks[k], info, &all, b->arena);
	reserve_share(&match->executor, info, &all, b->arena);
	reserve_share(&match->volumes, info, &all, b->arena);
	reserve_add(b, &all, info);
	reserve_create_volumes(l, b, &match->volumes);
}

struct instance *reserve_owner(struct marathon *m, const Mesos__Resource *r)
{
	const char *holder = reserve_holder(m, r);

	return holder != NULL ? instance_of_holder(m, holder) : NULL;
}

/* Returns the instance that the resource is a volume of, or NULL. */
static struct instance *volume_owner(struct marathon *m, const Mesos__Resource *r)
{
	return reserve_is_volume(r) ? reserve_owner(m, r) : NULL;
}

void reserve_notice(struct marathon *m, const struct bid *b)
{
	for (size_t k = 0; k < b->offer->n_resources; k++) {
		struct instance *i = volume_owner(m, b->offer->resources[k]);

		if (i == NULL || i->goal == GOAL_REMOVE)
			continue;
		if (i->phase == PHASE_UNREACHABLE && !MUTANT(scheduler_offered_volume_ignored)) {
			i->confirmed = true;
			status_end_tasks(m, i, TASK(GONE),
					 "The task's volumes were offered again, so it has ended");
		}
		if (i->phase == PHASE_IDLE &&
		    strcmp(instance_agent(i), b->offer->agent_id->value) != 0)
			instance_move(m, i, b->place);
		if (i->abandoned && !i->volume.aside) {
			i->abandoned = false;
			i->confirmed = true;
			instance_changed(m, i);
		}
	}
}

void reserve_find(struct marathon *m, const struct demand *d, struct bid *b, struct match *out)
{
	for (size_t k = 0; k < b->offer->n_resources; k++) {
		const Mesos__Resource *r = b->offer->resources[k];
		struct instance *i = volume_owner(m, r);

		if (i == NULL || i->service != d->service || !slots_may_start(m, i) ||
		    relocations_block(m, i) || b->changes_reservation ||
		    reserve_volume_lack(d->workload, r) > 0 ||
		    (d->spec->set.of_project && !reserve_volume_is_wanted(d->workload, r)))
			continue;
		if (out->instance == NULL)
			out->instance = i;
		if (out->instance == i)
			pool_share_add(&out->volumes, r, b->arena);
	}
	if (out->volumes.count != value_count(d->workload, "persistent"))
		*out = (struct match){ 0 };
}

/* Turns a volume into the plain disk that DESTROY leaves behind. */
static void strip_volume(Mesos__Resource *r, struct pk_arena *a)
{
	Mesos__Resource__DiskInfo__Source *source = r->disk->source;

	r->disk = NULL;
	if (source != NULL) {
		r->disk = message_new(&mesos__resource__disk_info__descriptor, a);
		r->disk->source = source;
	}
}

void reserve_release_unused(struct marathon *m, struct bid *b)
{
	struct pool_share volumes = { 0 }, reserved = { 0 };

	unknown_volumes_notice(m, b);
	for (size_t k = 0; k < b->offer->n_resources; k++) {
		const Mesos__Resource *r = b->offer->resources[k];
		const char *holder = reserve_holder(m, r);

		if (holder == NULL || instance_of_holder(m, holder) != NULL ||
		    relocations_spare(m, holder) ||
		    import_spares_reservation(m, holder, b->offer, r) ||
		    unknown_volumes_judge(m, holder, r) != VOLUME_DESTROY)
			continue;
		Mesos__Resource *copy = pool_share_add(&reserved, r, b->arena);
		if (reserve_is_volume(r)) {
			marathon_note(m, PK_LOG_INFO, "volume.destroyed", "id=%s",
				      r->disk->persistence->id);
			pool_share_add(&volumes, r, b->arena);
			strip_volume(copy, b->arena);
		}
	}
	if (volumes.count > 0) {
		Mesos__Offer__Operation__Destroy *destroy = message_new(
			&mesos__offer__operation__destroy__descriptor, b->arena);

		destroy->volumes = volumes.all;
		destroy->n_volumes = volumes.count;
		bid_add(b, MESOS__OFFER__OPERATION__TYPE__DESTROY)->destroy = destroy;
	}
	reserve_release(b, &reserved);
}
