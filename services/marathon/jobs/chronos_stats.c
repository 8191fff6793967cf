/* Chronos's summaries, statistics and graphs. Durations are those of the successful runs kept. */
#include "jobs/api.h"

static const char *last_outcome(const struct job *j)
{
	if (j->failures_in_a_row > 0)
		return "failure";
	return j->counts[RUN_SUCCEEDED] > 0 ? "success" : "fresh";
}

static const char *activity(const struct job *j)
{
	const struct run *oldest = TAILQ_FIRST(&j->active);

	if (oldest == NULL)
		return "idle";
	return oldest->state == RUN_WAITING ? "queued" : "running";
}

void chronos_summary(struct job_call *c)
{
	json_t *jobs = json_array();

	for (const struct job *j = job_call_next(c, DIALECT_CHRONOS, NULL); j != NULL;
	     j = job_call_next(c, DIALECT_CHRONOS, j)) {
		json_auto_t *v = chronos_view(c->all, j);

		json_array_append_new(jobs,
				      json_pack("{ss ss ss ss sO sO}", "name", j->id, "status",
						last_outcome(j), "state", activity(j), "schedule",
						value_text_or(v, "schedule", ""), "parents",
						value_ensure(v, "parents", json_array()),
						"disabled", value_at(v, "disabled")));
	}
	rest_answer(c->reply, json_pack("{so}", "jobs", jobs));
}

/* Takes `item`, and keeps the array in falling order of the member "time". */
static void insert_by_time(json_t *sorted, json_t *item)
{
	size_t low = 0, high = json_array_size(sorted);

	while (low < high) {
		size_t middle = (low + high) / 2;

		if (value_real(json_array_get(sorted, middle), "time") >= value_real(item, "time"))
			low = middle + 1;
		else
			high = middle;
	}
	json_array_insert_new(sorted, low, item);
}

/* In milliseconds. */
static json_t *histogram(const struct job *j)
{
	static const struct {
		const char *name;
		size_t percent;
	} quantiles[] = { { "median", 50 },
			  { "75thPercentile", 75 },
			  { "95thPercentile", 95 },
			  { "98thPercentile", 98 },
			  { "99thPercentile", 99 } };
	json_auto_t *times = json_array();
	const struct run *r;
	double sum = 0;

	TAILQ_FOREACH (r, &j->history, next) {
		double ms = (double)(r->finished_at - r->started_at);

		if (r->state == RUN_SUCCEEDED) {
			insert_by_time(times, json_pack("{sf}", "time", ms));
			sum += ms;
		}
	}
	size_t count = json_array_size(times);
	json_t *v = json_pack("{si sf}", "count", (int)count, "mean",
			      count > 0 ? sum / (double)count : 0);
	for (size_t k = 0; k < PK_COUNT(quantiles); k++) {
		const json_t *item = json_array_get(times,
						    count * (100 - quantiles[k].percent) / 100);

		json_object_set_new(v, quantiles[k].name, json_real(value_real(item, "time")));
	}
	return v;
}

static void add_tasks(json_t *tasks, const struct job_call *c, const struct runs *list)
{
	static const char *const states[] = { "Idle",    "Running", "Running",
					      "Success", "Fail",    "Missed" };
	const struct run *r;

	TAILQ_FOREACH (r, list, next) {
		json_t *v = json_pack("{ss? ss ss? so? so? ss ss*}", "taskId", r->task_id,
				      "jobName", r->job->id, "slaveId", r->agent_id, "startTime",
				      stamp_value(r->started_at), "endTime",
				      stamp_value(r->finished_at), "status", states[r->state],
				      "message", r->message);

		if (r->started_at != 0 && r->finished_at != 0)
			json_object_set_new(
				v, "duration",
				json_sprintf("PT%.3fS",
					     (double)(r->finished_at - r->started_at) / 1000));
		if (r->progress > 0)
			json_object_set_new(v, "numElementsProcessed", json_integer(r->progress));
		json_object_update_new(v, job_call_output(c, r));
		json_array_append_new(tasks, v);
	}
}

void chronos_job_stats(struct job_call *c)
{
	json_t *tasks = json_array();

	add_tasks(tasks, c, &c->job->active);
	add_tasks(tasks, c, &c->job->history);
	rest_answer(c->reply,
		    json_pack("{so so}", "histogram", histogram(c->job), "taskStatHistory", tasks));
}

void chronos_all_stats(struct job_call *c)
{
	json_t *jobs = json_array();

	for (const struct job *j = job_call_next(c, DIALECT_CHRONOS, NULL); j != NULL;
	     j = job_call_next(c, DIALECT_CHRONOS, j)) {
		json_auto_t *times = histogram(j);

		if (value_at(times, c->part) != NULL)
			insert_by_time(jobs, json_pack("{ss sf}", "jobNameLabel", j->id, "time",
						       value_real(times, c->part) / 1000));
	}
	rest_answer(c->reply, jobs);
}

/* Names hold no character that either format would have to quote. */
static void write_links(struct job_call *c, const char *before, const char *between,
			const char *after)
{
	const char *parent;
	json_t *member;

	c->reply->content_type = "text/plain";
	for (const struct job *j = c->all->by_id[DIALECT_CHRONOS]; j != NULL; j = j->hh.next)
		json_object_foreach (j->seen, parent, member)
			if (job_call_sees(c, j))
				pk_buf_printf(&c->reply->body, "%s%s%s%s%s\n", before, parent,
					      between, j->id, after);
}

void chronos_graph_dot(struct job_call *c)
{
	pk_buf_add_str(&c->reply->body, "digraph G {\n");
	for (const struct job *j = job_call_next(c, DIALECT_CHRONOS, NULL); j != NULL;
	     j = job_call_next(c, DIALECT_CHRONOS, j))
		pk_buf_printf(&c->reply->body, "  \"%s\";\n", j->id);
	write_links(c, "  \"", "\" -> \"", "\";");
	pk_buf_add_str(&c->reply->body, "}\n");
}

void chronos_graph_csv(struct job_call *c)
{
	for (const struct job *j = job_call_next(c, DIALECT_CHRONOS, NULL); j != NULL;
	     j = job_call_next(c, DIALECT_CHRONOS, j))
		pk_buf_printf(&c->reply->body, "node,%s,%s,%s\n", j->id, last_outcome(j),
			      activity(j));
	write_links(c, "link,", ",", "");
}
