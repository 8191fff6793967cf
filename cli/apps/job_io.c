/*
 * paddock job list, show, history, kill and rm.
 */
#include "cli/apps/job_io.h"

#include <stdio.h>

#include "api/stamp.h"
#include "base/mem.h"
#include "cli/compose/release.h"
#include "cli/table.h"

#define RUNS_SHOWN    5
#define EMBED_RUNS    "?embed=activeRuns&embed=history"
#define EMBED_SUMMARY "?embed=schedules&embed=activeRuns&embed=historySummary"

static const char *job_name(const struct remote *r)
{
	return r->cli->args.items[0];
}

int job_ask(struct remote *r, const char *method, const char *rest, json_t **answer)
{
	const char *name = job_name(r) + strspn(job_name(r), "/");

	if (*name == '\0')
		return pk_err_set(&r->err, PK_EINVAL, "name a job: see paddock job list");
	/* "shop/report", which is how an app would be named, stands for "shop.report". */
	pk_text_auto_t *id = release_replace_char(pk_strdup(name), '/', '.');
	int rc = remote_send(r, remote_gateway, (struct request){ .method = method }, answer,
			     JOBS_PREFIX "/v1/jobs/%s%s", remote_encode(r, id), rest);
	if (rc == PK_ENOENT && strncmp(rest, "/runs/", strlen("/runs/")) != 0)
		return pk_err_set(&r->err, rc, "there is no job %s: see paddock job list",
				  job_name(r));
	return rc;
}

/* ---- runs ---- */

static void add_run(json_t *runs, const json_t *run, const char *status)
{
	json_t *copy = json_deep_copy(run);
	size_t at = json_array_size(runs);

	if (status != NULL)
		json_object_set_new(copy, "status", json_string(status));
	while (at > 0 && strcmp(value_str(json_array_get(runs, at - 1), "createdAt"),
				value_str(run, "createdAt")) < 0)
		at--;
	json_array_insert_new(runs, at, copy);
}

/* Returns owned: the job's unfinished and finished runs, the newest first, each with a `status`. The job must
 * have been read with EMBED_RUNS. */
static json_t *job_runs(const json_t *job)
{
	static const struct {
		const char *path, *status;
	} lists[] = { { "activeRuns", NULL },
		      { "history.successfulFinishedRuns", "SUCCESS" },
		      { "history.failedFinishedRuns", "FAILED" },
		      { "history.missedRuns", "MISSED" } };
	json_t *runs = json_array();

	for (size_t i = 0; i < PK_COUNT(lists); i++)
		DOC_EACH (run, value_at(job, lists[i].path))
			add_run(runs, run.at, lists[i].status);
	return runs;
}

bool run_has_ended(const json_t *run)
{
	return value_at(run, "finishedAt") != NULL;
}

static bool run_is_meant(const json_t *run, const char *word)
{
	const char *id = value_str(run, "id");

	if (word == NULL)
		return !value_is(run, "status", "MISSED");
	return *word != '\0' && strlen(word) <= strlen(id) &&
	       strcmp(id + strlen(id) - strlen(word), word) == 0;
}

int job_find_run(struct remote *r, const char *word, json_t **run)
{
	json_auto_t *job = NULL;
	const json_t *found = NULL;
	int rc = job_ask(r, "GET", EMBED_RUNS, &job);

	if (rc != 0)
		return rc;
	json_auto_t *runs = job_runs(job);
	DOC_EACH (each, runs) {
		if (!run_is_meant(each.at, word))
			continue;
		if (found != NULL && word != NULL)
			return pk_err_set(&r->err, PK_ESTATE,
					  "several runs end with %s: give more of the id", word);
		if (found == NULL)
			found = each.at;
	}
	if (found == NULL && word == NULL)
		return pk_err_set(&r->err, PK_ENOENT,
				  "%s has not run yet: paddock job run %s starts it", job_name(r),
				  job_name(r));
	if (found == NULL)
		return pk_err_set(&r->err, PK_ENOENT,
				  "%s has no run %s: see paddock job history %s", job_name(r), word,
				  job_name(r));
	*run = json_deep_copy(found);
	return 0;
}

/* ---- lists ---- */

static const char *run_state(const json_t *run)
{
	static const char *const words[][2] = {
		{ "INITIAL", "waiting" },   { "STARTING", "starting" }, { "ACTIVE", "running" },
		{ "SUCCESS", "succeeded" }, { "FAILED", "failed" },     { "MISSED", "missed" }
	};

	for (size_t i = 0; i < PK_COUNT(words); i++)
		if (value_is(run, "status", words[i][0]))
			return words[i][1];
	return value_str(run, "status");
}

static int64_t time_at(const json_t *doc, const char *path)
{
	return stamp_parse(value_str(doc, path));
}

/* Adds a cell with the time between two moments, which is empty if one of them is missing. */
static void add_span(struct table *t, int64_t from_ms, int64_t until_ms)
{
	if (from_ms == 0 || until_ms == 0)
		table_text(t, "");
	else
		table_text(t,
			   amount_age(until_ms > from_ms ? (double)(until_ms - from_ms) / 1000 : 0)
				   .text);
}

static void print_runs(const json_t *runs, size_t most)
{
	struct table t = table_new("run state age took message");

	DOC_EACH (run, runs) {
		if (run.index == most)
			break;
		table_text(&t, value_str(run.at, "id"));
		table_text(&t, run_state(run.at));
		add_span(&t, time_at(run.at, "createdAt"), net_wall_ms());
		add_span(&t, time_at(run.at, "createdAt"), time_at(run.at, "finishedAt"));
		table_text(&t, value_str(run.at, "message"));
	}
	table_print(&t, "no runs; paddock job run JOB starts one");
}

static int64_t next_run_ms(const json_t *job)
{
	int64_t next_ms = 0;

	DOC_EACH (schedule, value_at(job, "schedules")) {
		int64_t ms = value_flag(schedule.at, "enabled") ? time_at(schedule.at, "nextRunAt")
								: 0;

		if (ms != 0 && (next_ms == 0 || ms < next_ms))
			next_ms = ms;
	}
	return next_ms;
}

static void describe_triggers(const json_t *job, struct pk_buf *out)
{
	DOC_EACH (schedule, value_at(job, "schedules"))
		pk_buf_printf(out, "%s%s %s%s", out->len > 0 ? "; " : "",
			      value_str(schedule.at, "cron"), value_str(schedule.at, "timezone"),
			      value_flag(schedule.at, "enabled") ? "" : " (disabled)");
	DOC_EACH (parent, value_at(job, "dependencies"))
		pk_buf_printf(out, "%s%s", parent.index > 0 ? ", " : "after ",
			      value_str(parent.at, "id"));
	if (out->len == 0)
		pk_buf_add_str(out, "on request");
}

#define JOB_HEADINGS "job last age active next when"

static void add_job(struct table *t, const json_t *job)
{
	int64_t success_ms = time_at(job, "historySummary.lastSuccessAt");
	int64_t failure_ms = time_at(job, "historySummary.lastFailureAt");
	struct pk_buf when = PK_BUF_INIT;

	describe_triggers(job, &when);
	table_text(t, value_str(job, "id"));
	table_text(t, failure_ms > success_ms ? "failed" : success_ms > 0 ? "succeeded" : "");
	add_span(t, failure_ms > success_ms ? failure_ms : success_ms, net_wall_ms());
	table_cell(t, "%zu", value_count(job, "activeRuns"));
	add_span(t, net_wall_ms(), next_run_ms(job));
	table_take(t, &when);
}

static void note_chronos_jobs(struct remote *r)
{
	const struct request q = { .target = JOBS_PREFIX "/v1/scheduler/jobs/summary" };
	json_auto_t *summary = NULL;

	if (remote_gateway(r, &q, &summary) == 0 && value_count(summary, "jobs") > 0)
		cli_note("not listed: %zu job%s of Chronos's API; the site's page Jobs has all",
			 value_count(summary, "jobs"), plural(value_count(summary, "jobs")));
}

int cmd_job_list(struct remote *r)
{
	json_auto_t *jobs = NULL;
	int rc = remote_gateway(
		r, &(struct request){ .target = JOBS_PREFIX "/v1/jobs" EMBED_SUMMARY }, &jobs);

	if (rc != 0)
		return rc;
	if (r->cli->set.json) {
		doc_print(jobs);
	} else {
		struct table t = table_new(JOB_HEADINGS);

		DOC_EACH (job, jobs)
			add_job(&t, job.at);
		table_print(&t, "no jobs; paddock job add NAME 'SHELL LINE' adds one");
	}
	note_chronos_jobs(r);
	return 0;
}

static void print_job(const json_t *job)
{
	struct table t = table_new(JOB_HEADINGS);
	const char *image = value_text_or(job, "run.docker.image",
					  value_text(job, "run.ucr.image.id"));
	json_auto_t *runs = job_runs(job);
	pk_buf_auto_t command = PK_BUF_INIT;

	add_job(&t, job);
	table_print(&t, "");
	putchar('\n');
	if (*value_str(job, "description") != '\0')
		cli_say("%s", value_str(job, "description"));
	pk_buf_add_str(&command, value_str(job, "run.cmd"));
	DOC_EACH (word, value_at(job, "run.args"))
		pk_buf_printf(&command, "%s%s", word.index > 0 ? " " : "",
			      json_is_string(word.at) ? json_string_value(word.at) : "");
	if (command.len > 0)
		cli_say("command: %s", pk_buf_str(&command));
	if (image != NULL)
		cli_say("image: %s", image);
	cli_say("each run has %g cpus and %s of memory; %.0f succeeded, %.0f failed, %.0f missed",
		value_real(job, "run.cpus"), amount_size(value_real(job, "run.mem")).text,
		value_real(job, "history.successCount"), value_real(job, "history.failureCount"),
		value_real(job, "history.missedCount"));
	putchar('\n');
	print_runs(runs, RUNS_SHOWN);
}

int cmd_job_show(struct remote *r)
{
	json_auto_t *job = NULL;
	int rc = job_ask(r, "GET",
			 r->cli->set.json ? "?embed=schedules&embed=version"
					  : EMBED_SUMMARY "&embed=history",
			 &job);

	if (rc == 0 && r->cli->set.json)
		doc_print(job);
	else if (rc == 0)
		print_job(job);
	return rc;
}

int cmd_job_history(struct remote *r)
{
	json_auto_t *job = NULL;
	int rc = job_ask(r, "GET", EMBED_RUNS, &job);
	json_auto_t *runs = job_runs(job);

	if (rc == 0 && r->cli->set.json)
		doc_print(runs);
	else if (rc == 0)
		print_runs(runs, SIZE_MAX);
	return rc;
}

/* ---- stopping and removing ---- */

static int stop_run(struct remote *r, const json_t *run)
{
	const char *id = value_str(run, "id");
	pk_text_auto_t *rest = pk_asprintf("/runs/%s/actions/stop", id);
	int rc = run_has_ended(run) ? PK_ENOENT : job_ask(r, "POST", rest, NULL);

	if (rc == 0)
		cli_say("run %s of %s is being stopped", id, job_name(r));
	else if (rc == PK_ENOENT)
		cli_say("run %s of %s has ended already", id, job_name(r));
	return rc == PK_ENOENT ? 0 : rc;
}

int cmd_job_kill(struct remote *r)
{
	json_auto_t *found = NULL;
	int rc;

	if (r->cli->args.count > 1) {
		rc = job_find_run(r, r->cli->args.items[1], &found);
		return rc == 0 ? stop_run(r, found) : rc;
	}
	rc = job_ask(r, "GET", "/runs", &found);
	if (rc == 0 && json_array_size(found) == 0)
		cli_say("%s has no run to stop", job_name(r));
	DOC_EACH (run, found)
		if (rc == 0)
			rc = stop_run(r, run.at);
	return rc;
}

int cmd_job_rm(struct remote *r)
{
	json_auto_t *answer = NULL;
	int rc = job_ask(r, "DELETE", r->cli->set.job_force ? "?stopCurrentJobRuns=true" : "",
			 &answer);

	if (r->status == 409 && strstr(value_str(answer, "message"), "stopCurrentJobRuns") != NULL)
		return pk_err_set(&r->err, PK_ESTATE,
				  "%s has a run that has not ended: wait for it, or add --force",
				  job_name(r));
	if (rc == 0)
		cli_say("%s is removed, with its history", job_name(r));
	return rc;
}
