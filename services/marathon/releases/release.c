/* The phases of a release. Each step follows from the record and the present state, so a new leader repeats it. */
#include "marathon/releases/release.h"

#include <inttypes.h>
#include <stdio.h>

#include "api/trouble.h"
#include "marathon/releases/addresses.h"
#include "marathon/releases/errand.h"
#include "marathon/releases/rollout.h"
#include "marathon/releases/volume_steps.h"

#define STEP_UNDO (-1)  /* in `deployed_step` */
#define STUCK_MS  60000 /* a release that cannot end is named in the status after this time */
#define UNDO_MS                                                                                    \
	600000 /* without a limit of its own, going back waits so long for the old services */

static const char *const phase_names[] = { "checking",  "filling",   "migrating",
					   "deploying", "verifying", "committing",
					   "undoing",   "succeeded", "failed" };

struct release {
	struct release_plan plan;
	struct stamp id; /* names the runs of its migrations */
	int64_t number, started_at, ended_at;
	char *author;
	enum release_phase phase;
	int64_t migrated;        /* so many migrations have succeeded */
	struct stamp deployment; /* the last one; "" if there is none */
	int64_t deployed_step; /* what that was for: the index of a migration, their count, or STEP_UNDO */
	bool is_checked;     /* it has passed RELEASE_CHECKING, so it may have changed something */
	bool was_given_up;   /* the client that was to fill its volumes has gone */
	json_t *jobs_before; /* the migrations' jobs as they were */
	json_t *addresses, *warnings;
	char *reason, *failed_task;

	/* These are not stored. */
	int errands_done; /* in this phase */
	int64_t step_at;  /* when this leader began the step */
	bool is_resumed, waits_for_person;
	bool has_client; /* that client has spoken to this leader, so the record is not out of date */
	struct errand errand;
	struct address_check *address_check;
	struct pk_buf message;
};

/* ---- the record ---- */

char *release_key(const struct release *r)
{
	return pk_asprintf("%s@%" PRId64, r->plan.group, r->number);
}

static void store(struct marathon *m, const struct release *r)
{
	char *key = release_key(r);

	record_value(m, RECORD_RELEASE, key, RECORD_FORMAT_VOLUMES,
		     json_pack("{so ss sI sI sI so* ss sI ss sI sb sb sO* sO* sO* so* so*}", "plan",
			       release_plan_write(&r->plan), "id", r->id.text, "number",
			       (json_int_t)r->number, "startedAt", (json_int_t)r->started_at,
			       "endedAt", (json_int_t)r->ended_at, "author",
			       value_string(r->author), "phase", phase_names[r->phase], "migrated",
			       (json_int_t)r->migrated, "deployment", r->deployment.text,
			       "deployedStep", (json_int_t)r->deployed_step, "checked",
			       r->is_checked, "givenUp", r->was_given_up, "jobsBefore",
			       r->jobs_before, "addresses", r->addresses, "warnings", r->warnings,
			       "reason", value_string(r->reason), "failedTaskId",
			       value_string(r->failed_task)));
	free(key);
}

static void set_text(char **member, const char *text)
{
	char *copy = text != NULL ? pk_strdup(text) : NULL;

	free(*member);
	*member = copy;
}

struct release *release_new(struct marathon *m, struct release_plan *plan,
			    const struct release_origin *origin, enum release_phase phase)
{
	struct release *r = pk_alloc(sizeof(*r));

	*r = (struct release){ .plan = *plan,
			       .id = stamp_uuid(&m->rng),
			       .number = origin->number,
			       .started_at = origin->started_at,
			       .ended_at = phase >= RELEASE_SUCCEEDED ? origin->started_at : 0,
			       .phase = phase };
	*plan = (struct release_plan){ 0 };
	set_text(&r->author, origin->author);
	for (size_t k = 0; k < r->plan.service_count; k++)
		record_spec(m, r->plan.services[k].target);
	store(m, r);
	return r;
}

struct release *release_read(struct marathon *m, const json_t *v)
{
	struct release *r = pk_alloc(sizeof(*r));
	bool is_whole = release_plan_read(m, &r->plan, value_at(v, "plan"));

	while (r->phase < RELEASE_FAILED && !value_is(v, "phase", phase_names[r->phase]))
		r->phase++;
	snprintf(r->id.text, sizeof(r->id.text), "%s", value_str(v, "id"));
	snprintf(r->deployment.text, sizeof(r->deployment.text), "%s", value_str(v, "deployment"));
	r->number = most(least(value_int(v, "number"), INT64_MAX / 2), INT64_MIN / 2);
	r->started_at = value_int(v, "startedAt");
	r->ended_at = r->phase >= RELEASE_SUCCEEDED ? most(value_int(v, "endedAt"), 1) : 0;
	r->migrated = most(
		least(value_int(v, "migrated"), (int64_t)json_array_size(r->plan.migrations)), 0);
	r->deployed_step = value_int(v, "deployedStep");
	r->is_checked = value_flag(v, "checked");
	r->was_given_up = value_flag(v, "givenUp");
	r->jobs_before = json_incref(value_at(v, "jobsBefore"));
	r->addresses = json_incref(value_at(v, "addresses"));
	r->warnings = json_incref(value_at(v, "warnings"));
	set_text(&r->author, value_text(v, "author"));
	set_text(&r->reason, value_text(v, "reason"));
	set_text(&r->failed_task, value_text(v, "failedTaskId"));
	if (is_whole && value_is(v, "phase", phase_names[r->phase]))
		return r;
	release_free(m, r);
	return NULL;
}

void release_resume(struct marathon *m, struct release *r)
{
	r->is_resumed = true;
	r->step_at = m->now_ms;
	rollout_claim(m, &r->plan, true);
}

static void stop_work(struct marathon *m, struct release *r)
{
	if (r->is_resumed)
		rollout_claim(m, &r->plan, false);
	r->is_resumed = false;
}

void release_free(struct marathon *m, struct release *r)
{
	char *key = release_key(r);

	record_remove(m, RECORD_RELEASE, key);
	free(key);
	stop_work(m, r);
	release_plan_release(m, &r->plan);
	errand_reset(&r->errand);
	address_check_free(r->address_check);
	pk_buf_release(&r->message);
	json_decref(r->jobs_before);
	json_decref(r->addresses);
	json_decref(r->warnings);
	free(r->author);
	free(r->reason);
	free(r->failed_task);
	free(r);
}

/* ---- questions ---- */

const struct release_plan *release_plan_of(const struct release *r)
{
	return &r->plan;
}

enum release_phase release_phase_of(const struct release *r)
{
	return r->phase;
}

int64_t release_number(const struct release *r)
{
	return r->number;
}

int64_t release_ended_at(const struct release *r)
{
	return r->ended_at;
}

bool release_has_deployment(const struct release *r, const struct deployment *d)
{
	return strcmp(r->deployment.text, d->id.text) == 0;
}

bool release_has_gone_back(const struct release *r)
{
	return r->phase == RELEASE_UNDOING && r->errands_done > 0;
}

bool release_was_given_up(const struct release *r)
{
	return r->was_given_up;
}

bool release_needs_services(const struct release *r)
{
	return r->phase <= RELEASE_VERIFYING && r->plan.kind <= RELEASE_ROLLBACK &&
	       !r->waits_for_person;
}

json_t *release_describe(const struct marathon *m, const struct release *r, bool progress)
{
	const struct release_plan *p = &r->plan;
	json_t *v = json_pack(
		"{sI ss so* ss so so* so* so so* sb}", "number", (json_int_t)r->number, "kind",
		release_kind_name(p->kind), "author", value_string(r->author), "phase",
		phase_names[r->phase], "startedAt", stamp_value(r->started_at), "endedAt",
		r->ended_at != 0 ? stamp_value(r->ended_at) : NULL, "returnsTo",
		p->returns_to != 0 ? json_integer(p->returns_to) : NULL, "images",
		rollout_images(p), "reason", value_string(r->reason), "partial", p->is_partial);

	if (progress)
		json_object_update_new(
			v, json_pack("{so sb ss* so* sI sO* so* sO*}", "message",
				     value_string(r->message.len > 0
							  ? pk_buf_str((struct pk_buf *)&r->message)
							  : ""),
				     "waitsForPerson", r->waits_for_person, "deploymentId",
				     *r->deployment.text != '\0' ? r->deployment.text : NULL,
				     "failedTaskId", value_string(r->failed_task), "migrated",
				     (json_int_t)r->migrated, "addresses", r->addresses, "fillings",
				     r->phase == RELEASE_FILLING ? volume_steps_describe(m, p, NULL)
								 : NULL,
				     "warnings", r->warnings));
	return v;
}

const char *release_explain_trouble(const struct marathon *m, const struct release *r,
				    struct pk_buf *out)
{
	if (r->was_given_up && r->plan.kind == RELEASE_RESTORE) {
		pk_buf_printf(
			out,
			"A restore of %s was interrupted, and has changed nothing. Run it again.",
			r->plan.service_count == 1 ? r->plan.services[0].id : r->plan.group);
		return "not restored";
	}
	if (r->ended_at != 0 || r->phase < RELEASE_COMMITTING || r->errand.error == NULL ||
	    m->now_ms < r->step_at + STUCK_MS)
		return NULL;
	pk_buf_printf(out, "Its release has been %s for %s. %s", phase_names[r->phase],
		      trouble_span(m->now_ms - r->step_at).text,
		      pk_buf_str((struct pk_buf *)&r->message));
	return "waiting";
}

/* ---- from phase to phase ---- */

static void begin_step(const struct marathon *m, struct release *r)
{
	r->step_at = m->now_ms;
	errand_reset(&r->errand);
}

static void enter(struct marathon *m, struct release *r, enum release_phase phase)
{
	r->phase = phase;
	r->errands_done = 0;
	r->waits_for_person = false;
	begin_step(m, r);
	address_check_free(r->address_check);
	r->address_check = NULL;
	pk_buf_clear(&r->message);
	if (phase >= RELEASE_SUCCEEDED) {
		r->ended_at = most(m->now_ms, 1);
		stop_work(m, r);
	}
	store(m, r);
	marathon_note(m, PK_LOG_INFO, "release.phase",
		      "group=%s number=%" PRId64 " phase=%s reason=\"%s\"", r->plan.group,
		      r->number, phase_names[phase], r->reason != NULL ? r->reason : "");
}

bool release_fail(struct marathon *m, struct release *r, const char *reason)
{
	if (r->phase >= RELEASE_COMMITTING)
		return r->phase == RELEASE_UNDOING;
	set_text(&r->reason, reason);
	enter(m, r,
	      r->is_checked && r->plan.kind != RELEASE_CHECK ? RELEASE_UNDOING : RELEASE_FAILED);
	return true;
}

void release_abandon(struct marathon *m, struct release *r, const char *reason)
{
	if (r->reason == NULL)
		set_text(&r->reason, reason);
	volume_steps_cancel(m, &r->plan, r->has_client);
	enter(m, r, RELEASE_FAILED);
}

static bool is_late(const struct marathon *m, const struct release *r, int64_t limit_ms)
{
	return limit_ms > 0 && m->now_ms >= r->step_at + limit_ms;
}

/* Returns the owned answer, or NULL while there is none. */
static json_t *ask(struct marathon *m, struct release *r, enum marathon_peer peer, json_t *body)
{
	json_object_set_new(body, "group", json_string(r->plan.group));
	json_t *answer = errand_run(m, &r->errand, peer, body);

	if (r->errand.error != NULL) {
		pk_buf_clear(&r->message);
		pk_buf_printf(&r->message, "It waits for %s: %s.",
			      peer == MARATHON_PEER_JOBS ? "the scheduler of jobs" : "a gateway",
			      r->errand.error);
	}
	return answer;
}

/* Returns whether the errand with this index in the phase is done. *answer is set, and owned, when it has just ended.
 * It takes `body`, which is NULL if the release has no such errand. */
static bool run_errand(struct marathon *m, struct release *r, int index, enum marathon_peer peer,
		       json_t *body, json_t **answer)
{
	if (r->errands_done > index)
		json_decref(body);
	else if (body == NULL || (*answer = ask(m, r, peer, body)) != NULL)
		r->errands_done = index + 1;
	if (*answer != NULL)
		errand_reset(&r->errand);
	return r->errands_done > index;
}

/* ---- checking ---- */

static json_t *secrets_request(const struct release *r, bool activates)
{
	return json_object_size(r->plan.secrets) > 0
		       ? json_pack("{sO sb}", "secrets", r->plan.secrets, "activate", activates)
		       : NULL;
}

static bool fails_by_refusal(struct marathon *m, struct release *r, const json_t *answer)
{
	const char *refusal = json_string_value(json_array_get(value_at(answer, "refused"), 0));

	return refusal != NULL && release_fail(m, r, refusal);
}

static json_t *migration_ids(const struct release *r)
{
	json_t *ids = json_array(), *migration;
	size_t k;

	json_array_foreach (r->plan.migrations, k, migration)
		json_array_append(ids, value_at(migration, "job"));
	return ids;
}

static enum release_phase phase_after_filling(const struct release *r)
{
	return r->plan.kind == RELEASE_RESTORE || r->plan.kind == RELEASE_REMOVAL
		       ? RELEASE_COMMITTING
		       : RELEASE_MIGRATING;
}

static void step_checking(struct marathon *m, struct release *r)
{
	json_auto_t *secrets = NULL, *jobs = NULL;

	if (!run_errand(m, r, 0, MARATHON_PEER_GATEWAY, secrets_request(r, false), &secrets) ||
	    fails_by_refusal(m, r, secrets) ||
	    !run_errand(
		    m, r, 1, MARATHON_PEER_JOBS,
		    json_array_size(r->plan.jobs) > 0
			    ? json_pack("{sO so}", "check", r->plan.jobs, "show", migration_ids(r))
			    : NULL,
		    &jobs) ||
	    fails_by_refusal(m, r, jobs))
		return;
	r->jobs_before = json_incref(value_at(jobs, "jobs"));
	r->is_checked = true;
	enter(m, r,
	      json_object_size(r->plan.fillings) > 0 ? RELEASE_FILLING : phase_after_filling(r));
}

/* ---- deployments ---- */

static struct deployment *deployment_of(struct marathon *m, const struct release *r)
{
	struct deployment *d = deploy_find(&m->running, r->deployment.text);

	return d != NULL ? d : deploy_find(&m->ended, r->deployment.text);
}

/* The record names the deployment first. If the leader dies between the two writes, the next one makes another. */
static bool deploy(struct marathon *m, struct release *r, int64_t step, const json_t *only)
{
	if (r->deployed_step == step && deployment_of(m, r) != NULL)
		return true;
	struct faults f = { 0 };
	struct deployment *d = step == STEP_UNDO ? rollout_draft_back(m, &r->plan, r->reason)
						 : rollout_draft(m, &r->plan, only, &f);

	if (d == NULL) {
		char *reason = pk_asprintf("The cluster has changed since it was checked: %s",
					   faults_first(&f));

		if (!release_fail(m, r, reason) && r->warnings == NULL)
			r->warnings = json_pack("[o]", value_string(reason));
		free(reason);
	} else if (d->change_count == 0) {
		deploy_free(m, d);
	} else {
		r->deployment = d->id;
		r->deployed_step = step;
		store(m, r);
		d->author = r->author != NULL ? pk_strdup(r->author) : NULL;
		deploy_begin(m, d);
		begin_step(m, r);
	}
	faults_release(&f);
	return d != NULL;
}

/* Returns whether the services are ready, as rollout_judge says. It lets the release fail if they cannot become so. */
static bool await_services(struct marathon *m, struct release *r, const json_t *only,
			   const json_t *started)
{
	struct name task = { "" };

	pk_buf_clear(&r->message);
	enum rollout_state state = rollout_judge(
		m,
		&(struct rollout_question){ &r->plan, deployment_of(m, r), only, started,
					    r->step_at },
		&r->message, &task);

	r->waits_for_person = state == ROLLOUT_HELD;
	if (state == ROLLOUT_HELD)
		r->step_at = m->now_ms;
	if (state != ROLLOUT_READY)
		set_text(&r->failed_task, *task.text != '\0' ? task.text : NULL);
	if (state == ROLLOUT_FAILED)
		release_fail(m, r, pk_buf_str(&r->message));
	return state == ROLLOUT_READY;
}

/* ---- going forward ---- */

static void run_migration(struct marathon *m, struct release *r, const json_t *migration)
{
	const char *id = value_str(migration, "job");
	json_auto_t *answer = ask(
		m, r, MARATHON_PEER_JOBS,
		json_pack("{sO* so sO}", "run", release_plan_job(&r->plan, id), "key",
			  value_string(MUTANT(release_repeats_migration) ? stamp_uuid(&m->rng).text
									 : r->id.text),
			  "secrets", r->plan.secrets));

	if (answer == NULL || fails_by_refusal(m, r, answer))
		return;
	pk_buf_clear(&r->message);
	pk_buf_printf(&r->message, "The job %s %s. %s", id,
		      value_is(answer, "state", "failed") ? "has failed" : "is running",
		      value_str(answer, "message"));
	set_text(&r->failed_task, value_text(answer, "taskId"));
	if (value_is(answer, "state", "failed")) {
		release_fail(m, r, pk_buf_str(&r->message));
	} else if (value_is(answer, "state", "succeeded")) {
		r->migrated++;
		set_text(&r->failed_task, NULL);
		enter(m, r, RELEASE_MIGRATING);
	}
}

/* A service that has only had to start for the last migration must become healthy before the next step. */
static bool has_ended_earlier_step(struct marathon *m, struct release *r)
{
	const struct deployment *d = deployment_of(m, r);
	json_auto_t *none = json_array();

	return d == NULL || r->deployed_step == r->migrated || await_services(m, r, none, NULL);
}

static void step_migrating(struct marathon *m, struct release *r)
{
	const json_t *migration = json_array_get(r->plan.migrations, (size_t)r->migrated);

	volume_steps_begin(m, &r->plan);
	if (!has_ended_earlier_step(m, r))
		return;
	if (migration == NULL) {
		enter(m, r, RELEASE_DEPLOYING);
	} else if (r->errands_done > 0 ||
		   (deploy(m, r, r->migrated, value_at(migration, "needs")) &&
		    await_services(m, r, value_at(migration, "needs"),
				   value_at(migration, "started")))) {
		if (r->errands_done == 0)
			begin_step(m, r);
		r->errands_done = 1;
		run_migration(m, r, migration);
	}
}

static void step_deploying(struct marathon *m, struct release *r)
{
	if (deploy(m, r, r->migrated, NULL) && await_services(m, r, NULL, NULL))
		enter(m, r, RELEASE_VERIFYING);
}

static void step_verifying(struct marathon *m, struct release *r)
{
	if (!await_services(m, r, NULL, NULL)) {
		address_check_free(r->address_check);
		r->address_check = NULL;
		return;
	}
	if (r->address_check == NULL)
		r->address_check = address_check_new(m, &r->plan);
	enum address_verdict verdict = address_check_step(m, r->address_check, &r->message);

	if (verdict == ADDRESSES_FAIL && !MUTANT(release_ignores_addresses)) {
		release_fail(m, r, pk_buf_str(&r->message));
	} else if (verdict != ADDRESSES_PENDING) {
		r->addresses = json_incref(address_check_list(r->address_check));
		set_text(&r->failed_task, NULL);
		enter(m, r, RELEASE_COMMITTING);
	}
}

static void note_refusals(struct release *r, const json_t *answer)
{
	if (r->warnings == NULL && value_count(answer, "refused") > 0)
		r->warnings = json_array();
	json_array_extend(r->warnings, value_at(answer, "refused"));
}

static void step_committing(struct marathon *m, struct release *r)
{
	const struct release_plan *p = &r->plan;
	json_auto_t *secrets = NULL, *jobs = NULL;

	if (r->errands_done == 0) {
		volume_steps_commit(m, p);
		if (p->kind == RELEASE_RESTORE)
			pk_ignore(deploy(m, r, 0, NULL), "a warning names the cause");
	}
	if (!run_errand(m, r, 0, MARATHON_PEER_GATEWAY, secrets_request(r, true), &secrets))
		return;
	note_refusals(r, secrets);
	if (!run_errand(m, r, 1, MARATHON_PEER_JOBS,
			json_array_size(p->jobs) > 0 || p->has_had_jobs
				? json_pack("{sO sb}", "define", p->jobs, "removeOthers",
					    !p->is_partial)
				: NULL,
			&jobs))
		return;
	note_refusals(r, jobs);
	/* A write that such a task took after the end of the restore would be lost. */
	const struct instance *old = volume_steps_find_old_user(m, p);

	pk_buf_clear(&r->message);
	if (old != NULL) {
		pk_buf_printf(&r->message, "%s has not stopped yet, and has the replaced data.",
			      instance_id(old).text);
		if (!is_late(m, r, UNDO_MS))
			return;
		json_auto_t *late = json_pack("{s[o]}", "refused",
					      value_string(pk_buf_str(&r->message)));
		note_refusals(r, late);
	}
	enter(m, r, RELEASE_SUCCEEDED);
}

/* ---- filling ---- */

static void step_filling(struct marathon *m, struct release *r)
{
	pk_buf_clear(&r->message);
	volume_steps_fill(m, &r->plan);
	json_decref(volume_steps_describe(m, &r->plan, &r->message));
	if (!is_late(m, r, RELEASE_LEASE_MS))
		return;
	r->was_given_up = true;
	release_fail(m, r, "Its command has ended before the volumes were filled.");
}

bool release_renew(const struct marathon *m, struct release *r)
{
	if (r->phase != RELEASE_FILLING)
		return false;
	r->has_client = true;
	r->step_at = m->now_ms;
	return true;
}

bool release_commit_filling(struct marathon *m, struct release *r)
{
	json_auto_t *fillings = release_renew(m, r) ? volume_steps_describe(m, &r->plan, NULL)
						    : NULL;

	if (fillings != NULL)
		enter(m, r, phase_after_filling(r));
	return fillings != NULL;
}

/* ---- going back ---- */

/* The staged secrets have never taken effect, and of the jobs only the migrations have. */
static void step_undoing(struct marathon *m, struct release *r)
{
	json_auto_t *jobs = NULL;

	if (r->errands_done == 0) {
		volume_steps_cancel(m, &r->plan, r->has_client);
		if (!MUTANT(release_not_undone))
			pk_ignore(deploy(m, r, STEP_UNDO, NULL), "going back has no faults");
	}
	if (!run_errand(m, r, 0, MARATHON_PEER_JOBS,
			json_array_size(r->plan.migrations) > 0
				? json_pack("{sO* so ss}", "define", r->jobs_before, "remove",
					    migration_ids(r), "stop", r->id.text)
				: NULL,
			&jobs))
		return;
	const struct deployment *d = r->deployed_step == STEP_UNDO ? deployment_of(m, r) : NULL;

	pk_buf_clear(&r->message);
	if (d != NULL && d->state < DEPLOY_SUCCEEDED) {
		explain_deployment(m, d, &r->message);
		if (!is_late(m, r, r->plan.wait_ms > 0 ? r->plan.wait_ms : UNDO_MS))
			return;
		json_decref(r->warnings);
		r->warnings = json_pack("[o]",
					json_sprintf("The old version is not up again yet. %s",
						     pk_buf_str(&r->message)));
	}
	enter(m, r, RELEASE_FAILED);
}

/* ---- the step ---- */

static void fail_if_late(struct marathon *m, struct release *r)
{
	if (r->phase >= RELEASE_COMMITTING || r->phase == RELEASE_FILLING ||
	    r->address_check != NULL || !is_late(m, r, r->plan.wait_ms))
		return;
	char *reason = pk_asprintf("It has made no progress within %s. %s",
				   trouble_span(r->plan.wait_ms).text, pk_buf_str(&r->message));

	release_fail(m, r, reason);
	free(reason);
}

void release_step(struct marathon *m, struct release *r)
{
	static void (*const steps[])(struct marathon * m, struct release * r) = {
		step_checking,  step_filling,    step_migrating, step_deploying,
		step_verifying, step_committing, step_undoing
	};

	for (int last = -1; r->ended_at == 0 && last != (int)r->phase;) {
		last = (int)r->phase;
		steps[r->phase](m, r);
		if (r->ended_at == 0)
			fail_if_late(m, r);
		marathon_settle(m);
	}
}

bool release_take_answer(const struct marathon *m, struct release *r, const char *key,
			 const json_t *answer, const char *error)
{
	return errand_take_answer(m, &r->errand, key, answer, error);
}

bool release_take_probe(const struct marathon *m, struct release *r, const char *id, size_t index,
			const struct marathon_probe_result *result)
{
	return address_check_take_result(m, r->address_check, id, index, result);
}
