/* Replaces mounts that are another way to write a tmpfs or a bind mount. */
#include "base/mem.h"
#include "cli/compose/keys.h"
#include "cli/compose/release.h"

/* Returns owned: the source of each mount -> the number of its mounts. */
static json_t *count_sources(json_t *services)
{
	json_t *counts = json_object();

	DOC_MEMBERS (services, name, service) {
		DOC_EACH (mount, value_at(service, "volumes")) {
			json_t *count = value_ensure(counts, value_str(mount.at, "source"),
						     json_integer(0));

			json_integer_set(count, json_integer_value(count) + 1);
		}
	}
	return counts;
}

static bool is_local(const json_t *volume)
{
	return strcmp(value_text_or(volume, "driver", "local"), "local") == 0;
}

static void simplify_bind(json_t *mount, const json_t *volume)
{
	pk_strs_auto_t options = pk_strs_split(value_str(volume, "driver_opts.o"), ", ");
	const char *device = value_str(volume, "driver_opts.device");
	size_t modes = (size_t)pk_strs_has(&options, "ro") + pk_strs_has(&options, "rw");

	if (*device == '/' && pk_strs_has(&options, "bind") && options.count == 1 + modes) {
		pk_text_auto_t *path = project_path(device, value_str(mount, "volume.subpath"));

		json_object_update_new(
			mount,
			json_pack("{ss ss sb}", "type", "bind", "source", path, "read_only",
				  value_flag(mount, "read_only") || pk_strs_has(&options, "ro")));
	}
}

/* Returns whether the mount has become an entry of the service's `tmpfs`. Unlike such an entry, a volume allows programs. */
static bool simplify_tmpfs(struct project *p, const json_t *counts, json_t *service,
			   const json_t *mount, json_t *volume)
{
	const char *options = value_str(volume, "driver_opts.o"),
		   *name = value_str(mount, "source");

	if (json_integer_value(json_object_get(counts, name)) > 1) {
		project_note(p, keys_place(volume, "driver_opts"),
			     "%s is mounted more than once, so it is an ordinary volume: its data "
			     "is on the disk, and lasts",
			     name);
		json_object_del(volume, "driver_opts");
		return false;
	}
	project_note(p, keys_place(volume, "driver_opts"),
		     "%s is in memory, and starts without the image's files", name);
	json_array_append_new(value_ensure(service, "tmpfs", json_array()),
			      json_sprintf("%s:exec%s%s%s", value_str(mount, "target"),
					   *options != '\0' ? "," : "", options,
					   value_flag(mount, "read_only") ? ",ro" : ""));
	return true;
}

static void simplify_service(struct project *p, const json_t *counts, json_t *service,
			     const json_t *volumes)
{
	json_t *mounts = value_at(service, "volumes");

	for (size_t i = json_array_size(mounts); i-- > 0;) {
		json_t *mount = json_array_get(mounts, i);
		json_t *volume = json_object_get(volumes, value_str(mount, "source"));

		if (value_is(mount, "type", "bind") || !is_local(volume))
			continue;
		if (!value_is(volume, "driver_opts.type", "tmpfs"))
			simplify_bind(mount, volume);
		else if (simplify_tmpfs(p, counts, service, mount, volume))
			json_array_remove(mounts, i);
	}
}

void mount_forms_simplify(struct project *p, json_t *model)
{
	json_auto_t *counts = count_sources(value_at(model, "services"));

	DOC_MEMBERS (value_at(model, "services"), name, service)
		simplify_service(p, counts, service, value_at(model, "volumes"));
}
