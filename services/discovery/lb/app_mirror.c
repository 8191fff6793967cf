#include "discovery/lb/app_mirror.h"

#include "api/json_tree.h"

static const char *const tables[] = { "apps", "versions", "tasks", "draining" };

/* ---- updates ---- */

/* Returns an owned update, or NULL. */
static json_t *parse(struct pk_bytes text)
{
	json_auto_t *update = NULL;
	json_error_t why;

	if (json_tree_read(&update, text, APP_LIST_VALUES_MAX, 0, &why) != 0 ||
	    !json_is_integer(value_at(update, "sequence")))
		return NULL;
	for (size_t k = 0; k < PK_COUNT(tables); k++)
		if (value_at(update, tables[k]) != NULL &&
		    !json_is_object(value_at(update, tables[k])))
			return NULL;
	return json_incref(update);
}

static void merge(struct app_mirror *m, const json_t *update)
{
	const char *key;
	json_t *record;
	void *next;

	for (size_t k = 0; k < PK_COUNT(tables); k++) {
		json_t *table = value_ensure(m->state, tables[k], json_object());

		json_object_foreach (value_at(update, tables[k]), key, record) {
			if (json_is_null(record))
				json_object_del(table, key);
			else
				json_object_set(table, key, record);
		}
	}
	json_object_set(m->state, "sequence", value_at(update, "sequence"));
	json_object_foreach_safe (m->reported, next, key, record)
		if (json_object_get(value_at(m->state, "draining"), key) == NULL)
			json_object_del(m->reported, key);
}

bool app_mirror_take_update(struct app_mirror *m, struct pk_bytes text)
{
	if (m->state == NULL) {
		m->early_bytes += text.len + sizeof(char *);
		pk_strs_add(&m->early, text);
		return m->early_bytes <= APP_MIRROR_EARLY_BYTES_MAX;
	}
	json_auto_t *update = parse(text);
	int64_t sequence = value_int(update, "sequence"), own = value_int(m->state, "sequence");

	if (update == NULL || (sequence > own && sequence - 1 != own))
		return false;
	if (sequence > own)
		merge(m, update);
	return true;
}

bool app_mirror_take_state(struct app_mirror *m, struct pk_bytes text)
{
	json_auto_t *whole = parse(text);
	bool is_good = value_at(whole, "apps") != NULL;

	PK_ASSERT(m->state == NULL);
	if (!is_good)
		return false;
	m->state = json_pack("{sb}", "traced", value_flag(whole, "traced"));
	m->reported = json_object();
	merge(m, whole);
	for (size_t k = 0; is_good && k < m->early.count; k++)
		is_good = app_mirror_take_update(m, pk_bytes_str(m->early.items[k]));
	pk_strs_release(&m->early);
	return is_good;
}

void app_mirror_release(struct app_mirror *m)
{
	json_decref(m->state);
	json_decref(m->reported);
	pk_strs_release(&m->early);
	*m = (struct app_mirror){ 0 };
}

/* ---- the list ---- */

static int by_text(const void *a, const void *b)
{
	return strcmp(*(char *const *)a, *(char *const *)b);
}

/* Returns owned: id -> entry without tasks, in the order of the ids, whatever order the updates had. */
static json_t *new_entries(json_t *apps)
{
	json_t *entries = json_object(), *definition;
	struct pk_strs ids = { 0 };
	const char *id;

	json_object_foreach (apps, id, definition)
		if (json_is_object(definition))
			pk_strs_add(&ids, pk_bytes_str(id));
	if (ids.count > 1)
		qsort(ids.items, ids.count, sizeof(*ids.items), by_text);
	for (size_t k = 0; k < ids.count; k++) {
		json_t *entry = json_copy(json_object_get(apps, ids.items[k]));

		json_object_update_new(entry, json_pack("{s[] s[] s{}}", "tasks",
							"readinessCheckResults", "taskVersions"));
		json_object_set_new(entries, ids.items[k], entry);
	}
	pk_strs_release(&ids);
	return entries;
}

json_t *app_mirror_list(const struct app_mirror *m)
{
	json_auto_t *entries = new_entries(value_at(m->state, "apps"));
	json_t *list = json_array(), *record;
	const char *key;

	json_object_foreach (value_at(m->state, "versions"), key, record)
		json_object_set(
			value_at(json_object_get(entries, value_str(record, "id")), "taskVersions"),
			value_str(record, "version"), record);
	json_object_foreach (value_at(m->state, "tasks"), key, record) {
		const json_t *entry = json_object_get(entries, value_str(record, "appId"));

		json_array_append(value_at(entry, "tasks"), record);
		if (value_flag(record, "unready"))
			json_array_append_new(value_at(entry, "readinessCheckResults"),
					      json_pack("{ss sb}", "taskId", key, "ready", false));
	}
	json_object_foreach (entries, key, record)
		json_array_append(list, record);
	return list;
}

/* ---- the wait before a kill ---- */

/* Returns the number of the task's wait, or NULL if it has none that is unconfirmed. */
static json_t *open_wait(const struct app_mirror *m, const char *task_id)
{
	json_t *number = json_object_get(value_at(m->state, "draining"), task_id);

	return json_equal(number, json_object_get(m->reported, task_id)) ? NULL : number;
}

json_t *app_mirror_unconfirmed(const struct app_mirror *m)
{
	json_t *ids = json_object(), *unused;
	const char *id;

	json_object_foreach (value_at(m->state, "draining"), id, unused)
		if (open_wait(m, id) != NULL)
			value_set_add(ids, id);
	return ids;
}

json_t *app_mirror_confirm(struct app_mirror *m, const json_t *task_ids)
{
	json_t *confirmed = json_array(), *id;
	size_t k;

	json_array_foreach (task_ids, k, id) {
		json_t *number = open_wait(m, json_string_value(id));

		if (number == NULL)
			continue;
		json_object_set(m->reported, json_string_value(id), number);
		json_array_append(confirmed, id);
	}
	return confirmed;
}
