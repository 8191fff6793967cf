#include "cli/backup/backup_state.h"

#include <string.h>

#include "base/mem.h"
#include "cli/compose/project.h"
#include "cli/table.h"
#include "cli/tasks/state.h"
#include "framework/volumes/shared_claims.h"

#define SET_SUFFIX      "/volumes" /* no service lies below another, so such an id is free */
#define EXTERNAL_SUFFIX "/external"
#define CHAIN_MAX       4000 /* deeper than any chain of dependencies that the scheduler accepts */

/* ---- one service ---- */

bool backup_service_is_pod(const json_t *service)
{
	return value_at(service, "containers") != NULL;
}

bool backup_is_set(const json_t *member)
{
	return value_at(member, "set") != NULL;
}

char *backup_set_name(const json_t *holder)
{
	pk_text_auto_t *group = project_path(value_text_or(holder, "id", "/"), "..");
	const char *own = value_text_or(holder, "volumeName", value_str(holder, "id"));

	return project_path(group, value_text_or(holder, "set", own));
}

size_t backup_service_volumes(const json_t *service)
{
	const char *list = backup_service_is_pod(service) ? "volumes" : "container.volumes";
	size_t count = value_count(service, "disks");

	DOC_EACH (volume, value_at(service, list))
		count += value_at(volume.at, "persistent") != NULL;
	return count;
}

static bool has_external_volume(const json_t *service)
{
	DOC_EACH (volume, value_at(service, "container.volumes"))
		if (value_at(volume.at, "external") != NULL)
			return true;
	return false;
}

bool backup_service_has_data(const json_t *service)
{
	return backup_service_volumes(service) > 0 || has_external_volume(service);
}

bool backup_service_shares(const json_t *service, const char *set)
{
	json_auto_t *uses = shared_volumes_of(service), *sets = doc_values(uses);

	return value_lists(sets, set);
}

int64_t backup_service_instances(const json_t *service)
{
	return value_int(service,
			 backup_service_is_pod(service) ? "scaling.instances" : "instances");
}

void backup_service_set_instances(json_t *service, int64_t instances)
{
	json_object_set_new(backup_service_is_pod(service) ? value_at(service, "scaling") : service,
			    "instances", json_integer(instances));
}

/* ---- dependencies ---- */

json_t *backup_state_groups(const json_t *state)
{
	json_auto_t *groups = json_array();

	json_array_append(groups, value_at(state, "groups"));
	DOC_EACH (group, groups)
		json_array_extend(groups, value_at(group.at, "groups"));
	return doc_index(groups, "id");
}

/* Returns an owned array: the dependencies of the service, and those of the groups above it. */
static json_t *dependencies_of(const json_t *groups, const json_t *service)
{
	const char *id = value_str(service, "id");
	json_t *all = json_array();

	json_array_extend(all, value_at(service, "dependencies"));
	for (const char *slash = strchr(id, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
		const json_t *group = json_object_getn(groups, id,
						       slash > id ? (size_t)(slash - id) : 1);

		json_array_extend(all, value_at(group, "dependencies"));
	}
	return all;
}

bool backup_depends_on(const json_t *groups, const json_t *service, json_t *ids)
{
	json_auto_t *dependencies = dependencies_of(groups, service);

	DOC_KEYS (ids, id)
		if (service_is_among(id, dependencies))
			return true;
	return false;
}

struct ordering {
	json_t *groups, *services; /* by id */
	json_t *visited, *ordered;
};

/* Adds the service of this id, or all services of the group, after their dependencies. */
static void add_in_order(const struct ordering *o, const char *id, int depth)
{
	if (id == NULL || depth > CHAIN_MAX || !value_set_add(o->visited, id))
		return;
	json_t *service = json_object_get(o->services, id);
	const char *member;

	if (service == NULL) {
		json_object_foreach (o->services, member, service)
			if (service_is_within(member, id))
				add_in_order(o, member, depth + 1);
		return;
	}
	json_auto_t *dependencies = dependencies_of(o->groups, service);
	DOC_EACH (dependency, dependencies)
		add_in_order(o, json_string_value(dependency.at), depth + 1);
	json_object_set(o->ordered, id, service);
}

json_t *backup_state_services(const json_t *state)
{
	json_auto_t *groups = backup_state_groups(state), *list = json_array();

	DOC_MEMBERS (groups, id, each)
		json_array_extend(list, value_at(each, "apps"));
	json_array_extend(list, value_at(state, "pods"));
	json_auto_t *services = doc_index(list, "id"), *visited = json_object();
	const struct ordering o = { groups, services, visited, json_object() };

	DOC_KEYS (services, id)
		add_in_order(&o, id, 0);
	return o.ordered;
}

/* ---- volumes ---- */

json_t *backup_state_members(const json_t *state)
{
	json_t *members = doc_index(value_at(state, "sets"), "id");

	json_object_update_new(members, backup_state_services(state));
	return members;
}

void backup_state_add_sets(json_t *state, const json_t *volumes)
{
	json_auto_t *services = backup_state_services(state);

	DOC_EACH (each, volumes) {
		const char *name = value_text(each.at, "set");
		bool is_shared = value_at(each.at, "users") != NULL;

		if (name == NULL || value_at(each.at, "slot") == NULL ||
		    value_is(each.at, "state", "restoring") ||
		    backup_service_volumes(json_object_get(services, value_str(each.at, "owner"))) >
			    0)
			continue;
		json_t *set = doc_find(value_at(state, "sets"), "set", name);

		if (set == NULL) {
			/* A service that shares its former volume has that volume's name as its id. */
			set = json_pack("{ss+ ss sb sO* s{}}", "id", name,
					json_object_get(services, name) != NULL ? SET_SUFFIX : "",
					"set", name, "shared", is_shared, "role",
					value_at(each.at, "role"), "disks");
			json_array_append_new(value_ensure(state, "sets", json_array()), set);
		}
		json_object_set_new(value_at(set, "disks"), value_str(each.at, "path"),
				    json_pack("{sO* sO* sO*}", "size", value_at(each.at, "size"),
					      "source", value_at(each.at, "source"), "type",
					      value_at(each.at, "type")));
	}
}

/* Returns whether a service within the group mounts the shared volume. */
static bool is_used_within(json_t *services, const char *set, const char *group)
{
	DOC_MEMBERS (services, id, service)
		if (service_is_within(id, group) && backup_service_shares(service, set))
			return true;
	return false;
}

static bool has_volumes_for(json_t *services, const json_t *holder, const char *group)
{
	return backup_service_volumes(holder) > 0 &&
	       (service_is_within(value_str(holder, "id"), group) ||
		(value_flag(holder, "shared") &&
		 is_used_within(services, value_str(holder, "set"), group)));
}

json_t *backup_state_choose_volumes(const json_t *state, const char *group, struct pk_err *err)
{
	json_auto_t *services = backup_state_members(state);
	json_t *chosen = json_array();

	DOC_MEMBERS (services, id, service)
		if (has_volumes_for(services, service, group))
			json_array_append_new(chosen, json_string(id));
	if (json_array_size(chosen) == 0 && strcmp(group, "/") != 0)
		pk_err_set(err, PK_ENOENT, "%s names no app or pod with a persistent volume",
			   group);
	return chosen;
}

static const char *group_of(const json_t *id)
{
	return json_is_string(id) ? json_string_value(id) : "/";
}

/* Counts only the exclusions that lie within `group`. */
static bool is_excluded(const json_t *schedule, const char *id, const char *group)
{
	DOC_EACH (each, value_at(schedule, "excludedVolumes"))
		if (service_is_within(id, group_of(each.at)) &&
		    service_is_within(group_of(each.at), group))
			return true;
	return false;
}

static bool is_chosen(json_t *services, const json_t *service, const json_t *schedule)
{
	DOC_EACH (each, value_at(schedule, "volumes"))
		if (has_volumes_for(services, service, group_of(each.at)) &&
		    !is_excluded(schedule, value_str(service, "id"), group_of(each.at)))
			return true;
	return false;
}

/* Returns the owned id that stands for the service's external volumes, or NULL if it has none. */
static json_t *external_id(const json_t *service)
{
	return has_external_volume(service)
		       ? json_sprintf("%s" EXTERNAL_SUFFIX, value_str(service, "id"))
		       : NULL;
}

void backup_state_divide_volumes(const json_t *state, const json_t *schedule, json_t *chosen,
				 json_t *omitted)
{
	json_auto_t *services = backup_state_members(state);

	DOC_MEMBERS (services, id, service) {
		json_auto_t *external = external_id(service);
		bool lacks_external = external != NULL &&
				      !value_lists(value_at(schedule, "excludedVolumes"),
						   json_string_value(external));

		if (is_chosen(services, service, schedule)) {
			json_array_append_new(chosen, json_string(id));
			json_array_append(omitted, lacks_external ? external : NULL);
		} else if ((backup_service_volumes(service) > 0 || lacks_external) &&
			   !is_excluded(schedule, id, "/")) {
			json_array_append_new(omitted, json_string(id));
		}
	}
}

bool backup_state_has_external_volume(const json_t *state, const char *group)
{
	json_auto_t *services = backup_state_members(state);

	DOC_MEMBERS (services, id, service) {
		json_auto_t *external = external_id(service);

		if (external != NULL && service_is_within(json_string_value(external), group))
			return true;
	}
	return false;
}

bool backup_state_is_partial(const json_t *state)
{
	return value_count(state, "unsaved") > 0 || value_at(state, "unsaved_znodes") != NULL;
}

struct backup_controls backup_controls_of(const json_t *list, const char *kind)
{
	struct backup_controls controls = { 0 };

	DOC_EACH (daemon, value_at(list, "daemons")) {
		bool is_control = value_is(daemon.at, "kind", "node") &&
				  !value_flag(daemon.at, "is_worker");

		controls.count += is_control;
		controls.silent += is_control && value_text(daemon.at, "machine_problem") == NULL;
		controls.daemons += value_is(daemon.at, "kind", kind);
	}
	return controls;
}

bool backup_state_is_of_store(const json_t *state)
{
	return value_at(state, "weights") == NULL || value_flag(state, "has_store_machines");
}

/* ---- counting ---- */

static size_t count_apps(const json_t *group)
{
	size_t count = value_count(group, "apps");

	DOC_EACH (child, value_at(group, "groups"))
		count += count_apps(child.at);
	return count;
}

size_t backup_state_describe_counts(const json_t *state, struct pk_buf *out)
{
	const struct {
		const char *noun;
		size_t count;
	} kinds[] = {
		{ "app", count_apps(value_at(state, "groups")) },
		{ "pod", value_count(state, "pods") },
		{ "job", value_count(state, "metronome") + value_count(state, "chronos") },
		{ "secret", value_count(state, "documents.tables.secrets") },
		{ "quota", value_count(state, "quotas") },
	};
	size_t sum = 0;

	for (size_t i = 0; i < PK_COUNT(kinds); i++) {
		pk_buf_printf(out, "%s%zu %s%s", i > 0 ? ", " : "", kinds[i].count, kinds[i].noun,
			      plural(kinds[i].count));
		sum += kinds[i].count;
	}
	return sum;
}

void backup_state_describe_znodes(const json_t *state, struct pk_buf *out)
{
	size_t znodes = (size_t)value_int(state, "znodes.count");

	if (value_at(state, "znodes") == NULL && !value_flag(state, "has_no_znodes"))
		pk_buf_add_str(out, "none of the clients' znodes");
	else
		pk_buf_printf(out, "%zu znode%s%s", znodes, plural(znodes),
			      value_at(state, "znodes.export") != NULL ? " (only data and ACLs)"
								       : "");
}

char *backup_state_describe(const json_t *state, size_t with_volumes)
{
	pk_buf_auto_t counts = PK_BUF_INIT, data = PK_BUF_INIT;

	backup_state_describe_znodes(state, &data);
	if (value_at(state, "documents") == NULL)
		return pk_strdup(pk_buf_str(&data));
	backup_state_describe_counts(state, &counts);
	if (with_volumes > 0)
		pk_buf_printf(&data, ", the volumes of %zu service%s", with_volumes,
			      plural(with_volumes));
	return pk_asprintf("%s, %s, and the users", pk_buf_str(&counts), pk_buf_str(&data));
}
