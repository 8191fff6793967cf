/*
 * Earlier versions of a group. None is stored: it is the present with the later deployments undone, so
 * a change to one app never rewrites its group.
 */
#include "marathon/edit.h"

static bool is_within(const char *id, const char *group)
{
	return strcmp(id, group) == 0 || id_is_below(id, group);
}

static bool touches(const struct deployment *d, const char *group)
{
	const char *id;
	json_t *change;

	for (size_t k = 0; k < d->change_count; k++)
		if (is_within(d->changes[k].id, group))
			return true;
	json_object_foreach (d->groups, id, change) {
		if (is_within(id, group))
			return true;
	}
	return false;
}

const struct deployment *history_newest_before(struct marathon *m, const char *id, int64_t version)
{
	const struct deployments *lists[] = { &m->running, &m->ended };
	const struct deployment *d, *newest = NULL;

	for (size_t k = 0; k < PK_COUNT(lists); k++)
		TAILQ_FOREACH (d, lists[k], next)
			if (d->version < version &&
			    (newest == NULL || d->version > newest->version) && touches(d, id))
				newest = d;
	return newest;
}

static bool is_project(const struct group *g)
{
	return g != NULL && value_at(g->settings, "release") != NULL;
}

/* Returns the version after which all deployments of the group are known. */
static int64_t known_from(struct marathon *m, const char *group)
{
	bool was_project = is_project(group_find(m, group));
	int64_t from = INT64_MAX;

	for (int k = 0; was_project && k < HISTORY_OF_PROJECT_MAX; k++) {
		const struct deployment *d = history_newest_before(m, group, from);

		if (d == NULL)
			break;
		const json_t *settings = json_object_get(d->groups, group);

		from = d->version;
		was_project = settings == NULL || value_at(settings, "from.release") != NULL;
	}
	return least(from, m->history_from);
}

json_t *history_versions(struct marathon *m, const char *group)
{
	int64_t current = group_find(m, group)->version, from = known_from(m, group);
	json_t *versions = json_pack("[o]", stamp_value(current));

	for (const struct deployment *d = history_newest_before(m, group, current);
	     d != NULL && d->version >= from; d = history_newest_before(m, group, d->version))
		json_array_append_new(versions, stamp_value(d->version));
	return versions;
}

static void undo(const struct deployment *d, const char *group, json_t *services, json_t *groups)
{
	const char *id;
	json_t *change;

	for (const struct change *c = d->changes; c < d->changes + d->change_count; c++) {
		json_object_del(services, c->id);
		if (c->from != NULL && id_is_below(c->id, group))
			json_object_set_new(services, c->id, json_integer(c->from->version));
	}
	json_object_foreach (d->groups, id, change) {
		json_object_del(groups, id);
		if (is_within(id, group))
			json_object_set(groups, id, value_at(change, "from"));
	}
}

json_t *history_at(struct marathon *m, const char *group, int64_t version)
{
	const struct group *top = group_find(m, group);

	if (top == NULL || version < least(known_from(m, group), top->version) ||
	    version > m->version)
		return NULL;
	json_auto_t *services = json_object(), *groups = json_pack("{sO}", group, top->settings);
	for (struct service *s = NULL; (s = service_below(m, group, s)) != NULL;)
		if (s->wanted != NULL)
			json_object_set_new(services, s->id, json_integer(s->wanted->version));
	for (struct group *g = NULL; (g = group_below(m, group, g)) != NULL;)
		json_object_set(groups, g->id, g->settings);
	for (const struct deployment *d = history_newest_before(m, group, INT64_MAX);
	     d != NULL && d->version > version; d = history_newest_before(m, group, d->version))
		undo(d, group, services, groups);
	return json_object_get(groups, group) != NULL
		       ? json_pack("{sO sO}", "services", services, "groups", groups)
		       : NULL;
}

/* ---- forgetting ---- */

static void add_projects(struct marathon *m, const char *id, json_t *set)
{
	char *path = pk_strdup(id);

	for (char *slash; (slash = strrchr(path, '/')) != NULL; *slash = '\0')
		if (is_project(group_find(m, path)))
			value_set_add(set, path);
	free(path);
}

/* Counts the deployment for each project that it touches. Returns whether one of them had room for it. */
static bool count_for_projects(struct marathon *m, const struct deployment *d, json_t *counts)
{
	json_auto_t *projects = json_object();
	bool has_room = false;
	const char *id;
	json_t *ignored;

	for (size_t k = 0; k < d->change_count; k++)
		add_projects(m, d->changes[k].id, projects);
	json_object_foreach (d->groups, id, ignored)
		add_projects(m, id, projects);
	json_object_foreach (projects, id, ignored) {
		json_int_t count = json_integer_value(json_object_get(counts, id));

		has_room |= count < HISTORY_OF_PROJECT_MAX;
		json_object_set_new(counts, id, json_integer(count + 1));
	}
	return has_room;
}

struct ended {
	struct deployment *d;
	bool is_recent;
};

static int newest_first(const void *a, const void *b)
{
	int64_t x = ((const struct ended *)a)->d->version,
		y = ((const struct ended *)b)->d->version;

	return (x < y) - (x > y);
}

/* The first `old_count` of the `count` ended deployments stay only if a project keeps them. */
static void forget_old(struct marathon *m, size_t count, size_t old_count)
{
	struct ended *all = pk_alloc(count * sizeof(*all));
	json_auto_t *counts = json_object();
	struct deployment *d = TAILQ_FIRST(&m->ended);

	for (size_t k = 0; k < count; k++, d = TAILQ_NEXT(d, next))
		all[k] = (struct ended){ d, k >= old_count };
	qsort(all, count, sizeof(*all), newest_first);
	for (size_t k = 0; k < count; k++) {
		if (count_for_projects(m, all[k].d, counts) || all[k].is_recent)
			continue;
		record_remove(m, RECORD_DEPLOYMENT, all[k].d->id.text);
		TAILQ_REMOVE(&m->ended, all[k].d, next);
		deploy_free(m, all[k].d);
	}
	free(all);
}

void history_trim(struct marathon *m)
{
	size_t count = deploy_count(&m->ended), old_count = 0;
	int64_t before = m->history_from;
	const struct deployment *d;

	TAILQ_FOREACH (d, &m->ended, next) {
		if (count - old_count <= (size_t)m->options->versions_max)
			break;
		old_count++;
		m->history_from = most(m->history_from, d->version);
	}
	if (m->history_from == before)
		return;
	record_framework(m);
	forget_old(m, count, old_count);
}
