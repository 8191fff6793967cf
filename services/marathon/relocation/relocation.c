/* The states of a move, and its record. */
#include "marathon/relocation/relocation.h"

#include <stdio.h>

#include "marathon/import/import.h"
#include "marathon/instances/budget.h"
#include "marathon/instances/numbers.h"
#include "marathon/instances/predecessors.h"
#include "marathon/volumes/claims.h"
#include "marathon/volumes/placement.h"
#include "marathon/volumes/slots.h"
#include "marathon/volumes/unknown_volumes.h"

#define REVIEW_MS         1000
#define SHORT_PASS_MS     2000 /* after a pass this short, another would not shorten the last one */
#define TROUBLE_MS_MAX    600000 /* long enough for a machine to boot */
#define RETURN_TROUBLE_MS 60000
#define STOPS_MAX         3 /* of the app, in one move */

static const char *const state_names[] = { "reserving", "copying", "stopping", "finishing",
					   "starting",  "done",    "failed" };

struct volume *relocation_volume(const struct marathon *m, const struct relocation *r,
				 const char *path)
{
	return volume_find(m, value_str(r->record, path));
}

struct service *relocation_claimant(const struct marathon *m, const struct volume *v)
{
	return volume_instance(v) != NULL ? claims_claimant(m, volume_set_of(v)) : NULL;
}

static const char *name_of(const json_t *place)
{
	return value_text_or(place, "name", value_str(place, "@hostname"));
}

bool relocation_names_place(const char *word, const json_t *place)
{
	return value_is(place, "@id", word) || value_is(place, "@hostname", word) ||
	       value_is(place, "name", word);
}

/* ---- the list and the records ---- */

struct relocation *relocation_running(struct relocation *r)
{
	while (r != NULL && r->state >= RELOCATION_DONE)
		r = TAILQ_NEXT(r, next);
	return r;
}

struct relocation *relocation_find(const struct marathon *m, const char *id)
{
	struct relocation *r = TAILQ_FIRST(&m->relocations);

	while (r != NULL && !value_is(r->move, "id", id))
		r = TAILQ_NEXT(r, next);
	return r;
}

/* Takes the record. The list is ordered by the time of the start. */
static struct relocation *relocation_new(struct marathon *m, json_t *record)
{
	struct relocation *r = pk_alloc(sizeof(*r)), *later = TAILQ_FIRST(&m->relocations);

	r->record = record;
	r->move = value_at(record, "move");
	while (later != NULL &&
	       strcmp(value_str(later->move, "startedAt"), value_str(r->move, "startedAt")) <= 0)
		later = TAILQ_NEXT(later, next);
	if (later != NULL)
		TAILQ_INSERT_BEFORE(later, r, next);
	else
		TAILQ_INSERT_TAIL(&m->relocations, r, next);
	return r;
}

static void release_work(struct marathon *m, struct relocation *r)
{
	relocation_pass_reset(r);
	relocation_trial_stop(m, r);
	r->trial.awaited_at = 0;
	demand_release(m, &r->demand);
	r->demand = (struct demand){ 0 };
}

static void relocation_free(struct marathon *m, struct relocation *r)
{
	TAILQ_REMOVE(&m->relocations, r, next);
	release_work(m, r);
	json_decref(r->record);
	free(r);
}

void relocations_release(struct marathon *m)
{
	struct relocation *r, *next;

	TAILQ_FOREACH_SAFE (r, &m->relocations, next, next)
		relocation_free(m, r);
}

void relocation_drop_record(struct marathon *m, const char *id)
{
	struct relocation *r = relocation_find(m, id);

	if (r != NULL)
		relocation_free(m, r);
}

bool relocation_read_record(struct marathon *m, const json_t *record)
{
	json_t *v = value_at(record, "relocation");
	bool has_place = value_text(v, "place.@id") != NULL &&
			 value_text(v, "place.@hostname") != NULL;
	size_t state = 0;

	while (state < PK_COUNT(state_names) && !value_is(v, "move.state", state_names[state]))
		state++;
	if (state == PK_COUNT(state_names) || strlen(value_str(v, "move.id")) != STAMP_UUID_LEN ||
	    strlen(value_str(v, "source")) != STAMP_UUID_LEN ||
	    (!has_place && state != RELOCATION_RESERVING && state != RELOCATION_FAILED))
		return false;
	relocation_drop_record(m, value_str(v, "move.id"));
	relocation_new(m, json_incref(v))->state = (enum relocation_state)state;
	return true;
}

static void forget_oldest(struct marathon *m)
{
	struct relocation *r, *next;
	size_t ended = 0;

	TAILQ_FOREACH (r, &m->relocations, next)
		ended += r->state >= RELOCATION_DONE;
	TAILQ_FOREACH_SAFE (r, &m->relocations, next, next) {
		if (r->state >= RELOCATION_DONE && ended-- >= RELOCATIONS_ENDED_MAX) {
			record_remove(m, RECORD_RELOCATION, value_str(r->move, "id"));
			relocation_free(m, r);
		}
	}
}

void relocation_say(struct relocation *r, const char *text)
{
	json_object_set_new(r->move, "message", value_string(text));
}

void relocation_enter(struct marathon *m, struct relocation *r, enum relocation_state state)
{
	release_work(m, r);
	r->state = state;
	r->state_at = m->now_ms;
	r->last_pass_ms = 0;
	json_object_set_new(r->move, "state", json_string(state_names[state]));
	record_relocation(m, r->record);
	marathon_note(m, state == RELOCATION_FAILED ? PK_LOG_WARN : PK_LOG_INFO, "volume.move",
		      "id=%s app=%s state=%s message=\"%s\"", value_str(r->move, "id"),
		      value_str(r->move, "appId"), state_names[state],
		      value_str(r->move, "message"));
	for (size_t k = 0; k < 2; k++) { /* the state decides whether tasks may have them */
		const struct volume *v = relocation_volume(m, r, k == 0 ? "source" : "move.id");

		if (v != NULL)
			volume_set_touch(m, volume_set_of(v));
	}
	offers_sweep(m);
}

void relocation_set_target(struct marathon *m, struct relocation *r, json_t *place)
{
	json_object_set_new(r->record, "place", json_copy(place));
	json_object_update_new(r->move, json_pack("{ss ss}", "toAgentId", value_str(place, "@id"),
						  "toHost", name_of(place)));
	record_relocation(m, r->record);
}

/* ---- the start and the end ---- */

static const char *lasting_obstacle(const struct volume *v)
{
	const struct instance *i = volume_instance(v);

	if (v == NULL || volume_has(v, MARK_DOOMED))
		return "The volume is being destroyed";
	if (i != NULL && i->service->active == NULL)
		return "The volume's app is being removed";
	if (volume_name_of(v).aside)
		return "The volume is set aside: paddock volume use gives it to its app, and "
		       "paddock volume rm destroys it";
	if (volume_has(v, MARK_UNDELETING | MARK_RESTORING))
		return "The volume is being undeleted or restored";
	return volume_has(v, MARK_LOST)
		       ? "The volume's agent was given up, so its data may be out of date"
		       : NULL;
}

const char *relocation_obstacle(const struct marathon *m, const struct volume *v)
{
	if (lasting_obstacle(v) != NULL)
		return lasting_obstacle(v);
	if (volume_has(v, MARK_SUPERSEDED) && !volume_has(v, MARK_CURRENT))
		return "An earlier move may have replaced the volume: start its app, and see "
		       "paddock status";
	const struct service *s = relocation_claimant(m, v);
	const char *name;
	json_t *disk;

	json_object_foreach (s != NULL ? s->active->claims.disks : NULL, name, disk)
		if (volume_disk_id(v, name) == NULL)
			return "The app's present version has other volumes";
	return NULL;
}

/* Tasks restart when this time changes. It is 0 for a volume that no app has as its own. */
static json_int_t configured_at(const struct marathon *m, const struct volume *v)
{
	return relocation_claimant(m, v) != NULL ? relocation_claimant(m, v)->active->configured_at
						 : 0;
}

struct relocation *relocation_begin(struct marathon *m, const struct volume *v, const char *to,
				    int64_t start_s)
{
	struct stamp id = import_new_uuid(m);
	struct relocation *earlier = relocation_find(m, volume_uuid(v));
	const struct service *s = relocation_claimant(m, v);
	json_auto_t *copies = volume_name_disks(volume_set_of(v), id.text, volume_disks(v));
	json_t *volumes = json_array(), *copy;
	const char *name;

	if (earlier != NULL && earlier->state == RELOCATION_STARTING)
		relocation_end(m, earlier, "The volume moved on before the app became healthy");
	forget_oldest(m);
	json_object_foreach (copies, name, copy)
		json_array_append_new(volumes, json_pack("{ss sO}", "from", volume_disk_id(v, name),
							 "to", value_at(copy, "id")));
	json_t *move = json_pack("{ss ss ss ss ss ss* si so so}", "id", id.text, "appId",
				 claims_owner(m, volume_set_of(v)), "message", "", "fromAgentId",
				 volume_agent(v), "fromHost", volume_machine(v), "to", to, "bytes",
				 0, "volumes", volumes, "startedAt", stamp_value(m->now_ms));
	struct relocation *r = relocation_new(m, json_pack("{so ss ss ss sI}", "move", move,
							   "source", volume_uuid(v), "sourceRole",
							   volume_role(v), "role", volume_role(v),
							   "configuredAt", configured_at(m, v)));

	json_object_set_new(r->record, "sourcePlace", json_copy(volume_place(v)));
	json_object_set_new(
		move, "startSeconds",
		json_integer(start_s > 0 ? start_s
					 : relocation_start_seconds(s != NULL ? s->active : NULL)));
	r->knows_copy = true;
	relocation_enter(m, r, RELOCATION_RESERVING);
	return r;
}

struct volume *relocation_make_volume(struct marathon *m, const struct relocation *r,
				      const char *side, const struct volume *other,
				      struct volume_facts facts)
{
	const char *other_side = strcmp(side, "to") == 0 ? "from" : "to", *name;
	json_auto_t *disks = json_object();
	json_t *disk, *pair;
	size_t k;

	json_object_foreach (volume_disks(other), name, disk) {
		json_array_foreach (value_at(r->move, "volumes"), k, pair)
			if (value_is(pair, other_side, value_str(disk, "id")))
				json_object_set_new(disks, name,
						    json_pack("{sO sO* sO* sO*}", "id",
							      value_at(pair, side), "size",
							      value_at(disk, "size"), "type",
							      value_at(disk, "type"), "source",
							      value_at(disk, "source")));
	}
	bool aside = facts.name.aside;

	facts.role = volume_role(other);
	facts.disks = disks;
	facts.name = slots_claim(m, volume_set_of(other), volume_name_of(other).slot);
	facts.name.aside = aside;
	facts.marks |= MARK_CONFIRMED;
	struct volume *v = volume_put(m, volume_set_of(other), &facts);

	volume_store(m, v);
	claims_attach(m, v);
	if (volume_instance(v) != NULL && volume_instance(other) != NULL) {
		predecessor_pass_on(volume_instance(other), volume_instance(v));
		record_instance(m, volume_instance(v));
	}
	return v;
}

/* Makes the writes that follow the commit point, if that has been passed. */
static void complete_commit(struct marathon *m, struct relocation *r)
{
	struct volume *source = relocation_volume(m, r, "source");

	if (relocation_volume(m, r, "move.id") == NULL || relocation_returns(r))
		return;
	if (source != NULL)
		claims_forget_volume(m, source);
	if (r->state != RELOCATION_STARTING)
		relocation_enter(m, r, RELOCATION_STARTING);
}

/* Without evidence the reservation stays, as an unknown one. */
static void release_unused(struct marathon *m, struct relocation *r)
{
	const struct volume *copy = relocation_volume(m, r, "move.id");

	if (r->state != RELOCATION_STARTING) {
		if (r->knows_copy)
			discards_add(m, value_str(r->move, "id"), VOLUME_NO_SLOT);
		else
			unknown_volumes_search(m);
	} else if (r->has_seen_copy && relocation_volume(m, r, "source") == NULL) {
		discards_add(m, value_str(r->record, "source"), volume_name_of(copy).slot);
	}
}

void relocation_cancel(struct marathon *m, struct relocation *r)
{
	complete_commit(m, r);
	if (r->state == RELOCATION_STARTING)
		relocation_return(m, r, "The move was cancelled");
	else
		relocation_end(m, r, "The move was cancelled");
}

void relocation_end(struct marathon *m, struct relocation *r, const char *fmt, ...)
{
	struct pk_buf text = PK_BUF_INIT;
	va_list args;

	va_start(args, fmt);
	pk_buf_vprintf(&text, fmt, args);
	va_end(args);
	complete_commit(m, r);
	release_unused(m, r);
	relocation_say(r, pk_buf_str(&text));
	json_object_set_new(r->move, "endedAt", stamp_value(m->now_ms));
	relocation_enter(m, r,
			 r->state == RELOCATION_STARTING && !relocation_returns(r)
				 ? RELOCATION_DONE
				 : RELOCATION_FAILED);
	pk_buf_release(&text);
}

/* A new leader first asks the target about the copy. A move that ended sooner would leave an unknown volume. */
static bool awaits_evidence(const struct relocation *r)
{
	return !r->knows_copy && value_at(r->record, "place") != NULL;
}

struct volume *relocation_source(struct marathon *m, struct relocation *r)
{
	struct volume *v = relocation_volume(m, r, "source");

	if (lasting_obstacle(v) != NULL)
		relocation_end(m, r, "%s", lasting_obstacle(v));
	else if ((configured_at(m, v) != value_int(r->record, "configuredAt") &&
		  !awaits_evidence(r)) ||
		 json_object_size(volume_disks(v)) != value_count(r->move, "volumes"))
		relocation_end(m, r, "The app's definition has changed during the move");
	else
		return v;
	return NULL;
}

/* ---- steps ---- */

static void reset_delays(struct marathon *m, const struct volume *v)
{
	if (relocation_claimant(m, v) != NULL)
		service_reset_delay(m, relocation_claimant(m, v));
	for (struct service *s = NULL; (s = claims_next_user(m, volume_set_of(v), s)) != NULL;)
		service_reset_delay(m, s);
}

static void commit(struct marathon *m, struct relocation *r, const struct volume *source)
{
	r->has_seen_copy = true;
	reset_delays(m, relocation_make_volume(
				m, r, "to", source,
				(struct volume_facts){
					.uuid = value_str(r->move, "id"),
					.place = value_at(r->record, "place"),
					.marks = volume_has(source, MARK_CURRENT | MARK_OWN)
							 ? MARK_CURRENT
							 : 0 }));
	complete_commit(m, r);
}

/* Returns whether the move has stopped a task that is not yet good again. */
static bool interrupts(const struct relocation *r, const char *app_id)
{
	return r->state >= RELOCATION_STOPPING && value_flag(r->record, "wasRunning") &&
	       value_is(r->move, "appId", app_id);
}

/* Returns whether the budget refuses the stop. Further passes then keep the copy up to date. */
static bool awaits_budget(struct marathon *m, struct relocation *r, const struct instance *source)
{
	struct pk_buf text = PK_BUF_INIT;

	r->awaits_budget = source != NULL && !r->overrides_budget &&
			   !budget_allows(m, source, STOP_TO_MOVE);
	if (!r->awaits_budget)
		return false;
	pk_buf_printf(&text, "In %s, ", source->service->id);
	budget_explain(m, source, STOP_TO_MOVE, &text);
	relocation_say(r, pk_buf_str(&text));
	pk_buf_release(&text);
	r->pass.ask_at = m->now_ms + RELOCATION_BRIEF_MS;
	return true;
}

int relocations_override_budget(struct marathon *m, const struct service *s)
{
	RELOCATIONS_EACH_RUNNING(r, m)
	{
		const struct instance *source = volume_instance(relocation_volume(m, r, "source"));

		if (!r->awaits_budget || source == NULL || source->service != s)
			continue;
		r->awaits_budget = false;
		r->overrides_budget = true;
		r->pass.ask_at = m->now_ms;
		return source->number;
	}
	return NUMBER_NONE;
}

static void begin_stop(struct marathon *m, struct relocation *r, const struct volume *source)
{
	const struct instance *own = volume_instance(source);
	bool is_used = claims_task_on(m, source) != NULL;

	if (relocation_trial_is_awaited(m, r, source))
		return;
	r->trial.awaited_at = 0;
	if (awaits_budget(m, r, own))
		return;
	r->may_stop = true;
	if (relocation_linked_lag(m, r)) {
		r->pass.ask_at = m->now_ms + SHORT_PASS_MS;
		return;
	}
	RELOCATIONS_EACH_RUNNING(other, m)
	{
		if (interrupts(other, value_str(r->move, "appId")) && is_used &&
		    !r->overrides_budget) {
			relocation_say(
				r, "Another instance of the app has moved, and is not yet healthy");
			r->pass.ask_at = m->now_ms + RELOCATION_BRIEF_MS;
			return;
		}
	}
	json_object_update_new(r->record,
			       json_pack("{sb sI}", "wasRunning",
					 is_used || (own != NULL && own->service->demand != NULL),
					 "stops", (json_int_t)value_int(r->record, "stops") + 1));
	json_object_set_new(r->move, "stoppedAt", stamp_value(m->now_ms));
	relocation_enter(m, r, RELOCATION_STOPPING);
}

/* Passes go on while the app runs for as long as each takes less than half as long as the one before. */
void relocation_pass_done(struct marathon *m, struct relocation *r, int64_t took_ms)
{
	if (relocation_returns(r)) {
		relocation_commit_return(m, r, true);
		return;
	}
	const struct volume *source = relocation_source(m, r);

	if (source == NULL)
		return;
	if (r->state == RELOCATION_FINISHING)
		commit(m, r, source);
	else if (took_ms > SHORT_PASS_MS && (r->last_pass_ms == 0 || took_ms < r->last_pass_ms / 2))
		r->last_pass_ms = took_ms;
	else
		begin_stop(m, r, source);
}

void relocation_trouble(struct marathon *m, struct relocation *r, bool lasting, const char *text)
{
	if (r->trouble_at == 0)
		r->trouble_at = m->now_ms;
	int64_t for_ms = m->now_ms - r->trouble_at;
	bool holds_app = r->state == RELOCATION_FINISHING;

	relocation_say(r, text);
	if (for_ms < (relocation_returns(r) ? RETURN_TROUBLE_MS : RELOCATION_BRIEF_MS))
		return;
	m->offers_stale |= !r->is_stalled;
	r->is_stalled = true;
	if (relocation_returns(r))
		relocation_commit_return(m, r, false);
	else if (lasting || for_ms >= TROUBLE_MS_MAX ||
		 (holds_app && value_int(r->record, "stops") >= STOPS_MAX))
		relocation_end(m, r, "%s", text);
	else if (holds_app)
		relocation_enter(m, r, RELOCATION_COPYING);
	else if (m->sweep_until <= m->now_ms) /* a machine may return under a new agent id */
		offers_sweep(m);
}

static void await_stop(struct marathon *m, struct relocation *r, const struct volume *source)
{
	const struct instance *task = claims_task_on(m, source);

	if (task == NULL) {
		r->trouble_at = 0;
		json_object_set_new(r->record, "incarnation",
				    json_integer(volume_launches(source)));
		relocation_enter(m, r, RELOCATION_FINISHING);
		return;
	}
	if (awaits_budget(m, r, volume_instance(source))) { /* another stop has come first */
		json_object_set_new(r->record, "stops",
				    json_integer(value_int(r->record, "stops") - 1));
		relocation_enter(m, r, RELOCATION_COPYING);
		return;
	}
	claims_stop_tasks(m, source);
	if (task->phase == PHASE_UNREACHABLE)
		relocation_trouble(m, r, false, "The volume's agent is unreachable");
}

/* After a long wait, further passes bring the copy up to date again. */
static void await_trial(struct marathon *m, struct relocation *r, const struct volume *source)
{
	if (m->now_ms - r->trial.awaited_at <= SHORT_PASS_MS)
		begin_stop(m, r, source);
	else if (!relocation_trial_is_awaited(m, r, source))
		r->trial.awaited_at = r->last_pass_ms = 0;
}

static void step(struct marathon *m, struct relocation *r)
{
	if (r->state_at == 0 || !m->subscribed)
		r->state_at = m->now_ms;
	complete_commit(m, r);
	relocation_linked_step(m, r);
	if (r->state >= RELOCATION_DONE)
		return;
	if (r->state == RELOCATION_STARTING) {
		relocation_start_step(m, r);
		return;
	}
	const struct volume *source = relocation_source(m, r);

	if (source == NULL)
		return;
	if (r->state == RELOCATION_RESERVING)
		relocation_await_room(m, r);
	if (r->trial.awaited_at != 0)
		await_trial(m, r, source);
	if (r->state == RELOCATION_STOPPING)
		await_stop(m, r, source);
	if ((r->state == RELOCATION_COPYING && r->trial.awaited_at == 0) ||
	    r->state == RELOCATION_FINISHING)
		relocation_pass_step(m, r, source);
}

int64_t relocations_step(struct marathon *m)
{
	int64_t next_ms = ALARM_NEVER;

	RELOCATIONS_EACH_RUNNING(r, m)
	{
		step(m, r);
		next_ms = least(next_ms, r->pass.ask_at > m->now_ms ? r->pass.ask_at
								    : m->now_ms + REVIEW_MS);
	}
	return next_ms;
}

/* ---- launches and reservations ---- */

bool relocations_block(const struct marathon *m, const struct volume *v)
{
	RELOCATIONS_EACH_RUNNING(r, m)
	{
		if ((r->state >= RELOCATION_STOPPING &&
		     value_is(r->record, "source", volume_uuid(v))) ||
		    (relocation_returns(r) && value_is(r->move, "id", volume_uuid(v))))
			return true;
	}
	return false;
}

bool relocations_doubt(const struct marathon *m, const struct volume *v)
{
	RELOCATIONS_EACH_RUNNING(r, m)
	{
		if (!r->knows_copy && !r->is_stalled &&
		    value_is(r->record, "source", volume_uuid(v)))
			return true;
	}
	return false;
}

bool relocations_confirm(const struct marathon *m, const struct volume *v)
{
	const struct relocation *r;

	TAILQ_FOREACH (r, &m->relocations, next)
		if (value_is(r->record, "source", volume_uuid(v)) &&
		    value_at(r->record, "incarnation") != NULL &&
		    (r->knows_copy || (relocation_returns(r) && r->state_at != 0)))
			return true;
	return false;
}

bool relocations_gave_back(const struct marathon *m, const struct volume *v)
{
	const struct relocation *r, *last = NULL;

	TAILQ_FOREACH (r, &m->relocations, next)
		if (value_is(r->record, "source", volume_uuid(v)))
			last = r;
	return last != NULL && last->state == RELOCATION_FAILED;
}

bool relocations_spare(const struct marathon *m, const char *holder)
{
	const char *uuid = holder + most((int64_t)strlen(holder) - STAMP_UUID_LEN, 0);

	RELOCATIONS_EACH_RUNNING(r, m)
	{
		if (value_is(r->move, "id", uuid) || value_is(r->record, "source", uuid))
			return true;
	}
	return false;
}
