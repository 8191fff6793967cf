/* /v1/scheduler, and /scheduler as before Chronos 3. Source: Chronos 3.0, docs/docs/api.md. */
#include <inttypes.h>

#include "jobs/api.h"

#define SEARCH_LIMIT 10

/* Shows the schedule as Chronos rewrites it: the remaining repetitions, from the next start on. */
static void show_progress(json_t *view, const struct jobs *all, const struct job *j)
{
	const char *text = value_text_or(j->definition, "schedule", "");
	const char *zone = value_text(j->definition, "scheduleTimeZone");
	struct pk_buf rest = PK_BUF_INIT;
	int64_t left, offset_ms = 0;

	if (text[0] != 'R' || value_int(j->cursors, "schedule.starts") == 0)
		return;
	int64_t next = trigger_next(all, j, "schedule", &left);
	pk_buf_add_u8(&rest, 'R');
	if (left >= 0)
		pk_buf_printf(&rest, "%" PRId64, left);
	if (all->o.zone_offset(zone, next, &offset_ms) && offset_ms != 0) {
		int minutes = abs((int)(offset_ms / 60000));

		pk_buf_printf(&rest, "/%.23s%c%02d:%02d", stamp_time(next + offset_ms).text,
			      offset_ms < 0 ? '-' : '+', minutes / 60, minutes % 60);
	} else {
		pk_buf_printf(&rest, "/%s", stamp_time(next).text);
	}
	pk_buf_add_str(&rest, strrchr(text, '/'));
	json_object_set_new(view, "schedule", json_string(pk_buf_str(&rest)));
	if (left == 0 && TAILQ_EMPTY(&j->active))
		json_object_set_new(view, "disabled", json_true());
	pk_buf_release(&rest);
}

static json_t *time_or_empty(int64_t ms)
{
	return ms != 0 ? stamp_value(ms) : json_string("");
}

json_t *chronos_view(const struct jobs *all, const struct job *j)
{
	json_t *v = json_copy(j->definition);

	json_object_set_new(v, "successCount", json_integer(j->counts[RUN_SUCCEEDED]));
	json_object_set_new(v, "errorCount", json_integer(j->counts[RUN_FAILED]));
	json_object_set_new(v, "errorsSinceLastSuccess", json_integer(j->failures_in_a_row));
	json_object_set_new(v, "lastSuccess", time_or_empty(j->last_at[RUN_SUCCEEDED]));
	json_object_set_new(v, "lastError", time_or_empty(j->last_at[RUN_FAILED]));
	if (j->counts[RUN_MISSED] > 0)
		json_object_set_new(v, "missedCount", json_integer(j->counts[RUN_MISSED]));
	show_progress(v, all, j);
	return v;
}

static bool contains(const struct job_call *c, const struct job *j, const char *member,
		     const char *param)
{
	const char *part = rest_param(c->request, param);

	return part == NULL || strcasestr(value_text(j->definition, member), part) != NULL;
}

static void answer_jobs(struct job_call *c, int64_t offset, int64_t limit)
{
	json_t *jobs = json_array();

	for (const struct job *j = job_call_next(c, DIALECT_CHRONOS, NULL);
	     j != NULL && (int64_t)json_array_size(jobs) < limit;
	     j = job_call_next(c, DIALECT_CHRONOS, j)) {
		bool any = contains(c, j, "name", "any") || contains(c, j, "command", "any");

		if (any && contains(c, j, "name", "name") && contains(c, j, "command", "command") &&
		    --offset < 0)
			json_array_append_new(jobs, chronos_view(c->all, j));
	}
	rest_answer(c->reply, jobs);
}

static void list_jobs(struct job_call *c)
{
	answer_jobs(c, 0, INT64_MAX);
}

/* Returns the parameter's value, or -1 if it is not a count. */
static int64_t count_param(const struct job_call *c, const char *name, int64_t absent)
{
	const char *text = rest_param(c->request, name);

	if (text == NULL || *text == 0)
		return absent;
	return text[strspn(text, "0123456789")] == 0 ? strtoll(text, NULL, 10) : -1;
}

static void search_jobs(struct job_call *c)
{
	int64_t offset = count_param(c, "offset", 0), limit = count_param(c, "limit", SEARCH_LIMIT);

	if (offset < 0 || limit < 0)
		rest_error(c->reply, 400, "limit and offset must be whole numbers.");
	else
		answer_jobs(c, offset, limit);
}

static void show_job(struct job_call *c)
{
	rest_answer(c->reply, chronos_view(c->all, c->job));
}

static void define_job(struct job_call *c)
{
	const char *name = value_str(c->body, "name");

	if (!job_call_may_define(c, DIALECT_CHRONOS, name, value_at(c->body, "parents")))
		return;
	json_auto_t *job = chronos_read(c->all, c->body, &c->faults);
	if (c->faults.count > 0) {
		rest_faults(c->reply, 400, &c->faults);
		return;
	}
	json_auto_t *plan = chronos_plan(c->all, job);
	if (job_call_may_plan(c, DIALECT_CHRONOS, name, plan))
		job_define(c->all, DIALECT_CHRONOS, name, job);
}

/* As in Chronos, a job with neither schedule nor parents runs once, now. */
static void define_scheduled(struct job_call *c)
{
	if (value_at(c->body, "schedule") == NULL && value_at(c->body, "parents") == NULL)
		json_object_set_new(c->body, "schedule", json_string("R1//PT24H"));
	define_job(c);
}

static void define_dependent(struct job_call *c)
{
	if (value_count(c->body, "parents") == 0)
		faults_add(&c->faults, "/parents",
			   "is missing: name a job, or send this one to /v1/scheduler/iso8601");
	define_job(c);
}

/* As in Chronos, a child inherits the parents of a deleted job, or else its schedule. */
static void bequeath(struct jobs *all, const struct job *deleted, const struct job *child)
{
	json_auto_t *job = json_copy(child->definition), *names = json_copy(child->seen);
	json_auto_t *parents = json_array(), *legacy = chronos_view(all, deleted);
	const char *name;
	json_t *member;

	json_object_update(names, deleted->seen);
	json_object_del(names, deleted->id);
	json_object_foreach (names, name, member)
		json_array_append_new(parents, json_string(name));
	json_object_set(job, "parents", parents);
	if (json_array_size(parents) == 0) {
		json_object_del(job, "parents");
		json_object_set(job, "schedule", value_at(legacy, "schedule"));
		json_object_set(job, "scheduleTimeZone", value_at(legacy, "scheduleTimeZone"));
		if (value_flag(legacy, "disabled"))
			json_object_set_new(job, "disabled", json_true());
	}
	job_define(all, DIALECT_CHRONOS, child->id, job);
}

static void delete_job(struct job_call *c)
{
	for (const struct job *j = c->all->by_id[DIALECT_CHRONOS]; j != NULL; j = j->hh.next) {
		if (job_has_parent(j, c->job->id) &&
		    !caller_may(c->request->caller, RIGHT_JOB_UPDATE, j->path)) {
			rest_error(
				c->reply, 403,
				"A job of another group depends on it, and would be changed too.");
			return;
		}
	}
	for (const struct job *j = c->all->by_id[DIALECT_CHRONOS]; j != NULL; j = j->hh.next) {
		if (job_has_parent(j, c->job->id))
			bequeath(c->all, c->job, j);
	}
	job_delete(c->all, c->job);
}

static void start_run(struct job_call *c)
{
	const char *arguments = rest_param(c->request, "arguments");

	if (arguments != NULL && *arguments != 0 && !job_call_may_add_arguments(c))
		return;
	struct run *r = job_call_start(c);
	if (r != NULL)
		run_set_text(&r->arguments, arguments);
}

static void mark_success(struct job_call *c)
{
	run_count(c->all, c->job, RUN_SUCCEEDED, 1);
	show_job(c);
}

static void kill_tasks(struct job_call *c)
{
	struct run *r, *next;

	TAILQ_FOREACH_SAFE (r, &c->job->active, next, next)
		run_stop(c->all, r, "It was killed on request.");
}

static void add_progress(struct job_call *c)
{
	int64_t count = value_int(c->body, "numAdditionalElementsProcessed");
	struct run *r;

	HASH_FIND_STR(c->all->by_task, c->part, r);
	if (r == NULL || r->job != c->job) {
		rest_error(c->reply, 400, "The job has no running task '%.300s'.", c->part);
	} else if (!value_flag(c->job->definition, "dataProcessingJobType") || count < 0 ||
		   count > INT64_MAX - r->progress) {
		rest_error(c->reply, 400,
			   "Progress needs dataProcessingJobType, and a count of 0 or more.");
	} else {
		r->progress += count;
		job_touch(c->all, c->job);
	}
}

const struct job_route chronos_routes[] = {
	{ "GET", "/scheduler/jobs", list_jobs, 200, false, RIGHT_JOB_READ, "List jobs." },
	{ "GET", "/scheduler/jobs/summary", chronos_summary, 200, false, RIGHT_JOB_READ,
	  "List the state of each job." },
	{ "GET", "/scheduler/jobs/search", search_jobs, 200, false, RIGHT_JOB_READ,
	  "Search jobs by name or command." },
	{ "POST", "/scheduler/iso8601", define_scheduled, 204, true, RIGHT_JOB_CREATE,
	  "Create or replace a job with a schedule." },
	{ "PUT", "/scheduler/iso8601", define_scheduled, 204, true, RIGHT_JOB_CREATE,
	  "Create or replace a job with a schedule." },
	{ "POST", "/scheduler/dependency", define_dependent, 204, true, RIGHT_JOB_CREATE,
	  "Create or replace a job with parents." },
	{ "PUT", "/scheduler/dependency", define_dependent, 204, true, RIGHT_JOB_CREATE,
	  "Create or replace a job with parents." },
	{ "GET", "/scheduler/job/{job}", show_job, 200, false, RIGHT_JOB_READ, "Show a job." },
	{ "PUT", "/scheduler/job/{job}", start_run, 204, false, RIGHT_JOB_UPDATE,
	  "Start a run now, with optional arguments." },
	{ "DELETE", "/scheduler/job/{job}", delete_job, 204, false, RIGHT_JOB_DELETE,
	  "Delete a job; its children inherit its parents or schedule." },
	{ "PUT", "/scheduler/job/success/{job}", mark_success, 200, false, RIGHT_JOB_UPDATE,
	  "Count a success without a run." },
	{ "GET", "/scheduler/job/stat/{job}", chronos_job_stats, 200, false, RIGHT_JOB_READ,
	  "Show the runs and durations of a job." },
	{ "POST", "/scheduler/job/{job}/task/{task}/progress", add_progress, 204, true,
	  RIGHT_JOB_UPDATE, "Add to the count of elements that a task has processed." },
	{ "DELETE", "/scheduler/task/kill/{job}", kill_tasks, 204, false, RIGHT_JOB_UPDATE,
	  "Stop all runs of a job." },
	{ "GET", "/scheduler/stats/{percentile}", chronos_all_stats, 200, false, RIGHT_JOB_READ,
	  "List jobs by a percentile of their durations." },
	{ "GET", "/scheduler/graph/dot", chronos_graph_dot, 200, false, RIGHT_JOB_READ,
	  "Show the dependencies in the DOT language." },
	{ "GET", "/scheduler/graph/csv", chronos_graph_csv, 200, false, RIGHT_JOB_READ,
	  "Show the jobs and their dependencies as CSV." },
	{ 0 },
};
