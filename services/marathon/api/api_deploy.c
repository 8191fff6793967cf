/* /v2/deployments and /v2/queue */
#include "marathon/api/api.h"

static void write_deployment(struct api_call *c, const struct deployment *d, unsigned embed,
			     bool with_stability)
{
	struct deployment part = access_part_of(c->caller, d);

	pk_json_object(c->j, NULL);
	view_deployment_members(c->j, c->m, &part, embed);
	if (with_stability)
		view_stability(c->j, c->m, d, c->caller);
	pk_json_end(c->j);
	free(part.changes);
}

void api_deployments_list(struct api_call *c)
{
	unsigned embed = api_embeds(c);
	const struct deployment *d;

	pk_json_array(c->j, NULL);
	TAILQ_FOREACH (d, &c->m->running, next)
		if (access_sees_deployment(c->caller, d))
			write_deployment(c, d, embed, false);
	pk_json_end(c->j);
}

void api_deployment_show(struct api_call *c)
{
	const struct deployment *d = deploy_find(&c->m->running, c->part);

	if (d == NULL)
		d = deploy_find(&c->m->ended, c->part);
	if (d != NULL && access_sees_deployment(c->caller, d))
		write_deployment(c, d, EMBED_STATUS, api_flag(c, "stability", false));
	else
		rest_error(c->reply, 404, "DeploymentPlan %s does not exist", c->part);
}

static bool may_roll_back(struct api_call *c, const struct deployment *d)
{
	return access_may_undo(c->caller, d, c->reply) &&
	       access_admit(c->m, c->request->gate, d, true, c->reply) &&
	       gate_pass(c->request->gate, c->reply);
}

static bool may_roll_back_to_serving(struct api_call *c, const struct deployment *d)
{
	struct deployment copy = *d;

	copy.changes = pk_memdup(d->changes, d->change_count * sizeof(*d->changes));
	for (size_t k = 0; k < copy.change_count; k++)
		if (copy.changes[k].fallback != NULL)
			copy.changes[k].from = copy.changes[k].fallback;
	bool may = may_roll_back(c, &copy);
	free(copy.changes);
	return may;
}

/* Rolls back c->deployment, or only one of its changes. */
static void roll_back(struct api_call *c, struct change *only, unsigned how)
{
	char *reason = pk_asprintf("Deployment %s was rolled back on request.", c->part);

	if (only != NULL)
		c->deployment = deploy_split(c->m, only, reason);
	c->deployment = deploy_roll_back(c->m, c->deployment, reason, how, &c->edit.faults);
	free(reason);
	if (c->deployment != NULL)
		api_deployed(c);
	else
		api_faults(c);
}

void api_deployment_cancel(struct api_call *c)
{
	if (api_flag(c, "force", false)) {
		deploy_cancel(c->m, c->deployment,
			      "It was cancelled on request, without rollback.");
		c->reply->status = 202;
		return;
	}
	bool to_serving = api_flag(c, "serving", false);

	if ((to_serving ? may_roll_back_to_serving : may_roll_back)(c, c->deployment))
		roll_back(c, NULL,
			  (c->edit.keep_volumes ? ROLLBACK_KEEPS_VOLUMES : 0) |
				  (to_serving ? ROLLBACK_TO_FALLBACK : 0));
}

void api_deployment_undo_change(struct api_call *c)
{
	const char *id = rest_param(c->request, "id");

	free(c->id);
	c->id = id_resolve("/", id != NULL ? id : "");
	if (!api_may(c, RIGHT_SERVICE_UPDATE, c->id))
		return;
	const struct service *s = service_find(c->m, c->id);
	if (s == NULL || s->change == NULL ||
	    strcmp(s->change->deployment->id.text, c->part) != 0) {
		rest_error(c->reply, 404, "No running deployment %s changes '%s'.", c->part, c->id);
		return;
	}
	struct change only = *s->change;
	/* A change that was taken over from a superseded deployment has its start in `fallback`. */
	bool taken_over = only.from == only.to && only.fallback != NULL;

	if (taken_over)
		only.from = only.fallback;
	if (!may_roll_back(c, &(struct deployment){ .changes = &only, .change_count = 1 }))
		return;
	c->deployment = only.deployment;
	bool is_alone = c->deployment->change_count == 1 &&
			json_object_size(c->deployment->groups) == 0;
	roll_back(c, is_alone ? NULL : s->change,
		  ROLLBACK_KEEPS_VOLUMES | (taken_over ? ROLLBACK_TO_FALLBACK : 0));
}

static void set_state(struct api_call *c, enum deploy_state state)
{
	if (c->deployment->state != state)
		deploy_set_state(c->m, c->deployment, state);
	api_deployment_show(c);
}

void api_deployment_pause(struct api_call *c)
{
	set_state(c, DEPLOY_PAUSED);
}

void api_deployment_resume(struct api_call *c)
{
	set_state(c, DEPLOY_RUNNING);
}

/* An approval may come before the batch is healthy; it holds for the current step. */
void api_deployment_approve(struct api_call *c)
{
	struct deployment *d = c->deployment;

	for (struct change *change = d->changes; change < d->changes + d->change_count; change++) {
		d->approved |= change_is_current(change) && change_is_gated(change) &&
			       change->to->rollout.approve;
		change->awaits_approval = false;
	}
	if (!d->approved) {
		rest_error(c->reply, 409, "The current step of deployment %s needs no approval.",
			   d->id.text);
		return;
	}
	deploy_set_state(c->m, d, d->state);
	api_deployment_show(c);
}

void api_queue_list(struct api_call *c)
{
	unsigned embed = api_embeds(c);
	const struct demand *d;

	pk_json_object(c->j, NULL);
	pk_json_array(c->j, "queue");
	TAILQ_FOREACH (d, &c->m->queue, next)
		if (access_sees(c->caller, d->service->id))
			view_demand(c->j, c->m, d, embed);
	pk_json_end(c->j);
	pk_json_end(c->j);
}

void api_queue_reset(struct api_call *c)
{
	if (service_wanted(c->m, c->id) != NULL)
		service_reset_delay(c->m, c->service);
	else
		rest_error(c->reply, 404, "App '%s' does not exist", c->id);
}
