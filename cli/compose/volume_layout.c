/*
 * Services that volumes tie to each other form a component. A service that is alone in its component holds its set
 * itself. Otherwise each set gets a provider. A component has several sets only if an edit has joined older ones.
 */
#include "cli/compose/service.h"
#include "cli/compose/volume_plan.h"

#define PROVIDER_COMMAND "exec sleep 2147483647"
#define PROVIDER_CPUS    0.01
#define PROVIDER_MIB     16

struct component {
	struct volume_plan *plan;
	struct release *providers;
	size_t *numbers; /* of each service's component */
	size_t number;
	struct planned_set *first; /* new volumes join this set */
	size_t set_count;
	bool is_shared;
};

static bool has(const struct component *c, const struct edition_service *s)
{
	return s != NULL && c->numbers[s - c->plan->services] == c->number;
}

static void join(const struct component *c, const struct edition_service *a,
		 const struct edition_service *b)
{
	size_t stays = c->numbers[a - c->plan->services], goes = c->numbers[b - c->plan->services];

	for (size_t k = 0; stays != goes && k < c->plan->services_count; k++)
		if (c->numbers[k] == goes)
			c->numbers[k] = stays;
}

static void tie(const struct component *c, struct planned_set *set, const struct edition_service *s)
{
	if (set->user == NULL)
		set->user = s;
	join(c, set->user, s);
}

static bool is_app_of(const struct planned_set *set, const struct edition_service *s)
{
	return value_is(set->app, "id", value_str(s->definition, "id"));
}

static void number_components(const struct component *c)
{
	struct volume_plan *plan = c->plan;

	for (size_t k = 0; k < plan->services_count; k++)
		c->numbers[k] = k;
	PLAN_EACH (s, plan, services)
		PLAN_EACH (set, plan, sets)
			if (is_app_of(set, s) && edition_has_volumes(set->app))
				tie(c, set, s);
	PLAN_EACH (m, plan, mounts) {
		PLAN_EACH (set, plan, sets)
			if (is_app_of(set, m->service) ||
			    (m->volume != NULL && m->volume->set == set))
				tie(c, set, m->service);
		PLAN_EACH (other, plan, mounts)
			if (volume_plan_same_source(m, other))
				join(c, m->service, other->service);
	}
}

/* ---- names ---- */

static const char *own_name(const json_t *app)
{
	return strrchr(value_text_or(app, "id", "/"), '/') + 1;
}

/* An undeleted provider has no labels. */
static bool has_provider(const struct volume_plan *plan, const struct planned_set *set)
{
	return json_object_get(plan->release->members, value_str(set->app, "id")) == NULL &&
	       (value_at(set->app, "labels." SHARED_VOLUMES_LABEL) != NULL ||
		strstr(own_name(set->app), PROVIDER_PREFIX) == own_name(set->app));
}

/* Returns NAME, NAME-2, NAME-3 and so on, in the arena. */
static const char *numbered(struct volume_plan *plan, const char *name, int number)
{
	json_auto_t *text = json_sprintf("%s-%d", name, number);

	return number == 1 ? name
			   : pk_arena_text(&plan->arena, pk_bytes_str(json_string_value(text)));
}

static bool is_free_for_provider(const struct component *c, const char *name)
{
	json_auto_t *path = json_sprintf("%s/%s", c->plan->release->group, name);

	PLAN_EACH (set, c->plan, sets)
		if (strcmp(set->name, name) == 0 || strcmp(own_name(set->app), name) == 0)
			return false;
	return json_object_get(c->plan->release->members, json_string_value(path)) == NULL &&
	       json_object_get(c->providers->members, json_string_value(path)) == NULL;
}

static const char *new_provider_name(const struct component *c, const char *word)
{
	const char *base = volume_plan_name(c->plan, PROVIDER_PREFIX, word);
	int number = 1;

	while (!is_free_for_provider(c, numbered(c->plan, base, number)))
		number++;
	return numbered(c->plan, base, number);
}

static void add_set(struct component *c, const struct planned_mount *m)
{
	struct volume_plan *plan = c->plan;
	const char *base = c->is_shared
				   ? new_provider_name(c, m->source != NULL ? m->source : m->name)
				   : own_name(m->service->definition);
	int number = 1;

	while (volume_plan_find_set(plan, numbered(plan, base, number)) != NULL)
		number++;
	c->first = &plan->sets[plan->sets_count++];
	*c->first = (struct planned_set){ .name = numbered(plan, base, number),
					  .user = m->service };
}

static bool has_volume(const struct component *c, const char *name)
{
	PLAN_EACH (v, c->plan, volumes)
		if (has(c, v->set->user) && strcmp(v->name, name) == 0)
			return true;
	return false;
}

static void add_volume(struct component *c, struct planned_mount *m)
{
	struct volume_plan *plan = c->plan;
	const char *base = c->is_shared ? volume_plan_shared_name(plan, m) : m->name;
	int number = 1;

	if (c->first == NULL)
		add_set(c, m);
	while (has_volume(c, numbered(plan, base, number)))
		number++;
	struct planned_volume *v = &plan->volumes[plan->volumes_count++];

	*v = (struct planned_volume){ .name = numbered(plan, base, number),
				      .set = c->first,
				      .size_mib = SERVICE_VOLUME_MIB };
	volume_plan_give(plan, m, v);
	if (m->kind == MOUNT_UNNAMED)
		project_note(
			plan->project, m->place,
			"%s keeps its data in the volume %s, so an update stops the old instance "
			"first; x-paddock: {keep_unnamed_volumes: false} turns that off",
			m->target, v->name);
}

/* ---- definitions ---- */

static json_t *volumes_of(const struct edition_service *s)
{
	return value_at(s->definition, s->is_job ? "run.volumes" : "container.volumes");
}

/* Takes the item. */
static void append_once(json_t *list, json_t *item)
{
	json_auto_t *taken = item;

	DOC_EACH (each, list)
		if (json_equal(each.at, taken))
			return;
	json_array_append(list, taken);
}

static void add_parameter(const struct edition_service *s, const char *key, json_t *value)
{
	append_once(value_at(s->docker, "parameters"),
		    json_pack("{ss so}", "key", key, "value", value));
}

/* Enters the volume in its holder. Returns false if it was there already. `path` may be NULL. */
static bool declare(const struct planned_volume *v, const char *path)
{
	json_t *volumes = value_at(v->set->holder, "container.volumes");
	json_auto_t *label = json_sprintf(VOLUME_SOURCE_LABEL "%s", v->name);

	if (doc_find(volumes, "containerPath", v->name) != NULL)
		return false;
	json_array_append_new(volumes,
			      json_pack("{ss ss* s{sI}}", "containerPath", v->name, "mountPath",
					path, "persistent", "size", v->size_mib));
	json_object_set_new(value_at(v->set->holder, "labels"), json_string_value(label),
			    value_string(v->source));
	return true;
}

static void mount_from_sandbox(const struct planned_mount *m, const char *directory)
{
	json_array_append_new(volumes_of(m->service),
			      json_pack("{ss s s+++ ss}", "containerPath", m->target, "hostPath",
					directory, m->volume->name, *m->subpath != '\0' ? "/" : "",
					m->subpath, "mode", m->is_read_only ? "RO" : "RW"));
}

static void mount_own(const struct planned_mount *m)
{
	bool copies = m->copies && !m->is_read_only;

	if (!declare(m->volume, copies ? m->target : NULL) || !copies)
		mount_from_sandbox(m, "");
	if (m->kind != MOUNT_UNNAMED && edition_is_replicated(m->service->definition))
		project_note(m->service->project, m->place,
			     "each instance gets a volume of its own, whereas in Compose they "
			     "share one; x-paddock: {shared: true} on the volume runs all on one "
			     "machine with one volume");
}

/* The volumes must be made on a machine that suits all their users. */
static void pass_placement(const struct edition_service *s, json_t *provider)
{
	json_t *constraints = value_at(provider, "definition.constraints");

	DOC_EACH (each, value_at(s->definition, "constraints"))
		if (!value_lists(each.at, "MAX_PER"))
			append_once(constraints, json_incref(each.at));
	DOC_EACH (each, value_at(s->definition, "run.placement.constraints"))
		append_once(constraints,
			    json_pack("[OOO]", value_at(each.at, "attribute"),
				      value_at(each.at, "operator"), value_at(each.at, "value")));
	if (value_flag(s->member, "pinned"))
		json_object_set_new(provider, "pinned", json_true());
}

static void judge_shared(const struct volume_plan *plan, const struct planned_mount *m)
{
	const struct edition_service *s = m->service;

	if (value_flag(s->definition, "everyMachine"))
		project_problem(s->project, m->place,
				"a shared volume is on one machine: remove deploy.mode, or mount "
				"an absolute path");
	if (value_at(s->definition, "labels.PADDOCK_BACKUP_PREPARE") != NULL)
		project_note(s->project, keys_place(s->keys, "labels"),
			     "PADDOCK_BACKUP_PREPARE has no effect: a backup stops the services "
			     "that share volumes");
	PLAN_EACH (other, plan, mounts)
		if (other->service == s && other->volume != NULL && other->volume != m->volume &&
		    strcmp(other->volume->name, m->volume->name) == 0)
			project_problem(s->project, m->place,
					"two of this service's volumes were made as %s: copy one "
					"into a new volume with paddock volume export and import",
					m->volume->name);
}

static void mount_shared(const struct component *c, const struct planned_mount *m)
{
	const struct edition_service *s = m->service;
	const char *provider = value_str(m->volume->set->holder, "id");

	judge_shared(c->plan, m);
	mount_from_sandbox(m, SHARED_VOLUMES_DIR);
	add_parameter(s, SHARED_VOLUME_PARAMETER, json_sprintf("%s:%s", provider, m->volume->name));
	if (m->copies)
		add_parameter(s, "copy-from-image", json_string(m->target));
	append_once(value_at(s->member, "needs"), json_string(provider));
	pass_placement(s, json_object_get(c->providers->members, provider));
	if (s->is_job)
		return;
	append_once(value_ensure(s->definition, "dependencies", json_array()),
		    json_string(provider));
	if (!m->is_read_only && value_at(s->keys, "deploy.update_config.order") == NULL)
		json_object_set_new(
			s->definition, "upgradeStrategy",
			json_pack("{si si}", "minimumHealthCapacity", 0, "maximumOverCapacity", 0));
}

static void judge_provided(const struct component *c, const struct planned_set *set)
{
	const char *place = keys_place(set->user->keys, "volumes"),
		   *app = value_str(set->app, "id");

	if (set->has_copies)
		project_problem(c->plan->project, place,
				"each instance of %s has data of its own, and only one volume can "
				"be shared: scale it to 1, and remove the unused volumes with "
				"paddock volume rm",
				app);
	else if (set->host != NULL && c->first->host != NULL &&
		 strcmp(set->host, c->first->host) != 0)
		project_problem(c->plan->project, place,
				"the volumes of %s and %s must now be on one machine: run paddock "
				"volume move %s --to %s",
				value_str(c->first->app, "id"), app, app, c->first->host);
}

static json_t *add_provider(const struct component *c, const struct planned_set *set)
{
	bool exists = has_provider(c->plan, set);
	const char *name = exists             ? own_name(set->app)
			   : set->app == NULL ? set->name
					      : new_provider_name(c, set->name);
	const char *place = keys_place(set->user->keys, "volumes");
	char *path = pk_asprintf("%s/%s", c->plan->release->group, name);
	json_t *app = json_pack("{ss ss si sf si s[] s[] s{ss s[]} s{ss ss ss*}}", "id", "", "cmd",
				PROVIDER_COMMAND, "instances", 1, "cpus", PROVIDER_CPUS, "mem",
				PROVIDER_MIB, "portDefinitions", "constraints", "container", "type",
				"MESOS", "volumes", "labels", SHARED_VOLUMES_LABEL, "true",
				EDITION_LABEL, "2", VOLUME_LINK_LABEL,
				c->set_count > 1 ? c->first->name : NULL);

	judge_provided(c, set);
	release_add(c->providers, c->plan->project, place, "apps", path, app);
	if (!exists)
		project_note(c->plan->project, place,
			     "the app %s holds shared volumes; the services and jobs that use them "
			     "run on its machine",
			     path);
	free(path);
	return app;
}

/* ---- one component ---- */

static void survey(struct component *c)
{
	size_t services = 0;

	PLAN_EACH (s, c->plan, services)
		services += has(c, s);
	PLAN_EACH (m, c->plan, mounts)
		c->is_shared |= has(c, m->service) && (m->is_shared || m->service->is_job);
	PLAN_EACH (set, c->plan, sets) {
		if (!has(c, set->user))
			continue;
		c->is_shared |= has_provider(c->plan, set);
		if (c->set_count++ == 0 || strcmp(set->name, c->first->name) < 0)
			c->first = set;
	}
	c->is_shared |= services > 1 || c->set_count > 1;
}

/* Docker gives each replica its own unnamed volumes, which a provider cannot. */
static bool stays_temporary(const struct component *c, const struct planned_mount *m)
{
	return c->is_shared && m->kind == MOUNT_UNNAMED &&
	       edition_is_replicated(m->service->definition);
}

static void add_mount(const struct component *c, const struct planned_mount *m)
{
	if (stays_temporary(c, m)) {
		edition_note_temporary(m->service, m->target);
		return;
	}
	if (m->kind == MOUNT_UNNAMED)
		edition_remove_temporary(m->service, m->target);
	if (c->is_shared)
		mount_shared(c, m);
	else
		mount_own(m);
}

static void lay_out(struct component *c)
{
	struct volume_plan *plan = c->plan;

	survey(c);
	PLAN_EACH (m, plan, mounts)
		if (has(c, m->service) && m->volume == NULL && !stays_temporary(c, m))
			add_volume(c, m);
	PLAN_EACH (set, plan, sets) {
		if (!has(c, set->user))
			continue;
		set->holder = c->is_shared ? add_provider(c, set) : set->user->definition;
		if (strcmp(set->name, own_name(set->holder)) != 0)
			json_object_set_new(value_at(set->holder, "labels"), VOLUME_SET_LABEL,
					    json_string(set->name));
	}
	PLAN_EACH (m, plan, mounts)
		if (has(c, m->service))
			add_mount(c, m);
}

void volume_plan_lay_out(struct volume_plan *plan, struct release *providers)
{
	size_t *numbers = pk_arena_alloc(&plan->arena,
					 (plan->services_count + 1) * sizeof(*numbers));

	number_components(&(struct component){ .plan = plan, .numbers = numbers });
	for (size_t k = 0; k < plan->services_count; k++)
		lay_out(&(struct component){ plan, providers, numbers, .number = k });
	PLAN_EACH (v, plan, volumes)
		if (v->set->holder != NULL && declare(v, NULL) && !v->is_taken)
			project_note(plan->project, keys_place(v->set->user->keys, "volumes"),
				     "the volume %s is no longer mounted, and keeps its data",
				     v->name);
	PLAN_EACH (set, plan, sets)
		if (set->holder != NULL && set->app != NULL &&
		    strcmp(own_name(set->app), own_name(set->holder)) != 0)
			project_note(plan->project, "",
				     "%s takes over the volumes of %s, with their data",
				     value_str(set->holder, "id"), value_str(set->app, "id"));
}
