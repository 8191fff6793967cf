/* paddock backups schedule, unschedule, status and run. */
#include <limits.h>
#include <sys/param.h>
#include <time.h>
#include <unistd.h>

#include "api/stamp.h"
#include "api/trouble.h"
#include "base/mem.h"
#include "cli/backup/scheduled_run_io.h"
#include "cli/compose/project.h"
#include "cli/local/local_io.h"

#define POLL_MS 1000
#define BEGIN_MINUTES                                                                              \
	4 /* the timer of a control machine rings every minute, from two minutes after its start */
#define DEFER_MS                                                                                   \
	90000 /* so long, a machine without the repository leaves a due run to the others */
#define CANCEL_MINUTES 6     /* the claim of a dead machine has expired by then */
#define ELECTION_MS    60000 /* a run waits so long for a new leader */

static int read_status(struct remote *r, json_t **status)
{
	return backup_send(r, "GET", BACKUPS_ROUTE "/status", NULL, status);
}

/* ---- status ---- */

static void print_schedule(const json_t *status, const json_t *schedule)
{
	pk_buf_auto_t text = PK_BUF_INIT;

	if (value_at(schedule, "repository") != NULL)
		cli_say("repository  %s", value_str(schedule, "repository"));
	cli_say("every       %s, next at %s", trouble_span(value_int(schedule, "everyMs")).text,
		stamp_time(value_int(status, "nextAt")).text);
	DOC_MEMBERS (value_at(schedule, "keep"), period, count)
		pk_buf_printf(&text, "%s%s=%d", text.len > 0 ? "," : "", period,
			      (int)json_integer_value(count));
	cli_say("keep        %s", pk_buf_str(&text));
	pk_buf_clear(&text);
	doc_join(value_at(schedule, "volumes"), &text);
	cli_say("volumes     %s", text.len > 0 ? pk_buf_str(&text) : "none");
	pk_buf_clear(&text);
	doc_join(value_at(schedule, "excludedVolumes"), &text);
	if (text.len > 0)
		cli_say("excluded    %s", pk_buf_str(&text));
	if (value_at(schedule, "repository") != NULL)
		cli_say("znodes      %s", value_flag(schedule, "excludesZnodes") ? "no" : "yes");
	if (value_flag(status, "running") && value_at(status, "run") != NULL)
		cli_say("running     on %s, since %s", value_str(status, "run.machine"),
			stamp_time(value_int(status, "run.beganAt")).text);
}

static void print_services(const json_t *status)
{
	DOC_MEMBERS (value_at(status, "services"), id, each) {
		if (value_int(each, "goodAt") != 0)
			cli_say("saved       %s at %s", id,
				stamp_time(value_int(each, "goodAt")).text);
		if (value_at(each, "error") != NULL)
			cli_say("failed      %s: %s", id, value_str(each, "error"));
	}
}

static void print_status(const json_t *status)
{
	if (value_at(status, "schedule") != NULL)
		print_schedule(status, value_at(status, "schedule"));
	else
		cli_say("No backup leaves the cluster: paddock backups schedule sets that up.");
	print_services(status);
	if (*value_str(status, "summary") != '\0')
		cli_say("%s", value_str(status, "summary"));
	DOC_EACH (problem, value_at(status, "problems"))
		cli_say("%s", json_string_value(problem.at));
}

int cmd_backups_status(struct remote *r)
{
	json_auto_t *status = NULL;

	if (read_status(r, &status) != 0)
		return r->err.code;
	(r->cli->set.json ? doc_print : print_status)(status);
	return value_count(status, "problems") > 0 ? CLI_FAILED : CLI_OK;
}

/* ---- the schedule ---- */

/* The gateway checks the names of the periods. */
static int read_keep(const char *text, json_t *keep, struct pk_err *err)
{
	pk_strs_auto_t rules = pk_strs_split(text, ", ");
	bool valid = rules.count > 0;

	for (size_t i = 0; valid && i < rules.count; i++) {
		char *number = rules.items[i], *period = strsep(&number, "="), *end = NULL;

		valid = number != NULL &&
			json_object_set_new(keep, period, json_integer(strtol(number, &end, 10))) ==
				0 &&
			end != number && *end == '\0';
	}
	return valid ? 0
		     : pk_err_set(err, PK_EINVAL, "--keep %s: write it like daily=7,weekly=4",
				  text);
}

static void add_id(json_t *schedule, const char *list, const char *typed)
{
	pk_text_auto_t *id = project_path("/", typed);

	json_array_append_new(value_ensure(schedule, list, json_array()), value_string(id));
}

static int read_options(const struct cli_settings *set, json_t *schedule, struct pk_err *err)
{
	struct tm at = { 0 };
	const char *end = strptime(set->backup_at, "%H:%M", &at);

	if (end == NULL || *end != '\0')
		return pk_err_set(err, PK_EINVAL, "--at %s: write a time in UTC like 02:30",
				  set->backup_at);
	for (size_t i = 0; i < set->backup_volumes.count; i++)
		add_id(schedule, "volumes", set->backup_volumes.items[i]);
	for (size_t i = 0; i < set->backup_excluded.count; i++)
		add_id(schedule, "excludedVolumes", set->backup_excluded.items[i]);
	if (set->backup_no_volumes)
		add_id(schedule, "excludedVolumes", "/");
	if (!set->backup_znodes)
		json_object_set_new(schedule, "excludesZnodes", json_true());
	json_object_update_new(schedule,
			       json_pack("{sI si sI}", "everyMs", (json_int_t)set->backup_every_ms,
					 "offsetMs", (at.tm_hour * 60 + at.tm_min) * 60000,
					 "stopLimitMs", (json_int_t)set->backup_stop_limit_ms));
	return read_keep(set->backup_keep, value_ensure(schedule, "keep", json_object()), err);
}

static int check_choice(const json_t *state, const json_t *schedule, struct pk_err *err)
{
	const json_t *named = value_at(schedule, "volumes"),
		     *excluded = value_at(schedule, "excludedVolumes");

	if (named == NULL && !value_lists(excluded, "/") && value_at(state, "groups") != NULL)
		return pk_err_set(err, PK_EINVAL,
				  "choose what happens to the data of volumes: --volumes / saves "
				  "all, and stops each service briefly; --no-volumes saves none");
	DOC_EACH (id, named)
		if (value_lists(excluded, json_string_value(id.at)))
			return pk_err_set(err, PK_EINVAL,
					  "the volumes of %s are both chosen and excluded",
					  json_string_value(id.at));
	*err = PK_ERR_INIT;
	DOC_EACH (id, named)
		json_decref(backup_state_choose_volumes(state, json_string_value(id.at), err));
	DOC_EACH (id, excluded)
		if (!backup_state_has_external_volume(state, json_string_value(id.at)))
			json_decref(
				backup_state_choose_volumes(state, json_string_value(id.at), err));
	return err->code;
}

static void say_stops(json_t *members, const json_t *holder)
{
	const char *set = value_str(holder, "set");

	if (!backup_is_set(holder) && value_at(holder, "labels." PREPARE_LABEL) == NULL)
		cli_say("Each backup stops %s for the last copy, because it has no "
			"label " PREPARE_LABEL ".",
			value_str(holder, "id"));
	DOC_MEMBERS (value_flag(holder, "shared") ? members : NULL, id, service)
		if (backup_service_shares(service, set))
			cli_say("Each backup stops %s for the last copy, because it shares %s.", id,
				set);
}

/* Checks the choice of volumes against the cluster, and says which services each backup will interrupt or lack. */
static int review(struct remote *r, const json_t *schedule)
{
	json_auto_t *state = NULL, *chosen = json_array(), *omitted = json_array();

	if (backup_state_read(r, &state) != 0 || check_choice(state, schedule, &r->err) != 0)
		return r->err.code;
	json_auto_t *services = backup_state_members(state);

	backup_state_divide_volumes(state, schedule, chosen, omitted);
	DOC_EACH (id, chosen)
		say_stops(services, json_object_get(services, json_string_value(id.at)));
	DOC_EACH (id, omitted)
		cli_say("Each backup is partial until %s names %s.",
			backup_service_volumes(
				json_object_get(services, json_string_value(id.at))) > 0
				? "--volumes or --exclude-volumes"
				: "--exclude-volumes",
			json_string_value(id.at));
	return 0;
}

int cmd_backups_schedule(struct remote *r)
{
	json_auto_t *schedule = json_object(), *status = NULL;

	if (read_options(&r->cli->set, schedule, &r->err) != 0 || review(r, schedule) != 0 ||
	    json_object_update_new(schedule, restic_settings_read(r, true)) != 0 ||
	    backup_send(r, "PUT", BACKUPS_ROUTE "/schedule", schedule, NULL) != 0 ||
	    read_status(r, &status) != 0)
		return r->err.code;
	print_schedule(status, value_at(status, "schedule"));
	cli_say("Keep the passphrase outside the cluster: without it, nobody can restore these "
		"backups.");
	if (value_at(status, "schedule.repositoryId") == NULL)
		cli_say("The repository has not been tried yet. paddock backups run makes the "
			"first backup "
			"now.");
	return 0;
}

int cmd_backups_unschedule(struct remote *r)
{
	int rc = backup_send(r, "DELETE", BACKUPS_ROUTE "/schedule", NULL, NULL);

	if (rc == 0)
		cli_say("No backup is scheduled. The repository stays as it is.");
	return rc;
}

/* ---- running ---- */

static const char *own_name(void)
{
	static char name[HOST_NAME_MAX + 1] = "unnamed";

	pk_ignore(gethostname(name, sizeof(name)), "the name is only shown");
	return name;
}

/*
 * A directory is never made: if it is missing, its disk is not mounted or belongs to another machine. A machine that
 * has only the empty mount point takes the run if no other does, so that the status names the cause.
 */
static bool may_take_run(const json_t *status)
{
	const char *name = value_str(status, "schedule.repository");
	bool needs_config = value_at(status, "schedule.repositoryId") != NULL &&
			    net_wall_ms() < value_int(status, "nextAt") + DEFER_MS;
	pk_text_auto_t *path = pk_asprintf("%s%s", name, needs_config ? "/config" : "");

	return *name != '/' || access(path, F_OK) == 0;
}

static int run_what_is_due(struct remote *r, const char *machine, const json_t *status)
{
	size_t kept = (size_t)value_int(status, "dailyKept");
	bool daily_failed = kept > 0 && daily_backup_make(r, machine, kept) != 0;
	int rc = 0;

	if (daily_failed)
		cli_note("%s", r->err.text);
	/* Any machine can start the services that a dead one has stopped. */
	if (value_flag(status, "due") &&
	    (value_count(status, "stopped") > 0 || may_take_run(status)))
		rc = scheduled_run_make(r, machine, status);
	if (rc != 0 && rc != PK_EEXIST)
		return rc;
	return daily_failed ? CLI_FAILED : CLI_OK;
}

static int check_whole(struct remote *r, const json_t *status)
{
	DOC_MEMBERS (value_at(status, "services"), id, each)
		if (value_at(each, "error") != NULL)
			return pk_err_set(&r->err, PK_ESTATE,
					  "the backup is partial, because the volumes of %s are "
					  "not saved: %s",
					  id, value_str(each, "error"));
	return 0;
}

static int await_run(struct remote *r, int64_t last_number)
{
	for (int64_t idle_ms = 0; idle_ms < BEGIN_MINUTES * 60000LL;
	     local_pause(r->loop, POLL_MS)) {
		json_auto_t *status = NULL;

		if (read_status(r, &status) != 0)
			return r->err.code;
		if (value_flag(status, "running")) {
			cli_progress(
				"%s has been saving for %s", value_str(status, "run.machine"),
				trouble_span(
					MAX(net_wall_ms() - value_int(status, "run.beganAt"), 0))
					.text);
		} else if (value_int(status, "run.number") <= last_number) {
			cli_progress("waiting for a control machine, which can take a minute");
			idle_ms += POLL_MS;
		} else if (value_int(status, "goodAt") != value_int(status, "run.beganAt")) {
			return pk_err_set(&r->err, PK_EIO, "on %s: %s",
					  value_str(status, "run.machine"),
					  value_text_or(status, "run.error",
							"the machine did not finish it"));
		} else {
			return check_whole(r, status);
		}
	}
	return pk_err_set(&r->err, PK_ESTATE,
			  "no control machine has begun within %d minutes. A directory must exist "
			  "on one of them. If "
			  "paddock-node does not run this cluster, add --here",
			  BEGIN_MINUTES);
}

int cmd_backups_cancel(struct remote *r)
{
	int rc = backup_send(r, "POST", BACKUPS_ROUTE "/cancel", NULL, NULL);

	if (rc != 0)
		return rc;
	for (int64_t ms = 0; ms < CANCEL_MINUTES * 60000LL; ms += POLL_MS) {
		json_auto_t *status = NULL;

		if (read_status(r, &status) != 0)
			return r->err.code;
		if (!value_flag(status, "running") || !value_flag(status, "run.cancelled")) {
			cli_progress_end();
			if (value_flag(status, "running"))
				cli_say("That backup has ended, and the next one has begun.");
			else if (value_count(status, "stopped") == 0 ||
				 (rc = scheduled_run_clean_up(r, own_name())) == 0)
				cli_say("No backup is running. The schedule stays.");
			return rc;
		}
		cli_progress("waiting for %s to end the backup", value_str(status, "run.machine"));
		local_pause(r->loop, POLL_MS);
	}
	return pk_err_set(&r->err, PK_ESTATE,
			  "the backup still runs. It may wait for a " FINISH_LABEL);
}

int cmd_backups_run(struct remote *r)
{
	json_auto_t *status = NULL, *request = NULL;

	if (read_status(r, &status) != 0)
		return r->err.code;
	r->timeout_ms = MAX(r->timeout_ms, ELECTION_MS);
	if (r->cli->set.backup_due)
		return run_what_is_due(r, own_name(), status);
	if (backup_send(r, "POST", BACKUPS_ROUTE "/request", NULL, &request) != 0)
		return r->err.code;
	if (r->cli->set.backup_here ||
	    r->context.gateways.count == 0) /* a local cluster has no timer */
		return scheduled_run_make(r, own_name(), status);
	int rc = await_run(r, value_int(request, "number"));
	cli_progress_end();
	if (rc == 0)
		cli_say("The backup is saved to %s.", value_str(status, "schedule.repository"));
	return rc;
}
