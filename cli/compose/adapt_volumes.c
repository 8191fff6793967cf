/* Gathers the mounts for volume_plan.h, and refuses a release that would leave data behind. */
#include "base/mem.h"
#include "cli/compose/service.h"
#include "cli/compose/volume_plan.h"

bool adapt_has_volumes(const json_t *app)
{
	DOC_EACH (volume, value_at(app, "container.volumes"))
		if (value_at(volume.at, "persistent") != NULL)
			return true;
	return false;
}

/* ---- unnamed volumes ---- */

/* Adds the clean form of PATH or PATH:OPTIONS to the set. */
static void add_path(json_t *set, const char *text)
{
	pk_text_auto_t *path = pk_strndup(text, strcspn(text, ":")),
		       *clean = project_path("/", path);

	value_set_add(set, clean);
}

/* Returns the owned set of the image's volumes and the `wanted` paths, without those that are `covered` or are files of
 * the definition. */
static json_t *uncovered_paths(const struct adapted_service *s, const json_t *definition,
			       json_t *wanted, json_t *covered)
{
	json_t *paths = json_object();

	DOC_EACH (each, value_at(s->image, "volumes"))
		add_path(paths, json_is_string(each.at) ? json_string_value(each.at) : "/");
	json_object_update(paths, wanted);
	add_path(covered, "/");
	DOC_EACH (file, value_at(definition, "files"))
		add_path(covered, value_str(file.at, "path"));
	DOC_KEYS (covered, path)
		json_object_del(paths, path);
	return paths;
}

static bool keeps_unnamed(const struct adapted_service *s)
{
	return !s->is_job && !json_is_false(value_at(s->keys, "x-paddock.keep_unnamed_volumes"));
}

/* Returns the owned set of the paths at which Docker would make a volume without a name. */
static json_t *unnamed_paths(const struct adapted_service *s)
{
	json_auto_t *paths = json_object(), *covered = json_object();

	DOC_EACH (mount, value_at(s->keys, "volumes")) {
		bool lacks_name = *value_str(mount.at, "source") == '\0' &&
				  !value_is(mount.at, "type", "tmpfs");

		add_path(lacks_name ? paths : covered, value_str(mount.at, "target"));
	}
	DOC_EACH (each, value_at(s->keys, "tmpfs"))
		add_path(covered, json_string_value(each.at));
	return uncovered_paths(s, s->definition, paths, covered);
}

void adapt_remove_temporary(const struct adapted_service *s, const char *path)
{
	json_t *parameters = value_at(s->docker, "parameters");

	for (size_t i = json_array_size(parameters); i-- > 0;) {
		const json_t *parameter = json_array_get(parameters, i);
		pk_text_auto_t *clean = project_path("/", value_str(parameter, "value"));

		if (value_is(parameter, "key", "volume") && strcmp(clean, path) == 0)
			json_array_remove(parameters, i);
	}
}

/* A release records what it has learned of its images. */
static bool was_inspected(const struct adapted_service *s)
{
	const char *image = value_str(s->earlier, "container.docker.image");

	DOC_MEMBERS (value_at(s->in->before, "release.images"), name, facts)
		if (strcmp(name, image) == 0 || value_is(facts, "pinned", image))
			return true;
	return false;
}

/* Returns the owned set of the paths at which the running instances have volumes that end with them. */
static json_t *temporary_paths(const struct adapted_service *s)
{
	json_auto_t *paths = json_object(), *covered = json_object();

	DOC_EACH (each, value_at(s->earlier, "container.docker.parameters")) {
		const char *value = value_str(each.at, "value"), *target = strchr(value, ':');

		if (value_is(each.at, "key", "volume"))
			add_path(target != NULL ? covered : paths,
				 target != NULL ? target + 1 : value);
		else if (value_is(each.at, "key", "tmpfs"))
			add_path(covered, value);
	}
	DOC_EACH (volume, value_at(s->earlier, "container.volumes"))
		if (value_at(volume.at, "persistent") == NULL)
			add_path(covered, value_str(volume.at, "containerPath"));
		else
			add_path(covered, value_str(volume.at, "mountPath"));
	return uncovered_paths(s, s->earlier, paths, covered);
}

static void check_temporary(const struct adapted_service *s)
{
	bool may_lose = keeps_unnamed(s) && value_int(s->earlier, "instances") > 0 &&
			!was_inspected(s) && !s->in->may_empty_unnamed;
	json_auto_t *paths = may_lose ? temporary_paths(s) : NULL;
	const char *id = value_str(s->earlier, "id");

	DOC_KEYS (paths, path)
		project_problem(s->project, keys_place(s->keys, "image"),
				"%s has its data at %s inside its container, and would start "
				"without it: save it with paddock cp %s:%s DIR, and add --upgrade",
				id, path, id, path);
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

/* Compose gives all replicas one volume. Replicas that already have one each keep them. */
static void check_sharing(const struct adapted_service *s, const struct volume_plan *plan)
{
	if (adapt_is_replicated(s->earlier) && adapt_has_volumes(s->earlier))
		return;
	PLAN_EACH (m, plan, mounts)
		if (m->service == s && m->lacks_choice && adapt_is_replicated(s->definition) &&
		    adapt_has_volumes(s->definition))
			project_problem(s->project, m->place,
					"in Compose all replicas share this volume: give it "
					"x-paddock: {shared: true}, which runs them on one "
					"machine, or {shared: false} for one volume each");
}

static void add_written(struct volume_plan *plan, const struct adapted_service *s)
{
	DOC_EACH (each, value_at(s->member, "mounts")) {
		const json_t *mount = value_at(each.at, "mount");
		const char *subpath = value_str(mount, "volume.subpath");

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
				  .is_shared = value_flag(each.at, "shared"),
				  .lacks_choice = value_at(each.at, "shared") == NULL,
				  .local_files = value_flag(each.at, "has_files")
							 ? value_str(mount, "source")
							 : NULL });
	}
}

static void add_unnamed(struct volume_plan *plan, const struct adapted_service *s)
{
	json_auto_t *paths = keeps_unnamed(s) ? unnamed_paths(s) : NULL;

	DOC_KEYS (paths, path) {
		if (value_flag(s->definition, "everyMachine"))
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

static void add_import(const struct volume_plan *plan, const struct planned_mount *m)
{
	const json_t *holder = m->volume->set->holder;
	json_int_t instances = value_int(holder, "instances");
	json_t *import = value_ensure(
		plan->release->imports, value_str(holder, "id"),
		json_pack("{sI s{}}", "slots", instances > 1 ? instances : 1, "directories"));

	json_object_set_new(value_at(import, "directories"), m->volume->name,
			    value_string(m->local_files));
}

/* The scheduler fills only a new set, because the disks of a volume are made together. */
static void settle_local_files(const struct volume_plan *plan, const struct planned_mount *m)
{
	/* Without a cluster, nothing tells whether the volume exists. */
	if (plan->in->volumes == NULL || (m->volume->is_new && plan->in->may_omit_files))
		return;
	if (!m->volume->is_new)
		project_note(
			plan->project, m->place,
			"%s is a volume on the cluster, so the files that it has here are not used",
			m->source);
	else if (m->volume->set->owner != NULL)
		project_problem(plan->project, m->place,
				"%s becomes a further volume of %s, which would lack the files "
				"that it has here: add --empty-volumes, "
				"and then bring them with paddock volume import --replace, or "
				"mount it with :ro if the service only reads them",
				m->source, m->volume->set->owner);
	else if (!plan->in->imports_files)
		project_problem(
			plan->project, m->place,
			"%s becomes a volume, and has files here: add --import-files to start with "
			"them, or --empty-volumes to "
			"start without them, or mount it with :ro if the service only reads them",
			m->source);
	else
		add_import(plan, m);
}

void adapt_add_volumes(const struct adapted_service *all, size_t count)
{
	if (count == 0)
		return;
	struct volume_plan plan = { .project = all->project,
				    .release = all->release,
				    .in = all->in,
				    .services = all,
				    .services_count = count };

	plan.mounts = pk_arena_alloc(&plan.arena, PROJECT_MOUNTS_MAX * sizeof(*plan.mounts));
	PLAN_EACH (s, &plan, services) {
		add_written(&plan, s);
		add_unnamed(&plan, s);
		check_temporary(s);
	}
	volume_plan_match(&plan);
	volume_plan_lay_out(&plan);
	PLAN_EACH (m, &plan, mounts)
		if (m->local_files != NULL)
			settle_local_files(&plan, m);
	PLAN_EACH (s, &plan, services)
		check_sharing(s, &plan);
	pk_arena_release(&plan.arena);
}
