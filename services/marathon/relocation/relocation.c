/* The states of a move, and its record. */
#include "marathon/relocation/relocation.h"

#include <stdio.h>

#include "marathon/budget.h"
#include "marathon/import.h"
#include "marathon/kept.h"
#include "marathon/numbers.h"
#include "marathon/predecessors.h"
#include "marathon/slots.h"
#include "marathon/unknown_volumes.h"

#define REVIEW_MS         1000
#define SHORT_PASS_MS     2000 /* after a pass this short, another would not shorten the last one */
#define TROUBLE_MS_MAX    600000 /* long enough for a machine to boot */
#define RETURN_TROUBLE_MS 60000
#define STOPS_MAX         3 /* of the app, in one move */

static const char *const state_names[] = { "reserving", "copying", "stopping", "finishing",
					   "starting",  "done",    "failed" };

struct instance *relocation_instance(struct marathon *m, const struct relocation *r,
				     const char *path)
{
	const char *uuid = value_str(r->record, path);

	return instance_by_uuid(m, uuid, strlen(uuid));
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

json_t *relocation_volume_names(const struct spec *spec)
{
	json_auto_t *workload = spec_workload(spec);
	json_t *names = json_object(), *volume;
	size_t k;

	json_array_foreach (value_at(workload, "persistent"), k, volume)
		value_set_add(names, value_str(volume, "containerPath"));
	return names;
}

static const char *instance_obstacle(const struct instance *i)
{
	if (i == NULL || i->goal == GOAL_REMOVE || i->service->active == NULL)
		return "The volume is being destroyed";
	if (i->volume.aside)
		return "The volume is set aside: paddock volume use gives it to its app, and "
		       "paddock volume rm destroys it";
	if (kept_is_undeleting(i))
		return "The volume is being undeleted";
	return i->abandoned ? "The volume's agent was given up, so its data may be out of date"
			    : NULL;
}

const char *relocation_obstacle(const struct instance *i)
{
	if (instance_obstacle(i) != NULL)
		return instance_obstacle(i);
	if (i->is_superseded && !i->is_current)
		return "An earlier move may have replaced the volume: start its app, and see "
		       "paddock status";
	json_auto_t *has = relocation_volume_names(i->spec),
		    *wants = relocation_volume_names(i->service->active);

	return json_equal(has, wants) ? NULL : "The app's present version has other volumes";
}

struct instance relocation_draft(const char *id, const struct instance *source)
{
	struct instance draft = { .service = source->service,
				  .spec = source->service->active,
				  .is_own_launch = true };

	snprintf(draft.uuid.text, sizeof(draft.uuid.text), "%s", id);
	return draft;
}

struct relocation *relocation_begin(struct marathon *m, const struct instance *i, const char *to,
				    int64_t start_s)
{
	struct instance draft = relocation_draft(import_new_uuid(m).text, i);
	struct relocation *earlier = relocation_find(m, i->uuid.text);
	json_auto_t *names = relocation_volume_names(i->spec);
	json_t *volumes = json_array(), *member;
	const char *name;

	if (earlier != NULL && earlier->state == RELOCATION_STARTING)
		relocation_end(m, earlier, "The volume moved on before the app became healthy");
	forget_oldest(m);
	json_object_foreach (names, name, member)
		json_array_append_new(
			volumes,
			json_pack("{so so}", "from", value_string(instance_volume_id(i, name).text),
				  "to", value_string(instance_volume_id(&draft, name).text)));
	json_t *move = json_pack("{ss ss ss ss ss ss* si so so}", "id", draft.uuid.text, "appId",
				 i->service->id, "message", "", "fromAgentId", instance_agent(i),
				 "fromHost", name_of(i->place), "to", to, "bytes", 0, "volumes",
				 volumes, "startedAt", stamp_value(m->now_ms));
	struct relocation *r = relocation_new(
		m, json_pack("{so ss ss ss sI}", "move", move, "source", i->uuid.text, "sourceRole",
			     i->spec->role, "role", draft.spec->role, "configuredAt",
			     (json_int_t)draft.spec->configured_at));

	json_object_set_new(r->record, "sourcePlace", json_copy(i->place));
	json_object_set_new(
		move, "startSeconds",
		json_integer(start_s > 0 ? start_s : relocation_start_seconds(draft.spec)));
	r->knows_copy = true;
	relocation_enter(m, r, RELOCATION_RESERVING);
	return r;
}

/*
 * Makes the writes that follow the commit point, if that has been passed. A leader of an earlier release knows no
 * moves, and may have used the original meanwhile; then both instances stay.
 */
static void complete_commit(struct marathon *m, struct relocation *r)
{
	struct instance *source = relocation_instance(m, r, "source");

	if (relocation_instance(m, r, "move.id") == NULL)
		return;
	if (source != NULL && source->incarnation == value_int(r->record, "incarnation"))
		instance_forget(m, source);
	if (r->state != RELOCATION_STARTING)
		relocation_enter(m, r, RELOCATION_STARTING);
}

/* Without evidence the reservation stays, as an unknown one. */
static void release_unused(struct marathon *m, struct relocation *r)
{
	const struct instance *copy = relocation_instance(m, r, "move.id");

	value_ensure(r->record, "sourcePlace", json_object()); /* see relocations_released */
	if (r->state != RELOCATION_STARTING) {
		if (r->knows_copy)
			releases_add(m, value_str(r->move, "id"), VOLUME_NO_SLOT);
		else
			unknown_volumes_search(m);
	} else if (r->has_seen_copy && relocation_instance(m, r, "source") == NULL) {
		releases_add(m, value_str(r->record, "source"),
			     copy != NULL ? copy->volume.slot : VOLUME_NO_SLOT);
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

struct instance *relocation_source(struct marathon *m, struct relocation *r)
{
	struct instance *i = relocation_instance(m, r, "source");

	if (instance_obstacle(i) != NULL)
		relocation_end(m, r, "%s", instance_obstacle(i));
	else if (!value_is(r->move, "appId", i->service->id) ||
		 i->service->active->configured_at != value_int(r->record, "configuredAt"))
		relocation_end(m, r, "The app's definition has changed during the move");
	else
		return i;
	return NULL;
}

/* ---- steps ---- */

static void commit(struct marathon *m, struct relocation *r, const struct instance *source)
{
	struct instance *i = instance_new(m, source->service, value_str(r->move, "id"));
	json_auto_t *workload = spec_workload(source->service->active);

	r->has_seen_copy = true;
	i->is_current = source->is_current || source->is_own_launch;
	slots_give(m, i, source->volume.slot);
	predecessor_pass_on(source, i);
	instance_stage(m, i, source->service->active, value_at(r->record, "place"));
	for (size_t k = 0; k < i->spec->port_count; k++)
		i->ports[k] = (uint16_t)value_int(json_array_get(value_at(workload, "ports"), k),
						  "hostPort");
	for (size_t k = 0; k < i->spec->task_count; k++)
		i->tasks[k].state = TASK(KILLED);
	i->confirmed = true;
	i->goal = GOAL_STOP;
	i->phase = PHASE_IDLE;
	instance_changed(m, i);
	service_reset_delay(m, i->service);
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

	r->awaits_budget = !r->overrides_budget && !budget_allows(m, source, STOP_TO_MOVE);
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
		const struct instance *source = relocation_instance(m, r, "source");

		if (!r->awaits_budget || source == NULL || source->service != s)
			continue;
		r->awaits_budget = false;
		r->overrides_budget = true;
		r->pass.ask_at = m->now_ms;
		return source->number;
	}
	return NUMBER_NONE;
}

static void begin_stop(struct marathon *m, struct relocation *r, const struct instance *source)
{
	if (relocation_trial_is_awaited(m, r, source))
		return;
	r->trial.awaited_at = 0;
	if (awaits_budget(m, r, source))
		return;
	r->may_stop = true;
	if (relocation_linked_lag(m, r)) {
		r->pass.ask_at = m->now_ms + SHORT_PASS_MS;
		return;
	}
	RELOCATIONS_EACH_RUNNING(other, m)
	{
		if (interrupts(other, source->service->id) && source->phase != PHASE_IDLE &&
		    !r->overrides_budget) {
			relocation_say(
				r, "Another instance of the app has moved, and is not yet healthy");
			r->pass.ask_at = m->now_ms + RELOCATION_BRIEF_MS;
			return;
		}
	}
	json_object_update_new(
		r->record, json_pack("{sb sI}", "wasRunning",
				     source->phase != PHASE_IDLE || source->service->demand != NULL,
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
	const struct instance *source = relocation_source(m, r);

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

static void await_stop(struct marathon *m, struct relocation *r, struct instance *source)
{
	if (source->phase == PHASE_IDLE) {
		r->trouble_at = 0;
		json_object_set_new(r->record, "incarnation", json_integer(source->incarnation));
		relocation_enter(m, r, RELOCATION_FINISHING);
		return;
	}
	if (awaits_budget(m, r, source)) { /* another stop has come first */
		json_object_set_new(r->record, "stops",
				    json_integer(value_int(r->record, "stops") - 1));
		relocation_enter(m, r, RELOCATION_COPYING);
		return;
	}
	stop_instance(m, source, false);
	if (source->phase == PHASE_UNREACHABLE)
		relocation_trouble(m, r, false, "The volume's agent is unreachable");
}

/* After a long wait, further passes bring the copy up to date again. */
static void await_trial(struct marathon *m, struct relocation *r, const struct instance *source)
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
	struct instance *source = relocation_source(m, r);

	if (source == NULL)
		return;
	if (r->state == RELOCATION_RESERVING)
		relocation_await_room(m, r);
	if (r->state == RELOCATION_FINISHING &&
	    source->incarnation != value_int(r->record, "incarnation"))
		relocation_enter(m, r, RELOCATION_COPYING); /* as in complete_commit */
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

bool relocations_block(const struct marathon *m, const struct instance *i)
{
	RELOCATIONS_EACH_RUNNING(r, m)
	{
		if ((r->state >= RELOCATION_STOPPING &&
		     value_is(r->record, "source", i->uuid.text)) ||
		    (relocation_returns(r) && value_is(r->move, "id", i->uuid.text)))
			return true;
	}
	return false;
}

bool relocations_doubt(const struct marathon *m, const struct instance *i)
{
	RELOCATIONS_EACH_RUNNING(r, m)
	{
		if (!r->knows_copy && !r->is_stalled && value_is(r->record, "source", i->uuid.text))
			return true;
	}
	return false;
}

bool relocations_confirm(const struct marathon *m, const struct instance *i)
{
	const struct relocation *r;

	TAILQ_FOREACH (r, &m->relocations, next)
		if (value_is(r->record, "source", i->uuid.text) &&
		    value_at(r->record, "incarnation") != NULL &&
		    (r->knows_copy || (relocation_returns(r) && r->state_at != 0)))
			return true;
	return false;
}

bool relocations_released(const struct marathon *m, const char *uuid)
{
	const struct relocation *r;

	TAILQ_FOREACH (r, &m->relocations, next)
		if (r->state >= RELOCATION_DONE && value_at(r->record, "sourcePlace") == NULL &&
		    value_is(r->record, r->state == RELOCATION_DONE ? "source" : "move.id", uuid))
			return true;
	return false;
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
