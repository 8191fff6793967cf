/* paddock volume list --deleted, undelete and purge. */
#include <stdlib.h>

#include "cli/local/local_io.h"
#include "cli/tasks/task_io.h"
#include "cli/volumes/loss_io.h"
#include "cli/volumes/volume_io.h"
#include "cli/volumes/volumes.h"

#define DELETED     "/paddock/volumes/deleted"
#define UNDELETE    "/paddock/volumes/undelete"
#define POLL_MS     200
#define UNDELETE_MS 60000

/* Fills `all` as cli/volumes/volumes.h says. Returns CLI_FAILED after a note if an agent could not be asked. */
static int gather(struct remote *r, json_t *all)
{
	const char *node = r->cli->set.volume_node;
	json_auto_t *agents = NULL;
	const json_t *only = NULL;
	int rc = 0;

	if (remote_masters_of_scheduler(r) != 0 || agent_list(r, &agents) != 0 ||
	    (node != NULL && (only = agent_pick(agents, node, &r->err)) == NULL))
		return r->err.code;
	DOC_EACH (agent, agents) {
		json_auto_t *answer = NULL;
		struct peer peer;

		if (only != NULL && agent.at != only)
			continue;
		r->status = 0;
		if (agent_address(r, agent.at, &peer) == 0 &&
		    remote_ask(r, &peer, &(struct request){ .target = DELETED }, &answer) == 0) {
			volumes_add_deleted(all, agent.at, value_at(answer, "volumes"));
		} else if (r->status != 404) {
			cli_note("The deleted volumes of %s are missing: %s", agent_name(agent.at),
				 r->err.text);
			rc = CLI_FAILED;
		}
	}
	return rc;
}

int deleted_list(struct remote *r)
{
	json_auto_t *all = json_array();
	int rc = gather(r, all);
	double now_ms = (double)net_wall_ms();

	if (rc >= 0 && r->cli->set.json)
		doc_print(all);
	if (rc < 0 || r->cli->set.json)
		return rc;
	struct table t = table_new("name owner node size deleted expires key");

	DOC_EACH (each, all) {
		table_members(&t, each.at, "name owner node");
		table_text(&t, amount_size(value_real(each.at, "size_mb")).text);
		table_text(&t,
			   amount_age((now_ms - value_real(each.at, "deleted_ms")) / 1000).text);
		table_text(&t,
			   amount_age((value_real(each.at, "expires_ms") - now_ms) / 1000).text);
		table_text(&t, value_str(each.at, "key"));
	}
	table_print(&t, "there is no deleted volume");
	return rc;
}

static json_t *pick(struct remote *r, const json_t *all, const char *word)
{
	json_t *found = NULL;
	size_t count = 0;

	DOC_EACH (each, all) {
		if (value_is(each.at, "name", word) || value_is(each.at, "id", word) ||
		    value_is(each.at, "key", word)) {
			found = each.at;
			count++;
		}
	}
	if (count == 0)
		pk_err_set(
			&r->err, PK_ENOENT,
			"no deleted volume is named %s; paddock volume list --deleted shows them",
			word);
	else if (count > 1)
		pk_err_set(&r->err, PK_ENOENT,
			   "several deleted volumes are named %s: give the key "
			   "from paddock volume list --deleted, or --node",
			   word);
	return count == 1 ? found : NULL;
}

/* Sends a request about each volume to its agent. */
static int ask_agents(struct remote *r, const char *method, const char *path, const json_t *volumes)
{
	DOC_EACH (each, volumes) {
		struct peer peer;

		if (agent_address_by_id(r, value_str(each.at, "agent_id"), &peer) != 0 ||
		    remote_send_to(r, &peer, (struct request){ .method = method }, NULL,
				   "%s%ckey=%s", path, strchr(path, '?') != NULL ? '&' : '?',
				   remote_encode(r, value_str(each.at, "key"))) != 0)
			return pk_err_wrap(&r->err, "%s", value_str(each.at, "name"));
	}
	return 0;
}

static int report(const struct remote *r, const json_t *volumes, const char *done)
{
	if (r->cli->set.json)
		doc_print(volumes);
	DOC_EACH (each, r->cli->set.json ? NULL : volumes)
		cli_say("%s %s", done, value_str(each.at, "name"));
	return 0;
}

int cmd_volume_purge(struct remote *r)
{
	json_auto_t *all = json_array(), *chosen = json_array();

	if (gather(r, all) < 0)
		return r->err.code;
	for (size_t i = 0; i < r->cli->args.count; i++) {
		json_t *volume = pick(r, all, r->cli->args.items[i]);

		if (volume == NULL)
			return r->err.code;
		if (doc_find(chosen, "key", value_str(volume, "key")) != volume)
			json_array_append(chosen, volume);
	}
	DOC_EACH (each, chosen)
		if (loss_confirm(r, value_str(each.at, "name")) != 0)
			return r->err.code;
	return ask_agents(r, "DELETE", DELETED, chosen) == 0 ? report(r, chosen, "purged")
							     : r->err.code;
}

/* ---- undelete ---- */

static int create_by_scheduler(struct remote *r, const json_t *volumes, const char *app,
			       json_t **answer)
{
	const json_t *first = json_array_get(volumes, 0);
	json_auto_t *body = json_pack("{so ss ss ss s[]}", "id", value_string(app), "role",
				      value_str(first, "role"), "agentId",
				      value_str(first, "agent_id"), "host",
				      value_str(first, "node"), "volumes");

	DOC_EACH (each, volumes)
		json_array_append_new(
			value_at(body, "volumes"),
			json_pack("{ss ss sI sO*}", "id", value_str(each.at, "id"), "path",
				  value_str(each.at, "resource.disk.volume.container_path"), "size",
				  (json_int_t)value_real(each.at, "size_mb"), "root",
				  value_at(each.at, "resource.disk.source.path.root")));
	if (r->cli->set.volume_replace)
		json_object_set_new(body, "replace", json_true());
	return volume_choose_data(r, "/v2/volumes/undelete", body, answer);
}

/* The volume's disk may still be reserved. If not, the master answers 409. */
static int create_by_master(struct remote *r, const json_t *volume)
{
	json_t *resource = value_at(volume, "resource");
	json_auto_t *disk = json_deep_copy(resource);
	int rc = volume_operate(r, "CREATE_VOLUMES", volume, "volumes", resource);

	if (r->status != 409)
		return rc;
	json_object_del(disk, "shared");
	json_object_del(disk, "disk");
	json_object_set_new(disk, "disk",
			    json_pack("{sO}", "source", value_at(resource, "disk.source")));
	rc = volume_operate(r, "RESERVE_RESOURCES", volume, "resources", disk);
	return rc == 0 ? volume_operate(r, "CREATE_VOLUMES", volume, "volumes", resource) : rc;
}

/* Waits until the agent has taken the data out of its list, which it does when it creates the volume. */
static int await_return(struct remote *r, const json_t *volume)
{
	int64_t end_ms = net_now_ms(r->loop) + UNDELETE_MS;
	struct peer peer;

	if (agent_address_by_id(r, value_str(volume, "agent_id"), &peer) != 0)
		return r->err.code;
	for (; net_now_ms(r->loop) < end_ms; local_pause(r->loop, POLL_MS)) {
		json_auto_t *answer = NULL;

		if (remote_ask(r, &peer, &(struct request){ .target = DELETED }, &answer) == 0 &&
		    doc_find(value_at(answer, "volumes"), "key", value_str(volume, "key")) == NULL)
			return 0;
		cli_progress("waiting for the disk on %s", value_str(volume, "node"));
	}
	return pk_err_set(
		&r->err, PK_ESTATE,
		"%s is not back yet: it returns as soon as %s offers %s of disk to the role %s",
		value_str(volume, "name"), value_str(volume, "node"),
		amount_size(value_real(volume, "size_mb")).text, value_str(volume, "role"));
}

static int undelete(struct remote *r, const json_t *volumes, const char *app)
{
	const json_t *first = json_array_get(volumes, 0);
	json_auto_t *answer = NULL;
	int rc = ask_agents(r, "POST", UNDELETE, volumes);

	if (rc == 0)
		rc = app != NULL ? create_by_scheduler(r, volumes, app, &answer)
				 : create_by_master(r, first);
	if (rc == 0) {
		rc = await_return(r, first);
		cli_progress_end();
		if (rc == 0 && app != NULL)
			volume_note_choice(answer);
	} else if (app == NULL && r->status == 400) { /* only its own principal may create it */
		pk_err_wrap(&r->err, "the data returns when its framework creates %s again",
			    value_str(first, "id"));
	} else if (r->status / 100 == 4 && !value_flag(first, "undelete")) {
		struct pk_err why = r->err;

		pk_ignore(ask_agents(r, "DELETE", UNDELETE, volumes),
			  "the data then only stays longer");
		r->err = why;
	}
	return rc;
}

/* A name stands for the destroyed volume, if there is one, and not for the data that imports have replaced in it. */
static json_t *pick_destroyed(struct remote *r, const json_t *all, const char *word)
{
	json_auto_t *destroyed = json_array();

	DOC_EACH (each, all)
		if (!value_flag(each.at, "replaced"))
			json_array_append(destroyed, each.at);
	json_t *found = pick(r, destroyed, word);

	return found != NULL ? found : pick(r, all, word);
}

static long long distance_ms(const json_t *a, const json_t *b)
{
	return llabs(value_int(a, "deleted_ms") - value_int(b, "deleted_ms"));
}

/* Fills `volumes` with the named one, and for each other volume of its instance the data of the nearest time. */
static void add_instance(json_t *volumes, const json_t *all, json_t *named)
{
	json_auto_t *by_id = json_pack("{sO}", value_str(named, "id"), named);

	DOC_EACH (each, value_at(named, "instance") != NULL ? all : NULL) {
		const json_t *rival = json_object_get(by_id, value_str(each.at, "id"));

		if (value_is(each.at, "instance", value_str(named, "instance")) &&
		    value_is(each.at, "agent_id", value_str(named, "agent_id")) &&
		    (rival == NULL || distance_ms(each.at, named) < distance_ms(rival, named)))
			json_object_set(by_id, value_str(each.at, "id"), each.at);
	}
	DOC_MEMBERS (by_id, id, volume)
		json_array_append(volumes, volume);
}

/* Exchanges the data with that of the volume which has its id. Returns 1 if there is no such volume. */
static int undelete_in_place(struct remote *r, json_t *named)
{
	json_auto_t *present = NULL, *one = json_pack("[O]", named);

	if (volume_list_all(r, &present) != 0)
		return r->err.code;
	const json_t *volume = volumes_pick(present, value_str(named, "id"),
					    value_str(named, "agent_id"), &PK_ERR_INIT);

	if (volume == NULL || value_is(volume, "state", "undeleting"))
		return 1;
	if (r->cli->set.volume_app != NULL || r->cli->set.volume_slot >= 0)
		return pk_err_set(&r->err, PK_EINVAL,
				  "%s still exists, so its data can only return there: leave out "
				  "--app and --slot",
				  value_str(named, "name"));
	if (ask_agents(r, "POST", UNDELETE "?replace=true", one) != 0)
		return r->err.code;
	cli_note("The data that the volume had is now the deleted volume %s.",
		 value_str(named, "key"));
	return report(r, one, "undeleted");
}

int cmd_volume_undelete(struct remote *r)
{
	json_auto_t *all = json_array(), *volumes = json_array();
	json_t *named = gather(r, all) >= 0 ? pick_destroyed(r, all, r->cli->args.items[0]) : NULL;
	const char *instance = value_text(named, "instance"), *app = r->cli->set.volume_app;

	if (named == NULL)
		return r->err.code;
	if (instance == NULL && app != NULL)
		return pk_err_set(&r->err, PK_EINVAL, "--app is for the volumes of apps and pods");
	if (instance != NULL && app == NULL)
		app = value_str(named, "owner");
	int rc = r->cli->set.volume_replace ? undelete_in_place(r, named) : 1;

	if (rc != 1)
		return rc;
	add_instance(volumes, all, named);
	return undelete(r, volumes, app) == 0 ? report(r, volumes, "undeleted") : r->err.code;
}
