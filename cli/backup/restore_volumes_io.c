/*
 * The data of volumes in a restore. Only a launch makes a volume, but a database must not serve from an empty one. So a
 * placeholder with the service's id, resources and volumes runs first:
 *
 *     deploy the placeholder ──its volumes exist──> scale to 0 ──> import ──> deploy the service
 *
 * Nothing is imported into the volumes of anything but a placeholder.
 */
#include "base/mem.h"
#include "cli/backup/repository_io.h"
#include "cli/backup/restore_io.h"
#include "cli/backup/service_volumes_io.h"
#include "cli/volumes/archive_io.h"
#include "framework/project_volumes.h"

#define PLACEHOLDER_COMMAND "exec sleep 1000000"

static const json_t *snapshots_of(const struct restore *job, const json_t *service)
{
	return json_object_get(value_at(job->state, "volumes"), value_str(service, "id"));
}

static void remove_behaviour(json_t *holder)
{
	static const char *const members[] = {
		"args",         "healthChecks", "healthCheck", "readinessChecks", "check",
		"dependencies", "fetch",        "artifacts",   "autoscale",       "beforeRemoval"
	};

	for (size_t i = 0; i < PK_COUNT(members); i++)
		json_object_del(holder, members[i]);
	json_t *parameters = value_at(holder, "container.docker.parameters");

	for (size_t i = json_array_size(parameters); i-- > 0;)
		if (value_is(json_array_get(parameters, i), "key", "entrypoint"))
			json_array_remove(parameters, i);
}

/* A project's placeholder takes the volumes that the service would take, and makes new ones where it would. */
static json_t *placeholder_labels(const json_t *service)
{
	bool has_set = value_at(service, "labels.PADDOCK_PROJECT") != NULL &&
		       value_at(service, "labels." KEPT_VOLUMES_LABEL) == NULL;

	return json_pack("{ss ss* sO* sO*}", PLACEHOLDER_LABEL, "true", VOLUME_SET_LABEL,
			 has_set ? volume_set_of(service) : NULL, SHARED_VOLUMES_LABEL,
			 value_at(service, "labels." SHARED_VOLUMES_LABEL), VOLUME_LINK_LABEL,
			 value_at(service, "labels." VOLUME_LINK_LABEL));
}

static json_t *placeholder_of(const json_t *service, size_t instances)
{
	json_t *placeholder = json_deep_copy(service);

	remove_behaviour(placeholder);
	json_object_set_new(placeholder, "labels", placeholder_labels(service));
	backup_service_set_instances(placeholder, (int64_t)instances);
	if (!backup_service_is_pod(service))
		json_object_set_new(placeholder, "cmd", json_string(PLACEHOLDER_COMMAND));
	DOC_EACH (container, value_at(placeholder, "containers")) {
		remove_behaviour(container.at);
		json_object_set_new(container.at, "exec",
				    json_pack("{s{ss}}", "command", "shell", PLACEHOLDER_COMMAND));
	}
	return placeholder;
}

int restore_volumes_begin(struct restore *job, json_t *service)
{
	const char *id = value_str(service, "id");
	enum restore_action action = restore_plan_action(&job->plan, id);
	json_auto_t *present = NULL, *instances = NULL;
	struct remote *r = job->r;

	if (action == RESTORE_STOPPED) {
		backup_service_set_instances(service, 0);
		job->refused++;
	}
	if (action != RESTORE_FILL && action != RESTORE_REPLACE_DATA)
		return 0;
	if (service_volumes_list(r, id, &instances) != 0 ||
	    (json_array_size(instances) > 0 && service_read(r, id, &present) != 0))
		return r->err.code;
	if (action == RESTORE_FILL && present != NULL &&
	    value_at(present, "labels." PLACEHOLDER_LABEL) == NULL)
		return pk_err_set(&r->err, PK_ESTATE, "somebody has deployed it meanwhile");
	if (json_array_size(instances) > json_array_size(snapshots_of(job, service)) &&
	    value_at(service_volume_of(doc_last(instances)), "slot") == NULL)
		return pk_err_set(&r->err, PK_ESTATE,
				  "it has more volumes than the backup, and could start on any: "
				  "upgrade the scheduler, or run paddock volume rm");
	json_auto_t *placeholder = placeholder_of(service,
						  json_array_size(snapshots_of(job, service)));
	return backup_service_put(r, placeholder, RESTORE_QUERY) == 0 ? 1 : r->err.code;
}

/* The scheduler lists a volume as soon as it has asked for it, so the agent must confirm it. */
static bool first_exist(struct remote *r, const json_t *instances, size_t count)
{
	const char *path;
	json_t *volume;

	for (size_t i = 0; i < count; i++) {
		json_object_foreach (json_array_get(instances, i), path, volume)
			if (value_int(volume, "slot") > (int64_t)i ||
			    !service_volume_exists(r, volume))
				return false;
	}
	return json_array_size(instances) >= count;
}

/* A task that is killed while it is being staged may take its reservation with it. An image without a shell fails. */
static bool has_run(const json_t *placeholder)
{
	return backup_service_is_pod(placeholder) ||
	       value_at(placeholder, "lastTaskFailure") != NULL ||
	       value_int(placeholder, "tasksRunning") == backup_service_instances(placeholder);
}

static int read_volume(const struct restic *x, const void *volume, int fd)
{
	return volume_import(x->r, volume, fd, true);
}

static int import_all(const struct restore *job, const json_t *snapshots, const json_t *instances)
{
	const char *path;
	json_t *snapshot;

	DOC_EACH (saved, snapshots) {
		json_object_foreach (saved.at, path, snapshot) {
			const json_t *volume = json_object_get(
				json_array_get(instances, saved.index), path);

			if (volume == NULL || !json_is_string(snapshot))
				return pk_err_set(&job->r->err, PK_ESTATE, "it has no volume '%s'",
						  path);
			if (repository_read_volume(job->repository, json_string_value(snapshot),
						   read_volume, volume) != 0)
				return job->r->err.code;
		}
	}
	return 0;
}

int restore_volumes_fill(struct restore *job, json_t *service)
{
	json_auto_t *placeholder = NULL, *instances = NULL, *resting = NULL;
	const json_t *snapshots = snapshots_of(job, service);
	const char *id = value_str(service, "id");
	struct remote *r = job->r;

	if (service_read(r, id, &placeholder) != 0 || service_volumes_list(r, id, &instances) != 0)
		return r->err.code;
	if (value_at(placeholder, "labels." PLACEHOLDER_LABEL) == NULL)
		return pk_err_set(&r->err, PK_ESTATE, "somebody has deployed it meanwhile");
	if (!has_run(placeholder) || !first_exist(r, instances, json_array_size(snapshots)))
		return 1;
	cli_progress_end();
	cli_note("restoring the volumes of %s", id);
	if (service_scale(r, placeholder, 0, true) != 0 ||
	    service_volumes_await_rest(r, id, &PK_ERR_INIT) != 0 ||
	    service_volumes_list(r, id, &resting) != 0 || import_all(job, snapshots, resting) != 0)
		return r->err.code;
	job->filled++;
	return 0;
}
