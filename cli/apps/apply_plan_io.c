/* Compares a release with the cluster, and has the scheduler check it. */
#include "api/secret_name.h"
#include "base/base64.h"
#include "cli/apps/app_io.h"
#include "cli/apps/apply_io.h"
#include "cli/apps/job_io.h"
#include "cli/apps/masking.h"
#include "cli/apps/release_io.h"
#include "cli/compose/compose.h"
#include "cli/compose/denial.h"
#include "cli/compose/unchecked.h"
#include "cli/gateway_io.h"

json_t *apply_read_agents(struct remote *r)
{
	json_auto_t *answer = NULL;

	if (remote_masters_of_scheduler(r) != 0 ||
	    remote_master_call(r, "GET_AGENTS", NULL, &answer) != 0)
		return NULL;
	json_t *agents = value_at(answer, "get_agents.agents");
	return agents != NULL ? json_incref(agents) : json_array();
}

/* ---- the machine of the pinned members ---- */

static double memory_of(const json_t *resources)
{
	double sum = 0;

	DOC_EACH (each, resources)
		sum += value_is(each.at, "name", "mem") ? value_real(each.at, "scalar.value") : 0;
	return sum;
}

/* A project keeps its machine, because its data is there. A backup by an older command has only the constraints. */
static const char *earlier_machine(const struct apply *a)
{
	if (value_at(a->before, "release") != NULL)
		return value_text(a->before, "release.machine");
	DOC_EACH (app, value_at(a->before, "members")) {
		const char *field, *relation, *host;

		if (value_flag(json_object_get(a->release.members, value_str(app.at, "id")),
			       "pinned") &&
		    json_unpack(doc_last(value_at(app.at, "constraints")), "[sss]", &field,
				&relation, &host) == 0 &&
		    strcmp(field, "hostname") == 0 && strcmp(relation, "IS") == 0)
			return host;
	}
	return NULL;
}

static int choose_machine(struct apply *a)
{
	const char *host = earlier_machine(a);
	double most = -1;

	if (a->release.machine != NULL || (host == NULL && !release_has_pinned(&a->release)))
		return 0;
	json_auto_t *agents = host == NULL ? apply_read_agents(a->remote) : NULL;
	DOC_EACH (agent, agents) {
		double room = memory_of(value_at(agent.at, "total_resources")) -
			      memory_of(value_at(agent.at, "allocated_resources"));

		if (room > most && value_flag(agent.at, "active") &&
		    !value_flag(agent.at, "deactivated")) {
			most = room;
			host = value_str(agent.at, "agent_info.hostname");
		}
	}
	if (host == NULL)
		return pk_err_set(&a->remote->err, PK_ESTATE,
				  "a service uses a machine's paths or network, but you can see no "
				  "active machine: name one at the top of the file, with "
				  "x-paddock: {machine: HOST}");
	release_pin(&a->release, host);
	return 0;
}

/* ---- refusals ---- */

static void note_fault(const json_t *member, const char *path, const json_t *fault)
{
	DOC_EACH (error, value_at(fault, "errors"))
		cli_note("%s%s%s%s%s", value_str(member, "place"), member != NULL ? ": " : "",
			 strcmp(path, "/") != 0 ? path : "", strlen(path) > 1 ? ": " : "",
			 json_is_string(error.at) ? json_string_value(error.at) : "");
}

/* A fault's path begins like "/apps(3)", which is replaced by the place of that app in the files. */
static void note_faults(const struct apply *a, const json_t *refusal)
{
	DOC_EACH (fault, value_at(refusal, "details")) {
		const char *path = value_str(fault.at, "path");
		const json_t *list = strstr(path, "/apps(") == path   ? value_at(a->request, "apps")
				     : strstr(path, "/pods(") == path ? value_at(a->request, "pods")
								      : NULL;
		const json_t *definition = list != NULL
						   ? json_array_get(list,
								    strtoul(strchr(path, '(') + 1,
									    NULL, 10))
						   : NULL;

		note_fault(json_object_get(a->release.members, value_str(definition, "id")),
			   definition != NULL ? strchrnul(path + 1, '/') : path, fault.at);
	}
}

/* Adds the line and a cure to the last error, if that is a denial. Returns its code. */
static int explain_denial(struct apply *a)
{
	struct pk_err *err = &a->remote->err;
	struct denial d = denial_locate(&a->release, a->remote->status == 403 ? err->text : "");

	if (d.place != NULL)
		cli_note("%s: you may not deploy this%s%s", d.place,
			 d.cure != NULL ? ": ask an admin, or " : "", d.cure != NULL ? d.cure : "");
	return err->code;
}

/* Two directories of one name may hold unrelated projects, or two copies of one project. */
static int check_directory(struct apply *a)
{
	const json_t *earlier = value_at(a->before, "release.directory");
	const char *removed = json_string_value(json_array_get(value_at(a->request, "remove"), 0));

	DOC_EACH (change, a->job_changes)
		if (removed == NULL && value_at(change.at, "to") == NULL)
			removed = value_str(change.at, "id");
	if (removed == NULL || !value_flag(a->release.model, COMPOSE_UNNAMED) ||
	    !json_is_string(earlier) || json_equal(earlier, a->release.directory))
		return 0;
	cli_note("%s was applied from %s, and these files would remove %s", a->release.group,
		 json_string_value(earlier), removed);
	return pk_err_set(&a->remote->err, PK_ESTATE,
			  "nothing was changed: give this project another name with --project, or "
			  "add --project %s if it is the same",
			  a->release.group + 1);
}

static bool is_ours(const struct apply *a, const json_t *definition)
{
	return value_is(definition, "labels." RELEASE_LABEL, a->release.group);
}

static int check_ownership(struct apply *a, const json_t *changes)
{
	const struct cli_settings *set = &a->remote->cli->set;
	int rc = 0;

	DOC_EACH (change, set->apply_force ? NULL : changes) {
		const json_t *from = value_at(change.at, "from");

		if (from == NULL || is_ours(a, from))
			continue;
		cli_note("%s was not made by paddock apply: add --force to make it a part of the "
			 "project",
			 value_str(change.at, "id"));
		if (!set->apply_dry_run)
			rc = pk_err_set(&a->remote->err, PK_ESTATE, "nothing was changed");
	}
	return rc;
}

/* ---- jobs and secrets ---- */

/* Returns the group's jobs in the form that check_job gives, owned; or NULL with r->err. */
static json_t *list_jobs(struct remote *r, const char *group)
{
	json_auto_t *all = NULL, *prefix = release_job_id(group);

	if (remote_gateway(r, &(struct request){ .target = JOBS_PREFIX "/v1/jobs?embed=schedules" },
			   &all) != 0)
		return NULL;
	json_t *jobs = json_array();

	DOC_EACH (job, all) {
		const char *id = value_str(job.at, "id");

		DOC_EACH (schedule, value_at(job.at, "schedules"))
			json_object_del(schedule.at, "nextRunAt");
		if (strstr(id, json_string_value(prefix)) == id &&
		    id[json_string_length(prefix)] == '.')
			json_array_append(jobs, job.at);
	}
	return jobs;
}

/* *answer is owned: the job with its defaults, or the refusal. The job's parents are left out of the check, because the
 * release may not have made them yet. */
static int check_job(struct remote *r, const json_t *job, json_t **answer)
{
	json_auto_t *alone = json_copy((json_t *)job);

	json_object_del(alone, "dependencies");
	int rc = remote_gateway(
		r, &(struct request){ .target = JOBS_PREFIX "/v1/check", .json = alone }, answer);

	if (rc == 0)
		json_object_set(*answer, "dependencies", value_at(job, "dependencies"));
	return rc;
}

static void add_job_change(struct apply *a, const json_t *from, const json_t *to)
{
	if (!json_equal(from, to))
		json_array_append_new(a->job_changes,
				      json_pack("{ss sO* sO*}", "id",
						value_str(to != NULL ? to : from, "id"), "from",
						from, "to", to));
}

/* Appends the checked jobs to `jobs`. Returns how many the scheduler refuses, or a negative code. */
static int plan_jobs(struct apply *a, json_t *jobs)
{
	int refused = 0;

	if (value_count(a->request, "jobs") + value_count(a->before, "release.jobs") == 0)
		return 0;
	json_auto_t *present = list_jobs(a->remote, a->release.group);

	if (present == NULL)
		return a->remote->err.code;
	DOC_MEMBERS (a->release.members, path, member) {
		json_auto_t *answer = NULL;

		if (!value_is(member, "kind", "jobs"))
			continue;
		if (check_job(a->remote, value_at(member, "definition"), &answer) == 0)
			json_array_append(jobs, answer);
		else if (a->remote->status == 422)
			refused++;
		else
			return explain_denial(a);
		DOC_EACH (fault, value_at(answer, "details"))
			note_fault(member, value_str(fault.at, "path"), fault.at);
	}
	DOC_EACH (job, jobs)
		add_job_change(a, doc_find(present, "id", value_str(job.at, "id")), job.at);
	DOC_EACH (job, present)
		if (is_ours(a, job.at) && doc_find(jobs, "id", value_str(job.at, "id")) == NULL)
			add_job_change(a, job.at, NULL);
	return refused;
}

/* `wanted` is NULL for an external secret. The user may lack the right to read one that the services may use. */
static int plan_secret(struct apply *a, const char *name, const char *wanted)
{
	struct remote *r = a->remote;
	pk_buf_auto_t present = PK_BUF_INIT;
	int rc = secret_name_is_external(name) ? 0 : release_ask_secret(r, "GET", name, NULL);

	if (wanted == NULL && rc == PK_ENOENT)
		return pk_err_set(&r->err, PK_ESTATE,
				  "the secret %s does not exist: run paddock secret set %s", name,
				  name);
	if (wanted == NULL && (rc != 0 || secret_name_is_external(name)))
		unchecked_add(a->unchecked, "the secret %s exists", name);
	if (wanted == NULL)
		return 0;
	if (rc != 0 && rc != PK_ENOENT)
		return rc;
	pk_base64_encode(pk_buf_bytes(&r->body), &present);
	if (rc != 0 || strcmp(pk_buf_str(&present), wanted) != 0)
		json_object_set_new(a->secrets, name, json_boolean(rc == 0));
	masking_learn_base64(&a->mask, wanted);
	masking_learn_base64(&a->mask, rc == 0 ? pk_buf_str(&present) : "");
	return 0;
}

/* ---- the whole ---- */

static int read_project(struct apply *a)
{
	int rc = release_ask(a->remote, a->release.group, (struct request){ .target = "" },
			     &a->before);

	if (rc != PK_ENOENT)
		return rc;
	json_decrefp(&a->before);
	return 0;
}

/* The scheduler takes a new release as soon as an earlier one has gone back. */
static bool is_occupied(const struct apply *a)
{
	return value_at(a->before, "running") != NULL &&
	       !value_is(a->before, "running.phase", "undoing");
}

int apply_read_before(struct apply *a)
{
	struct remote *r = a->remote;
	json_auto_t *volumes = NULL;
	int rc = release_require(r);

	while (rc == 0 && (rc = read_project(a)) == 0 && is_occupied(a) &&
	       !r->cli->set.apply_dry_run) {
		a->awaited = value_int(a->before, "running.number");
		rc = release_await_other(r, a->release.group, value_at(a->before, "running"),
					 r->cli->set.apply_force);
	}
	if (a->awaited == 0 || r->cli->set.apply_force)
		a->awaited = value_int(json_array_get(value_at(a->before, "releases"), 0),
				       "number") +
			     1;
	if (rc == 0 &&
	    (rc = remote_scheduler(r, &(struct request){ .target = "/v2/volumes" }, &volumes)) == 0)
		a->volumes = json_incref(value_at(volumes, "persistent"));
	return rc;
}

static json_t *ids_to_remove(const struct apply *a)
{
	json_t *ids = json_array();

	DOC_EACH (each, value_at(a->before, "members")) {
		const json_t *member = json_object_get(a->release.members,
						       value_str(each.at, "id"));

		if (is_ours(a, each.at) && (member == NULL || value_is(member, "kind", "jobs")))
			json_array_append(ids, value_at(each.at, "id"));
	}
	return ids;
}

/* Returns owned: the id of each app, pod and job -> where its definition has the value of a secret. */
static json_t *find_masked(const struct apply *a)
{
	json_t *all = json_object();

	DOC_MEMBERS (a->release.members, path, member) {
		json_auto_t *paths = masking_find(&a->mask, value_at(member, "definition"));

		if (json_array_size(paths) > 0)
			json_object_set(all, value_str(member, "definition.id"), paths);
	}
	return all;
}

/* Returns how many jobs the scheduler refuses, or a negative code. */
static int make_request(struct apply *a)
{
	json_auto_t *jobs = json_array();

	a->request = release_render(&a->release);
	int refused = plan_jobs(a, jobs);

	DOC_MEMBERS (refused >= 0 ? a->release.secrets : NULL, name, value)
		if (plan_secret(a, name, json_string_value(value)) != 0)
			return a->remote->err.code;
	json_object_del(a->request, "jobs");
	if (refused > 0)
		json_object_del(a->request, "migrations");
	json_object_update_new(a->request,
			       json_pack("{so s{sO sO* sO* sO* so} s{}}", "remove",
					 ids_to_remove(a), "release", "jobs", jobs, "images",
					 a->images, "machine", a->release.machine, "directory",
					 a->release.model != NULL
						 ? a->release.directory
						 : value_at(a->before, "release.directory"),
					 "masked", find_masked(a), "secrets"));
	DOC_MEMBERS (a->secrets, name, value)
		if (json_is_true(value)) /* apply_ship stages the value, and learns its version */
			json_object_set_new(value_at(a->request, "secrets"), name,
					    json_string("planned"));
	release_add_limits(a->remote, a->request);
	return refused;
}

static void finish_plan(struct apply *a)
{
	DOC_EACH (change, value_at(a->preview, "changes"))
		unchecked_add_definition(a->unchecked, value_at(change.at, "to"), a->asked);
	DOC_EACH (change, a->job_changes) {
		unchecked_add_definition(a->unchecked, value_at(change.at, "to"), a->asked);
		json_object_set(change.at, "masked",
				value_at(doc_find(value_at(a->preview, "jobs"), "id",
						  value_str(change.at, "id")),
					 "masked"));
	}
	json_object_set_new(a->preview, "jobs", json_deep_copy(a->job_changes));
	masking_hide_changes(&a->mask, a->preview);
}

int apply_plan(struct apply *a)
{
	a->job_changes = json_array();
	a->secrets = json_object();
	int refused = choose_machine(a) != 0 ? a->remote->err.code : make_request(a);

	if (refused < 0 || check_directory(a) != 0)
		return a->remote->err.code;
	int rc = release_ask(
		a->remote, a->release.group,
		(struct request){ .method = "PUT", .target = "?dryRun=true", .json = a->request },
		&a->preview);

	if (a->remote->status == 403)
		return explain_denial(a);
	note_faults(a, a->preview);
	if (refused > 0 || a->remote->status == 422)
		return pk_err_set(&a->remote->err, PK_ESTATE,
				  "the scheduler refuses the definitions, so nothing was changed; "
				  "--render prints them");
	if (rc != 0 || check_ownership(a, value_at(a->preview, "changes")) != 0 ||
	    check_ownership(a, a->job_changes) != 0)
		return a->remote->err.code;
	finish_plan(a);
	return 0;
}

bool apply_changes_something(const struct apply *a)
{
	return value_flag(a->preview, "changed") ||
	       json_array_size(a->job_changes) + json_object_size(a->secrets) > 0;
}
