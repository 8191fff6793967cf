/* /v1/jobs. Source: Metronome 0.6, its routes and the API's description. */
#include "jobs/api.h"
#include "jobs/parameters.h"

/* ---- views ---- */

static json_t *time_view(int64_t ms)
{
	return ms != 0 && ms != SCHEDULE_NEVER ? json_sprintf("%.23s+0000", stamp_time(ms).text)
					       : json_null();
}

static json_t *run_view(const struct run *r)
{
	static const char *const states[] = { "INITIAL", "STARTING", "ACTIVE",
					      "SUCCESS", "FAILED",   "FAILED" };
	json_t *tasks = json_array();

	if (r->state == RUN_STARTING || r->state == RUN_ACTIVE)
		json_array_append_new(
			tasks, json_pack("{ss so ss}", "id", r->task_id, "startedAt",
					 time_view(r->started_at), "status",
					 r->state == RUN_ACTIVE ? "TASK_RUNNING" : "TASK_STAGING"));
	return json_pack("{ss ss ss so so so ss* so*}", "id", r->id, "jobId", r->job->id, "status",
			 states[r->state], "createdAt", time_view(r->created_at), "completedAt",
			 time_view(r->finished_at), "tasks", tasks, "message", r->message,
			 "parameters", parameters_given(r));
}

static json_t *active_runs(const struct job *j)
{
	json_t *runs = json_array();
	const struct run *r;

	TAILQ_FOREACH (r, &j->active, next)
		json_array_append_new(runs, run_view(r));
	return runs;
}

/* Output is shown for one job, not in the list of all. */
static json_t *finished_runs(const struct job_call *c, const struct job *j, enum run_state outcome)
{
	json_t *runs = json_array();
	const struct run *r;

	TAILQ_FOREACH (r, &j->history, next) {
		if (r->state != outcome)
			continue;
		json_t *v = json_pack("{ss so so s[s*] ss*}", "id", r->id, "createdAt",
				      time_view(r->created_at), "finishedAt",
				      time_view(r->finished_at), "tasks", r->task_id, "message",
				      r->message);
		json_object_set_new(v, "parameters", parameters_given(r));
		if (c->job != NULL)
			json_object_update_new(v, job_call_output(c, r));
		json_array_append_new(runs, v);
	}
	return runs;
}

static json_t *summary_view(const struct job *j)
{
	json_t *v = json_object();

	json_object_set_new(v, "successCount", json_integer(j->counts[RUN_SUCCEEDED]));
	json_object_set_new(v, "failureCount", json_integer(j->counts[RUN_FAILED]));
	json_object_set_new(v, "lastSuccessAt", time_view(j->last_at[RUN_SUCCEEDED]));
	json_object_set_new(v, "lastFailureAt", time_view(j->last_at[RUN_FAILED]));
	if (j->counts[RUN_MISSED] > 0)
		json_object_set_new(v, "missedCount", json_integer(j->counts[RUN_MISSED]));
	return v;
}

static json_t *history_view(const struct job_call *c, const struct job *j)
{
	json_t *v = summary_view(j);

	json_object_set_new(v, "successfulFinishedRuns", finished_runs(c, j, RUN_SUCCEEDED));
	json_object_set_new(v, "failedFinishedRuns", finished_runs(c, j, RUN_FAILED));
	if (j->counts[RUN_MISSED] > 0)
		json_object_set_new(v, "missedRuns", finished_runs(c, j, RUN_MISSED));
	return v;
}

static json_t *schedules_view(const struct jobs *all, const struct job *j)
{
	json_t *schedules = json_deep_copy(value_at(j->definition, "schedules")), *schedule;
	size_t k;

	json_array_foreach (schedules, k, schedule)
		json_object_set_new(
			schedule, "nextRunAt",
			time_view(trigger_next(all, j, value_text(schedule, "id"), NULL)));
	return schedules;
}

static json_t *job_view(const struct job_call *c, const struct job *j)
{
	const json_t *embed = value_at(c->request->query, "embed");
	json_t *v = json_copy(j->definition);

	json_object_del(v, "schedules");
	if (value_lists(embed, "schedules") || value_at(c->body, "schedules") != NULL)
		json_object_set_new(v, "schedules", schedules_view(c->all, j));
	if (value_lists(embed, "activeRuns"))
		json_object_set_new(v, "activeRuns", active_runs(j));
	if (value_lists(embed, "history"))
		json_object_set_new(v, "history", history_view(c, j));
	if (value_lists(embed, "historySummary"))
		json_object_set_new(v, "historySummary", summary_view(j));
	if (value_lists(embed, "version"))
		json_object_set_new(v, "version", job_version(j));
	return v;
}

/* ---- jobs ---- */

static void list_jobs(struct job_call *c)
{
	json_t *jobs = json_array();

	for (const struct job *j = job_call_next(c, DIALECT_METRONOME, NULL); j != NULL;
	     j = job_call_next(c, DIALECT_METRONOME, j))
		json_array_append_new(jobs, job_view(c, j));
	rest_answer(c->reply, jobs);
}

static void show_job(struct job_call *c)
{
	rest_answer(c->reply, job_view(c, c->job));
}

/* Returns the owned job with its defaults. If it is forbidden, or has faults, replies and returns NULL. */
static json_t *read_job(struct job_call *c, const json_t *in)
{
	if (!job_call_may_define(c, DIALECT_METRONOME,
				 value_text_or(in, "id", c->job != NULL ? c->job->id : ""),
				 value_at(in, "dependencies")))
		return NULL;
	json_auto_t *job = c->faults.count == 0 ? metronome_read(c->all, in, &c->faults) : NULL;

	if (c->faults.count > 0) {
		rest_faults(c->reply, 422, &c->faults);
		return NULL;
	}
	return json_incref(job);
}

static void check_job(struct job_call *c)
{
	json_t *job = read_job(c, c->body);

	if (job != NULL)
		rest_answer(c->reply, job);
}

/* Defines the job. If that is forbidden, or it has faults, replies and returns false. */
static bool define(struct job_call *c, const json_t *in)
{
	json_auto_t *job = read_job(c, in);

	if (job == NULL)
		return false;
	json_auto_t *plan = metronome_plan(job);
	if (!job_call_may_plan(c, DIALECT_METRONOME, value_text(job, "id"), plan))
		return false;
	c->job = job_define(c->all, DIALECT_METRONOME, value_text(job, "id"), job);
	return true;
}

static void create_job(struct job_call *c)
{
	const char *id = value_str(c->body, "id");

	if (!job_call_may(c, RIGHT_JOB_CREATE, id))
		return;
	if (job_find(c->all, DIALECT_METRONOME, id) != NULL)
		rest_error(c->reply, 409, "A job with this id already exists: change it with PUT.");
	else if (define(c, c->body))
		show_job(c);
}

static void replace_job(struct job_call *c)
{
	json_object_set_new(c->body, "id", json_string(c->job->id));
	if (define(c, c->body))
		show_job(c);
}

static void update_job(struct job_call *c)
{
	if (value_count(c->body, "schedules") == 0)
		json_object_set(c->body, "schedules", value_at(c->job->definition, "schedules"));
	replace_job(c);
}

static void delete_job(struct job_call *c)
{
	const char *stop = rest_param(c->request, "stopCurrentJobRuns");

	for (const struct job *j = c->all->by_id[DIALECT_METRONOME]; j != NULL; j = j->hh.next) {
		if (job_has_parent(j, c->job->id)) {
			rest_error(c->reply, 409,
				   "The job %s depends on it: change or delete that first.",
				   job_call_sees(c, j) ? j->id : "of another group");
			return;
		}
	}
	if (!TAILQ_EMPTY(&c->job->active) && (stop == NULL || strcasecmp(stop, "true") != 0)) {
		rest_error(
			c->reply, 409,
			"The job has active runs: wait for them, or add ?stopCurrentJobRuns=true.");
		return;
	}
	show_job(c);
	job_delete(c->all, c->job);
}

/* ---- schedules ---- */

/* Returns the index of the schedule with this id, or the number of schedules if there is none. */
static size_t schedule_index(const struct job *j, const char *id)
{
	const json_t *schedules = value_at(j->definition, "schedules");
	size_t k = 0;

	while (k < json_array_size(schedules) && !value_is(json_array_get(schedules, k), "id", id))
		k++;
	return k;
}

static bool has_schedule(struct job_call *c)
{
	bool found = json_object_get(c->job->cursors, c->part) != NULL;

	if (!found)
		rest_error(c->reply, 404, "Schedule '%.200s' not found", c->part);
	return found;
}

static void answer_schedule(struct job_call *c, size_t index)
{
	json_auto_t *schedules = schedules_view(c->all, c->job);

	rest_answer(c->reply, json_incref(json_array_get(schedules, index)));
}

/* Adds or replaces the schedule `id` with the request's body. Without a body, removes the
 * schedule. */
static void set_schedule(struct job_call *c, const char *id)
{
	json_auto_t *job = json_deep_copy(c->job->definition);
	json_t *schedules = value_at(job, "schedules");
	size_t index = schedule_index(c->job, id);

	json_array_remove(schedules, index);
	if (c->body != NULL)
		json_array_insert_new(schedules, index,
				      metronome_read_schedule(c->all, c->body, &c->faults));
	if (define(c, job) && c->body != NULL)
		answer_schedule(c, index);
}

static void list_schedules(struct job_call *c)
{
	rest_answer(c->reply, schedules_view(c->all, c->job));
}

static void show_schedule(struct job_call *c)
{
	if (has_schedule(c))
		answer_schedule(c, schedule_index(c->job, c->part));
}

static void create_schedule(struct job_call *c)
{
	const char *id = value_text(c->body, "id");

	if (json_object_get(c->job->cursors, id) != NULL)
		rest_error(c->reply, 409,
			   "A schedule with this id already exists: change it with PUT.");
	else
		set_schedule(c, id);
}

static void change_schedule(struct job_call *c)
{
	json_object_set_new(c->body, "id", json_string(c->part));
	if (has_schedule(c))
		set_schedule(c, c->part);
}

/* ---- runs ---- */

static struct run *find_run(struct job_call *c, const struct runs *list)
{
	struct run *r = run_find(list, c->part);

	if (r == NULL)
		rest_error(c->reply, 404, "Job run '%.100s' not found among the %s runs", c->part,
			   list == &c->job->active ? "active" : "finished");
	return r;
}

static void answer_run(struct job_call *c, const struct run *r)
{
	if (r != NULL)
		rest_answer(c->reply, run_view(r));
}

static void list_runs(struct job_call *c)
{
	rest_answer(c->reply, active_runs(c->job));
}

static void start_run(struct job_call *c)
{
	struct pk_buf parameters = PK_BUF_INIT;
	struct pk_err err = PK_ERR_INIT;
	struct run *r = NULL;

	if (parameters_read(c->job, c->request->body, &parameters, &err) != 0)
		rest_error(c->reply, 422, "%s", err.text);
	else if (parameters.len == 0 || job_call_may_add_arguments(c))
		r = job_call_start(c);
	if (r != NULL && parameters.len > 0)
		run_set_text(&r->arguments, pk_buf_str(&parameters));
	answer_run(c, r);
	pk_buf_release(&parameters);
}

static void show_run(struct job_call *c)
{
	answer_run(c, find_run(c, &c->job->active));
}

static void stop_run(struct job_call *c)
{
	struct run *r = find_run(c, &c->job->active);

	if (r != NULL)
		run_stop(c->all, r, "It was stopped on request.");
	answer_run(c, r);
}

static void show_output(struct job_call *c)
{
	const struct run *r = find_run(c, &c->job->history);

	if (r != NULL)
		rest_answer(c->reply, job_call_output(c, r));
}

static void list_queue(struct job_call *c)
{
	json_t *queue = json_array();
	const struct run *r;

	for (const struct job *j = job_call_next(c, DIALECT_METRONOME, NULL); j != NULL;
	     j = job_call_next(c, DIALECT_METRONOME, j)) {
		json_auto_t *runs = json_array();

		TAILQ_FOREACH (r, &j->active, next)
			if (r->state == RUN_WAITING)
				json_array_append_new(runs, json_pack("{ss}", "runId", r->id));
		if (json_array_size(runs) > 0)
			json_array_append_new(queue,
					      json_pack("{ss sO}", "jobId", j->id, "runs", runs));
	}
	rest_answer(c->reply, queue);
}

const struct job_route metronome_routes[] = {
	{ "GET", "/v1/jobs", list_jobs, 200, false, RIGHT_JOB_READ, "List jobs." },
	{ "POST", "/v1/jobs", create_job, 201, true, RIGHT_JOB_CREATE, "Create a job." },
	{ "GET", "/v1/jobs/{job}", show_job, 200, false, RIGHT_JOB_READ, "Show a job." },
	{ "PUT", "/v1/jobs/{job}", update_job, 200, true, RIGHT_JOB_UPDATE,
	  "Replace a job, and keep its schedules unless the body has some." },
	{ "DELETE", "/v1/jobs/{job}", delete_job, 200, false, RIGHT_JOB_DELETE, "Delete a job." },
	{ "GET", "/v1/jobs/{job}/schedules", list_schedules, 200, false, RIGHT_JOB_READ,
	  "List the schedules of a job." },
	{ "POST", "/v1/jobs/{job}/schedules", create_schedule, 201, true, RIGHT_JOB_UPDATE,
	  "Add a schedule to a job." },
	{ "GET", "/v1/jobs/{job}/schedules/{schedule}", show_schedule, 200, false, RIGHT_JOB_READ,
	  "Show a schedule." },
	{ "PUT", "/v1/jobs/{job}/schedules/{schedule}", change_schedule, 200, true,
	  RIGHT_JOB_UPDATE, "Replace a schedule." },
	{ "DELETE", "/v1/jobs/{job}/schedules/{schedule}", change_schedule, 200, false,
	  RIGHT_JOB_UPDATE, "Delete a schedule." },
	{ "GET", "/v1/jobs/{job}/runs", list_runs, 200, false, RIGHT_JOB_READ,
	  "List the runs that have not ended." },
	{ "POST", "/v1/jobs/{job}/runs", start_run, 201, false, RIGHT_JOB_UPDATE,
	  "Start a run now." },
	{ "GET", "/v1/jobs/{job}/runs/{run}", show_run, 200, false, RIGHT_JOB_READ,
	  "Show a run that has not ended." },
	{ "POST", "/v1/jobs/{job}/runs/{run}/actions/stop", stop_run, 200, false, RIGHT_JOB_UPDATE,
	  "Stop a run." },
	{ "GET", "/v1/jobs/{job}/runs/{run}/output", show_output, 200, false, RIGHT_SANDBOX_READ,
	  "Show the end of a finished run's stdout and stderr." },
	{ "POST", "/v1/check", check_job, 200, true, RIGHT_JOB_CREATE,
	  "Check a job's fields, and show it with its defaults. Nothing is stored." },
	{ "GET", "/v1/queue", list_queue, 200, false, RIGHT_JOB_READ,
	  "List the runs that wait to be launched." },
	{ "POST", "/v0/scheduled-jobs", create_job, 201, true, RIGHT_JOB_CREATE, "Create a job." },
	{ "PUT", "/v0/scheduled-jobs/{job}", replace_job, 200, true, RIGHT_JOB_UPDATE,
	  "Replace a job with its schedules." },
	{ 0 },
};
