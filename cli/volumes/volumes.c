#include "cli/volumes/volumes.h"

#include <stdlib.h>

#include "base/mem.h"
#include "cli/tasks/state.h"

#define UUID_LEN       36
#define SHORT_UUID_LEN 8
#define MB_PER_GB      1024

static void set_text(json_t *volume, const char *member, const char *text)
{
	if (text != NULL && *text != '\0')
		json_object_set_new(volume, member, value_string(text));
}

/* ---- persistent volumes ---- */

static const char *label_of(const json_t *resource, const char *key)
{
	const json_t *labels = value_at(doc_last(value_at(resource, "reservations")),
					"labels.labels");

	return value_text(doc_find(labels, "key", key), "value");
}

/* Returns the FrameworkInfo of the first framework that can get the volume, or NULL. A framework in the role a/b is also
 * offered what is reserved for a. */
static const json_t *framework_for(const json_t *frameworks, const char *maker, const char *role)
{
	DOC_EACH (each, frameworks) {
		const json_t *info = value_at(each.at, "framework_info");
		bool subscribes = path_is_within(value_text(info, "role"), role);

		DOC_EACH (one, value_at(info, "roles"))
			subscribes |= path_is_within(json_string_value(one.at), role);
		if (maker != NULL ? value_is(info, "id.value", maker) : subscribes)
			return info;
	}
	return NULL;
}

/* Marathon's id shop_db#data#UUID gives the owner /shop/db and the name shop_db#data#3f2a91c0. */
static void read_marathon_id(json_t *volume, const char *id)
{
	const char *last = strrchr(id, '#');
	pk_text_auto_t *owner = pk_asprintf("/%.*s", (int)strcspn(id, "#"), id);

	for (char *c = owner; (c = strchr(c, '_')) != NULL;)
		*c = '/';
	set_text(volume, "owner", owner);
	if (last != NULL && strlen(last + 1) == UUID_LEN)
		json_object_set_new(volume, "name",
				    json_stringn(id, strlen(id) - UUID_LEN + SHORT_UUID_LEN));
}

static json_t *persistent_volume(const json_t *agent, const char *role, json_t *resource,
				 const json_t *frameworks)
{
	const char *id = value_text(resource, "disk.persistence.id");
	const char *maker = label_of(resource, "marathon_framework_id");
	const json_t *framework = framework_for(frameworks, maker, role);
	bool used = false;

	DOC_EACH (each, value_at(agent, "used_resources_full"))
		used |= value_is(each.at, "disk.persistence.id", id) &&
			json_equal(value_at(each.at, "reservations"),
				   value_at(resource, "reservations"));
	json_t *volume = json_pack(
		"{ss ss ss ss ss ss sf ss sO}", "kind", "persistent", "id", id, "name", id, "state",
		used                ? "in use"
		: framework != NULL ? "unused"
				    : "orphan",
		"node", agent_name(agent), "agent_id", value_str(agent, "id"), "size_mb",
		value_real(resource, "scalar.value"), "role", role, "resource", resource);

	set_text(volume, "owner", value_text(framework, "name"));
	set_text(volume, "framework_id", maker);
	set_text(volume, "instance", label_of(resource, "marathon_task_id"));
	if (maker != NULL)
		read_marathon_id(volume, id);
	return volume;
}

void volumes_add_persistent(json_t *all, const json_t *agent, const json_t *frameworks)
{
	DOC_MEMBERS (value_at(agent, "reserved_resources_full"), role, resources) {
		DOC_EACH (each, resources) {
			if (value_text(each.at, "disk.persistence.id") != NULL)
				json_array_append_new(
					all, persistent_volume(agent, role, each.at, frameworks));
		}
	}
}

/* The master hides the reservations of a role from a team's users, so a volume may be missing from the list. */
static json_t *listed_volume(json_t *all, const json_t *agent, const json_t *usage)
{
	const char *id = value_str(usage, "id"), *role = value_str(usage, "role");

	DOC_EACH (each, all) {
		if (value_is(each.at, "id", id) &&
		    value_is(each.at, "agent_id", value_str(agent, "id")) &&
		    strcmp(value_text_or(each.at, "role", role), role) == 0)
			return each.at;
	}
	json_t *volume = json_pack("{ss ss ss ss ss ss sf ss}", "kind", "persistent", "id", id,
				   "name", id, "state",
				   value_flag(usage, "in_use") ? "in use" : "unused", "node",
				   agent_name(agent), "agent_id", value_str(agent, "id"), "size_mb",
				   value_real(usage, "size_bytes") / (1 << 20), "role", role);

	read_marathon_id(volume, id);
	set_text(volume, "owner", value_text(usage, "owner"));
	json_array_append_new(all, volume);
	return volume;
}

void volumes_add_usage(json_t *all, const json_t *agent, const json_t *list)
{
	DOC_EACH (each, list) {
		json_t *volume = listed_volume(all, agent, each.at);

		if (value_at(each.at, "used_bytes") != NULL)
			json_object_set_new(
				volume, "used_mb",
				json_real(value_real(each.at, "used_bytes") / (1 << 20)));
	}
}

void volumes_add_owners(json_t *all, const json_t *list, const char *framework_id)
{
	json_auto_t *by_id = doc_index(all, "id");

	DOC_EACH (each, list) {
		const char *id = value_str(each.at, "id");
		json_t *volume = json_object_get(by_id, id);

		if (volume == NULL) {
			volume = json_pack("{ss ss ss ss ss sf ss* sO*}", "kind", "persistent",
					   "id", id, "name", id, "node", value_str(each.at, "host"),
					   "agent_id", value_str(each.at, "agentId"), "size_mb",
					   value_real(each.at, "size"), "framework_id",
					   framework_id, "type", value_at(each.at, "type"));
			read_marathon_id(volume, id);
			json_array_append_new(all, volume);
		}
		set_text(volume, "owner", value_text(each.at, "owner"));
		set_text(volume, "instance", value_text(each.at, "instance"));
		json_object_set(volume, "slot", value_at(each.at, "slot"));
		json_object_set(volume, "number", value_at(each.at, "number"));
		json_object_set(volume, "users", value_at(each.at, "users"));
		json_object_set(volume, "awaited", value_at(each.at, "awaited"));
		if (!value_is(volume, "state", "in use"))
			set_text(volume, "state", value_text(each.at, "state"));
	}
}

bool volumes_is_of(const json_t *volume, const char *word)
{
	pk_text_auto_t *id = pk_asprintf("/%s", word + (*word == '/'));

	return value_is(volume, "owner", id) || value_lists(value_at(volume, "users"), id);
}

void volumes_add_deleted(json_t *all, const json_t *agent, const json_t *list)
{
	DOC_EACH (each, list) {
		json_t *resource = value_at(each.at, "resource");

		if (value_text(resource, "disk.persistence.id") == NULL)
			continue;
		json_t *volume = persistent_volume(
			agent, value_str(doc_last(value_at(resource, "reservations")), "role"),
			resource, NULL);

		json_object_update(volume, each.at);
		set_text(volume, "state", "deleted");
		json_array_append_new(all, volume);
	}
}

/* ---- external volumes ---- */

static json_t *external_volume(json_t *external, const char *name)
{
	return value_ensure(external, name,
			    json_pack("{ss ss ss ss s[] sb}", "kind", "external", "id", name,
				      "name", name, "state", "orphan", "agents", "recorded",
				      false));
}

/* Marathon and most plugins count the option `size` in GiB. */
static void set_size(json_t *volume, long long gigabytes)
{
	if (gigabytes > 0)
		json_object_set_new(volume, "size_mb", json_real((double)gigabytes * MB_PER_GB));
}

void volumes_add_of_agent(json_t *external, const json_t *agent, const json_t *list)
{
	DOC_EACH (each, list) {
		json_t *volume = external_volume(external, value_str(each.at, "name"));
		bool in_use = value_flag(each.at, "in_use");
		char *unit;
		long long size = strtoll(value_str(each.at, "size"), &unit, 10);

		if (!value_lists(value_at(volume, "agents"), value_str(agent, "id")))
			json_array_append(value_at(volume, "agents"), value_at(agent, "id"));
		if (!in_use && (value_is(volume, "state", "in use") ||
				value_int(each.at, "mounted_ms") < value_int(volume, "mounted_ms")))
			continue;
		json_object_set(volume, "mounted_ms", value_at(each.at, "mounted_ms"));
		set_text(volume, "state", in_use ? "in use" : NULL);
		set_text(volume, "driver", value_text(each.at, "driver"));
		set_text(volume, "owner", value_text(each.at, "app"));
		set_text(volume, "node", agent_name(agent));
		set_text(volume, "agent_id", value_text(agent, "id"));
		set_size(volume, *unit == '\0' ? size : 0);
	}
}

void volumes_add_of_scheduler(json_t *external, const json_t *list)
{
	DOC_EACH (each, list) {
		json_t *volume = external_volume(external, value_str(each.at, "name"));

		json_object_set_new(volume, "recorded", json_true());
		set_text(volume, "owner", value_text(each.at, "owner"));
		set_text(volume, "driver", value_text(each.at, "driver"));
		set_size(volume, value_int(each.at, "size"));
		json_object_set(volume, "stuck", value_at(each.at, "stuck"));
		if (value_is(volume, "state", "in use"))
			continue;
		set_text(volume, "state", value_text(each.at, "state"));
		if (value_is(volume, "agent_id", value_str(each.at, "agentId")))
			continue;
		set_text(volume, "node", value_text(each.at, "host"));
		set_text(volume, "agent_id", value_text(each.at, "agentId"));
	}
}

static bool has_ended(const json_t *task)
{
	static const char *const live[] = { "TASK_STAGING", "TASK_STARTING", "TASK_RUNNING",
					    "TASK_KILLING", "TASK_UNREACHABLE" };

	for (size_t i = 0; i < PK_COUNT(live); i++)
		if (value_is(task, "state", live[i]))
			return false;
	return true;
}

void volumes_add_of_tasks(json_t *external, const json_t *tasks)
{
	DOC_EACH (task, tasks) {
		DOC_EACH (each,
			  has_ended(task.at) ? NULL : value_at(task.at, "container.volumes")) {
			const json_t *source = value_at(each.at, "source.docker_volume");

			if (value_text(source, "name") == NULL)
				continue;
			json_t *volume = external_volume(external, value_text(source, "name"));

			set_text(volume, "state", "in use");
			set_text(volume, "driver", value_text(source, "driver"));
			if (value_at(volume, "owner") == NULL)
				set_text(volume, "owner", value_text(task.at, "name"));
		}
	}
}

json_t *volumes_pick(const json_t *all, const char *word, const char *agent_id, struct pk_err *err)
{
	json_t *found = NULL;

	DOC_EACH (each, all) {
		if ((!value_is(each.at, "id", word) && !value_is(each.at, "name", word)) ||
		    (agent_id != NULL && value_is(each.at, "kind", "persistent") &&
		     !value_is(each.at, "agent_id", agent_id)))
			continue;
		if (found != NULL) {
			pk_err_set(err, PK_ENOENT,
				   "several volumes are named %s: give the full id from paddock "
				   "volume "
				   "list --json, or choose one by --node",
				   word);
			return NULL;
		}
		found = each.at;
	}
	if (found == NULL)
		pk_err_set(err, PK_ENOENT,
			   "no volume is named %s; paddock volume list shows them all", word);
	return found;
}
