/*
 * paddock restore. Every step may be repeated, so an interrupted restore can be run again.
 *
 * Secrets come first, so that tasks start with them. Users come last, because they replace the login in use.
 */
#include <string.h>

#include "base/encode.h"
#include "base/file.h"
#include "base/mem.h"
#include "cli/backup/backup_file_io.h"
#include "cli/backup/backup_state_io.h"
#include "cli/security/password_io.h"

#define PIECE_BYTES (4u << 20) /* of documents in one request */

/* Sends one definition. A refusal's details go into the message. */
static int put(struct remote *r, const char *method, const char *target, const json_t *body)
{
	json_auto_t *answer = NULL;
	int rc = remote_gateway(r,
				&(struct request){ .method = method,
						   .target = target,
						   .json = body,
						   .timeout_ms = BACKUP_WAIT_MS },
				&answer);
	const json_t *fault = json_array_get(value_at(answer, "details"), 0);
	const char *reason = json_string_value(json_array_get(value_at(fault, "errors"), 0));

	if (rc != 0 && reason != NULL)
		return pk_err_set(&r->err, rc, "%s: %s", doc_text(fault, "path"), reason);
	return rc;
}

/* Creates the object, or replaces it if it exists. */
static int create_or_replace(struct remote *r, const char *collection, const json_t *object)
{
	struct pk_buf target = PK_BUF_INIT;
	const char *id = doc_text(object, "id");

	pk_buf_printf(&target, "%s?force=true", collection);
	int rc = put(r, "POST", pk_buf_str(&target), object);
	if (r->status == 409) {
		pk_buf_clear(&target);
		pk_buf_printf(&target, "%s/", collection);
		pk_percent_encode(id + (*id == '/'), "/" PK_PERCENT_UNRESERVED, &target);
		pk_buf_add_str(&target, "?force=true");
		rc = put(r, "PUT", pk_buf_str(&target), object);
	}
	pk_buf_release(&target);
	return rc == 0 ? 0 : pk_err_wrap(&r->err, "%s", id);
}

/* ---- the gateway's documents ---- */

static int put_tables(struct remote *r, const json_t *dump, json_t *tables)
{
	json_auto_t *piece = json_pack("{s:O?, s:O}", "format", value_at(dump, "format"), "tables",
				       tables);

	return put(r, "POST", "/paddock/v1/backup/load", piece);
}

static int restore_secrets(struct remote *r, const json_t *state)
{
	const json_t *dump = value_at(state, "documents");
	json_auto_t *tables = json_pack("{s:{}}", "secrets");
	json_t *piece = json_object_get(tables, "secrets"), *value;
	size_t bytes = 0;
	const char *key;

	json_object_foreach (value_at(dump, "tables.secrets"), key, value) {
		json_object_set(piece, key, value);
		bytes += strlen(key) + json_dumpb(value, NULL, 0, JSON_COMPACT);
		if (bytes < PIECE_BYTES)
			continue;
		if (put_tables(r, dump, tables) != 0)
			return r->err.code;
		json_object_clear(piece);
		bytes = 0;
	}
	return put_tables(r, dump, tables);
}

static int restore_users(struct remote *r, const json_t *state)
{
	json_auto_t *tables = json_copy(value_at(state, "documents.tables"));

	json_object_del(tables, "secrets");
	return put_tables(r, value_at(state, "documents"), tables);
}

/* ---- the master and the scheduler ---- */

/* The machines that the quotas were made for may not all have joined yet. */
static int restore_quotas(struct remote *r, const json_t *state)
{
	json_auto_t *call = remote_v1_call("UPDATE_QUOTA",
					   json_pack("{s:b, s:O?}", "force", true, "quota_configs",
						     value_at(state, "quotas")));
	int rc = value_count(state, "quotas") > 0 ? put(r, "POST", "/mesos/api/v1", call) : 0;

	if (rc == 0 && value_count(state, "weights") > 0)
		rc = put(r, "PUT", "/mesos/weights", value_at(state, "weights"));
	if (rc == 0 && value_count(state, "priorities") > 0)
		rc = put(r, "PUT", "/mesos/paddock/priorities", value_at(state, "priorities"));
	return rc;
}

static int restore_services(struct remote *r, const json_t *state)
{
	int rc = put(r, "PUT", "/marathon/v2/groups?force=true", value_at(state, "groups"));

	DOC_EACH (pod, value_at(state, "pods")) {
		if (rc == 0)
			rc = create_or_replace(r, "/marathon/v2/pods", pod.at);
	}
	return rc;
}

static int put_metronome_job(struct remote *r, const json_t *job)
{
	return create_or_replace(r, "/service/metronome/v0/scheduled-jobs", job);
}

static int put_chronos_job(struct remote *r, const json_t *job)
{
	int rc = put(r, "POST",
		     value_count(job, "parents") > 0 ? "/service/metronome/scheduler/dependency"
						     : "/service/metronome/scheduler/iso8601",
		     job);

	return rc == 0 ? 0 : pk_err_wrap(&r->err, "%s", doc_text(job, "name"));
}

/* A job is refused while its parents are missing, so the refused ones are tried again while others succeed. */
static int put_parents_first(struct remote *r, json_t *jobs,
			     int (*put_job)(struct remote *, const json_t *))
{
	json_auto_t *left = json_incref(jobs);

	while (json_array_size(left) > 0) {
		json_auto_t *tried = left;

		left = json_array();
		DOC_EACH (job, tried) {
			if (put_job(r, job.at) == 0)
				continue;
			if (r->status != 400 && r->status != 422)
				return r->err.code;
			json_array_append(left, job.at);
		}
		if (json_array_size(left) == json_array_size(tried))
			return r->err.code;
	}
	return 0;
}

static int restore_jobs(struct remote *r, const json_t *state)
{
	int rc = put_parents_first(r, value_at(state, "metronome"), put_metronome_job);

	return rc == 0 ? put_parents_first(r, value_at(state, "chronos"), put_chronos_job) : rc;
}

/* ---- the command ---- */

static int check_empty(struct remote *r)
{
	struct pk_buf summary = PK_BUF_INIT;
	json_auto_t *present = NULL;
	int rc = backup_state_read(r, &present);

	backup_state_describe(present, &summary);
	if (rc == 0 && backup_state_count(present) > 0)
		rc = pk_err_set(
			&r->err, PK_ESTATE,
			"this cluster already has %s. Nothing was changed. To finish an "
			"interrupted restore, or to replace its apps and users, add --replace",
			pk_buf_str(&summary));
	pk_buf_release(&summary);
	return rc;
}

static int restore(struct remote *r, const json_t *state)
{
	static const struct {
		const char *name;
		int (*run)(struct remote *r, const json_t *state);
	} steps[] = { { "secrets", restore_secrets },
		      { "quotas", restore_quotas },
		      { "services", restore_services },
		      { "jobs", restore_jobs },
		      { "users and settings", restore_users } };
	struct pk_buf summary = PK_BUF_INIT;

	for (size_t i = 0; i < PK_COUNT(steps); i++) {
		cli_note("restoring %s", steps[i].name);
		if (steps[i].run(r, state) != 0)
			return pk_err_wrap(&r->err,
					   "%s are not restored; run it again with --replace",
					   steps[i].name);
	}
	backup_state_describe(state, &summary);
	cli_say("Restored %s, and the users, as of %s.", pk_buf_str(&summary),
		doc_text(state, "time"));
	cli_say("The passwords of the backup count now: run paddock login. paddock app list shows "
		"the "
		"services as they start.");
	pk_buf_release(&summary);
	return 0;
}

int cmd_restore(struct remote *r)
{
	const char *path = r->cli->args.items[0];
	struct pk_buf file = PK_BUF_INIT, passphrase = PK_BUF_INIT;
	json_auto_t *state = NULL;
	int rc = pk_file_read(path, BACKUP_BYTES_MAX, &file, &r->err);

	if (rc == 0 && backup_check(pk_buf_bytes(&file), &r->err) != 0)
		rc = pk_err_wrap(&r->err, "%s", path);
	if (rc == 0)
		rc = password_read(r->cli->set.password_file, "Passphrase of the backup", false,
				   &passphrase, &r->err);
	if (rc == 0 &&
	    (state = backup_open(pk_buf_bytes(&file), pk_buf_bytes(&passphrase), &r->err)) == NULL)
		rc = pk_err_wrap(&r->err, "%s", path);
	pk_buf_release(&file);
	pk_buf_release(&passphrase);
	if (rc == 0 && !r->cli->set.replace_state)
		rc = check_empty(r);
	return rc == 0 ? restore(r, state) : rc;
}
