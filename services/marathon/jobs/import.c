/* An import is first made in a scratch core, which checks it. Only then is it repeated in the real one. */
#include "jobs/import.h"

#include <ctype.h>

struct importing {
	struct jobs *all, *scratch;
	struct takeover_report report;
	json_t *document;
	enum dialect dialect;
	json_t *sound; /* the document's jobs that passed, parents first, with their definitions in today's form */
	bool takes_id;
};

/* ---- one job ---- */

static void add_finished_run(struct jobs *all, struct run *r, const json_t *v)
{
	struct job *j = r->job;
	struct run *older = TAILQ_FIRST(&j->history);

	r->state = value_is(v, "state", "succeeded") ? RUN_SUCCEEDED : RUN_FAILED;
	r->finished_at = value_int(v, "finishedAt") != 0 ? value_int(v, "finishedAt") : all->now_ms;
	if (value_flag(v, "uncounted")) {
		j->counts[r->state]++;
		j->last_at[r->state] = r->finished_at;
	}
	while (older != NULL && older->finished_at > r->finished_at)
		older = TAILQ_NEXT(older, next);
	if (older != NULL)
		TAILQ_INSERT_BEFORE(older, r, next);
	else
		TAILQ_INSERT_TAIL(&j->history, r, next);
}

static void add_run(struct jobs *all, struct job *j, const json_t *v)
{
	struct run *r = run_new(j);
	bool waits = value_is(v, "state", "waiting");

	run_set_text(&r->id, value_text(v, "id"));
	run_set_text(&r->arguments, value_text(v, "arguments"));
	run_set_text(&r->task_id, value_text(v, "taskId"));
	run_set_text(&r->agent_id, value_text(v, "agentId"));
	run_set_text(&r->agent, value_text(v, "agent"));
	r->due_at = r->created_at = value_int(v, "createdAt") != 0 ? value_int(v, "createdAt")
								   : all->now_ms;
	r->started_at = waits ? 0 : r->created_at;
	r->failures = (int)value_int(v, "failures");
	r->attempts = r->failures + !waits;
	if (!waits && !value_is(v, "state", "active")) {
		add_finished_run(all, r, v);
		return;
	}
	if (waits && value_int(v, "startingDeadlineSeconds") > 0)
		r->start_by = r->created_at + value_int(v, "startingDeadlineSeconds") * 1000;
	r->state = waits ? RUN_WAITING : RUN_ACTIVE;
	TAILQ_INSERT_TAIL(&j->active, r, next);
	run_resume(all, r);
}

static void limit_history(struct jobs *all, struct job *j)
{
	int64_t kept[RUN_STATES] = { 0 };
	struct run *r, *next;

	TAILQ_FOREACH_SAFE (r, &j->history, next, next) {
		if (++kept[r->state] > (int64_t)all->cfg.history_max)
			run_free(all, &j->history, r);
		else
			j->counts[r->state] = most(j->counts[r->state], kept[r->state]);
	}
}

/* A child starts after its parents' next successes: which of them it had seen was never stored. */
static void add_job(struct jobs *all, enum dialect dialect, const json_t *v)
{
	struct job *j = job_define(all, dialect, value_str(v, "id"), value_at(v, "definition"));
	json_t *item;
	size_t k;

	j->counts[RUN_SUCCEEDED] = value_int(v, "succeeded");
	j->counts[RUN_FAILED] = value_int(v, "failed");
	j->last_at[RUN_SUCCEEDED] = value_int(v, "succeededAt");
	j->last_at[RUN_FAILED] = value_int(v, "failedAt");
	j->failures_in_a_row = value_int(v, "failuresInARow");
	json_array_foreach (value_at(v, "runs"), k, item)
		add_run(all, j, item);
	limit_history(all, j);
}

/* ---- checking ---- */

static const char *runs_fault(const struct importing *im, const json_t *runs)
{
	json_auto_t *ids = json_object(), *tasks = json_object();
	size_t unfinished = 0, k;
	json_t *v;

	json_array_foreach (runs, k, v) {
		const char *id = value_str(v, "id"), *task = value_str(v, "taskId");
		const struct run *twin;

		unfinished += value_is(v, "state", "waiting") || value_is(v, "state", "active");
		HASH_FIND_STR(im->scratch->by_task, task, twin);
		if (strlen(id) > JOB_ID_BYTES_MAX || strpbrk(id, ":/") != NULL ||
		    !value_set_add(ids, id))
			return "the id of a run is malformed, or is used twice";
		if (value_is(v, "state", "active") &&
		    (*task == '\0' || *value_str(v, "agentId") == '\0' || twin != NULL ||
		     !value_set_add(tasks, task)))
			return "an active run has no task of its own, or no agent";
	}
	return unfinished > JOB_RUNS_MAX ? "it has too many runs that have not ended" : NULL;
}

static void check_job(struct importing *im, json_t *v)
{
	struct faults f = { .warnings = json_array(), .strict = true };
	const char *id = value_str(v, "id"), *fault = runs_fault(im, value_at(v, "runs"));
	json_auto_t *definition = im->dialect == DIALECT_CHRONOS
					  ? chronos_read(im->scratch, value_at(v, "definition"), &f)
					  : metronome_read(im->scratch, value_at(v, "definition"),
							   &f);
	char *subject = pk_asprintf("job %.200s", id);

	if (!value_is(definition, im->dialect == DIALECT_CHRONOS ? "name" : "id", id))
		faults_add(&f, "", "its definition has another id");
	if (job_find(im->all, im->dialect, id) != NULL ||
	    job_find(im->scratch, im->dialect, id) != NULL)
		faults_add(&f, "", "this scheduler has such a job already: delete it first");
	if (fault != NULL)
		faults_add(&f, "", "%s", fault);
	if (f.count == 0) {
		json_object_set(v, "definition", definition);
		add_job(im->scratch, im->dialect, v);
		json_array_append(im->sound, v);
	}
	takeover_add_faults(&im->report, subject, &f);
	free(subject);
}

static bool has_parent_among(const json_t *v, const json_t *unchecked)
{
	const json_t *definition = value_at(v, "definition");
	const json_t *parents = value_at(
		definition, value_at(definition, "parents") != NULL ? "parents" : "dependencies");
	json_t *parent;
	size_t k;

	json_array_foreach (parents, k, parent) {
		const char *id = json_is_string(parent) ? json_string_value(parent)
							: value_str(parent, "id");

		if (json_object_get(unchecked, id) != NULL)
			return true;
	}
	return false;
}

/* Checks parents before their children. The jobs of a cycle come last, and their missing parents are the fault. */
static void check_jobs(struct importing *im)
{
	json_auto_t *unchecked = json_object();
	const char *id;
	json_t *v;
	void *next;
	size_t k;

	json_array_foreach (value_at(im->document, "jobs"), k, v) {
		if (json_object_get(unchecked, value_str(v, "id")) != NULL)
			takeover_problem(&im->report, "job %.200s: it is in the document twice",
					 value_str(v, "id"));
		json_object_set(unchecked, value_str(v, "id"), v);
	}
	for (size_t before = SIZE_MAX; json_object_size(unchecked) > 0;) {
		bool stuck = json_object_size(unchecked) == before;

		before = json_object_size(unchecked);
		json_object_foreach_safe (unchecked, next, id, v) {
			if (!stuck && has_parent_among(v, unchecked))
				continue;
			check_job(im, v);
			json_object_del(unchecked, id);
		}
	}
}

static void check_framework(struct importing *im)
{
	const struct jobs *all = im->all;
	const json_t *old = value_at(im->document, "framework");
	bool has_tasks = value_count(old, "tasks") > 0 || im->scratch->by_task != NULL;
	json_t *task;
	size_t k;

	im->takes_id = has_tasks ||
		       (all->framework_id == NULL && value_is(old, "state", "disconnected"));
	if (im->takes_id || value_is(old, "state", "connected") ||
	    *value_str(im->document, "frameworkId") == '\0')
		takeover_check_framework(&im->report, im->document, &all->cfg.framework,
					 all->cfg.labels_paths);
	else
		takeover_note(&im->report,
			      "the old framework has no tasks, so only its jobs are imported");
	if (im->takes_id && (all->by_task != NULL || json_object_size(all->takeover.strays) > 0))
		takeover_problem(&im->report,
				 "both this scheduler and the old one have running tasks, but all "
				 "jobs share one "
				 "framework here: wait until the runs of one of them have ended");
	json_array_foreach (value_at(old, "tasks"), k, task) {
		const struct run *r;

		HASH_FIND_STR(im->scratch->by_task, value_str(task, "id"), r);
		if (r == NULL)
			takeover_note(&im->report,
				      "the master has the task %.300s, which belongs to no run; it "
				      "will be left alone",
				      value_str(task, "id"));
	}
}

static void check_document(struct importing *im)
{
	im->dialect = value_is(im->document, "source", "chronos") ? DIALECT_CHRONOS
								  : DIALECT_METRONOME;
	check_jobs(im);
	if (value_count(im->document, "jobs") == 0 && !takeover_is_refused(&im->report))
		takeover_problem(
			&im->report,
			"the state has no jobs: check the path, and the kind of scheduler");
	check_framework(im);
	json_object_update_new(im->report.counts,
			       json_pack("{sI sI}", "jobs",
					 (json_int_t)value_count(im->document, "jobs"), "tasks",
					 (json_int_t)HASH_COUNT(im->scratch->by_task)));
}

/* Returns false, after a reply, if the cluster's admission policy has yet to answer or refuses. */
static bool admit(struct job_call *c, const struct importing *im)
{
	for (const struct job *j = im->scratch->by_id[im->dialect]; j != NULL; j = j->hh.next)
		if (!gate_admit(c->request->gate,
				&(struct gate_workload){ "job", j->id, j->path,
							 value_at(j->plan, "task") },
				c->reply))
			return false;
	return gate_pass(c->request->gate, c->reply);
}

/* ---- writing ---- */

static void store_takeover(struct jobs *all)
{
	jobs_store(all, TAKEOVER_RECORD, json_incref(all->takeover.record));
}

static void commit(const struct importing *im)
{
	struct jobs *all = im->all;
	json_auto_t *pending = json_pack("{si s[] ss*}", "dialect", im->dialect, "ids",
					 "previousFrameworkId", all->framework_id);
	json_t *v;
	size_t k;

	json_array_foreach (im->sound, k, v)
		json_array_append(value_at(pending, "ids"), value_at(v, "id"));
	json_object_set(all->takeover.record, "pending", pending);
	store_takeover(all);
	json_array_foreach (im->sound, k, v)
		add_job(all, im->dialect, v);
	jobs_store_touched(all);
	if (im->takes_id) {
		run_set_text(&all->framework_id, value_text(im->document, "frameworkId"));
		jobs_store_framework(all);
		all->changed_framework = true;
	}
	for (const struct run *r = im->scratch->by_task; r != NULL; r = r->hh.next)
		takeover_allow(&all->takeover, r->task_id);
	takeover_complete(&all->takeover, im->document, im->takes_id,
			  value_text(pending, "previousFrameworkId"), all->now_ms);
	store_takeover(all);
}

void jobs_import_resume(struct jobs *all)
{
	const json_t *pending = value_at(all->takeover.record, "pending"),
		     *ids = value_at(pending, "ids");
	enum dialect dialect = value_int(pending, "dialect") == DIALECT_CHRONOS ? DIALECT_CHRONOS
										: DIALECT_METRONOME;

	if (pending == NULL)
		return;
	all->o.note(all->o.owner, PK_LOG_WARN, "import.undone",
		    "note=\"an import was interrupted: run it again\"");
	for (size_t k = json_array_size(ids); k-- > 0;) { /* children before their parents */
		const char *id = json_string_value(json_array_get(ids, k));
		struct job *j = id != NULL ? job_find(all, dialect, id) : NULL;

		if (j != NULL) {
			job_unstore(all, j);
			job_free(all, j);
		}
	}
	run_set_text(&all->framework_id, value_text(pending, "previousFrameworkId"));
	jobs_store_framework(all);
	json_object_del(all->takeover.record, "pending");
	if (value_count(all->takeover.record, "imports") > 0)
		store_takeover(all);
	else
		all->o.remove(all->o.owner, TAKEOVER_RECORD);
}

/* ---- strays ---- */

/* Returns whether the task's id tells a time after the takeover, so that this scheduler has launched it. */
static bool is_own_task(const struct jobs *all, const char *id)
{
	int64_t since = value_int(all->takeover.record, "since");
	const char *run_id = strrchr(id, '_');
	struct stamp text = stamp_time(since), digits = { "" };
	size_t len = 0;

	if (strncmp(id, "ct:", strlen("ct:")) == 0)
		return strtoll(id + strlen("ct:"), NULL, 10) > since;
	for (const char *c = text.text; *c != '.' && *c != '\0'; c++)
		if (isdigit((unsigned char)*c))
			digits.text[len++] = *c;
	/* Metronome's own ids have its local time, which may be ahead of ours, but they have a UUID of version 1. */
	const char *uuid = run_id != NULL ? strchr(run_id, '.') : NULL;
	return uuid != NULL && strlen(uuid + 1) == STAMP_UUID_LEN &&
	       uuid[strlen(".00000000-0000-")] == '4' && strspn(run_id + 1, "0123456789") >= len &&
	       strncmp(run_id + 1, digits.text, len) >= 0;
}

bool jobs_import_spares(struct jobs *all, const Mesos__TaskStatus *status)
{
	const char *id = status->task_id->value;

	if (calls_state_ended(status->state)) {
		takeover_unlist(&all->takeover, id);
		return false;
	}
	if (!takeover_guards(&all->takeover) || takeover_is_allowed(&all->takeover, id) ||
	    is_own_task(all, id))
		return false;
	if (takeover_list(&all->takeover, "task", id,
			  status->agent_id != NULL ? status->agent_id->value : NULL, NULL,
			  all->now_ms)) {
		char *note = pk_asprintf("task=%s action=none cure=\"see paddock import status\"",
					 id);

		all->o.note(all->o.owner, PK_LOG_WARN, "task.unknown", note);
		free(note);
	}
	return true;
}

/* ---- routes ---- */

static void serve_import(struct job_call *c, struct importing *im, bool dry_run)
{
	struct faults f = { .strict = true };

	im->document = schema_read(jobs_import_fields, c->body, &f);
	bool is_readable = f.count == 0;
	takeover_add_faults(&im->report, "the state", &f);
	if (is_readable)
		check_document(im);
	bool refused = takeover_is_refused(&im->report);
	if (!refused && !admit(c, im)) {
		takeover_report_release(&im->report);
		return;
	}
	if (!refused && !dry_run)
		commit(im);
	takeover_reply(&c->all->takeover, im->document, &im->report,
		       dry_run ? "checked" : "imported", c->reply);
}

void job_call_import(struct job_call *c)
{
	const char *dry_run = rest_param(c->request, "dryRun");

	if (dry_run != NULL && strcmp(dry_run, "true") != 0 && strcmp(dry_run, "false") != 0) {
		rest_error(c->reply, 400, "The parameter dryRun must be true or false.");
		return;
	}
	if (takeover_replies_done(&c->all->takeover, c->body, c->reply))
		return;
	/* The scratch core never takes a step, so it has no effects. */
	struct importing im = { .all = c->all,
				.scratch = jobs_new(&c->all->cfg, &c->all->o, 0),
				.report = takeover_report_begin(c->body),
				.sound = json_array() };
	jobs_now(im.scratch, c->all->now_ms);
	serve_import(c, &im, dry_run != NULL && strcmp(dry_run, "true") == 0);
	jobs_free(im.scratch);
	json_decref(im.document);
	json_decref(im.sound);
}

void job_call_import_show(struct job_call *c)
{
	rest_answer(c->reply, takeover_view(&c->all->takeover));
}

void job_call_import_confirm(struct job_call *c)
{
	if (takeover_confirm(&c->all->takeover, c->body, &c->all->calls, c->reply))
		store_takeover(c->all);
}
