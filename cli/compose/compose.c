#include "cli/compose/compose.h"

#include <ctype.h>

#include "base/mem.h"
#include "cli/compose/keys.h"
#include "cli/compose/variables.h"

/* ---- one file ---- */

static void interpolate(struct source *s, json_t *value)
{
	const char *text = json_string_value(value);

	if (text != NULL && strchr(text, '$') != NULL) {
		json_auto_t *filled = variables_expand(s->project, source_place(s), text, NULL);

		json_string_set(value, json_string_value(filled));
	}
	DOC_MEMBERS (value, key, member) {
		size_t mark = source_enter(s, key);

		interpolate(s, member);
		source_leave(s, mark);
	}
	DOC_EACH (item, value) {
		size_t mark = source_enter_item(s, item.index);

		interpolate(s, item.at);
		source_leave(s, mark);
	}
}

/* `path` is not empty, and has the form of yaml_doc.h. */
static void remove_path(json_t *object, const char *path)
{
	size_t len = strcspn(++path, YAML_DOC_STEP);

	if (path[len] == '\0')
		json_object_del(object, path);
	else if (object != NULL)
		remove_path(json_object_getn(object, path, len), path + len);
}

/* Removes from `base` what the file marks with !reset or !override below the path `prefix`. */
static void remove_tagged(const struct source *s, const char *prefix, json_t *base)
{
	size_t len = strlen(prefix);

	DOC_KEYS (s->marks.tags, path)
		if (strncmp(path, prefix, len) == 0 && path[len] == *YAML_DOC_STEP)
			remove_path(base, path + len);
}

static json_t *read_file(struct source *s)
{
	DOC_MEMBERS (s->marks.tags, path, tag) {
		size_t mark = source_enter(s, path + 1);

		if (strcmp(json_string_value(tag), "!reset") == 0)
			remove_path(s->document, path);
		else if (strcmp(json_string_value(tag), "!override") != 0)
			SOURCE_PROBLEM(s, "the only tags are !reset and !override: put a text that "
					  "begins with ! in quotes");
		source_leave(s, mark);
	}
	interpolate(s, s->document);
	return s->document != NULL ? keys_read(s, compose_file_keys, s->document) : NULL;
}

/* ---- extends ---- */

static json_t *extended(struct source *s, const json_t *file, const char *name, int depth);

static json_t *extended_from_file(struct project *p, const json_t *extends, int depth)
{
	pk_text_auto_t *directory = project_path(value_text(extends, "file"), "..");
	struct source other;

	source_init(&other, p, keys_place(extends, "file"), value_text(extends, "file"), directory);
	json_auto_t *file = read_file(&other);
	json_t *service = extended(&other, file, value_str(extends, "service"), depth);
	source_release(&other);
	return service;
}

/* Returns an owned copy of the service with all that it inherits, or NULL if there is none. */
static json_t *extended(struct source *s, const json_t *file, const char *name, int depth)
{
	const json_t *service = json_object_get(value_at(file, "services"), name);
	const json_t *extends = value_at(service, "extends");

	if (depth > COMPOSE_EXTENDS_MAX || !project_count_value(s->project, service))
		return NULL;
	json_auto_t *own = json_deep_copy(service);
	if (json_object_del(own, "extends") != 0)
		return json_incref(own);
	json_t *base = value_at(extends, "file") != NULL
			       ? extended_from_file(s->project, extends, depth + 1)
			       : extended(s, file, value_str(extends, "service"), depth + 1);
	if (base == NULL) {
		project_problem(s->project, keys_place(service, "extends"),
				"name a service that exists, and that does not extend this one");
		return json_incref(own);
	}
	pk_text_auto_t *prefix = pk_asprintf(YAML_DOC_STEP "services" YAML_DOC_STEP "%s", name);
	remove_tagged(s, prefix, base);
	keys_merge(compose_service_keys, base, own);
	return base;
}

/* Gives each variable of `environment` that has no value the project's value. */
static void inherit_variables(const struct project *p, json_t *services)
{
	DOC_MEMBERS (services, ignored, service) {
		json_t *environment = value_at(service, "environment");

		DOC_MEMBERS (environment, name, value)
			if (json_is_null(value))
				json_object_set(environment, name,
						json_object_get(p->variables, name));
	}
}

static void add_inclusions(struct project *p, const json_t *file, json_t *model, json_t *seen);

static void merge_file(struct source *s, json_t *model, json_t *included)
{
	json_auto_t *file = read_file(s);
	json_t *services = value_at(file, "services");

	if (json_object_size(services) > PROJECT_SERVICES_MAX) {
		SOURCE_PROBLEM(s, "a file may have %d services: divide it into projects",
			       PROJECT_SERVICES_MAX);
		return;
	}
	DOC_MEMBERS (services, name, service)
		if (value_at(service, "extends") != NULL)
			json_object_set_new(services, name, extended(s, file, name, 0));
	add_inclusions(s->project, file, model, included);
	json_object_del(file, "include");
	remove_tagged(s, "", model);
	keys_merge(compose_file_keys, model, file);
}

/* ---- include ---- */

/* Returns the owned variables of an included project: its own env files, below those of the including project. */
static json_t *included_variables(struct project *p, const json_t *inclusion, const char *directory)
{
	pk_text_auto_t *usual = project_path(directory, ".env");
	json_t *variables = json_object();

	if (value_count(inclusion, "env_file") == 0 && project_has_file(p, usual))
		variables_read_file(p, keys_place(inclusion, "path"), usual, false, variables);
	DOC_EACH (path, value_at(inclusion, "env_file"))
		variables_read_file(p, keys_place(inclusion, "env_file"),
				    json_string_value(path.at), false, variables);
	json_object_update(variables, p->variables);
	project_count_value(p, variables);
	return variables;
}

/* Merges the files of one entry of `include` into the model. `seen` is the set of all files that were included. */
static void read_inclusion(struct project *p, const json_t *inclusion, json_t *model, json_t *seen)
{
	const char *first = json_string_value(json_array_get(value_at(inclusion, "path"), 0));
	const char *place = keys_place(inclusion, "path"),
		   *given = value_text(inclusion, "project_directory");
	json_t *outer_variables = p->variables;

	if (first == NULL) {
		project_problem(p, place, "name the file to include under path");
		return;
	}
	pk_text_auto_t *directory = given != NULL ? pk_strdup(given) : project_path(first, "..");
	json_auto_t *variables = included_variables(p, inclusion, directory);

	p->variables = variables;
	DOC_EACH (path, value_at(inclusion, "path")) {
		struct source file;

		if (json_object_size(seen) == COMPOSE_INCLUDES_MAX) {
			project_problem(p, "include", "a project may include %d files: divide it",
					COMPOSE_INCLUDES_MAX);
			break;
		}
		if (!value_set_add(seen, json_string_value(path.at))) {
			project_note(p, place, "%s is included already, and is read only once",
				     project_relative(p, json_string_value(path.at)));
			continue;
		}
		source_init(&file, p, place, json_string_value(path.at), directory);
		merge_file(&file, model, seen);
		source_release(&file);
	}
	inherit_variables(p, value_at(model, "services"));
	p->variables = outer_variables;
}

/* Adds what the file includes to the model. The file's own keys are then merged over that, as a later file's are. */
static void add_inclusions(struct project *p, const json_t *file, json_t *model, json_t *seen)
{
	DOC_EACH (inclusion, value_at(file, "include")) {
		json_auto_t *part = json_object();

		read_inclusion(p, inclusion.at, part, seen);
		DOC_MEMBERS (value_at(part, "services"), name, service) {
			const json_t *twin = json_object_get(value_at(model, "services"), name);

			if (twin != NULL)
				project_problem(p, keys_place(service, KEYS_PLACES),
						"this service is also defined at %s: rename one",
						keys_place(twin, KEYS_PLACES));
		}
		keys_merge(compose_file_keys, model, part);
	}
}

/* ---- the merged files ---- */

static void apply_profiles(struct project *p, json_t *services)
{
	pk_strs_auto_t usual = pk_strs_split(value_str(p->variables, "COMPOSE_PROFILES"), ", ");
	const struct pk_strs *active = p->options->profiles.count > 0 ? &p->options->profiles
								      : &usual;
	json_auto_t *known = json_pack("{sb}", "*", true);
	const char *name;
	json_t *service;
	void *next;

	/* Compose splits an empty COMPOSE_PROFILES into one empty name, which files use for a default. */
	if (usual.count == 0)
		pk_strs_add(&usual, pk_bytes_str(""));
	json_object_foreach_safe (services, next, name, service) {
		bool is_active = value_count(service, "profiles") == 0 || pk_strs_has(active, "*");

		DOC_EACH (profile, value_at(service, "profiles")) {
			is_active |= pk_strs_has(active, json_string_value(profile.at));
			value_set_add(known, json_string_value(profile.at));
		}
		if (!is_active)
			json_object_del(services, name);
	}
	for (size_t i = 0; i < p->options->profiles.count; i++)
		if (json_object_get(known, active->items[i]) == NULL)
			project_problem(p, "--profile",
					"no service has the profile %s: check its spelling",
					active->items[i]);
}

/* Adds the pairs in the files of `files_key` to those of `key`, which come first. */
static void fold_files(struct project *p, json_t *service, const char *files_key, const char *key)
{
	json_t *pairs = json_object();

	DOC_EACH (file, value_at(service, files_key)) {
		const char *path = value_text_or(file.at, "path", p->directory);

		if (!json_is_false(value_at(file.at, "required")) || project_has_file(p, path))
			variables_read_file(p, keys_place(file.at, "path"), path,
					    value_is(file.at, "format", "raw"), pairs);
	}
	json_object_update(pairs, value_at(service, key));
	json_object_set_new(service, key, pairs);
	json_object_del(service, files_key);
}

static void settle_dependencies(struct project *p, const json_t *services, json_t *service)
{
	json_t *dependencies = value_ensure(service, "depends_on", json_object()), *dependency;
	const char *name;
	void *next;

	DOC_EACH (link, value_at(service, "links")) {
		const char *text = json_string_value(link.at);

		if (json_object_getn(dependencies, text, strcspn(text, ":")) == NULL)
			json_object_setn_new(dependencies, text, strcspn(text, ":"),
					     json_pack("{sb s{ss}}", "restart", true, KEYS_PLACES,
						       KEYS_PLACES, keys_place(service, "links")));
	}
	json_object_foreach_safe (dependencies, next, name, dependency) {
		if (json_object_get(services, name) != NULL)
			continue;
		if (!json_is_false(value_at(dependency, "required")))
			project_problem(
				p, keys_place(service, "depends_on"),
				"there is no service %s: correct the name, or add its --profile",
				name);
		json_object_del(dependencies, name);
	}
}

/* Removes the networks, volumes, secrets or configs that no service uses, and refuses undeclared ones. */
static void keep_used(struct project *p, json_t *model, const char *kind)
{
	json_t *declared = value_at(model, kind), *used = json_object();

	DOC_MEMBERS (value_at(model, "services"), ignored, service) {
		json_auto_t *uses = json_object();

		json_object_update(uses, value_at(service, kind));
		DOC_EACH (each, value_at(service, kind))
			if (*value_str(each.at, "source") != '\0' &&
			    !value_is(each.at, "type", "bind"))
				json_object_set(uses, value_str(each.at, "source"), each.at);
		DOC_MEMBERS (uses, name, use)
			if (json_object_set(used, name, json_object_get(declared, name)) != 0)
				project_problem(
					p, keys_place(use, "source"),
					"%s is not declared: add it to the top-level key %s%s",
					name, kind,
					value_is(use, "type", "volume")
						? ", or begin a path with ./"
						: "");
	}
	json_object_set_new(model, kind, used);
}

static json_t *name_project(struct project *p, const struct source *files, size_t count,
			    json_t *model)
{
	const char *name = value_str(p->variables, "COMPOSE_PROJECT_NAME");
	json_auto_t *written = NULL;
	pk_buf_auto_t clean = PK_BUF_INIT;

	if (p->options->name != NULL)
		return value_string(p->options->name);
	while (count > 0 && written == NULL)
		written = keys_text(value_at(files[--count].document, "name"));
	json_auto_t *filled = variables_expand(
		p, "name", written != NULL ? json_string_value(written) : "", NULL);
	json_object_set_new(model, COMPOSE_UNNAMED,
			    json_boolean(*name == '\0' && json_string_length(filled) == 0));
	if (*name == '\0')
		name = json_string_length(filled) > 0 ? json_string_value(filled)
						      : strrchr(p->directory, '/');
	for (; *name != '\0'; name++)
		if (isalnum((unsigned char)*name) || (clean.len > 0 && strchr("-_", *name) != NULL))
			pk_buf_add_u8(&clean, (uint8_t)tolower((unsigned char)*name));

	return value_string(pk_buf_str(&clean));
}

json_t *compose_read(struct project *p, struct source *files, size_t count)
{
	static const char *const kinds[] = { "networks", "volumes", "secrets", "configs" };
	json_t *model = json_object(), *name = name_project(p, files, count, model);
	json_auto_t *included = json_object();

	json_object_set(p->variables, "COMPOSE_PROJECT_NAME", name);
	for (size_t i = 0; i < count; i++)
		merge_file(&files[i], model, included);
	json_object_set_new(model, "name", name);
	value_ensure(value_ensure(model, "networks", json_object()), "default", json_object());
	json_t *services = value_at(model, "services");
	apply_profiles(p, services);
	inherit_variables(p, services);
	DOC_MEMBERS (services, ignored, service) {
		fold_files(p, service, "env_file", "environment");
		project_count_value(p, value_at(service, "environment"));
		fold_files(p, service, "label_file", "labels");
		settle_dependencies(p, services, service);
		if (value_count(service, "networks") == 0 &&
		    value_at(service, "network_mode") == NULL)
			json_object_set_new(service, "networks", json_pack("{s{}}", "default"));
	}
	for (size_t i = 0; i < PK_COUNT(kinds); i++)
		keep_used(p, model, kinds[i]);
	return model;
}
