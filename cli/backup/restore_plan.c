#include "cli/backup/restore_plan.h"

#include "api/secret_users.h"
#include "base/mem.h"
#include "base/mutant.h"
#include "cli/tasks/state.h"
#include "framework/volumes/shared_claims.h"
#include "universe/render.h"

#define SECRETS "documents.tables.secrets"

/* ---- parts of a state ---- */

bool restore_covers(const struct pk_strs *only, const char *id)
{
	for (size_t i = 0; i < only->count; i++)
		if (service_is_within(id, only->items[i]))
			return true;
	return only->count == 0;
}

static const char *name_of(const json_t *definition)
{
	return value_text_or(definition, "id", value_str(definition, "name"));
}

/* The job "shop.report" lies in the group /shop. */
static bool covers_definition(const struct pk_strs *only, const json_t *definition)
{
	if (*name_of(definition) == '/')
		return restore_covers(only, name_of(definition));
	pk_text_auto_t *path = pk_asprintf("/%s", name_of(definition));

	for (char *dot = path; (dot = strchr(dot, '.')) != NULL;)
		*dot = '/';
	return restore_covers(only, path);
}

/* Returns an owned array. */
static json_t *covered(const struct pk_strs *only, const json_t *definitions)
{
	json_t *list = json_array();

	DOC_EACH (each, definitions)
		if (covers_definition(only, each.at))
			json_array_append(list, each.at);
	return list;
}

/* Returns an owned array. */
static json_t *services_and_jobs(const json_t *state)
{
	json_auto_t *services = backup_state_services(state);
	json_t *all = doc_values(services);

	json_array_extend(all, value_at(state, "metronome"));
	json_array_extend(all, value_at(state, "chronos"));
	return all;
}

const char *restore_state_lacks(const json_t *state, const struct pk_strs *only)
{
	json_auto_t *all = services_and_jobs(state);

	DOC_EACH (set, value_at(state, "sets"))
		if (value_flag(set.at, "shared"))
			json_array_append(all, set.at);
	for (size_t i = 0; i < only->count; i++) {
		bool found = false;

		DOC_EACH (each, all)
			found |= covers_definition(&(struct pk_strs){ &only->items[i], 1 },
						   each.at);
		if (!found)
			return only->items[i];
	}
	return NULL;
}

/* Returns an owned root group, which holds all covered apps and groups directly. */
static json_t *narrow_groups(const json_t *state, const struct pk_strs *only)
{
	json_auto_t *all = backup_state_groups(state), *apps = json_array(), *groups = json_array();
	json_t *root = json_copy(value_at(state, "groups"));

	DOC_MEMBERS (all, id, group) {
		json_auto_t *settings = json_copy(group);

		json_array_extend(apps, value_at(group, "apps"));
		json_object_del(settings, "apps");
		json_object_del(settings, "groups");
		if (strcmp(id, "/") != 0)
			json_array_append(groups, settings);
	}
	json_object_set_new(root, "apps", covered(only, apps));
	json_object_set_new(root, "groups", covered(only, groups));
	return root;
}

static const json_t *first_user(const json_t *definitions, const char *secret)
{
	DOC_EACH (each, definitions)
		if (secret_use_of(each.at, secret) != SECRET_UNUSED)
			return each.at;
	return NULL;
}

/* Adds the state's secrets that one of the definitions uses. */
static void add_secrets(json_t *secrets, const json_t *state, const json_t *definitions)
{
	DOC_MEMBERS (value_at(state, SECRETS), name, secret)
		if (json_object_get(secrets, name) == NULL && first_user(definitions, name) != NULL)
			json_object_set(secrets, name, secret);
}

json_t *restore_state_narrow(const json_t *state, const struct pk_strs *only)
{
	static const char *const lists[] = { "pods", "metronome", "chronos", "releases", "sets" };
	static const char *const shared[] = { "time",    "cluster", "volumes",
					      "unsaved", "earlier", "unfinished" };
	json_t *narrow = json_pack("{so* s{sO* s{s{}}}}", "groups", narrow_groups(state, only),
				   "documents", "format", value_at(state, "documents.format"),
				   "tables", "secrets");

	for (size_t i = 0; i < PK_COUNT(lists); i++)
		json_object_set_new(narrow, lists[i], covered(only, value_at(state, lists[i])));
	for (size_t i = 0; i < PK_COUNT(shared); i++)
		json_object_set(narrow, shared[i], value_at(state, shared[i]));
	json_auto_t *users = services_and_jobs(narrow);

	add_secrets(value_at(narrow, SECRETS), state, users);
	return narrow;
}

void restore_state_borrow(json_t *state, const json_t *earlier, const char *id)
{
	json_auto_t *services = backup_state_members(state),
		    *before = backup_state_members(earlier);
	json_auto_t *users = json_pack("[O?]", json_object_get(before, id));
	json_t *service = json_object_get(services, id), *old = json_object_get(before, id);

	if (service == NULL || old == NULL)
		return;
	json_object_clear(service);
	json_object_update(service, old);
	add_secrets(value_at(state, SECRETS), earlier, users);
	json_object_set(value_ensure(state, "volumes", json_object()), id,
			json_object_get(value_at(earlier, "volumes"), id));
	json_object_set(value_ensure(state, "earlier", json_object()), id,
			value_at(earlier, "time"));
}

/* ---- the plan ---- */

enum restore_action restore_action_of(struct restore_service s)
{
	bool may_replace = s.is_named || MUTANT(restore_overwrites_unnamed_service);

	if (!s.has_volumes)
		return RESTORE_DEFINITION;
	if (s.has_data)
		return s.is_saved && may_replace ? RESTORE_REPLACE_DATA : RESTORE_KEEP_DATA;
	if (s.is_saved)
		return RESTORE_FILL;
	return s.save_failed ? RESTORE_STOPPED : RESTORE_EMPTY;
}

/* The volumes may have passed to another app since the backup. */
static bool has_data(const struct restore_facts *f, const json_t *holder)
{
	pk_text_auto_t *set = backup_set_name(holder);

	return pk_strs_has(f->with_data, set) ||
	       (!backup_is_set(holder) && pk_strs_has(f->with_data, value_str(holder, "id")));
}

static enum restore_action action_for(const struct restore_facts *f, const json_t *service)
{
	const char *id = value_str(service, "id");

	return restore_action_of((struct restore_service){
		.has_volumes = backup_service_volumes(service) > 0,
		.is_saved = f->has_repository &&
			    json_object_get(value_at(f->backup, "volumes"), id) != NULL,
		.save_failed = json_object_get(value_at(f->backup, "unsaved"), id) != NULL,
		.has_data = has_data(f, service),
		.is_named = f->only->count > 0 });
}

static void add_service(struct restore_plan *p, const char *id, enum restore_action action)
{
	p->services = pk_realloc(p->services, (p->service_count + 1) * sizeof(*p->services));
	p->services[p->service_count++] = (struct service_step){ pk_strdup(id), action };
}

/* The ACLs of a service's znodes name today's login. */
static bool is_store_login(const char *name, const json_t *secret)
{
	return value_text(secret, "service") != NULL && strstr(name, RENDER_LOGIN_SUFFIX) != NULL;
}

static bool keeps_data(const struct restore_plan *p, const struct restore_facts *f,
		       const json_t *definition)
{
	json_auto_t *uses = shared_volumes_of(definition);

	DOC_MEMBERS (uses, use, set)
		if (restore_plan_action(p, value_str(doc_find(value_at(f->backup, "sets"), "set",
							      json_string_value(set)),
						     "id")) == RESTORE_KEEP_DATA)
			return true;
	return restore_plan_action(p, name_of(definition)) == RESTORE_KEEP_DATA;
}

/* A database that keeps today's data needs today's password, and so does whatever the restore leaves out. */
static void plan_secrets(struct restore_plan *p, const struct restore_facts *f)
{
	json_auto_t *all = services_and_jobs(f->present), *staying = json_array();

	DOC_EACH (each, all)
		if (!covers_definition(f->only, each.at) || keeps_data(p, f, each.at))
			json_array_append(staying, each.at);
	DOC_MEMBERS (value_at(f->backup, SECRETS), name, secret) {
		const json_t *today = json_object_get(value_at(f->present, SECRETS), name);

		if (today == NULL || value_is(today, "data", value_str(secret, "data")))
			continue;
		const json_t *user = first_user(is_store_login(name, today) ? all : staying, name);

		p->secrets = pk_realloc(p->secrets, (p->secret_count + 1) * sizeof(*p->secrets));
		p->secrets[p->secret_count++] = (struct secret_step){
			pk_strdup(name), user != NULL ? pk_strdup(name_of(user)) : NULL
		};
	}
}

struct restore_plan restore_plan_make(const struct restore_facts *f)
{
	json_auto_t *services = backup_state_members(f->backup),
		    *present = backup_state_services(f->present);
	struct restore_plan p = { 0 };

	DOC_MEMBERS (services, id, service)
		add_service(&p, id, action_for(f, service));
	DOC_MEMBERS (value_at(f->backup, "groups") != NULL ? present : NULL, id, service)
		if (restore_covers(f->only, id) && !backup_service_is_pod(service) &&
		    json_object_get(services, id) == NULL)
			add_service(&p, id, RESTORE_REMOVE);
	plan_secrets(&p, f);
	return p;
}

void restore_plan_release(struct restore_plan *p)
{
	for (size_t i = 0; i < p->service_count; i++)
		free(p->services[i].id);
	for (size_t i = 0; i < p->secret_count; i++) {
		free(p->secrets[i].name);
		free(p->secrets[i].kept_for);
	}
	free(p->services);
	free(p->secrets);
	*p = (struct restore_plan){ 0 };
}

enum restore_action restore_plan_action(const struct restore_plan *p, const char *id)
{
	for (size_t i = 0; i < p->service_count; i++)
		if (strcmp(p->services[i].id, id) == 0)
			return p->services[i].action;
	return RESTORE_DEFINITION;
}

bool restore_plan_keeps_secret(const struct restore_plan *p, const char *name)
{
	for (size_t i = 0; i < p->secret_count; i++)
		if (strcmp(p->secrets[i].name, name) == 0)
			return p->secrets[i].kept_for != NULL;
	return false;
}
