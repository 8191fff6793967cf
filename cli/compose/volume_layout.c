/*
 * Services that volumes tie to each other form a component. A service that is alone in its component claims its set
 * as its own. Otherwise the sets are shared. A component has several sets only if an edit has joined older ones.
 */
#include "cli/compose/service.h"
#include "cli/compose/volume_plan.h"

struct component {
	struct volume_plan *plan;
	size_t *numbers; /* of each service's component */
	size_t number;
	struct planned_set *first; /* new volumes join this set */
	size_t set_count;
	bool is_shared;
};

static bool has(const struct component *c, const struct adapted_service *s)
{
	return s != NULL && c->numbers[s - c->plan->services] == c->number;
}

static void join(const struct component *c, const struct adapted_service *a,
		 const struct adapted_service *b)
{
	size_t stays = c->numbers[a - c->plan->services], goes = c->numbers[b - c->plan->services];

	for (size_t k = 0; stays != goes && k < c->plan->services_count; k++)
		if (c->numbers[k] == goes)
			c->numbers[k] = stays;
}

static void tie(const struct component *c, struct planned_set *set, const struct adapted_service *s)
{
	if (set->user == NULL)
		set->user = s;
	join(c, set->user, s);
}

static bool is_app_of(const struct planned_set *set, const struct adapted_service *s)
{
	return !set->is_shared && set->owner != NULL && value_is(s->definition, "id", set->owner);
}

static void number_components(const struct component *c)
{
	struct volume_plan *plan = c->plan;

	for (size_t k = 0; k < plan->services_count; k++)
		c->numbers[k] = k;
	PLAN_EACH (s, plan, services)
		PLAN_EACH (set, plan, sets)
			if (is_app_of(set, s) && !set->is_kept)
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

/* A set that was shared stays so, also if it has since been kept or undeleted. */
static bool stays_shared(const struct planned_set *set)
{
	return set->is_shared || (set->is_kept && strstr(set->name, SHARED_PREFIX) == set->name &&
				  !is_app_of(set, set->user));
}

/* Returns NAME, NAME-2, NAME-3 and so on, in the arena. */
static const char *numbered(struct volume_plan *plan, const char *name, int number)
{
	json_auto_t *text = json_sprintf("%s-%d", name, number);

	return number == 1 ? name
			   : pk_arena_text(&plan->arena, pk_bytes_str(json_string_value(text)));
}

static bool is_free(const struct component *c, const char *name)
{
	json_auto_t *path = json_sprintf("%s/%s", c->plan->release->group, name);

	return volume_plan_find_set(c->plan, name) == NULL &&
	       !(c->is_shared &&
		 json_object_get(c->plan->release->members, json_string_value(path)) != NULL);
}

static void add_set(struct component *c, const struct planned_mount *m)
{
	struct volume_plan *plan = c->plan;
	const char *base = c->is_shared ? volume_plan_name(plan, SHARED_PREFIX,
							   m->source != NULL ? m->source : m->name)
					: own_name(m->service->definition);
	int number = 1;

	while (!is_free(c, numbered(plan, base, number)))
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
				      .size_mib = SERVICE_VOLUME_MIB,
				      .is_new = true };
	volume_plan_give(plan, m, v);
	if (m->kind == MOUNT_UNNAMED)
		project_note(
			plan->project, m->place,
			"%s keeps its data in the volume %s, so an update stops the old instance "
			"first; x-paddock: {keep_unnamed_volumes: false} turns that off",
			m->target, v->name);
}

/* ---- definitions ---- */

static void add_parameter(const struct adapted_service *s, const char *key, json_t *value)
{
	adapt_append_once(value_at(s->docker, "parameters"),
			  json_pack("{ss so}", "key", key, "value", value));
}

/* Enters the volume in its holder. Returns false if it was there already. `path` may be NULL. */
static bool declare(const struct planned_volume *v, const char *path)
{
	json_t *volumes = value_at(v->set->holder, "container.volumes"),
	       *disks = value_at(v->set->holder, "disks");

	if (doc_find(volumes, "containerPath", v->name) != NULL ||
	    json_object_get(disks, v->name) != NULL)
		return false;
	json_t *disk = json_pack("{sI so*}", "size", v->size_mib, "source",
				 value_string(v->source));

	if (disks != NULL)
		json_object_set_new(disks, v->name, disk);
	else
		json_array_append_new(volumes, json_pack("{ss ss* so}", "containerPath", v->name,
							 "mountPath", path, "persistent", disk));
	return true;
}

static void mount_from_sandbox(const struct planned_mount *m, const char *directory)
{
	json_array_append_new(m->service->volumes,
			      json_pack("{ss s s+++ ss}", "containerPath", m->target, "hostPath",
					directory, m->volume->name, *m->subpath != '\0' ? "/" : "",
					m->subpath, "mode", m->is_read_only ? "RO" : "RW"));
}

static void mount_own(const struct planned_mount *m)
{
	bool copies = m->copies && !m->is_read_only;

	if (!declare(m->volume, copies ? m->target : NULL) || !copies)
		mount_from_sandbox(m, "");
}

/* The volumes must be made on a machine that suits all their users. */
static void pass_placement(const struct adapted_service *s, json_t *volume)
{
	json_t *constraints = value_at(volume, "definition.constraints");

	DOC_EACH (each, value_at(s->definition, "constraints"))
		if (!value_lists(each.at, "MAX_PER"))
			adapt_append_once(constraints, json_incref(each.at));
	DOC_EACH (each, value_at(s->definition, "run.placement.constraints"))
		adapt_append_once(constraints, json_pack("[OOO]", value_at(each.at, "attribute"),
							 value_at(each.at, "operator"),
							 value_at(each.at, "value")));
	if (value_flag(s->member, "pinned"))
		json_object_set_new(volume, "pinned", json_true());
}

static void judge_shared(const struct volume_plan *plan, const struct planned_mount *m)
{
	const struct adapted_service *s = m->service;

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
	const struct adapted_service *s = m->service;
	const char *set = value_str(m->volume->set->holder, "id");

	judge_shared(c->plan, m);
	mount_from_sandbox(m, SHARED_VOLUMES_DIR);
	add_parameter(s, SHARED_VOLUME_PARAMETER, json_sprintf("%s:%s", set, m->volume->name));
	if (m->copies)
		add_parameter(s, "copy-from-image", json_string(m->target));
	pass_placement(s, json_object_get(c->plan->release->volumes, set));
	/* Replicas write to the volume side by side anyway, so an old one can serve until a new one is up. */
	if (!s->is_job && !m->is_read_only && !adapt_is_replicated(s->definition) &&
	    value_at(s->keys, "deploy.update_config.order") == NULL)
		json_object_set_new(
			s->definition, "upgradeStrategy",
			json_pack("{si si}", "minimumHealthCapacity", 0, "maximumOverCapacity", 0));
}

static json_t *share(const struct component *c, const struct planned_set *set)
{
	const char *place = keys_place(set->user->keys, "volumes");
	json_t *definition = json_pack("{s s++ s{} s[] ss*}", "id", c->plan->release->group, "/",
				       set->name, "disks", "constraints", "link",
				       c->set_count > 1 ? c->first->name : NULL);

	json_object_set_new(c->plan->release->volumes, value_str(definition, "id"),
			    json_pack("{so}", "definition", definition));
	if (set->has_copies)
		project_problem(c->plan->project, place,
				"each instance of %s has data of its own, and only one volume can "
				"be shared: scale it to 1, and remove the unused volumes with "
				"paddock volume rm",
				set->owner);
	else if (set->host != NULL && c->first->host != NULL &&
		 strcmp(set->host, c->first->host) != 0)
		project_problem(c->plan->project, place,
				"the volumes of %s and %s must now be on one machine: run paddock "
				"volume move %s --to %s",
				c->first->owner, set->owner, set->owner, c->first->host);
	else if (!set->is_shared)
		project_note(c->plan->project, place,
			     "%s is a shared volume; the services and jobs that use it run on its "
			     "machine",
			     value_str(definition, "id"));
	return definition;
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
		c->is_shared |= stays_shared(set);
		if (c->set_count++ == 0 || strcmp(set->name, c->first->name) < 0)
			c->first = set;
	}
	c->is_shared |= services > 1 || c->set_count > 1;
}

/* Docker gives each replica its own unnamed volumes, which a shared set cannot. */
static bool cannot_last(const struct component *c, const struct planned_mount *m)
{
	return c->is_shared && m->kind == MOUNT_UNNAMED &&
	       adapt_is_replicated(m->service->definition);
}

static void add_mount(const struct component *c, const struct planned_mount *m)
{
	if (cannot_last(c, m)) {
		project_problem(
			m->service->project, m->place,
			"replicas that share a volume cannot keep the data at %s: mount a "
			"named volume there, or add x-paddock: {keep_unnamed_volumes: false}",
			m->target);
		return;
	}
	if (m->kind == MOUNT_UNNAMED)
		adapt_remove_temporary(m->service, m->target);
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
		if (has(c, m->service) && m->volume == NULL && !cannot_last(c, m))
			add_volume(c, m);
	PLAN_EACH (set, plan, sets) {
		if (!has(c, set->user))
			continue;
		set->holder = c->is_shared ? share(c, set) : set->user->definition;
		if (strcmp(set->name, own_name(set->holder)) != 0)
			json_object_set_new(set->holder, "volumeName", json_string(set->name));
	}
	PLAN_EACH (m, plan, mounts)
		if (has(c, m->service))
			add_mount(c, m);
}

void volume_plan_lay_out(struct volume_plan *plan)
{
	size_t *numbers = pk_arena_alloc(&plan->arena,
					 (plan->services_count + 1) * sizeof(*numbers));

	number_components(&(struct component){ .plan = plan, .numbers = numbers });
	for (size_t k = 0; k < plan->services_count; k++)
		lay_out(&(struct component){ plan, numbers, .number = k });
	PLAN_EACH (v, plan, volumes)
		if (v->set->holder != NULL && declare(v, NULL) && !v->is_taken)
			project_note(plan->project, keys_place(v->set->user->keys, "volumes"),
				     "the volume %s is no longer mounted, and keeps its data",
				     v->name);
	PLAN_EACH (set, plan, sets)
		if (value_at(set->holder, "container") != NULL && set->owner != NULL &&
		    !value_is(set->holder, "id", set->owner))
			project_note(plan->project, "",
				     "%s takes over the volumes of %s, with their data",
				     value_str(set->holder, "id"), set->owner);
}
