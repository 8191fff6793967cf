/* paddock volume move, and the moves of paddock drain. */
#include "cli/volumes/move_io.h"

#include <inttypes.h>

#include "base/mem.h"
#include "cli/apps/app_io.h"
#include "cli/local/local_io.h"
#include "cli/tasks/task_io.h"
#include "cli/volumes/archive_io.h"
#include "cli/volumes/volume_io.h"
#include "cli/volumes/volumes.h"

#define MOVES      "/v2/volumes/moves"
#define POLL_MS    200
#define SILENCE_MS 120000 /* of the schedulers, as during an election or a restart */
#define START_MS                                                                                   \
	300000 /* beyond the scheduler's deadline for the start, which pauses while the target is away */
#define RELEASE_MS 10000 /* for the original to be destroyed */

static bool has_ended(const json_t *move)
{
	return value_is(move, "state", "done") || value_is(move, "state", "failed");
}

static int list_moves(struct remote *r, json_t **answer)
{
	int rc = remote_scheduler(r, &(struct request){ .target = MOVES }, answer);

	return rc != 0 && r->status == 404
		       ? pk_err_set(&r->err, PK_ESTATE,
				    "this scheduler cannot move volumes; Paddock's can")
		       : rc;
}

static void announce(const json_t *move)
{
	const char *app = value_str(move, "appId"), *to = value_str(move, "toHost");

	if (value_flag(move, "returning"))
		cli_note("%s: going back to %s", app, value_str(move, "fromHost"));
	else if (value_is(move, "state", "copying"))
		cli_note("%s: copying from %s to %s", app, value_str(move, "fromHost"), to);
	else if (value_is(move, "state", "stopping"))
		cli_note("%s: stopping", app);
	else if (value_is(move, "state", "finishing"))
		cli_note("%s: stopped; copying the rest, and verifying", app);
	else if (value_is(move, "state", "starting"))
		cli_note("%s: verified; starting on %s", app, to);
}

static void show_progress(const json_t *before, const json_t *move)
{
	int64_t total = 0, bytes = value_int(move, "bytes");

	/* A rollback is announced once, also if it has begun and ended between two polls. */
	if (value_flag(move, "returning") ? !value_flag(before, "returning")
					  : !value_is(before, "state", value_str(move, "state"))) {
		cli_progress_end();
		announce(move);
	}
	if (!has_ended(move) && *value_str(move, "message") != 0 &&
	    !value_is(before, "message", value_str(move, "message")) &&
	    !value_is(move, "state", "finishing") && !value_flag(move, "returning")) {
		cli_progress_end();
		cli_note("%s: waiting: %s", value_str(move, "appId"), value_str(move, "message"));
	}
	DOC_EACH (volume, value_at(move, "volumes"))
		total += value_int(volume.at, "usedBytes");
	cli_progress("%s: %lld of about %lld MiB copied", value_str(move, "state"),
		     (long long)(bytes >> 20), (long long)((total > bytes ? total : bytes) >> 20));
}

/* Keeps *move current until the move has ended. */
static int follow(struct remote *r, json_t **move)
{
	int64_t heard_ms = net_now_ms(r->loop), start_ms = heard_ms;

	for (announce(*move); !has_ended(*move); local_pause(r->loop, POLL_MS)) {
		json_auto_t *answer = NULL;

		if (list_moves(r, &answer) != 0) {
			if (r->err.code == PK_EAUTH || net_now_ms(r->loop) > heard_ms + SILENCE_MS)
				return pk_err_wrap(
					&r->err,
					"the move goes on, and the same command follows it again");
			continue;
		}
		json_t *now = doc_find(value_at(answer, "moves"), "id", value_str(*move, "id"));

		if (now == NULL)
			return pk_err_set(
				&r->err, PK_ENOENT,
				"the scheduler no longer knows the move: see paddock volume list");
		show_progress(*move, now);
		json_decref(*move);
		*move = json_incref(now);
		heard_ms = net_now_ms(r->loop);
		start_ms = value_is(now, "state", "starting") && !value_flag(now, "returning")
				   ? start_ms
				   : heard_ms;
		if (heard_ms > start_ms + START_MS + value_int(now, "startSeconds") * 1000)
			return pk_err_set(&r->err, PK_ESTATE,
					  "the volume has moved to %s, but the app is not healthy "
					  "there: see paddock app show %s",
					  value_str(now, "toHost"), value_str(now, "appId"));
	}
	return 0;
}

/* Returns owned: the agent's persistent volumes, as the master knows them. */
static json_t *volumes_on(const json_t *agent)
{
	json_t *all = json_array();

	volumes_add_persistent(all, agent, NULL);
	return all;
}

/* The scheduler can release the original only while its agent makes offers, so a drain must not begin too early. */
static void await_release(struct remote *r, const json_t *move)
{
	const char *id = value_str(doc_last(value_at(move, "volumes")), "from");

	for (int64_t until_ms = net_now_ms(r->loop) + RELEASE_MS; net_now_ms(r->loop) < until_ms;
	     local_pause(r->loop, POLL_MS)) {
		json_auto_t *agent = NULL, *list = NULL;

		if (agent_by_id(r, value_str(move, "fromAgentId"), &agent) != 0 ||
		    strcmp(agent_state(agent), "active") != 0 ||
		    volume_ask_agent(r, agent, &list) != 0)
			break;
		if (doc_find(value_at(list, "volumes"), "id", id) == NULL)
			return;
	}
	cli_note("the outdated original stays on %s until that agent takes tasks again",
		 value_str(move, "fromHost"));
}

/* Begins the move, or finds it under way. *move is owned. */
static int request_move(struct remote *r, const char *volume_id, const char *agent_id,
			json_t **move)
{
	json_auto_t *body = json_pack("{ss ss*}", "volume", volume_id, "to", agent_id);

	if (r->cli->set.volume_start_ms > 0)
		json_object_set_new(body, "startSeconds",
				    json_integer((r->cli->set.volume_start_ms + 999) / 1000));

	return remote_scheduler(r, &(struct request){ .target = MOVES, .json = body }, move);
}

/* The message ends with a command, which an error's text could cut off. */
static int report_stranded(struct remote *r, const json_t *move)
{
	cli_note("%s", value_str(move, "message"));
	return pk_err_set(&r->err, PK_ESTATE, "%s has not returned to %s", value_str(move, "appId"),
			  value_str(move, "fromHost"));
}

static int await_move(struct remote *r, json_t **move)
{
	int rc = follow(r, move);

	cli_progress_end();
	if (rc != 0)
		return rc;
	if (value_text(*move, "failedTaskId") != NULL)
		app_note_last_lines(r, value_text(*move, "failedTaskId"));
	if (value_flag(*move, "stranded"))
		return report_stranded(r, *move);
	if (value_is(*move, "state", "failed"))
		return pk_err_set(&r->err, PK_ESTATE, "%s was not moved from %s. %s",
				  value_str(*move, "appId"), value_str(*move, "fromHost"),
				  value_str(*move, "message"));
	await_release(r, *move);
	DOC_EACH (volume, r->cli->set.json ? NULL : value_at(*move, "volumes"))
		cli_say("moved %s to %s; its volume is now %s", value_str(*move, "appId"),
			value_str(*move, "toHost"), value_str(volume.at, "to"));
	return 0;
}

/* ---- paddock drain ---- */

int volumes_move_off(struct remote *r, const json_t *agent)
{
	json_auto_t *volumes = volumes_on(agent), *seen = json_object();

	if (json_array_size(volumes) > 0 && list_moves(r, NULL) != 0)
		return r->err.code;
	DOC_EACH (each, volumes) {
		json_auto_t *move = NULL;
		int rc = request_move(r, value_str(each.at, "id"), NULL, &move);

		if (rc != 0 && r->status == 404 && !value_is(each.at, "state", "in use"))
			cli_note("%s stays, because the scheduler has no record of it",
				 value_str(each.at, "name"));
		else if (rc != 0 ||
			 (value_set_add(seen, value_str(move, "id")) && await_move(r, &move) != 0))
			return pk_err_wrap(&r->err, "%s was not drained", agent_name(agent));
	}
	return 0;
}

/* Only the agent knows the present owner of a volume that another app has taken over. */
void volumes_name_users(struct remote *r, const json_t *agent, const json_t *instances,
			struct pk_buf *out)
{
	json_auto_t *volumes = volumes_on(agent), *seen = json_object(), *list = NULL,
		    *queue = NULL;

	/* A cluster need not have a scheduler of services. */
	if (json_array_size(volumes) > 0 && strcmp(agent_state(agent), "active") != 0)
		queue = app_peek(r, APP_QUEUE);
	if (json_array_size(volumes) > 0)
		pk_ignore(volume_ask_agent(r, agent, &list), "the volume's id names an owner too");
	DOC_EACH (each, volumes) {
		const char *owner = value_text_or(
			doc_find(value_at(list, "volumes"), "id", value_str(each.at, "id")),
			"owner", "/");

		if (strcmp(owner, "/") == 0)
			owner = value_text_or(each.at, "owner", value_str(each.at, "name"));
		bool waits = doc_find(value_at(queue, "queue"), "app.id", owner) != NULL ||
			     doc_find(value_at(queue, "queue"), "pod.id", owner) != NULL;

		if (!(waits || value_is(each.at, "state", "in use")) || !value_set_add(seen, owner))
			continue;
		const json_t *counts = json_object_get(instances, owner);
		int64_t elsewhere = value_int(counts, "all") - value_int(counts, "here");

		pk_buf_printf(out, "%s%s", out->len > 0 ? ", " : "", owner);
		if (elsewhere > 0)
			pk_buf_printf(out, " (only in part: %" PRId64 " %s elsewhere)", elsewhere,
				      elsewhere == 1 ? "instance runs" : "instances run");
	}
}

/* ---- paddock volume move ---- */

static bool names_volume(const char *word, const char *id)
{
	const char *last = strrchr(word, '#');

	return strcmp(word, id) == 0 || (last != NULL && strlen(last + 1) == strlen("3f2a91c0") &&
					 strncmp(word, id, strlen(word)) == 0);
}

/* Returns the only running move that the word names, or NULL. During a move an app has two volumes in the list. */
static json_t *running_move(const json_t *moves, const char *word)
{
	json_t *found = NULL;

	DOC_EACH (move, moves) {
		const char *app = value_text_or(move.at, "appId", "/");
		bool named = strcmp(word, app) == 0 ||
			     (app[0] == '/' && strcmp(word, app + 1) == 0);

		DOC_EACH (volume, value_at(move.at, "volumes"))
			named |= names_volume(word, value_str(volume.at, "from")) ||
				 names_volume(word, value_str(volume.at, "to"));
		if (!named || has_ended(move.at))
			continue;
		if (found != NULL)
			return NULL;
		found = move.at;
	}
	return found;
}

static int cancel(struct remote *r, const json_t *running, json_t **move)
{
	if (running == NULL)
		return pk_err_set(&r->err, PK_ENOENT,
				  "%s does not name exactly one move that is under way",
				  r->cli->args.items[0]);
	int rc = remote_send(r, remote_scheduler, (struct request){ .method = "DELETE" }, move,
			     MOVES "?id=%s", value_str(running, "id"));

	if (rc == 0 && !r->cli->set.no_wait)
		rc = follow(r, move);
	cli_progress_end();
	if (rc == 0 && (value_flag(*move, "stranded") || value_is(*move, "state", "done")))
		rc = report_stranded(r, *move);
	if (rc == 0 && !r->cli->set.json)
		cli_say(has_ended(*move) ? "cancelled; %s stays on %s"
					 : "cancelled; %s is returning to %s",
			value_str(running, "appId"), value_str(running, "fromHost"));
	return rc;
}

/* Returns owned: the set of a shared volume that the app of this id mounts, or else the word. */
static char *holder_for(struct remote *r, const char *word)
{
	json_auto_t *answer = app_peek(r, "/v2/volumes");

	DOC_EACH (each, value_at(answer, "persistent"))
		if (value_at(each.at, "users") != NULL && volumes_is_of(each.at, word))
			return pk_strdup(value_str(each.at, "owner"));
	return pk_strdup(word);
}

static int move_volume(struct remote *r, const char *word, const json_t *running, json_t **move)
{
	const struct cli_settings *set = &r->cli->set;
	json_auto_t *volume = NULL, *agent = NULL;

	if (remote_masters_of_scheduler(r) != 0 || agent_find(r, set->volume_to, &agent) != 0 ||
	    (running == NULL && volume_find_of_instance(r, word, &volume) != 0))
		return r->err.code;
	if (value_is(running, "fromAgentId", value_str(agent, "id")))
		return cancel(r, running, move);
	/* Once the app has the copy, that copy is what moves on to a third machine. */
	bool moves_on = value_is(running, "state", "starting") &&
			!value_is(running, "toAgentId", value_str(agent, "id"));

	if (value_is(volume, "agent_id", value_str(agent, "id"))) {
		cli_note("%s is on %s already", value_str(volume, "name"), agent_name(agent));
		*move = json_pack("{ss ss}", "state", "done", "toHost", agent_name(agent));
		return 0;
	}
	if (running == NULL && strcmp(agent_state(agent), "active") != 0)
		return pk_err_set(&r->err, PK_ESTATE, "%s is %s, and cannot take a volume",
				  agent_name(agent), agent_state(agent));
	if (request_move(r,
			 value_text_or(doc_last(value_at(running, "volumes")),
				       moves_on ? "to" : "from", value_str(volume, "id")),
			 value_text(agent, "id"), move) != 0)
		return r->err.code;
	if (set->no_wait && !set->json)
		cli_say("%s is moving; the same command without --no-wait follows the move",
			value_str(*move, "appId"));
	return set->no_wait ? 0 : await_move(r, move);
}

int cmd_volume_move(struct remote *r)
{
	json_auto_t *answer = NULL, *move = NULL;

	if (r->cli->set.volume_cancel == (r->cli->set.volume_to != NULL))
		return pk_err_set(
			&r->err, PK_EINVAL,
			"give either --to MACHINE, with a name of paddock agents, or --cancel");
	if (list_moves(r, &answer) != 0)
		return r->err.code;
	pk_text_auto_t *word = holder_for(r, r->cli->args.items[0]);
	const json_t *running = running_move(value_at(answer, "moves"), word);
	int rc = r->cli->set.volume_cancel ? cancel(r, running, &move)
					   : move_volume(r, word, running, &move);

	if (rc == 0 && r->cli->set.json)
		doc_print(move);
	return rc;
}
