/* Gathers the mounts for volume_plan.h, and checks the volumes of edition 1, in which each belongs to one service. */
#include "cli/compose/service.h"
#include "cli/compose/volume_plan.h"

static json_t *volumes_of(const json_t *app)
{
	return value_at(app, "container.volumes");
}

static json_t *find_persistent(const json_t *app, const char *name)
{
	json_t *volume = doc_find(volumes_of(app), "containerPath", name);

	return value_at(volume, "persistent") != NULL ? volume : NULL;
}

bool edition_has_volumes(const json_t *app)
{
	DOC_EACH (volume, volumes_of(app))
		if (value_at(volume.at, "persistent") != NULL)
			return true;
	return false;
}

/* ---- edition 1 ---- */

/* Returns the id of an app whose volume of this name the release would leave unused, or NULL. */
static const char *former_owner(const struct edition_service *s, const char *name)
{
	DOC_EACH (app, value_at(s->in->before, "members")) {
		const char *id = value_str(app.at, "id");
		const json_t *next = value_at(json_object_get(s->release->members, id),
					      "definition");

		if (value_is(app.at, "labels." RELEASE_LABEL, s->release->group) &&
		    find_persistent(app.at, name) != NULL && find_persistent(next, name) == NULL)
			return id;
	}
	return NULL;
}

static const struct planned_mount *first_shared(const struct volume_plan *plan)
{
	PLAN_EACH (m, plan, mounts)
		PLAN_EACH (other, plan, mounts)
			if (m->is_shared || m->service->is_job ||
			    (other->service < m->service && volume_plan_same_source(m, other)))
				return m;
	return NULL;
}

static void check_unshared(const struct volume_plan *plan)
{
	const struct planned_mount *shared = first_shared(plan);

	if (shared != NULL)
		project_problem(plan->project, shared->place,
				"in a project that runs as Paddock 0.2.0 made it, a volume belongs "
				"to one service, and a job has none: add --upgrade");
	PLAN_EACH (m, plan, mounts) {
		const struct edition_service *s = m->service;
		const char *owner = m->kind == MOUNT_NAMED && !edition_has_volumes(s->earlier)
					    ? former_owner(s, m->name)
					    : NULL;

		if (owner != NULL)
			project_problem(s->project, m->place,
					"%s has the data of the volume %s, so this service would "
					"start empty: add --upgrade, which takes the data over, or "
					"labels: {PADDOCK_VOLUMES_FROM: %s}",
					owner, m->name, owner);
		if (edition_is_replicated(s->definition))
			project_note(s->project, m->place,
				     "each instance gets a volume of its own, whereas in Compose "
				     "they share one");
	}
}

/* ---- unnamed volumes ---- */

/* Adds the clean form of PATH or PATH:OPTIONS to the set. */
static void add_path(json_t *set, const char *text)
{
	char *path = pk_strndup(text, strcspn(text, ":")), *clean = project_path("/", path);

	value_set_add(set, clean);
	free(path);
	free(clean);
}

/* Returns the owned set of the paths at which Docker would make a volume without a name. */
static json_t *unnamed_paths(const struct edition_service *s)
{
	json_auto_t *covered = json_pack("{sb}", "/", true);
	json_t *paths = json_object(), *ignored;
	const char *path;

	DOC_EACH (each, value_at(s->image, "volumes"))
		add_path(paths, json_is_string(each.at) ? json_string_value(each.at) : "/");
	DOC_EACH (mount, value_at(s->keys, "volumes")) {
		bool lacks_name = *value_str(mount.at, "source") == '\0' &&
				  !value_is(mount.at, "type", "tmpfs");

		add_path(lacks_name ? paths : covered, value_str(mount.at, "target"));
	}
	DOC_EACH (each, value_at(s->keys, "tmpfs"))
		add_path(covered, json_string_value(each.at));
	DOC_EACH (file, value_at(s->definition, "files"))
		add_path(covered, value_str(file.at, "path"));
	json_object_foreach (covered, path, ignored)
		json_object_del(paths, path);
	return paths;
}

void edition_remove_temporary(const struct edition_service *s, const char *path)
{
	json_t *parameters = value_at(s->docker, "parameters");

	for (size_t i = json_array_size(parameters); i-- > 0;) {
		const json_t *parameter = json_array_get(parameters, i);
		char *clean = project_path("/", value_str(parameter, "value"));

		if (value_is(parameter, "key", "volume") && strcmp(clean, path) == 0)
			json_array_remove(parameters, i);
		free(clean);
	}
}

void edition_note_temporary(const struct edition_service *s, const char *path)
{
	project_note(s->project, keys_place(s->keys, "volumes"),
		     "the volume at %s has no name, and is deleted with its instance: name it to "
		     "keep the data",
		     path);
}

/* ---- the plan ---- */

static void add_mount(struct volume_plan *plan, struct planned_mount m)
{
	if (plan->mounts_count < PROJECT_MOUNTS_MAX)
		plan->mounts[plan->mounts_count++] = m;
	else
		project_problem(plan->project, "",
				"a project may have %d mounts of volumes: divide it",
				PROJECT_MOUNTS_MAX);
}

/* Edition 1 copies an empty directory into the release, although another service writes to it. */
static void remove_copy(const struct edition_service *s, const char *target)
{
	json_t *files = value_at(s->definition, s->is_job ? "run.files" : "files");

	for (size_t i = json_array_size(files); i-- > 0;) {
		const char *path = value_str(json_array_get(files, i), "path");

		if (strstr(path, target) == path &&
		    (path[strlen(target)] == '\0' ||
		     strstr(path + strlen(target), "/.") == path + strlen(target)))
			json_array_remove(files, i);
	}
}

static void add_written(struct volume_plan *plan, const struct edition_service *s)
{
	DOC_EACH (each, value_at(s->member, "mounts")) {
		const json_t *mount = value_at(each.at, "mount");
		const char *subpath = value_str(mount, "volume.subpath");

		if (value_flag(each.at, "copied") && s->in->edition < EDITION_2)
			continue;
		if (value_flag(each.at, "copied"))
			remove_copy(s, value_str(mount, "target"));

		add_mount(plan,
			  (struct planned_mount){
				  .service = s,
				  .kind = value_is(mount, "type", "bind") ? MOUNT_DIRECTORY
									  : MOUNT_NAMED,
				  .source = value_str(each.at, "source"),
				  .name = value_str(each.at, "name"),
				  .target = value_str(mount, "target"),
				  .subpath = subpath,
				  .place = keys_place(mount, "source"),
				  .size_mib = value_int(each.at, "size"),
				  .is_read_only = value_flag(mount, "read_only"),
				  .copies = !value_flag(mount, "volume.nocopy") && *subpath == '\0',
				  .is_shared = value_flag(each.at, "shared") });
	}
}

static void add_unnamed(struct volume_plan *plan, const struct edition_service *s)
{
	bool is_wanted = !s->is_job &&
			 !json_is_false(value_at(s->keys, "x-paddock.keep_unnamed_volumes"));
	json_auto_t *paths = is_wanted ? unnamed_paths(s) : NULL;
	const char *path;
	json_t *ignored;

	json_object_foreach (paths, path, ignored) {
		if (s->in->edition < EDITION_2)
			edition_note_temporary(s, path);
		else if (value_flag(s->definition, "everyMachine"))
			project_problem(
				s->project, keys_place(s->keys, "deploy"),
				"a global service cannot keep the data at %s: mount an absolute "
				"path there, or add x-paddock: {keep_unnamed_volumes: false}",
				path);
		else
			add_mount(plan,
				  (struct planned_mount){
					  .service = s,
					  .kind = MOUNT_UNNAMED,
					  .name = volume_plan_name(plan, UNNAMED_PREFIX, path),
					  .target = pk_arena_text(&plan->arena, pk_bytes_str(path)),
					  .subpath = "",
					  .place = keys_place(s->keys, "image"),
					  .copies = true });
	}
}

static void remove_entries(const struct edition_service *s)
{
	json_t *volumes = value_at(s->definition, s->is_job ? "run.volumes" : "container.volumes");

	for (size_t i = json_array_size(volumes); i-- > 0;) {
		const json_t *volume = json_array_get(volumes, i);

		if (value_at(volume, "persistent") != NULL ||
		    *value_text_or(volume, "hostPath", "/") != '/')
			json_array_remove(volumes, i);
	}
}

json_t *edition_add_volumes(const struct edition_service *all, size_t count)
{
	if (count == 0)
		return json_object();
	struct volume_plan plan = { .project = all->project,
				    .release = all->release,
				    .in = all->in,
				    .services = all,
				    .services_count = count };
	struct release providers = { .group = all->release->group, .members = json_object() };

	plan.mounts = pk_arena_alloc(&plan.arena, PROJECT_MOUNTS_MAX * sizeof(*plan.mounts));
	PLAN_EACH (s, &plan, services) {
		add_written(&plan, s);
		add_unnamed(&plan, s);
	}
	if (plan.in->edition >= EDITION_2 ||
	    (plan.in->volumes == NULL && first_shared(&plan) != NULL)) {
		PLAN_EACH (s, &plan, services)
			remove_entries(s);
		volume_plan_match(&plan);
		volume_plan_lay_out(&plan, &providers);
	} else {
		check_unshared(&plan);
	}
	pk_arena_release(&plan.arena);
	return providers.members;
}
