#include "cause/blame.h"

#include <stdlib.h>

#include "cause/history.h"

/* The app learns of a change a moment after it happened, and the scheduler's clock may differ from its own. */
#define AFTER_MS 3000
#define JUST_MS                                                                                    \
	120000 /* a deliberate change this near explains more than the stops that it brings about */

bool change_is_minor(const json_t *change)
{
	return value_is(change, "kind", "started") || value_is(change, "kind", "stopped");
}

json_t *change_find(const json_t *list, const json_t *change)
{
	for (size_t i = json_array_size(list); i > 0; i--) {
		json_t *other = json_array_get(list, i - 1);

		if (value_int(other, "time") == value_int(change, "time") &&
		    value_is(other, "kind", value_str(change, "kind")) &&
		    value_is(other, "party.id", value_str(change, "party.id")))
			return other;
	}
	return NULL;
}

static bool is_about(const json_t *change, const json_t *incident, const char *end)
{
	const char *id = value_text(incident, end);

	return id != NULL && value_is(change, "party.id", id);
}

static bool is_about_server(const json_t *change, const json_t *incident)
{
	return is_about(change, incident, "to.id") || is_about(change, incident, "to_host");
}

static bool takes_away(const json_t *change)
{
	if (value_is(change, "kind", "scale"))
		return strtol(value_str(change, "to"), NULL, 10) <
		       strtol(value_str(change, "from"), NULL, 10);
	return value_is(change, "kind", "version") || value_is(change, "kind", "removed") ||
	       value_is(change, "kind", "oom") || value_is(change, "kind", "silent");
}

/* Returns how well the change could explain the break; 0 if it cannot. Of equals, the later one wins. */
static int weight(const json_t *change, const json_t *incident)
{
	bool is_near = value_int(incident, "since") - value_int(change, "time") <= JUST_MS;
	bool is_new = value_is(change, "kind", "created") || value_is(change, "kind", "started");

	if (!is_about_server(change, incident))
		return value_is(change, "kind", "version") ? 3 : is_new && is_near ? 1 : 0;
	if (takes_away(change))
		return is_near ? 5 : 4;
	if (value_is(change, "kind", "stopped"))
		return 4;
	return is_new && is_near ? 2 : 0;
}

/* Inserts the changes of `list` that concern the incident into `found`, which is ordered by time. */
static void gather(const json_t *incident, const json_t *list, json_t *found)
{
	int64_t since_ms = value_int(incident, "since");

	for (size_t i = 0; i < json_array_size(list); i++) {
		json_t *change = json_array_get(list, i);
		int64_t time_ms = value_int(change, "time");
		size_t at = json_array_size(found);

		if (time_ms < since_ms - HISTORY_BEFORE_MS || time_ms > since_ms + AFTER_MS ||
		    !(is_about_server(change, incident) || is_about(change, incident, "from.id")) ||
		    change_find(found, change) != NULL)
			continue;
		while (at > 0 && value_int(json_array_get(found, at - 1), "time") > time_ms)
			at--;
		json_array_insert_new(found, at, json_deep_copy(change));
	}
}

bool blame(json_t *incident, const json_t *changes, const json_t *minor)
{
	json_auto_t *found = json_array();
	json_t *cause = NULL, *change;
	int best = 1;
	size_t i;

	gather(incident, changes, found);
	gather(incident, minor, found);
	/* A restart, or the limit, may have taken a minor change from its list. */
	gather(incident, value_at(incident, "changes"), found);
	json_array_foreach (found, i, change) {
		int w = weight(change, incident);
		/* A change that follows the first failure may be the repair already. */
		bool is_late = cause != NULL &&
			       value_int(change, "time") > value_int(incident, "since");

		if (w > best || (w == best && !is_late)) {
			best = w;
			cause = change;
		}
	}
	while (json_array_size(found) > BLAME_CHANGES_MAX)
		json_array_remove(found, json_array_get(found, 0) == cause ? 1 : 0);
	if (json_equal(found, value_at(incident, "changes")))
		return false;
	json_object_set(incident, "changes", found);
	if (cause != NULL)
		json_object_set(incident, "cause", cause);
	return true;
}
