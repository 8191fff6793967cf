#include "cli/apps/release_io.h"

#include <inttypes.h>

#include "api/secret_name.h"
#include "base/base64.h"
#include "base/mem.h"
#include "cli/apps/app_io.h"
#include "cli/gateway_io.h"
#include "cli/local/local_io.h"
#include "cli/tasks/task_io.h"

#define POLL_MS          200
#define STALLED_MS       2000 /* with one message, before it is printed */
#define OUTAGE_MS        300000
#define REMOVAL_MS       30000
#define CRASH_TIMEOUT_MS 20000 /* without --crash-timeout */

int release_require(struct remote *r)
{
	return app_require(r, "release_records",
			   "this needs Paddock's scheduler in the version of this "
			   "command: upgrade the cluster first");
}

static bool is_outage(const struct remote *r, int rc)
{
	return rc != 0 && (rc == PK_ETIMEDOUT || r->status == 0 || r->status / 100 == 5);
}

int release_ask(struct remote *r, const char *group, struct request q, json_t **answer)
{
	int64_t end_ms = net_now_ms(r->loop) + (r->schedulers.current.port != 0 ? OUTAGE_MS : 0);

	for (bool is_first = true;; is_first = false) {
		json_decrefp(answer);
		int rc = app_ask(r, "releases", group, q, answer);

		if (!is_outage(r, rc) || net_now_ms(r->loop) >= end_ms)
			return rc;
		if (is_first)
			cli_note("%s; trying again", r->err.text);
		local_pause(r->loop, 5 * POLL_MS);
	}
}

/* ---- secrets ---- */

static int ask_secret(struct remote *r, struct request q, const char *name, const char *base64,
		      json_t **answer)
{
	pk_buf_auto_t value = PK_BUF_INIT;
	int rc = base64 != NULL ? pk_base64_decode(pk_bytes_str(base64), &value, &r->err) : 0;

	q.bytes = pk_buf_bytes(&value);
	q.media = "application/octet-stream";
	if (rc == 0)
		rc = remote_send(r, remote_gateway, q, NULL, "%s/%s", q.target,
				 remote_encode(r, name));
	if (rc == 0 && answer != NULL &&
	    (*answer = value_parse(pk_buf_bytes(&r->body), &r->err)) == NULL)
		rc = r->err.code;
	return rc == 0 ? 0 : pk_err_wrap(&r->err, "the secret %s", name);
}

int release_ask_secret(struct remote *r, const char *method, const char *name, const char *base64)
{
	return ask_secret(
		r, (struct request){ .method = method, .target = "/secrets/v1/secret/default" },
		name, base64, NULL);
}

int release_stage_secret(struct remote *r, const char *name, const char *base64, json_t *versions)
{
	json_auto_t *answer = NULL;
	int rc = ask_secret(r, (struct request){ .method = "PUT", .target = SECRET_STAGED_ROUTE },
			    name, base64, &answer);

	json_object_set(versions, name, value_at(answer, "version"));
	return rc;
}

/* ---- submitting ---- */

void release_add_limits(const struct remote *r, json_t *body)
{
	const struct cli_settings *set = &r->cli->set;

	json_object_update_new(
		body,
		json_pack("{sI sI sI sb}", "waitMs", (json_int_t)set->deploy_wait_ms, "minUptimeMs",
			  (json_int_t)(set->min_uptime_ms >= 0 ? set->min_uptime_ms
							       : RELEASE_UPTIME_MS),
			  "crashTimeoutMs",
			  (json_int_t)(set->crash_timeout_ms >= 0 ? set->crash_timeout_ms
								  : CRASH_TIMEOUT_MS),
			  "checkAddresses", set->check_addresses));
}

int release_submit(struct remote *r, const char *group, const struct submission *s,
		   json_t **release)
{
	json_auto_t *ids = json_pack("[s]", group);
	pk_text_auto_t *query = pk_asprintf("?force=%s&%s", s->force ? "true" : "false", s->query);
	const struct request put = { .method = "PUT", .target = query, .json = s->body };
	int rc;

	while ((rc = release_ask(r, group, put, release)) != 0 &&
	       value_is(*release, "running.phase", "undoing"))
		local_pause(r->loop, POLL_MS);
	if (value_at(*release, "running") != NULL)
		return pk_err_set(&r->err, PK_EAGAIN,
				  "another release of %s runs: wait, or cancel it with --force",
				  group);
	if (value_count(*release, "deployments") > 0 && !s->force) {
		if (!app_corrects_failure(r, *release, ids))
			return app_refuse_busy(r, group);
		return release_submit(r, group, &(struct submission){ s->body, s->query, true },
				      release);
	}
	if (rc != 0)
		doc_note_faults(*release);
	app_note_kept(*release);
	return rc;
}

/* ---- watching ---- */

static int refresh(struct remote *r, const char *group, json_t **release)
{
	pk_text_auto_t *query = pk_asprintf("?number=%" PRId64, value_int(*release, "number"));

	local_pause(r->loop, POLL_MS);
	int rc = release_ask(r, group, (struct request){ .target = query }, release);

	return is_outage(r, rc) ? pk_err_wrap(&r->err,
					      "the release goes on without this command, and "
					      "paddock app history %s shows its result",
					      group)
				: rc;
}

struct progress {
	json_t *said;    /* the set of what has been printed */
	json_t *message; /* the last one, owned */
	int64_t message_ms;
};

static void show_progress(struct remote *r, struct progress *p, const json_t *release)
{
	const char *phase = value_str(release, "phase"), *message = value_str(release, "message");
	const char *task = value_text(release, "failedTaskId");

	if (strncmp(message, value_str(p->message, "message"), strcspn(message, "0123456789")) != 0)
		p->message_ms = net_now_ms(r->loop);
	json_decref(p->message);
	p->message = json_incref((json_t *)release);
	if (value_at(release, "reason") != NULL && value_set_add(p->said, "undoing")) {
		cli_note("%s", value_str(release, "reason"));
		if (task != NULL)
			app_note_last_lines(r, task);
		if (strcmp(phase, "undoing") == 0)
			cli_note("going back");
	}
	if (net_now_ms(r->loop) >= p->message_ms + STALLED_MS &&
	    app_is_new_explanation(p->said, message))
		cli_note("%s", message);
	cli_progress("%s", phase);
}

/* `end_ms` is 0, or the time at which the wait for another's release ends. That also ends when the release goes back. */
static int await(struct remote *r, const char *group, json_t **release, int64_t end_ms)
{
	struct progress p = { .said = json_object(), .message_ms = net_now_ms(r->loop) };
	int rc = 0;

	while (rc == 0 && (end_ms == 0 || value_at(*release, "reason") == NULL)) {
		show_progress(r, &p, *release);
		if (value_at(*release, "endedAt") != NULL)
			break;
		if (value_flag(*release, "waitsForPerson"))
			rc = pk_err_set(&r->err, PK_ESTATE,
					"the release waits for paddock app approve or resume, and "
					"then goes on; paddock app rollback --group %s cancels it",
					group);
		else if (end_ms != 0 && net_now_ms(r->loop) >= end_ms)
			rc = pk_err_set(
				&r->err, PK_ESTATE,
				"that release has not ended within --wait: cancel it with --force");
		else
			rc = refresh(r, group, release);
	}
	cli_progress_end();
	json_decref(p.said);
	json_decref(p.message);
	return rc;
}

int release_await_end(struct remote *r, const char *group, json_t **release)
{
	int rc = await(r, group, release, 0);

	DOC_EACH (warning, value_at(*release, "warnings"))
		cli_note("warning: %s",
			 json_is_string(warning.at) ? json_string_value(warning.at) : "");
	return rc;
}

int release_watch(struct remote *r, const char *group, json_t **release)
{
	bool is_check = value_is(*release, "kind", "check");

	if (!is_check)
		cli_note("deploying %s as release %d", group, (int)value_int(*release, "number"));
	if (release_await_end(r, group, release) != 0)
		return r->err.code;
	if (value_is(*release, "phase", "succeeded"))
		return value_count(*release, "warnings") == 0
			       ? 0
			       : pk_err_set(&r->err, PK_ESTATE,
					    "the services of %s have changed, but a part of the "
					    "release is missing",
					    group);
	if (is_check)
		return pk_err_set(&r->err, PK_ESTATE, "%s has not changed, and is not up", group);
	return pk_err_set(
		&r->err, PK_ESTATE, "the release failed, and %s is as it was before%s", group,
		value_int(*release, "migrated") > 0 ? ", except for what its jobs have done" : "");
}

int release_await_other(struct remote *r, const char *group, const json_t *release, bool cancels)
{
	int64_t wait_ms = r->cli->set.deploy_wait_ms;
	json_auto_t *now = json_incref((json_t *)release), *answer = NULL;

	cancels |= value_is(release, "kind", "check");
	if (!value_is(release, "kind", "check"))
		cli_note("%s the %s of %s that %s has begun at %s",
			 cancels ? "cancelling" : "waiting for",
			 value_is(release, "kind", "apply") ? "release"
							    : value_str(release, "kind"),
			 group, value_text_or(release, "author", "somebody"),
			 value_str(release, "startedAt"));
	if (cancels &&
	    release_ask(r, group, (struct request){ .method = "DELETE", .target = "" }, &answer) !=
		    0 &&
	    r->status != 404 && r->status != 409)
		return r->err.code;
	json_object_del(now, "waitsForPerson");
	int rc = await(r, group, &now, wait_ms > 0 ? net_now_ms(r->loop) + wait_ms : INT64_MAX);

	/* A release that is in no history is forgotten after its end. */
	return rc == PK_ENOENT ? 0 : rc;
}

int release_await_removals(struct remote *r, const char *group)
{
	for (int64_t end_ms = net_now_ms(r->loop) + REMOVAL_MS;; local_pause(r->loop, POLL_MS)) {
		json_auto_t *answer = NULL;
		const json_t *left = NULL;

		/* Another scheduler has no such route. */
		if (remote_get(r, remote_scheduler, &answer, "/v2/releases") != 0)
			return r->status / 100 == 4 ? 0 : r->err.code;
		DOC_EACH (each, value_at(answer, "running"))
			if (value_is(each.at, "kind", "removal") &&
			    service_is_within(value_str(each.at, "id"), group))
				left = each.at;
		if (left == NULL)
			return 0;
		if (net_now_ms(r->loop) >= end_ms)
			return pk_err_set(&r->err, PK_ESTATE,
					  "the jobs of %s are not removed yet, and the scheduler "
					  "keeps trying. %s",
					  value_str(left, "id"), value_str(left, "message"));
	}
}

void release_report(const struct remote *r, const char *group, const json_t *release,
		    const char *done)
{
	if (r->cli->set.json)
		doc_print(release);
	else if (value_at(release, "endedAt") == NULL)
		cli_say("%s: release %d is under way", group, (int)value_int(release, "number"));
	else
		cli_say("%s %s", group, done);
}
