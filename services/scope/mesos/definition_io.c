/*
 * The definition: {"task": as the master has it, "app" or "pod": as the scheduler has it}.
 */
#include "api/answer_io.h"
#include "base/encode.h"
#include "mesos/control_action_io.h"
#include "mesos/keys.h"
#include "report/masking.h"

struct definition {
	struct control_action control_action;
	json_t *value;
};

static void finish(struct definition *d)
{
	mask_definition(d->value);
	control_action_answer(&d->control_action, json_incref(d->value));
}

static void on_app(void *owner, const struct net_http_answer *a, const struct pk_err *err)
{
	static const char *const passing[] = { "tasks", "lastTaskFailure", "deployments" };
	struct definition *d = owner;

	if (!control_action_succeeded(&d->control_action, a, err))
		return;
	json_auto_t *answer = value_parse(a->body, NULL);
	json_t *app = d->control_action.is_pod ? answer : value_at(answer, "app");

	for (size_t i = 0; i < PK_COUNT(passing); i++)
		json_object_del(app, passing[i]);
	json_object_set(d->value, d->control_action.is_pod ? "pod" : "app", app);
	finish(d);
}

static void ask_scheduler(struct definition *d)
{
	static const struct net_http_call_ops ops = { .on_done = on_app };
	struct pk_buf target = PK_BUF_INIT;

	if (!control_action_connect(&d->control_action, AT_SCHEDULER))
		return;
	pk_buf_add_str(&target, d->control_action.is_pod ? "/v2/pods" : "/v2/apps");
	pk_percent_encode(d->control_action.app_id, PK_PERCENT_UNRESERVED "/", &target);
	control_action_call(&d->control_action,
			    (struct net_http_ask){ .target = pk_buf_str(&target) }, MEDIA_JSON,
			    &ops);
	pk_buf_release(&target);
}

static void on_task(void *owner, const struct net_http_answer *a, const struct pk_err *err)
{
	struct definition *d = owner;

	if (!control_action_succeeded(&d->control_action, a, err))
		return;
	json_auto_t *answer = value_parse(a->body, NULL);

	if (json_object_set(d->value, "task", json_array_get(value_at(answer, "tasks"), 0)) != 0)
		control_action_fail(&d->control_action, 404, "The master does not show this task.");
	else if (d->control_action.app_id != NULL)
		ask_scheduler(d);
	else
		finish(d);
}

static void ask_master(struct control_action *e)
{
	static const struct net_http_call_ops ops = { .on_done = on_task };
	struct pk_buf target = PK_BUF_INIT;

	if (!control_action_connect(e, AT_MASTER))
		return;
	pk_buf_add_str(&target, "/tasks?framework_id=");
	pk_percent_encode(map_node_get(&e->task, KEY_FRAMEWORK_ID), PK_PERCENT_UNRESERVED, &target);
	pk_buf_add_str(&target, "&task_id=");
	pk_percent_encode(map_node_get(&e->task, KEY_TASK_ID), PK_PERCENT_UNRESERVED, &target);
	control_action_call(e, (struct net_http_ask){ .target = pk_buf_str(&target) }, MEDIA_JSON,
			    &ops);
	pk_buf_release(&target);
}

static void release(struct control_action *e)
{
	json_decref(((struct definition *)e)->value);
}

void control_action_definition(struct mesos_cluster *c, const struct subject *s,
			       struct control_call *call)
{
	struct definition *d = control_action_new(c, sizeof(*d), s, call);

	if (d == NULL)
		return;
	d->value = json_object();
	d->control_action.release = release;
	if (s->task != NULL)
		ask_master(&d->control_action);
	else
		ask_scheduler(d);
}
