/*
 * paddock restore. Every step may be repeated, so an interrupted restore can be run again.
 *
 * Secrets come first, so that tasks start with them. Users come last, because they replace the login in use.
 */
#include "cli/backup/restore_io.h"

#include <string.h>

#include "base/mem.h"
#include "cli/backup/backup_znodes_io.h"
#include "cli/backup/restore_unit.h"
#include "cli/security/password_io.h"
#include "cli/table.h"
#include "cli/volumes/loss_io.h"
#include "universe/render.h"

#define SCHEDULED_JOBS "/service/metronome/v0/scheduled-jobs"
#define PIECE_BYTES    (4u << 20) /* of documents in one request */

static const char *name_of(const json_t *definition)
{
	return value_text_or(definition, "id",
			     value_text_or(definition, "name", value_str(definition, "role")));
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

	return backup_send(r, "POST", "/paddock/v1/backup/load", piece, NULL);
}

static int restore_secrets(struct restore *job)
{
	struct remote *r = job->r;
	const json_t *dump = value_at(job->state, "documents");
	json_auto_t *tables = json_pack("{s:{}}", "secrets");
	json_t *piece = json_object_get(tables, "secrets");
	size_t bytes = 0;

	DOC_MEMBERS (value_at(dump, "tables.secrets"), key, value) {
		if (restore_plan_keeps_secret(&job->plan, key) ||
		    restore_units_list(job->units, "secrets", key))
			continue;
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

	return backup_send(r, "POST", "/mesos/api/v1", call, NULL);
}

static int restore_quotas(struct restore *job)
{
	const json_t *state = job->state;
	int rc = restore_each(job, value_at(state, "quotas"), put_quota);

	if (rc == 0 && value_count(state, "weights") > 0)
		rc = backup_send(job->r, "PUT", "/mesos/weights", value_at(state, "weights"), NULL);
	if (rc == 0 && value_count(state, "priorities") > 0)
		rc = backup_send(job->r, "PUT", "/mesos/paddock/priorities",
				 value_at(state, "priorities"), NULL);
	return rc;
}

static int put_metronome_job(struct remote *r, const json_t *job)
{
	int rc = backup_send(r, "POST", SCHEDULED_JOBS, job, NULL);

	return r->status != 409
		       ? rc
		       : remote_send(r, backup_gateway,
				     (struct request){ .method = "PUT", .json = job }, NULL,
				     SCHEDULED_JOBS "/%s", remote_encode(r, value_str(job, "id")));
}

static int put_chronos_job(struct remote *r, const json_t *job)
{
	return remote_send(r, backup_gateway, (struct request){ .json = job }, NULL,
			   "/service/metronome/scheduler/%s",
			   value_count(job, "parents") > 0 ? "dependency" : "iso8601");
}

static int restore_jobs(struct restore *job)
{
	int rc = restore_each(job, value_at(job->state, "metronome"), put_metronome_job);

	return rc == 0 ? restore_each(job, value_at(job->state, "chronos"), put_chronos_job) : rc;
}

/* ---- the command ---- */

static int check_cluster(struct restore *job)
{
	pk_buf_auto_t summary = PK_BUF_INIT;
	struct remote *r = job->r;

	if (backup_state_read(r, &job->present) != 0)
		return r->err.code;
	if (!r->cli->set.replace_state && backup_state_describe_counts(job->present, &summary) > 0)
		return pk_err_set(&r->err, PK_ESTATE,
				  "this cluster already has %s. Nothing was changed. To finish an "
				  "interrupted restore, or to replace its apps and users, add "
				  "--replace. --only restores one app or project",
				  pk_buf_str(&summary));
	return backup_znodes_check(r, job->state);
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

	restore_divide(job);
	for (size_t i = 0; i < PK_COUNT(steps); i++) {
		if (value_at(job->state, steps[i].member) == NULL ||
		    (job->only.count > 0 && steps[i].run == restore_users))
			continue;
		cli_note("restoring %s", steps[i].name);
		if (steps[i].run(job) != 0)
			return pk_err_wrap(&job->r->err, "%s are not restored; run it again%s",
					   steps[i].name,
					   job->only.count > 0 ? "" : " with --replace");
	}
	return 0;
}

static void conclude(const struct restore *job)
{
	pk_text_auto_t *summary = backup_state_describe(job->state, job->filled);

	cli_say("Restored %s, as of %s%s.", summary, value_str(job->state, "time"),
		job->refused > 0 ? ", except what is named above" : "");
	cli_say("The passwords of the backup count now: run paddock login.%s",
		value_at(job->state, "groups") != NULL
			? " paddock app list shows the services as they start."
			: "");
	if (job->repository != NULL)
		cli_say("A restore does not bring back the schedule of backups: see paddock "
			"backups status.");
}

static int print_definition(const struct restore *job, const char *word)
{
	json_auto_t *services = backup_state_services(job->state);
	pk_text_auto_t *id = pk_asprintf("/%s", word + (*word == '/'));
	const json_t *found = doc_find(value_at(job->state, "metronome"), "id", word);

	if (found == NULL)
		found = doc_find(value_at(job->state, "chronos"), "name", word);
	if (found == NULL)
		found = json_object_get(services, id);
	if (found == NULL)
		return pk_err_set(&job->r->err, PK_ENOENT, "the backup has no app, pod or job %s",
				  word);
	doc_print(found);
	return 0;
}

static int restore_all(struct restore *job)
{
	if (check_cluster(job) != 0 || restore_preview(job) != 0)
		return job->r->err.code;
	if (job->r->cli->set.restore_dry_run) {
		cli_say("Jobs, quotas, users and settings go back to %s.",
			value_str(job->state, "time"));
		return 0;
	}
	if (job->r->cli->set.replace_state &&
	    loss_ask(job->r, job->r->cli->set.restore_yes,
		     "The backup's users, secrets and znodes overwrite today's for good.") != 0)
		return job->r->err.code;
	int rc = take_steps(job);
	if (rc == 0)
		conclude(job);
	return rc;
}

static int restore_chosen(struct restore *job)
{
	const char *lacking = restore_state_lacks(job->state, &job->only);
	struct remote *r = job->r;

	if (lacking != NULL)
		return pk_err_set(&r->err, PK_ENOENT, "the backup has no app, pod or job in %s",
				  lacking);
	if (backup_state_read(r, &job->present) != 0 || restore_try_services(job) != 0 ||
	    restore_preview(job) != 0)
		return r->err.code;
	if (r->cli->set.restore_dry_run)
		return 0;
	if (!r->cli->set.restore_yes && !terminal_agrees("Go on? [y/N] "))
		return pk_err_set(&r->err, PK_ESTATE, "nothing was changed; confirm with --yes");
	if (take_steps(job) != 0)
		return r->err.code;
	if (job->refused == 0)
		cli_say("Restored them, with the volumes of %zu service%s. paddock app list shows "
			"them as they start.",
			job->filled, plural(job->filled));
	return 0;
}

int restore_run(struct restore *job)
{
	const json_t *whole = job->state;
	const struct cli *c = job->r->cli;

	if (c->set.restore_print != NULL)
		return print_definition(job, c->set.restore_print);
	if ((job->only.count > 0 || !c->set.backup_znodes) &&
	    (c->set.restore_path != NULL || c->set.restore_prune || c->set.restore_advance > 0))
		return pk_err_set(&job->r->err, PK_EINVAL,
				  "%s restores no znodes: leave out --path, --prune and "
				  "--advance-counters",
				  job->only.count > 0 ? "--only" : "--no-znodes");
	if (c->set.restore_path != NULL)
		return backup_znodes_restore_path(job->r, job->state);
	if (c->set.backup_server != NULL || value_at(whole, "documents") == NULL)
		return job->only.count == 0 && c->set.backup_znodes
			       ? backup_znodes_restore_all(job->r, whole)
			       : pk_err_set(&job->r->err, PK_EINVAL,
					    "this restore has only znodes: leave out --only and "
					    "--no-znodes; --path chooses a subtree");
	json_auto_t *narrow = job->only.count > 0 ? restore_state_narrow(whole, &job->only)
						  : json_copy((json_t *)whole);

	if (!c->set.backup_znodes)
		json_object_del(narrow, "znodes");
	job->state = narrow;
	int rc = job->only.count > 0 ? restore_chosen(job) : restore_all(job);
	job->state = whole;
	json_decref(job->present);
	json_decref(job->units);
	restore_plan_release(&job->plan);
	if (rc == 0 && c->set.restore_dry_run)
		cli_say("This was a dry run, and nothing was changed.");
	if (rc != 0 || job->refused == 0)
		return rc;
	return pk_err_set(
		&job->r->err, PK_ESTATE,
		"%zu did not come back. The same command with --print ID shows a definition, which "
		"you can correct and deploy",
		job->refused);
}

struct pk_strs restore_only_ids(const struct cli *c)
{
	struct pk_strs ids = PK_STRS_INIT;

	for (size_t i = 0; i < c->set.restore_only.count; i++) {
		pk_text_auto_t *id = render_absolute_id("", c->set.restore_only.items[i]);

		pk_strs_add(&ids, pk_bytes_str(id));
	}
	return ids;
}

int cmd_restore(struct remote *r)
{
	json_auto_t *state = backup_state_load(r, r->cli->args.items[0]);
	pk_strs_auto_t only = restore_only_ids(r->cli);
	struct restore job = { .r = r, .state = state, .only = only };

	return state != NULL ? restore_run(&job) : r->err.code;
}
