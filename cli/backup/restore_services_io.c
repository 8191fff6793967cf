/* Groups, apps and pods in a restore. Each gets a deployment (marathon/deployments/restore.h), or is part of a unit. */
#include "base/mem.h"
#include "cli/apps/release_io.h"
#include "cli/backup/restore_io.h"
#include "cli/backup/restore_unit.h"
#include "cli/compose/release.h"
#include "cli/tasks/state.h"

/* ---- what the backup lacks ---- */

static int delete_from(struct remote *r, const char *collection, const char *id)
{
	int rc = remote_send(r, backup_gateway, (struct request){ .method = "DELETE" }, NULL,
			     "/marathon/v2/%s%s?" RESTORE_QUERY, collection, id);

	return rc == PK_ENOENT ? 0 : rc;
}

static int remove_app(struct remote *r, const json_t *app)
{
	const char *id = value_str(app, "id");
	bool has_volumes = backup_service_volumes(app) > 0;
	int rc = delete_from(r, "apps", id);

	if (rc == 0)
		cli_say("%s is not in the backup, and is removed.%s", id,
			has_volumes ? " Its volumes are kept: see paddock volume list." : "");
	return rc;
}

/* Returns whether the group has a pod, which must not go with it. */
static bool must_stay(const char *group, json_t *services)
{
	DOC_MEMBERS (services, id, service)
		if (service_is_within(id, group) && backup_service_is_pod(service))
			return true;
	return false;
}

static int remove_others(struct restore *job, const json_t *groups)
{
	json_auto_t *present_groups = backup_state_groups(job->present);
	json_auto_t *present = backup_state_services(job->present);

	DOC_MEMBERS (present, id, each)
		if (restore_plan_action(&job->plan, id) == RESTORE_REMOVE &&
		    !restore_units_list(job->units, "request.remove", id) &&
		    remove_app(job->r, each) != 0)
			return pk_err_wrap(&job->r->err, "removing %s", id);
	DOC_KEYS (present_groups, id)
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

/* Creates or replaces an app or a pod. */
static int send_service(struct remote *r, const json_t *service, const char *query)
{
	json_auto_t *list = json_pack("[O]", service);

	if (backup_service_is_pod(service))
		return remote_send(r, backup_gateway,
				   (struct request){ .method = "PUT", .json = service }, NULL,
				   "/marathon/v2/pods%s?%s", value_str(service, "id"), query);
	return remote_send(r, backup_gateway, (struct request){ .method = "PUT", .json = list },
			   NULL, "/marathon/v2/apps?partialUpdate=false&%s", query);
}

static int put_service(struct remote *r, const json_t *service)
{
	return send_service(r, service, RESTORE_QUERY);
}

/* Deploys the services of `left` that neither wait for their data nor depend on such a one, and removes them there. */
static int put_ready(struct restore *job, const json_t *groups, json_t *left, json_t *waiting)
{
	json_auto_t *held = json_copy(waiting), *ready = json_array();

	DOC_MEMBERS (left, id, service) {
		if (json_object_get(held, id) != NULL || backup_depends_on(groups, service, held))
			json_object_set(held, id, service);
		else
			json_array_append(ready, service);
	}
	DOC_EACH (each, ready)
		json_object_del(left, value_str(each.at, "id"));
	return restore_each(job, ready, put_service);
}

/* The jobs of a project that has not come back would meet the wrong services. */
static void leave_out(struct restore *job, const json_t *unit)
{
	json_t *jobs = value_at(job->state, "metronome");

	cli_progress_end();
	cli_note("%s and its data are not restored: %s", value_str(unit, "name"), job->r->err.text);
	job->refused++;
	for (size_t k = json_array_size(jobs); k-- > 0;)
		if (value_is(json_array_get(jobs, k), "labels." RELEASE_LABEL,
			     value_str(unit, "name")))
			json_array_remove(jobs, k);
}

/* Writes the project's secrets that none of its parts takes along. */
static int put_other_secrets(struct restore *job, const json_t *project, const json_t *parts)
{
	const json_t *secrets = value_at(job->state, "documents.tables.secrets");

	DOC_EACH (each, value_at(project, "secrets")) {
		const char *name = json_string_value(each.at);

		if (!restore_units_list(parts, "secrets", name) &&
		    release_ask_secret(job->r, "PATCH", name,
				       value_str(json_object_get(secrets, name), "data")) != 0)
			return job->r->err.code;
	}
	return 0;
}

/* One definition that today's rules refuse must not keep a project's data from coming back. */
static int divide_project(struct restore *job, size_t index)
{
	const json_t *project = json_array_get(job->units, index);
	json_auto_t *parts = restore_units_within(
		&(struct restore_scope){ job->state, job->present, &job->plan }, project);
	json_auto_t *present = backup_state_services(job->present);

	cli_note("%s is refused as a whole, so its services are restored one by one; apply its "
		 "files afterwards",
		 value_str(project, "name"));
	DOC_EACH (part, parts)
		json_array_insert(job->units, index + 1 + part.index, part.at);
	DOC_EACH (id, value_at(project, "request.remove"))
		if (remove_app(job->r, json_object_get(present, json_string_value(id.at))) != 0)
			return job->r->err.code;
	return put_other_secrets(job, project, parts);
}

/* A holder whose data cannot be restored is left out, and does not start empty. */
static int put_unit(struct restore *job, size_t index, json_t *left)
{
	const json_t *unit = json_array_get(job->units, index);
	struct remote *r = job->r;
	int rc = restore_release(job, unit);

	if (rc == PK_ECLOSED)
		return pk_err_set(
			&r->err, PK_ESTATE,
			"a signal has interrupted the restore of %s, which is as it was before",
			value_str(unit, "name"));
	if (rc != 0 && (r->status == 422 || r->status == 403) &&
	    !value_flag(unit, "request.partial"))
		return divide_project(job, index);
	if (rc == PK_ETIMEDOUT || r->status == 401)
		return rc;
	if (rc != 0)
		leave_out(job, unit);
	DOC_EACH (removed, rc == 0 ? value_at(unit, "request.remove") : NULL)
		cli_say("%s is not in the backup, and is removed.", json_string_value(removed.at));
	DOC_KEYS (value_at(unit, "members"), id)
		json_object_del(left, id);
	return 0;
}

static int put_services(struct restore *job, const json_t *groups, json_t *left)
{
	for (size_t next = 0;; next++) {
		json_auto_t *waiting = json_object();

		for (size_t k = next; k < json_array_size(job->units); k++)
			json_object_update(waiting,
					   value_at(json_array_get(job->units, k), "members"));
		int rc = put_ready(job, groups, left, waiting);

		if (rc != 0 || next == json_array_size(job->units) ||
		    (rc = put_unit(job, next, left)) != 0)
			return rc;
	}
}

void restore_divide(struct restore *job)
{
	json_auto_t *members = backup_state_members(job->state);

	DOC_MEMBERS (members, id, member) {
		if (restore_plan_action(&job->plan, id) != RESTORE_STOPPED)
			continue;
		job->refused++;
		if (!backup_is_set(member))
			backup_service_set_instances(member, 0);
	}
	job->units = restore_units(&(struct restore_scope){ job->state, job->present, &job->plan });
}

int restore_services(struct restore *job)
{
	json_auto_t *groups = backup_state_groups(job->state), *group_list = doc_values(groups);
	json_auto_t *services = backup_state_services(job->state);

	if (!restore_covers(&job->only, "/"))
		json_array_remove(group_list, 0);
	DOC_EACH (id, value_at(job->state, "unfinished"))
		if (json_object_get(services, json_string_value(id.at)) != NULL)
			cli_say("%s was being updated, and comes back in the version before that "
				"update.",
				json_string_value(id.at));
	int rc = json_array_size(job->units) > 0 ? release_require(job->r) : 0;

	if (rc == 0)
		rc = remove_others(job, groups);
	if (rc == 0)
		rc = restore_each(job, group_list, put_group);
	return rc == 0 ? put_services(job, groups, services) : rc;
}

static int try_service(struct remote *r, const json_t *service)
{
	return send_service(r, service, RESTORE_QUERY "&dryRun=true");
}

int restore_try_services(struct restore *job)
{
	json_auto_t *services = backup_state_services(job->state), *list = doc_values(services);

	if (restore_each(job, list, try_service) != 0)
		return pk_err_wrap(&job->r->err, "its apps and pods were not checked");
	if (job->refused > 0)
		return pk_err_set(&job->r->err, PK_ESTATE,
				  "a restore would leave out %zu of its %zu apps and pods",
				  job->refused, json_array_size(list));
	return 0;
}

/* The encryption proves that no byte has changed. Only a scheduler knows whether today's rules take the services. */
int restore_verify(struct remote *r, const json_t *state, const char *name)
{
	json_auto_t *services = backup_state_services(state);
	pk_text_auto_t *summary = backup_state_describe(state, value_count(state, "volumes"));

	cli_say("%s is whole. It has %s, as of %s.", name, summary, value_str(state, "time"));
	if (restore_try_services(&(struct restore){ .r = r, .state = state }) != 0)
		return r->err.code;
	if (json_object_size(services) > 0)
		cli_say("This cluster's scheduler accepts each of its apps and pods.");
	return 0;
}
