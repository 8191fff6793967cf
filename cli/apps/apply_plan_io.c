/* Compares a release with the cluster, and has the scheduler check it. */
#include "api/secret_name.h"
#include "base/base64.h"
#include "base/encode.h"
#include "cli/apps/app_io.h"
#include "cli/apps/apply_io.h"
#include "cli/apps/apply_jobs_io.h"
#include "cli/compose/compose.h"
#include "cli/compose/denial.h"
#include "cli/compose/unchecked.h"
#include "cli/gateway_io.h"

int apply_ask(struct apply *a, struct request q, json_t **answer)
{
	char *target = app_target("releases", a->release.group, q.target);

	q.target = target;
	int rc = remote_scheduler(a->remote, &q, answer);
	free(target);
	return rc;
}

int apply_ask_secret(struct remote *r, const char *method, const char *name, const char *base64)
{
	struct pk_buf target = PK_BUF_INIT, value = PK_BUF_INIT;
	int rc = base64 != NULL ? pk_base64_decode(pk_bytes_str(base64), &value, &r->err) : 0;

	pk_buf_add_str(&target, "/secrets/v1/secret/default/");
	pk_percent_encode(name, PK_PERCENT_UNRESERVED "/", &target);
	if (rc == 0)
		rc = remote_gateway(r,
				    &(struct request){ .method = method,
						       .target = pk_buf_str(&target),
						       .bytes = pk_buf_bytes(&value),
						       .media = "application/octet-stream" },
				    NULL);
	pk_buf_release(&target);
	pk_buf_release(&value);
	return rc == 0 ? 0 : pk_err_wrap(&r->err, "the secret %s", name);
}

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
		cli_note("%s%s%s: %s", value_str(member, "place"), member != NULL ? ": " : "", path,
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

/* An earlier cluster would publish such a port on every machine. */
static int check_bound_ports(struct apply *a)
{
	DOC_EACH (app, a->images == NULL && a->release.model != NULL ? value_at(a->request, "apps")
								     : NULL)
		DOC_EACH (port, value_at(app.at, "container.portMappings"))
			if (value_at(port.at, "labels." RELEASE_BOUND_UDP_LABEL) != NULL)
				return pk_err_set(&a->remote->err, PK_ESTATE,
						  "%s has a UDP port on one address: add "
						  "--upgrade, or remove the address",
						  value_str(app.at, "id"));
	return 0;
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

/* paddock volume undelete makes such an app, which belongs to no project. */
static bool only_holds_volumes(const json_t *definition)
{
	return value_at(definition, "labels.PADDOCK_VOLUMES_KEPT") != NULL &&
	       value_at(definition, "labels." RELEASE_LABEL) == NULL;
}

static int check_ownership(struct apply *a, const json_t *changes)
{
	const struct cli_settings *set = &a->remote->cli->set;
	int rc = 0;

	DOC_EACH (change, set->apply_force ? NULL : changes) {
		const json_t *from = value_at(change.at, "from");

		if (from == NULL || is_ours(a, from) || only_holds_volumes(from))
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
	const char *path;
	json_t *member;
	int refused = 0;

	if (value_count(a->request, "jobs") + value_count(a->before, "release.jobs") == 0)
		return 0;
	if (apply_list_jobs(a->remote, a->release.group, &a->jobs_before) != 0)
		return a->remote->err.code;
	json_object_foreach (a->release.members, path, member) {
		json_auto_t *answer = NULL;

		if (!value_is(member, "kind", "jobs"))
			continue;
		if (apply_check_job(a->remote, value_at(member, "definition"), &answer) == 0)
			json_array_append(jobs, answer);
		else if (a->remote->status == 422)
			refused++;
		else
			return explain_denial(a);
		DOC_EACH (fault, value_at(answer, "details"))
			note_fault(member, value_str(fault.at, "path"), fault.at);
	}
	DOC_EACH (job, jobs)
		add_job_change(a, doc_find(a->jobs_before, "id", value_str(job.at, "id")), job.at);
	DOC_EACH (job, a->jobs_before)
		if (is_ours(a, job.at) && doc_find(jobs, "id", value_str(job.at, "id")) == NULL)
			add_job_change(a, job.at, NULL);
	return refused;
}

/* `wanted` is NULL for an external secret. The user may lack the right to read one that the services may use. */
static int plan_secret(struct apply *a, const char *name, const char *wanted)
{
	struct remote *r = a->remote;
	struct pk_buf present = PK_BUF_INIT;
	int rc = secret_name_is_external(name) ? 0 : apply_ask_secret(r, "GET", name, NULL);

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
		json_object_set_new(a->secrets_before, name,
				    rc == 0 ? json_string(pk_buf_str(&present)) : json_null());
	pk_buf_release(&present);
	return 0;
}

/* ---- the whole ---- */

int apply_read_before(struct apply *a)
{
	int rc = app_scheduler_has(a->remote, "releases");

	if (rc == 0)
		return pk_err_set(&a->remote->err, PK_ESTATE,
				  "this scheduler is too old for paddock apply: upgrade it");
	if (rc < 0 ||
	    (rc = apply_ask(a, (struct request){ .target = "" }, &a->before)) != PK_ENOENT)
		return rc;
	json_decref(a->before);
	a->before = NULL;
	return 0;
}

static json_t *ids_to_remove(const struct apply *a)
{
	json_t *ids = json_array();

	DOC_EACH (each, value_at(a->before, "members")) {
		const json_t *member = json_object_get(a->release.members,
						       value_str(each.at, "id"));

		if (is_ours(a, each.at) &&
		    value_at(each.at, "labels.PADDOCK_VOLUMES_KEPT") == NULL &&
		    (member == NULL || value_is(member, "kind", "jobs")))
			json_array_append(ids, value_at(each.at, "id"));
	}
	return ids;
}

/* The same files in another directory are no new release. A scheduler that records images also records this. */
static void record_directory(struct apply *a)
{
	json_t *record = value_at(a->request, "release");

	json_object_set(record, "directory", value_at(a->before, "release.directory"));
	if (a->images != NULL && apply_changes_something(a))
		json_object_set(record, "directory", a->release.directory);
}

int apply_plan(struct apply *a)
{
	json_auto_t *jobs = json_array();
	const char *name;
	json_t *value;

	a->job_changes = json_array();
	a->secrets_before = json_object();
	if (choose_machine(a) != 0)
		return a->remote->err.code;
	a->request = release_render(&a->release, NULL);
	int refused = plan_jobs(a, jobs);
	if (refused < 0)
		return refused;
	json_object_del(a->request, "jobs");
	json_object_update_new(a->request,
			       json_pack("{so s{sO sO* sO*}}", "remove", ids_to_remove(a),
					 "release", "jobs", jobs, "images", a->images, "machine",
					 a->release.machine));
	if (check_directory(a) != 0 || check_bound_ports(a) != 0)
		return a->remote->err.code;
	int rc = apply_ask(a,
			   (struct request){ .method = "PUT",
					     .target = "?dryRun=true&definitions=true",
					     .json = a->request },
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
	json_object_foreach (a->release.secrets, name, value)
		if (plan_secret(a, name, json_string_value(value)) != 0)
			return a->remote->err.code;
	record_directory(a);
	DOC_EACH (change, value_at(a->preview, "changes"))
		unchecked_add_definition(a->unchecked, value_at(change.at, "to"), a->asked);
	DOC_EACH (change, a->job_changes)
		unchecked_add_definition(a->unchecked, value_at(change.at, "to"), a->asked);
	return 0;
}

bool apply_changes_something(const struct apply *a)
{
	return value_count(a->preview, "changes") + json_array_size(a->job_changes) +
			       json_object_size(a->secrets_before) >
		       0 ||
	       !json_equal(value_at(a->before, "release"), value_at(a->request, "release"));
}
