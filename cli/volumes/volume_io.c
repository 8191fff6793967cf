/* paddock volume list and paddock volume rm. */
#include "cli/volumes/volume_io.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"
#include "cli/apps/app_io.h"
#include "cli/local/local_io.h"
#include "cli/table.h"
#include "cli/tasks/members.h"
#include "cli/tasks/task_io.h"
#include "cli/volumes/loss_io.h"
#include "cli/volumes/volumes.h"

#define REMOVE_MS 400000 /* a plugin has two minutes for each of three calls, by default */

#define DESTROY_MS 30000 /* for the scheduler to get an offer of a volume that it has given up */
#define POLL_MS    200

struct survey { /* owns */
	json_t *volumes, *agents;
	json_t *usage;     /* an agent's id -> the list of its /paddock/volumes/persistent */
	json_t *scheduler; /* its /v2/info; NULL if it did not answer */
	size_t gaps;       /* servers that could not be asked */
};

static void survey_release(struct survey *s)
{
	json_decref(s->volumes);
	json_decref(s->agents);
	json_decref(s->usage);
	json_decref(s->scheduler);
}
#define survey_auto_t __attribute__((cleanup(survey_release))) struct survey

/* ---- listing ---- */

/* Apache Mesos and Marathon answer 404, and have no volume to report. */
static void note_gap(struct remote *r, struct survey *s, const char *server)
{
	if (r->status == 404)
		return;
	cli_note("The external volumes of %s are missing: %s", server, r->err.text);
	s->gaps++;
}

int volume_ask_agent(struct remote *r, const json_t *agent, json_t **answer)
{
	struct peer peer;

	if (agent_address(r, agent, &peer) != 0)
		return r->err.code;
	return remote_ask(r, &peer, &(struct request){ .target = "/paddock/volumes/persistent" },
			  answer);
}

static void ask_agent(struct remote *r, struct survey *s, const json_t *agent, json_t *external)
{
	json_auto_t *answer = NULL, *usage = NULL;
	struct peer peer;

	r->status = 0;
	if (agent_address(r, agent, &peer) != 0 ||
	    remote_ask(r, &peer, &(struct request){ .target = "/paddock/volumes" }, &answer) != 0)
		note_gap(r, s, agent_name(agent));
	else
		volumes_add_of_agent(external, agent, value_at(answer, "volumes"));
	if (r->status == 200 && volume_ask_agent(r, agent, &usage) == 0)
		json_object_set(s->usage, value_str(agent, "id"), value_at(usage, "volumes"));
}

static void ask_scheduler(struct remote *r, struct survey *s, const json_t *frameworks,
			  json_t *external)
{
	json_auto_t *info = NULL, *answer = NULL;

	r->status = 0;
	if (remote_scheduler(r, &(struct request){ .target = "/v2/info" }, &info) != 0) {
		/* A cluster need not have a scheduler of services. */
		if (r->schedulers.count > 0 ||
		    doc_find(frameworks, "framework_info.name", "marathon") != NULL)
			note_gap(r, s, "the scheduler");
		return;
	}
	s->scheduler = json_incref(info);
	if (remote_scheduler(r, &(struct request){ .target = "/v2/volumes" }, &answer) != 0)
		note_gap(r, s, "the scheduler");
	else
		volumes_add_of_scheduler(external, value_at(answer, "volumes"));
	volumes_add_owners(s->volumes, value_at(answer, "persistent"),
			   value_text(info, "frameworkId"));
	volumes_add_owners(s->volumes, value_at(answer, "unknown"),
			   value_text(info, "frameworkId"));
}

static int survey_take(struct remote *r, struct survey *s)
{
	json_auto_t *frameworks = NULL, *tasks = NULL, *external = json_object();

	*s = (struct survey){ .volumes = json_array(), .usage = json_object() };
	if (remote_masters_of_scheduler(r) != 0 || agent_list(r, &s->agents) != 0 ||
	    remote_master_call(r, "GET_FRAMEWORKS", NULL, &frameworks) != 0 ||
	    remote_master_call(r, "GET_TASKS", NULL, &tasks) != 0)
		return r->err.code;
	DOC_EACH (agent, s->agents) {
		volumes_add_persistent(s->volumes, agent.at,
				       value_at(frameworks, "get_frameworks.frameworks"));
		ask_agent(r, s, agent.at, external);
	}
	ask_scheduler(r, s, value_at(frameworks, "get_frameworks.frameworks"), external);
	volumes_add_of_tasks(external, value_at(tasks, "get_tasks.tasks"));
	volumes_add_of_tasks(external, value_at(tasks, "get_tasks.unreachable_tasks"));
	DOC_EACH (agent, s->agents)
		volumes_add_usage(s->volumes, agent.at,
				  json_object_get(s->usage, value_str(agent.at, "id")));
	DOC_MEMBERS (external, name, volume)
		json_array_append(s->volumes, volume);
	return 0;
}

int volume_list_all(struct remote *r, json_t **all)
{
	survey_auto_t s = { 0 };

	if (survey_take(r, &s) != 0)
		return r->err.code;
	*all = json_incref(s.volumes);
	return 0;
}

#define HEADINGS "name kind state owner node size used"

static bool has_numbers(const json_t *volumes)
{
	DOC_EACH (each, volumes)
		if (value_at(each.at, "number") != NULL)
			return true;
	return false;
}

static const char *state_word(const json_t *volume)
{
	if (value_is(volume, "state", "in use"))
		return "in-use";
	if (value_is(volume, "state", "set aside"))
		return "set-aside";
	return value_flag(volume, "awaited") ? "awaited" : value_str(volume, "state");
}

static void print_volumes(const json_t *volumes)
{
	bool with_numbers = has_numbers(volumes);
	struct table t = table_new(with_numbers ? HEADINGS " number" : HEADINGS);

	DOC_EACH (each, volumes) {
		double size_mb = value_real(each.at, "size_mb");

		table_text(&t, value_str(each.at, "name"));
		table_text(&t, value_text_or(each.at, "driver", value_str(each.at, "kind")));
		table_text(&t, state_word(each.at));
		table_members(&t, each.at, "owner node");
		table_text(&t,
			   value_at(each.at, "size_mb") != NULL ? amount_size(size_mb).text : "");
		if (value_at(each.at, "used_mb") != NULL && size_mb > 0)
			table_cell(&t, "%.0f%%", 100 * value_real(each.at, "used_mb") / size_mb);
		else
			table_text(&t, "");
		if (with_numbers)
			member_add_cell(&t, member_number(each.at));
	}
	table_print(&t, "there is no volume");
	DOC_EACH (each, volumes)
		if (value_at(each.at, "stuck") != NULL)
			cli_note("%s is stuck: it may still be mounted on %s. See paddock volume "
				 "release --help.",
				 value_str(each.at, "name"), value_str(each.at, "stuck.host"));
}

int cmd_volume_list(struct remote *r)
{
	survey_auto_t s = { 0 };

	if (r->cli->set.volume_deleted)
		return deleted_list(r);
	if (survey_take(r, &s) != 0)
		return r->err.code;
	if (r->cli->set.json)
		doc_print(s.volumes);
	else
		print_volumes(s.volumes);
	return s.gaps > 0 ? CLI_FAILED : 0;
}

/* ---- checks before anything is removed ---- */

static bool is_external(const json_t *volume)
{
	return value_is(volume, "kind", "external");
}

/* Returns whether a registered Marathon waits for the volume, and so must give it up itself. */
static bool has_instance(const json_t *volume)
{
	return value_at(volume, "instance") != NULL && !value_is(volume, "state", "orphan");
}

static int check_external(struct remote *r, const struct survey *s, const json_t *volume)
{
	const char *name = value_str(volume, "name");
	const struct cli_settings *set = &r->cli->set;

	if (value_at(volume, "stuck") != NULL)
		return pk_err_set(&r->err, PK_EEXIST,
				  "%s may still be mounted on %s: run paddock volume release first",
				  name, value_str(volume, "stuck.host"));
	if (value_is(volume, "state", "unused"))
		return pk_err_set(&r->err, PK_EEXIST,
				  "%s is still in the definition of an app: remove it there first",
				  name);
	if (set->volume_forget)
		return 0;
	if (s->gaps > 0)
		return pk_err_set(&r->err, PK_EIO,
				  "%s is kept, because a server that may use it could not be asked",
				  name);
	if (value_count(volume, "agents") == 0 && set->volume_node == NULL)
		return pk_err_set(
			&r->err, PK_ENOENT,
			"no agent remembers %s: name one that has its plugin by --node, or "
			"keep the data by --forget",
			name);
	return 0;
}

/* The scheduler never releases a reservation that an import has left alone, so wipe_instance would do nothing. */
static int check_not_stray(struct remote *r, const json_t *volume)
{
	json_auto_t *import = app_peek(r, "/v2/import");
	pk_text_auto_t *id = pk_asprintf("reservation:%s", value_str(volume, "instance"));

	if (doc_find(value_at(import, "unknown"), "id", id) == NULL)
		return 0;
	return pk_err_set(&r->err, PK_EEXIST,
			  "%s was left alone by an import: paddock import confirm %s destroys it",
			  value_str(volume, "name"), id);
}

static int check_not_moving(struct remote *r, const json_t *volume)
{
	json_auto_t *answer = app_peek(r, "/v2/volumes/moves"); /* Marathon has no moves */

	DOC_EACH (move, value_at(answer, "moves")) {
		/* The side that has an instance can be wiped, which ends the move. */
		const char *side = value_is(move.at, "state", "starting") ? "from" : "to";

		if (value_at(move.at, "endedAt") == NULL &&
		    doc_find(value_at(move.at, "volumes"), side, value_str(volume, "id")) != NULL)
			return pk_err_set(&r->err, PK_EEXIST,
					  "a move still needs %s: wait for it, or run paddock "
					  "volume move %s --cancel",
					  value_str(volume, "name"), value_str(move.at, "appId"));
	}
	return 0;
}

static int check_persistent(struct remote *r, const struct survey *s, const json_t *volume,
			    const json_t *chosen)
{
	const char *name = value_str(volume, "name");

	if (r->cli->set.volume_forget)
		return pk_err_set(&r->err, PK_EINVAL,
				  "--forget is for external volumes, and %s is persistent", name);
	if (!has_instance(volume) && value_at(volume, "resource") == NULL)
		return pk_err_set(&r->err, PK_EAUTH, "only an admin of the cluster can remove %s",
				  name);
	if (!has_instance(volume))
		return 0;
	if (!value_is(s->scheduler, "frameworkId", value_str(volume, "framework_id")))
		return pk_err_set(&r->err, PK_EEXIST,
				  "%s belongs to the Marathon %s: name its address by --marathon",
				  name, value_str(volume, "framework_id"));
	DOC_EACH (other, s->volumes) {
		if (value_is(other.at, "instance", value_str(volume, "instance")) &&
		    doc_find(chosen, "id", value_str(other.at, "id")) == NULL)
			return pk_err_set(&r->err, PK_EEXIST,
					  "%s can only be removed together with %s of the same "
					  "instance: name both",
					  name, value_str(other.at, "name"));
	}
	return check_not_moving(r, volume) != 0 ? r->err.code : check_not_stray(r, volume);
}

/* Fills `chosen` with the volumes of the command line, if every one of them can be removed. */
static int choose(struct remote *r, const struct survey *s, const json_t *node, json_t *chosen)
{
	for (size_t i = 0; i < r->cli->args.count; i++) {
		const char *word = r->cli->args.items[i];
		json_auto_t *named = json_array();

		json_array_append(named,
				  volumes_pick(s->volumes, word, value_text(node, "id"), &r->err));
		DOC_EACH (each, json_array_size(named) == 0 && node == NULL ? s->volumes : NULL)
			if (value_is(each.at, "state", "kept") && volumes_is_of(each.at, word))
				json_array_append(named, each.at);
		if (json_array_size(named) == 0)
			return r->err.code;
		DOC_EACH (each, named)
			if (doc_find(chosen, "id", value_str(each.at, "id")) == NULL)
				json_array_append(chosen, each.at);
	}
	DOC_EACH (each, chosen) {
		if (value_is(each.at, "state", "in use"))
			return pk_err_set(
				&r->err, PK_EEXIST, "%s is in use: stop %s first",
				value_str(each.at, "name"),
				value_count(each.at, "users") > 0
					? json_string_value(doc_last(value_at(each.at, "users")))
					: value_text_or(each.at, "owner", "its task"));
		if ((is_external(each.at) ? check_external(r, s, each.at)
					  : check_persistent(r, s, each.at, chosen)) != 0)
			return r->err.code;
	}
	return 0;
}

/* ---- removing ---- */

static int remove_on_agent(struct remote *r, const json_t *volume, const json_t *agent)
{
	const struct request q = { .method = "DELETE", .timeout_ms = REMOVE_MS };
	struct peer peer;

	if (agent_address(r, agent, &peer) != 0 ||
	    remote_send_to(r, &peer, q, NULL, "/paddock/volumes?driver=%s&name=%s%s",
			   remote_encode(r, value_str(volume, "driver")),
			   remote_encode(r, value_str(volume, "name")),
			   r->cli->set.volume_forget ? "&keep_data=true" : "") != 0)
		return pk_err_wrap(&r->err, "on %s", agent_name(agent));
	return 0;
}

/* Every agent that knows the volume is asked, because some plugins keep a list on each machine. The
 * scheduler comes last, so that the volume keeps its owner for as long as its data may exist. */
static int remove_external(struct remote *r, const struct survey *s, const json_t *volume,
			   const json_t *node)
{
	DOC_EACH (agent, s->agents) {
		if ((agent.at == node ||
		     value_lists(value_at(volume, "agents"), value_str(agent.at, "id"))) &&
		    remove_on_agent(r, volume, agent.at) != 0)
			return r->err.code;
	}
	if (!value_flag(volume, "recorded"))
		return 0;
	return remote_send(r, remote_scheduler, (struct request){ .method = "DELETE" }, NULL,
			   "/v2/volumes?name=%s", remote_encode(r, value_str(volume, "name")));
}

static int wipe_task(struct remote *r, const json_t *app, const json_t *volume)
{
	DOC_EACH (task, value_at(app, "app.tasks")) {
		if (doc_find(value_at(task.at, "localVolumes"), "persistenceId",
			     value_str(volume, "id")) == NULL)
			continue;
		if (value_is(task.at, "state", "TASK_STAGING") ||
		    value_is(task.at, "state", "TASK_STARTING") ||
		    value_is(task.at, "state", "TASK_RUNNING"))
			return pk_err_set(&r->err, PK_EEXIST, "a task has begun to use it");
		json_auto_t *ids = json_pack("{s[O]}", "ids", value_at(task.at, "id"));

		return remote_scheduler(
			r, &(struct request){ .target = "/v2/tasks/delete?wipe=true", .json = ids },
			NULL);
	}
	return 0; /* the scheduler has given the volume up already, and destroys it by itself */
}

/* Marathon gives a volume up only with its instance. */
static int wipe_instance(struct remote *r, const json_t *volume)
{
	const char *owner = value_str(volume, "owner");
	json_auto_t *app = NULL;
	int rc = app_read(r, "apps", owner, "?embed=app.tasks", &app);

	if (rc == 0)
		rc = wipe_task(r, app, volume);
	else if (r->status == 404)
		rc = remote_send(r, remote_scheduler, (struct request){ .method = "DELETE" }, NULL,
				 "/v2/pods%s::instances/%s?wipe=true", remote_encode(r, owner),
				 remote_encode(r, value_str(volume, "instance")));
	return r->status == 404 ? 0 : rc; /* as in wipe_task */
}

int volume_operate(struct remote *r, const char *type, const json_t *volume, const char *member,
		   json_t *resource)
{
	return remote_master_call(r, type,
				  json_pack("{s{ss} s[O]}", "agent_id", "value",
					    value_str(volume, "agent_id"), member, resource),
				  NULL);
}

static int destroy(struct remote *r, const json_t *volume)
{
	return volume_operate(r, "DESTROY_VOLUMES", volume, "volumes",
			      value_at(volume, "resource"));
}

/* The scheduler would otherwise wait for the volume for ever. */
static int give_up(struct remote *r, const json_t *volume)
{
	int rc = remote_send(r, remote_scheduler, (struct request){ .method = "DELETE" }, NULL,
			     "/v2/volumes/%s?id=%s",
			     value_is(volume, "state", "unknown") ? "unknown" : "persistent",
			     remote_encode(r, value_str(volume, "id")));

	return r->status == 404 ? 0 : rc; /* it has gone with another volume of its instance */
}

/* An agent of Apache Mesos has no list of its own, so the master's counts for it. */
static bool is_destroyed(struct remote *r, const json_t *volume)
{
	json_auto_t *agent = NULL, *answer = NULL, *listed = json_array();

	if (agent_by_id(r, value_str(volume, "agent_id"), &agent) != 0 ||
	    (volume_ask_agent(r, agent, &answer) != 0 && r->status != 404))
		return false;
	volumes_add_persistent(listed, agent, NULL);
	json_array_extend(listed, value_at(answer, "volumes"));
	return doc_find(listed, "id", value_str(volume, "id")) == NULL;
}

/* Returns 1 if the scheduler has given the volume up, but its agent cannot destroy it now. */
static int remove_through_scheduler(struct remote *r, const struct survey *s, const json_t *volume)
{
	const json_t *agent = doc_find(s->agents, "id", value_str(volume, "agent_id"));
	bool makes_offers = agent != NULL && strcmp(agent_state(agent), "active") == 0;

	if ((value_is(volume, "state", "unknown") ||
			     value_lists(value_at(s->scheduler, "marathon_config.features"),
					 "release_records")
		     ? give_up(r, volume)
		     : wipe_instance(r, volume)) != 0)
		return r->err.code;
	if (!makes_offers && (value_at(volume, "resource") == NULL || destroy(r, volume) != 0))
		return 1;
	for (int64_t until_ms = net_now_ms(r->loop) + DESTROY_MS; net_now_ms(r->loop) < until_ms;
	     local_pause(r->loop, POLL_MS))
		if (is_destroyed(r, volume))
			return 0;
	return !makes_offers
		       ? 1
		       : pk_err_set(&r->err, PK_ESTATE,
				    "%s still has it: see paddock status and paddock volume list",
				    value_str(volume, "node"));
}

static int remove_volume(struct remote *r, const struct survey *s, const json_t *volume,
			 const json_t *node)
{
	const char *name = value_str(volume, "name");
	int rc = is_external(volume)    ? remove_external(r, s, volume, node)
		 : has_instance(volume) ? remove_through_scheduler(r, s, volume)
					: destroy(r, volume);

	if (rc < 0)
		return pk_err_wrap(&r->err, "%s was not removed", name);
	if (rc > 0)
		cli_note("%s is given up, but its data stays on %s until that agent takes tasks "
			 "again",
			 name, value_str(volume, "node"));
	if (rc > 0 || r->cli->set.json)
		return 0;
	if (is_external(volume) || has_instance(volume))
		printf("%s %s\n", r->cli->set.volume_forget ? "forgot" : "removed", name);
	else
		printf("removed %s; its disk stays reserved for the role %s\n", name,
		       value_str(volume, "role"));
	return 0;
}

int cmd_volume_release(struct remote *r)
{
	int rc = remote_send(r, remote_scheduler, (struct request){ .method = "POST" }, NULL,
			     "/v2/volumes/release?name=%s",
			     remote_encode(r, r->cli->args.items[0]));

	if (rc == 0)
		cli_say("released %s; any agent may mount it now", r->cli->args.items[0]);
	return rc;
}

int cmd_volume_rm(struct remote *r)
{
	const struct cli_settings *set = &r->cli->set;
	json_auto_t *chosen = json_array();
	const json_t *node = NULL;
	survey_auto_t s = { 0 };

	if (survey_take(r, &s) != 0 ||
	    (set->volume_node != NULL &&
	     (node = agent_pick(s.agents, set->volume_node, &r->err)) == NULL) ||
	    choose(r, &s, node, chosen) != 0)
		return r->err.code;
	DOC_EACH (each, chosen)
		if (!set->volume_forget && loss_note_volume(r, each.at) &&
		    loss_confirm(r, value_str(each.at, "name")) != 0)
			return r->err.code;
	DOC_EACH (each, chosen)
		if (remove_volume(r, &s, each.at, node) != 0)
			return r->err.code;
	if (set->json)
		doc_print(chosen);
	return 0;
}
