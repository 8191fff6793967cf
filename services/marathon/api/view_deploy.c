/* Deployments and their steps. */
#include "marathon/api/view.h"

static bool is_pod(const struct change *c)
{
	const struct spec *specs[] = { c->to, c->from, c->fallback };

	for (size_t k = 0; k < PK_COUNT(specs); k++)
		if (specs[k] != NULL)
			return specs[k]->pod;
	return false;
}

/* Returns the change's action in that step, or NULL if it has none. */
static json_t *action_in(const struct change *c, int step)
{
	static const char *const verbs[] = {
		[ACTION_STOP] = "Stop", [ACTION_SCALE] = "Scale", [ACTION_RESTART] = "Restart"
	};
	bool starts = step == c->deployment->start_step && c->from == NULL && c->to != NULL;

	if (!starts && step != c->step)
		return NULL;
	return json_pack("{ss+ ss}", "action", starts ? "Start" : verbs[c->action],
			 is_pod(c) ? "Pod" : "Application", is_pod(c) ? "pod" : "app", c->id);
}

static void add_action(json_t *steps, const struct change *c, int step)
{
	json_array_append_new(value_at(json_array_get(steps, (size_t)step), "actions"),
			      action_in(c, step));
}

json_t *view_steps(const struct deployment *d)
{
	json_t *steps = json_array();

	for (int step = 0; step < d->step_count; step++)
		json_array_append_new(steps, json_pack("{s[]}", "actions"));
	for (size_t k = 0; k < d->change_count; k++) {
		add_action(steps, &d->changes[k], d->start_step);
		add_action(steps, &d->changes[k], d->changes[k].step);
	}
	return steps;
}

json_t *view_current_step(const struct deployment *d)
{
	if (d->step_count == 0)
		return NULL;
	json_t *actions = json_array();
	for (size_t k = 0; k < d->change_count; k++) {
		json_t *action = action_in(&d->changes[k], d->step);

		if (action != NULL)
			json_array_append_new(actions, action);
	}
	return json_pack("{so}", "actions", actions);
}

static void write_affected(struct pk_json *j, const char *name, const struct deployment *d,
			   bool pods)
{
	pk_json_array(j, name);
	for (size_t k = 0; k < d->change_count; k++)
		if (is_pod(&d->changes[k]) == pods)
			pk_json_str(j, NULL, d->changes[k].id);
	pk_json_end(j);
}

static void write_current_actions(struct pk_json *j, const struct deployment *d)
{
	pk_json_array(j, "currentActions");
	for (const struct change *c = d->changes; c < d->changes + d->change_count; c++) {
		json_auto_t *action = c->service != NULL ? action_in(c, d->step) : NULL;
		const char *key;
		json_t *member;

		if (action == NULL)
			continue;
		pk_json_object(j, NULL);
		json_object_foreach (action, key, member)
			value_write(j, key, member);
		view_readiness(j, c->service);
		pk_json_end(j);
	}
	pk_json_end(j);
}

static void write_progress(struct pk_json *j, const struct marathon *m, const struct deployment *d)
{
	int64_t ready = 0, wanted = 0, old = 0;

	for (const struct change *c = d->changes; c < d->changes + d->change_count; c++) {
		struct instance_counts counts = change_is_current(c)
							? count_instances(m, c->service)
							: (struct instance_counts){ 0 };
		int instances = c->to != NULL ? c->to->instances : 0;

		wanted += instances;
		ready += c->done || d->state == DEPLOY_SUCCEEDED
				 ? instances
				 : least(counts.fresh_good, instances);
		old += counts.old + counts.leaving;
	}
	pk_json_object(j, "progress");
	pk_json_int(j, "ready", ready);
	pk_json_int(j, "wanted", wanted);
	pk_json_int(j, "old", old);
	pk_json_end(j);
}

static void write_status(struct pk_json *j, const struct marathon *m, const struct deployment *d)
{
	static const char *const states[] = { [DEPLOY_RUNNING] = "running",
					      [DEPLOY_PAUSED] = "paused",
					      [DEPLOY_SUCCEEDED] = "succeeded",
					      [DEPLOY_FAILED] = "failed" };
	const char *state = states[d->state];
	struct pk_buf sentence = PK_BUF_INIT;

	for (size_t k = 0; k < d->change_count; k++)
		if (d->state == DEPLOY_RUNNING && d->changes[k].awaits_approval)
			state = "awaitingApproval";
	explain_deployment(m, d, &sentence);
	pk_json_str(j, "state", state);
	pk_json_bytes(j, "explanation", pk_buf_bytes(&sentence));
	write_progress(j, m, d);
	pk_buf_release(&sentence);
}

static bool has_rollout(const struct deployment *d)
{
	for (const struct change *c = d->changes; c < d->changes + d->change_count; c++)
		if ((c->to != NULL && c->to->rollout.given) ||
		    (c->from != NULL && c->from->rollout.given))
			return true;
	return false;
}

void view_deployment_members(struct pk_json *j, const struct marathon *m,
			     const struct deployment *d, unsigned embed)
{
	json_auto_t *steps = view_steps(d);

	pk_json_str(j, "id", d->id.text);
	stamp_write(j, "version", d->version);
	write_affected(j, "affectedApps", d, false);
	write_affected(j, "affectedPods", d, true);
	value_write(j, "steps", steps);
	write_current_actions(j, d);
	pk_json_int(j, "currentStep", least(d->step + 1, d->step_count));
	pk_json_int(j, "totalSteps", d->step_count);
	if ((embed & EMBED_STATUS) || has_rollout(d))
		write_status(j, m, d);
}
