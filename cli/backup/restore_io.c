/*
 * paddock restore. Every step may be repeated, so an interrupted restore can be run again.
 *
 * Secrets come first, so that tasks start with them. Users come last, because they replace the login in use.
 */
#include "cli/backup/restore_io.h"

#include <string.h>

#include "base/encode.h"
#include "base/mem.h"
#include "cli/backup/backup_znodes_io.h"

#define PIECE_BYTES (4u << 20) /* of documents in one request */

static int put(struct remote *r, const char *method, const char *target, const json_t *body)
{
	return backup_send(r, method, target, body, NULL);
}

static const char *name_of(const json_t *definition)
{
	return value_text_or(definition, "id",
			     value_text_or(definition, "name", doc_text(definition, "role")));
}

/* A definition may be refused for the lack of a later one, so the refused ones are tried again while others succeed. */
int restore_each(struct restore *job, json_t *definitions, restore_put_f *put_one)
{
	json_auto_t *left = json_incref(definitions), *reasons = json_array();
	struct remote *r = job->r;

	for (size_t before = SIZE_MAX; json_array_size(left) < before;) {
		json_auto_t *tried = left;

		before = json_array_size(tried);
		left = json_array();
		json_array_clear(reasons);
		DOC_EACH (each, tried) {
			cli_progress("%zu of %zu: %s", each.index + 1, before, name_of(each.at));
			r->status = 0;
			int rc = put_one(r, each.at);
			cli_progress_end();
			if (rc == 0)
				continue;
			if (r->status / 100 != 4 || r->status == 401)
				return pk_err_wrap(&r->err, "%s", name_of(each.at));
			json_array_append(left, each.at);
			json_array_append_new(reasons, value_string(r->err.text));
		}
	}
	DOC_EACH (each, left)
		cli_note("%s is refused: %s", name_of(each.at),
			 json_string_value(json_array_get(reasons, each.index)));
	job->refused += json_array_size(left);
	return 0;
}

/* ---- the gateway's documents ---- */

static int put_tables(struct remote *r, const json_t *dump, json_t *tables)
{
	json_auto_t *piece = json_pack("{s:O?, s:O}", "format", value_at(dump, "format"), "tables",
				       tables);

	return put(r, "POST", "/paddock/v1/backup/load", piece);
}

static int restore_secrets(struct restore *job)
{
	struct remote *r = job->r;
	const json_t *dump = value_at(job->state, "documents");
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

static int restore_users(struct restore *job)
{
	json_auto_t *tables = json_copy(value_at(job->state, "documents.tables"));

	json_object_del(tables, "secrets");
	return put_tables(job->r, value_at(job->state, "documents"), tables);
}

/* ---- the store, the master and the jobs ---- */

static int restore_znodes(struct restore *job)
{
	return backup_znodes_write(job->r, job->state);
}

/* The machines that the quota was made for may not all have joined yet. */
static int put_quota(struct remote *r, const json_t *quota)
{
	json_auto_t *call = remote_v1_call(
		"UPDATE_QUOTA", json_pack("{s:b, s:[O]}", "force", true, "quota_configs", quota));

	return put(r, "POST", "/mesos/api/v1", call);
}

static int restore_quotas(struct restore *job)
{
	const json_t *state = job->state;
	int rc = restore_each(job, value_at(state, "quotas"), put_quota);

	if (rc == 0 && value_count(state, "weights") > 0)
		rc = put(job->r, "PUT", "/mesos/weights", value_at(state, "weights"));
	if (rc == 0 && value_count(state, "priorities") > 0)
		rc = put(job->r, "PUT", "/mesos/paddock/priorities", value_at(state, "priorities"));
	return rc;
}

static int put_metronome_job(struct remote *r, const json_t *job)
{
	struct pk_buf target = PK_BUF_INIT;

	pk_buf_add_str(&target, "/service/metronome/v0/scheduled-jobs");
	int rc = put(r, "POST", pk_buf_str(&target), job);
	if (r->status == 409) {
		pk_buf_add_u8(&target, '/');
		pk_percent_encode(doc_text(job, "id"), PK_PERCENT_UNRESERVED, &target);
		rc = put(r, "PUT", pk_buf_str(&target), job);
	}
	pk_buf_release(&target);
	return rc;
}

static int put_chronos_job(struct remote *r, const json_t *job)
{
	return put(r, "POST",
		   value_count(job, "parents") > 0 ? "/service/metronome/scheduler/dependency"
						   : "/service/metronome/scheduler/iso8601",
		   job);
}

static int restore_jobs(struct restore *job)
{
	int rc = restore_each(job, value_at(job->state, "metronome"), put_metronome_job);

	return rc == 0 ? restore_each(job, value_at(job->state, "chronos"), put_chronos_job) : rc;
}

/* ---- the command ---- */

static int check_cluster(struct restore *job)
{
	struct pk_buf summary = PK_BUF_INIT;
	struct remote *r = job->r;
	bool replace = r->cli->set.replace_state;
	int rc = backup_state_read(r, &job->present);

	backup_state_describe(job->present, &summary);
	if (rc == 0 && !replace && backup_state_count(job->present) > 0)
		rc = pk_err_set(
			&r->err, PK_ESTATE,
			"this cluster already has %s. Nothing was changed. To finish an "
			"interrupted restore, or to replace its apps and users, add --replace",
			pk_buf_str(&summary));
	pk_buf_release(&summary);
	return rc == 0 ? backup_znodes_check(r, job->state, replace) : rc;
}

static int take_steps(struct restore *job)
{
	static const struct {
		const char *name, *member; /* a state without the member needs no such step */
		int (*run)(struct restore *job);
	} steps[] = { { "secrets", "documents", restore_secrets },
		      { "znodes", "znodes", restore_znodes },
		      { "quotas", "weights", restore_quotas },
		      { "services", "groups", restore_services },
		      { "jobs", "metronome", restore_jobs },
		      { "users and settings", "documents", restore_users } };

	for (size_t i = 0; i < PK_COUNT(steps); i++) {
		if (value_at(job->state, steps[i].member) == NULL)
			continue;
		cli_note("restoring %s", steps[i].name);
		if (steps[i].run(job) != 0)
			return pk_err_wrap(&job->r->err,
					   "%s are not restored; run it again with --replace",
					   steps[i].name);
	}
	return 0;
}

static int conclude(const struct restore *job)
{
	struct pk_buf summary = PK_BUF_INIT;

	backup_state_describe(job->state, &summary);
	cli_say("Restored %s, and the users, as of %s%s.", pk_buf_str(&summary),
		doc_text(job->state, "time"),
		job->refused > 0 ? ", except what is named above" : "");
	cli_say("The passwords of the backup count now: run paddock login.%s",
		value_at(job->state, "groups") != NULL
			? " paddock app list shows the services as they start."
			: "");
	pk_buf_release(&summary);
	if (job->repository != NULL)
		cli_say("A restore does not bring back the schedule of backups: see paddock "
			"backups status.");
	if (job->refused == 0)
		return 0;
	return pk_err_set(
		&job->r->err, PK_ESTATE,
		"%zu did not come back. The same command with --print ID shows a definition, which "
		"you can correct and deploy",
		job->refused);
}

static int print_definition(const struct restore *job, const char *word)
{
	json_auto_t *services = backup_state_services(job->state);
	char *id = pk_asprintf("/%s", word + (*word == '/'));
	const json_t *found = doc_find(value_at(job->state, "metronome"), "id", word);

	if (found == NULL)
		found = doc_find(value_at(job->state, "chronos"), "name", word);
	if (found == NULL)
		found = json_object_get(services, id);
	free(id);
	if (found == NULL)
		return pk_err_set(&job->r->err, PK_ENOENT, "the backup has no app, pod or job %s",
				  word);
	doc_print(found);
	return 0;
}

int restore_run(struct restore *job)
{
	if (job->r->cli->set.restore_print != NULL)
		return print_definition(job, job->r->cli->set.restore_print);
	int rc = check_cluster(job);
	if (rc == 0)
		rc = take_steps(job);
	json_decref(job->present);
	return rc == 0 ? conclude(job) : rc;
}

int cmd_restore(struct remote *r)
{
	json_auto_t *state = backup_state_load(r, r->cli->args.items[0]);

	return state != NULL ? restore_run(&(struct restore){ .r = r, .state = state })
			     : r->err.code;
}
