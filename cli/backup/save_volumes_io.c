/*
 * Consistent copies of volumes. An app with the label PADDOCK_BACKUP_PREPARE keeps running:
 *
 *     its command in each task ──> copy ──> the command of PADDOCK_BACKUP_FINISH
 *
 * Any other service is stopped. restic stores no piece twice, so the second copy uploads only what has changed:
 *
 *     copy ──> note the instances at the gateway ──> scale to 0 ──> copy ──> scale back
 */
#include "cli/backup/scheduled_run_io.h"
#include "cli/backup/service_volumes_io.h"

/* Replaces the content of `saved` by the snapshots of each instance. */
static int copy_all(struct scheduled_run *run, const json_t *instances, json_t *saved)
{
	const char *path;
	json_t *volume;

	json_array_clear(saved);
	DOC_EACH (instance, instances) {
		json_array_append_new(saved, json_object());
		json_object_foreach (instance.at, path, volume) {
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

static int run_label(struct remote *r, const json_t *app, const char *label)
{
	const char *command = value_text(value_at(app, "labels"), label);
	const struct cli *own = r->cli;

	DOC_EACH (task, command != NULL ? value_at(app, "tasks") : NULL) {
		const char *words[] = { doc_text(task.at, "id"), "sh", "-c", command };
		struct cli exec = *own;

		exec.args = (struct pk_strs){ (char **)words, PK_COUNT(words) };
		r->cli = &exec;
		int status = cmd_exec(r);
		r->cli = own;
		if (status < 0)
			return pk_err_wrap(&r->err, "%s", label);
		if (status > 0)
			return pk_err_set(&r->err, PK_ESTATE,
					  "the command of %s has ended with status %d", label,
					  status);
	}
	return 0;
}

static int copy_prepared(struct scheduled_run *run, const json_t *app, const json_t *instances,
			 json_t *saved)
{
	struct remote *r = run->r;
	json_auto_t *later = NULL;

	if (value_count(app, "tasks") != json_array_size(instances))
		return pk_err_set(
			&r->err, PK_ESTATE,
			PREPARE_LABEL
			" needs an app, not a pod, with a running task for each instance");
	int rc = run_label(r, app, PREPARE_LABEL);
	if (rc == 0)
		rc = copy_all(run, instances, saved);
	const struct pk_err failure = r->err;
	int finished = run_label(r, app, FINISH_LABEL);

	if (rc != 0)
		return pk_err_set(&r->err, rc, "%s", failure.text);
	if (finished != 0 || service_read(r, doc_text(app, "id"), &later) != 0)
		return r->err.code;
	DOC_EACH (task, value_at(app, "tasks"))
		if (doc_find(value_at(later, "tasks"), "id", doc_text(task.at, "id")) == NULL)
			return pk_err_set(&r->err, PK_ESTATE, "a task has ended during the copy");
	return 0;
}

/* ---- a service that is stopped ---- */

/* A service that somebody has scaled or removed meanwhile stays as it is. */
static int start_service(struct remote *r, const char *id, int64_t instances)
{
	json_auto_t *service = NULL;
	int rc = service_read(r, id, &service);

	if (rc != 0)
		return rc == PK_ENOENT ? 0 : rc;
	if (backup_service_instances(service) > 0 ||
	    value_at(service, "labels.PADDOCK_VOLUMES_KEPT") != NULL)
		return 0;
	cli_note("starting %s again", id);
	return service_scale(r, service, instances, true);
}

int scheduled_run_start_services(struct scheduled_run *run)
{
	json_t *instances;
	const char *id;

	if (json_object_size(run->stopped) == 0)
		return 0;
	json_object_foreach (run->stopped, id, instances)
		if (start_service(run->r, id, json_integer_value(instances)) != 0)
			return pk_err_wrap(&run->r->err, "%s is still stopped", id);
	json_object_clear(run->stopped);
	return scheduled_run_report(run);
}

/* The copy is consistent if the service has had one version, without instances, from before its start to its end. */
static int copy_at_rest(struct scheduled_run *run, const char *id, json_t *saved)
{
	json_auto_t *before = NULL, *after = NULL, *instances = NULL;
	struct remote *r = run->r;

	if (service_read(r, id, &before) != 0 || service_volumes_await_rest(r, id) != 0 ||
	    service_volumes_list(r, id, &instances) != 0 || copy_all(run, instances, saved) != 0 ||
	    service_read(r, id, &after) != 0)
		return r->err.code;
	if (backup_service_instances(before) > 0 ||
	    !value_is(after, "version", doc_text(before, "version")))
		return pk_err_set(&r->err, PK_ESTATE, "it was started or changed during the copy");
	return 0;
}

static int copy_stopped(struct scheduled_run *run, const json_t *service, json_t *saved)
{
	const char *id = doc_text(service, "id");
	struct remote *r = run->r;

	cli_note("stopping %s for a consistent copy", id);
	json_object_set_new(run->stopped, id, json_integer(backup_service_instances(service)));
	int rc = scheduled_run_report(run);
	if (rc == 0 && (rc = service_scale(r, service, 0, false)) != 0 && r->status / 100 == 4) {
		json_object_del(run->stopped, id);
		if (r->status == 409 || r->status == 412)
			pk_err_set(&r->err, rc, "it is being deployed, so it was not stopped");
	}
	restic_limit_time(value_int(run->restic.settings, "stopLimitMs"));
	if (rc == 0)
		rc = copy_at_rest(run, id, saved);
	restic_limit_time(0);
	const struct pk_err failure = r->err;

	if (scheduled_run_start_services(run) != 0)
		return r->err.code;
	r->err = failure;
	return rc;
}

/* ---- all services ---- */

static int save_service(struct scheduled_run *run, const char *id, json_t *saved)
{
	json_auto_t *service = NULL, *instances = NULL;
	struct remote *r = run->r;

	cli_note("saving the volumes of %s", id);
	if (service_read(r, id, &service) != 0 || service_volumes_list(r, id, &instances) != 0)
		return r->err.code;
	if (json_array_size(instances) == 0)
		return 0;
	if (backup_service_instances(service) == 0)
		return copy_at_rest(run, id, saved);
	if ((int64_t)json_array_size(instances) > backup_service_instances(service))
		return pk_err_set(&r->err, PK_ESTATE,
				  "it has volumes of more instances than it runs, and could start "
				  "again on an outdated "
				  "one: remove those with paddock volume rm");
	if (value_at(service, "labels." PREPARE_LABEL) != NULL)
		return copy_prepared(run, service, instances, saved);
	int rc = copy_all(run, instances, saved);
	return rc == 0 ? copy_stopped(run, service, saved) : rc;
}

int scheduled_run_save_volumes(struct scheduled_run *run)
{
	struct pk_err first = PK_ERR_INIT;
	json_auto_t *chosen = backup_state_choose_volumes(
		run->state, value_at(run->restic.settings, "volumes"), &first);

	DOC_EACH (each, chosen) {
		const char *id = json_string_value(each.at);
		json_auto_t *saved = json_array();

		if (save_service(run, id, saved) != 0) {
			pk_err_wrap(&run->r->err, "the volumes of %s are not saved", id);
			cli_note("%s", run->r->err.text);
			first = first.code != 0 ? first : run->r->err;
		} else if (json_array_size(saved) > 0) {
			json_object_set(value_ensure(run->state, "volumes", json_object()), id,
					saved);
		}
	}
	run->r->err = first;
	return first.code;
}
