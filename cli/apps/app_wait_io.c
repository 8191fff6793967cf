#include "cli/apps/app_wait_io.h"

#include <ctype.h>
#include <inttypes.h>

#include "base/mem.h"
#include "cli/apps/app_io.h"
#include "cli/local/local_io.h"
#include "cli/tasks/output_io.h"

#define POLL_MS                100
#define WATCH_POLLS            5
#define STALLED_MS             2000 /* without progress, before the reason is printed */
#define REPEAT_MS              10000
#define BAR                    "########################"
#define LAST_LINES             15
#define CRASH_TIMEOUT_MS       300000
#define ENDS_MAX               3
/* A large service may lose one more task for so many instances. */
#define INSTANCES_FOR_EACH_END 10

/* Marathon itself only lists those under way, and does not tell how one ended. */
static int read_listed(struct remote *r, const char *id, json_t **deployment)
{
	json_auto_t *all = NULL;
	int rc = remote_scheduler(r, &(struct request){ .target = "/v2/deployments" }, &all);

	*deployment = json_pack("{s:s, s:s}", "id", id, "state",
				doc_find(all, "id", id) != NULL ? "running" : "ended");
	return rc;
}

int app_read_deployment(struct remote *r, const char *id, json_t **deployment)
{
	json_decrefp(deployment);
	int rc = app_read(r, "deployments", id, "?stability=true", deployment);
	if (r->status != 404 && r->status != 405)
		return rc;
	json_decref(*deployment);
	return read_listed(r, id, deployment);
}

/* ---- the program's last lines ---- */

static void note_output(struct remote *r, const json_t *task)
{
	struct pk_buf streams[OUTPUT_STREAMS] = { 0 };
	struct output output = { 0 };
	int rc = output_open(&output, r, task);

	output.gather = streams;
	if (rc == 0 && output_seek(&output, r, LAST_LINES) == 0)
		pk_ignore(output_pump(&output, r),
			  "the failure is reported without the output then");
	output_release(&output, r);
	if (streams[OUTPUT_STDOUT].len + streams[OUTPUT_STDERR].len > 0)
		cli_note("the last lines of %s:", task_label(task).text);
	for (int s = 0; s < OUTPUT_STREAMS; s++) {
		for (const char *line = pk_buf_str(&streams[s]); *line != '\0';) {
			size_t len = strcspn(line, "\n");

			cli_note("  | %.*s", (int)len, line);
			line += len + (line[len] != '\0');
		}
		pk_buf_release(&streams[s]);
	}
}

void app_note_last_lines(struct remote *r, const char *task_id)
{
	json_auto_t *task = NULL;

	if (remote_masters_of_scheduler(r) == 0 && task_find(r, task_id, &task) == 0)
		note_output(r, task);
}

/* The scheduler does not count status 0 as a failure, so only the master remembers such a task. */
static void note_last_finished(struct remote *r, const char *service)
{
	json_auto_t *tasks = NULL;
	const json_t *last = NULL;

	if (remote_masters_of_scheduler(r) != 0 || task_list(r, &tasks) != 0)
		return;
	DOC_EACH (task, tasks)
		if (value_is(task.at, "state", "TASK_FINISHED") &&
		    task_is_within(task.at, service) &&
		    task_started_s(task.at) >= task_started_s(last))
			last = task.at;
	if (last != NULL)
		note_output(r, last);
}

/* `service` is an element of a deployment's "stability", or NULL. */
static void note_service_output(struct remote *r, const json_t *service)
{
	if (value_text(service, "ends.lastFailure.taskId") != NULL)
		app_note_last_lines(r, value_text(service, "ends.lastFailure.taskId"));
	else if (value_at(service, "ends") != NULL)
		note_last_finished(r, value_str(service, "id"));
	else if (value_text(service, "unreadyTaskId") != NULL)
		app_note_last_lines(r, value_text(service, "unreadyTaskId"));
}

/* ---- judging the services ---- */

/* From the best to the worst. ABSENT: no instance runs, and none has crashed or the scheduler has not heard of it yet. */
enum stability { STABLE, YOUNG, ABSENT, UNREADY, RESTARTING, CRASHING };

/* Returns 0 for no limit. A program may exit until its database is up, so by default only the scheduler gives up a
 * running deployment. */
static int64_t crash_timeout_ms(const struct cli_settings *set, const json_t *deployment)
{
	if (set->crash_timeout_ms >= 0)
		return set->crash_timeout_ms;
	return value_is(deployment, "state", "running") ? 0 : CRASH_TIMEOUT_MS;
}

/* Returns whether an unchanged service has crashed repeatedly, and has not yet stayed up for longer than it did then. */
static bool may_crash_again(const json_t *service)
{
	int64_t pauses = value_int(service, "ends.count") - 1;

	return !value_flag(service, "changed") && pauses > 0 &&
	       value_int(service, "uptimeMs") <= value_int(service, "ends.spanMs") / pauses;
}

static enum stability stability_of(const json_t *service, const struct cli_settings *set,
				   int64_t timeout_ms)
{
	int64_t wanted = value_int(service, "wanted");
	bool is_complete = value_int(service, "ready") >= wanted;
	bool is_young = value_at(service, "uptimeMs") != NULL &&
			value_int(service, "uptimeMs") < set->min_uptime_ms;

	if (is_complete && !is_young)
		return may_crash_again(service) ? YOUNG : STABLE;
	if (value_at(service, "ends") == NULL && value_at(service, "unreadyTaskId") != NULL)
		return UNREADY;
	if (value_at(service, "ends") == NULL && value_at(service, "uptimeMs") == NULL)
		return ABSENT;
	if (value_at(service, "ends") == NULL)
		return is_young ? YOUNG : STABLE;
	if (timeout_ms > 0 && value_flag(service, "ends.current") &&
	    value_int(service, "ends.count") >= ENDS_MAX + wanted / INSTANCES_FOR_EACH_END &&
	    value_int(service, "ends.spanMs") >= timeout_ms)
		return CRASHING;
	return RESTARTING;
}

struct progress {
	int64_t ready, explain_ms;
	int64_t present_ms; /* when the deployment last ran, or its stability was not ABSENT */
	json_t *said;       /* the set of explanations that were printed, without their digits */
	enum stability stability;
	json_t *worst; /* owned: the service with that stability, or NULL */
};

static void judge(struct progress *p, const struct cli_settings *set, const json_t *ids,
		  const json_t *deployment)
{
	json_t *worst = NULL;

	p->stability = STABLE;
	DOC_EACH (service, value_at(deployment, "stability")) {
		enum stability stability = stability_of(service.at, set,
							crash_timeout_ms(set, deployment));

		if (stability > p->stability &&
		    (value_flag(service.at, "changed") ||
		     service_is_among(value_str(service.at, "id"), ids))) {
			p->stability = stability;
			worst = service.at;
		}
	}
	json_decref(p->worst);
	p->worst = json_incref(worst);
}

static const char *last_end(const json_t *service)
{
	return value_text_or(
		service, "ends.lastFailure.message",
		"status 0, but a service must keep running; paddock job add is for work that ends");
}

/* ---- progress ---- */

/* Counts and times change with every answer, and are no reason to print a line again. */
bool app_is_new_explanation(json_t *said, const char *why)
{
	pk_buf_auto_t words = PK_BUF_INIT;

	for (; *why != '\0'; why++)
		if (!isdigit((unsigned char)*why))
			pk_buf_add_u8(&words, (uint8_t)*why);

	return words.len > 0 && value_set_add(said, pk_buf_str(&words));
}

static void show_deployment(struct progress *p, const json_t *deployment, int64_t now_ms)
{
	const char *why = value_str(deployment, "explanation");
	int ready = (int)value_int(deployment, "progress.ready");
	int wanted = (int)value_int(deployment, "progress.wanted");
	int width = (int)strlen(BAR);

	if (ready != p->ready)
		p->explain_ms = now_ms + STALLED_MS;
	p->ready = ready;
	if (now_ms >= p->explain_ms && app_is_new_explanation(p->said, why)) {
		p->explain_ms = now_ms + REPEAT_MS;
		cli_note("%s", why);
	}
	cli_progress("[%-*.*s] %d of %d ready, %d old", width,
		     wanted > 0 ? (int)((double)width * ready / wanted) : 0, BAR, ready, wanted,
		     (int)value_int(deployment, "progress.old"));
}

/* Shows why tasks end, once for each service and cause. */
static void show_crashes(struct remote *r, struct progress *p)
{
	if (p->stability != RESTARTING)
		return;
	pk_text_auto_t *line = pk_asprintf("a task of %s has ended (%.200s)",
					   value_str(p->worst, "id"), last_end(p->worst));

	if (app_is_new_explanation(p->said, line)) {
		cli_note("%s; waiting for the next to stay up", line);
		note_service_output(r, p->worst);
	}
}

static void show_uptime(const struct progress *p, const struct cli_settings *set)
{
	const char *id = value_str(p->worst, "id");

	if (p->stability == ABSENT)
		cli_progress("[%s] %s waits for an instance to run again", BAR, id);
	else
		cli_progress("[%s] %s has been up for %" PRId64 " of %" PRId64 " s", BAR, id,
			     value_int(p->worst, "uptimeMs") / 1000, set->min_uptime_ms / 1000);
}

/* ---- the wait ---- */

static bool awaits_uptime(const struct progress *p, const struct cli_settings *set,
			  const json_t *deployment, int64_t now_ms)
{
	int64_t timeout_ms = crash_timeout_ms(set, deployment);

	return value_is(deployment, "state", "succeeded") && set->min_uptime_ms > 0 &&
	       p->stability != STABLE && (timeout_ms == 0 || now_ms - p->present_ms < timeout_ms) &&
	       (p->stability != UNREADY || value_int(p->worst, "uptimeMs") < set->min_uptime_ms);
}

static int conclude(struct remote *r, const struct progress *p, const json_t *deployment)
{
	const char *why = value_str(deployment, "explanation");
	bool runs = value_is(deployment, "state", "running");
	bool has_failed = value_is(deployment, "state", "failed");
	bool is_down = value_is(deployment, "state", "succeeded") &&
		       r->cli->set.min_uptime_ms > 0 && p->stability >= ABSENT;
	size_t ends = (size_t)value_int(p->worst, "ends.count");

	if (!runs && !has_failed && !is_down)
		return 0;
	note_service_output(r, p->worst);
	if (has_failed)
		return pk_err_set(&r->err, PK_ESTATE, "the deployment failed: %s", why);
	if (runs && p->stability != CRASHING)
		return pk_err_set(&r->err, PK_ESTATE, "not done in time. %s", why);
	if (p->stability == ABSENT)
		return pk_err_set(
			&r->err, PK_ESTATE,
			"%s has started, but none of its instances runs any more; paddock "
			"events %s shows why",
			value_str(p->worst, "id"), value_str(p->worst, "id"));
	if (p->stability == UNREADY)
		return pk_err_set(&r->err, PK_ESTATE, "%s has started, but is no longer healthy",
				  value_str(p->worst, "id"));
	return pk_err_set(&r->err, PK_ESTATE,
			  "%s does not stay up: %zu task%s ended, the last with: %.200s",
			  value_str(p->worst, "id"), ends, plural(ends), last_end(p->worst));
}

int app_wait(struct remote *r, const struct app_wait *w, json_t **deployment)
{
	const struct cli_settings *set = &r->cli->set;
	int64_t begin_ms = net_now_ms(r->loop);
	struct progress p = { .ready = -1, .present_ms = begin_ms, .said = json_object() };
	int rc;

	for (unsigned polls = 1; (rc = app_read_deployment(r, w->deployment, deployment)) == 0;
	     polls++) {
		bool runs = value_is(*deployment, "state", "running");
		int64_t now_ms = net_now_ms(r->loop);

		/* After a failure, the figures are those of the version that has come back. */
		if (w->watch == NULL && !value_is(*deployment, "state", "failed"))
			judge(&p, set, w->ids, *deployment);
		if (runs || p.stability != ABSENT)
			p.present_ms = now_ms;
		if ((!runs && !awaits_uptime(&p, set, *deployment, now_ms)) ||
		    p.stability == CRASHING ||
		    (set->deploy_wait_ms > 0 && now_ms - begin_ms >= set->deploy_wait_ms))
			break;
		show_crashes(r, &p);
		if (runs)
			show_deployment(&p, *deployment, now_ms);
		else
			show_uptime(&p, set);
		if (w->watch != NULL && polls % WATCH_POLLS == 0 &&
		    (rc = w->watch(r, w->owner)) != 0)
			break;
		local_pause(r->loop, POLL_MS);
	}
	cli_progress_end();
	if (rc == 0)
		rc = conclude(r, &p, *deployment);
	if (rc == 0 && set->min_uptime_ms > 0 && value_is(*deployment, "state", "succeeded") &&
	    value_at(*deployment, "stability") == NULL)
		cli_note("this scheduler does not tell whether the tasks stay up: see paddock app "
			 "list");
	json_object_del(*deployment, "stability");
	json_decref(p.said);
	json_decref(p.worst);
	return rc == APP_WATCH_DONE ? 0 : rc;
}

/* ---- corrections ---- */

static bool is_held_up(const json_t *deployment, const json_t *verdicts, const json_t *ids)
{
	static const char *const words[] = { "failing", "unhealthy", "waiting", "stalled" };

	DOC_EACH (verdict, verdicts) {
		const char *id = value_str(verdict.at, "id");

		if (!service_is_among(id, ids) ||
		    (!value_lists(value_at(deployment, "affectedApps"), id) &&
		     !value_lists(value_at(deployment, "affectedPods"), id)))
			continue;
		for (size_t k = 0; k < PK_COUNT(words); k++)
			if (value_is(verdict.at, "word", words[k]))
				return true;
	}
	return false;
}

bool app_corrects_failure(struct remote *r, const json_t *conflict, const json_t *ids)
{
	json_auto_t *verdicts = NULL, *deployment = NULL;

	if (value_count(conflict, "deployments") == 0 ||
	    remote_scheduler(r, &(struct request){ .target = "/v2/verdicts" }, &verdicts) != 0)
		return false;
	DOC_EACH (each, value_at(conflict, "deployments"))
		if (app_read_deployment(r, value_str(each.at, "id"), &deployment) != 0 ||
		    !value_is(deployment, "state", "running") ||
		    !is_held_up(deployment, value_at(verdicts, "verdicts"), ids))
			return false;
	return true;
}
