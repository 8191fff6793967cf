/*
 * paddock app trace: the steps of an app's last deployments, as a waterfall.
 */
#include <stdio.h>
#include <sys/param.h>

#include "base/mem.h"
#include "cli/apps/app_group_io.h"
#include "cli/apps/app_io.h"
#include "cli/table.h"

#define BAR_COLUMNS 40
#define UUID_MARK   ".instance-"
#define UUID_SHOWN  8

static struct amount amount_time(int64_t ms)
{
	struct amount a;

	if (ms >= 600000)
		return amount_age((double)ms / 1000);
	if (ms < 1000)
		snprintf(a.text, sizeof(a.text), "%dms", (int)ms);
	else
		snprintf(a.text, sizeof(a.text), "%.1fs", (double)ms / 1000);
	return a;
}

/* Adds the beginning of the instance's UUID, behind the app's id if that is not the app that was asked for. */
static void add_subject(struct table *t, const json_t *span, const char *app)
{
	const char *own = value_str(span, "appId"),
		   *uuid = strstr(value_str(span, "instanceId"), UUID_MARK);
	bool is_other = *own != '\0' && strcmp(own + strspn(own, "/"), app + strspn(app, "/")) != 0;

	table_cell(t, "%s%s%.*s", is_other ? own : "", is_other && uuid != NULL ? ":" : "",
		   UUID_SHOWN, uuid != NULL ? uuid + strlen(UUID_MARK) : "");
}

static int column_of(int64_t ms, int64_t total_ms)
{
	return (int)MIN(MAX((double)ms * BAR_COLUMNS / (double)total_ms, 0), BAR_COLUMNS - 1);
}

static void add_bar(struct table *t, const json_t *span, int64_t total_ms)
{
	int64_t start_ms = value_int(span, "startMs");
	int first = column_of(start_ms, total_ms);
	int last = column_of(start_ms + value_int(span, "durationMs"), total_ms);
	char bar[BAR_COLUMNS + 1] = "";

	memset(bar, '.', BAR_COLUMNS);
	for (int k = first; k <= last; k++)
		bar[k] = value_text(span, "error") != NULL ? 'x' : '#';
	if (!value_flag(span, "ended"))
		bar[last] = '>';
	table_text(t, bar);
}

static void print_spans(const json_t *trace, const char *app)
{
	struct table t = table_new("step instance start took timeline note");
	int64_t total_ms = MAX(value_int(trace, "durationMs"), 1);

	/* A balancer's step may end after the deployment. */
	DOC_EACH (span, value_at(trace, "spans"))
		total_ms = MAX(total_ms,
			       value_int(span.at, "startMs") + value_int(span.at, "durationMs"));
	DOC_EACH (span, value_at(trace, "spans")) {
		const char *error = value_str(span.at, "error"), *note = value_str(span.at, "note");

		table_text(&t, value_str(span.at, "name"));
		add_subject(&t, span.at, app);
		table_text(&t, amount_time(value_int(span.at, "startMs")).text);
		table_text(&t, amount_time(value_int(span.at, "durationMs")).text);
		add_bar(&t, span.at, total_ms);
		table_cell(&t, "%s%s%s", error, *error != '\0' && *note != '\0' ? " " : "", note);
	}
	table_print(&t, "No step has ended yet.");
}

static void print_trace(const json_t *trace, const char *app)
{
	const json_t *longest = doc_find(value_at(trace, "spans"), "spanId",
					 value_str(trace, "longestSpanId"));
	const char *state = value_str(trace, "state"), *host = value_str(longest, "host");
	bool is_running = strcmp(state, "running") == 0;
	size_t omitted = (size_t)value_int(trace, "omittedSpans");

	cli_say("Deployment %s %s %s %s.", value_str(trace, "deploymentId"),
		is_running ? "has run" : state, is_running ? "for" : "after",
		amount_time(value_int(trace, "durationMs")).text);
	cli_say("It began at %s, and its trace id is %s.", value_str(trace, "startedAt"),
		value_str(trace, "traceId"));
	if (value_text(trace, "reason") != NULL)
		cli_say("%s", value_str(trace, "reason"));
	if (value_flag(trace, "partial"))
		cli_say("Another scheduler led when it began, so its first steps are missing.");
	if (longest != NULL)
		cli_say("The longest step is %s: %s%s%s.", value_str(longest, "name"),
			amount_time(value_int(longest, "durationMs")).text,
			*host != '\0' ? " on " : "", host);
	putchar('\n');
	print_spans(trace, app);
	if (omitted > 0)
		cli_say("%zu more step%s left out.", omitted, omitted == 1 ? " is" : "s are");
}

static int trace_one(struct remote *r)
{
	const char *app = r->cli->args.items[0];
	json_auto_t *answer = NULL;

	if (app[strspn(app, "/")] == '\0' || strchr(app, '*') != NULL)
		return pk_err_set(&r->err, PK_EINVAL, "name one app: see paddock app list");
	int rc = app_read(r, "traces", app, "", &answer);
	json_t *traces = value_at(answer, "traces");

	if (rc == PK_ENOENT && strncmp(value_str(answer, "message"), "App '", strlen("App '")) != 0)
		return pk_err_set(&r->err, PK_ESTATE,
				  "this scheduler keeps no traces; Paddock's does");
	if (rc == PK_ENOENT)
		return pk_err_set(&r->err, rc, "there is no app %s: see paddock app list", app);
	if (rc != 0)
		return rc;
	while (json_array_size(traces) > (size_t)r->cli->set.last)
		json_array_remove(traces, json_array_size(traces) - 1);
	if (r->cli->set.json) {
		doc_print(traces);
		return 0;
	}
	if (json_array_size(traces) == 0)
		cli_say("The leading scheduler knows no recent deployment of %s. It keeps their "
			"steps only in memory.",
			app);
	/* The newest comes last, where a terminal shows it. */
	for (size_t k = json_array_size(traces); k-- > 0;) {
		print_trace(json_array_get(traces, k), app);
		if (k > 0)
			putchar('\n');
	}
	return 0;
}

int cmd_app_trace(struct remote *r)
{
	return app_for_each(r, trace_one);
}
