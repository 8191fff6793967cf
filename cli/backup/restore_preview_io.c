/* Checks a restore and prints its preview, before anything is changed. */
#include "cli/backup/restore_io.h"
#include "cli/backup/service_volumes_io.h"
#include "cli/volumes/loss_io.h"

static void say_service(const struct restore *job, const struct service_step *step)
{
	const char *earlier = json_string_value(
		json_object_get(value_at(job->state, "earlier"), step->id));
	const char *time = earlier != NULL ? earlier : value_str(job->state, "time");
	bool says_all = job->only.count > 0 || job->r->cli->set.restore_dry_run;

	switch (step->action) {
	case RESTORE_DEFINITION:
		if (says_all)
			cli_say("%s gets its definition of %s.", step->id, time);
		break;
	case RESTORE_EMPTY:
		cli_note("The backup does not have the data of the volumes of %s.", step->id);
		break;
	case RESTORE_STOPPED:
		cli_say("No backup could save the volumes of %s, so it comes back with 0 "
			"instances.",
			step->id);
		break;
	case RESTORE_KEEP_DATA:
		cli_say("%s has volumes on this cluster, and keeps their present data.%s", step->id,
			json_object_get(value_at(job->state, "volumes"), step->id) != NULL
				? " --only takes it back."
				: " The backup has none.");
		break;
	case RESTORE_FILL:
		cli_say("%s gets its definition and its data of %s.", step->id, time);
		break;
	case RESTORE_REPLACE_DATA:
		cli_say("%s stops, and gets its definition and its data of %s in place of today's.",
			step->id, time);
		break;
	case RESTORE_REMOVE:
		if (says_all)
			cli_say("%s will be removed, because the backup lacks it. Any volumes are "
				"kept.",
				step->id);
		break;
	}
}

/* The service could not start on its new volumes while its present task may still run. */
static int check_machines(struct remote *r, const json_t *holder)
{
	const char *id = value_str(holder, "id");
	json_auto_t *instances = NULL;

	if (service_volumes_list(r, holder, &instances) != 0)
		return r->err.code;
	DOC_EACH (instance, instances) {
		DOC_MEMBERS (instance.at, path, volume) {
			if (!service_volume_exists(r, volume))
				return pk_err_set(&r->err, PK_ESTATE,
						  "a volume of %s is on %s, which does not answer. "
						  "Nothing was changed. "
						  "If that machine is lost, run paddock cluster "
						  "remove %s first",
						  id, value_str(volume, "node"),
						  value_str(volume, "node"));
			loss_note_replace(r, volume);
		}
	}
	return 0;
}

int restore_preview(struct restore *job)
{
	json_auto_t *members = backup_state_members(job->state);
	pk_strs_auto_t with_data = PK_STRS_INIT;
	const struct restore_plan *p = &job->plan;

	if (value_at(job->present, "groups") != NULL &&
	    service_volumes_owners(job->r, &with_data) != 0)
		return job->r->err.code;
	job->plan = restore_plan_make(&(struct restore_facts){
		job->state, job->present, &job->only, &with_data, job->repository != NULL });
	for (size_t i = 0; i < p->service_count; i++) {
		say_service(job, &p->services[i]);
		if (p->services[i].action == RESTORE_REPLACE_DATA &&
		    check_machines(job->r, json_object_get(members, p->services[i].id)) != 0)
			return job->r->err.code;
	}
	DOC_EACH (each, job->only.count > 0 ? value_at(job->state, "metronome") : NULL)
		cli_say("The job %s gets its definition of %s.", value_str(each.at, "id"),
			value_str(job->state, "time"));
	for (size_t i = 0; i < p->secret_count; i++) {
		const struct secret_step *step = &p->secrets[i];

		if (step->kept_for != NULL)
			cli_say("The secret %s has changed since the backup. It keeps today's "
				"value, for %s.",
				step->name, step->kept_for);
		else
			cli_say("The secret %s has changed since the backup, and goes back to its "
				"earlier value.",
				step->name);
	}
	return 0;
}
