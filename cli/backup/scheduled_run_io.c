#include "cli/backup/scheduled_run_io.h"

#include "base/mem.h"
#include "cli/backup/lease_io.h"

#define SILENCE_MS (4 * 60000) /* less than a claim lasts */
#define CANCELLED  "it was cancelled"
#define REPORT     BACKUPS_ROUTE "/report"
#define PROGRESS   BACKUPS_ROUTE "/progress"

/* ---- ending early ---- */

static void cancel(struct scheduled_run *run, const char *why)
{
	if (run->cancellation.code != 0)
		return;
	pk_err_set(&run->cancellation, PK_ECLOSED, "%s", why);
	run->restic.stop = run->cancellation;
}

static void on_signal(void *owner, int signum)
{
	pk_ignore(signum, "all mean the same");
	cancel(owner, "a signal has interrupted it");
}

static void on_limit(void *owner)
{
	struct scheduled_run *run = owner;

	pk_err_set(&run->restic.stop, PK_ELIMIT, "it took longer than --stop-limit");
}

void scheduled_run_limit_time(struct scheduled_run *run, bool cleans_up)
{
	if (cleans_up)
		run->restic.stop = PK_ERR_INIT;
	net_timer_start(run->limit, value_int(run->restic.settings, "stopLimitMs"), 0);
}

void scheduled_run_lift_limit(struct scheduled_run *run)
{
	net_timer_stop(run->limit);
	run->restic.stop = run->cancellation;
}

/* ---- reports ---- */

static json_t *report_new(const struct scheduled_run *run)
{
	return json_pack("{sI}", "number", (json_int_t)value_int(run->claim, "number"));
}

/* Takes `members`. */
static int send_report(struct scheduled_run *run, const char *target, json_t *members)
{
	json_auto_t *report = report_new(run);

	json_object_update_new(report, members);
	return backup_send(run->r, "POST", target, report, NULL);
}

int scheduled_run_report(struct scheduled_run *run, const char *holding)
{
	return send_report(
		run, REPORT,
		json_pack("{sO* so*}", "stopped", run->stopped, "holding", value_string(holding)));
}

static int report_services(struct scheduled_run *run)
{
	json_t *saved = json_array();

	DOC_KEYS (value_at(run->state, "volumes"), id)
		json_array_append_new(saved, json_string(id));
	return send_report(
		run, PROGRESS,
		json_pack("{so sO*}", "saved", saved, "failed", value_at(run->state, "unsaved")));
}

/* The next run removes this one's lock from the repository, so it must end before its claim does. */
static void on_renewed(void *owner, unsigned status, const json_t *answer)
{
	struct scheduled_run *run = owner;

	if (status == 200)
		run->renewed_ms = net_now_ms(run->r->loop);
	if (status == 409)
		cancel(run, "another machine has taken over");
	else if (value_flag(answer, "cancelled"))
		cancel(run, CANCELLED);
	else if (net_now_ms(run->r->loop) > run->renewed_ms + SILENCE_MS)
		cancel(run, "no gateway has renewed its claim");
}

/* ---- the steps ---- */

/* A schedule of version 0.2 knows no id, but it knows whether a backup has succeeded. */
static int open_repository(struct scheduled_run *run)
{
	bool is_new = value_at(run->restic.settings, "repositoryId") == NULL &&
		      value_int(run->status, "goodAt") == 0;
	json_auto_t *id = NULL;
	int rc = repository_open(&run->restic, is_new, &id);

	if (rc == 0)
		rc = repository_free_from(&run->restic, value_at(run->claim, "deadMachines"));

	return rc == 0 ? send_report(run, PROGRESS, json_pack("{sO}", "repositoryId", id)) : rc;
}

/* The report proves that no other run can be writing. */
static int delete_earlier(struct scheduled_run *run, bool may_be_full)
{
	int rc = scheduled_run_report(run, NULL);

	return rc == 0 ? repository_apply_retention(&run->restic, value_str(run->state, "cluster"),
						    may_be_full)
		       : rc;
}

static int fail_for_unsaved(struct scheduled_run *run)
{
	json_t *unsaved = value_at(run->state, "unsaved");
	void *first = json_object_iter(unsaved);

	if (value_at(run->state, "unsaved_znodes") != NULL)
		return pk_err_set(&run->r->err, PK_EIO,
				  "the backup is partial, because the clients' znodes are not "
				  "saved: %s",
				  value_str(run->state, "unsaved_znodes"));
	return pk_err_set(&run->r->err, PK_EIO,
			  "the backup is partial, because the volumes of %s%s are not saved: %s",
			  json_object_iter_key(first),
			  json_object_size(unsaved) > 1 ? " and others" : "",
			  json_string_value(json_object_iter_value(first)));
}

/* Another attempt would omit the same services, so they do not fail the run. The gateway reports them by itself. */
static bool has_failures(const struct scheduled_run *run)
{
	return value_count(run->state, "unsaved") > json_array_size(run->omitted) ||
	       value_at(run->state, "unsaved_znodes") != NULL;
}

static int conclude(struct scheduled_run *run, bool was_damaged)
{
	struct pk_err *err = &run->r->err;
	int rc = report_services(run) == 0 ? delete_earlier(run, false) : err->code;

	if (rc != 0 && was_damaged)
		pk_err_set(err, PK_ECORRUPT,
			   "the new backup is whole, but the repository has lost data of earlier "
			   "ones, "
			   "and frees no space while it has them: check its disk, and schedule a "
			   "new repository");
	else if (rc != 0)
		pk_err_wrap(err, "it is saved, but earlier ones were not deleted");
	else if (was_damaged)
		cli_note("The repository had lost data. It is whole again, but check its disk.");
	if (!has_failures(run))
		return rc;
	if (rc != 0)
		cli_note("%s", err->text);
	return fail_for_unsaved(run);
}

static int take_steps(struct scheduled_run *run)
{
	struct remote *r = run->r;
	bool was_damaged;

	if (scheduled_run_start_services(run) != 0 || open_repository(run) != 0 ||
	    backup_state_take(r, !value_flag(run->restic.settings, "excludesZnodes"),
			      &run->state) != 0)
		return r->err.code;
	/* The last run may have failed for lack of room. */
	if (value_at(run->status, "run.error") != NULL && delete_earlier(run, true) != 0)
		cli_note("no room was freed beforehand: %s", r->err.text);
	if (repository_repair(&run->restic, &was_damaged) != 0)
		return r->err.code;
	scheduled_run_save_volumes(run);
	if (scheduled_run_report(run, NULL) != 0 ||
	    repository_save_state(&run->restic, run->state, run->chosen) != 0)
		return r->err.code;
	return conclude(run, was_damaged);
}

static int report_end(struct scheduled_run *run, int rc)
{
	const struct pk_err failure = run->r->err;
	int reported = send_report(run, REPORT,
				   json_pack("{sb sO so*}", "ended", true, "stopped", run->stopped,
					     "error", rc != 0 ? value_string(failure.text) : NULL));

	if (rc != 0)
		return pk_err_set(&run->r->err, PK_EIO, "%s", failure.text);
	pk_text_auto_t *summary = backup_state_describe(run->state,
							value_count(run->state, "volumes"));

	cli_say("Saved %s, to %s.", summary, value_str(run->restic.settings, "repository"));
	return reported == 0 && backup_state_is_partial(run->state) ? fail_for_unsaved(run)
								    : reported;
}

static int claim(struct scheduled_run *run, const char *machine)
{
	json_auto_t *request = json_pack("{so}", "machine", value_string(machine));
	struct remote *r = run->r;

	if (backup_send(r, "POST", BACKUPS_ROUTE "/claim", request, &run->claim) != 0) {
		json_decref(run->claim);
		return r->status == 409 ? PK_EEXIST : r->err.code;
	}
	run->restic = (struct restic){ .r = r, .settings = value_at(run->claim, "schedule") };
	run->stopped = value_ensure(run->claim, "stopped", json_object());
	return 0;
}

int scheduled_run_clean_up(struct remote *r, const char *machine)
{
	struct scheduled_run run = { .r = r };
	int rc = claim(&run, machine);

	if (rc != 0)
		return rc;
	rc = scheduled_run_start_services(&run);
	pk_ignore(report_end(&run, rc != 0 ? rc : pk_err_set(&r->err, PK_ECLOSED, CANCELLED)),
		  "it returns the error that it has got");
	json_decref(run.claim);
	return rc;
}

/* Signals do not end the process, so that it can end its hold, and run the commands of FINISH_LABEL. */
int scheduled_run_make(struct remote *r, const char *machine, const json_t *status)
{
	struct scheduled_run run = { .r = r, .status = status };
	int rc = claim(&run, machine);

	if (rc != 0)
		return rc;
	struct lease *lease = lease_new(r, REPORT, report_new(&run), on_renewed, &run);
	struct interruption signals = interruption_watch(r, on_signal, &run);

	run.limit = net_timer_new(r->loop, on_limit, &run);
	run.renewed_ms = net_now_ms(r->loop);
	rc = take_steps(&run);
	lease_free(lease);
	net_timer_free(run.limit);
	rc = report_end(&run, rc);
	interruption_release(&signals);
	json_decref(run.claim);
	json_decref(run.chosen);
	json_decref(run.omitted);
	json_decref(run.state);
	return rc;
}
