/*
 * paddock job add: a job from a file, or from a shell line and options.
 */
#include <unistd.h>

#include "base/encode.h"
#include "cli/apps/job_io.h"
#include "cli/files_io.h"
#include "cli/tasks/scalars.h"

#define SCHEDULED_JOBS JOBS_PREFIX "/v0/scheduled-jobs"

/* Returns whether an option is given that is a part of the definition. */
static bool defines_by_options(const struct cli_settings *set)
{
	return set->job_crons.count + set->job_parents.count + set->env.count > 0 ||
	       set->job_zone != NULL || set->job_cpus != NULL || set->job_mem != NULL ||
	       set->image != NULL;
}

static int add_environment(json_t *run, const struct pk_strs *pairs, struct pk_err *err)
{
	for (size_t i = 0; i < pairs->count; i++) {
		const char *pair = pairs->items[i], *equals = strchr(pair, '=');

		if (equals == NULL || equals == pair)
			return pk_err_set(err, PK_EINVAL, "--env takes NAME=VALUE, not %s", pair);
		if (json_object_setn_new(value_ensure(run, "env", json_object()), pair,
					 (size_t)(equals - pair), json_string(equals + 1)) != 0)
			return pk_err_set(err, PK_EINVAL, "a variable of --env is not UTF-8");
	}
	return 0;
}

static int fill_run(json_t *run, const struct cli *c, struct pk_err *err)
{
	const struct cli_settings *set = &c->set;

	if (c->args.count > 1 &&
	    json_object_set_new(run, "cmd", json_string(c->args.items[1])) != 0)
		return pk_err_set(err, PK_EINVAL, "the shell line is not UTF-8");
	if (set->image != NULL)
		json_object_set_new(run, "ucr",
				    json_pack("{s{so}}", "image", "id", value_string(set->image)));
	if (scalars_set(run, "cpus", set->job_cpus != NULL ? set->job_cpus : "0.1", err) != 0 ||
	    scalars_set(run, "mem", set->job_mem != NULL ? set->job_mem : "128", err) != 0)
		return err->code;
	return add_environment(run, &set->env, err);
}

/* Returns the owned definition that the command line describes, or NULL with err. */
static json_t *job_of_line(const struct cli *c, struct pk_err *err)
{
	const struct cli_settings *set = &c->set;
	json_auto_t *job = json_pack("{so s{si} s[] s[]}", "id", value_string(c->args.items[0]),
				     "run", "disk", 0, "schedules", "dependencies");

	if (set->job_zone != NULL && set->job_crons.count == 0) {
		pk_err_set(err, PK_EINVAL, "--timezone has no effect without --cron");
		return NULL;
	}
	for (size_t i = 0; i < set->job_crons.count; i++)
		json_array_append_new(value_at(job, "schedules"),
				      json_pack("{so so so*}", "id",
						json_sprintf("cron-%zu", i + 1), "cron",
						value_string(set->job_crons.items[i]), "timezone",
						value_string(set->job_zone)));
	for (size_t i = 0; i < set->job_parents.count; i++)
		json_array_append_new(
			value_at(job, "dependencies"),
			json_pack("{so}", "id", value_string(set->job_parents.items[i])));
	return fill_run(value_at(job, "run"), c, err) == 0 ? json_incref(job) : NULL;
}

static json_t *job_of_file(const struct cli *c, struct pk_err *err)
{
	const char *path = c->args.items[0];

	if (strcmp(path, "-") != 0 && access(path, F_OK) != 0) {
		pk_err_set(err, PK_ESTATE,
			   "there is no file %s. To add a job of that name, give its command too: "
			   "paddock job add NAME 'SHELL LINE'",
			   path);
		return NULL;
	}
	if (defines_by_options(&c->set)) {
		pk_err_set(err, PK_EINVAL,
			   "the file %s holds the whole definition: write the options' settings "
			   "into it",
			   path);
		return NULL;
	}
	json_auto_t *job = file_read_definition(path, err);
	json_object_update_missing_new(value_at(job, "run"),
				       json_pack("{sf si si}", "cpus", 0.1, "mem", 128, "disk", 0));
	if (job == NULL)
		err->code = PK_ESTATE;
	else if (*value_str(job, "id") == '\0')
		pk_err_set(err, PK_ESTATE,
			   "the definition has no \"id\": write one job in Metronome's form, as "
			   "paddock job show JOB --json prints it");
	else
		return json_incref(job);
	return NULL;
}

/* A file that `job show --json` has written names its version, so that it cannot undo a later change. */
static int replace(struct remote *r, const json_t *job, const char *version, json_t **answer)
{
	pk_buf_auto_t target = PK_BUF_INIT;

	pk_buf_add_str(&target, SCHEDULED_JOBS "/");
	pk_percent_encode(value_str(job, "id"), PK_PERCENT_UNRESERVED, &target);
	if (version != NULL) {
		pk_buf_add_str(&target, "?ifVersion=");
		pk_percent_encode(version, PK_PERCENT_UNRESERVED, &target);
	}
	int rc = remote_gateway(
		r, &(struct request){ .method = "PUT", .target = pk_buf_str(&target), .json = job },
		answer);
	if (r->status == 412)
		return pk_err_set(&r->err, PK_ESTATE,
				  "%s was changed after this file was saved: start again from "
				  "paddock job show --json, or remove \"version\" from the file",
				  value_str(job, "id"));
	return rc;
}

static void report(const json_t *job, bool is_new)
{
	const char *id = value_str(job, "id"), *done = is_new ? "added" : "replaced", *next = NULL;

	DOC_EACH (schedule, value_at(job, "schedules")) {
		const char *due = value_text(schedule.at, "nextRunAt");

		if (due != NULL && value_flag(schedule.at, "enabled") &&
		    (next == NULL || strcmp(due, next) < 0))
			next = due;
	}
	if (next != NULL)
		cli_say("%s is %s, and runs next at %.16s UTC", id, done, next);
	else
		cli_say("%s is %s; paddock job run %s starts it now", id, done, id);
}

int cmd_job_add(struct remote *r)
{
	const struct cli *c = r->cli;
	bool is_line = c->args.count > 1 ||
		       (c->set.image != NULL && access(c->args.items[0], F_OK) != 0);
	json_auto_t *job = is_line ? job_of_line(c, &r->err) : job_of_file(c, &r->err);
	json_auto_t *version = json_incref(value_at(job, "version"));
	json_auto_t *answer = NULL;

	if (job == NULL)
		return r->err.code;
	json_object_del(job, "version");
	int rc = c->set.job_replace ? replace(r, job, json_string_value(version), &answer)
				    : PK_ENOENT;
	bool is_new = rc == PK_ENOENT;
	if (is_new) {
		json_decrefp(&answer);
		rc = remote_gateway(r, &(struct request){ .target = SCHEDULED_JOBS, .json = job },
				    &answer);
	}
	doc_note_faults(answer);
	if (r->status == 409)
		return pk_err_set(&r->err, PK_ESTATE,
				  "the job %s exists already: add --replace to change it",
				  value_str(job, "id"));
	if (rc == 0 && c->set.json)
		doc_print(answer);
	else if (rc == 0)
		report(answer, is_new);
	return rc;
}
