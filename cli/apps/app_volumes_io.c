/* What keeps the commands under `paddock app` from destroying volumes that were not named. */
#include "cli/apps/app_io.h"
#include "cli/backup/backup_state.h"
#include "cli/tasks/state.h"

int app_scheduler_has(struct remote *r, const char *feature)
{
	json_auto_t *info = NULL;
	int rc = remote_scheduler(r, &(struct request){ .target = "/v2/info" }, &info);

	return rc != 0 ? rc : value_lists(value_at(info, "marathon_config.features"), feature);
}

int app_require(struct remote *r, const char *feature, const char *refusal)
{
	int has = app_scheduler_has(r, feature);

	if (has == 0)
		return pk_err_set(&r->err, PK_ESTATE, "%s", refusal);
	return has < 0 ? has : 0;
}

int app_refuse_loss(struct remote *r, const json_t *ids)
{
	json_auto_t *apps = NULL, *pods = NULL;

	if (json_array_size(ids) == 0)
		return 0;
	if (remote_scheduler(r, &(struct request){ .target = "/v2/apps" }, &apps) != 0 ||
	    (remote_scheduler(r, &(struct request){ .target = "/v2/pods" }, &pods) != 0 &&
	     r->status != 404))
		return r->err.code;
	json_array_extend(value_at(apps, "apps"), pods);
	DOC_EACH (each, value_at(apps, "apps")) {
		if (backup_service_volumes(each.at) > 0 &&
		    service_is_among(value_str(each.at, "id"), ids))
			return pk_err_set(
				&r->err, PK_ESTATE,
				"this would destroy the volumes of %s, because the scheduler "
				"cannot keep them: remove that app by its name first",
				value_str(each.at, "id"));
	}
	return 0;
}

void app_note_kept(const json_t *answer)
{
	DOC_EACH (each, value_at(answer, "keptVolumes"))
		cli_note("the volume %s of %s on %s is kept", value_str(each.at, "id"),
			 value_str(each.at, "owner"), value_str(each.at, "host"));
	if (value_count(answer, "keptVolumes") > 0)
		cli_note("To use a kept volume, deploy its app again, or give a new one that app's "
			 "id as its volumeName. paddock volume rm destroys it.");
}

bool app_has_kept(struct remote *r, const char *id)
{
	json_auto_t *answer = app_peek(r, "/v2/volumes");

	DOC_EACH (each, value_at(answer, "persistent")) {
		const char *set = value_str(each.at, "set");

		if (value_is(each.at, "state", "kept") &&
		    strcmp(set + (*id != '/' && *set == '/'), id) == 0)
			return true;
	}
	return false;
}
