/*
 * Earlier versions of a group. None is stored: it is the present with the later deployments undone, so
 * a change to one app never rewrites its group.
 */
#include "marathon/edit.h"

static bool is_within(const char *id, const char *group)
{
	return strcmp(id, group) == 0 || id_is_below(id, group);
}

const struct deployment *history_newest_before(struct marathon *m, int64_t version)
{
	const struct deployments *lists[] = { &m->running, &m->ended };
	const struct deployment *d, *newest = NULL;

	for (size_t k = 0; k < PK_COUNT(lists); k++)
		TAILQ_FOREACH (d, lists[k], next)
			if (d->version < version &&
			    (newest == NULL || d->version > newest->version))
				newest = d;
	return newest;
}

static bool touches(const struct deployment *d, const char *group)
{
	const char *id;
	json_t *change;

	for (size_t k = 0; k < d->change_count; k++)
		if (id_is_below(d->changes[k].id, group))
			return true;
	json_object_foreach (d->groups, id, change) {
		if (is_within(id, group))
			return true;
	}
	return false;
}

json_t *history_versions(struct marathon *m, const char *group)
{
	int64_t current = group_find(m, group)->version;
	json_t *versions = json_pack("[o]", stamp_value(current));

	for (const struct deployment *d = history_newest_before(m, current);
	     d != NULL && d->version >= m->history_from; d = history_newest_before(m, d->version))
		if (touches(d, group))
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

	if (top == NULL || version < least(m->history_from, top->version) || version > m->version)
		return NULL;
	json_auto_t *services = json_object(), *groups = json_pack("{sO}", group, top->settings);
	for (struct service *s = NULL; (s = service_below(m, group, s)) != NULL;)
		if (s->wanted != NULL)
			json_object_set_new(services, s->id, json_integer(s->wanted->version));
	for (struct group *g = NULL; (g = group_below(m, group, g)) != NULL;)
		json_object_set(groups, g->id, g->settings);
	for (const struct deployment *d = history_newest_before(m, INT64_MAX);
	     d != NULL && d->version > version; d = history_newest_before(m, d->version))
		undo(d, group, services, groups);
	return json_object_get(groups, group) != NULL
		       ? json_pack("{sO sO}", "services", services, "groups", groups)
		       : NULL;
}
