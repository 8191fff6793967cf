#include "migrate/scheduler_io.h"

#include "migrate/interruptions.h"
#include "migrate/machines_io.h"

#define CALL_MS    30000
#define MOVES_PATH "/v2/volumes/moves"

/* Asks the source's gateways, which run until the migration ends. `prefix` leads to the daemon. */
static int call_through_gateway(struct mig_run *run, const char *prefix, struct mig_request q,
				json_t **answer, struct pk_err *err)
{
	char *path = pk_asprintf("%s%s", prefix, q.path);
	int status = pk_err_set(err, PK_EAGAIN, "the source has no gateway");
	json_t *machine;
	size_t i;

	q.path = path;
	json_array_foreach (mig_machines(run, MIG_SOURCE), i, machine)
		if (status < 0 && mig_machine_runs(machine, "gateway"))
			status = mig_gateway_call(run->loop, mig_run_tls(run, MIG_SOURCE), machine,
						  q, answer, err);
	free(path);
	return status;
}

/* `url` is the address that the framework has told the master, so it gets none of our logins. */
static int call(struct mig_run *run, const char *url, struct mig_request q, json_t **answer,
		struct pk_err *err)
{
	const struct mig_cluster anonymous = {
		.ca_file = run->state.config.side[MIG_SOURCE].ca_file
	};
	struct mig_post post = { .cluster = &anonymous,
				 .method = q.method,
				 .body = q.body,
				 .timeout_ms = CALL_MS,
				 .keeps_integers = true };

	if (run->access[MIG_SOURCE].doc != NULL)
		return call_through_gateway(run, "/marathon", q, answer, err);
	if (!pk_url_parse(url, &post.url))
		return pk_err_set(err, PK_ESTATE, "the scheduler has told no address");
	post.url.path = q.path;
	return mig_http_post(run->loop, &post, answer, err);
}

static void measure(struct mig_run *run, json_t *volume)
{
	char *agent = pk_asprintf("/agent/%s", value_str(volume, "agent"));
	json_auto_t *answer = NULL;
	json_t *item;
	size_t i;

	pk_ignore(call_through_gateway(
			  run, agent,
			  (struct mig_request){ "GET", "/paddock/volumes/persistent", NULL },
			  &answer, &PK_ERR_INIT),
		  "the reserved size is then shown");
	json_array_foreach (value_at(answer, "volumes"), i, item)
		if (value_is(item, "id", value_str(volume, "id")) &&
		    value_at(item, "used_bytes") != NULL)
			json_object_set(volume, "used_bytes", value_at(item, "used_bytes"));
	free(agent);
}

void mig_scheduler_interruptions(struct mig_run *run, struct pk_strs *out)
{
	const struct mig_mesos *mesos = &run->state.survey.mesos;
	json_auto_t *answer = NULL;

	for (size_t i = 0; i < json_array_size(mesos->volumes); i++)
		measure(run, json_array_get(mesos->volumes, i));
	if (mesos->scheduler != NULL &&
	    call(run, mesos->scheduler, (struct mig_request){ "GET", "/v2/apps", NULL }, &answer,
		 &PK_ERR_INIT) != 200)
		mig_list_addf(out, "perhaps further apps, which the scheduler has not listed");
	mig_interruptions(mesos, value_at(answer, "apps"), out);
}

int mig_scheduler_elect(struct mig_run *run, enum mig_side side, struct pk_err *err)
{
	const struct mig_mesos *mesos = &run->state.survey.mesos;
	json_auto_t *answer = NULL;
	struct pk_url leader;

	if (!run->state.record.adopts || run->state.record.force || mesos->scheduler == NULL)
		return 0;
	if (mesos->leader_side != side || mesos->agents_connected < run->state.record.agents)
		return 0; /* the masters' election comes first, and a check waits for it */
	if (call(run, "", (struct mig_request){ "GET", "/v2/leader", NULL }, &answer, err) != 200)
		return pk_err_wrap(err, "no scheduler leads");
	if (!pk_url_parse(value_str(answer, "leader"), &leader) ||
	    !mig_access_has_host(&run->access[mig_other(side)], leader.host))
		return 0;
	if (call(run, "", (struct mig_request){ "DELETE", "/v2/leader", NULL }, NULL, err) / 100 ==
	    2)
		mig_audit(run, "done", "ask the scheduler at %s to resign", leader.host);
	return pk_err_set(err, PK_EAGAIN, "a scheduler of the %s still leads",
			  mig_side_name(mig_other(side)));
}

/* ---- volumes ---- */

static bool takes_from(const json_t *move, const json_t *volume)
{
	const json_t *pair;
	size_t i;

	json_array_foreach (value_at(move, "volumes"), i, pair)
		if (value_is(pair, "from", value_str(volume, "id")))
			return true;
	return false;
}

/* A move that an earlier order began in the other direction would wait for an agent that is now deactivated. */
static void cancel(struct mig_run *run, const json_t *volume, const json_t *move)
{
	char *path = pk_asprintf(MOVES_PATH "?id=%s", value_str(move, "id"));

	if (call(run, value_str(volume, "scheduler"), (struct mig_request){ "DELETE", path, NULL },
		 NULL, &PK_ERR_INIT) /
		    100 ==
	    2)
		mig_audit(run, "done", "cancel the move of the volume of %s",
			  value_str(volume, "owner"));
	free(path);
}

static int refuse(const json_t *volume, const char *reason, struct pk_err *err)
{
	return mig_fail(err, PK_ESTATE, "",
			"the volume of %s cannot move from %s (--force leaves it there): %s",
			value_str(volume, "owner"), value_str(volume, "host"), reason);
}

static int begin_move(struct mig_run *run, const json_t *volume, struct pk_err *err)
{
	json_auto_t *body = json_pack("{sO}", "volume", value_at(volume, "id")), *move = NULL;
	int status = call(run, value_str(volume, "scheduler"),
			  (struct mig_request){ "POST", MOVES_PATH, body }, &move, err);

	if (status / 100 == 4 && status != 409)
		return refuse(volume, err->text, err);
	if (status / 100 != 2)
		return pk_err_wrap(err, "the volume of %s", value_str(volume, "owner"));
	char *begun = pk_asprintf("%s %s", run->state.record.volume_moves, value_str(move, "id"));
	free(run->state.record.volume_moves);
	run->state.record.volume_moves = begun;
	mig_audit(run, "accepted", "move the volume %s from %s", value_str(volume, "id"),
		  value_str(volume, "host"));
	return pk_err_set(err, PK_EAGAIN, "the volume of %s begins to move",
			  value_str(volume, "owner"));
}

static bool is_under_way(const json_t *move)
{
	return !value_is(move, "state", "done") && !value_is(move, "state", "failed");
}

/* Returns 0 if the volume has moved, and only its old copy is still listed. */
static int move_volume(struct mig_run *run, const json_t *volume, const json_t *moves,
		       struct pk_err *err)
{
	const json_t *move, *failed = NULL;
	size_t i;

	json_array_foreach (moves, i, move) {
		if (takes_from(move, volume) && value_is(move, "state", "done"))
			return 0;
		if (takes_from(move, volume) &&
		    strstr(run->state.record.volume_moves, value_str(move, "id")) != NULL)
			failed = move;
	}
	if (value_text(volume, "scheduler") == NULL)
		return refuse(volume, "its framework is not Paddock's scheduler", err);
	return failed != NULL ? refuse(volume, value_str(failed, "message"), err)
			      : begin_move(run, volume, err);
}

static int await_moves(struct mig_run *run, enum mig_side side, const json_t *moves,
		       struct pk_err *err)
{
	const json_t *move, *volume;
	size_t i, j;

	json_array_foreach (moves, i, move) {
		if (!is_under_way(move))
			continue;
		json_array_foreach (run->state.survey.mesos.volumes, j, volume)
			if (takes_from(move, volume) && value_int(volume, "side") != side &&
			    !value_is(move, "state", "starting"))
				cancel(run, volume, move);
		return pk_err_set(err, PK_EAGAIN,
				  "the volume of %s is moving: %s, %" PRId64 " bytes %s",
				  value_str(move, "appId"), value_str(move, "state"),
				  value_int(move, "bytes"), value_str(move, "message"));
	}
	return 0;
}

int mig_scheduler_move_volumes(struct mig_run *run, enum mig_side side, struct pk_err *err)
{
	const struct mig_mesos *mesos = &run->state.survey.mesos;
	json_auto_t *answer = NULL;
	const json_t *volume;
	size_t i;

	if (json_array_size(mesos->volumes) == 0)
		return 0;
	if (mesos->frameworks_active + mesos->frameworks_ended < run->state.record.frameworks &&
	    !run->state.record.force)
		return pk_err_set(err, PK_EAGAIN, "a framework has yet to reconnect");
	int status = mesos->scheduler != NULL
			     ? call(run, mesos->scheduler,
				    (struct mig_request){ "GET", MOVES_PATH, NULL }, &answer, err)
			     : 0;
	if (status < 0 || status >= 500)
		return pk_err_wrap(err, "the scheduler");
	int rc = await_moves(run, side, value_at(answer, "moves"), err);
	json_array_foreach (mesos->volumes, i, volume) {
		if (rc == 0 && value_int(volume, "side") == side)
			rc = move_volume(run, volume, value_at(answer, "moves"), err);
		if (rc == PK_ESTATE && run->state.record.force)
			rc = 0;
	}
	return rc;
}
