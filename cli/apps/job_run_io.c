/*
 * paddock job run and logs: both show the output of one run, which may have several attempts.
 */
#include <stdio.h>

#include "base/mem.h"
#include "cli/apps/job_io.h"
#include "cli/local/local_io.h"
#include "cli/tasks/output_io.h"

#define POLL_MS    200
#define STALLED_MS 3000 /* without a task, before the wait is explained */

/* The sandbox of the run's latest attempt. */
struct attempt {
	struct output output;
	bool is_open;
};

static void attempt_close(struct attempt *a, struct remote *r)
{
	if (a->is_open)
		output_release(&a->output, r);
	a->is_open = false;
}

/* An unfinished run lists its task as an object, and a finished one by its id. */
static const char *task_id_of(const json_t *run)
{
	const json_t *task = json_array_get(value_at(run, "tasks"), 0);

	return json_is_string(task) ? json_string_value(task) : value_text(task, "id");
}

static int attempt_open(struct attempt *a, struct remote *r, const char *task_id)
{
	pk_text_auto_t *target = pk_asprintf("/tasks?task_id=%s", task_id);
	json_auto_t *tasks = NULL;
	int rc = remote_master_list(r, target, "tasks", &tasks);

	if (rc != 0)
		return rc;
	if (json_array_size(tasks) == 0)
		return pk_err_set(&r->err, PK_ENOENT, "the master does not know the run's task");
	rc = output_open(&a->output, r, json_array_get(tasks, 0));
	if (rc == 0 && r->cli->set.lines >= 0)
		rc = output_seek(&a->output, r, r->cli->set.lines);
	if (rc != 0)
		output_release(&a->output, r);
	a->is_open = rc == 0;
	return rc;
}

/* Shows what the run's task has written since the last call. */
static int attempt_show(struct attempt *a, struct remote *r, const json_t *run)
{
	const char *task_id = task_id_of(run);

	if (task_id == NULL)
		return pk_err_set(&r->err, PK_ENOENT, "the run has no task yet");
	if (a->is_open && strcmp(a->output.task_id, task_id) != 0) {
		pk_ignore(output_pump(&a->output, r), "its last lines are shown if they are there");
		attempt_close(a, r);
		cli_note("the run starts another attempt");
	}
	int rc = a->is_open ? 0 : attempt_open(a, r, task_id);
	return rc == 0 ? output_pump(&a->output, r) : rc;
}

static void print_last_lines(const char *text, int lines, FILE *to)
{
	size_t end = strlen(text), begin = end;

	for (int seen = 0; begin > 0; begin--)
		if ((begin == end || text[begin - 1] == '\n') && seen++ == lines)
			break;
	pk_ignore(fputs(text + begin, to), "a failed write is reported when the command ends");
}

/* The sandbox has all of the output. Once it is gone, the scheduler still has the end of both streams. */
static int show_rest(struct attempt *a, struct remote *r, const json_t *run)
{
	if (task_id_of(run) == NULL) {
		cli_note("the run had no task, so it has no output");
		return 0;
	}
	int rc = attempt_show(a, r, run);
	bool has_shown = a->is_open &&
			 a->output.offset[OUTPUT_STDOUT] + a->output.offset[OUTPUT_STDERR] > 0;

	if (rc == 0 || rc == PK_ECLOSED || has_shown || r->cli->set.json ||
	    (value_at(run, "stdout") == NULL && value_at(run, "stderr") == NULL))
		return rc;
	cli_note("the sandbox cannot be read, so this is only the end of the output");
	print_last_lines(value_str(run, "stdout"), r->cli->set.lines, stdout);
	print_last_lines(value_str(run, "stderr"), r->cli->set.lines, stderr);
	return 0;
}

/* Replaces *run by its present state. Only a run that has ended is looked up in the history, which is large. */
static int refresh(struct remote *r, json_t **run)
{
	pk_text_auto_t *rest = pk_asprintf("/runs/%s", value_str(*run, "id"));
	json_t *now = NULL;
	int rc = job_ask(r, "GET", rest, &now);

	if (rc == PK_ENOENT) {
		json_decrefp(&now);
		rc = job_find_run(r, value_str(*run, "id"), &now);
	}
	json_decref(rc == 0 ? *run : now);
	if (rc == 0)
		*run = now;
	return rc;
}

/* Shows the output until the run ends. A sandbox that cannot be read yet is tried again. */
static int follow(struct attempt *a, struct remote *r, json_t **run, const struct job_watch *watch)
{
	int64_t explain_ms = net_now_ms(r->loop) + STALLED_MS;
	int rc = 0;

	while (rc == 0 && !run_has_ended(*run) &&
	       !(watch->until_active && value_is(*run, "status", "ACTIVE"))) {
		if (watch->is_interrupted)
			return pk_err_set(&r->err, PK_ECLOSED, "interrupted");
		if (task_id_of(*run) != NULL && attempt_show(a, r, *run) == PK_ECLOSED)
			return PK_ECLOSED;
		if (task_id_of(*run) == NULL && net_now_ms(r->loop) >= explain_ms) {
			cli_note("the run waits. %s",
				 value_text_or(*run, "message",
					       "No agent has offered what it needs: see paddock "
					       "agents."));
			explain_ms = INT64_MAX;
		}
		local_pause(r->loop, POLL_MS);
		rc = refresh(r, run);
	}
	return rc;
}

int job_follow_run(struct remote *r, json_t **run, const struct job_watch *watch)
{
	struct attempt attempt = { 0 };
	int rc = follow(&attempt, r, run, watch);

	if (rc == 0 && run_has_ended(*run) && show_rest(&attempt, r, *run) != 0)
		cli_note("the output cannot be shown: %s", r->err.text);
	attempt_close(&attempt, r);
	return rc;
}

int cmd_job_logs(struct remote *r)
{
	const struct pk_strs *args = &r->cli->args;
	struct attempt attempt = { 0 };
	json_auto_t *run = NULL;
	int rc = job_find_run(r, args->count > 1 ? args->items[1] : NULL, &run);

	if (rc == 0 && r->cli->set.follow)
		rc = follow(&attempt, r, &run, &(struct job_watch){ 0 });
	if (rc == 0)
		rc = run_has_ended(run) ? show_rest(&attempt, r, run)
					: attempt_show(&attempt, r, run);
	attempt_close(&attempt, r);
	return rc;
}

static int start_with_parameters(struct remote *r, json_t **run)
{
	json_auto_t *job = NULL, *body = json_pack("{s{}}", "parameters");

	if (job_ask(r, "GET", "", &job) != 0)
		return r->err.code;
	for (size_t i = 1; i < r->cli->args.count; i++) {
		const char *pair = r->cli->args.items[i];
		size_t len = strcspn(pair, "=");

		if (pair[len] != '=' || json_object_setn_new(value_at(body, "parameters"), pair,
							     len, json_string(pair + len + 1)) != 0)
			return pk_err_set(&r->err, PK_EINVAL,
					  "a parameter is NAME=VALUE in UTF-8, not %.100s", pair);
	}
	return remote_send(r, remote_gateway, (struct request){ .json = body }, run,
			   JOBS_PREFIX "/v1/jobs/%s/runs", value_str(job, "id"));
}

int cmd_job_run(struct remote *r)
{
	const char *job = r->cli->args.items[0];
	json_auto_t *run = NULL;
	int rc = r->cli->args.count > 1 ? start_with_parameters(r, &run)
					: job_ask(r, "POST", "/runs", &run);

	if (rc != 0)
		return rc;
	if (r->cli->set.no_wait) {
		if (r->cli->set.json)
			doc_print_line(json_incref(run));
		else
			cli_say("%s", value_str(run, "id"));
		return 0;
	}
	cli_note("run %s of %s has begun", value_str(run, "id"), job);
	rc = job_follow_run(r, &run, &(struct job_watch){ 0 });
	if (rc == 0 && r->cli->set.json)
		doc_print_line(json_incref(run));
	if (rc == 0 && !value_is(run, "status", "SUCCESS"))
		return pk_err_set(&r->err, PK_ESTATE, "run %s failed: %s", value_str(run, "id"),
				  value_str(run, "message"));
	return rc;
}
