#include "jobs/roles.h"

#include "mesosproto/group_path.h"

#define TARGET     "/roles"
#define FRESH_MS   1000 /* how much older than a run the quotas may be */
#define REFRESH_MS 5000

static bool has_group(const struct jobs *all, const struct run *r)
{
	return all->cfg.labels_paths && all->o.read != NULL && strcmp(r->job->path, "/") != 0;
}

const char *run_role(const struct jobs *all, const struct run *r)
{
	if (!has_group(all, r))
		return all->cfg.role;
	if (all->quotas.read_at + FRESH_MS < r->queued_at)
		return NULL;
	struct pk_bytes top = group_path_top(r->job->path);
	const json_t *role = json_object_getn(all->quotas.roles, (const char *)top.data, top.len);

	return role != NULL ? json_string_value(role) : all->cfg.role;
}

int64_t roles_step(struct jobs *all)
{
	int64_t due_at = ALARM_NEVER;
	const struct run *r;

	if (all->reconcile.order == 0) /* it has not subscribed yet */
		return ALARM_NEVER;
	if (all->now_ms <
	    most(all->quotas.asked_at, all->quotas.read_at)) /* the clock was set back */
		all->quotas.asked_at = all->quotas.read_at = 0;
	TAILQ_FOREACH (r, &all->queue, next_queued)
		if (has_group(all, r))
			due_at = least(due_at,
				       all->quotas.asked_at +
					       (run_role(all, r) == NULL ? FRESH_MS : REFRESH_MS));
	if (all->now_ms < due_at)
		return due_at;
	all->quotas.asked_at = all->now_ms;
	all->o.read(all->o.owner, TARGET);
	return all->now_ms + FRESH_MS;
}

/* Subscribing again could lose a launch that is on its way. */
static void update_framework(struct jobs *all)
{
	Mesos__Scheduler__Call__UpdateFramework update =
		MESOS__SCHEDULER__CALL__UPDATE_FRAMEWORK__INIT;
	Mesos__Scheduler__Call call = MESOS__SCHEDULER__CALL__INIT;
	struct pk_arena arena = { 0 };

	update.framework_info = jobs_framework_info(all, &arena);
	call.has_type = true;
	call.type = MESOS__SCHEDULER__CALL__TYPE__UPDATE_FRAMEWORK;
	call.update_framework = &update;
	all->o.call(all->o.owner, &call);
	all->suppressed = false;
	pk_arena_release(&arena);
}

/* Without an answer, the last quotas hold: jobs must not stop for that. */
bool roles_take_answer(struct jobs *all, const char *target, const json_t *answer)
{
	json_auto_t *limited = json_object();
	json_t *role;
	size_t k;

	if (strcmp(target, TARGET) != 0)
		return false;
	all->quotas.read_at = all->now_ms;
	all->revive = true;
	json_array_foreach (value_at(answer, "roles"), k, role) {
		const char *name = value_text(role, "name");

		if (name != NULL && strchr(name, '/') == NULL &&
		    json_object_size(value_at(role, "quota.limit")) > 0)
			json_object_set_new(limited, name, json_string(name));
	}
	if (answer != NULL && !json_equal(limited, all->quotas.roles)) {
		json_decref(all->quotas.roles);
		all->quotas.roles = json_incref(limited);
		update_framework(all);
	}
	return true;
}
