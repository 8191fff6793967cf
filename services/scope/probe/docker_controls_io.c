#include "probe/docker_controls_io.h"

#include "probe/describe.h"
#include "probe/docker_streams_io.h"

#define GONE "The container has been removed."

static void answer_state(struct docker_job *j, const json_t *inspected)
{
	const char *state = "exited"; /* also if it has removed itself, as with --rm */

	if (value_flag(inspected, "State.Running") && !value_flag(inspected, "State.Restarting"))
		state = value_flag(inspected, "State.Paused") ? "paused" : "running";
	docker_job_answer(j, json_pack("{s{ss}}", "value", "state", state));
}

static void answer_removed(struct docker_job *j, const json_t *inspected)
{
	pk_ignore(inspected, "the inspection has only served to remove the node");
	docker_job_answer(j, json_pack("{ss}", "removedNode", j->call->node_id));
}

static void after_change(struct docker_job *j, const json_t *body)
{
	pk_ignore(body, "there is none");
	docker_job_inspect(j, strcmp(j->call->control, CONTROL_REMOVE) == 0 ? answer_removed
									    : answer_state);
}

static void answer_definition(struct docker_job *j, const json_t *inspected)
{
	const struct probe_container *c = inventory_find(j->probe->inventory,
							 pk_bytes_str(j->container_id));

	if (inspected == NULL || c == NULL)
		docker_job_refuse(j, 404, GONE);
	else
		docker_job_answer(
			j, json_pack("{so}", "value", describe_definition(inspected, &c->mask)));
}

static void read_definition(struct docker_job *j)
{
	docker_job_inspect(j, answer_definition);
}

static const struct control {
	const char *name;
	const char *states;                  /* in which it is offered */
	const char *method, *path;           /* of the request, below the container's own path */
	void (*start)(struct docker_job *j); /* in place of a request */
} controls[] = {
	{ CONTROL_START, "created exited", "POST", "/start", NULL },
	{ CONTROL_STOP, "running restarting", "POST", "/stop", NULL },
	{ CONTROL_RESTART, "running", "POST", "/restart", NULL },
	{ CONTROL_PAUSE, "running", "POST", "/pause", NULL },
	{ CONTROL_UNPAUSE, "paused", "POST", "/unpause", NULL },
	{ CONTROL_REMOVE, "created exited", "DELETE", "", NULL },
	{ CONTROL_ATTACH, "running", .start = docker_streams_attach },
	{ CONTROL_EXEC, "running", .start = docker_streams_open_terminal },
	{ CONTROL_RUN, "running", .start = docker_streams_run_command },
	{ CONTROL_DEFINITION, "created running paused restarting exited",
	  .start = read_definition },
};

void docker_controls_offer(struct map_node *n)
{
	const char *state = map_node_get(n, "docker_container_state");

	for (size_t i = 0; i < PK_COUNT(controls); i++)
		if (strstr(controls[i].states, state) != NULL)
			map_node_add_control(n, controls[i].name);
}

void docker_controls_run(struct call *c, const struct probe_container *container)
{
	const struct control *control = NULL;

	for (size_t i = 0; i < PK_COUNT(controls); i++)
		if (strcmp(controls[i].name, c->control) == 0)
			control = &controls[i];
	if (control == NULL)
		call_refuse(c, 400, "A Docker container has no control %.100s.", c->control);
	else if (!dockerd_is_connected(c->probe->dockerd))
		call_refuse(c, 503, "The Docker Engine of %s does not answer.", c->probe->hostname);
	else if (control->start != NULL)
		control->start(docker_job_new(c, container->id));
	else
		docker_job_ask(docker_job_new(c, container->id), after_change, NULL,
			       "%s /containers/%s%s", control->method, container->id,
			       control->path);
}
