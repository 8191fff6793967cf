/*
 * Makes a planned release: its secrets; for each job that runs once, the services that it needs and then its run; all
 * services; the jobs. If the command is interrupted, the same command goes on from what it finds.
 */
#include "cli/apps/app_io.h"
#include "cli/apps/app_wait_io.h"
#include "cli/apps/apply_io.h"
#include "cli/apps/apply_jobs_io.h"
#include "cli/local/local_io.h"
#include "cli/local/up_network_io.h"
#include "framework/release_undo.h"

#define LOCK_TRIES    600
#define LOCK_PAUSE_MS 100

struct shipment {
	struct apply *plan;
	struct remote *remote;
	json_t *deployed;      /* the set of ids whose deployment has succeeded */
	json_t *deployment;    /* the last one, as the scheduler has described it */
	const json_t *started; /* as in struct app_wait, while a job's needs are deployed */
	bool has_migrated, goes_back;
};

static enum release_deployment deployment_state(const struct shipment *s)
{
	if (value_is(s->deployment, "state", "running"))
		return RELEASE_DEPLOYMENT_RUNNING;
	if (value_is(s->deployment, "state", "paused") ||
	    value_is(s->deployment, "state", "awaitingApproval"))
		return RELEASE_DEPLOYMENT_HELD;
	return value_is(s->deployment, "state", "failed") ? RELEASE_DEPLOYMENT_FAILED
							  : RELEASE_DEPLOYMENT_NONE;
}

static int await(struct shipment *s, const char *deployment, const json_t *ids)
{
	int rc = app_wait(
		s->remote,
		&(struct app_wait){ .deployment = deployment, .ids = ids, .started = s->started },
		&s->deployment);

	if (rc == 0 && deployment_state(s) == RELEASE_DEPLOYMENT_HELD)
		return pk_err_set(&s->remote->err, PK_ESTATE,
				  "the release waits for paddock app approve or resume; run this "
				  "command again afterwards");
	return rc;
}

static json_t *ids_of(const json_t *request)
{
	json_t *ids = json_array();

	DOC_EACH (app, value_at(request, "apps"))
		json_array_append(ids, value_at(app.at, "id"));
	DOC_EACH (pod, value_at(request, "pods"))
		json_array_append(ids, value_at(pod.at, "id"));
	json_array_extend(ids, value_at(request, "remove"));
	return ids;
}

/* Returns owned. With these times the scheduler keeps the old instances, and goes back without this command. */
static json_t *with_probation(const struct shipment *s, const json_t *request)
{
	const struct cli_settings *set = &s->remote->cli->set;
	json_t *body = json_copy((json_t *)request);

	if (s->plan->images != NULL && !s->goes_back)
		json_object_update_new(
			body, json_pack("{sI sI}", "minUptimeMs", (json_int_t)set->min_uptime_ms,
					"crashTimeoutMs", (json_int_t)set->crash_timeout_ms));
	return body;
}

/* Sends a release or a part of one, and waits until it has stayed up. */
static int deploy(struct shipment *s, const json_t *request, bool force)
{
	json_auto_t *ids = ids_of(request), *body = with_probation(s, request), *answer = NULL;
	int rc = apply_ask(s->plan,
			   (struct request){ .method = "PUT",
					     .target = force ? "?force=true" : "",
					     .json = body },
			   &answer);

	if (!force && s->remote->status == 409) {
		if (app_corrects_failure(s->remote, answer, ids))
			return deploy(s, request, true);
		return pk_err_set(
			&s->remote->err, PK_ESTATE,
			"%s is being deployed: wait, or replace that deployment with --force",
			s->plan->release.group);
	}
	doc_note_faults(answer);
	app_note_kept(answer);
	if (rc != 0)
		return rc;
	rc = await(s, value_str(answer, "deploymentId"), ids);
	DOC_EACH (id, value_is(s->deployment, "state", "succeeded") ? ids : NULL)
		value_set_add(s->deployed, json_string_value(id.at));
	return rc;
}

/* Waits for the deployments of the members in the set that an interrupted command has left running. */
static int await_earlier(struct shipment *s, const json_t *paths)
{
	json_auto_t *all = NULL;
	int rc = remote_scheduler(s->remote, &(struct request){ .target = "/v2/deployments" },
				  &all);

	DOC_EACH (each, all) {
		json_t *affected = value_at(each.at, "affectedApps");
		bool is_needed = false, is_ours = true;

		json_array_extend(affected, value_at(each.at, "affectedPods"));
		DOC_EACH (id, affected) {
			is_needed |= json_object_get(paths, json_string_value(id.at)) != NULL;
			is_ours &= json_object_get(s->plan->release.members,
						   json_string_value(id.at)) != NULL;
		}
		if (rc != 0 || !is_needed)
			continue;
		rc = await(s, value_str(each.at, "id"), NULL);
		if (!is_ours) /* go_back must not undo the changes of others */
			json_object_clear(s->deployment);
	}
	return rc;
}

static int deploy_needs(struct shipment *s, const char *path)
{
	struct apply *a = s->plan;
	json_auto_t *needs = json_object();
	bool changes = false;

	release_add_needs(&a->release, path, needs);
	DOC_EACH (change, value_at(a->preview, "changes"))
		changes |= json_object_get(needs, value_str(change.at, "id")) != NULL &&
			   json_object_get(s->deployed, value_str(change.at, "id")) == NULL;
	if (changes) {
		json_auto_t *request = release_render(&a->release, needs);

		json_object_del(request, "jobs");
		json_object_set_new(request, "release",
				    json_pack("{sb sO* sO* sO*}", "partial", true, "images",
					      value_at(a->before, "release.images"), "jobs",
					      value_at(a->before, "release.jobs"), "machine",
					      a->release.machine));
		cli_note("deploying what %s needs", path);
		if (deploy(s, request, s->remote->cli->set.apply_force) != 0)
			return s->remote->err.code;
	}
	return await_earlier(s, needs);
}

/* Waits for the services whose health has needed the job that has just run. */
static int await_started(struct shipment *s)
{
	s->started = NULL;
	if (deployment_state(s) != RELEASE_DEPLOYMENT_RUNNING)
		return 0;
	json_auto_t *running = json_incref(s->deployment);
	int rc = await(s, value_str(running, "id"), NULL);

	DOC_EACH (id, value_is(s->deployment, "state", "succeeded")
			      ? value_at(running, "affectedApps")
			      : NULL)
		value_set_add(s->deployed, json_string_value(id.at));
	return rc;
}

static int run_once_jobs(struct shipment *s)
{
	const char *path;
	json_t *member;

	json_object_foreach (s->plan->release.members, path, member) {
		if (!value_flag(member, "once"))
			continue;
		s->started = value_at(member, "started");
		if (deploy_needs(s, path) != 0 ||
		    apply_put_job(s->remote, value_at(member, "definition")) != 0)
			return s->remote->err.code;
		cli_note("running %s", value_str(member, "definition.id"));
		if (apply_run_job(s->remote, value_str(member, "definition.id")) != 0)
			return s->remote->err.code;
		s->has_migrated = true;
		if (await_started(s) != 0)
			return s->remote->err.code;
	}
	return 0;
}

/* A new secret stays when the release goes back, because a kept volume may be of no use without it. */
static int write_secrets(struct apply *a, const json_t *values)
{
	const char *name;
	json_t *before;

	json_object_foreach (a->secrets_before, name, before) {
		const char *value = json_string_value(json_object_get(values, name));

		if (value != NULL &&
		    apply_ask_secret(a->remote, json_is_null(before) ? "PUT" : "PATCH", name,
				     value) != 0)
			return a->remote->err.code;
	}
	return 0;
}

static int go_forward(struct shipment *s)
{
	struct apply *a = s->plan;

	if (apply_changes_something(a)) {
		if (write_secrets(a, a->release.secrets) != 0 || run_once_jobs(s) != 0)
			return s->remote->err.code;
		cli_note("deploying %s", a->release.group);
	}
	if (deploy(s, a->request, s->remote->cli->set.apply_force) != 0 ||
	    await_earlier(s, a->release.members) != 0)
		return s->remote->err.code;
	return json_array_size(a->job_changes) > 0
		       ? apply_set_jobs(s->remote, a->release.group,
					value_at(a->request, "release.jobs"))
		       : 0;
}

/* ---- going back, as framework/release_undo.h decides ---- */

static struct release_progress progress_of(const struct shipment *s)
{
	return (struct release_progress){ .deployment = deployment_state(s),
					  .deployed_count = json_object_size(s->deployed),
					  .changes_something = apply_changes_something(s->plan),
					  .changes_jobs = json_array_size(s->plan->job_changes) > 0,
					  .timed_out = s->remote->err.code == PK_ETIMEDOUT };
}

/* The rollback of a running deployment keeps the instances that still serve. */
static int roll_back_running(struct shipment *s)
{
	char *target = app_target("deployments", value_str(s->deployment, "id"),
				  "?keepVolumes=true&serving=true");
	json_auto_t *answer = NULL;
	int rc = remote_scheduler(
		s->remote, &(struct request){ .method = "DELETE", .target = target }, &answer);

	free(target);
	doc_note_faults(answer);
	app_note_kept(answer);
	if (rc != PK_ENOENT)
		return rc == 0 ? await(s, value_str(answer, "deploymentId"), NULL) : rc;
	DOC_EACH (change, value_at(s->plan->preview, "changes")) /* it has just ended */
		value_set_add(s->deployed, value_str(change.at, "id"));
	return 0;
}

/* Returns owned: the request that undoes the deployments that have succeeded. */
static json_t *inverse_request(const struct shipment *s)
{
	json_t *request = json_pack("{s[] s[] s[]}", "apps", "pods", "remove");
	json_t *record = json_copy(value_at(s->plan->before, "release"));

	if (record == NULL)
		record = json_pack("{sb}", "partial", true);
	if (value_at(record, "machine") == NULL)
		json_object_set(record, "machine", s->plan->release.machine);
	json_object_set_new(request, "release", record);
	json_object_set(request, "returnsTo", value_at(s->plan->before, "version"));
	DOC_EACH (change, value_at(s->plan->preview, "changes")) {
		json_t *from = value_at(change.at, "from");
		const char *id = value_str(change.at, "id");
		const char *list = value_at(from, "containers") != NULL ? "pods" : "apps";
		enum release_inverse inverse = release_inverse_of((struct release_change){
			.existed_before = from != NULL,
			.is_deployed = json_object_get(s->deployed, id) != NULL });

		if (inverse == RELEASE_REMOVE)
			json_array_append(value_at(request, "remove"), value_at(change.at, "id"));
		else if (inverse == RELEASE_REDEFINE)
			json_array_append(value_at(request, list), from);
	}
	return request;
}

static int deploy_inverse(struct shipment *s)
{
	json_auto_t *request = inverse_request(s);

	return deploy(s, request, true);
}

static int undo(struct shipment *s, enum release_undo_step step)
{
	switch (step) {
	case RELEASE_UNDO_SECRETS:
		return write_secrets(s->plan, s->plan->secrets_before);
	case RELEASE_UNDO_RUNNING:
		return roll_back_running(s);
	case RELEASE_UNDO_DEPLOYED:
		return deploy_inverse(s);
	case RELEASE_UNDO_JOBS:
		return apply_set_jobs(s->remote, s->plan->release.group, s->plan->jobs_before);
	case RELEASE_UNDO_ENDED:
		break;
	}
	return 0;
}

static int go_back(struct shipment *s)
{
	enum release_undo_step step = RELEASE_UNDO_SECRETS;
	int rc = 0;

	s->goes_back = true;
	s->started = NULL;
	while (step != RELEASE_UNDO_ENDED && (rc = undo(s, step)) == 0)
		step = release_undo_next(step, progress_of(s));
	return rc;
}

static int handle_failure(struct shipment *s)
{
	struct pk_err *err = &s->remote->err;
	const char *group = s->plan->release.group;

	switch (release_judge_failure(progress_of(s))) {
	case RELEASE_MAY_GO_ON:
		return pk_err_wrap(err, "the release may go on, so run this command again");
	case RELEASE_STAYS:
		return err->code;
	case RELEASE_IS_REPLACED:
		return pk_err_wrap(err, "paddock app history %s shows what runs now", group);
	case RELEASE_GOES_BACK:
		break;
	}
	int code = err->code;
	cli_note("%s", err->text);
	cli_note("going back");
	if (go_back(s) != 0)
		return pk_err_wrap(
			err,
			"the release failed, and so did going back; see paddock app history %s",
			group);
	return pk_err_set(err, code, "the release failed, and %s is as it was before%s", group,
			  s->has_migrated ? ", except for what its jobs have done" : "");
}

static bool needs_overlay(const struct release *release)
{
	const char *path;
	json_t *member;

	json_object_foreach (release->members, path, member)
		if (doc_find(value_at(member, value_is(member, "kind", "jobs")
						      ? "definition.run.networks"
						      : "definition.networks"),
			     "name", "dcos") != NULL)
			return true;
	return false;
}

/* Another paddock apply holds the lock of a local cluster for a moment. */
static int ensure_overlay(struct remote *r)
{
	int rc;

	for (int tries = 1; (rc = up_network_ensure(r)) == PK_EAGAIN && tries < LOCK_TRIES; tries++)
		local_pause(r->loop, LOCK_PAUSE_MS);
	return rc;
}

int apply_ship(struct apply *a)
{
	if (needs_overlay(&a->release) && ensure_overlay(a->remote) != 0)
		return a->remote->err.code;
	struct shipment s = { .plan = a, .remote = a->remote, .deployed = json_object() };
	int rc = go_forward(&s) == 0 ? 0 : handle_failure(&s);

	json_decref(s.deployed);
	json_decref(s.deployment);
	return rc;
}
