/* Groups, apps and pods in a restore. Each gets a deployment of its own, which marathon/restore.h describes. */
#include "base/mem.h"
#include "cli/backup/restore_io.h"
#include "cli/backup/service_volumes_io.h"
#include "cli/local/local_io.h"

/* Returns the members of an object as an owned array. */
static json_t *list_of(json_t *by_id)
{
	json_t *list = json_array(), *each;
	const char *id;

	json_object_foreach (by_id, id, each)
		json_array_append(list, each);
	return list;
}

/* ---- what the backup lacks ---- */

static int delete_from(struct remote *r, const char *collection, const char *id)
{
	char *target = pk_asprintf("/marathon/v2/%s%s?" RESTORE_QUERY, collection, id);
	int rc = backup_send(r, "DELETE", target, NULL, NULL);

	free(target);
	return rc == PK_ENOENT ? 0 : rc;
}

/* An older scheduler would ignore keepVolumes, and destroy the volumes. */
static bool scheduler_keeps_volumes(struct remote *r)
{
	json_auto_t *answer = NULL;

	return backup_send(r, "GET", "/marathon/v2/volumes", NULL, &answer) == 0 &&
	       value_at(answer, "persistent") != NULL;
}

static int remove_app(struct remote *r, const json_t *app)
{
	const char *id = value_str(app, "id");
	bool has_volumes = backup_service_volumes(app) > 0;

	if (has_volumes && !scheduler_keeps_volumes(r)) {
		cli_say("%s is not in the backup. It stays, because it has volumes.", id);
		return 0;
	}
	int rc = delete_from(r, "apps", id);
	if (rc == 0)
		cli_say("%s is not in the backup, and is removed.%s", id,
			has_volumes ? " Its volumes are kept: see paddock volume list." : "");
	return rc;
}

/* Returns whether the group has a pod or an app with volumes, which must not go with it. */
static bool must_stay(const char *group, json_t *services)
{
	json_t *service;
	const char *id;

	json_object_foreach (services, id, service)
		if (backup_id_is_within(id, group) &&
		    (backup_service_is_pod(service) || backup_service_volumes(service) > 0))
			return true;
	return false;
}

static int remove_others(struct restore *job, const json_t *groups)
{
	json_auto_t *present_groups = backup_state_groups(job->present);
	json_auto_t *present = backup_state_services(job->present);
	const char *id;
	json_t *each;

	json_object_foreach (present, id, each)
		if (restore_plan_action(&job->plan, id) == RESTORE_REMOVE &&
		    remove_app(job->r, each) != 0)
			return pk_err_wrap(&job->r->err, "removing %s", id);
	json_object_foreach (present_groups, id, each)
		if (restore_covers(&job->only, id) && json_object_get(groups, id) == NULL &&
		    !must_stay(id, present) && delete_from(job->r, "groups", id) != 0)
			return pk_err_wrap(&job->r->err, "removing %s", id);
	return 0;
}

/* ---- what it has ---- */

/* Without the lists of its members, a group's update removes none of them. */
static int put_group(struct remote *r, const json_t *group)
{
	json_auto_t *settings = json_copy((json_t *)group);

	json_object_del(settings, "apps");
	json_object_del(settings, "groups");
	return backup_send(r, "PUT", "/marathon/v2/groups?" RESTORE_QUERY, settings, NULL);
}

/* The record tells a later apply, rollback or removal which jobs belong to the project. */
static int put_release(struct remote *r, const json_t *project)
{
	char *target = pk_asprintf("/marathon/v2/releases%s?" RESTORE_QUERY,
				   value_str(project, "id"));
	int rc = backup_send(r, "PUT", target, project, NULL);

	free(target);
	return rc;
}

static int put_service(struct remote *r, const json_t *service)
{
	return backup_service_put(r, service, RESTORE_QUERY);
}

/* Deploys the services of `left` that neither wait for their data nor depend on such a one, and removes them there. */
static int put_ready(struct restore *job, const json_t *groups, json_t *left, json_t *waiting)
{
	json_auto_t *held = json_copy(waiting), *ready = json_array();
	json_t *service;
	const char *id;

	json_object_foreach (left, id, service) {
		if (json_object_get(held, id) != NULL || backup_depends_on(groups, service, held))
			json_object_set(held, id, service);
		else
			json_array_append(ready, service);
	}
	DOC_EACH (each, ready)
		json_object_del(left, value_str(each.at, "id"));
	return restore_each(job, ready, put_service);
}

/* Takes a step for each waiting service. One whose data cannot be restored is left out, and does not start empty. */
static void step_waiting(struct restore *job, json_t *left, json_t *waiting,
			 int (*step)(struct restore *job, json_t *service))
{
	json_t *service;
	const char *id;
	void *next;

	json_object_foreach_safe (waiting, next, id, service) {
		int rc = step(job, service);

		if (rc < 0) {
			cli_progress_end();
			cli_note("%s and its data are not restored: %s", id, job->r->err.text);
			job->refused++;
			json_object_del(left, id);
		}
		if (rc <= 0)
			json_object_del(waiting, id);
	}
}

static int give_up(struct restore *job, json_t *service)
{
	return pk_err_set(&job->r->err, PK_ESTATE,
			  "it got no machine within --wait; paddock app show %s says why. Then "
			  "restore it again with --only",
			  value_str(service, "id"));
}

static int put_services(struct restore *job, const json_t *groups, json_t *left)
{
	json_auto_t *waiting = json_copy(left);

	step_waiting(job, left, waiting, restore_volumes_begin);
	int rc = put_ready(job, groups, left, waiting);
	for (int64_t ms = 0; rc == 0 && json_object_size(waiting) > 0; ms += SERVICE_POLL_MS) {
		cli_progress("waiting for the volumes of %s",
			     json_object_iter_key(json_object_iter(waiting)));
		local_pause(job->r->loop, SERVICE_POLL_MS);
		step_waiting(job, left, waiting,
			     ms < job->r->cli->set.restore_wait_ms ? restore_volumes_fill
								   : give_up);
		rc = put_ready(job, groups, left, waiting);
	}
	return rc;
}

int restore_services(struct restore *job)
{
	json_auto_t *groups = backup_state_groups(job->state), *group_list = list_of(groups);
	json_auto_t *services = backup_state_services(job->state);

	if (!restore_covers(&job->only, "/"))
		json_array_remove(group_list, 0);
	DOC_EACH (id, value_at(job->state, "unfinished"))
		if (json_object_get(services, json_string_value(id.at)) != NULL)
			cli_say("%s was being updated, and comes back in the version before that "
				"update.",
				json_string_value(id.at));
	int rc = remove_others(job, groups);
	if (rc == 0)
		rc = restore_each(job, group_list, put_group);
	if (rc == 0)
		rc = restore_each(job, value_at(job->state, "releases"), put_release);
	return rc == 0 ? put_services(job, groups, services) : rc;
}

static int try_service(struct remote *r, const json_t *service)
{
	return backup_service_put(r, service, RESTORE_QUERY "&dryRun=true");
}

int restore_try_services(struct restore *job)
{
	json_auto_t *services = backup_state_services(job->state), *list = list_of(services);

	if (restore_each(job, list, try_service) != 0)
		return pk_err_wrap(&job->r->err, "its apps and pods were not checked");
	if (job->refused > 0)
		return pk_err_set(&job->r->err, PK_ESTATE,
				  "a restore would leave out %zu of its %zu apps and pods",
				  job->refused, json_array_size(list));
	return 0;
}

/* The encryption proves that no byte has changed. Only a scheduler knows whether today's rules take the services. */
int restore_verify(struct restore *job, const char *name)
{
	json_auto_t *services = backup_state_services(job->state);
	struct pk_buf summary = PK_BUF_INIT;

	backup_state_describe(job->state, &summary);
	cli_say("%s is whole. It has %s, and the users, as of %s.", name, pk_buf_str(&summary),
		value_str(job->state, "time"));
	pk_buf_release(&summary);
	if (restore_try_services(job) != 0)
		return job->r->err.code;
	if (json_object_size(services) > 0)
		cli_say("This cluster's scheduler accepts each of its apps and pods.");
	return 0;
}
