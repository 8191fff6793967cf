/* /v2/deployments and /v2/queue */
#include "marathon/api/api.h"

static void write_deployment(struct api_call *c, const struct deployment *d, unsigned embed)
{
	struct deployment part = access_part_of(c->caller, d);

	view_deployment(c->j, c->m, &part, embed);
	free(part.changes);
}

void api_deployments_list(struct api_call *c)
{
	unsigned embed = api_embeds(c);
	const struct deployment *d;

	pk_json_array(c->j, NULL);
	TAILQ_FOREACH (d, &c->m->running, next)
		if (access_sees_deployment(c->caller, d))
			write_deployment(c, d, embed);
	pk_json_end(c->j);
}

void api_deployment_show(struct api_call *c)
{
	const struct deployment *d = deploy_find(&c->m->running, c->part);

	if (d == NULL)
		d = deploy_find(&c->m->ended, c->part);
	if (d != NULL && access_sees_deployment(c->caller, d))
		write_deployment(c, d, EMBED_STATUS);
	else
		rest_error(c->reply, 404, "DeploymentPlan %s does not exist", c->part);
}

void api_deployment_cancel(struct api_call *c)
{
	if (api_flag(c, "force", false)) {
		deploy_cancel(c->m, c->deployment,
			      "It was cancelled on request, without rollback.");
		c->reply->status = 202;
		return;
	}
	if (!access_may_undo(c->caller, c->deployment, c->reply) ||
	    !access_admit(c->m, c->request->gate, c->deployment, true, c->reply) ||
	    !gate_pass(c->request->gate, c->reply))
		return;
	char *reason = pk_asprintf("Deployment %s was rolled back on request.", c->part);
	c->deployment = deploy_roll_back(c->m, c->deployment, reason, false, &c->edit.faults);
	free(reason);
	if (c->deployment != NULL)
		api_deployed(c);
	else
		api_faults(c);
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
