#include "cli/backup/scheduled_run_io.h"

#define RENEW_MS 60000 /* a claim lasts five times as long */

static json_t *report_new(const struct scheduled_run *run)
{
	return json_pack("{sI}", "number", (json_int_t)value_int(run->claim, "number"));
}

int scheduled_run_report(struct scheduled_run *run)
{
	json_auto_t *report = report_new(run);

	json_object_set(report, "stopped", run->stopped);
	return backup_send(run->r, "POST", BACKUPS_ROUTE "/report", report, NULL);
}

static void on_renewed(void *owner, const struct net_http_answer *a, const struct pk_err *err)
{
	pk_ignore(err, "the next renewal asks another gateway");
	((struct scheduled_run *)owner)->gateway_failures += a == NULL || a->status >= 500;
}

/* The timer rings while other requests are under way, so the renewal has a connection of its own. */
static void renew(void *owner)
{
	static const struct net_http_call_ops ops = { .on_done = on_renewed };
	struct scheduled_run *run = owner;
	const struct peers *gateways = &run->r->gateways;
	json_auto_t *report = report_new(run);
	struct pk_buf body = PK_BUF_INIT;

	api_client_close(&run->renewals);
	if (remote_connect(run->r, &gateways->all[run->gateway_failures % gateways->count],
			   &run->renewals) != 0)
		return;
	value_format(report, &body);
	const struct net_http_ask ask = { .method = "POST",
					  .target = BACKUPS_ROUTE "/report",
					  .body = pk_buf_bytes(&body),
					  .timeout_ms = RENEW_MS / 2 };
	api_client_call(&run->renewals, ask, "application/json", &ops, run);
	pk_buf_release(&body);
}

/* Earlier backups are deleted only after a complete one, and only while no other run can be writing. */
static int take_steps(struct scheduled_run *run)
{
	const json_t *schedule = run->restic.settings;
	struct remote *r = run->r;

	if (scheduled_run_start_services(run) != 0 || repository_prepare(&run->restic) != 0 ||
	    backup_state_take(r, value_flag(schedule, "znodes"), &run->state) != 0)
		return r->err.code;
	bool complete = scheduled_run_save_volumes(run) == 0;
	const struct pk_err of_volumes = r->err;

	if (scheduled_run_report(run) != 0 ||
	    repository_save_state(&run->restic, run->state, complete) != 0)
		return r->err.code;
	if (!complete) {
		r->err = of_volumes;
		return r->err.code;
	}
	if (scheduled_run_report(run) != 0 ||
	    repository_apply_retention(&run->restic, doc_text(run->state, "cluster"),
				       value_at(schedule, "keep")) != 0)
		return pk_err_wrap(&r->err, "it is saved, but earlier ones were not deleted");
	return 0;
}

static int report_end(struct scheduled_run *run, int rc)
{
	json_auto_t *report = report_new(run);
	const struct pk_err failure = run->r->err;
	struct pk_buf summary = PK_BUF_INIT;

	json_object_update_new(report,
			       json_pack("{sb sO so*}", "ended", true, "stopped", run->stopped,
					 "error", rc != 0 ? value_string(failure.text) : NULL));
	int reported = backup_send(run->r, "POST", BACKUPS_ROUTE "/report", report, NULL);
	if (rc != 0)
		return pk_err_set(&run->r->err, PK_EIO, "%s", failure.text);
	backup_state_describe(run->state, &summary);
	cli_say("Saved %s, and the users, to %s.", pk_buf_str(&summary),
		doc_text(run->restic.settings, "repository"));
	pk_buf_release(&summary);
	return reported;
}

int scheduled_run_make(struct remote *r, const char *machine)
{
	json_auto_t *request = json_pack("{so}", "machine", value_string(machine)), *claim = NULL;

	if (backup_send(r, "POST", BACKUPS_ROUTE "/claim", request, &claim) != 0)
		return r->status == 409 ? PK_EEXIST : r->err.code;
	struct scheduled_run run = { .r = r,
				     .restic = { r, value_at(claim, "schedule") },
				     .claim = claim,
				     .stopped = value_ensure(claim, "stopped", json_object()) };
	struct net_timer *renewal = net_timer_new(r->loop, renew, &run);

	restic_catch_signals();
	net_timer_start(renewal, RENEW_MS, RENEW_MS);
	int rc = take_steps(&run);
	net_timer_free(renewal);
	api_client_close(&run.renewals);
	rc = report_end(&run, rc);
	json_decref(run.state);
	return rc;
}
