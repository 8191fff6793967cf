#include "cli/compose/release.h"

#include <ctype.h>

#include "base/mem.h"
#include "cli/compose/compose.h"
#include "cli/compose/variables.h"

/* ---- members ---- */

char *release_id_of(const char *name)
{
	char *id = pk_alloc(strlen(name) + 1), *to = id;

	for (; *name != '\0'; name++)
		if (isalnum((unsigned char)*name))
			*to++ = (char)tolower((unsigned char)*name);
		else if (to > id && isalnum((unsigned char)name[1]))
			*to++ = '-';
	return id;
}

char *release_replace_char(char *text, char from, char to)
{
	for (char *at = text; (at = strchr(at, from)) != NULL;)
		*at = to;
	return text;
}

json_t *release_job_id(const char *path)
{
	pk_text_auto_t *id = release_replace_char(pk_strdup(path + (*path == '/')), '/', '.');

	return value_string(id);
}

void release_name(struct release *r, struct project *p, const char *name)
{
	pk_strs_auto_t parts = pk_strs_split(name, "/");
	pk_buf_auto_t group = PK_BUF_INIT;

	for (size_t i = 0; i < parts.count; i++) {
		pk_text_auto_t *id = release_id_of(parts.items[i]);

		pk_buf_printf(&group, "%s%s", *id != '\0' ? "/" : "", id);
	}
	if (group.len == 0)
		project_problem(
			p, "",
			"the project's name has no letter or digit: give one with --project");
	r->group = pk_strdup(pk_buf_str(&group));
}

json_t *release_add(struct release *r, struct project *p, const char *place, const char *kind,
		    const char *path, json_t *definition)
{
	const json_t *twin = json_object_get(r->members, path);

	if (twin != NULL)
		project_problem(p, place, "its id %s is also that of %s: rename one", path,
				value_str(twin, "place"));
	json_object_set_new(definition, "id",
			    strcmp(kind, "jobs") == 0 ? release_job_id(path) : json_string(path));
	if (value_at(definition, "labels") == NULL)
		json_object_set_new(definition, "labels", json_object());
	json_object_set_new(value_at(definition, "labels"), RELEASE_LABEL, json_string(r->group));
	json_object_set_new(r->members, path,
			    json_pack("{ss so so s[]}", "kind", kind, "definition", definition,
				      "place", value_string(place), "needs"));
	return json_object_get(r->members, path);
}

/* Adds to the set the paths of all that the member needs, directly or not. */
static void add_needs(const struct release *r, const char *path, json_t *set)
{
	DOC_EACH (need, value_at(json_object_get(r->members, path), "needs"))
		if (value_set_add(set, json_string_value(need.at)))
			add_needs(r, json_string_value(need.at), set);
}

static json_t *migration_of(const struct release *r, const char *path, const json_t *member)
{
	json_auto_t *all = json_object();
	json_t *needs = json_array();

	add_needs(r, path, all);
	DOC_KEYS (all, need)
		if (!value_is(json_object_get(r->members, need), "kind", "jobs"))
			json_array_append_new(needs, json_string(need));
	return json_pack("{sO so sO*}", "job", value_at(member, "definition.id"), "needs", needs,
			 "started", value_at(member, "started"));
}

json_t *release_render(const struct release *r)
{
	json_t *group = json_pack("{ss}", "id", r->group);

	DOC_MEMBERS (r->members, path, member) {
		json_array_append(value_ensure(group, value_str(member, "kind"), json_array()),
				  value_at(member, "definition"));
		if (value_flag(member, "once"))
			json_array_append_new(value_ensure(group, "migrations", json_array()),
					      migration_of(r, path, member));
	}
	DOC_MEMBERS (r->volumes, path, member)
		json_array_append(value_ensure(group, "volumes", json_array()),
				  value_at(member, "definition"));
	DOC_MEMBERS (r->imports, path, member)
		json_array_append_new(
			value_ensure(group, "fill", json_array()),
			json_pack("{ss sO}", "id", path, "slots", value_at(member, "slots")));
	return group;
}

json_t *release_keys_of(const struct release *r, const json_t *member)
{
	return json_object_get(value_at(r->model, "services"), value_str(member, "service"));
}

bool release_has_pinned(const struct release *r)
{
	DOC_MEMBERS (r->members, path, member)
		if (value_flag(member, "pinned"))
			return true;
	return false;
}

static void pin(json_t *members, const char *host)
{
	DOC_MEMBERS (members, path, member) {
		if (!value_flag(member, "pinned"))
			continue;
		if (value_is(member, "kind", "jobs"))
			json_array_append_new(
				value_at(member, "definition.run.placement.constraints"),
				json_pack("{ss ss ss}", "attribute", "hostname", "operator", "IS",
					  "value", host));
		else
			json_array_append_new(value_at(member, "definition.constraints"),
					      json_pack("[sss]", "hostname", "IS", host));
	}
}

void release_pin(struct release *r, const char *host)
{
	r->machine = value_string(host);
	pin(r->members, host);
	pin(r->volumes, host);
}

void release_release(struct release *r)
{
	json_decref(r->volumes);
	json_decref(r->imports);
	free(r->group);
	json_decref(r->members);
	json_decref(r->model);
	json_decref(r->secrets);
	json_decref(r->machine);
	json_decref(r->directory);
}

/* ---- their order ---- */

static void visit(const struct release *r, struct project *p, const char *path, json_t *seen,
		  json_t *sorted)
{
	json_t *member = json_object_get(r->members, path);

	if (member == NULL || json_object_get(sorted, path) != NULL)
		return;
	if (!value_set_add(seen, path)) {
		project_problem(p, value_str(member, "place"),
				"its dependencies lead back to itself: remove one");
		return;
	}
	DOC_EACH (need, value_at(member, "needs"))
		visit(r, p, json_string_value(need.at), seen, sorted);
	json_object_set(sorted, path, member);
}

static void sort_members(struct release *r, struct project *p)
{
	json_auto_t *seen = json_object();
	json_t *sorted = json_object();

	DOC_KEYS (r->members, path)
		visit(r, p, path, seen, sorted);
	json_decref(r->members);
	r->members = sorted;
}

/* ---- the files ---- */

static void add_paths(const char *directory, const struct pk_strs *names, struct pk_strs *paths)
{
	for (size_t i = 0; i < names->count; i++) {
		pk_text_auto_t *path = project_path(directory, names->items[i]);

		pk_strs_add(paths, pk_bytes_str(path));
	}
}

static bool add_first(const struct pk_strs *present, const char *wanted, struct pk_strs *names)
{
	pk_strs_auto_t each = pk_strs_split(wanted, " ");
	size_t before = names->count;

	for (size_t i = 0; i < each.count && names->count == before; i++)
		if (pk_strs_has(present, each.items[i]))
			pk_strs_add(names, pk_bytes_str(each.items[i]));
	return names->count > before;
}

static bool is_definition_file(const char *name)
{
	const char *dot = strrchr(name, '.');

	return dot != NULL && *name != '.' &&
	       (strcmp(dot, ".yaml") == 0 || strcmp(dot, ".yml") == 0 || strcmp(dot, ".json") == 0);
}

/* Returns false if the directory has no Compose file; `paths` then has all its YAML and JSON files. */
static bool search_directory(struct project *p, struct pk_strs *paths)
{
	pk_strs_auto_t present = PK_STRS_INIT,
		       names = pk_strs_split(value_str(p->variables, "COMPOSE_FILE"), ":");
	struct pk_err err = PK_ERR_INIT;

	if (p->options->disk->list(p->directory, &present, &err) != 0)
		project_problem(p, "", "%s", err.text);
	if (names.count == 0 &&
	    add_first(&present, "compose.yaml compose.yml docker-compose.yml docker-compose.yaml",
		      &names))
		add_first(&present,
			  "compose.override.yml compose.override.yaml docker-compose.override.yml "
			  "docker-compose.override.yaml",
			  &names);
	bool has_compose = names.count > 0;
	for (size_t i = 0; !has_compose && i < present.count; i++)
		if (is_definition_file(present.items[i]))
			pk_strs_add(&names, pk_bytes_str(present.items[i]));
	add_paths(p->directory, &names, paths);
	return has_compose;
}

static void translate(struct release *r, struct project *p, const struct pk_strs *paths,
		      bool was_searched, bool is_compose)
{
	struct source *files = pk_alloc((paths->count + 1) * sizeof(*files));

	for (size_t i = 0; i < paths->count; i++) {
		source_init(&files[i], p, "", paths->items[i], p->directory);
		is_compose |= !was_searched &&
			      json_object_get(files[i].document, "services") != NULL;
	}
	if (is_compose) {
		r->model = compose_read(p, files, paths->count);
		mount_forms_simplify(p, r->model);
		release_from_compose(r, p, r->model);
		fixed_addresses_judge(r, p);
	} else {
		release_from_definitions(r, p, files, paths->count);
	}
	for (size_t i = 0; i < paths->count; i++)
		source_release(&files[i]);
	free(files);
}

void release_read(struct release *out, struct project *p)
{
	pk_strs_auto_t paths = PK_STRS_INIT;

	*out = (struct release){ .members = json_object(),
				 .volumes = json_object(),
				 .imports = json_object(),
				 .secrets = json_object(),
				 .directory = value_string(p->directory) };
	variables_load(p);
	add_paths(p->options->working_directory, &p->options->paths, &paths);
	bool searches = paths.count == 0 ||
			(paths.count == 1 && strcmp(paths.items[0], p->directory) == 0);
	if (searches)
		pk_strs_release(&paths);
	bool is_compose = searches && search_directory(p, &paths);
	translate(out, p, &paths, searches, is_compose);
	if (json_object_size(out->members) > PROJECT_SERVICES_MAX)
		project_problem(p, "", "a project may have %d services: divide it",
				PROJECT_SERVICES_MAX);
	else if (json_object_size(out->members) == 0 && !project_has_problems(p))
		project_problem(p, p->directory,
				"no service is defined here: name a Compose file or its directory, "
				"or add a --profile. paddock app rm --group removes a project");
	else
		sort_members(out, p);
}
