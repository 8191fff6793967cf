/* Finds the volumes that a project has, and the mounts of its new release that stand for them. */
#include "base/mem.h"
#include "cli/compose/volume_plan.h"

#define NAME_BYTES_MAX 50 /* without the prefix */

const char *volume_plan_name(struct volume_plan *plan, const char *prefix, const char *text)
{
	pk_text_auto_t *id = release_id_of(text),
		       *name = pk_asprintf("%s%.*s", prefix, NAME_BYTES_MAX, id);
	size_t len = strlen(name);

	return pk_arena_text(&plan->arena, pk_bytes(name, len - (len > 0 && name[len - 1] == '-')));
}

static const char *shared_unnamed(struct volume_plan *plan, const struct planned_mount *m)
{
	pk_text_auto_t *prefix = pk_asprintf(
		"%s-",
		volume_plan_name(plan, UNNAMED_PREFIX, value_str(m->service->member, "service")));

	return volume_plan_name(plan, prefix, m->target);
}

const char *volume_plan_shared_name(struct volume_plan *plan, const struct planned_mount *m)
{
	if (m->kind == MOUNT_NAMED)
		return m->name;
	return m->kind == MOUNT_DIRECTORY ? volume_plan_name(plan, "dir-", m->source)
					  : shared_unnamed(plan, m);
}

struct planned_set *volume_plan_find_set(const struct volume_plan *plan, const char *name)
{
	PLAN_EACH (set, plan, sets)
		if (strcmp(set->name, name) == 0)
			return set;
	return NULL;
}

bool volume_plan_same_source(const struct planned_mount *a, const struct planned_mount *b)
{
	return a == b ||
	       (a->source != NULL && b->source != NULL && strcmp(a->source, b->source) == 0);
}

void volume_plan_give(struct volume_plan *plan, struct planned_mount *m, struct planned_volume *v)
{
	json_int_t size_mib = 0;

	PLAN_EACH (other, plan, mounts) {
		if (!volume_plan_same_source(m, other))
			continue;
		other->volume = v;
		size_mib = other->size_mib > size_mib ? other->size_mib : size_mib;
	}
	v->is_taken = true;
	if (size_mib > 0)
		v->size_mib = size_mib;
	if (m->source != NULL)
		v->source = strcmp(m->source, v->name) != 0 ? m->source : NULL;
}

/* ---- the cluster's volumes ---- */

static bool is_in_group(const struct volume_plan *plan, const char *id)
{
	const char *last = strrchr(id, '/');

	return last != NULL && pk_bytes_is(pk_bytes(id, (size_t)(last - id)), plan->release->group);
}

/* Returns whether the app is one that the release replaces or removes. */
static bool is_of_project(const struct volume_plan *plan, const json_t *app)
{
	return value_is(app, "labels." RELEASE_LABEL, plan->release->group) ||
	       json_object_get(plan->release->members, value_str(app, "id")) != NULL;
}

/* `disk` has `size` and `source`. */
static struct planned_set *add_present(struct volume_plan *plan, const char *set_name,
				       const char *owner, const char *name, const json_t *disk)
{
	const char *slash = strrchr(set_name, '/'), *last = slash != NULL ? slash + 1 : set_name;
	struct planned_set *set = volume_plan_find_set(plan, last);

	if (set == NULL) {
		set = &plan->sets[plan->sets_count++];
		*set = (struct planned_set){ .name = last, .owner = owner };
	}
	PLAN_EACH (v, plan, volumes)
		if (v->set == set && strcmp(v->name, name) == 0)
			return set;
	plan->volumes[plan->volumes_count++] = (struct planned_volume){
		.name = name,
		.source = value_text(disk, "source"),
		.set = set,
		.size_mib = value_int(disk, "size")
	};
	return set;
}

static void add_listed(struct volume_plan *plan, const json_t *apps, bool of_first_slot)
{
	DOC_EACH (each, plan->in->volumes) {
		const json_t *app = json_object_get(apps, value_str(each.at, "owner"));
		bool is_shared = value_at(each.at, "users") != NULL;

		if (!is_in_group(plan, value_str(each.at, "set")) ||
		    value_at(each.at, "slot") == NULL || value_is(each.at, "state", "restoring") ||
		    (value_int(each.at, "slot") == 0) != of_first_slot ||
		    (app != NULL && !is_shared && !is_of_project(plan, app)))
			continue;
		struct planned_set *set = add_present(plan, value_str(each.at, "set"),
						      value_str(each.at, "owner"),
						      value_str(each.at, "path"), each.at);

		set->is_shared = is_shared;
		set->is_kept = !is_shared && !adapt_has_volumes(app);
		if (!of_first_slot)
			set->has_copies = true;
		else if (!value_is(each.at, "state", "lost"))
			set->host = value_str(each.at, "host");
	}
}

/* A definition counts for a set that has no recorded volumes, because it may wait for unknown ones. */
static void add_defined(struct volume_plan *plan, const json_t *app)
{
	const char *id = value_str(app, "id");

	PLAN_EACH (set, plan, sets)
		if (strcmp(set->owner, id) == 0)
			return;
	DOC_EACH (volume, is_in_group(plan, id) && is_of_project(plan, app)
				  ? value_at(app, "container.volumes")
				  : NULL)
		if (value_at(volume.at, "persistent") != NULL)
			add_present(plan, value_text_or(app, "volumeName", id), id,
				    value_str(volume.at, "containerPath"),
				    value_at(volume.at, "persistent"));
}

static void read_cluster(struct volume_plan *plan)
{
	const json_t *members = value_at(plan->in->before, "members"),
		     *declared = value_at(plan->in->before, "volumes");
	json_auto_t *apps = doc_index(members, "id");
	size_t room = plan->mounts_count + json_array_size(plan->in->volumes) + 1;

	DOC_EACH (app, members)
		room += value_count(app.at, "container.volumes");
	DOC_EACH (each, declared)
		room += json_object_size(value_at(each.at, "disks"));
	plan->sets = pk_arena_alloc(&plan->arena, room * sizeof(*plan->sets));
	plan->volumes = pk_arena_alloc(&plan->arena, room * sizeof(*plan->volumes));
	add_listed(plan, apps, true);
	add_listed(plan, apps, false);
	DOC_EACH (each, declared)
		DOC_MEMBERS (value_at(each.at, "disks"), name, disk)
			add_present(plan, value_str(each.at, "id"), value_str(each.at, "id"), name,
				    disk)
				->is_shared = true;
	DOC_EACH (app, members)
		add_defined(plan, app.at);
}

/* ---- the evidence that a volume has a mount's data ---- */

struct search {
	struct volume_plan *plan;
	const struct planned_mount *mount;
	const char *shared_name, *unnamed, *shared_unnamed;
};

static bool is_called(const struct planned_volume *v, const char *name)
{
	return v->source == NULL && strcmp(v->name, name) == 0;
}

static bool is_own(const struct search *s, const struct planned_volume *v)
{
	return value_is(s->mount->service->definition, "id", v->set->owner);
}

static bool has_source(const struct search *s, const struct planned_volume *v)
{
	return v->source != NULL && s->mount->source != NULL &&
	       strcmp(v->source, s->mount->source) == 0;
}

static bool has_own_name(const struct search *s, const struct planned_volume *v)
{
	return s->mount->kind != MOUNT_UNNAMED && is_own(s, v) && is_called(v, s->mount->name);
}

static bool has_name(const struct search *s, const struct planned_volume *v)
{
	return s->mount->kind != MOUNT_UNNAMED && is_called(v, s->shared_name);
}

static bool was_mounted_there(const struct search *s, const struct planned_volume *v)
{
	const json_t *earlier = s->mount->service->earlier,
		     *volumes = value_at(earlier, "container.volumes");
	const char *path = value_str(doc_find(volumes, "containerPath", s->mount->target),
				     "hostPath");

	if (strstr(path, SHARED_VOLUMES_DIR) != path)
		return is_own(s, v) && (strcmp(path, v->name) == 0 ||
					value_is(doc_find(volumes, "mountPath", s->mount->target),
						 "containerPath", v->name));
	/* A service never mounts two volumes of one name. */
	DOC_EACH (each, strcmp(path + strlen(SHARED_VOLUMES_DIR), v->name) == 0
				? s->plan->in->volumes
				: NULL)
		if (value_is(each.at, "owner", v->set->owner) &&
		    value_lists(value_at(each.at, "users"), value_str(earlier, "id")))
			return true;
	return false;
}

static bool has_name_in_file(const struct planned_volume *v)
{
	return v->source != NULL ? strchr(v->source, '/') == NULL
				 : strstr(v->name, UNNAMED_PREFIX) != v->name;
}

/* As in Compose, a new name in place of another name means a new volume. */
static bool has_path(const struct search *s, const struct planned_volume *v)
{
	return !(s->mount->kind == MOUNT_NAMED && has_name_in_file(v)) && was_mounted_there(s, v);
}

/* A renamed service has no earlier mounts, and an undeleted volume has no source. */
static bool has_name_of_path(const struct search *s, const struct planned_volume *v)
{
	if (is_called(v, s->shared_unnamed))
		return true;
	if (!is_called(v, s->mount->name) && !is_called(v, s->unnamed))
		return false;
	PLAN_EACH (other, s->plan, mounts)
		if (other->service == s->mount->service && other->volume != NULL &&
		    other->volume->set == v->set)
			return true;
	return is_own(s, v) ||
	       strcmp(v->set->name,
		      volume_plan_name(s->plan, SHARED_PREFIX,
				       value_str(s->mount->service->member, "service"))) == 0;
}

typedef bool evidence_f(const struct search *s, const struct planned_volume *v);

/* Two sets of a project can have a volume of one name. One that is still claimed is then the current one. */
static void match(struct volume_plan *plan, const struct search *s, struct planned_mount *m,
		  evidence_f *evidence)
{
	struct planned_volume *found = NULL;

	PLAN_EACH (v, plan, volumes)
		if (!v->is_taken && (found == NULL || found->set->is_kept) && evidence(s, v))
			found = v;
	if (found != NULL)
		volume_plan_give(plan, m, found);
}

static void note_replaced(const struct search *s)
{
	PLAN_EACH (v, s->plan, volumes)
		if (was_mounted_there(s, v))
			project_note(s->plan->project, s->mount->place,
				     "%s gets a new, empty volume; the volume %s keeps the data",
				     s->mount->target, v->source != NULL ? v->source : v->name);
}

void volume_plan_match(struct volume_plan *plan)
{
	static evidence_f *const strongest_first[] = { has_source, has_own_name, has_name, has_path,
						       has_name_of_path };
	struct search *all = pk_arena_alloc(&plan->arena, (plan->mounts_count + 1) * sizeof(*all));

	read_cluster(plan);
	PLAN_EACH (m, plan, mounts)
		all[m - plan->mounts] = (struct search){
			plan, m, volume_plan_shared_name(plan, m),
			volume_plan_name(plan, UNNAMED_PREFIX, m->target), shared_unnamed(plan, m)
		};
	for (size_t k = 0; k < PK_COUNT(strongest_first); k++)
		PLAN_EACH (m, plan, mounts)
			if (m->volume == NULL)
				match(plan, &all[m - plan->mounts], m, strongest_first[k]);
	PLAN_EACH (m, plan, mounts)
		if (m->volume == NULL)
			note_replaced(&all[m - plan->mounts]);
}
