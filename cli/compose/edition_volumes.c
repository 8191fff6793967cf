/* The volumes that a Compose file does not name, and those that the cluster has from earlier releases. */
#include "cli/compose/edition.h"

#include "cli/compose/service.h"

#define UNNAMED_PREFIX "unnamed-"
#define NAME_BYTES_MAX 50 /* of the part that comes from the path */
#define KEEPS          "keep_unnamed_volumes"

static json_t *volumes_of(const json_t *app)
{
	return value_at(app, "container.volumes");
}

static json_t *find_persistent(const json_t *app, const char *name)
{
	json_t *volume = doc_find(volumes_of(app), "containerPath", name);

	return value_at(volume, "persistent") != NULL ? volume : NULL;
}

static bool is_unnamed(const json_t *volume)
{
	return strncmp(value_str(volume, "containerPath"), UNNAMED_PREFIX,
		       strlen(UNNAMED_PREFIX)) == 0;
}

bool edition_has_volumes(const json_t *app)
{
	DOC_EACH (volume, volumes_of(app))
		if (value_at(volume.at, "persistent") != NULL)
			return true;
	return false;
}

/* Returns the id of an app whose volume the release would leave unused, although `volume` stands for it; or NULL. */
static const char *former_owner(const struct edition_service *s, const json_t *volume)
{
	const char *name = value_str(volume, "containerPath"),
		   *path = value_text(volume, "mountPath");

	DOC_EACH (app, value_at(s->in->before, "members")) {
		const char *id = value_str(app.at, "id");
		const json_t *next = value_at(json_object_get(s->release->members, id),
					      "definition");
		bool is_removed = next == NULL &&
				  value_at(app.at, "labels.PADDOCK_VOLUMES_KEPT") == NULL;

		if (!value_is(app.at, "labels." RELEASE_LABEL, s->release->group))
			continue;
		if (find_persistent(app.at, name) != NULL && find_persistent(next, name) == NULL)
			return id;
		if (is_removed && path != NULL &&
		    is_unnamed(doc_find(volumes_of(app.at), "mountPath", path)))
			return id;
	}
	return NULL;
}

void edition_check_volume_owners(const struct edition_service *s)
{
	DOC_EACH (mount, edition_has_volumes(s->earlier) ? NULL : value_at(s->keys, "volumes")) {
		const char *name = value_str(mount.at, "source");
		const json_t *volume = find_persistent(s->definition, name);
		const char *owner = volume != NULL ? former_owner(s, volume) : NULL;

		if (owner != NULL)
			project_problem(
				s->project, keys_place(mount.at, "source"),
				"%s has the data of the volume %s, so this service would start "
				"empty. "
				"Keep the service's old name, or take the data over with labels: "
				"{PADDOCK_VOLUMES_FROM: %s}. To start empty, remove that service "
				"first, and rename the volume",
				owner, name, owner);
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

/* Removes the parameter that would make a temporary volume at the path. */
static void remove_temporary(const struct edition_service *s, const char *path)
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

/* Returns owned. A path keeps the volume that it had, also if that one was named. */
static char *name_for(const struct edition_service *s, const char *path)
{
	const char *held = value_text(doc_find(volumes_of(s->earlier), "mountPath", path),
				      "containerPath");

	if (held != NULL && find_persistent(s->definition, held) == NULL)
		return pk_strdup(held);
	char *id = release_id_of(path),
	     *name = pk_asprintf(UNNAMED_PREFIX "%.*s", NAME_BYTES_MAX, id);

	for (int twin = 2; find_persistent(s->definition, name) != NULL; twin++) {
		free(name);
		name = pk_asprintf(UNNAMED_PREFIX "%.*s-%d", NAME_BYTES_MAX, id, twin);
	}
	free(id);
	return name;
}

static void add_unnamed(const struct edition_service *s, const char *path)
{
	char *name = name_for(s, path);
	const json_t *held = find_persistent(s->earlier, name);
	json_int_t size = held != NULL ? value_int(held, "persistent.size") : SERVICE_VOLUME_MIB;
	const char *place = keys_place(s->keys, "image");

	if (held == NULL && edition_has_volumes(s->earlier))
		project_problem(
			s->project, place,
			"%s needs a new volume, and a service that has volumes cannot get "
			"another. If its data need not last, add tmpfs: [%s]. Otherwise copy "
			"the data to a new service with paddock volume export and import",
			path, path);
	else if (held == NULL)
		project_note(
			s->project, place,
			"%s keeps its data in the volume %s, so an update stops the old instance "
			"first; x-paddock: {" KEEPS ": false} turns that off",
			path, name);
	remove_temporary(s, path);
	json_array_append_new(volumes_of(s->definition),
			      json_pack("{ss ss s{sI}}", "containerPath", name, "mountPath", path,
					"persistent", "size", size));
	free(name);
}

/* A service cannot lose a volume. A named one at the path of an unnamed one goes on with its data. */
static void keep_held(const struct edition_service *s, const json_t *held)
{
	const char *name = value_str(held, "containerPath"), *path = value_text(held, "mountPath");
	json_t *next = path != NULL ? doc_find(volumes_of(s->definition), "mountPath", path) : NULL;
	const char *next_name = value_str(next, "containerPath");

	if (next != NULL && is_unnamed(held) && find_persistent(s->earlier, next_name) == NULL) {
		size_t len = strlen(next_name);

		DOC_EACH (other, volumes_of(s->definition)) {
			const char *source = value_str(other.at, "hostPath");

			if (strcspn(source, "/") == len && strncmp(source, next_name, len) == 0)
				json_object_set_new(other.at, "hostPath",
						    json_sprintf("%s%s", name, source + len));
		}
		json_object_set_new(next, "containerPath", json_string(name));
		return;
	}
	project_note(s->project, keys_place(s->keys, "volumes"),
		     "the volume %s is no longer mounted, and keeps its data", name);
	json_array_append_new(volumes_of(s->definition),
			      json_pack("{ss sO}", "containerPath", name, "persistent",
					value_at(held, "persistent")));
}

void edition_add_unnamed_volumes(const struct edition_service *s)
{
	bool is_wanted = !json_is_false(value_at(s->keys, "x-paddock." KEEPS));
	bool can_keep = s->in->edition >= EDITION_2 && !s->is_job &&
			!value_flag(s->definition, "everyMachine");
	json_auto_t *paths = is_wanted ? unnamed_paths(s) : NULL;
	const char *path;
	json_t *ignored;

	json_object_foreach (paths, path, ignored) {
		if (can_keep)
			add_unnamed(s, path);
		else if (!s->is_job)
			project_note(
				s->project, keys_place(s->keys, "volumes"),
				"the volume at %s has no name, and is deleted with its instance: "
				"name it to keep the data",
				path);
	}
	DOC_EACH (held, can_keep ? volumes_of(s->earlier) : NULL)
		if (value_at(held.at, "persistent") != NULL &&
		    find_persistent(s->definition, value_str(held.at, "containerPath")) == NULL)
			keep_held(s, held.at);
}
