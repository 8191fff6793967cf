/* What keeps the commands under `paddock app` from destroying volumes that were not named. */
#include "cli/apps/app_io.h"

int app_scheduler_has(struct remote *r, const char *feature)
{
	json_auto_t *info = NULL;
	int rc = remote_scheduler(r, &(struct request){ .target = "/v2/info" }, &info);

	return rc != 0 ? rc : value_lists(value_at(info, "marathon_config.features"), feature);
}

static bool has_volumes(const json_t *service)
{
	DOC_EACH (volume, value_at(service, value_at(service, "containers") != NULL
						    ? "volumes"
						    : "container.volumes")) {
		if (value_at(volume.at, "persistent") != NULL)
			return true;
	}
	return false;
}

/* Returns whether the absolute id is one of `ids`, or lies below one. */
static bool is_within(const char *id, const json_t *ids)
{
	id += *id == '/';
	DOC_EACH (each, ids) {
		const char *above = json_string_value(each.at) +
				    strspn(json_string_value(each.at), "/");
		size_t len = strlen(above);

		len -= len > 0 && above[len - 1] == '/';
		if (len == 0 ||
		    (strncmp(id, above, len) == 0 && (id[len] == '/' || id[len] == '\0')))
			return true;
	}
	return false;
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
		if (has_volumes(each.at) && is_within(value_str(each.at, "id"), ids))
			return pk_err_set(
				&r->err, PK_ESTATE,
				"this would destroy the volumes of %s, because the scheduler "
				"cannot "
				"keep them: upgrade it, or remove that app by its name first",
				value_str(each.at, "id"));
	}
	return 0;
}

void app_note_kept(const json_t *answer)
{
	DOC_EACH (each, value_at(answer, "keptVolumes"))
		cli_note("%s is stopped, and its volume %s on %s is kept",
			 value_str(each.at, "owner"), value_str(each.at, "id"),
			 value_str(each.at, "host"));
	if (value_count(answer, "keptVolumes") > 0)
		cli_note(
			"To use a kept volume, deploy its app again, or name that app in the label "
			"PADDOCK_VOLUMES_FROM of a new one. paddock app rm APP destroys it.");
}
