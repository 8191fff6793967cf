#include "discovery/lb/versions.h"

#include "base/encode.h"
#include "base/mem.h"
#include "discovery/lb/claims.h"

struct lookup {
	json_t *known, *used, *missing;
};

/* Returns the answer for one version of the app, or, if `version` is NULL, for the list of its
 * versions. */
static json_t *look_up(const struct lookup *l, const json_t *app, const char *version)
{
	const char *id = value_text_or(app, "id", "");
	struct pk_buf target = PK_BUF_INIT;

	pk_buf_add_str(&target, "/v2/apps/");
	pk_percent_encode(id + (id[0] == '/'), PK_PERCENT_UNRESERVED "/", &target);
	pk_buf_add_str(&target, version != NULL ? "/versions/" : "/versions");
	pk_percent_encode(version != NULL ? version : "", PK_PERCENT_UNRESERVED ":", &target);
	/* The list changes with each new version of the app. */
	char *key = pk_asprintf("%s %s", pk_buf_str(&target),
				version != NULL ? "" : value_text_or(app, "version", ""));
	json_t *answer = json_object_get(l->known, key);

	if (answer != NULL)
		json_object_set(l->used, key, answer);
	else
		json_object_set_new(l->missing, key, json_string(pk_buf_str(&target)));
	free(key);
	pk_buf_release(&target);
	return json_is_object(answer) ? answer : NULL;
}

static void attach_task_versions(const struct lookup *l, json_t *app)
{
	json_t *found = json_object(), *task;
	size_t i;

	json_array_foreach (value_at(app, "tasks"), i, task) {
		const char *version = value_text(task, "version");

		if (version == NULL || value_is(app, "version", version) ||
		    json_object_get(found, version) != NULL)
			continue;
		json_t *definition = look_up(l, app, version);
		if (definition != NULL)
			json_object_set(found, version, definition);
	}
	json_object_set_new(app, "taskVersions", found);
}

static int newest_first(const void *a, const void *b)
{
	return strcmp(*(char *const *)b, *(char *const *)a); /* ISO 8601 sorts as text */
}

static void attach_history(const struct lookup *l, json_t *app)
{
	const json_t *listed = value_at(look_up(l, app, NULL), "versions");
	json_t *history = json_array(), *version;
	struct pk_strs versions = { 0 };
	size_t i;

	json_array_foreach (listed, i, version)
		if (json_is_string(version))
			pk_strs_add(&versions, pk_bytes_str(json_string_value(version)));
	if (versions.count > 1)
		qsort(versions.items, versions.count, sizeof(*versions.items), newest_first);
	for (i = 0; i < versions.count; i++) {
		json_t *definition = look_up(l, app, versions.items[i]);

		if (definition != NULL)
			json_array_append(history, definition);
	}
	json_object_set_new(app, "history", history);
	pk_strs_release(&versions);
}

json_t *versions_attach(json_t *apps, json_t *known, const struct lb_config *balancer,
			bool has_task_versions)
{
	const struct lookup l = { known, json_object(), json_object() };
	json_t *app;
	size_t i;

	json_array_foreach (has_task_versions ? NULL : apps, i, app)
		attach_task_versions(&l, app);
	json_auto_t *contested = balancer != NULL ? claims_contested(apps, balancer) : NULL;
	json_array_foreach (apps, i, app)
		if (json_object_get(contested, value_text_or(app, "id", "")) != NULL)
			attach_history(&l, app);
	if (json_object_size(l.missing) == 0) {
		json_object_clear(known);
		json_object_update(known, l.used);
	}
	json_decref(l.used);
	return l.missing;
}

const json_t *versions_definition(const json_t *app, const json_t *task)
{
	const json_t *own = json_object_get(value_at(app, "taskVersions"),
					    value_text_or(task, "version", ""));

	return own != NULL ? own : app;
}
