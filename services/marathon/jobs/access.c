/* Decides which jobs a caller may see and change. The job shop.backup has the group path /shop/backup. */
#include "jobs/api.h"

#include "api/share.h"

bool job_call_sees(const struct job_call *c, const struct job *j)
{
	return j != NULL && caller_may(c->request->caller, RIGHT_JOB_READ, j->path);
}

bool job_call_may(struct job_call *c, unsigned right, const char *id)
{
	char *path = job_path(id);
	bool may = gate_may(c->request->caller, right, path, c->reply);

	free(path);
	return may;
}

/* A child keeps its parent from being deleted, and learns when the parent succeeds. */
bool job_call_may_define(struct job_call *c, enum dialect dialect, const char *id,
			 const json_t *parents)
{
	const struct job *j = job_find(c->all, dialect, id);

	if (!job_call_may(c, j != NULL ? RIGHT_JOB_UPDATE : RIGHT_JOB_CREATE, id))
		return false;
	for (size_t k = 0; k < json_array_size(parents); k++) {
		const json_t *item = json_array_get(parents, k);
		const char *parent = value_text_or(item, "id", json_string_value(item));

		if (parent != NULL && (j == NULL || !job_has_parent(j, parent)) &&
		    !job_call_may(c, RIGHT_JOB_UPDATE, parent))
			return false;
	}
	return true;
}

/* Returns owned: a plan's task without the members of a Chronos job that only say when it runs. */
static json_t *what_runs(const json_t *plan)
{
	static const char *const timing[] = { "schedule", "scheduleTimeZone", "parents", "epsilon",
					      "disabled" };
	json_t *task = json_copy(value_at(plan, "task"));

	for (size_t k = 0; k < PK_COUNT(timing); k++)
		json_object_del(task, timing[k]);
	return task;
}

static bool admit(struct job_call *c, const char *id, const json_t *plan)
{
	char *path = job_path(id);
	struct gate_workload w = { "job", id, path, value_at(plan, "task") };
	bool admitted = gate_admit(c->request->gate, &w, c->reply);

	free(path);
	return admitted && gate_pass(c->request->gate, c->reply);
}

static bool team_has_room(struct job_call *c, const char *id)
{
	char *path = job_path(id);
	size_t count = 1;

	for (size_t k = 0; k < DIALECTS; k++)
		for (const struct job *j = c->all->by_id[k]; j != NULL; j = j->hh.next)
			count += share_same_team(j->path, path);
	bool has_room = gate_allows_count(c->request->gate, path, count, c->reply);

	free(path);
	return has_room;
}

bool job_call_may_plan(struct job_call *c, enum dialect dialect, const char *id, const json_t *plan)
{
	const struct job *j = job_find(c->all, dialect, id);

	if (c->request->gate == NULL)
		return true;
	if (j == NULL && !team_has_room(c, id))
		return false;
	json_auto_t *before = j != NULL ? what_runs(j->plan) : NULL, *after = what_runs(plan);
	return json_equal(before, after) || admit(c, id, plan);
}

bool job_call_may_add_arguments(struct job_call *c)
{
	return admit(c, c->job->id, c->job->plan);
}

json_t *job_call_output(const struct job_call *c, const struct run *r)
{
	return caller_may(c->request->caller, RIGHT_SANDBOX_READ, r->job->path)
		       ? output_view(c->all, r)
		       : json_object();
}
