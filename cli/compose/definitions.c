/* Paddock's own definitions of apps, pods, jobs and groups as a release. The scheduler checks their fields. */
#include "base/mem.h"
#include "cli/compose/bundle.h"
#include "cli/compose/release.h"

static bool is_group(const json_t *v)
{
	return value_at(v, "apps") != NULL || value_at(v, "pods") != NULL ||
	       value_at(v, "jobs") != NULL || value_at(v, "groups") != NULL;
}

static bool is_below(const char *path, const char *group)
{
	return strncmp(path, group, strlen(group)) == 0 && path[strlen(group)] == '/';
}

/* Returns owned. A job's id may begin with the project's name. */
static char *job_path_of(const struct release *r, const char *group, const char *id)
{
	pk_text_auto_t *whole = release_replace_char(pk_asprintf("/%s", id), '.', '/');

	return project_path(group, whole + !is_below(whole, r->group));
}

/* Replaces each entry {path, from} of the member `files` by what the project has at `from`. */
static void read_files(struct source *s, json_t *holder)
{
	json_auto_t *files = json_array();

	DOC_EACH (file, value_at(holder, "files")) {
		json_auto_t *from = source_resolve(s, value_str(file.at, "from"));

		if (value_text(file.at, "from") == NULL)
			json_array_append(files, file.at);
		else if (json_object_size(file.at) != 2 || value_text(file.at, "path") == NULL)
			SOURCE_PROBLEM(s, "write a file of the project as {path: /etc/app.conf, "
					  "from: app.conf}");
		else
			bundle_add(s->project, source_place(s), json_string_value(from),
				   value_str(file.at, "path"), files);
	}
	DOC_EACH (file, files)
		if (bundle_holds_key(file.at))
			SOURCE_PROBLEM(
				s,
				"%s holds a private key, which every viewer of the group "
				"could read: store it with paddock secret set, and mount that",
				value_str(file.at, "path"));
	if (json_is_array(value_at(holder, "files")))
		json_object_set(holder, "files", files);
}

static void read_member(struct release *r, struct source *s, const char *group, json_t *v)
{
	const char *id = value_str(v, "id");
	json_t *run = value_at(v, "run");
	pk_text_auto_t *path = run != NULL ? job_path_of(r, group, id) : project_path(group, id);

	if (value_at(v, "services") != NULL) {
		SOURCE_PROBLEM(s, "this is a Compose file: call it compose.yaml, or name it on the "
				  "command line");
	} else if (*id == '\0') {
		SOURCE_PROBLEM(s, "a Compose file needs the key services, and an app, a pod or a "
				  "job needs an id");
	} else if (!is_below(path, r->group)) {
		SOURCE_PROBLEM(s,
			       "%s is not within the project %s: write the id without its first "
			       "slash, or use paddock app deploy",
			       path, r->group);
	} else {
		json_object_del(v, "version");
		json_object_update_missing_new(
			run, json_pack("{sf si si}", "cpus", 0.1, "mem", 128, "disk", 0));
		read_files(s, run != NULL ? run : v);
		release_add(r, s->project, source_place(s),
			    run != NULL                         ? "jobs"
			    : value_at(v, "containers") != NULL ? "pods"
								: "apps",
			    path, json_incref(v));
	}
}

static void read_any(struct release *r, struct source *s, const char *group, json_t *v);

static void read_group(struct release *r, struct source *s, const char *group, json_t *v)
{
	json_auto_t *lists = json_pack("[ssss]", "apps", "pods", "jobs", "groups");

	DOC_MEMBERS (v, key, member) {
		size_t mark = source_enter(s, key);

		if (value_lists(lists, key))
			read_any(r, s, group, member);
		else if (strcmp(key, "id") != 0)
			SOURCE_PROBLEM(s, "a project's group has only id, apps, pods, jobs and "
					  "groups: remove this key");
		source_leave(s, mark);
	}
}

/* The id of a file's outermost group names the project, so --project replaces it. */
static void read_any(struct release *r, struct source *s, const char *group, json_t *v)
{
	DOC_EACH (item, v) {
		size_t mark = source_enter_item(s, item.index);

		read_any(r, s, group, item.at);
		source_leave(s, mark);
	}
	if (is_group(v)) {
		bool is_named = value_text(v, "id") != NULL &&
				(v != s->document || s->project->options->name == NULL);
		pk_text_auto_t *inner = project_path(is_named && v == s->document ? "/" : group,
						     is_named ? value_str(v, "id") : "");

		read_group(r, s, inner, v);
	} else if (v != NULL && !json_is_array(v)) {
		read_member(r, s, group, v);
	}
}

/* Records one dependency. Returns whether it stays in the definition, for the scheduler to obey. */
static bool link_dependency(struct release *r, struct project *p, json_t *member, const char *group,
			    json_t *entry)
{
	const char *name = json_string_value(entry);
	pk_text_auto_t *path = name != NULL ? project_path(group, name)
					    : job_path_of(r, group, value_str(entry, "id"));
	json_t *other = json_object_get(r->members, path);
	bool is_job = value_is(other, "kind", "jobs");

	if (other != NULL)
		json_array_append_new(value_at(member, "needs"), json_string(path));
	else if (name != NULL && *name != '/')
		project_problem(p, value_str(member, "place"),
				"it depends on %s, which the project does not define: correct the "
				"name, or write an absolute id",
				name);
	if (is_job && name != NULL)
		json_object_set_new(other, "once", json_true());
	else if (is_job)
		json_object_set_new(entry, "id", release_job_id(path));
	return name == NULL || other == NULL || (!is_job && value_is(member, "kind", "apps"));
}

static void link_member(struct release *r, struct project *p, const char *path, json_t *member)
{
	json_t *dependencies = value_at(member, "definition.dependencies");
	pk_text_auto_t *group = project_path(path, "..");

	for (size_t i = json_array_size(dependencies); i-- > 0;)
		if (!link_dependency(r, p, member, group, json_array_get(dependencies, i)))
			json_array_remove(dependencies, i);
}

/* Returns owned: the id of a file's group, or the group of its first absolute id, or NULL. */
static char *name_within(const json_t *document)
{
	const char *id = value_str(json_is_array(document) ? json_array_get(document, 0) : document,
				   "id");

	if (is_group(document) && *id != '\0')
		return pk_strdup(id);
	return *id == '/' && strchr(id + 1, '/') != NULL ? pk_strndup(id, 1 + strcspn(id + 1, "/"))
							 : NULL;
}

void release_from_definitions(struct release *r, struct project *p, struct source *files,
			      size_t count)
{
	pk_text_auto_t *name = p->options->name != NULL ? pk_strdup(p->options->name) : NULL;

	for (size_t i = 0; i < count && name == NULL; i++)
		name = name_within(files[i].document);
	release_name(r, p, name != NULL ? name : strrchr(p->directory, '/'));
	if (p->options->profiles.count + p->options->env_files.count > 0 || !p->options->free_ports)
		project_note(
			p, "",
			"--profile, --env-file and --no-free-ports apply only to Compose files");
	for (size_t i = 0; i < count; i++)
		read_any(r, &files[i], r->group, files[i].document);
	DOC_MEMBERS (r->members, path, member)
		link_member(r, p, path, member);
}
