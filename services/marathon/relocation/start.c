/*
 * The state `starting`: the app proves itself on the copy, or the move returns.
 *
 * A return stops the app, and makes a last pass from the copy into the original, which needs neither room nor an offer.
 * Its commit point is the record of the original's instance, which is then made again.
 */
#include "api/trouble.h"
#include "marathon/kept.h"
#include "marathon/predecessors.h"
#include "marathon/providers.h"
#include "marathon/relocation/relocation.h"
#include "marathon/slots.h"

#define START_S      300  /* besides the grace period of the health checks */
#define STEADY_MS    5000 /* a task without health checks must run for so long */
#define FAILURES_MAX 3

bool relocation_returns(const struct relocation *r)
{
	return value_flag(r->move, "returning");
}

void relocation_return(struct marathon *m, struct relocation *r, const char *cause)
{
	if (relocation_returns(r))
		return;
	json_object_set_new(r->move, "returning", json_true());
	json_object_set_new(r->record, "cause", value_string(cause));
	r->trouble_at = 0;
	relocation_say(r, cause);
	relocation_enter(m, r, RELOCATION_STARTING);
}

/* Returns owned: a volume's name -> {persistenceId} of the original. */
static json_t *original_volumes(const struct relocation *r, const struct instance *copy)
{
	json_auto_t *names = relocation_volume_names(copy->spec);
	json_t *volumes = json_object(), *member, *pair;
	const char *name;
	size_t k;

	json_object_foreach (names, name, member) {
		json_array_foreach (value_at(r->move, "volumes"), k, pair)
			if (value_is(pair, "to", instance_volume_id(copy, name).text))
				json_object_set_new(volumes, name,
						    json_pack("{ss}", "persistenceId",
							      value_str(pair, "from")));
	}
	return volumes;
}

/* Makes the writes that follow the commit point of a return. */
static void finish_return(struct marathon *m, struct relocation *r, const struct instance *original)
{
	struct instance *copy = relocation_instance(m, r, "move.id");

	if (original->volume.aside) {
		json_object_set_new(r->move, "stranded", json_true());
		relocation_end(
			m, r,
			"%s. The volume stays on %s, because it could not be carried back (%s). "
			"`paddock volume use '%s'` returns to the original, without the later "
			"writes",
			value_str(r->record, "cause"), value_str(r->move, "toHost"),
			value_str(r->move, "message"),
			value_str(json_array_get(value_at(r->move, "volumes"), 0), "from"));
		return;
	}
	if (copy != NULL)
		stop_instance(m, copy, true);
	original->service->streak = (struct streak){ 0 }; /* those failures were the target's */
	record_service(m, original->service);
	service_reset_delay(m, original->service);
	relocation_end(m, r, "%s. The volume is back on %s, with all that the app has written",
		       value_str(r->record, "cause"), value_str(r->move, "fromHost"));
}

void relocation_commit_return(struct marathon *m, struct relocation *r, bool is_current)
{
	const struct instance *copy = relocation_instance(m, r, "move.id");
	json_auto_t *place = json_pack("{ss ss}", "@id", value_str(r->move, "fromAgentId"),
				       "@hostname", value_str(r->move, "fromHost"));

	if (copy == NULL || copy->goal == GOAL_REMOVE)
		return; /* the next step ends the move */
	struct instance *i = instance_new(m, copy->service, value_str(r->record, "source"));

	json_object_update_missing(place, value_at(r->record, "sourcePlace"));
	slots_give(m, i, copy->volume.slot);
	predecessor_pass_on(copy, i);
	i->volume.aside = !is_current || copy->volume.aside;
	i->is_current = copy->is_current;
	i->incarnation = (int)value_int(r->record, "incarnation");
	kept_assign(m, i, copy->spec, place, original_volumes(r, copy));
	finish_return(m, r, i);
}

static void go_back(struct marathon *m, struct relocation *r, struct instance *copy)
{
	stop_instance(m, copy, false);
	if (copy->phase == PHASE_IDLE &&
	    ((r->knows_copy && copy->incarnation == 1) || MUTANT(move_returns_without_writes))) {
		relocation_commit_return(m, r, true);
	} else if (copy->abandoned) {
		relocation_say(r, "its agent was given up");
		relocation_commit_return(m, r, false);
	} else if (copy->phase == PHASE_IDLE) {
		relocation_pass_step(m, r, copy);
	} else if (copy->phase == PHASE_UNREACHABLE) {
		relocation_trouble(m, r, false, "its agent is unreachable");
	}
}

int64_t relocation_start_seconds(const struct spec *spec)
{
	int64_t grace_s = 0;
	for (size_t k = 0; k < spec->health_count; k++)
		grace_s = most(grace_s,
			       value_int(json_array_get(spec->checks, k), "gracePeriodSeconds"));
	return START_S + grace_s;
}

static bool is_steady(const struct marathon *m, const struct instance *i)
{
	return instance_is_good(i) &&
	       (i->spec->health_count > 0 || m->now_ms >= i->started_at + STEADY_MS);
}

/* Returns a service that shares the copy's volumes, and has yet to prove itself on them; or NULL. */
static const struct service *late_user(struct marathon *m, const struct instance *copy)
{
	const struct instance *i;

	if (!copy->spec->sharing.is_provider || !instance_is_good(copy))
		return NULL;
	for (struct service *s = NULL; (s = providers_next_user(m, copy->service, s)) != NULL;) {
		int lacking = s->wanted->instances;

		TAILQ_FOREACH (i, &s->instances, next)
			lacking -= is_steady(m, i);
		if (lacking > 0)
			return s;
	}
	return NULL;
}

static void give_up_user(struct marathon *m, struct relocation *r, const struct service *user)
{
	struct pk_buf cause = PK_BUF_INIT;

	pk_buf_printf(&cause, "%s, which shares the volumes, did not become healthy on %s in %s",
		      user->id, value_str(r->move, "toHost"),
		      trouble_span(m->now_ms - r->state_at).text);
	if (value_is(user->last_failure, "slaveId", value_str(r->move, "toAgentId")))
		json_object_set(r->move, "failedTaskId", value_at(user->last_failure, "taskId"));
	relocation_return(m, r, pk_buf_str(&cause));
	pk_buf_release(&cause);
}

static void give_up_start(struct marathon *m, struct relocation *r, const struct instance *copy)
{
	const json_t *failure = copy->service->last_failure;
	struct pk_buf cause = PK_BUF_INIT;

	pk_buf_printf(&cause, "The app did not become healthy on %s in %s",
		      value_str(r->move, "toHost"), trouble_span(m->now_ms - r->state_at).text);
	if (strstr(value_str(failure, "taskId"), copy->uuid.text) != NULL) {
		pk_buf_printf(&cause, " (%.*s)", TROUBLE_QUOTE_BYTES,
			      value_str(failure, "message"));
		json_object_set(r->move, "failedTaskId", value_at(failure, "taskId"));
	} else if (copy->incarnation > 1) {
		json_object_set_new(r->move, "failedTaskId",
				    value_string(instance_task_id(copy, 0).text));
	}
	relocation_return(m, r, pk_buf_str(&cause));
	pk_buf_release(&cause);
}

static bool has_arrived(const struct marathon *m, const struct instance *copy)
{
	if (!slots_is_needed(copy))
		return copy->phase == PHASE_IDLE;
	return is_steady(m, copy);
}

static void await_start(struct marathon *m, struct relocation *r, const struct instance *copy)
{
	int64_t limit_s = least(value_int(r->move, "startSeconds"), INT32_MAX);
	bool keeps_ending = copy->phase == PHASE_IDLE && copy->incarnation > FAILURES_MAX;
	const struct service *user = late_user(m, copy);

	if (copy->abandoned) {
		relocation_return(m, r,
				  "The new agent was lost before the app became healthy there");
	} else if (copy->phase == PHASE_UNREACHABLE) {
		r->state_at = m->now_ms;
		relocation_say(r, "The new agent was lost before the app became healthy there, so "
				  "the original is kept");
	} else if (relocation_linked_lag(m, r)) {
		r->state_at = m->now_ms;
	} else if (r->has_seen_copy && user == NULL && has_arrived(m, copy)) {
		relocation_end(m, r, "%s", "");
	} else if (m->now_ms - r->state_at >= least(keeps_ending ? RELOCATION_BRIEF_MS : INT64_MAX,
						    (limit_s > 0 ? limit_s : START_S) * 1000)) {
		if (user != NULL)
			give_up_user(m, r, user);
		else
			give_up_start(m, r, copy);
	}
}

void relocation_start_step(struct marathon *m, struct relocation *r)
{
	struct instance *copy = relocation_instance(m, r, "move.id"),
			*original = relocation_instance(m, r, "source");

	if (original != NULL && relocation_returns(r))
		finish_return(m, r, original);
	else if (original != NULL || copy == NULL || copy->goal == GOAL_REMOVE)
		relocation_end(m, r, "%s", value_str(r->record, "cause"));
	else if (relocation_returns(r))
		go_back(m, r, copy);
	else
		await_start(m, r, copy);
}
