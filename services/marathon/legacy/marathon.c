/*
 * The state of Marathon. The current root group says which apps and pods exist, and in which versions. Of their
 * older versions, only those that an instance runs are read.
 */
#include <inttypes.h>

#include "legacy/marathon.pb-c.h"
#include "legacy/reader.h"

#define ROOT_ENTRY "group/root"

struct state_reading {
	struct legacy *l;
	json_t *document;
	json_t *services; /* id -> the document's service */
};

/* Returns the minor number of the release that has this storage version, or 0. */
static int release_of(const json_t *version)
{
	static const struct {
		int major, minor, release;
	} known[] = { { 1, 4, 4 },    { 1, 5, 5 },    { 1, 6, 6 },     { 17, 0, 7 },
		      { 18, 200, 8 }, { 19, 300, 9 }, { 110, 100, 10 } };

	for (size_t k = 0; k < PK_COUNT(known); k++)
		if (value_int(version, "major") == known[k].major &&
		    value_int(version, "minor") == known[k].minor &&
		    (known[k].major == 1 || value_int(version, "patch") == 0))
			return known[k].release;
	return 0;
}

static bool read_storage_version(struct legacy *l, json_t *document)
{
	struct pk_bytes stored = legacy_entry(l, LEGACY_VERSION_ENTRY);

	if (stored.len == 0) {
		legacy_problem(
			l, LEGACY_VERSION_ENTRY,
			"it is missing: the state is incomplete, or the backup was cut short");
		return false;
	}
	json_auto_t *v = legacy_decode(l, LEGACY_VERSION_ENTRY,
				       &legacy__marathon__storage_version__descriptor, stored);
	if (v == NULL)
		return false;
	json_t *text = json_sprintf("%" PRId64 ".%" PRId64 ".%" PRId64, value_int(v, "major"),
				    value_int(v, "minor"), value_int(v, "patch"));
	json_object_set_new(document, "storageVersion", text);
	l->minor = value_int(v, "format") == 1 ? release_of(v) : 0;
	if (l->minor == 0)
		legacy_problem(l, LEGACY_VERSION_ENTRY,
			       "the storage version %s in format %" PRId64
			       " is not known: upgrade to a "
			       "Marathon from 1.4 to 1.11, and let it convert the state",
			       json_string_value(text), value_int(v, "format"));
	return l->minor != 0;
}

/* Returns owned: "apps/shop_web" for the category "apps" and the id "/shop/web". */
static char *entry_name(const char *category, const char *id)
{
	char *name = pk_asprintf("%s/%s", category, id + 1);

	for (char *c = name + strlen(category) + 1; (c = strchr(c, '/')) != NULL;)
		*c = '_';
	return name;
}

static json_t *read_pod(struct legacy *l, const char *subject, struct pk_bytes value)
{
	json_t *pod = legacy_parse(l, subject, value);

	if (pod == NULL)
		return NULL;
	if (l->minor < 10)
		value_ensure(pod, "legacySharedCgroups", json_true());
	return json_pack("{so}", "definition", pod);
}

/* Returns owned: one version of the service, or NULL after it has added a problem. */
static json_t *read_version(struct legacy *l, const json_t *service, int64_t ms)
{
	const char *id = value_str(service, "id");
	bool pod = value_flag(service, "pod");
	char *current = entry_name(pod ? "pods" : "apps", id),
	     *name = pk_asprintf("%s@%" PRId64, current, ms);
	char *subject = pk_asprintf("%s %s of %s", pod ? "pod" : "app", id, stamp_time(ms).text);
	struct pk_bytes value = legacy_entry(l, name);
	json_auto_t *v = NULL;

	if (value.len == 0)
		legacy_problem(l, subject, "this version is in use, but is not stored");
	else
		v = pod ? read_pod(l, subject, value) : legacy_read_app(l, subject, value);
	if (v != NULL && !value_is(v, "definition.id", id))
		legacy_problem(l, subject, "its record is that of '%.200s'",
			       value_str(v, "definition.id"));
	json_object_set_new(v, "version", json_integer(ms));
	free(subject);
	free(name);
	free(current);
	return json_incref(v);
}

static void add_version(struct legacy *l, json_t *service, int64_t ms)
{
	json_t *versions = value_at(service, "versions"), *v;
	size_t k;

	json_array_foreach (versions, k, v) {
		if (value_int(v, "version") == ms)
			return;
	}
	if (ms > 0)
		json_array_append_new(versions, read_version(l, service, ms));
	else
		legacy_problem(l, value_str(service, "id"),
			       "a group or an instance names a version that is not a time");
}

static void add_failure(struct legacy *l, json_t *service)
{
	char *name = entry_name("taskFailures", value_str(service, "id"));
	struct pk_bytes stored = legacy_entry(l, name);
	json_t *failure = stored.len > 0
				  ? legacy_decode(l, name, &legacy__marathon__failure__descriptor,
						  stored)
				  : NULL;

	json_object_set(failure, "taskId", value_at(failure, "taskId.value"));
	json_object_set(failure, "slaveId", value_at(failure, "slaveId.value"));
	json_object_set_new(service, "lastFailure", failure);
	free(name);
}

static json_t *path_of(const json_t *safe_id)
{
	return reshape_path(json_string_value(safe_id), json_string_length(safe_id));
}

static void read_members(struct state_reading *r, const json_t *members, bool pod)
{
	json_t *member;
	size_t k;

	json_array_foreach (members, k, member) {
		json_t *service = json_pack("{so sb s[]}", "id", path_of(value_at(member, "id")),
					    "pod", pod, "versions");

		add_version(r->l, service, stamp_parse(value_str(member, "version")));
		add_failure(r->l, service);
		json_object_set(r->services, value_str(service, "id"), service);
		json_array_append_new(value_at(r->document, "services"), service);
	}
}

static void read_group(struct state_reading *r, const json_t *group)
{
	json_t *dependencies = json_array(), *item;
	size_t k;

	json_array_foreach (value_at(group, "dependencies"), k, item)
		json_array_append_new(dependencies, path_of(item));
	json_array_append_new(value_at(r->document, "groups"),
			      json_pack("{so sI s{so sO*}}", "id", path_of(value_at(group, "id")),
					"version",
					(json_int_t)stamp_parse(value_str(group, "version")),
					"settings", "dependencies", dependencies, "enforceRole",
					value_at(group, "enforceRole")));
	read_members(r, value_at(group, "apps"), false);
	read_members(r, value_at(group, "pods"), true);
	json_array_foreach (value_at(group, "groups"), k, item)
		read_group(r, item);
}

static void add_instance(struct state_reading *r, const char *id, struct pk_bytes value)
{
	json_auto_t *instance = legacy_read_instance(r->l, id, value);
	json_t *service = json_object_get(r->services, value_str(instance, "service"));

	if (instance != NULL && service == NULL) {
		legacy_note(r->l, id,
			    "its app was deleted; what remains of it will be reported as unknown");
	} else if (instance != NULL) {
		add_version(r->l, service, value_int(instance, "version"));
		json_array_append(value_at(r->document, "instances"), instance);
	}
}

static bool is_read_elsewhere(const char *name)
{
	static const char *const prefixes[] = { "apps/",           "pods/",
						ROOT_ENTRY,        "taskFailures/",
						"framework-id/id", LEGACY_VERSION_ENTRY };

	for (size_t k = 0; k < PK_COUNT(prefixes); k++)
		if (strncmp(name, prefixes[k], strlen(prefixes[k])) == 0)
			return true;
	return false;
}

/* A stored `restore` means that Marathon's next leader would have replaced this state by a backup. */
static void check_runtime_configuration(struct legacy *l, const char *name)
{
	json_auto_t *v = legacy_parse(l, name, legacy_entry(l, name));

	if (value_text(v, "restore") != NULL)
		legacy_problem(l, name,
			       "Marathon was asked to restore a backup: import that backup, or let "
			       "it finish");
}

static void read_entry(struct state_reading *r, const char *name)
{
	const char *key;

	if ((key = legacy_key(name, "instance/")) != NULL)
		add_instance(r, key, legacy_entry(r->l, name));
	else if ((key = legacy_key(name, "deployment/")) != NULL)
		json_array_append_new(value_at(r->document, "deployments"), value_string(key));
	else if (strcmp(name, "runtime-configuration/id") == 0)
		check_runtime_configuration(r->l, name);
	else if (!is_read_elsewhere(name))
		legacy_problem(r->l, name, "this kind of record is unknown");
}

void legacy_read_marathon(struct legacy *l, json_t *document)
{
	json_auto_t *services = json_object(), *root = NULL;
	struct state_reading r = { l, document, services };
	const char *name;
	json_t *value;

	if (!read_storage_version(l, document))
		return;
	if (legacy_entry(l, ROOT_ENTRY).len == 0)
		legacy_problem(
			l, ROOT_ENTRY,
			"it is missing: this Marathon has no apps, or the state is incomplete");
	else
		root = legacy_decode(l, ROOT_ENTRY, &legacy__marathon__group__descriptor,
				     legacy_entry(l, ROOT_ENTRY));
	json_object_update_new(document, json_pack("{s[] s[] s[] s[]}", "groups", "services",
						   "instances", "deployments"));
	if (root == NULL)
		return;
	read_group(&r, root);
	json_object_foreach (l->entries, name, value)
		read_entry(&r, name);
}
