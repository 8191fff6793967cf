/*
 * paddock app list, show and logs.
 */
#include "cli/apps/app_io.h"

#include <stdio.h>

#include "base/mem.h"
#include "cli/apps/app_balancer_io.h"
#include "cli/apps/app_group_io.h"
#include "cli/apps/folder_io.h"
#include "cli/tasks/members.h"
#include "cli/tasks/output_io.h"
#include "net/http/relay.h"

#define DETAILS "?embed=app.tasks&embed=app.counts&embed=app.deployments&embed=app.lastTaskFailure"

char *app_target(const char *kind, const char *id, const char *rest)
{
	pk_buf_auto_t encoded = PK_BUF_INIT;

	net_url_add(&encoded, id + strspn(id, "/"));

	return pk_asprintf("/v2/%s/%s%s", kind, pk_buf_str(&encoded), rest);
}

int app_ask(struct remote *r, const char *kind, const char *id, struct request q, json_t **answer)
{
	return remote_send(r, remote_scheduler, q, answer, "/v2/%s/%s%s", kind,
			   remote_encode(r, id + strspn(id, "/")), q.target);
}

int app_read(struct remote *r, const char *kind, const char *id, const char *rest, json_t **answer)
{
	return app_ask(r, kind, id, (struct request){ .target = rest }, answer);
}

json_t *app_peek(struct remote *r, const char *fmt, ...)
{
	const struct pk_err before = r->err;
	pk_buf_auto_t target = PK_BUF_INIT;
	json_t *answer = NULL;
	va_list args;

	va_start(args, fmt);
	pk_buf_vprintf(&target, fmt, args);
	va_end(args);
	pk_ignore(remote_get(r, remote_scheduler, &answer, "%s", pk_buf_str(&target)),
		  "the caller does without the answer");
	r->err = before;
	return answer;
}

int app_get(struct remote *r, const char *id, const char *rest, json_t **answer)
{
	if (id[strspn(id, "/")] == '\0' || strchr(id, '*') != NULL)
		return pk_err_set(&r->err, PK_EINVAL, "name one app: see paddock app list");
	int rc = app_read(r, "apps", id, rest, answer);

	if (rc == PK_ENOENT)
		return pk_err_set(&r->err, rc, "there is no app %s: see paddock app list", id);
	return rc;
}

void app_explain_wait(const json_t *entry, struct pk_buf *out)
{
	const char *explanation = value_str(entry, "processedOffersSummary.explanation");
	size_t count = (size_t)value_int(entry, "count");

	if (count == 0)
		return;
	pk_buf_printf(out, "%s%s: %s", value_str(entry, "app.id"), value_str(entry, "pod.id"),
		      explanation);
	if (*explanation != '\0')
		return;
	pk_buf_printf(out, "%zu instance%s waiting. ", count, plural(count));
	DOC_EACH (step, value_at(entry, "processedOffersSummary.rejectSummaryLastOffers")) {
		if (value_real(step.at, "declined") > 0)
			pk_buf_printf(out, "%s: %.0f of %.0f offers. ",
				      value_str(step.at, "reason"), value_real(step.at, "declined"),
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
	table_text(t, value_str(app, "id"));
	table_text(t, app_state(app));
	table_cell(t, "%.0f/%.0f", value_real(app, "tasksRunning"), value_real(app, "instances"));
	if (value_count(app, "healthChecks") > 0)
		table_cell(t, "%.0f", value_real(app, "tasksHealthy"));
	else
		table_text(t, "");
	table_cell(t, "%g", value_real(app, "cpus"));
	table_text(t, amount_size(value_real(app, "mem")).text);
	table_take(t, &ports);
	table_cell(t, "%.50s", value_text_or(app, "container.docker.image", value_str(app, "cmd")));
}

#define APP_HEADINGS "app state running healthy cpus mem ports runs"

int cmd_app_list(struct remote *r)
{
	struct request request = { .target = "/v2/apps?embed=apps.counts&embed=apps.deployments" };
	json_auto_t *answer = NULL;
	int rc = remote_scheduler(r, &request, &answer);
	json_t *apps = value_at(answer, "apps");

	for (size_t k = json_array_size(apps); r->cli->args.count > 0 && k-- > 0;)
		if (!service_is_within(value_str(json_array_get(apps, k), "id"),
				       r->cli->args.items[0]))
			json_array_remove(apps, k);
	if (rc == 0 && r->cli->set.json) {
		doc_print(apps);
	} else if (rc == 0) {
		struct table t = table_new(APP_HEADINGS);

		DOC_EACH (app, apps)
			add_app(&t, app.at);
		table_print(&t, "no apps; paddock app deploy FILE starts one");
	}
	return rc;
}

static void print_autoscaling(struct remote *r, const char *id)
{
	json_auto_t *state = NULL;

	if (remote_get(r, remote_scheduler, &state, "/v2/autoscale%s", id) == 0) {
		struct table t = table_new("autoscaled from to reason");

		DOC_EACH (step, value_at(state, "steps")) {
			table_text(&t, value_str(step.at, "version"));
			table_cell(&t, "%.0f", value_real(step.at, "from"));
			table_cell(&t, "%.0f", value_real(step.at, "to"));
			table_text(&t, value_str(step.at, "reason"));
		}
		putchar('\n');
		table_print(&t, "autoscaling has made no step yet");
		cli_say("autoscaling from %.0f to %.0f instances: %s",
			value_real(state, "autoscale.min"), value_real(state, "autoscale.max"),
			value_str(state, "status"));
	}
}

static void print_waiting(struct remote *r, const json_t *app)
{
	const char *id = value_text(doc_last(value_at(app, "deployments")), "id");
	json_auto_t *deployment = NULL, *queue = NULL;
	pk_buf_auto_t why = PK_BUF_INIT;

	if (id != NULL)
		pk_ignore(app_read(r, "deployments", id, "", &deployment),
			  "Marathon has no such route");
	const char *progress = value_str(deployment, "explanation");

	if (*progress != '\0')
		cli_say("deployment: %s", progress);
	if (remote_scheduler(r, &(struct request){ .target = APP_QUEUE }, &queue) != 0)
		return;
	const json_t *entry = doc_find(value_at(queue, "queue"), "app.id", value_str(app, "id"));
	const char *reason = value_str(entry, "processedOffersSummary.explanation");

	if (*reason == '\0' || strstr(progress, reason) == NULL)
		app_explain_wait(entry, &why);
	if (why.len > 0)
		cli_say("%s", pk_buf_str(&why));
}

/* A task that was refused or dropped before its start has no output. */
static void print_failure(const json_t *failure)
{
	bool has_output = !value_is(failure, "state", "TASK_ERROR") &&
			  !value_is(failure, "state", "TASK_DROPPED");

	cli_say("last failure at %s: %s%s%s", value_str(failure, "timestamp"),
		value_str(failure, "message"), has_output ? "; see paddock logs " : "",
		has_output ? value_str(failure, "taskId") : "");
}

/* The label /shop/db:5432 has the name shopdb, followed by the scheduler's usual name. */
static void print_vip(const char *label)
{
	const char *port = strrchr(label, ':');
	pk_buf_auto_t name = PK_BUF_INIT;
	struct net_addr address;

	for (const char *c = label; port != NULL && c < port; c++)
		if (*c != '/')
			pk_buf_add_u8(&name, (uint8_t)*c);
	if (port != NULL)
		cli_say("address for tasks: %s%s%s", pk_buf_str(&name),
			*label == '[' || net_addr_parse(&address, pk_buf_str(&name), 0, NULL) == 0
				? ""
				: ".marathon.l4lb.thisdcos.directory",
			port);
}

/* Prints the names at which the app answers. */
static void print_addresses(const json_t *app)
{
	const json_t *mappings = value_at(app, "container.portMappings");
	const char *name = json_string_value(json_array_get(value_at(app, "dnsNames"), 0));

	if (name != NULL && json_array_size(mappings) == 0)
		cli_say("address for tasks: %s", name);
	DOC_EACH (port, mappings != NULL ? mappings : value_at(app, "portDefinitions")) {
		char host_label[48];

		if (name != NULL)
			cli_say("address for tasks: %s:%d", name,
				(int)value_int(port.at, "containerPort"));
		DOC_MEMBERS (value_at(port.at, "labels"), key, value)
			if (strncmp(key, "VIP", 3) == 0 && json_is_string(value))
				print_vip(json_string_value(value));
		if (value_flag(port.at, "publish"))
			cli_say("published: port %d of the cluster's machines",
				(int)value_int(port.at, "servicePort"));
		snprintf(host_label, sizeof(host_label), "labels.HAPROXY_%zu_VHOST", port.index);
		if (value_text(app, host_label) != NULL)
			cli_say("host name at the load balancer: %s", value_text(app, host_label));
	}
}

static void print_failing_checks(const json_t *app)
{
	json_auto_t *told = json_object();

	DOC_EACH (task, value_at(app, "tasks")) {
		const char *answer = value_text(task.at, "failingCheck");

		if (answer != NULL && value_set_add(told, answer))
			cli_say("the health check fails on %s: %s", value_str(task.at, "host"),
				answer);
	}
}

static void print_app(struct remote *r, const json_t *app)
{
	struct table t = table_new(APP_HEADINGS);

	add_app(&t, app);
	table_print(&t, "");
	putchar('\n');
	app_print_instances(r, app);
	print_addresses(app);
	app_print_member_fields(app);
	if (value_at(app, "autoscale") != NULL)
		print_autoscaling(r, value_str(app, "id"));
	print_failing_checks(app);
	print_waiting(r, app);
	if (value_at(app, "lastTaskFailure") != NULL)
		print_failure(value_at(app, "lastTaskFailure"));
}

int cmd_app_show(struct remote *r)
{
	json_auto_t *answer = NULL;
	int rc = app_get(r, r->cli->args.items[0], DETAILS, &answer);
	json_auto_t *apps = rc == PK_ENOENT ? app_group_members(r, r->cli->args.items[0]) : NULL;

	if (rc != 0 && apps == NULL)
		return rc;
	if (r->cli->set.json) {
		doc_print(apps != NULL ? apps : value_at(answer, "app"));
		return 0;
	}
	DOC_EACH (app, apps) {
		if (app.index > 0)
			putchar('\n');
		print_app(r, app.at);
	}
	if (apps == NULL) {
		print_app(r, value_at(answer, "app"));
		app_note_balancer_problems(r, value_at(answer, "app"));
	}
	return 0;
}

static int add_task(struct remote *r, const char *id, json_t *tasks)
{
	json_t *task = NULL;
	int rc = task_find(r, id, &task);

	json_array_append_new(tasks, task);
	return rc == PK_ENOENT ? 0 : rc; /* the master hears of it a moment later */
}

/* An app that keeps failing has no instance most of the time: then its last failure is shown. */
static int add_instances(struct remote *r, const json_t *app, const json_t *seen, json_t *tasks)
{
	const char *failed = value_text(app, "lastTaskFailure.taskId");
	bool is_down = value_int(app, value_count(app, "healthChecks") > 0 ? "tasksHealthy"
									   : "tasksRunning") == 0;
	int rc = failed != NULL && is_down ? add_task(r, failed, tasks) : 0;

	DOC_EACH (instance, value_at(app, "tasks")) {
		if (rc == 0 && json_object_get(seen, value_str(instance.at, "id")) == NULL)
			rc = add_task(r, value_str(instance.at, "id"), tasks);
	}
	if (value_flag(app, "numbered"))
		members_add_numbers(tasks, value_at(app, "tasks"));
	return rc;
}

static int find_instances(struct remote *r, const json_t *seen, json_t *tasks)
{
	const char *id = r->cli->args.items[0];
	json_auto_t *answer = NULL, *all = NULL;
	int rc = app_get(r, id, DETAILS, &answer);

	if (rc != PK_ENOENT)
		return rc == 0 ? add_instances(r, value_at(answer, "app"), seen, tasks) : rc;
	if ((rc = app_check_exists(r, id)) != 0 || (rc = task_list(r, &all)) != 0)
		return rc;
	json_auto_t *members = app_group_members(r, id), *listed = doc_index(all, "id");
	DOC_EACH (app, members)
		if (rc == 0)
			rc = add_instances(r, app.at, listed, tasks);
	DOC_EACH (app, members)
		if (value_flag(app.at, "numbered"))
			members_add_numbers(all, value_at(app.at, "tasks"));
	DOC_EACH (task, all) /* also those of pods */
		if (task_is_within(task.at, id) && !task_has_ended(task.at))
			json_array_append(tasks, task.at);
	return rc;
}

int cmd_app_logs(struct remote *r)
{
	char **first = &r->cli->args.items[0], *given = *first;
	pk_text_auto_t *app = folder_find_app(r, given);
	int rc;

	if (app != NULL && app_check_exists(r, given) != 0)
		*first = app;
	if (r->cli->set.output_since != NULL || r->cli->set.output_text != NULL)
		rc = app_search(r);
	else if ((rc = remote_masters_of_scheduler(r)) == 0)
		rc = output_show(r, find_instances, true);
	*first = given;
	return rc;
}
