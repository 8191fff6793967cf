/*
 * /v2/releases: apps and pods of one group that change in one deployment, as `paddock apply` sends them.
 *
 * The member `release` becomes a setting of the group, so it follows the group's versions and rollbacks. The client
 * defines the jobs in it. They are admitted here too, because another user's rollback may define them later.
 */
#include "jobs/workload.h"
#include "marathon/api/api.h"
#include "marathon/api/release_fields.h"
#include "marathon/weigh.h"

#define RECORD_BYTES_MAX (256 << 10) /* a deployment's znode holds two records */

void api_release_show(struct api_call *c)
{
	const json_t *release = value_at(api_group(c, c->id)->settings, "release");

	pk_json_object(c->j, NULL);
	pk_json_str(c->j, "id", c->id);
	stamp_write(c->j, "version", api_group(c, c->id)->version);
	if (release != NULL && access_sees(c->caller, c->id) &&
	    caller_may(c->caller, RIGHT_JOB_READ, c->id))
		value_write(c->j, "release", release);
	pk_json_array(c->j, "members");
	for (struct service *s = NULL; (s = api_next(c, c->id, s)) != NULL;)
		if (s->wanted != NULL)
			view_spec(c->j, NULL, s->wanted);
	pk_json_end(c->j);
	pk_json_array(c->j, "ended");
	for (struct service *s = NULL; (s = api_next(c, c->id, s)) != NULL;)
		if (s->wanted != NULL && s->wanted->may_end && s->wanted->instances == 0)
			pk_json_str(c->j, NULL, s->id);
	pk_json_end(c->j);
	pk_json_end(c->j);
}

static void read_members(struct api_call *c, const json_t *body, const char *list)
{
	struct edit *e = &c->edit;
	json_t *member;
	size_t k;

	json_array_foreach (value_at(body, list), k, member) {
		size_t mark = faults_enter(&e->faults, "/%s(%zu)", list, k);
		char *id = id_resolve(c->id, json_is_string(member) ? json_string_value(member)
								    : value_str(member, "id"));

		if (!id_is_below(id, c->id))
			faults_add(&e->faults, "", "must have an id below %s", c->id);
		else if (strcmp(list, "remove") == 0)
			edit_remove(e, id);
		else
			edit_read(e, id, member, strcmp(list, "pods") == 0 ? EDIT_POD : EDIT_APP);
		free(id);
		faults_leave(&e->faults, mark);
	}
}

/* Returns false, after an answer, if the caller may not define the job. */
static bool admit_job(struct api_call *c, const json_t *job)
{
	char *path;
	json_auto_t *workload = job_read_workload(job, &path, &c->edit.faults);
	struct gate_workload w = { "job", value_str(job, "id"), path, workload };
	bool may = true;

	if (!id_is_below(path, c->id))
		faults_add(&c->edit.faults, "/id", "must name a job below %s", c->id);
	else if (workload != NULL)
		may = api_may(c, RIGHT_JOB_CREATE, path) &&
		      gate_admit(c->request->gate, &w, c->reply);
	free(path);
	return may;
}

static bool has_equal(const json_t *list, const json_t *item)
{
	for (size_t k = 0; k < json_array_size(list); k++)
		if (json_equal(json_array_get(list, k), item))
			return true;
	return false;
}

static bool set_record(struct api_call *c, json_t *release)
{
	const struct group *g = group_find(c->m, c->id);
	json_t *from = g != NULL ? g->settings : NULL, *job;
	json_auto_t *to = g != NULL ? json_copy(from) : json_pack("{s[]}", "dependencies");
	size_t k;

	if (json_dumpb(release, NULL, 0, JSON_COMPACT) > RECORD_BYTES_MAX)
		faults_add(&c->edit.faults, "/release/jobs",
			   "have more than %d KiB together: put their files into an image",
			   RECORD_BYTES_MAX >> 10);
	json_array_foreach (c->edit.faults.count == 0 ? value_at(release, "jobs") : NULL, k, job) {
		size_t mark = faults_enter(&c->edit.faults, "/release/jobs(%zu)", k);

		if (!has_equal(value_at(from, "release.jobs"), job) && !admit_job(c, job))
			return false;
		faults_leave(&c->edit.faults, mark);
	}
	json_object_set(to, "release", release);
	if (!json_equal(from, to))
		json_object_set_new(c->edit.draft->groups, c->id,
				    json_pack("{sO* sO}", "from", from, "to", to));
	return true;
}

void api_release_put(struct api_call *c)
{
	struct faults *f = &c->edit.faults;

	if (!api_may(c,
		     group_find(c->m, c->id) != NULL ? RIGHT_SERVICE_UPDATE : RIGHT_SERVICE_CREATE,
		     c->id))
		return;
	f->strict = true;
	c->edit.keep_volumes = true;
	json_auto_t *body = schema_read(release_fields, c->body, f);
	if (!id_check(c->id, "/id", f)) {
		api_faults(c);
		return;
	}
	c->edit.draft->returns_to = stamp_parse(value_str(body, "returnsTo"));
	c->edit.undoes_release = c->edit.draft->returns_to != 0;
	if (value_at(body, "returnsTo") != NULL && c->edit.draft->returns_to == 0)
		faults_add(f, "/returnsTo", "must be a version of the group");
	c->edit.draft->min_uptime_ms = value_int(body, "minUptimeMs");
	c->edit.draft->crash_timeout_ms = value_int(body, "crashTimeoutMs");
	weigh_apps(value_at(body, "apps"), f);
	read_members(c, body, "apps");
	read_members(c, body, "pods");
	read_members(c, body, "remove");
	if (set_record(c, value_at(body, "release")) && api_commit(c, false))
		api_deployed(c);
}
