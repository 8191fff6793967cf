/* The figures from which a client judges whether the version of a deployment stays up. */
#include "marathon/api/access.h"
#include "marathon/api/view.h"
#include "marathon/trouble.h"

static bool has_recent_ends(const struct marathon *m, const struct service *s)
{
	return s->streak.count > 0 && s->streak.configured_at == s->wanted->configured_at &&
	       m->now_ms - most(s->streak.last_at, s->launch_at) < TROUBLE_CALM_MS;
}

static void write_ends(struct pk_json *j, const struct marathon *m, const struct service *s,
		       const struct deployment *d)
{
	pk_json_object(j, "ends");
	pk_json_int(j, "count", s->streak.count);
	pk_json_int(j, "spanMs",
		    most(s->streak.last_at - most(s->streak.first_at, d->excused_at), 0));
	pk_json_bool(j, "current", s->streak.last_at >= d->version || s->launch_at > m->now_ms);
	if (!s->streak.finished && s->last_failure != NULL)
		value_write(j, "lastFailure", s->last_failure);
	pk_json_end(j);
}

static void write_service(struct pk_json *j, const struct marathon *m, const struct service *s,
			  const struct deployment *d, bool changed)
{
	const struct instance *i, *unready = NULL;
	int64_t newest_at = 0;
	int ready = 0;

	TAILQ_FOREACH (i, &s->instances, next) {
		if (i->goal != GOAL_RUN || i->phase != PHASE_RUNNING ||
		    i->spec->configured_at != s->wanted->configured_at)
			continue;
		newest_at = most(newest_at, i->started_at);
		if (instance_is_good(i))
			ready++;
		else
			unready = i;
	}
	pk_json_object(j, NULL);
	pk_json_str(j, "id", s->id);
	pk_json_bool(j, "changed", changed);
	pk_json_int(j, "ready", ready);
	pk_json_int(j, "wanted", s->wanted->instances);
	if (newest_at != 0)
		pk_json_int(j, "uptimeMs", most(m->now_ms - newest_at, 0));
	if (unready != NULL)
		pk_json_str(j, "unreadyTaskId", instance_task_id(unready, 0).text);
	if (has_recent_ends(m, s))
		write_ends(j, m, s, d);
	pk_json_end(j);
}

void view_stability(struct pk_json *j, struct marathon *m, const struct deployment *d,
		    const struct caller *caller)
{
	json_auto_t *changes = json_object();

	for (size_t k = 0; k < d->change_count; k++)
		value_set_add(changes, d->changes[k].id);
	pk_json_array(j, "stability");
	for (struct service *s = NULL; (s = service_below(m, "/", s)) != NULL;) {
		if (s->wanted == NULL || s->wanted->instances == 0)
			continue;
		bool changed = json_object_get(changes, s->id) != NULL;
		if ((changed || has_recent_ends(m, s)) && access_sees(caller, s->id))
			write_service(j, m, s, d, changed);
	}
	pk_json_end(j);
}
