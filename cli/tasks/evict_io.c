/*
 * paddock kill and drain: both end tasks, and wait until that has happened.
 */
#include <stdio.h>

#include "cli/local/local_io.h"
#include "cli/tasks/drain.h"
#include "cli/tasks/drain_watch_io.h"
#include "cli/tasks/task_io.h"
#include "cli/volumes/move_io.h"
#include "mesosproto/extensions/drain.h"

#define POLL_MS     100
#define COUNT_MS    2000 /* between two lists of all tasks */
#define RELAUNCH_MS 2000 /* for a service that stops a task before it launches the next */

/* ---- kill ---- */

/* All tasks are looked up before the first is killed, so a typing error kills nothing. */
static int find_victims(struct remote *r, json_t *victims)
{
	for (size_t i = 0; i < r->cli->args.count; i++) {
		const char *word = r->cli->args.items[i];
		size_t before = json_array_size(victims);
		int rc = task_find_all(r, word, victims);
		const json_t *task = doc_last(victims);

		if (rc != 0)
			return rc;
		if (json_array_size(victims) > before + 1 && strchr(word, '/') == NULL)
			return pk_err_set(&r->err, PK_ENOENT,
					  "%s means several tasks: give the id of one, or /APP or "
					  "/GROUP for all",
					  word);
		if (task_has_ended(task))
			return pk_err_set(&r->err, PK_ESTATE, "%s has already ended: %s",
					  value_str(task, "id"),
					  task_state_word(value_str(task, "state")).text);
	}
	return 0;
}

static int await_end(struct remote *r, json_t **task)
{
	struct peer agent;
	int rc;

	while ((rc = task_refresh(r, task)) == 0 && !task_has_ended(*task)) {
		if (agent_address_by_id(r, value_str(*task, "slave_id"), &agent) != 0 ||
		    remote_agent_call(r, &agent, "GET_HEALTH", NULL, NULL) == PK_ETIMEDOUT)
			return pk_err_wrap(&r->err, "the kill of %s was asked for",
					   value_str(*task, "id"));
		cli_progress("%s has its grace period to end", value_str(*task, "id"));
		local_pause(r->loop, POLL_MS);
	}
	cli_progress_end();
	return rc;
}

int cmd_kill(struct remote *r)
{
	const struct cli_settings *set = &r->cli->set;
	json_auto_t *victims = json_array();
	int rc = find_victims(r, victims);

	for (size_t i = 0; rc == 0 && i < json_array_size(victims); i++)
		rc = task_kill(r, json_array_get(victims, i));
	for (size_t i = 0; rc == 0 && i < json_array_size(victims); i++) {
		json_t *task = json_incref(json_array_get(victims, i));

		rc = set->no_wait ? 0 : await_end(r, &task);
		if (rc == 0 && !set->json)
			cli_say("%s %s", value_str(task, "id"),
				set->no_wait ? "is being killed"
					     : task_state_word(value_str(task, "state")).text);
		json_array_set_new(victims, i, task);
	}
	if (rc == 0 && set->json)
		doc_print(victims);
	if (rc == 0)
		task_release_detached(r, false);
	return rc;
}

/* ---- drain ---- */

/* Works like agent_find, but tries the unreachable agents too if `word` names no registered agent. */
static int find_agent(struct remote *r, const char *word, json_t **agent)
{
	json_auto_t *agents = NULL;
	int rc = agent_list(r, &agents);

	if (rc != 0)
		return rc;
	if (agent_pick(agents, word, &PK_ERR_INIT) == NULL) {
		json_auto_t *unreachable = agent_list_unreachable(r);

		json_array_extend(agents, unreachable);
	}
	*agent = json_incref(agent_pick(agents, word, &r->err));
	return *agent != NULL ? 0 : PK_ENOENT;
}

static int refuse_unreachable(struct remote *r, const json_t *agent)
{
	return pk_err_set(&r->err, PK_ENOENT,
			  "%s is unreachable. If it will never come back, give it up with paddock "
			  "drain --gone %s",
			  agent_name(agent), value_str(agent, "id"));
}

static bool is_unreachable_now(struct remote *r, const json_t *agent)
{
	json_auto_t *unreachable = agent_list_unreachable(r);

	return doc_find(unreachable, "id", value_str(agent, "id")) != NULL;
}

static int send_undo(struct remote *r, const json_t *agent, json_t *fields)
{
	int rc = remote_master_call(r, "REACTIVATE_AGENT", fields, NULL);

	if (rc != 0 && r->status == 400 && strcmp(agent_state(agent), "draining") == 0)
		return pk_err_set(
			&r->err, rc,
			"%s is ending its tasks, which cannot be undone. Wait until it is "
			"drained; paddock drain %s says what it waits for",
			agent_name(agent), value_str(agent, "id"));
	return rc;
}

static json_t *agent_fields(const json_t *agent)
{
	return json_pack("{s:{s:s}}", "agent_id", "value", value_str(agent, "id"));
}

static int send_drain(struct remote *r, const json_t *agent, int64_t wait_ms, bool mark_gone)
{
	const struct cli_settings *set = &r->cli->set;
	json_t *fields = agent_fields(agent);

	if (set->undo)
		return send_undo(r, agent, fields);
	if (value_flag(agent, "unreachable"))
		return remote_master_call(r, "MARK_AGENT_GONE", fields, NULL);
	if (set->grace_ms > 0)
		json_object_set_new(
			fields, "max_grace_period",
			json_pack("{s:I}", "seconds", (json_int_t)(set->grace_ms + 999) / 1000));
	if (wait_ms > 0)
		json_object_set_new(
			fields, "paddock_wait",
			json_pack("{s:I}", "nanoseconds", (json_int_t)wait_ms * 1000000));
	json_object_set_new(fields, "mark_gone", json_boolean(mark_gone));
	return remote_master_call(r, "DRAIN_AGENT", fields, NULL);
}

/* Returns owned: drain_count_instances. It only serves messages, so it is empty if the master refuses the lists. */
static json_t *count_instances(struct remote *r, const json_t *agent)
{
	json_auto_t *answer = NULL, *tasks = NULL;

	if (remote_master_call(r, "GET_FRAMEWORKS", NULL, &answer) != 0 ||
	    task_list(r, &tasks) != 0)
		return json_object();
	return drain_count_instances(value_at(answer, "get_frameworks.frameworks"), tasks,
				     value_str(agent, "id"));
}

static void announce_moves(struct remote *r, json_t *counts)
{
	pk_buf_auto_t names = PK_BUF_INIT;

	drain_name_present(counts, &names);
	if (names.len > 0)
		cli_note(
			"moving %s; a task whose replacement cannot start ends after %g s (--wait)",
			pk_buf_str(&names), (double)r->cli->set.drain_wait_ms / 1000);
}

static void report_unreplaced(struct remote *r, const json_t *agent, json_t *before)
{
	int64_t until_ms = net_now_ms(r->loop) + RELAUNCH_MS;
	pk_buf_auto_t names = PK_BUF_INIT;

	drain_name_present(before, &names);
	while (names.len > 0 && net_now_ms(r->loop) < until_ms) {
		local_pause(r->loop, 2 * POLL_MS);
		json_auto_t *now = count_instances(r, agent);
		pk_buf_clear(&names);
		drain_name_short(before, now, &names);
	}
	if (names.len > 0)
		cli_note(DRAIN_UNREPLACED " %s; paddock app show says why", pk_buf_str(&names));
}

/* Keeps `names` the list of services that are still on the agent. */
static void refresh_names(struct remote *r, const json_t *agent, struct pk_buf *names,
			  int64_t *due_ms)
{
	if (r->cli->set.drain_wait_ms == 0 || net_now_ms(r->loop) < *due_ms)
		return;
	json_auto_t *counts = count_instances(r, agent);
	pk_buf_clear(names);
	drain_name_present(counts, names);
	*due_ms = names->len > 0 ? net_now_ms(r->loop) + COUNT_MS : INT64_MAX;
}

/* Names the disconnected frameworks that hold the drain up. Says so only once. */
static void announce_absent(struct remote *r, const json_t *agent, int64_t *due_ms)
{
	pk_buf_auto_t names = PK_BUF_INIT;
	json_auto_t *frameworks = NULL;

	if (net_now_ms(r->loop) < *due_ms)
		return;
	pk_ignore(remote_master_list(r, "/frameworks", "frameworks", &frameworks),
		  "the list only serves a message");
	drain_name_absent(frameworks, value_str(agent, "id"), &names);
	if (names.len > 0)
		cli_note(
			"waiting for %s to acknowledge the ends of tasks. Start the scheduler of a "
			"disconnected framework, or remove the framework with the master's "
			"/teardown",
			pk_buf_str(&names));
	*due_ms = names.len > 0 ? INT64_MAX : net_now_ms(r->loop) + COUNT_MS;
}

/* Waits until the agent is drained. *state becomes one of agent_state, or "gone". */
static int await_drained(struct remote *r, const json_t *agent, struct pk_buf *names,
			 const char **state)
{
	int64_t count_due_ms = 0, absent_due_ms = net_now_ms(r->loop) + COUNT_MS;

	for (;;) {
		json_auto_t *now = NULL;
		int rc = agent_by_id(r, value_str(agent, "id"), &now);
		bool empty = value_real(now, "used_resources.mem") == 0;

		*state = now != NULL ? agent_state(now) : "gone";
		if (rc == PK_ENOENT && r->cli->set.gone)
			return is_unreachable_now(r, agent) ? refuse_unreachable(r, agent) : 0;
		if (rc != 0)
			return rc;
		if (strcmp(*state, "draining") != 0 || r->cli->set.no_wait)
			return 0;
		task_release_detached(r,
				      false); /* nobody else acknowledges the ends of their tasks */
		refresh_names(r, agent, names, &count_due_ms);
		if (empty)
			announce_absent(r, agent, &absent_due_ms);
		if (names->len > 0)
			cli_progress("%s drains: waiting for replacements of %.40s",
				     agent_name(agent), pk_buf_str(names));
		else
			cli_progress(
				"%s drains: %s", agent_name(agent),
				empty ? "frameworks have to acknowledge the ends of their tasks"
				      : "its tasks have their grace period");
		local_pause(r->loop, 2 * POLL_MS);
	}
}

/* Moves the agent's volumes if that was asked for. Then appends to `down` who stays bound to the agent. */
static int prepare_volumes(struct remote *r, json_t **agent, struct pk_buf *down)
{
	json_t *now = NULL;

	if (r->cli->set.move_volumes) {
		if (volumes_move_off(r, *agent) != 0 ||
		    agent_by_id(r, value_str(*agent, "id"), &now) != 0)
			return r->err.code;
		json_decref(*agent);
		*agent = now;
	}
	json_auto_t *counts = count_instances(r, *agent);
	volumes_name_users(r, *agent, counts, down);
	if (down->len > 0 && r->cli->set.gone)
		cli_note("these lose their volumes with the machine: %s", pk_buf_str(down));
	else if (down->len > 0)
		cli_note(DRAIN_DOWNTIME " %s", pk_buf_str(down));
	return 0;
}

/* Reactivates the agent, unless it was out of service before. Returns the failure that r->err has now. */
static int call_off(struct remote *r, const json_t *agent)
{
	bool was_active = !value_flag(agent, "deactivated");
	const struct pk_err cause = r->err;
	pk_buf_auto_t names = PK_BUF_INIT;
	const char *state;
	int rc = was_active ? remote_master_call(r, "REACTIVATE_AGENT", agent_fields(agent), NULL)
			    : 0;

	/* The master refuses while it ends the other tasks, which it does once the apps have left. */
	if (rc != 0 && r->status == 400 && await_drained(r, agent, &names, &state) == 0)
		rc = remote_master_call(r, "REACTIVATE_AGENT", agent_fields(agent), NULL);
	cli_progress_end();
	return pk_err_set(&r->err, cause.code,
			  "%s %s: %.340s. --unreplaced=stop drains all the same", agent_name(agent),
			  was_active && rc == 0 ? "is not drained, and takes tasks again"
						: "takes no tasks until paddock drain --undo",
			  cause.text);
}

/* The drain with a time limit begins only when drain_watch_await has ended. */
static int begin_drain(struct remote *r, const json_t *agent, struct drain_watch *watch)
{
	const struct cli_settings *set = &r->cli->set;
	bool is_patient = watch->r != NULL && drain_watch_is_patient(watch);

	if (is_patient && set->no_wait)
		return send_drain(r, agent, DRAIN_WAIT_UNLIMITED_MS, set->gone);
	if (is_patient && send_drain(r, agent, DRAIN_WAIT_UNLIMITED_MS, false) != 0)
		return r->err.code;
	if (is_patient && drain_watch_await(watch) != 0)
		return call_off(r, agent);
	return send_drain(r, agent, set->drain_wait_ms, set->gone);
}

static int drain(struct remote *r, const json_t *agent, struct drain_watch *watch, const char *down)
{
	const struct cli_settings *set = &r->cli->set;
	const char *state = "";
	pk_buf_auto_t names = PK_BUF_INIT;
	bool is_unreachable = value_flag(agent, "unreachable");
	json_auto_t *before = watch->frameworks != NULL && !watch->keeps ? count_instances(r, agent)
									 : NULL;
	int rc = begin_drain(r, agent, watch);

	if (rc == 0) {
		announce_moves(r, before);
		rc = await_drained(r, agent, &names, &state);
	}
	cli_progress_end();
	if (rc == 0 && !set->no_wait) {
		report_unreplaced(r, agent, before);
		drain_watch_note_losses(watch);
	}
	if (rc == 0 && set->json)
		doc_print_line(
			json_pack("{s:s, s:s}", "id", value_str(agent, "id"), "state", state));
	else if (rc == 0)
		cli_say("%s is %s%s", agent_name(agent), state,
			set->undo || set->gone ? "" : "; with --undo it takes tasks again");
	if (rc == 0 && set->gone && !is_unreachable)
		cli_note("Run systemctl disable --now paddock-agent on that machine. Otherwise "
			 "systemd starts the agent again, and it joins with a new id");
	if (rc == 0 && *down != 0 && !set->no_wait && !set->gone && !set->allow_downtime)
		rc = pk_err_set(&r->err, PK_ESTATE,
				"down until --undo or --move-volumes: %.300s. With "
				"--allow-downtime that is no error",
				down);
	return rc;
}

int cmd_drain(struct remote *r)
{
	const struct cli_settings *set = &r->cli->set;
	pk_buf_auto_t down = PK_BUF_INIT;
	struct drain_watch watch = { 0 };
	json_auto_t *agent = NULL;

	if (set->undo && (set->gone || set->grace_ms > 0))
		return pk_err_set(&r->err, PK_EINVAL, "--undo goes without --gone and --grace");
	if (set->undo && (set->move_volumes || set->allow_downtime))
		return pk_err_set(&r->err, PK_EINVAL,
				  "--undo goes without --move-volumes and --allow-downtime");
	if (set->drain_dry_run && (set->undo || set->move_volumes))
		return pk_err_set(&r->err, PK_EINVAL,
				  "--dry-run goes without --undo and --move-volumes");
	if (set->unreplaced == UNREPLACED_KEEP && (set->undo || set->drain_wait_ms == 0))
		return pk_err_set(&r->err, PK_EINVAL,
				  "--unreplaced=keep goes without --undo and --wait=0");
	int rc = find_agent(r, r->cli->args.items[0], &agent);
	bool is_unreachable = value_flag(agent, "unreachable");
	if (is_unreachable && (!set->gone || set->move_volumes))
		rc = refuse_unreachable(r, agent);
	if (rc == 0 && !set->undo)
		rc = prepare_volumes(r, &agent, &down);
	if (rc == 0 && !set->undo && !is_unreachable && set->drain_wait_ms > 0)
		rc = drain_watch_begin(&watch, r, agent);
	if (rc == 0)
		drain_watch_note_held(&watch);
	if (rc == 0 && set->drain_dry_run && set->json)
		doc_print_line(json_pack("{s:s, s:s, s:O*}", "id", value_str(agent, "id"), "state",
					 agent_state(agent), "services", watch.services));
	if (rc == 0 && set->drain_dry_run && down.len == 0)
		cli_note("no task has a persistent volume on %s", agent_name(agent));
	if (rc == 0 && !set->drain_dry_run)
		rc = drain(r, agent, &watch, pk_buf_str(&down));
	drain_watch_release(&watch);
	return rc;
}
