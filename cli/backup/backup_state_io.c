#include "cli/backup/backup_state_io.h"

#include <sys/stat.h>

#include "api/stamp.h"
#include "base/file.h"
#include "cli/backup/backup_conversion.h"
#include "cli/backup/backup_file_io.h"
#include "cli/backup/backup_znodes_io.h"
#include "cli/compose/release.h"
#include "cli/security/password_io.h"

#define PASSPHRASE_BYTES_MIN 12

/* ---- reading ---- */

static int read_part(struct remote *r, json_t *state, const char *name, struct request q,
		     const char *path)
{
	json_auto_t *answer = NULL;

	q.timeout_ms = BACKUP_WAIT_MS;
	cli_progress("reading %s", name);
	if (remote_gateway(r, &q, &answer) != 0)
		return pk_err_wrap(&r->err, "reading %s", name);
	if (answer == NULL)
		return pk_err_set(&r->err, PK_EPROTO, "reading %s: the answer is not JSON", name);
	json_object_set(state, name, path != NULL ? value_at(answer, path) : answer);
	return 0;
}

/*
 * Returns whether the cluster has no daemon of this kind. A daemon that is only down must fail the backup. A silent control
 * machine may have one, unless none was ever elected at the znode `election`.
 */
static bool lacks_daemon(struct remote *r, const json_t *list, const char *kind,
			 const char *election)
{
	const struct backup_controls controls = backup_controls_of(list, kind);

	if (controls.count == 0 || controls.daemons > 0)
		return false;
	return controls.silent == 0 ||
	       (remote_get(r, backup_gateway, NULL, "/paddock/v1/znode?limit=1&path=%s",
			   election) == PK_ENOENT &&
		strstr(pk_buf_str(&r->body), "no such znode") != NULL);
}

static int read_master(struct remote *r, json_t *state)
{
	json_auto_t *call = remote_v1_call("GET_QUOTA", NULL);

	if (read_part(r, state, "quotas",
		      (struct request){ .target = "/mesos/api/v1", .json = call },
		      "get_quota.status.configs") != 0 ||
	    read_part(r, state, "weights", (struct request){ .target = "/mesos/weights" }, NULL) !=
		    0)
		return r->err.code;
	int rc = read_part(r, state, "priorities",
			   (struct request){ .target = "/mesos/paddock/priorities" }, NULL);

	if (rc == 0 || r->status != 404)
		return rc;
	r->err = PK_ERR_INIT; /* Apache Mesos's master has no priorities, and no route for them */
	return 0;
}

static int read_scheduler(struct remote *r, json_t *state)
{
	static const struct {
		const char *name, *target;
	} parts[] = {
		{ "groups", "/marathon/v2/groups?embed=group.groups&embed=group.apps" },
		{ "pods", "/marathon/v2/pods" },
		{ "metronome", "/service/metronome/v1/jobs?embed=schedules" },
		{ "chronos", "/service/metronome/scheduler/jobs" },
	};
	int rc = 0;

	for (size_t i = 0; rc == 0 && i < PK_COUNT(parts); i++)
		rc = read_part(r, state, parts[i].name,
			       (struct request){ .target = parts[i].target }, NULL);
	json_auto_t *volumes = NULL;

	backup_convert(state);
	if (rc == 0 && backup_send(r, "GET", "/marathon/v2/volumes", NULL, &volumes) != 0 &&
	    r->status != 404) /* Marathon has no such list */
		return pk_err_wrap(&r->err, "reading volumes");
	backup_state_add_sets(state, value_at(volumes, "persistent"));
	return rc;
}

int backup_state_read(struct remote *r, json_t **state)
{
	json_auto_t *list = NULL;

	*state = json_pack("{s:s}", "time", stamp_time(net_wall_ms()).text);
	int rc = read_part(
		r, *state, "documents",
		(struct request){ .method = "POST", .target = "/paddock/v1/backup/dump" }, NULL);

	if (rc == 0)
		rc = read_part(r, *state, "cluster", (struct request){ .target = "/metadata" },
			       "CLUSTER_ID");
	if (rc == 0)
		pk_ignore(backup_send(r, "GET", "/paddock/v1/daemons", NULL, &list),
			  "without the list, all daemons are asked");
	const struct backup_controls controls = backup_controls_of(list, "master");
	if (controls.daemons < controls.count - controls.silent)
		json_object_set_new(*state, "has_store_machines", json_true());
	if (rc == 0 && !lacks_daemon(r, list, "master", "/mesos"))
		rc = read_master(r, *state);
	if (rc == 0 && !lacks_daemon(r, list, "scheduler", "/marathon/services/candidates"))
		rc = read_scheduler(r, *state);
	cli_progress_end();
	return rc;
}

/* Replaces each service that the answer's changes name by the change's member `version`, if it has that. */
static void take_earlier(json_t *state, const json_t *services, const json_t *answer,
			 const char *version)
{
	DOC_EACH (change, value_at(answer, "changes")) {
		json_t *service = json_object_get(services, value_str(change.at, "id"));

		if (service == NULL || value_at(change.at, version) == NULL)
			continue;
		json_object_clear(service);
		json_object_update(service, value_at(change.at, version));
		if (!value_lists(value_at(state, "unfinished"), value_str(service, "id")))
			json_array_append(value_ensure(state, "unfinished", json_array()),
					  value_at(service, "id"));
	}
}

/* An update that is not finished may be broken or not approved, so the backup gets the version that serves. */
static int prefer_serving(struct remote *r, json_t *state, json_t *services)
{
	json_auto_t *deployments = NULL;

	if (backup_send(r, "GET", "/marathon/v2/deployments", NULL, &deployments) != 0)
		return pk_err_wrap(&r->err, "reading deployments");
	DOC_EACH (deployment, deployments) {
		json_auto_t *answer = NULL;
		int rc = remote_get(r, backup_gateway, &answer,
				    "/marathon/v2/deployments/%s/changes?serving=true",
				    value_str(deployment.at, "id"));

		if (rc != 0 && rc != PK_ENOENT) /* a deployment may have ended meanwhile */
			return pk_err_wrap(&r->err, "reading deployments");
		take_earlier(state, services, answer, "serving");
	}
	return 0;
}

/* A backup of an earlier version may have left a service stopped, which must not come back stopped. */
static void undo_stops(struct remote *r, const json_t *services)
{
	json_auto_t *status = NULL;

	pk_ignore(backup_send(r, "GET", BACKUPS_ROUTE "/status", NULL, &status),
		  "without the status, the services are saved as they are");
	DOC_MEMBERS (value_at(status, "stopped"), id, instances)
		backup_service_set_instances(json_object_get(services, id),
					     json_integer_value(instances));
}

/* Returns an owned set: the groups that the labels of services and jobs name as their project. */
static json_t *projects_of(const json_t *state, json_t *services)
{
	json_t *projects = json_object();

	DOC_MEMBERS (services, id, service)
		value_set_add(projects, value_str(service, "labels." RELEASE_LABEL));
	DOC_EACH (job, value_at(state, "metronome"))
		value_set_add(projects, value_str(job.at, "labels." RELEASE_LABEL));
	return projects;
}

/* Until a release commits, the secrets and jobs are those of the versions before it. */
static int prefer_released(struct remote *r, json_t *state, json_t *services, const json_t *project)
{
	if (value_at(project, "running") == NULL ||
	    value_is(project, "running.phase", "committing"))
		return 0;
	json_auto_t *release = NULL;
	int rc = remote_get(
		r, backup_gateway, &release, "/marathon/v2/releases%s?definitions=true&number=%lld",
		value_str(project, "id"), (long long)value_int(project, "running.number"));

	take_earlier(state, services, release, "from");
	return rc;
}

/* A shared volume may be declared although it has not been made. */
static void add_declarations(json_t *state, const json_t *project)
{
	DOC_EACH (each, value_at(project, "volumes")) {
		json_auto_t *listed = json_pack("[{sO si s[] ss}]", "set", value_at(each.at, "id"),
						"slot", 0, "users", "path", "");

		backup_state_add_sets(state, listed);
		json_t *set = doc_find(value_at(state, "sets"), "set", value_str(each.at, "id"));

		json_object_del(each.at, "id");
		json_object_del(each.at, "room");
		json_object_update(set, each.at);
	}
}

static int read_releases(struct remote *r, json_t *state, json_t *groups, json_t *services)
{
	json_auto_t *projects = projects_of(state, services);

	DOC_KEYS (groups, id) {
		if (json_object_get(projects, id) == NULL)
			continue;
		json_auto_t *answer = NULL;
		int rc = remote_get(r, backup_gateway, &answer, "/marathon/v2/releases%s", id);

		if (rc == 0)
			rc = prefer_released(r, state, services, answer);
		if (rc != 0 && rc != PK_ENOENT) /* the group has just been removed */
			return pk_err_wrap(&r->err, "reading the release of %s", id);
		add_declarations(state, answer);
		if (value_at(answer, "release") != NULL)
			json_array_append_new(value_ensure(state, "releases", json_array()),
					      json_pack("{ss sO}", "id", id, "release",
							value_at(answer, "release")));
	}
	return 0;
}

static void remove_versions(json_t *by_id)
{
	DOC_MEMBERS (by_id, id, each) {
		json_object_del(each, "version");
		json_object_del(each, "versionInfo");
	}
}

/* Without znodes, a backup and its restore need only a login. An empty store by itself still has an epoch to save. */
static int add_znodes(struct remote *r, json_t *state)
{
	if (backup_state_is_of_store(state))
		return backup_znodes_read(r, state);
	if (!backup_znodes_exist(r)) {
		json_object_set_new(state, "has_no_znodes", json_true());
	} else if (backup_znodes_read(r, state) != 0) {
		json_object_del(state, "znodes");
		json_object_set_new(state, "unsaved_znodes", value_string(r->err.text));
	}
	return 0;
}

int backup_state_take(struct remote *r, bool znodes, json_t **state)
{
	int rc = backup_state_read(r, state);
	json_auto_t *groups = backup_state_groups(*state),
		    *services = backup_state_services(*state);

	if (rc == 0 && json_object_size(services) > 0) {
		undo_stops(r, services);
		rc = prefer_serving(r, *state, services);
	}
	if (rc == 0)
		rc = read_releases(r, *state, groups, services);
	remove_versions(groups);
	remove_versions(services);
	backup_convert(*state);
	return rc == 0 && znodes ? add_znodes(r, *state) : rc;
}

/* ---- sending ---- */

int backup_gateway(struct remote *r, const struct request *q, json_t **answer)
{
	struct request patient = *q;
	json_auto_t *got = NULL;

	patient.timeout_ms = BACKUP_WAIT_MS;
	int rc = remote_gateway(r, &patient, &got);
	const json_t *fault = json_array_get(value_at(got, "details"), 0);
	const char *reason = json_string_value(json_array_get(value_at(fault, "errors"), 0));
	const char *member = strchr(value_str(fault, "path"), '/');

	if (answer != NULL)
		*answer = json_incref(got);
	if (rc != 0 && reason != NULL)
		return pk_err_set(&r->err, rc, "%s: %s", member != NULL ? member : "/", reason);
	return rc;
}

int backup_send(struct remote *r, const char *method, const char *target, const json_t *body,
		json_t **answer)
{
	return backup_gateway(
		r, &(struct request){ .method = method, .target = target, .json = body }, answer);
}

/* ---- files ---- */

int backup_passphrase_read(struct remote *r, bool is_new, struct pk_buf *out)
{
	int rc = password_read(r->cli->set.password_file,
			       is_new ? "Passphrase for the backup" : "Passphrase of the backup",
			       is_new, out, &r->err);

	if (rc == 0 && is_new && out->len < PASSPHRASE_BYTES_MIN)
		return pk_err_set(&r->err, PK_EINVAL,
				  "the passphrase protects every secret: use %d characters or more",
				  PASSPHRASE_BYTES_MIN);
	return rc;
}

json_t *backup_state_load(struct remote *r, const char *path)
{
	pk_buf_auto_t file = PK_BUF_INIT, passphrase = PK_BUF_INIT;
	json_t *state = NULL;
	int rc = pk_file_read(path, BACKUP_BYTES_MAX, &file, &r->err);

	if (rc == 0 && backup_check(pk_buf_bytes(&file), &r->err) != 0)
		rc = pk_err_wrap(&r->err, "%s", path);
	if (rc == 0 && backup_passphrase_read(r, false, &passphrase) == 0 &&
	    (state = backup_open(pk_buf_bytes(&file), pk_buf_bytes(&passphrase), &r->err)) == NULL)
		pk_err_wrap(&r->err, "%s", path);
	backup_convert(state);
	return state;
}

/* An earlier backup may be replaced, but a slip of the hand must not destroy another file. */
int backup_check_target(const char *path, struct pk_err *err)
{
	char start[64] = "";
	struct stat s;

	if (stat(path, &s) != 0 || (S_ISREG(s.st_mode) && s.st_size == 0))
		return 0;
	FILE *in = S_ISREG(s.st_mode) ? fopen(path, "re") : NULL;
	size_t len = in != NULL ? fread(start, 1, sizeof(start), in) : 0;

	if (in != NULL)
		pk_ignore(fclose(in), "it was only read");
	if (len > 0 && memcmp(start, "paddock backup ", strlen("paddock backup ")) == 0)
		return 0;
	return pk_err_set(err, PK_EINVAL, "%s exists and is not a backup: name another file", path);
}

int backup_state_save(const json_t *state, const char *path, struct pk_bytes passphrase,
		      struct pk_err *err)
{
	pk_buf_auto_t file = PK_BUF_INIT;
	int rc = backup_seal(state, passphrase, BACKUP_COST, &file, err);

	if (rc == 0)
		rc = pk_file_replace(path, pk_buf_bytes(&file), 0600, true, err);
	return rc;
}
