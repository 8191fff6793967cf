/* /v2/pods */
#include "marathon/api/api.h"

static void write_pods(struct api_call *c, bool with_status)
{
	pk_json_array(c->j, NULL);
	for (struct service *s = NULL; (s = api_next(c, "/", s)) != NULL;) {
		if (s->wanted == NULL || !s->wanted->pod)
			continue;
		if (with_status)
			view_pod_status(c->j, c->m, s);
		else
			view_spec(c->j, NULL, s->wanted);
	}
	pk_json_end(c->j);
}

void api_pods_list(struct api_call *c)
{
	write_pods(c, false);
}

void api_pods_status(struct api_call *c)
{
	write_pods(c, true);
}

void api_pod_show(struct api_call *c)
{
	view_spec(c->j, NULL, service_wanted(c->m, c->id));
}

void api_pod_status(struct api_call *c)
{
	view_pod_status(c->j, c->m, c->service);
}

static bool deploy_pod(struct api_call *c, const char *event)
{
	edit_read(&c->edit, c->id, c->body, EDIT_POD);
	if (!api_commit(c, false))
		return false;
	event_send(c->m, event, api_origin(c));
	api_pod_show(c);
	return true;
}

void api_pod_create(struct api_call *c)
{
	if (api_new_id(c) && deploy_pod(c, "pod_created_event"))
		api_created(c, "pods", c->id);
}

void api_pod_update(struct api_call *c)
{
	char *id = id_resolve("/", value_text_or(c->body, "id", c->id));

	if (strcmp(id, c->id) != 0)
		rest_error(c->reply, 400,
			   "The path names '%s' and the definition '%.200s': make them the same.",
			   c->id, id);
	else
		deploy_pod(c, "pod_updated_event");
	free(id);
}

void api_pod_delete(struct api_call *c)
{
	edit_remove(&c->edit, c->id);
	if (api_commit(c, false))
		event_send(c->m, "pod_deleted_event", api_origin(c));
}

static bool kill_instance(struct api_call *c, const char *id)
{
	struct instance *i = instance_find(c->m, id);

	if (i == NULL || i->service != c->service)
		return false;
	stop_instance(c->m, i, api_flag(c, "wipe", false));
	view_pod_instance(c->j, i);
	return true;
}

void api_pod_instance_kill(struct api_call *c)
{
	if (!kill_instance(c, c->part))
		rest_error(c->reply, 404, "Instance '%s' does not exist", c->part);
}

void api_pod_instances_kill(struct api_call *c)
{
	const json_t *ids = api_ids(c, NULL);

	if (ids == NULL)
		return;
	pk_json_array(c->j, NULL);
	for (size_t k = 0; k < json_array_size(ids); k++)
		kill_instance(c, json_string_value(json_array_get(ids, k)));
	pk_json_end(c->j);
}
