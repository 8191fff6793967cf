/*
 * Consistent copies of volumes. An app with the label PADDOCK_BACKUP_PREPARE keeps running:
 *
 *     its command in each task ──> copy ──> the command of PADDOCK_BACKUP_FINISH
 *
 * With PADDOCK_BACKUP_ANY_ONE, the first task in which all three succeed gives the copy for every instance.
 * Any other service is stopped. restic stores no piece twice, so the second copy uploads only what has changed:
 *
 *     copy ──> the scheduler holds the volumes (marathon/volumes/holds.h) ──> copy ──> end the hold
 */
#include <unistd.h>

#include "base/mem.h"
#include "cli/backup/lease_io.h"
#include "cli/backup/save_plan.h"
#include "cli/backup/scheduled_run_io.h"
#include "cli/backup/service_volumes_io.h"
#include "cli/local/local_io.h"
#include "cli/tasks/exec_io.h"

#define HOLDS        "/marathon/v2/volumes/holds"
#define HOLD_LEASE_S 40
#define STOP_MINUTES 15

/* Replaces the content of `saved` by the snapshots of each instance. */
static int copy_all(struct scheduled_run *run, const json_t *instances, json_t *saved)
{
	json_array_clear(saved);
	DOC_EACH (instance, instances) {
		json_array_append_new(saved, json_object());
		DOC_MEMBERS (instance.at, path, volume) {
			json_t *snapshot = NULL;

			if (repository_save_volume(&run->restic, run->state, volume, &snapshot) !=
			    0)
				return run->r->err.code;
			json_object_set_new(doc_last(saved), path, snapshot);
		}
	}
	return 0;
}

/* ---- an app that prepares itself ---- */

static int run_in_task(struct scheduled_run *run, const json_t *listed, const char *command)
{
	const char *words[] = { "sh", "-c", command };
	const struct exec_opts opts = { "exec", (char **)words, PK_COUNT(words), -1,
					STDOUT_FILENO };
	json_auto_t *task = NULL;
	int status = task_find_running(run->r, value_str(listed, "id"), &task);

	if (status == 0)
		status = exec_run_until(run->r, task, &opts, &run->restic.stop);
	return status > 0
		       ? pk_err_set(&run->r->err, PK_ESTATE, "it has ended with status %d", status)
		       : status;
}

/* Each task gets the command of FINISH_LABEL, also after a failure in another. */
static int run_label(struct scheduled_run *run, const json_t *app, const json_t *tasks,
		     const char *label)
{
	const char *command = value_text(value_at(app, "labels"), label);
	bool cleans_up = strcmp(label, FINISH_LABEL) == 0;
	struct pk_err failure = PK_ERR_INIT;

	scheduled_run_limit_time(run, cleans_up);
	DOC_EACH (task, command != NULL ? tasks : NULL)
		if ((failure.code == 0 || cleans_up) && run_in_task(run, task.at, command) != 0)
			failure = run->r->err;
	scheduled_run_lift_limit(run);
	return failure.code != 0 ? pk_err_set(&run->r->err, failure.code, "the command of %s: %s",
					      label, failure.text)
				 : 0;
}

/* Returns an owned array. The scheduler also lists the ended tasks of instances that hold volumes. */
static json_t *running_tasks(const json_t *app)
{
	json_t *tasks = json_array();

	DOC_EACH (task, value_at(app, "tasks"))
		if (value_is(task.at, "state", "TASK_RUNNING"))
			json_array_append(tasks, task.at);
	return tasks;
}

static int copy_prepared(struct scheduled_run *run, const json_t *app, const json_t *tasks,
			 const json_t *instances, json_t *saved)
{
	struct remote *r = run->r;
	json_auto_t *later = NULL;
	int rc = run_label(run, app, tasks, PREPARE_LABEL);

	if (rc == 0)
		rc = copy_all(run, instances, saved);
	const struct pk_err failure = r->err;
	int finished = run_label(run, app, tasks, FINISH_LABEL);

	if (rc != 0)
		return pk_err_set(&r->err, rc, "%s", failure.text);
	if (finished != 0 || service_read(r, value_str(app, "id"), &later) != 0)
		return r->err.code;
	json_auto_t *still = running_tasks(later);
	DOC_EACH (task, tasks)
		if (doc_find(still, "id", value_str(task.at, "id")) == NULL)
			return pk_err_set(&r->err, PK_ESTATE, "a task has ended during the copy");
	return 0;
}

static json_t *instance_of(const json_t *task, const json_t *instances)
{
	DOC_EACH (each, instances)
		if (doc_find(value_at(task, "localVolumes"), "persistenceId",
			     value_str(service_volume_of(each.at), "id")) != NULL)
			return each.at;
	return NULL;
}

static int copy_any_one(struct scheduled_run *run, const json_t *app, const json_t *tasks,
			const json_t *instances, json_t *saved)
{
	int rc = pk_err_set(&run->r->err, PK_ESTATE, "no running task has a volume");

	for (size_t i = 0; rc != 0 && run->cancellation.code == 0 && i < json_array_size(tasks);
	     i++) {
		json_auto_t *task = json_pack("[O]", json_array_get(tasks, i));
		json_auto_t *instance = json_pack("[O]", instance_of(doc_last(task), instances));

		if (instance != NULL)
			rc = copy_prepared(run, app, task, instance, saved);
	}
	while (rc == 0 && (int64_t)json_array_size(saved) < backup_service_instances(app))
		json_array_append(saved, doc_last(saved));
	return rc;
}

/* ---- a service that is stopped ---- */

/* A service that somebody has scaled or removed meanwhile stays as it is. */
static int start_service(struct remote *r, const char *id, int64_t instances)
{
	json_auto_t *service = NULL;
	int rc = service_read(r, id, &service);

	if (rc != 0 || backup_service_instances(service) > 0)
		return rc == PK_ENOENT ? 0 : rc;
	json_auto_t *update = backup_service_is_pod(service) ? json_incref(service) : json_object();

	cli_note("starting %s again", id);
	backup_service_set_instances(update, instances);
	return remote_send(r, backup_gateway, (struct request){ .method = "PUT", .json = update },
			   NULL, "/marathon/v2/%s%s?restore=true&force=true",
			   backup_service_is_pod(service) ? "pods" : "apps", id);
}

int scheduled_run_start_services(struct scheduled_run *run)
{
	if (json_object_size(run->stopped) == 0)
		return 0;
	DOC_MEMBERS (run->stopped, id, instances)
		if (start_service(run->r, id, json_integer_value(instances)) != 0)
			return pk_err_wrap(&run->r->err, "%s is still stopped", id);
	json_object_clear(run->stopped);
	return scheduled_run_report(run, NULL);
}

static int await_rest(struct scheduled_run *run, const char *target)
{
	struct remote *r = run->r;

	for (int64_t end_ms = net_now_ms(r->loop) + STOP_MINUTES * 60000LL;
	     net_now_ms(r->loop) < end_ms; local_pause(r->loop, SERVICE_POLL_MS)) {
		json_auto_t *hold = NULL;

		if (run->restic.stop.code != 0)
			return pk_err_set(&r->err, run->restic.stop.code, "%s",
					  run->restic.stop.text);
		if (backup_send(r, "POST", target, NULL, &hold) != 0)
			return r->err.code;
		if (value_flag(hold, "atRest"))
			return 0;
	}
	return pk_err_set(&r->err, PK_ESTATE, "its tasks did not stop within %d minutes",
			  STOP_MINUTES);
}

/* A hold that has ended never returns. So the copy is consistent if the hold is still there afterwards. */
static int copy_held(struct scheduled_run *run, const json_t *holder, const char *target,
		     json_t *saved)
{
	json_auto_t *instances = NULL;

	if (await_rest(run, target) != 0 || service_volumes_list(run->r, holder, &instances) != 0 ||
	    copy_all(run, instances, saved) != 0)
		return run->r->err.code;
	return backup_send(run->r, "POST", target, NULL, NULL);
}

/* Waits while a release of the set's project runs. *hold is owned. */
static int begin_hold(struct scheduled_run *run, const char *set, json_t **hold)
{
	json_auto_t *request = json_pack("{ss ss si}", "set", set, "reason", "a backup",
					 "leaseSeconds", HOLD_LEASE_S);
	struct remote *r = run->r;
	int64_t end_ms = net_now_ms(r->loop) + STOP_MINUTES * 60000LL;

	for (bool is_first = true;; is_first = false) {
		int rc = backup_send(r, "POST", HOLDS, request, hold);

		if (value_at(*hold, "project") == NULL || run->cancellation.code != 0 ||
		    net_now_ms(r->loop) >= end_ms)
			return rc;
		if (is_first)
			cli_note("waiting for the release of %s", value_str(*hold, "project"));
		json_decref(*hold);
		local_pause(r->loop, SERVICE_POLL_MS);
	}
}

/* `stops` says that a task runs on the volumes now. */
static int copy_at_rest(struct scheduled_run *run, const json_t *holder, const char *set,
			bool stops, json_t *saved)
{
	json_auto_t *hold = NULL;
	struct remote *r = run->r;

	if (*set == '\0')
		return pk_err_set(&r->err, PK_ESTATE, "the scheduler is older than this command");
	if (begin_hold(run, set, &hold) != 0)
		return r->err.code;
	pk_text_auto_t *target = pk_asprintf(HOLDS "/%s", value_str(hold, "id"));
	struct lease *lease = lease_new(r, target, NULL, NULL, NULL);

	if (stops) {
		cli_note("stopping %s for a consistent copy", value_str(holder, "id"));
		scheduled_run_limit_time(run, false);
	}
	int rc = stops && scheduled_run_report(run, value_str(holder, "id")) != 0
			 ? r->err.code
			 : copy_held(run, holder, target, saved);
	const struct pk_err failure = r->err;

	scheduled_run_lift_limit(run);
	lease_free(lease);
	if (stops)
		cli_note("starting %s again", value_str(holder, "id"));
	pk_ignore(backup_send(r, "DELETE", target, NULL, NULL),
		  "the hold also ends with its lease");
	pk_ignore(scheduled_run_report(run, ""), "the next report tells whether the claim is lost");
	r->err = failure;
	return rc;
}

/* ---- all holders ---- */

static struct save_facts facts_of(const json_t *holder, const json_t *tasks,
				  const json_t *instances, int64_t lost_slot)
{
	int64_t wanted = backup_is_set(holder) ? value_flag(holder, "shared")
					       : backup_service_instances(holder);

	return (struct save_facts){
		.wanted = (size_t)wanted,
		.with_volumes = json_array_size(instances),
		.running = json_array_size(tasks),
		.has_lost = lost_slot < (wanted > 0 ? wanted : INT64_MAX),
		.prepares = value_at(holder, "labels." PREPARE_LABEL) != NULL,
		.any_one = value_is(holder, "labels." ANY_ONE_LABEL, "true"),
	};
}

static int save_holder(struct scheduled_run *run, const char *id, json_t *saved)
{
	json_auto_t *holder = json_incref(doc_find(value_at(run->state, "sets"), "id", id)),
		    *instances = NULL;
	struct remote *r = run->r;
	int64_t lost_slot;

	cli_note("saving the volumes of %s", id);
	if ((holder == NULL && service_read(r, id, &holder) != 0) ||
	    service_volumes_list(r, holder, &instances) != 0 ||
	    service_volumes_first_lost(r, holder, &lost_slot) != 0)
		return r->err.code;
	json_auto_t *tasks = running_tasks(holder);
	const struct save_facts facts = facts_of(holder, tasks, instances, lost_slot);
	const char *set = value_str(service_volume_of(doc_last(instances)), "set");

	switch (save_method_of(&facts, &r->err)) {
	case SAVE_NOTHING:
		return 0;
	case SAVE_AT_REST:
		return copy_at_rest(run, holder, set, false, saved);
	case SAVE_STOPPED:
		return copy_all(run, instances, saved) == 0
			       ? copy_at_rest(run, holder, set, true, saved)
			       : r->err.code;
	case SAVE_PREPARED:
		return copy_prepared(run, holder, tasks, instances, saved);
	case SAVE_ONE_PREPARED:
		return copy_any_one(run, holder, tasks, instances, saved);
	case SAVE_REFUSED:
		break;
	}
	return r->err.code;
}

static void note_failure(struct scheduled_run *run, const char *id, const char *why)
{
	cli_note("the volumes of %s are not saved: %s", id, why);
	json_object_set_new(value_ensure(run->state, "unsaved", json_object()), id,
			    value_string(why));
}

static void save_those(struct scheduled_run *run, bool that_have_failed)
{
	DOC_EACH (each, run->chosen) {
		const char *id = json_string_value(each.at);
		const json_t *last = json_object_get(value_at(run->status, "services"), id);
		json_auto_t *saved = json_array();

		if (run->cancellation.code != 0 ||
		    (value_at(last, "error") != NULL) != that_have_failed)
			continue;
		if (save_holder(run, id, saved) != 0)
			note_failure(run, id, run->r->err.text);
		else if (json_array_size(saved) > 0)
			json_object_set(value_ensure(run->state, "volumes", json_object()), id,
					saved);
	}
}

/* A service that has failed before comes last, because it may use up its time limits again. */
void scheduled_run_save_volumes(struct scheduled_run *run)
{
	const json_t *named = value_at(run->restic.settings, "volumes");
	json_auto_t *members = backup_state_members(run->state);

	run->chosen = json_array();
	run->omitted = json_array();
	backup_state_divide_volumes(run->state, run->restic.settings, run->chosen, run->omitted);
	save_those(run, false);
	save_those(run, true);
	DOC_EACH (id, named) {
		const char *group = json_is_string(id.at) ? json_string_value(id.at) : "/";
		struct pk_err absent = PK_ERR_INIT;

		json_decref(backup_state_choose_volumes(run->state, group, &absent));
		if (absent.code == 0)
			continue;
		note_failure(run, group, absent.text);
		json_array_append(run->chosen, id.at);
	}
	DOC_EACH (id, run->omitted)
		note_failure(run, json_string_value(id.at),
			     backup_service_volumes(
				     json_object_get(members, json_string_value(id.at))) == 0
				     ? "no backup has external volumes; save them yourself, and "
				       "name it in --exclude-volumes"
				     : "the schedule names it in neither --volumes nor "
				       "--exclude-volumes");
	json_array_extend(run->chosen, run->omitted);
}
