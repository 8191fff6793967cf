/* A Compose service's volumes, secrets and configs. */
#include "api/secret_name.h"
#include "base/base64.h"
#include "cli/compose/bundle.h"
#include "cli/compose/service.h"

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

/* Takes `path`, which is on the machine, or in the sandbox if it is relative. */
static void mount_path(struct compose_service *s, const json_t *mount, json_t *path)
{
	add_volume(s, json_pack("{ss so ss}", "containerPath", value_str(mount, "target"),
				"hostPath", path, "mode", mode_of(mount)));
}

/* ---- volumes ---- */

/* Returns owned. A directory has a slash, which a volume's name cannot have. */
static json_t *source_of(const struct compose_service *s, const json_t *mount)
{
	const char *source = value_str(mount, "source");

	return value_is(mount, "type", "bind")
		       ? json_sprintf("./%s", project_relative(s->all->project, source))
		       : json_string(source);
}

/* Edition 2 replaces these entries, as volume_plan.h says. `volume` is the declaration, or NULL. */
static void add_persistent(struct compose_service *s, const json_t *mount, const char *name,
			   const json_t *volume)
{
	const json_t *size = value_at(volume, "x-paddock.size");
	const char *subpath = value_str(mount, "volume.subpath");
	bool is_new = doc_find(value_at(s->app, "container.volumes"), "containerPath", name) ==
		      NULL;
	bool copies = is_new && !value_flag(mount, "volume.nocopy") &&
		      !value_flag(mount, "read_only") && *subpath == '\0';

	if (value_at(mount, "x-paddock.size") != NULL)
		size = value_at(mount, "x-paddock.size");
	if (is_new)
		add_volume(s,
			   json_pack("{ss ss* s{sI}}", "containerPath", name, "mountPath",
				     copies ? value_str(mount, "target") : NULL, "persistent",
				     "size",
				     size != NULL ? service_mebibytes(size) : SERVICE_VOLUME_MIB));
	if (!copies)
		mount_path(s, mount,
			   json_sprintf("%s%s%s", name, *subpath != '\0' ? "/" : "", subpath));
	json_array_append_new(s->mounts,
			      json_pack("{sO so ss sI sb}", "mount", mount, "source",
					source_of(s, mount), "name", name, "size",
					size != NULL ? service_mebibytes(size) : SERVICE_VOLUME_MIB,
					"shared",
					value_flag(volume, "x-paddock.shared") ||
						value_flag(mount, "x-paddock.shared")));
}

static void add_plugin_volume(struct compose_service *s, const json_t *mount, const json_t *volume)
{
	json_t *options = json_pack("{ss}", "dvdi/driver", value_str(volume, "driver")), *value;
	char *project = release_id_of(s->all->release->group),
	     *usual = pk_asprintf("%s-%s", project, value_str(mount, "source"));
	const char *name;

	json_object_foreach (value_at(volume, "driver_opts"), name, value) {
		char *key = pk_asprintf("dvdi/%s", name);

		json_object_set(options, key, value);
		free(key);
	}
	add_volume(s, json_pack("{ss ss s{ss so}}", "containerPath", value_str(mount, "target"),
				"mode", mode_of(mount), "external", "name",
				value_text_or(volume, "name", usual), "options", options));
	if (value_at(volume, "x-paddock") != NULL)
		SERVICE_PROBLEM(s, volume, "x-paddock",
				"the driver decides this volume's size: use its driver_opts");
	s->stops_first = true;
	free(project);
	free(usual);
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
	add_persistent(s, mount, name, volume);
}

static void add_tmpfs(struct compose_service *s, const json_t *mount)
{
	struct pk_buf text = PK_BUF_INIT;

	pk_buf_printf(&text, "%s:%s", value_str(mount, "target"),
		      value_flag(mount, "read_only") ? "ro" : "rw");
	if (value_at(mount, "tmpfs.size") != NULL)
		pk_buf_printf(&text, ",size=%lld", (long long)value_int(mount, "tmpfs.size"));
	if (value_at(mount, "tmpfs.mode") != NULL)
		pk_buf_printf(&text, ",mode=%o", (unsigned)value_int(mount, "tmpfs.mode"));
	service_add_parameter(s, "tmpfs", json_string(pk_buf_str(&text)));
	pk_buf_release(&text);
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
		mount_path(s, mount, json_string(path));
	if (strcmp(path, "/etc/localtime") == 0 || strcmp(path, "/etc/timezone") == 0)
		return;
	s->is_pinned = true;
	s->host_uses++;
	s->stops_first |= !value_flag(mount, "read_only");
}

/* Files such as .gitkeep do not count. A directory that cannot be read was written by a container. */
static bool has_visible_files(const struct project *p, const char *path)
{
	struct pk_strs names = PK_STRS_INIT;
	bool has = false;

	pk_ignore(p->options->disk->list(path, &names, NULL),
		  "it then counts as a directory for data");
	for (size_t i = 0; i < names.count; i++)
		has |= *names.items[i] != '.';
	pk_strs_release(&names);
	return has;
}

/* Names count as well as content, so that a run of Compose on this machine rarely changes the answer. */
static bool holds_data(const struct project *p, const json_t *mount)
{
	const char *path = value_str(mount, "source"), *target = value_str(mount, "target");
	const char *name = strrchr(path, '/') + 1;

	if (value_at(mount, "x-paddock.size") != NULL)
		return true;
	if (value_flag(mount, "read_only") || project_has_file(p, path) ||
	    json_is_false(value_at(mount, "bind.create_host_path")))
		return false;
	if (p->options->disk->kind(path) == PATH_MISSING)
		return strchr(name + (*name == '.'), '.') ==
		       NULL; /* "app.conf" is a file that was forgotten */
	return !has_visible_files(p, path) || strstr(target, "/var/lib/") == target ||
	       strstr(target, "/var/log") == target || strstr(target, "/data/") == target ||
	       strcmp(strrchr(target, '/'), "/data") == 0;
}

/* A directory that one service fills with data is the same volume for the services that only read it. */
static bool is_data_of_any(const struct translation *t, const char *path)
{
	const char *name;
	json_t *service;

	json_object_foreach (value_at(t->model, "services"), name, service)
		DOC_EACH (mount, value_at(service, "volumes"))
			if (value_is(mount.at, "source", path) &&
			    *value_str(mount.at, "target") == '/' &&
			    holds_data(t->project, mount.at))
				return true;
	return false;
}

static void add_project_path(struct compose_service *s, const json_t *mount)
{
	struct project *p = s->all->project;
	const char *path = value_str(mount, "source"), *shown = project_relative(p, path);

	bool is_data = holds_data(p, mount);
	bool reads_data = !is_data && !has_visible_files(p, path) && is_data_of_any(s->all, path);

	if (is_data || (reads_data && p->options->disk->kind(path) == PATH_MISSING)) {
		/* The target names the volume, because it is the same in every copy of the project. */
		char *name = release_id_of(value_str(mount, "target"));

		SERVICE_NOTE(s, mount, "source", "%s becomes a volume%s", shown,
			     has_visible_files(p, path) ? ", without the files that it has here; "
							  "paddock volume import copies them"
							: "");
		add_persistent(s, mount, name, NULL);
		free(name);
		return;
	}
	if (reads_data)
		json_array_append_new(s->mounts, json_pack("{sO so ss sb}", "mount", mount,
							   "source", source_of(s, mount), "name",
							   "data", "copied", true));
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
	const char *source = value_str(mount, "source");
	bool is_bind = value_is(mount, "type", "bind");

	if (*value_str(mount, "target") != '/') {
		SERVICE_PROBLEM(s, mount, "target",
				"write the path in the container with a slash at its start");
	} else if (value_is(mount, "type", "tmpfs")) {
		add_tmpfs(s, mount);
	} else if (is_bind && (value_flag(mount, "@relative") ||
			       project_relative(s->all->project, source) != source)) {
		add_project_path(s, mount);
	} else if (is_bind) {
		add_host_path(s, mount);
	} else if (*source != '\0') {
		add_named(s, mount);
	} else {
		service_add_parameter(s, "volume", json_string(value_str(mount, "target")));
	}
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

/* Adds the secret to the app and to the release. Without `declared`, it must be in the cluster already. */
static void use_secret(struct compose_service *s, const char *key, const char *name,
		       const json_t *declared)
{
	char *stored = declared == NULL && strchr(name, '/') != NULL
			       ? pk_strdup(name)
			       : pk_asprintf("%s/%s", s->all->release->group, name);
	const char *source = secret_source_name(stored);
	struct pk_buf value = PK_BUF_INIT, encoded = PK_BUF_INIT;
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
	pk_buf_release(&value);
	pk_buf_release(&encoded);
	free(stored);
}

static void add_grant(struct compose_service *s, const json_t *grant, bool is_secret)
{
	const char *name = value_str(grant, "source");
	const json_t *declared = json_object_get(
		value_at(s->all->model, is_secret ? "secrets" : "configs"), name);
	char *target = project_path(is_secret ? "/run/secrets" : "/", value_str(grant, "target"));
	struct pk_buf content = PK_BUF_INIT;

	if (is_secret || value_flag(declared, "external")) {
		use_secret(s, name, value_text_or(declared, "name", name),
			   value_flag(declared, "external") ? NULL : declared);
		add_volume(s, json_pack("{ss ss ss}", "containerPath", target, "secret", name,
					"mode", "RO"));
	} else if (value_at(declared, "file") != NULL) {
		bundle_add(s->all->project, keys_place(declared, "file"),
			   value_str(declared, "file"), target, files_of(s));
	} else {
		load_content(s, declared, &content);
		json_array_append_new(files_of(s), json_pack("{ss ss}", "path", target, "content",
							     pk_buf_str(&content)));
	}
	pk_buf_release(&content);
	free(target);
}

void service_add_mounts(struct compose_service *s)
{
	DOC_EACH (mount, value_at(s->keys, "volumes"))
		add_mount(s, mount.at);
	DOC_EACH (grant, value_at(s->keys, "secrets"))
		add_grant(s, grant.at, true);
	DOC_EACH (grant, value_at(s->keys, "configs"))
		add_grant(s, grant.at, false);
}
