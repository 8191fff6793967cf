/*
 * The definition: {"task": as the master has it, "app" or "pod": as the scheduler has it}.
 */
#include "api/answer_io.h"
#include "base/encode.h"
#include "mesos/errand_io.h"
#include "mesos/keys.h"
#include "report/masking.h"

struct definition {
	struct errand errand;
	json_t *value;
};

static void finish(struct definition *d)
{
	mask_definition(d->value);
	errand_answer(&d->errand, json_incref(d->value));
}

static void on_app(void *owner, const struct net_http_answer *a, const struct pk_err *err)
{
	static const char *const passing[] = { "tasks", "lastTaskFailure", "deployments" };
	struct definition *d = owner;

	if (!errand_succeeded(&d->errand, a, err))
		return;
	json_auto_t *answer = value_parse(a->body, NULL);
	json_t *app = d->errand.is_pod ? answer : value_at(answer, "app");

	for (size_t i = 0; i < PK_COUNT(passing); i++)
		json_object_del(app, passing[i]);
	json_object_set(d->value, d->errand.is_pod ? "pod" : "app", app);
	finish(d);
}

static void ask_scheduler(struct definition *d)
{
	static const struct net_http_call_ops ops = { .on_done = on_app };
	struct pk_buf target = PK_BUF_INIT;

	if (!errand_connect(&d->errand, AT_SCHEDULER))
		return;
	pk_buf_add_str(&target, d->errand.is_pod ? "/v2/pods" : "/v2/apps");
	pk_percent_encode(d->errand.app_id, PK_PERCENT_UNRESERVED "/", &target);
	errand_call(&d->errand, (struct net_http_ask){ .target = pk_buf_str(&target) }, MEDIA_JSON,
		    &ops);
	pk_buf_release(&target);
}

static void on_task(void *owner, const struct net_http_answer *a, const struct pk_err *err)
{
	struct definition *d = owner;

	if (!errand_succeeded(&d->errand, a, err))
		return;
	json_auto_t *answer = value_parse(a->body, NULL);

	if (json_object_set(d->value, "task", json_array_get(value_at(answer, "tasks"), 0)) != 0)
		errand_fail(&d->errand, 404, "The master does not show this task.");
	else if (d->errand.app_id != NULL)
		ask_scheduler(d);
	else
		finish(d);
}

static void ask_master(struct errand *e)
{
	static const struct net_http_call_ops ops = { .on_done = on_task };
	struct pk_buf target = PK_BUF_INIT;

	if (!errand_connect(e, AT_MASTER))
		return;
	pk_buf_add_str(&target, "/tasks?framework_id=");
	pk_percent_encode(map_node_get(&e->task, KEY_FRAMEWORK_ID), PK_PERCENT_UNRESERVED, &target);
	pk_buf_add_str(&target, "&task_id=");
	pk_percent_encode(map_node_get(&e->task, KEY_TASK_ID), PK_PERCENT_UNRESERVED, &target);
	errand_call(e, (struct net_http_ask){ .target = pk_buf_str(&target) }, MEDIA_JSON, &ops);
	pk_buf_release(&target);
}

static void release(struct errand *e)
{
	json_decref(((struct definition *)e)->value);
}

void errand_definition(struct mesos_cluster *c, const struct subject *s, struct control_call *call)
{
	struct definition *d = errand_new(c, sizeof(*d), s, call);

	if (d == NULL)
		return;
	d->value = json_object();
	d->errand.release = release;
	if (s->task != NULL)
		ask_master(&d->errand);
	else
		ask_scheduler(d);
}
