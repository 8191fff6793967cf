#include "cli/tasks/drain_watch_io.h"

#include <sys/param.h>

#include "cli/local/local_io.h"
#include "cli/tasks/drain.h"
#include "cli/tasks/task_io.h"
#include "framework/placement/availability.h"
#include "mesosproto/extensions/drain.h"

#define POLL_MS     500
#define ELECTION_MS 20000 /* longer than the session of a dead leader */

static int read_services(struct drain_watch *w)
{
	json_auto_t *answer = NULL;
	int rc = remote_get(w->r, remote_scheduler, &answer, AVAILABILITY_PATH "?agent=%s",
			    remote_encode(w->r, value_str(w->agent, "id")));

	json_decref(w->services);
	w->services = json_incref(value_at(answer, "services"));
	if (rc == 0 && w->services == NULL)
		rc = pk_err_set(&w->r->err, PK_EPROTO, "its answer lists no services");
	return rc == 0 ? 0
		       : pk_err_wrap(&w->r->err,
				     "the scheduler does not tell which apps are healthy");
}

static int read_services_after_election(struct drain_watch *w)
{
	int64_t wait_ms = w->keeps ? MIN(ELECTION_MS, w->r->cli->set.drain_wait_ms) : 0;
	int64_t deadline_ms = net_now_ms(w->r->loop) + wait_ms;
	int rc;

	while ((rc = read_services(w)) == PK_ETIMEDOUT && net_now_ms(w->r->loop) < deadline_ms)
		local_pause(w->r->loop, POLL_MS);
	return rc;
}

int drain_watch_begin(struct drain_watch *w, struct remote *r, const json_t *agent)
{
	const struct cli_settings *set = &r->cli->set;
	json_auto_t *answer = NULL;
	int rc = remote_master_call(r, "GET_FRAMEWORKS", NULL, &answer);

	*w = (struct drain_watch){ .r = r,
				   .agent = agent,
				   .frameworks = json_incref(
					   value_at(answer, "get_frameworks.frameworks")) };
	if (rc == PK_ETIMEDOUT)
		return rc;
	w->keeps = set->unreplaced == UNREPLACED_KEEP ||
		   (set->unreplaced == UNREPLACED_AUTO &&
		    drain_find_framework(w->frameworks, DRAIN_KEEPS_LABEL) != NULL);
	const json_t *scheduler = drain_find_framework(w->frameworks, DRAIN_MOVES_LABEL);

	if (scheduler != NULL && (w->keeps || value_flag(scheduler, "connected")) &&
	    (rc = read_services_after_election(w)) == 0)
		w->baseline = availability_baseline(w->services);
	return rc != 0 && w->keeps ? pk_err_wrap(&r->err, "only --unreplaced=stop can drain now")
				   : 0;
}

void drain_watch_release(struct drain_watch *w)
{
	json_decref(w->frameworks);
	json_decref(w->services);
	json_decref(w->baseline);
}

/* Returns owned: the services that have a member with a stop budget on the agent. */
static json_t *services_with_members(const struct drain_watch *w)
{
	json_t *found = json_object();

	DOC_MEMBERS (w->services, id, service)
		if (value_int(service, "members") > 0)
			json_object_set(found, id, service);
	return found;
}

bool drain_watch_is_patient(const struct drain_watch *w)
{
	json_auto_t *members = services_with_members(w);

	return w->keeps ||
	       (w->r->cli->set.unreplaced != UNREPLACED_STOP && json_object_size(members) > 0);
}

void drain_watch_note_held(const struct drain_watch *w)
{
	DOC_MEMBERS (w->services, id, service)
		if (value_text(service, "held") != NULL)
			cli_note("in %s, %s%s", id, value_text(service, "held"),
				 drain_watch_is_patient(w) ? "" : ", as the end of --wait does");
}

/* This and the next function return PK_EAGAIN with what they wait for. */
static int check_apps(struct drain_watch *w, json_t *progress)
{
	struct remote *r = w->r;
	pk_buf_auto_t text = PK_BUF_INIT;

	if (w->baseline != NULL && read_services(w) != 0)
		return r->err.code;
	json_auto_t *awaited = w->keeps ? json_incref(w->services) : services_with_members(w);
	enum availability_verdict verdict = availability_follow(
		progress, w->keeps ? w->baseline : NULL, awaited, net_now_ms(r->loop),
		r->cli->set.drain_wait_ms, &text);

	if (verdict == AVAILABILITY_WHOLE)
		return 0;
	return pk_err_set(&r->err, verdict == AVAILABILITY_WAITING ? PK_EAGAIN : PK_ESTATE, "%s",
			  pk_buf_str(&text));
}

static int check_jobs(struct drain_watch *w, int64_t deadline_ms)
{
	struct remote *r = w->r;
	pk_buf_auto_t names = PK_BUF_INIT;
	json_auto_t *tasks = NULL;
	int rc = task_list(r, &tasks);

	drain_name_jobs(w->frameworks, tasks, value_str(w->agent, "id"), &names);
	if (names.len > 0)
		rc = pk_err_set(&r->err, net_now_ms(r->loop) < deadline_ms ? PK_EAGAIN : PK_ESTATE,
				"these jobs still run: %s", pk_buf_str(&names));
	return rc;
}

/* An app that has no instance on the agent may fail for reasons of its own. */
static void forget_other_apps(struct drain_watch *w)
{
	DOC_MEMBERS (w->services, id, service)
		if (value_int(service, "moving") == 0)
			json_object_del(w->baseline, id);
}

int drain_watch_await(struct drain_watch *w)
{
	struct remote *r = w->r;
	int64_t deadline_ms = net_now_ms(r->loop) + DRAIN_WAITS_MAX * r->cli->set.drain_wait_ms;
	json_auto_t *progress = json_object();

	if (w->keeps)
		forget_other_apps(w);
	for (int64_t heard_ms = net_now_ms(r->loop);; local_pause(r->loop, POLL_MS)) {
		int rc = check_apps(w, progress);

		if (rc == 0 && w->keeps)
			rc = check_jobs(w, deadline_ms);
		if (rc == PK_ETIMEDOUT &&
		    net_now_ms(r->loop) - heard_ms < r->cli->set.drain_wait_ms)
			continue; /* a drain outlasts an election */
		heard_ms = net_now_ms(r->loop);
		if (rc != PK_EAGAIN)
			return rc;
		cli_progress("%s drains: %.100s", agent_name(w->agent), r->err.text);
	}
}

void drain_watch_note_losses(struct drain_watch *w)
{
	pk_buf_auto_t text = PK_BUF_INIT;

	if (w->baseline == NULL)
		return;
	if (read_services(w) != 0)
		cli_note("%s", w->r->err.text);
	else if (availability_losses(w->baseline, w->services, false, &text) > 0)
		cli_note("%s", pk_buf_str(&text));
}
