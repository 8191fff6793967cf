/*
 * The state of Metronome. A run's task is looked up in the master's list, which also tells its agent, so the
 * instances of the embedded Marathon are not needed.
 */
#include "legacy/metronome.pb-c.h"
#include "legacy/reader.h"

static void convert_constraints(json_t *placement)
{
	json_auto_t *stored = reshape_take(placement, "constraints");
	json_t *kept = json_array(), *c;
	size_t k;

	json_array_foreach (stored, k, c) {
		reshape_rename(c, "comparison", "operator");
		if (value_at(c, "value") != NULL) /* Metronome ignores a constraint without one */
			json_array_append(kept, c);
	}
	json_object_set_new(placement, "constraints", kept);
}

/* Returns owned: an object that maps the key of each pair to {member: its value}. */
static json_t *pairs_as_references(const json_t *pairs, const char *member)
{
	json_t *map = json_object(), *pair;
	size_t k;

	json_array_foreach (pairs, k, pair)
		json_object_set_new(map, value_str(pair, "key"),
				    json_pack("{ss}", member, value_str(pair, "value")));
	return map;
}

static void convert_workload(json_t *run)
{
	json_auto_t *variables = reshape_take(run, "secretVariables"),
		    *secrets = reshape_take(run, "secrets");
	json_t *volume;
	size_t k;

	reshape_pairs(run, "env");
	json_object_update_new(value_ensure(run, "env", json_object()),
			       pairs_as_references(variables, "secret"));
	json_object_set_new(run, "secrets", pairs_as_references(secrets, "source"));
	convert_constraints(value_at(run, "placement"));
	reshape_networks(run);
	json_object_del(value_at(run, "ucr"), "privileged"); /* it has no effect in Metronome */
	json_array_foreach (value_at(run, "volumes"), k, volume) {
		if (value_is(volume, "hostPath", ""))
			json_object_del(volume, "hostPath");
		if (value_is(volume, "secret", ""))
			json_object_del(volume, "secret");
	}
}

static json_t *read_job(struct legacy *l, const char *name, const char *id)
{
	json_t *definition = legacy_decode_wrapped(l, name, &legacy__metronome__job__descriptor);

	if (definition == NULL)
		return NULL;
	if (!value_is(definition, "id", id))
		legacy_problem(l, name, "its record is that of '%.200s'",
			       value_str(definition, "id"));
	reshape_pairs(definition, "labels");
	if (value_at(definition, "run") != NULL)
		convert_workload(value_at(definition, "run"));
	return json_pack("{so so s[]}", "id", value_string(id), "definition", definition, "runs");
}

static void add_finished_runs(json_t *job, const json_t *entries, const char *state)
{
	json_t *entry;
	size_t k;

	json_array_foreach (entries, k, entry) {
		const json_t *tasks = value_at(entry, "tasks");

		json_array_append_new(
			value_at(job, "runs"),
			json_pack("{sO* ss sO* sO* sO*}", "id", value_at(entry, "id.run"), "state",
				  state, "createdAt", value_at(entry, "createdAt"), "finishedAt",
				  value_at(entry, "finishedAt"), "taskId",
				  json_array_get(tasks, json_array_size(tasks) - 1)));
	}
}

static void read_history(struct legacy *l, const char *name, json_t *job)
{
	static const char *const figures[] = { "succeeded", "failed", "succeededAt", "failedAt" };
	json_auto_t *history = legacy_decode_wrapped(l, name,
						     &legacy__metronome__history__descriptor);

	for (size_t k = 0; k < PK_COUNT(figures); k++)
		json_object_set(job, figures[k], value_at(history, figures[k]));
	add_finished_runs(job, value_at(history, "successes"), "succeeded");
	add_finished_runs(job, value_at(history, "failures"), "failed");
}

/* The run RUN of the job team.report has tasks named team_report_RUN.UUID. */
static json_t *find_task(const json_t *document, const char *job, const char *run)
{
	char *prefix = pk_asprintf("%s_%s.", job, run);
	json_t *found = NULL, *task;
	size_t k;

	for (size_t at = 0; at < strlen(job); at++)
		prefix[at] = prefix[at] == '.' ? '_' : prefix[at];
	json_array_foreach (value_at(document, "framework.tasks"), k, task) {
		if (strncmp(value_str(task, "id"), prefix, strlen(prefix)) == 0)
			found = task;
	}
	free(prefix);
	return found;
}

/* A run that had a task is never started again: nobody knows how far the task came. */
static const char *state_without_task(const json_t *stored)
{
	const json_t *tasks = value_at(stored, "tasks");

	if (value_is(stored, "status", "SUCCESS") ||
	    value_is(json_array_get(tasks, json_array_size(tasks) - 1), "status", "FINISHED"))
		return "succeeded";
	if (tasks != NULL || value_is(stored, "status", "ACTIVE") ||
	    value_is(stored, "status", "FAILED"))
		return "failed";
	return "waiting";
}

static bool has_run(const json_t *job, const char *id)
{
	json_t *run;
	size_t k;

	json_array_foreach (value_at(job, "runs"), k, run) {
		if (value_is(run, "id", id))
			return true;
	}
	return false;
}

static void read_active_run(struct legacy *l, const json_t *document, const char *name, json_t *job)
{
	json_auto_t *stored = legacy_decode_wrapped(l, name, &legacy__metronome__run__descriptor);
	const char *id = value_str(stored, "id.run");

	if (stored == NULL ||
	    has_run(job, id)) /* Metronome writes the history before it removes the run */
		return;
	json_t *task = find_task(document, value_str(job, "id"), id);
	const char *state = task != NULL ? "active" : state_without_task(stored);
	if (strcmp(state, "failed") == 0 && !value_is(stored, "status", "FAILED"))
		legacy_note(
			l, name,
			"the master does not know the task of this run, so it counts as failed");
	json_array_append_new(value_at(job, "runs"),
			      json_pack("{ss ss sb sO* sO* sO* sO* sO*}", "id", id, "state", state,
					"uncounted", true, "createdAt",
					value_at(stored, "createdAt"), "startingDeadlineSeconds",
					value_at(stored, "startingDeadlineSeconds"), "taskId",
					value_at(task, "id"), "agentId", value_at(task, "agentId"),
					"agent", value_at(task, "agent")));
}

static void read_other_entry(struct legacy *l, const json_t *document, const json_t *jobs,
			     const char *name)
{
	const char *key = legacy_key(name, "job-runs/");

	if (key != NULL) {
		json_t *job = json_object_getn(jobs, key, strcspn(key, "/"));

		if (job != NULL)
			read_active_run(l, document, name, job);
		else
			legacy_note(l, name,
				    "its job was deleted; its task will be reported as unknown");
	} else if (legacy_key(name, "job-specs/") == NULL &&
		   legacy_key(name, "job-histories/") == NULL &&
		   legacy_key(name, "instance/") == NULL && strcmp(name, "framework-id/id") != 0 &&
		   strcmp(name, LEGACY_VERSION_ENTRY) != 0 &&
		   strncmp(name, "group/root", strlen("group/root")) != 0) {
		legacy_problem(l, name, "this kind of record is unknown in the state of Metronome");
	}
}

void legacy_read_metronome(struct legacy *l, json_t *document)
{
	json_auto_t *jobs = json_object();
	json_t *list = value_ensure(document, "jobs", json_array()), *value;
	const char *name, *id;

	json_object_foreach (l->entries, name, value) {
		json_auto_t *job = (id = legacy_key(name, "job-specs/")) != NULL
					   ? read_job(l, name, id)
					   : NULL;

		if (job != NULL && json_object_set(jobs, id, job) == 0)
			json_array_append(list, job);
	}
	json_object_foreach (l->entries, name, value) {
		if ((id = legacy_key(name, "job-histories/")) != NULL &&
		    json_object_get(jobs, id) != NULL)
			read_history(l, name, json_object_get(jobs, id));
	}
	json_object_foreach (l->entries, name, value)
		read_other_entry(l, document, jobs, name);
}
