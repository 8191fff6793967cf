/*
 * paddock app list, show and logs.
 */
#include "cli/apps/app_io.h"

#include <stdio.h>

#include "base/mem.h"
#include "cli/apps/app_balancer_io.h"
#include "cli/apps/app_search_io.h"
#include "cli/tasks/output_io.h"
#include "net/relay.h"

#define DETAILS "?embed=app.tasks&embed=app.counts&embed=app.deployments&embed=app.lastTaskFailure"

char *app_target(const char *kind, const char *id, const char *rest)
{
	struct pk_buf encoded = PK_BUF_INIT;

	net_url_add(&encoded, id + strspn(id, "/"));
	char *target = pk_asprintf("/v2/%s/%s%s", kind, pk_buf_str(&encoded), rest);
	pk_buf_release(&encoded);
	return target;
}

int app_get(struct remote *r, const char *id, const char *rest, json_t **answer)
{
	if (id[strspn(id, "/")] == '\0' || strchr(id, '*') != NULL)
		return pk_err_set(&r->err, PK_EINVAL, "name one app: see paddock app list");
	char *target = app_target("apps", id, rest);
	int rc = remote_scheduler(r, &(struct request){ .target = target }, answer);

	free(target);
	if (rc == PK_ENOENT)
		return pk_err_set(&r->err, rc, "there is no app %s: see paddock app list", id);
	return rc;
}

void app_explain_wait(const json_t *entry, struct pk_buf *out)
{
	const char *explanation = doc_text(entry, "processedOffersSummary.explanation");
	size_t count = (size_t)value_int(entry, "count");

	if (count == 0)
		return;
	pk_buf_printf(out, "%s%s: %s", doc_text(entry, "app.id"), doc_text(entry, "pod.id"),
		      explanation);
	if (*explanation != '\0')
		return;
	pk_buf_printf(out, "%zu instance%s waiting. ", count, plural(count));
	DOC_EACH (step, value_at(entry, "processedOffersSummary.rejectSummaryLastOffers")) {
		if (value_real(step.at, "declined") > 0)
			pk_buf_printf(out, "%s: %.0f of %.0f offers. ", doc_text(step.at, "reason"),
				      value_real(step.at, "declined"),
				      value_real(step.at, "processed"));
	}
}

static const char *app_state(const json_t *app)
{
	if (value_count(app, "deployments") > 0)
		return "deploying";
	if (value_int(app, "tasksUnhealthy") > 0)
		return "unhealthy";
	if (value_int(app, "tasksRunning") < value_int(app, "instances"))
		return "waiting";
	return value_int(app, "instances") == 0 ? "suspended" : "running";
}

static void add_app(struct table *t, const json_t *app)
{
	struct pk_buf ports = PK_BUF_INIT;

	DOC_EACH (port, value_at(app, "portDefinitions"))
		pk_buf_printf(&ports, "%s%.0f", ports.len > 0 ? "," : "",
			      value_real(port.at, "port"));
	DOC_EACH (port, value_at(app, "container.portMappings"))
		pk_buf_printf(&ports, "%s%.0f", ports.len > 0 ? "," : "",
			      value_real(port.at, "servicePort"));
	table_text(t, doc_text(app, "id"));
	table_text(t, app_state(app));
	table_cell(t, "%.0f/%.0f", value_real(app, "tasksRunning"), value_real(app, "instances"));
	if (value_count(app, "healthChecks") > 0)
		table_cell(t, "%.0f", value_real(app, "tasksHealthy"));
	else
		table_text(t, "");
	table_cell(t, "%g", value_real(app, "cpus"));
	table_text(t, amount_size(value_real(app, "mem")).text);
	table_take(t, &ports);
	table_cell(t, "%.50s", value_text_or(app, "container.docker.image", doc_text(app, "cmd")));
}

#define APP_HEADINGS "app state running healthy cpus mem ports runs"

int cmd_app_list(struct remote *r)
{
	struct request request = { .target = "/v2/apps?embed=apps.counts&embed=apps.deployments" };
	json_t *answer = NULL;
	int rc = remote_scheduler(r, &request, &answer);

	if (rc == 0 && r->cli->set.json) {
		doc_print(value_at(answer, "apps"));
	} else if (rc == 0) {
		struct table t = table_new(APP_HEADINGS);

		DOC_EACH (app, value_at(answer, "apps"))
			add_app(&t, app.at);
		table_print(&t, "no apps; paddock app deploy FILE starts one");
	}
	json_decref(answer);
	return rc;
}

static const char *instance_health(const json_t *task)
{
	DOC_EACH (result, value_at(task, "healthCheckResults")) {
		if (!value_flag(result.at, "alive"))
			return "unhealthy";
	}
	return value_count(task, "healthCheckResults") > 0 ? "healthy" : "";
}

static void print_instances(const json_t *tasks)
{
	struct table t = table_new("instance state health version address");

	DOC_EACH (task, tasks) {
		struct pk_buf address = PK_BUF_INIT;

		pk_buf_printf(&address, "%s%s", doc_text(task.at, "host"),
			      value_count(task.at, "ports") > 0 ? ":" : "");
		doc_join(value_at(task.at, "ports"), &address);
		table_text(&t, doc_text(task.at, "id"));
		table_text(&t, task_state_word(doc_text(task.at, "state")).text);
		table_text(&t, instance_health(task.at));
		table_text(&t, doc_text(task.at, "version"));
		table_take(&t, &address);
	}
	table_print(&t, "no instances");
}

static void print_autoscaling(struct remote *r, const char *id)
{
	char *target = pk_asprintf("/v2/autoscale%s", id);
	json_t *state = NULL;

	if (remote_scheduler(r, &(struct request){ .target = target }, &state) == 0) {
		struct table t = table_new("autoscaled from to reason");

		DOC_EACH (step, value_at(state, "steps")) {
			table_text(&t, doc_text(step.at, "version"));
			table_cell(&t, "%.0f", value_real(step.at, "from"));
			table_cell(&t, "%.0f", value_real(step.at, "to"));
			table_text(&t, doc_text(step.at, "reason"));
		}
		putchar('\n');
		table_print(&t, "autoscaling has made no step yet");
		cli_say("autoscaling from %.0f to %.0f instances: %s",
			value_real(state, "autoscale.min"), value_real(state, "autoscale.max"),
			doc_text(state, "status"));
	}
	json_decref(state);
	free(target);
}

/* Returns owned: the deployment that changes the app, or NULL if there is none or the scheduler cannot show it. */
static json_t *deployment_of(struct remote *r, const json_t *app)
{
	const char *id = value_text(doc_last(value_at(app, "deployments")), "id");
	json_t *deployment = NULL;

	if (id == NULL)
		return NULL;
	char *target = app_target("deployments", id, "");
	pk_ignore(remote_scheduler(r, &(struct request){ .target = target }, &deployment),
		  "Marathon has no such route");
	free(target);
	return deployment;
}

static void print_waiting(struct remote *r, const json_t *app)
{
	json_auto_t *deployment = deployment_of(r, app);
	json_auto_t *queue = NULL;
	const char *progress = doc_text(deployment, "explanation");
	struct pk_buf why = PK_BUF_INIT;

	if (*progress != '\0')
		cli_say("deployment: %s", progress);
	if (remote_scheduler(r, &(struct request){ .target = APP_QUEUE }, &queue) != 0)
		return;
	const json_t *entry = doc_find(value_at(queue, "queue"), "app.id", doc_text(app, "id"));
	const char *reason = doc_text(entry, "processedOffersSummary.explanation");

	if (*reason == '\0' || strstr(progress, reason) == NULL)
		app_explain_wait(entry, &why);
	if (why.len > 0)
		cli_say("%s", pk_buf_str(&why));
	pk_buf_release(&why);
}

/* A task that was refused or dropped before its start has no output. */
static void print_failure(const json_t *failure)
{
	bool has_output = !value_is(failure, "state", "TASK_ERROR") &&
			  !value_is(failure, "state", "TASK_DROPPED");

	cli_say("last failure at %s: %s%s%s", doc_text(failure, "timestamp"),
		doc_text(failure, "message"), has_output ? "; see paddock logs " : "",
		has_output ? doc_text(failure, "taskId") : "");
}

static void print_app(struct remote *r, const json_t *app)
{
	struct table t = table_new(APP_HEADINGS);

	add_app(&t, app);
	table_print(&t, "");
	putchar('\n');
	print_instances(value_at(app, "tasks"));
	if (value_at(app, "autoscale") != NULL)
		print_autoscaling(r, doc_text(app, "id"));
	print_waiting(r, app);
	if (value_at(app, "lastTaskFailure") != NULL)
		print_failure(value_at(app, "lastTaskFailure"));
}

int cmd_app_show(struct remote *r)
{
	json_t *answer = NULL;
	int rc = app_get(r, r->cli->args.items[0], DETAILS, &answer);

	if (rc == 0 && r->cli->set.json)
		doc_print(value_at(answer, "app"));
	else if (rc == 0)
		print_app(r, value_at(answer, "app"));
	if (rc == 0 && !r->cli->set.json)
		app_note_balancer_problems(r, value_at(answer, "app"));
	json_decref(answer);
	return rc;
}

static int add_task(struct remote *r, const char *id, json_t *tasks)
{
	json_t *task = NULL;
	int rc = task_find(r, id, &task);

	json_array_append_new(tasks, task);
	return rc == PK_ENOENT ? 0 : rc; /* the master hears of it a moment later */
}

/* An app that keeps failing has no instance most of the time: then its last failure is shown. */
static int find_instances(struct remote *r, const json_t *seen, json_t *tasks)
{
	json_t *answer = NULL;
	int rc = app_get(r, r->cli->args.items[0], DETAILS, &answer);
	const char *failed = value_text(answer, "app.lastTaskFailure.taskId");

	DOC_EACH (instance, value_at(answer, "app.tasks")) {
		if (rc == 0 && json_object_get(seen, doc_text(instance.at, "id")) == NULL)
			rc = add_task(r, doc_text(instance.at, "id"), tasks);
	}
	if (rc == 0 && failed != NULL && value_int(answer, "app.tasksRunning") == 0)
		rc = add_task(r, failed, tasks);
	json_decref(answer);
	return rc;
}

int cmd_app_logs(struct remote *r)
{
	if (r->cli->set.output_since != NULL || r->cli->set.output_text != NULL)
		return app_search(r);
	int rc = remote_masters_of_scheduler(r);

	return rc == 0 ? output_show(r, find_instances, true) : rc;
}
