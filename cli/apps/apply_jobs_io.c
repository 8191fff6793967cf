#include "cli/apps/apply_jobs_io.h"

#include "base/encode.h"
#include "cli/apps/app_io.h"
#include "cli/apps/app_wait_io.h"
#include "cli/apps/job_io.h"
#include "cli/compose/release.h"
#include "cli/local/local_io.h"

#define JOBS           JOBS_PREFIX "/v1/jobs"
#define SCHEDULED_JOBS JOBS_PREFIX "/v0/scheduled-jobs"
#define POLL_MS        300

/* q.target is what follows the job's id, or NULL. */
static int ask(struct remote *r, const char *id, struct request q, json_t **answer)
{
	struct pk_buf target = PK_BUF_INIT;

	pk_buf_add_str(&target, q.json != NULL ? SCHEDULED_JOBS "/" : JOBS "/");
	pk_percent_encode(id, PK_PERCENT_UNRESERVED, &target);
	pk_buf_add_str(&target, q.target != NULL ? q.target : "");
	q.target = pk_buf_str(&target);
	int rc = remote_gateway(r, &q, answer);
	pk_buf_release(&target);
	return rc;
}

static bool is_within(const json_t *job, const char *group)
{
	json_auto_t *prefix = release_job_id(group);
	const char *id = value_str(job, "id");

	return strstr(id, json_string_value(prefix)) == id && id[json_string_length(prefix)] == '.';
}

int apply_list_jobs(struct remote *r, const char *group, json_t **jobs)
{
	json_auto_t *all = NULL;
	int rc = remote_gateway(r, &(struct request){ .target = JOBS "?embed=schedules" }, &all);

	*jobs = json_array();
	DOC_EACH (job, all) {
		DOC_EACH (schedule, value_at(job.at, "schedules"))
			json_object_del(schedule.at, "nextRunAt");
		if (is_within(job.at, group))
			json_array_append(*jobs, job.at);
	}
	return rc;
}

/* The job's parents are left out of the check, because the release may not have made them yet. */
int apply_check_job(struct remote *r, const json_t *job, json_t **answer)
{
	json_auto_t *alone = json_copy((json_t *)job);

	json_object_del(alone, "dependencies");
	int rc = remote_gateway(
		r, &(struct request){ .target = JOBS_PREFIX "/v1/check", .json = alone }, answer);
	if (rc == 0)
		json_object_set(*answer, "dependencies", value_at(job, "dependencies"));
	return rc;
}

int apply_put_job(struct remote *r, const json_t *job)
{
	json_auto_t *replaced = NULL, *created = NULL;
	int rc = ask(r, value_str(job, "id"), (struct request){ .method = "PUT", .json = job },
		     &replaced);

	if (rc == PK_ENOENT)
		rc = remote_gateway(r, &(struct request){ .target = SCHEDULED_JOBS, .json = job },
				    &created);
	doc_note_faults(created != NULL ? created : replaced);
	return rc == 0 ? 0 : pk_err_wrap(&r->err, "the job %s", value_str(job, "id"));
}

static bool has_child(const json_t *jobs, const json_t *parent)
{
	DOC_EACH (job, jobs)
		if (doc_find(value_at(job.at, "dependencies"), "id", value_str(parent, "id")) !=
		    NULL)
			return true;
	return false;
}

/* Empties the array. The scheduler refuses to remove a job before those that depend on it. */
static int remove_jobs(struct remote *r, json_t *jobs)
{
	while (json_array_size(jobs) > 0) {
		size_t i = json_array_size(jobs) - 1;

		while (i > 0 && has_child(jobs, json_array_get(jobs, i)))
			i--;
		const char *id = value_str(json_array_get(jobs, i), "id");
		if (ask(r, id,
			(struct request){ .method = "DELETE",
					  .target = "?stopCurrentJobRuns=true" },
			NULL) != 0)
			return pk_err_wrap(&r->err, "the job %s is not removed", id);
		json_array_remove(jobs, i);
	}
	return 0;
}

int apply_set_jobs(struct remote *r, const char *group, const json_t *jobs)
{
	json_auto_t *present = NULL, *stale = json_array();
	int rc = apply_list_jobs(r, group, &present);

	DOC_EACH (job, jobs)
		if (rc == 0 &&
		    !json_equal(job.at, doc_find(present, "id", value_str(job.at, "id"))))
			rc = apply_put_job(r, job.at);
	DOC_EACH (job, present)
		if (value_is(job.at, "labels." RELEASE_LABEL, group) &&
		    doc_find(jobs, "id", value_str(job.at, "id")) == NULL)
			json_array_append(stale, job.at);
	return rc == 0 ? remove_jobs(r, stale) : rc;
}

static int follow_record(struct remote *r, const char *group, bool removes)
{
	char *target = app_target("releases", group, "");
	json_auto_t *answer = NULL;
	int rc = remote_scheduler(r, &(struct request){ .target = target }, &answer);

	free(target);
	if (value_at(answer, "release") == NULL)
		return r->status / 100 == 4 ? 0 : rc; /* there is no such group, or no such route */
	if (value_count(answer, "release.jobs") == 0 && gateway_find(r) != 0)
		return 0; /* without a gateway, no release has made a job */
	return apply_set_jobs(r, value_str(answer, "id"),
			      removes ? NULL : value_at(answer, "release.jobs"));
}

int apply_restore_jobs(struct remote *r, const char *group)
{
	return follow_record(r, group, false);
}

int apply_remove_jobs(struct remote *r, const char *group)
{
	return follow_record(r, group, true);
}

/* ---- one run ---- */

/* Replaces *run by its present state. */
static int refresh(struct remote *r, const char *id, json_t **run)
{
	json_auto_t *job = NULL;

	if (ask(r, id, (struct request){ .target = JOB_EMBED_RUNS }, &job) != 0)
		return r->err.code;
	json_auto_t *runs = job_runs(job);
	json_t *now = doc_find(runs, "id", value_str(*run, "id"));
	if (now == NULL)
		return pk_err_set(&r->err, PK_ESTATE, "the scheduler no longer knows the run of %s",
				  id);
	json_decref(*run);
	*run = json_incref(now);
	return 0;
}

static int report_failure(struct remote *r, const char *id, const json_t *run)
{
	const json_t *task = json_array_get(value_at(run, "tasks"), 0);

	if (task != NULL)
		app_note_last_lines(r, json_is_string(task) ? json_string_value(task)
							    : value_str(task, "id"));
	if (run_has_ended(run))
		return pk_err_set(&r->err, PK_ESTATE, "%s failed: %s", id,
				  value_str(run, "message"));
	char *stop = pk_asprintf("/runs/%s/actions/stop", value_str(run, "id"));
	int rc = ask(r, id, (struct request){ .method = "POST", .target = stop }, NULL);
	free(stop);
	return pk_err_set(&r->err, PK_ESTATE, "%s has not ended within --wait, and %s. %s", id,
			  rc == 0 ? "is stopped" : "could not be stopped",
			  value_str(run, "message"));
}

int apply_run_job(struct remote *r, const char *id)
{
	int64_t begin_ms = net_now_ms(r->loop), wait_ms = r->cli->set.deploy_wait_ms;
	json_auto_t *active = NULL, *run = NULL, *said = json_pack("{sb}", "", true);
	int rc = ask(r, id, (struct request){ .target = "/runs" }, &active);

	if (json_array_size(active) > 0)
		return pk_err_set(
			&r->err, PK_ESTATE,
			"an earlier run of %s has not ended: wait for it, or use paddock job kill",
			id);
	if (rc == 0)
		rc = ask(r, id, (struct request){ .method = "POST", .target = "/runs" }, &run);
	while (rc == 0 && !run_has_ended(run) &&
	       (wait_ms == 0 || net_now_ms(r->loop) - begin_ms < wait_ms)) {
		if (value_set_add(said, value_str(run, "message")))
			cli_note("%s: %s", id, value_str(run, "message"));
		cli_progress("waiting for %s, %d s", id,
			     (int)((net_now_ms(r->loop) - begin_ms) / 1000));
		local_pause(r->loop, POLL_MS);
		rc = refresh(r, id, &run);
	}
	cli_progress_end();
	return rc != 0 || value_is(run, "status", "SUCCESS") ? rc : report_failure(r, id, run);
}
