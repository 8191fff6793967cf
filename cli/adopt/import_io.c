/*
 * paddock import. This command reads the old state and asks the master; the scheduler judges the result, and
 * stores it in one step.
 */
#include "base/encode.h"
#include "base/mem.h"
#include "cli/adopt/adopt.h"
#include "cli/adopt/import_source_io.h"
#include "cli/apps/job_io.h"
#include "cli/table.h"
#include "cli/volumes/loss_io.h"

#define IMPORT_WAIT_MS 300000
#define BODY_BYTES_MAX (32u << 20) /* that a scheduler accepts */

enum scheduler { OF_SERVICES, OF_JOBS, SCHEDULERS };

static const char *const import_paths[] = {
	[OF_SERVICES] = "/v2/import", [OF_JOBS] = "/v1/import"
};

/* Returns PK_ENOENT if the scheduler runs no jobs. */
static int ask_jobs(struct remote *r, const struct request *q, json_t **answer)
{
	json_auto_t *flags = NULL;
	int rc = remote_scheduler(r, &(struct request){ .target = "/config" }, &flags);
	struct peers jobs = { .what = "scheduler of jobs",
			      .all = { r->schedulers.current },
			      .count = 1 };

	if (rc != 0)
		return rc;
	jobs.all[0].port = (uint16_t)atoi(value_str(flags, "jobs_port"));
	if (jobs.all[0].port == 0)
		return pk_err_set(&r->err, PK_ENOENT,
				  "this scheduler runs no jobs: start it with --jobs_port");
	if (r->schedulers.current.prefix[0] != '\0')
		jobs.all[0] = peer_below(&r->schedulers.current, JOBS_PREFIX, "");
	return remote_ask_any(r, &jobs, q, answer);
}

/* Sends the body, or a GET if it is NULL, to the import route followed by `rest`. */
static int ask(struct remote *r, enum scheduler which, const char *rest, const json_t *body,
	       json_t **answer)
{
	pk_text_auto_t *target = pk_asprintf("%s%s", import_paths[which], rest);
	struct request q = { .target = target,
			     .json = body,
			     .timeout_ms = body != NULL ? IMPORT_WAIT_MS : 0 };
	int rc = which == OF_JOBS ? ask_jobs(r, &q, answer) : remote_scheduler(r, &q, answer);

	if (r->status == 404)
		return pk_err_set(&r->err, PK_ESTATE,
				  "the scheduler that answered cannot import: name Paddock's with "
				  "--marathon");
	return rc;
}

/* ---- import marathon, metronome, chronos ---- */

static void print_sentences(const char *heading, const json_t *list)
{
	if (json_array_size(list) > 0)
		cli_say("%s", heading);
	DOC_EACH (sentence, list)
		cli_say("  %s", json_string_value(sentence.at));
}

static void print_report(const json_t *document, const json_t *answer)
{
	pk_buf_auto_t line = PK_BUF_INIT;

	adopt_format_counts(value_at(answer, "counts"), &line);
	if (value_at(document, "frameworkId") != NULL)
		cli_say("Framework: %s", value_str(document, "frameworkId"));
	if (value_at(document, "storageVersion") != NULL)
		cli_say("Storage version: %s", value_str(document, "storageVersion"));
	if (line.len > 0)
		cli_say("Found: %s", pk_buf_str(&line));
	print_sentences("Notes:", value_at(answer, "notes"));
	print_sentences("Problems:", value_at(answer, "problems"));
	if (value_is(answer, "outcome", "refused"))
		cli_say("Nothing was imported.");
	else if (value_is(answer, "outcome", "checked"))
		cli_say("The import would succeed. Nothing was changed.");
	else if (value_is(answer, "outcome", "imported"))
		cli_say("Imported. Do not start the old scheduler again. paddock import status "
			"shows what is unknown.");
	else
		cli_say("This state was imported at %s. Nothing was changed. To import it anew, "
			"start the scheduler with an unused path in --zk.",
			value_str(answer, "import.importedAt"));
}

/* The scheduler had registered on its own before the import. That framework would stay for the failover timeout. */
static void remove_previous_framework(struct remote *r, const char *id)
{
	json_auto_t *f = NULL;
	int rc = import_ask_master(r, id, &f);

	if (rc != 0 || value_at(f, "tasks") == NULL)
		return;
	if (value_count(f, "tasks") > 0)
		cli_note("the scheduler's former framework %s still has tasks, so it stays", id);
	else if (remote_master_call(r, "TEARDOWN",
				    json_pack("{s{ss}}", "framework_id", "value", id), NULL) != 0)
		cli_note("the scheduler's former framework %s is empty, and stays until its "
			 "failover timeout: %s",
			 id, r->err.text);
}

/* Returns as import_read_source does. *document is owned. `running` gets a problem for each old scheduler that runs. */
static int read_document(struct remote *r, enum legacy_kind kind, json_t *running,
			 json_t **document)
{
	json_auto_t *framework = NULL;
	struct legacy *l = legacy_new(kind);
	int rc = import_read_source(r, r->cli->args.items[0], l, running);

	/* The master is asked after the reading, so that an old scheduler that ran meanwhile is seen. */
	if (rc == 0 && legacy_framework_id(l) != NULL)
		rc = import_ask_master(r, legacy_framework_id(l), &framework);
	if (rc == 0)
		*document = legacy_read(l, framework);
	legacy_free(l);
	return rc;
}

/* Turns the scheduler's answer into a refusal because of the old schedulers that run. */
static void refuse_for_running(json_t *answer, json_t *running)
{
	json_t *problems = json_copy(running);

	json_array_extend(problems, value_at(answer, "problems"));
	if (value_is(answer, "outcome", "done before"))
		json_array_append_new(problems,
				      json_sprintf("the new scheduler imported this framework at "
						   "%s, and now competes with the old one: "
						   "stop one of the two at once. To move again, "
						   "start the new one with an unused path in --zk",
						   value_str(answer, "import.importedAt")));
	json_object_update_new(answer, json_pack("{ss ss so}", "outcome", "refused", "message",
						 "Nothing was imported: see the problems.",
						 "problems", problems));
	json_object_del(answer, "import");
}

/* The scheduler of services checks a large state in steps, and serves others between them. */
static int send_in_steps(struct remote *r, const json_t *document, json_t **answer)
{
	json_auto_t *empty = json_object();
	int rc = ask(r, OF_SERVICES,
		     r->cli->set.import_dry_run ? "?check=new&dryRun=true" : "?check=new", document,
		     answer);

	while (rc == 0 && r->status == 202) {
		pk_buf_auto_t query = PK_BUF_INIT;

		cli_progress("Checked %lld of %lld", (long long)value_int(*answer, "checked"),
			     (long long)value_int(*answer, "items"));
		pk_buf_add_str(&query, "?check=");
		pk_percent_encode(value_str(*answer, "check"), PK_PERCENT_UNRESERVED, &query);
		json_decref(*answer);
		*answer = NULL;
		rc = ask(r, OF_SERVICES, pk_buf_str(&query), empty, answer);
	}
	cli_progress_end();
	return rc;
}

static int import(struct remote *r, enum legacy_kind kind)
{
	const struct cli_settings *set = &r->cli->set;
	json_auto_t *document = NULL, *answer = NULL, *running = json_array();
	int rc = remote_masters_of_scheduler(r);

	if (rc == 0)
		rc = read_document(r, kind, running, &document);
	if (rc != 0)
		return rc;
	/* The scheduler does not compare a document that has problems with the master's tasks, and a dry run should. */
	if (!set->import_dry_run)
		json_array_extend(value_at(document, "problems"), running);
	if (set->accept_deployments)
		json_object_set_new(document, "acceptDeployments", json_true());
	if (json_dumpb(document, NULL, 0, JSON_COMPACT) > BODY_BYTES_MAX)
		return pk_err_set(&r->err, PK_ELIMIT,
				  "the definitions and instances have more than %u MiB together",
				  BODY_BYTES_MAX >> 20);
	rc = kind == LEGACY_MARATHON ? send_in_steps(r, document, &answer)
				     : ask(r, OF_JOBS, set->import_dry_run ? "?dryRun=true" : "",
					   document, &answer);
	if (rc == PK_ETIMEDOUT && !set->import_dry_run)
		return pk_err_wrap(&r->err, "the outcome is unknown, so run this command again");
	if (value_at(answer, "outcome") == NULL) {
		doc_note_faults(answer);
		return rc != 0 ? rc
			       : pk_err_set(&r->err, PK_EPROTO,
					    "the scheduler's answer is not an import report");
	}
	if (json_array_size(running) > 0 &&
	    (set->import_dry_run || value_is(answer, "outcome", "done before")))
		refuse_for_running(answer, running);
	if (set->json)
		doc_print(answer);
	else
		print_report(document, answer);
	if (!set->import_dry_run && value_text(answer, "import.previousFrameworkId") != NULL)
		remove_previous_framework(r, value_text(answer, "import.previousFrameworkId"));
	return rc == 0 && !value_is(answer, "outcome", "refused") ? CLI_OK : CLI_FAILED;
}

int cmd_import_marathon(struct remote *r)
{
	return import(r, LEGACY_MARATHON);
}

int cmd_import_metronome(struct remote *r)
{
	return import(r, LEGACY_METRONOME);
}

int cmd_import_chronos(struct remote *r)
{
	return import(r, LEGACY_CHRONOS);
}

/* ---- import status, confirm ---- */

/* Sets *views to an owned array with the answer of each scheduler; that of jobs is missing if none are run. */
static int read_views(struct remote *r, json_t **views)
{
	*views = json_array();
	for (enum scheduler which = 0; which < SCHEDULERS; which++) {
		json_auto_t *view = NULL;
		int rc = ask(r, which, "", NULL, &view);

		if (rc != 0 && rc != PK_ENOENT)
			return rc;
		json_array_append(*views, view);
	}
	return 0;
}

int cmd_import_status(struct remote *r)
{
	json_auto_t *views = NULL, *imports = json_object(), *unknown = json_array();
	int rc = read_views(r, &views);

	if (rc != 0)
		return rc;
	DOC_EACH (view, views) {
		json_object_update(imports, value_at(view.at, "imports"));
		json_array_extend(unknown, value_at(view.at, "unknown"));
	}
	if (r->cli->set.json) {
		json_auto_t *both = json_pack("{sO sO}", "imports", imports, "unknown", unknown);

		doc_print(both);
		return CLI_OK;
	}
	DOC_MEMBERS (imports, source, done)
		cli_say("Imported from %s at %s: %s the framework %s.", source,
			value_str(done, "importedAt"),
			value_flag(done, "tookFramework") ? "took over" : "only the jobs of",
			value_str(done, "frameworkId"));
	struct table t = table_new("kind id agent volumes");
	DOC_EACH (stray, unknown) {
		struct pk_buf volumes = PK_BUF_INIT;

		table_members(&t, stray.at, "kind id agentId");
		doc_join(value_at(stray.at, "volumes"), &volumes);
		table_take(&t, &volumes);
	}
	table_print(&t, json_object_size(imports) > 0
				? "No unknown task or reservation has been seen."
				: "Nothing has been imported.");
	if (json_array_size(unknown) > 0)
		cli_note("These are left alone. paddock import confirm ID kills a task, or "
			 "releases a reservation and "
			 "destroys its volumes.");
	return CLI_OK;
}

int cmd_import_confirm(struct remote *r)
{
	const struct pk_strs *ids = &r->cli->args;
	json_auto_t *views = NULL, *bodies = json_pack("[{s[]} {s[]}]", "ids", "ids");
	int rc = read_views(r, &views);

	for (size_t k = 0; rc == 0 && k < ids->count; k++) {
		size_t which = 0;

		while (which < SCHEDULERS &&
		       doc_find(value_at(json_array_get(views, which), "unknown"), "id",
				ids->items[k]) == NULL)
			which++;
		if (which == SCHEDULERS)
			return pk_err_set(
				&r->err, PK_ENOENT,
				"%s is not listed by paddock import status. Nothing was confirmed",
				ids->items[k]);
		json_array_append_new(value_at(json_array_get(bodies, which), "ids"),
				      value_string(ids->items[k]));
	}
	if (rc == 0)
		rc = loss_ask(r, r->cli->set.yes,
			      "This kills those tasks, and destroys those reservations' volumes.");
	for (enum scheduler which = 0; rc == 0 && which < SCHEDULERS; which++)
		if (value_count(json_array_get(bodies, which), "ids") > 0)
			rc = ask(r, which, "/confirm", json_array_get(bodies, which), NULL);
	if (rc == 0)
		cli_say("Confirmed %zu. The scheduler kills the tasks, and releases each "
			"reservation when it is offered.",
			ids->count);
	return rc;
}
