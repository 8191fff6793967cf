#include "cli/backup/backup_state.h"

#include <string.h>

#include "cli/table.h"
#include "framework/project_volumes.h"

#define CHAIN_MAX 4000 /* deeper than any chain of dependencies that the scheduler accepts */

/* ---- one service ---- */

bool backup_id_is_within(const char *id, const char *group)
{
	size_t len = strcmp(group, "/") == 0 ? 0 : strlen(group);

	return strncmp(id, group, len) == 0 && (id[len] == '/' || id[len] == '\0');
}

bool backup_service_is_pod(const json_t *service)
{
	return value_at(service, "containers") != NULL;
}

size_t backup_service_volumes(const json_t *service)
{
	const char *list = backup_service_is_pod(service) ? "volumes" : "container.volumes";
	size_t count = 0;

	DOC_EACH (volume, value_at(service, list))
		count += value_at(volume.at, "persistent") != NULL;
	return count;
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
	const char *id;
	json_t *unused;

	DOC_EACH (dependency, dependencies) {
		json_object_foreach (ids, id, unused)
			if (json_is_string(dependency.at) &&
			    backup_id_is_within(id, json_string_value(dependency.at)))
				return true;
	}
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
			if (backup_id_is_within(member, id))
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
	const char *id;
	json_t *each;

	json_object_foreach (groups, id, each)
		json_array_extend(list, value_at(each, "apps"));
	json_array_extend(list, value_at(state, "pods"));
	json_auto_t *services = doc_index(list, "id"), *visited = json_object();
	const struct ordering o = { groups, services, visited, json_object() };

	json_object_foreach (services, id, each)
		add_in_order(&o, id, 0);
	return o.ordered;
}

/* Returns whether a service within the group uses a volume of the provider. */
static bool is_used_within(json_t *services, const char *provider, const char *group)
{
	const char *id, *use;
	json_t *service, *app;

	json_object_foreach (services, id, service) {
		json_auto_t *uses = backup_id_is_within(id, group) ? shared_volumes_of(service)
								   : NULL;

		json_object_foreach (uses, use, app)
			if (strcmp(json_string_value(app), provider) == 0)
				return true;
	}
	return false;
}

static bool has_volumes_for(json_t *services, const json_t *service, const char *group)
{
	const char *id = value_str(service, "id");

	return backup_service_volumes(service) > 0 &&
	       (backup_id_is_within(id, group) ||
		(value_at(service, "labels." SHARED_VOLUMES_LABEL) != NULL &&
		 is_used_within(services, id, group)));
}

json_t *backup_state_choose_volumes(const json_t *state, const json_t *ids, struct pk_err *err)
{
	json_auto_t *services = backup_state_services(state);
	json_t *chosen = json_array(), *service;
	const char *id;

	DOC_EACH (each, ids) {
		const char *group = json_is_string(each.at) ? json_string_value(each.at) : "/";
		bool found = strcmp(group, "/") == 0;

		json_object_foreach (services, id, service) {
			if (!has_volumes_for(services, service, group))
				continue;
			found = true;
			if (!value_lists(chosen, id))
				json_array_append_new(chosen, json_string(id));
		}
		if (!found)
			pk_err_set(err, PK_ENOENT,
				   "--volumes %s names no app or pod with a persistent volume",
				   group);
	}
	return chosen;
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

static const char *const nouns[] = { "app", "pod", "job", "secret", "quota" };

static void count_all(const json_t *state, size_t counts[PK_COUNT(nouns)])
{
	json_auto_t *groups = json_pack("[O?]", value_at(state, "groups"));

	counts[0] = 0;
	DOC_EACH (group, groups) {
		counts[0] += value_count(group.at, "apps");
		json_array_extend(groups, value_at(group.at, "groups"));
	}
	counts[1] = value_count(state, "pods");
	counts[2] = value_count(state, "metronome") + value_count(state, "chronos");
	counts[3] = value_count(state, "documents.tables.secrets");
	counts[4] = value_count(state, "quotas");
}

size_t backup_state_count(const json_t *state)
{
	size_t counts[PK_COUNT(nouns)], sum = 0;

	count_all(state, counts);
	for (size_t i = 0; i < PK_COUNT(nouns); i++)
		sum += counts[i];
	return sum;
}

void backup_state_describe_counts(const json_t *state, struct pk_buf *out)
{
	size_t counts[PK_COUNT(nouns)];

	count_all(state, counts);
	for (size_t i = 0; i < PK_COUNT(nouns); i++)
		pk_buf_printf(out, "%s%zu %s%s", i > 0 ? ", " : "", counts[i], nouns[i],
			      plural(counts[i]));
}

void backup_state_describe(const json_t *state, struct pk_buf *out)
{
	size_t znodes = (size_t)value_int(state, "znodes.count");

	backup_state_describe_counts(state, out);
	if (value_at(state, "znodes") == NULL)
		pk_buf_add_str(out, ", none of the clients' znodes");
	else
		pk_buf_printf(out, ", %zu znode%s%s", znodes, plural(znodes),
			      value_at(state, "znodes.export") != NULL ? " (only data and ACLs)"
								       : "");
	size_t services = value_count(state, "volumes");
	if (services > 0)
		pk_buf_printf(out, ", the volumes of %zu service%s", services, plural(services));
}
