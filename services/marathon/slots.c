#include "marathon/slots.h"

#include "marathon/kept.h"
#include "marathon/numbers.h"
#include "marathon/relocation/relocation.h"
#include "marathon/unknown_volumes.h"
#include "marathon/volume_sets.h"

enum volume_consent slots_consent(const struct marathon *m, const json_t *workload)
{
	if (!m->options->strict_volumes ||
	    value_at(workload, "labels." SLOTS_RESTORING_LABEL) != NULL ||
	    value_is(workload, "residency.taskLostBehavior", "RELAUNCH_AFTER_TIMEOUT"))
		return VOLUME_EMPTY_ALWAYS;
	return value_is(workload, "labels." SLOTS_REPLICATED_LABEL, "true")
		       ? VOLUME_EMPTY_WHILE_A_PEER_RUNS
		       : VOLUME_EMPTY_NEVER;
}

/* ---- the service as the rules see it ---- */

static int slot_count(const struct service *s)
{
	return s->active != NULL && s->active->resident ? numbers_size(s) : 0;
}

static enum volume_use use_of(const struct instance *i)
{
	if (i->goal == GOAL_REMOVE)
		return VOLUME_WIPING;
	if (i->phase == PHASE_IDLE)
		return i->abandoned ? VOLUME_LOST : VOLUME_IDLE;
	if (i->goal == GOAL_STOP)
		return VOLUME_STOPPING;
	return i->phase == PHASE_RUNNING ? VOLUME_RUNNING : VOLUME_ATTACHED;
}

/* An instance of an earlier version without volumes occupies the slot of its number until it has ended. */
static struct volume_record record_of(const struct marathon *m, const struct instance *i)
{
	if (i->spec != NULL && i->spec->resident)
		return (struct volume_record){ i->volume,
					       use_of(i),
					       i->phase_at,
					       numbers_of(i),
					       i->is_current || i->is_own_launch,
					       i->is_superseded && !relocations_confirm(m, i) };
	bool has_number = i->spec != NULL && !instance_is_inactive(m, i);

	return (struct volume_record){ .name.slot = has_number ? numbers_of(i) : VOLUME_NO_SLOT,
				       .use = VOLUME_WIPING };
}

/* Returns one record for each instance, in their order. The caller frees `records`. */
static struct volume_owner owner_of(const struct marathon *m, const struct service *s)
{
	struct volume_owner o = { .slots = slot_count(s),
				  .consent = s->active != NULL ? s->active->consent
							       : VOLUME_EMPTY_NEVER };
	const struct instance *i;
	size_t count = 0;

	TAILQ_FOREACH (i, &s->instances, next)
		count++;
	o.records = pk_alloc((count + 1) * sizeof(*o.records));
	TAILQ_FOREACH (i, &s->instances, next)
		o.records[o.count++] = record_of(m, i);
	return o;
}

static bool has_unknown(const struct marathon *m, const struct service *s)
{
	return s->active != NULL && unknown_volumes_for(m, s->active) != NULL;
}

bool slots_is_needed(const struct instance *i)
{
	return i->goal != GOAL_REMOVE && volume_is_needed(i->volume, slot_count(i->service));
}

bool slots_is_awaited(const struct instance *i)
{
	return slots_is_needed(i) && use_of(i) == VOLUME_IDLE;
}

bool slots_may_start(const struct marathon *m, const struct instance *i)
{
	struct volume_owner o = owner_of(m, i->service);
	struct volume_record own = record_of(m, i);

	o.has_unknown = unknown_volumes_are_sought(m) || relocations_doubt(m, i) ||
			has_unknown(m, i->service);
	bool may = volume_may_start(&o, &own);

	free(o.records);
	return may;
}

bool slots_is_in_doubt(const struct marathon *m, const struct instance *i)
{
	if (!slots_is_awaited(i) || !(i->is_superseded || has_unknown(m, i->service)))
		return false;
	struct volume_owner o = owner_of(m, i->service);
	struct volume_record own = record_of(m, i);

	o.has_unknown = has_unknown(m, i->service);
	bool is = volume_is_in_doubt(&o, &own);

	free(o.records);
	return is;
}

bool slots_is_unconfirmed(const struct marathon *m, const struct instance *i)
{
	if (!i->spec->resident)
		return false;
	struct volume_owner o = owner_of(m, i->service);
	struct volume_record own = record_of(m, i);

	o.slots = INT32_MAX; /* the volume of a stopped app counts too */
	own.use = VOLUME_IDLE;
	own.is_superseded = !relocations_confirm(m, i);
	bool is = volume_is_in_doubt(&o, &own);

	free(o.records);
	return is;
}

struct volume_vacancies slots_vacancies(const struct marathon *m, const struct service *s)
{
	if (slot_count(s) == 0)
		return (struct volume_vacancies){ 0 };
	struct volume_owner o = owner_of(m, s);

	o.has_unknown = has_unknown(m, s);
	struct volume_vacancies open = volume_vacancies(&o);

	free(o.records);
	return open;
}

struct instance *slots_holder(const struct service *s, int slot)
{
	struct instance *i, *latest = NULL;

	TAILQ_FOREACH (i, &s->instances, next)
		if (i->volume.slot == slot && !i->volume.aside && i->goal != GOAL_REMOVE &&
		    (latest == NULL || i->volume.generation > latest->volume.generation))
			latest = i;
	return latest;
}

bool slots_is_open(const struct service *s, int slot)
{
	const struct instance *i = slots_holder(s, slot);

	return i == NULL || i->abandoned;
}

int slots_first_open(const struct service *s)
{
	int slot = 0;

	while (!slots_is_open(s, slot))
		slot++;
	return slot;
}

/* ---- changes ---- */

void slots_give(const struct marathon *m, struct instance *i, int slot)
{
	struct volume_owner o = owner_of(m, i->service);
	const struct spec *active = i->service->active;

	i->volume = volume_claim(&o, slot);
	i->number = active != NULL && active->numbered ? slot : NUMBER_NONE;
	free(o.records);
}

/* The instance that stays is stored first, so a crash between the writes only sets the other one aside. */
static void exchange(struct marathon *m, struct instance *stays, struct instance *goes)
{
	int spare = stays->volume.slot;

	slots_give(m, stays, goes->volume.slot);
	instance_changed(m, stays);
	slots_give(m, goes, spare);
	instance_changed(m, goes);
}

static bool is_surplus(const struct instance *i, int slots)
{
	return i->spec->resident && use_of(i) < VOLUME_STOPPING &&
	       !volume_is_needed(i->volume, slots);
}

void slots_retire(struct marathon *m, struct instance *i)
{
	const struct spec *wanted = i->service->wanted;
	struct instance *other;

	if (wanted == NULL || wanted->numbered || !volume_is_needed(i->volume, wanted->instances))
		return;
	TAILQ_FOREACH (other, &i->service->instances, next) {
		if (is_surplus(other, wanted->instances) && !other->volume.aside) {
			exchange(m, other, i);
			return;
		}
	}
}

void slots_fill_gap(struct marathon *m, const struct instance *wiped)
{
	const struct service *s = wiped->service;
	struct instance *i, *last = NULL;

	if (s->active == NULL || s->active->numbered || wiped->number >= 0 || !wiped->confirmed ||
	    !volume_is_needed(wiped->volume, INT32_MAX) ||
	    slots_holder(s, wiped->volume.slot) != NULL)
		return;
	TAILQ_FOREACH (i, &s->instances, next)
		if (use_of(i) < VOLUME_LOST && !i->volume.aside &&
		    i->volume.slot > (last != NULL ? last : wiped)->volume.slot)
			last = i;
	if (last == NULL)
		return;
	slots_give(m, last, wiped->volume.slot);
	instance_changed(m, last);
}

/* Returns the instance that stops in place of a surplus one. Only killSelection makes that another one. */
static struct instance *choose_to_stop(struct marathon *m, struct instance *surplus)
{
	const struct spec *active = surplus->service->active;
	struct instance *i, *oldest = surplus;

	if (!active->oldest_first || active->numbered || surplus->volume.aside ||
	    !instance_is_good(surplus))
		return surplus;
	TAILQ_FOREACH (i, &surplus->service->instances, next)
		if (slots_is_needed(i) && use_of(i) < VOLUME_STOPPING &&
		    i->staged_at < oldest->staged_at)
			oldest = i;
	if (oldest != surplus)
		exchange(m, surplus, oldest);
	return oldest;
}

static void store_names(struct marathon *m, struct service *s, const struct volume_record *v,
			bool also_unnamed)
{
	for (struct instance *i = TAILQ_FIRST(&s->instances); i != NULL;
	     i = TAILQ_NEXT(i, next), v++) {
		bool abandoned = i->abandoned || (v->name.aside && i->phase == PHASE_IDLE);

		if (!i->spec->resident || (i->volume.slot == VOLUME_NO_SLOT && !also_unnamed) ||
		    (i->volume.slot == v->name.slot && i->volume.aside == v->name.aside &&
		     i->abandoned == abandoned))
			continue;
		if (v->name.aside && !i->volume.aside)
			marathon_note(m, PK_LOG_INFO, "volume.set_aside", "instance=%s",
				      instance_id(i).text);
		i->volume = v->name;
		i->abandoned = abandoned;
		record_instance(m, i);
	}
}

void slots_review(struct marathon *m, struct service *s)
{
	struct instance *i;

	if (!s->active->resident)
		return;
	struct volume_owner o = owner_of(m, s);

	volume_settle_names(&o);
	/* Records without a name come last, so that a new leader repeats a naming that was interrupted. */
	store_names(m, s, o.records, false);
	store_names(m, s, o.records, true);
	free(o.records);
	TAILQ_FOREACH (i, &s->instances, next) {
		if (is_surplus(i, o.slots))
			stop_instance(m, choose_to_stop(m, i), false);
		else if (slots_is_awaited(i) && i->alarm.order == 0)
			instance_plan(m, i);
	}
}

/* ---- words ---- */

static const char *machine_of(const struct instance *i)
{
	return value_text_or(i->place, "name", instance_host(i));
}

static void explain_loss(const struct marathon *m, const struct service *s, struct pk_buf *out)
{
	const struct unknown_volumes *found = unknown_volumes_for(m, s->active);
	const struct instance *lost = TAILQ_FIRST(&s->instances);

	while (lost != NULL && !(lost->abandoned && slots_is_needed(lost)))
		lost = TAILQ_NEXT(lost, next);
	if (lost != NULL)
		pk_buf_printf(out, "Its volume was lost with %s. ", machine_of(lost));
	if (found != NULL)
		pk_buf_printf(out,
			      "%s has a volume of this service that the scheduler has no record "
			      "of. `paddock volume use '%s'` starts on that data. ",
			      found->host, unknown_volumes_first_id(found));
	pk_buf_printf(out,
		      "`paddock backups restore REPOSITORY --only %s` restores a backup, and "
		      "`paddock volume start-empty %s` starts without the data",
		      s->id, s->id);
}

static void explain_doubt(const struct marathon *m, const struct instance *i, struct pk_buf *out)
{
	const struct unknown_volumes *found = unknown_volumes_for(m, i->service->active);
	json_auto_t *disks = kept_made_disks(i);
	const char *path = json_object_iter_key(json_object_iter(disks));

	if (found == NULL) {
		pk_buf_printf(out,
			      "A move has copied its volume from %s to a machine that is away, and "
			      "that may have newer data. Bring that machine back, or start on the "
			      "original with `paddock volume use '%s'`",
			      machine_of(i), instance_volume_id(i, path).text);
		return;
	}

	pk_buf_printf(
		out,
		"%s has a volume of this service that may be newer than the recorded one on %s. "
		"`paddock volume use '%s'` starts on that data, and `paddock volume use '%s'` on "
		"the recorded volume",
		found->host, machine_of(i), unknown_volumes_first_id(found),
		instance_volume_id(i, path).text);
}

/* Returns whether another volume has taken the instance's slot, and waits for the end of its unreachable task. */
static bool holds_up_successor(const struct instance *i)
{
	const struct instance *successor = i->volume.aside && i->phase == PHASE_UNREACHABLE
						   ? slots_holder(i->service, i->volume.slot)
						   : NULL;

	return successor != NULL && slots_is_awaited(successor);
}

const char *slots_explain(const struct marathon *m, const struct service *s, struct pk_buf *out)
{
	const struct service *successor = s->demand != NULL && s->change == NULL
						  ? volume_sets_successor(m, s->demand->spec)
						  : NULL;
	const struct instance *i;

	if (successor != NULL) {
		pk_buf_printf(out,
			      "Its volumes have passed to %s: run `paddock apply` again, or remove "
			      "one of the two apps with --keep-volumes",
			      successor->id);
		return "waiting";
	}
	if (slots_vacancies(m, s).withheld > 0) {
		explain_loss(m, s, out);
		return "volume lost";
	}
	TAILQ_FOREACH (i, &s->instances, next) {
		if (slots_is_in_doubt(m, i)) {
			explain_doubt(m, i, out);
			return "volume in doubt";
		}
		if (holds_up_successor(i)) {
			pk_buf_printf(
				out,
				"Its former task may still run on %s, which is unreachable. If "
				"that machine is off for good, run `paddock drain --gone %s`",
				machine_of(i), machine_of(i));
			return "waiting";
		}
	}
	return NULL;
}
