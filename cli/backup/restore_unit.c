#include "cli/backup/restore_unit.h"

#include "api/secret_users.h"
#include "base/mem.h"
#include "cli/compose/release.h"
#include "cli/tasks/state.h"
#include "framework/volumes/shared_claims.h"

/* An id at the top stands for itself. */
static json_t *parent_of(const char *id)
{
	const char *slash = strrchr(id, '/');

	return slash != NULL && slash > id ? json_stringn(id, (size_t)(slash - id))
					   : json_string(id);
}

static bool gets_data(const struct restore_scope *s, const char *id)
{
	enum restore_action action = restore_plan_action(s->plan, id);

	return action == RESTORE_FILL || action == RESTORE_REPLACE_DATA;
}

/* Returns the unit with this name, which is added if the object lacks it. */
static json_t *unit_named(json_t *units, const char *name, json_t *group, json_t *record)
{
	return value_ensure(units, name,
			    json_pack("{ss sO s{sO* sb} s{} s{} s[]}", "name", name, "group", group,
				      "request", "release", record, "partial", record == NULL,
				      "members", "fills", "secrets"));
}

static void add_to_request(json_t *unit, const char *list, json_t *item)
{
	json_array_append_new(value_ensure(value_at(unit, "request"), list, json_array()), item);
}

static void add_secrets(const struct restore_scope *s, json_t *unit, const json_t *definition)
{
	for (size_t k = 0; k < s->plan->secret_count; k++) {
		const struct secret_step *each = &s->plan->secrets[k];

		if (each->kept_for == NULL &&
		    secret_use_of(definition, each->name) != SECRET_UNUSED &&
		    !value_lists(value_at(unit, "secrets"), each->name))
			json_array_append_new(value_at(unit, "secrets"), json_string(each->name));
	}
}

static void add_member(const struct restore_scope *s, json_t *unit, json_t *member)
{
	const char *id = value_str(member, "id");
	bool is_kept = backup_is_set(member) && !value_flag(member, "shared");
	pk_text_auto_t *set = backup_set_name(member);

	json_object_set(value_at(unit, "members"), id, member);
	add_secrets(s, unit, member);
	if (!backup_is_set(member))
		add_to_request(unit, backup_service_is_pod(member) ? "pods" : "apps",
			       json_incref(member));
	/* The users of a shared volume that could never be saved must not start on an empty one. */
	else if (!is_kept && restore_plan_action(s->plan, id) != RESTORE_STOPPED)
		add_to_request(unit, "volumes",
			       json_pack("{ss sO* sO* sO* sO*}", "id", set, "disks",
					 value_at(member, "disks"), "role",
					 value_at(member, "role"), "constraints",
					 value_at(member, "constraints"), "link",
					 value_at(member, "link")));
	if (gets_data(s, id)) {
		json_object_set_new(value_at(unit, "fills"), set, json_string(id));
		add_to_request(unit, "fill",
			       json_pack("{ss sI sO* sO*}", "id", backup_is_set(member) ? set : id,
					 "slots",
					 (json_int_t)json_array_size(json_object_get(
						 value_at(s->state, "volumes"), id)),
					 "disks", is_kept ? value_at(member, "disks") : NULL,
					 "role", is_kept ? value_at(member, "role") : NULL));
	}
}

/* Returns the owned group of the shared volume that the member is, or that it mounts from the backup; or NULL. */
static json_t *sharing_group(const struct restore_scope *s, const json_t *member)
{
	json_auto_t *uses = shared_volumes_of(member);

	DOC_MEMBERS (uses, use, set)
		if (doc_find(value_at(s->state, "sets"), "set", json_string_value(set)) != NULL)
			return parent_of(json_string_value(set));
	return value_flag(member, "shared") ? parent_of(value_str(member, "set")) : NULL;
}

static void add_by_volumes(const struct restore_scope *s, json_t *units, json_t *member)
{
	const char *id = value_str(member, "id");
	json_auto_t *sharing = sharing_group(s, member), *parent = parent_of(id);
	json_auto_t *name = json_sprintf("the shared volumes of %s",
					 sharing != NULL ? json_string_value(sharing) : "");

	if (sharing != NULL)
		add_member(s, unit_named(units, json_string_value(name), sharing, NULL), member);
	else if (gets_data(s, id))
		add_member(s, unit_named(units, id, parent, NULL), member);
}

static bool is_of_project(const json_t *member, const char *group)
{
	json_auto_t *parent = parent_of(value_str(member, "set"));

	if (backup_is_set(member))
		return value_flag(member, "shared") &&
		       strcmp(json_string_value(parent), group) == 0;
	return value_is(member, "labels." RELEASE_LABEL, group) &&
	       service_is_within(value_str(member, "id"), group);
}

static json_t *project_unit(json_t *units, const json_t *project)
{
	return unit_named(units, value_str(project, "id"), value_at(project, "id"),
			  value_at(project, "release"));
}

static void complete_project(const struct restore_scope *s, json_t *unit, const json_t *project)
{
	json_auto_t *present = backup_state_services(s->present);

	DOC_MEMBERS (present, id, service)
		if (is_of_project(service, value_str(project, "id")) &&
		    restore_plan_action(s->plan, id) == RESTORE_REMOVE)
			add_to_request(unit, "remove", json_string(id));
	DOC_EACH (job, value_at(project, "release.jobs"))
		add_secrets(s, unit, job.at);
}

json_t *restore_units(const struct restore_scope *s)
{
	json_auto_t *members = backup_state_members(s->state), *units = json_object();

	DOC_MEMBERS (members, id, member) {
		const json_t *own = NULL;

		DOC_EACH (project, value_at(s->state, "releases"))
			own = is_of_project(member, value_str(project.at, "id")) ? project.at : own;
		if (own != NULL)
			add_member(s, project_unit(units, own), member);
		else
			add_by_volumes(s, units, member);
	}
	DOC_EACH (project, value_at(s->state, "releases"))
		complete_project(s, project_unit(units, project.at), project.at);
	return doc_values(units);
}

json_t *restore_units_within(const struct restore_scope *s, const json_t *project)
{
	json_auto_t *units = json_object();

	DOC_MEMBERS (value_at(project, "members"), id, member)
		add_by_volumes(s, units, member);
	return doc_values(units);
}

bool restore_units_list(const json_t *units, const char *list, const char *text)
{
	DOC_EACH (unit, units)
		if (value_lists(value_at(unit.at, list), text))
			return true;
	return false;
}
