/* A Compose service's volumes, secrets and configs. */
#include "api/secret_name.h"
#include "base/base64.h"
#include "base/encode.h"
#include "base/mem.h"
#include "cli/compose/bundle.h"
#include "cli/compose/service.h"
#include "net/crypto/crypto.h"

#define KEY_NAME_BYTES 8 /* of a private key's digest */
#define FILE_ENDINGS                                                                               \
	"cfg cnf conf config crt csv db env hcl htm html ini jar js json key log lua pem php "     \
	"properties py rb sh sock "                                                                \
	"sql sqlite sqlite3 template toml ts txt xml yaml yml"

static void add_volume(struct compose_service *s, json_t *volume)
{
	json_array_append_new(value_at(s->app, "container.volumes"), volume);
}

static json_t *files_of(struct compose_service *s)
{
	return value_ensure(s->app, "files", json_array());
}

static const char *mode_of(const json_t *mount)
{
	return value_flag(mount, "read_only") ? "RO" : "RW";
}

/* ---- volumes ---- */

/* Returns owned. A directory has a slash, which a volume's name cannot have. */
static json_t *source_of(const struct translation *t, const json_t *mount)
{
	const char *source = value_str(mount, "source");

	return value_is(mount, "type", "bind")
		       ? json_sprintf("./%s", project_relative(t->project, source))
		       : json_string(source);
}

/* Leaves the definition to volume_plan.h. `volume` is the declaration, or NULL. */
static void add_persistent(struct compose_service *s, const json_t *mount, const char *name,
			   const json_t *volume, bool has_files)
{
	const json_t *size = value_at(volume, "x-paddock.size");
	json_t *shared = value_at(volume, "x-paddock.shared");

	if (value_at(mount, "x-paddock.size") != NULL)
		size = value_at(mount, "x-paddock.size");
	if (value_at(mount, "x-paddock.shared") != NULL && !json_is_true(shared))
		shared = value_at(mount, "x-paddock.shared");
	json_array_append_new(s->mounts,
			      json_pack("{sO so ss sI sO* sb}", "mount", mount, "source",
					source_of(s->all, mount), "name", name, "size",
					size != NULL ? service_mebibytes(size) : SERVICE_VOLUME_MIB,
					"shared", shared, "has_files", has_files));
}

static void add_plugin_volume(struct compose_service *s, const json_t *mount, const json_t *volume)
{
	json_t *options = json_pack("{ss}", "dvdi/driver", value_str(volume, "driver"));
	pk_text_auto_t *project = release_id_of(s->all->release->group),
		       *usual = pk_asprintf("%s-%s", project, value_str(mount, "source"));

	DOC_MEMBERS (value_at(volume, "driver_opts"), name, value) {
		pk_text_auto_t *key = pk_asprintf("dvdi/%s", name);

		json_object_set(options, key, value);
	}
	add_volume(s, json_pack("{ss ss s{ss so}}", "containerPath", value_str(mount, "target"),
				"mode", mode_of(mount), "external", "name",
				value_text_or(volume, "name", usual), "options", options));
	if (value_at(volume, "x-paddock") != NULL)
		SERVICE_PROBLEM(s, volume, "x-paddock",
				"the driver decides this volume's size: use its driver_opts");
	s->stops_first = true;
}

static void add_named(struct compose_service *s, const json_t *mount)
{
	const char *name = value_str(mount, "source");
	const json_t *volume = json_object_get(value_at(s->all->model, "volumes"), name);

	if (strcmp(value_text_or(volume, "driver", "local"), "local") != 0) {
		add_plugin_volume(s, mount, volume);
		return;
	}
	if (value_count(volume, "driver_opts") > 0)
		SERVICE_PROBLEM(
			s, volume, "driver_opts",
			"the local driver has only tmpfs and bind here: mount an absolute path, or "
			"name a volume plugin as the driver");
	if (value_at(volume, "name") != NULL)
		SERVICE_NOTE(
			s, volume, "name",
			"this key has no effect: a volume is known by its key, within its project");
	add_persistent(s, mount, name, volume, false);
}

static void add_tmpfs(struct compose_service *s, const json_t *mount)
{
	pk_buf_auto_t text = PK_BUF_INIT;

	pk_buf_printf(&text, "%s:%s", value_str(mount, "target"),
		      value_flag(mount, "read_only") ? "ro" : "rw");
	if (value_at(mount, "tmpfs.size") != NULL)
		pk_buf_printf(&text, ",size=%lld", (long long)value_int(mount, "tmpfs.size"));
	if (value_at(mount, "tmpfs.mode") != NULL)
		pk_buf_printf(&text, ",mode=%o", (unsigned)value_int(mount, "tmpfs.mode"));
	service_add_parameter(s, "tmpfs", json_string(pk_buf_str(&text)));
}

/* ---- bind mounts ---- */

static void add_host_path(struct compose_service *s, const json_t *mount)
{
	const char *path = value_str(mount, "source"),
		   *propagation = value_text(mount, "bind.propagation");

	if (strstr(path, "/docker.sock") != NULL)
		SERVICE_PROBLEM(s, mount, "source",
				"the cluster's containers have no Docker Engine behind this "
				"socket: remove the mount, or run this program with Docker");
	if (value_at(mount, "x-paddock") != NULL)
		SERVICE_PROBLEM(s, mount, "x-paddock",
				"a path of the machine has no size: use a named volume");
	if (json_is_false(value_at(mount, "bind.create_host_path")))
		SERVICE_NOTE(s, mount, "bind",
			     "create_host_path has no effect on a path of the machine");
	if (propagation != NULL)
		service_add_parameter(s, "volume",
				      json_sprintf("%s:%s:%s,%s", path, value_str(mount, "target"),
						   value_flag(mount, "read_only") ? "ro" : "rw",
						   propagation));
	else
		add_volume(s, json_pack("{ss ss ss}", "containerPath", value_str(mount, "target"),
					"hostPath", path, "mode", mode_of(mount)));
	if (strcmp(path, "/etc/localtime") == 0 || strcmp(path, "/etc/timezone") == 0)
		return;
	s->is_pinned = true;
	s->host_uses++;
	s->stops_first |= !value_flag(mount, "read_only");
}

/* Files such as .gitkeep do not count. A directory that cannot be read was written by a container. */
static bool has_visible_files(const struct project *p, const char *path)
{
	pk_strs_auto_t names = PK_STRS_INIT;
	bool has = false;

	pk_ignore(p->options->disk->list(path, &names, NULL),
		  "it then counts as a directory for data");
	for (size_t i = 0; i < names.count; i++)
		has |= *names.items[i] != '.';
	return has;
}

/* Only the files that keep a directory in git do not count. One that cannot be read was filled by a container. */
static bool has_data_files(const struct project *p, const char *path)
{
	pk_strs_auto_t names = PK_STRS_INIT;
	bool has = p->options->disk->kind(path) != PATH_MISSING &&
		   p->options->disk->list(path, &names, NULL) != 0;

	for (size_t i = 0; i < names.count; i++)
		has |= strcmp(names.items[i], ".gitkeep") != 0 &&
		       strcmp(names.items[i], ".gitignore") != 0 &&
		       strcmp(names.items[i], ".keep") != 0;
	return has;
}

/* Compose makes a directory for a missing path, but "app.conf" is a file that was forgotten. */
static bool names_file(const char *path)
{
	const char *dot = strrchr(strrchr(path, '/'), '.');
	pk_strs_auto_t endings = pk_strs_split(FILE_ENDINGS, " ");

	return dot != NULL && pk_strs_has(&endings, dot + 1);
}

/* Returns what the cluster has, as project_options.recall does; or NULL. */
static const json_t *recall(const struct translation *t)
{
	const struct project_options *o = t->project->options;

	return o->recall != NULL ? o->recall(o->owner, t->release->group) : NULL;
}

/* Returns the service's app in the cluster, or the member `run` of its job; or NULL. */
static const json_t *running_version(const struct translation *t, const char *service)
{
	const char *path = json_string_value(json_object_get(t->paths, service));
	json_auto_t *job = release_job_id(path);
	const json_t *app = doc_find(value_at(recall(t), "before.members"), "id", path);

	return app != NULL ? app
			   : value_at(doc_find(value_at(recall(t), "before.release.jobs"), "id",
					       json_string_value(job)),
				      "run");
}

/* Returns whether the running version of the service has a copy of a directory at the target. */
static bool was_copied(const struct translation *t, const char *service, const char *target)
{
	return value_flag(doc_find(value_at(running_version(t, service), "files"), "path", target),
			  "directory");
}

static bool was_read_from_volume(const struct translation *t, const char *service,
				 const char *target)
{
	const json_t *version = running_version(t, service);
	const json_t *volumes = value_at(
		version, value_at(version, "container") != NULL ? "container.volumes" : "volumes");

	return value_is(doc_find(volumes, "containerPath", target), "mode", "RO");
}

static bool has_volume(const struct translation *t, const json_t *mount)
{
	json_auto_t *source = source_of(t, mount);
	size_t len = strlen(t->release->group);

	DOC_EACH (each, value_at(recall(t), "volumes")) {
		const char *set = value_str(each.at, "set");

		if (json_equal(value_at(each.at, "source"), source) &&
		    strncmp(set, t->release->group, len) == 0 && strrchr(set, '/') == set + len)
			return true;
	}
	return false;
}

/* The Compose file decides first, and then the cluster's volumes. The local files decide only for a new mount. */
static bool holds_data(const struct translation *t, const char *service, const json_t *mount)
{
	const struct project *p = t->project;
	const char *path = value_str(mount, "source"), *target = value_str(mount, "target");
	bool is_missing = p->options->disk->kind(path) == PATH_MISSING;

	if (value_at(mount, "x-paddock.size") != NULL)
		return true;
	if (value_flag(mount, "read_only"))
		return has_volume(t, mount) && was_read_from_volume(t, service, target);
	if (project_has_file(p, path) || json_is_false(value_at(mount, "bind.create_host_path")) ||
	    was_copied(t, service, target))
		return false;
	if (has_volume(t, mount))
		return true;
	if (is_missing)
		return !names_file(path) && !names_file(target);
	return !has_visible_files(p, path) || strstr(target, "/var/lib/") == target ||
	       strstr(target, "/var/log") == target || strstr(target, "/data/") == target ||
	       strcmp(strrchr(target, '/'), "/data") == 0;
}

static bool is_of_project(const struct project *p, const json_t *mount)
{
	const char *source = value_str(mount, "source");

	return value_is(mount, "type", "bind") &&
	       (value_flag(mount, "@relative") || project_relative(p, source) != source);
}

void service_index_mounts(struct translation *t)
{
	DOC_MEMBERS (value_at(t->model, "services"), name, service)
		DOC_EACH (mount, value_at(service, "volumes"))
			if (is_of_project(t->project, mount.at) &&
			    *value_str(mount.at, "target") == '/')
				json_array_append_new(
					value_ensure(t->mounts, value_str(mount.at, "source"),
						     json_array()),
					json_pack("{so sO}", "service", value_string(name), "mount",
						  mount.at));
}

/* Returns the mount, of any service, whose directory of data is the path or the nearest one above it; or NULL. */
static const json_t *data_mount_of(const struct translation *t, const char *path)
{
	for (size_t len = strlen(path); len > 0; len--) {
		if (path[len] != '\0' && path[len] != '/')
			continue;
		DOC_EACH (use, json_object_getn(t->mounts, path, len))
			if (holds_data(t, value_str(use.at, "service"), value_at(use.at, "mount")))
				return value_at(use.at, "mount");
	}
	return NULL;
}

/* The target names the volume, because it is the same in every copy of the project. */
static void add_data(struct compose_service *s, const json_t *mount, const char *target)
{
	const char *path = value_str(mount, "source");
	pk_text_auto_t *name = release_id_of(target);

	SERVICE_NOTE(s, mount, "source", "%s becomes a volume",
		     project_relative(s->all->project, path));
	add_persistent(s, mount, name, NULL, has_data_files(s->all->project, path));
}

static void add_part_of_data(struct compose_service *s, const json_t *mount, const json_t *data)
{
	json_auto_t *part = json_copy((json_t *)mount);

	json_object_update_new(
		part,
		json_pack("{sO sO* s{ss}}", "source", value_at(data, "source"), "x-paddock",
			  value_at(data, "x-paddock"), "volume", "subpath",
			  value_str(mount, "source") + strlen(value_str(data, "source")) + 1));
	add_data(s, part, value_str(data, "target"));
}

/* Docker makes a missing directory. A name such as "app.conf" is rather a file that was forgotten. */
static bool is_made_empty(const json_t *mount)
{
	return value_flag(mount, "read_only") && value_flag(mount, "@relative") &&
	       strchr(strrchr(value_str(mount, "source"), '/'), '.') == NULL &&
	       value_at(mount, "x-paddock") == NULL &&
	       !json_is_false(value_at(mount, "bind.create_host_path"));
}

/* A directory that one service fills with data is the same volume for the services that read it, or a directory in it. */
static void add_project_path(struct compose_service *s, const json_t *mount)
{
	struct project *p = s->all->project;
	const char *path = value_str(mount, "source"), *target = value_str(mount, "target"),
		   *shown = project_relative(p, path);
	const json_t *data = data_mount_of(s->all, path);
	enum path_kind kind = p->options->disk->kind(path);

	if (value_is(data, "source", path)) {
		add_data(s, mount, target);
		return;
	}
	if (data != NULL && value_flag(mount, "read_only") &&
	    !was_copied(s->all, s->name, target) &&
	    (kind == PATH_MISSING ? !names_file(path) : kind == PATH_DIRECTORY)) {
		add_part_of_data(s, mount, data);
		return;
	}
	if (data == NULL && kind == PATH_MISSING && is_made_empty(mount)) {
		SERVICE_NOTE(
			s, mount, "source",
			"%s does not exist, so the service sees an empty directory, as in Compose",
			shown);
		add_tmpfs(s, mount);
		return;
	}
	if (data != NULL)
		SERVICE_NOTE(s, mount, "source",
			     "%s is copied from here, and does not follow the volume %s: mount "
			     "that directory to read what is written there",
			     shown, project_relative(p, value_str(data, "source")));
	bundle_add(p, keys_place(mount, "source"), path, value_str(mount, "target"), files_of(s));
	if (!value_flag(mount, "read_only") && !value_flag(s->keys, "x-paddock.writable_copies"))
		SERVICE_NOTE(s, mount, "source",
			     "%s is copied into the release, and is read-only there; use a named "
			     "volume if the service writes to it, or x-paddock: {writable_copies: "
			     "true} for a chown or changes that need not last",
			     shown);
}

static void add_mount(struct compose_service *s, const json_t *mount)
{
	if (*value_str(mount, "target") != '/')
		SERVICE_PROBLEM(s, mount, "target",
				"write the path in the container with a slash at its start");
	else if (value_is(mount, "type", "tmpfs"))
		add_tmpfs(s, mount);
	else if (is_of_project(s->all->project, mount))
		add_project_path(s, mount);
	else if (value_is(mount, "type", "bind"))
		add_host_path(s, mount);
	else if (*value_str(mount, "source") != '\0')
		add_named(s, mount);
	else
		service_add_parameter(s, "volume", json_string(value_str(mount, "target")));
}

/* ---- secrets and configs ---- */

static void load_content(struct compose_service *s, const json_t *declared, struct pk_buf *out)
{
	const char *variable = value_text(declared, "environment");
	const char *text = variable != NULL ? json_string_value(json_object_get(
						      s->all->project->variables, variable))
					    : value_text(declared, "content");

	if (value_at(declared, "file") != NULL)
		project_load(s->all->project, keys_place(declared, "file"),
			     value_str(declared, "file"), out);
	else if (text != NULL)
		pk_buf_add_str(out, project_count(s->all->project, strlen(text)) ? text : "");
	else if (variable != NULL)
		SERVICE_PROBLEM(s, declared, "environment",
				"set the variable %s in the environment or in .env", variable);
	else if (declared != NULL)
		SERVICE_PROBLEM(s, declared, KEYS_PLACES,
				"give file, environment or external: true");
}

/* Adds the secret to the release, and mounts it at `target`. Without `declared`, it must be in the cluster already. */
static void use_secret(struct compose_service *s, const char *key, const char *name,
		       const json_t *declared, const char *target)
{
	pk_text_auto_t *stored = declared == NULL && strchr(name, '/') != NULL
					 ? pk_strdup(name)
					 : pk_asprintf("%s/%s", s->all->release->group, name);
	const char *source = secret_source_name(stored);
	pk_buf_auto_t value = PK_BUF_INIT, encoded = PK_BUF_INIT;
	struct pk_err err = PK_ERR_INIT;

	load_content(s, declared, &value);
	if (declared != NULL && secret_name_check(source, &err) != 0)
		SERVICE_PROBLEM(s, declared, "name", "%s", err.text);
	if (value.len > SECRET_VALUE_BYTES_MAX)
		SERVICE_PROBLEM(s, declared, "file",
				"a secret may have %u KiB: put larger data into a volume",
				SECRET_VALUE_BYTES_MAX >> 10);
	pk_base64_encode(pk_buf_bytes(&value), &encoded);
	json_object_set_new(s->all->release->secrets, source,
			    declared != NULL ? json_string(pk_buf_str(&encoded)) : json_null());
	json_object_set_new(value_ensure(s->app, "secrets", json_object()), key,
			    json_pack("{ss}", "source", source));
	add_volume(s,
		   json_pack("{ss ss ss}", "containerPath", target, "secret", key, "mode", "RO"));
}

static void add_grant(struct compose_service *s, const json_t *grant, bool is_secret)
{
	const char *name = value_str(grant, "source");
	const json_t *declared = json_object_get(
		value_at(s->all->model, is_secret ? "secrets" : "configs"), name);
	pk_text_auto_t *target = project_path(is_secret ? "/run/secrets" : "/",
					      value_str(grant, "target"));
	pk_buf_auto_t content = PK_BUF_INIT;

	if (is_secret || value_flag(declared, "external")) {
		use_secret(s, name, value_text_or(declared, "name", name),
			   value_flag(declared, "external") ? NULL : declared, target);
	} else if (value_at(declared, "file") != NULL) {
		bundle_add(s->all->project, keys_place(declared, "file"),
			   value_str(declared, "file"), target, files_of(s));
	} else {
		load_content(s, declared, &content);
		json_array_append_new(files_of(s), json_pack("{ss ss}", "path", target, "content",
							     pk_buf_str(&content)));
	}
}

/* A new key gets a new name, so that it restarts the service, and a rollback finds the earlier one. */
static void add_as_secret(struct compose_service *s, const json_t *file)
{
	uint8_t sum[NET_DIGEST_BYTES_MAX];
	char hex[2 * KEY_NAME_BYTES + 1];
	json_auto_t *declared = json_pack("{sO}", "content", value_at(file, "content"));
	int len = net_digest("sha256", pk_bytes_str(value_str(file, "content")), sum, NULL);

	PK_ASSERT(len >= KEY_NAME_BYTES);
	pk_text_auto_t *name = pk_asprintf("key-%s",
					   pk_hex_text(pk_bytes(sum, KEY_NAME_BYTES), hex));

	use_secret(s, name, name, declared, value_str(file, "path"));
	SERVICE_NOTE(s, s->keys, "volumes", "%s holds a private key, so it becomes the secret %s",
		     value_str(file, "path"), name);
}

/* Every viewer of the group can read a definition's files. */
static void hide_private_keys(struct compose_service *s)
{
	json_t *files = value_at(s->app, "files");

	for (size_t i = json_array_size(files); i-- > 0;) {
		const json_t *file = json_array_get(files, i);

		if (!bundle_holds_key(file))
			continue;
		if (doc_find(value_at(s->app, "container.volumes"), "containerPath",
			     value_str(file, "path")) == NULL)
			add_as_secret(s, file);
		json_array_remove(files, i);
	}
}

void service_add_mounts(struct compose_service *s)
{
	DOC_EACH (mount, value_at(s->keys, "volumes"))
		add_mount(s, mount.at);
	DOC_EACH (grant, value_at(s->keys, "secrets"))
		add_grant(s, grant.at, true);
	DOC_EACH (grant, value_at(s->keys, "configs"))
		add_grant(s, grant.at, false);
	hide_private_keys(s);
}
