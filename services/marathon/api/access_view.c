/* Filters services, groups, deployments and events down to those that a caller may see. */
#include "marathon/api/access.h"

bool access_sees(const struct caller *caller, const char *id)
{
	return caller_may(caller, RIGHT_SERVICE_READ, id);
}

bool access_sees_group(const struct caller *caller, const char *id)
{
	return strcmp(id, "/") == 0 || caller_may_within(caller, RIGHT_SERVICE_READ, id);
}

bool access_sees_deployment(const struct caller *caller, const struct deployment *d)
{
	for (size_t k = 0; k < d->change_count; k++)
		if (access_sees(caller, d->changes[k].id))
			return true;
	return d->change_count == 0;
}

struct deployment access_part_of(const struct caller *caller, const struct deployment *d)
{
	static char elsewhere[] = ACCESS_HIDDEN_REASON;
	struct deployment part = *d;

	part.changes = pk_alloc((d->change_count + 1) * sizeof(*part.changes));
	part.change_count = 0;
	for (size_t k = 0; k < d->change_count; k++)
		if (access_sees(caller, d->changes[k].id))
			part.changes[part.change_count++] = d->changes[k];
	if (part.change_count < d->change_count && d->reason != NULL)
		part.reason = elsewhere;
	return part;
}

const char *access_event_subject(const json_t *event)
{
	static const char *const members[] = { "appId", "runSpecId", "podId", "groupId",
					       "appDefinition.id" };

	for (size_t k = 0; k < PK_COUNT(members); k++)
		if (value_text(event, members[k]) != NULL)
			return value_text(event, members[k]);
	return "/";
}

struct tally {
	size_t seen, hidden;
};

/* Returns owned: a copy of a part of a deployment's event, without hidden actions and definitions. */
static json_t *visible_part(const struct caller *caller, json_t *v, const char *key,
			    struct tally *tally)
{
	bool lists_services = strcmp(key, "actions") == 0 || strcmp(key, "apps") == 0 ||
			      strcmp(key, "pods") == 0;
	json_t *copy, *item;
	const char *name;
	size_t k;

	if (json_is_object(v)) {
		copy = json_object();
		json_object_foreach (v, name, item)
			json_object_set_new(copy, name, visible_part(caller, item, name, tally));
		return copy;
	}
	if (!json_is_array(v))
		return json_incref(v);
	copy = json_array();
	json_array_foreach (v, k, item) {
		const char *id = value_text_or(
			item, "app", value_text_or(item, "pod", value_text_or(item, "id", "/")));

		if (!lists_services) {
			json_array_append_new(copy, visible_part(caller, item, "", tally));
		} else if (access_sees(caller, id)) {
			json_array_append(copy, item);
			tally->seen++;
		} else {
			tally->hidden++;
		}
	}
	return copy;
}

json_t *access_filter_event(const struct caller *caller, const json_t *event)
{
	struct tally tally = { 0 };
	json_auto_t *copy = visible_part(caller, (json_t *)event, "", &tally);

	if (tally.hidden > 0)
		json_object_del(copy, "reason");
	return tally.seen > 0 || tally.hidden == 0 ? json_incref(copy) : NULL;
}
