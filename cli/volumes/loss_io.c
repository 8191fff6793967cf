#include "cli/volumes/loss_io.h"

#include "cli/backup/backup_state.h"
#include "cli/machines/image_io.h"
#include "cli/security/password_io.h"
#include "cli/tasks/task_io.h"
#include "cli/volumes/volumes.h"

/* Returns owned: what the volume's agent promises, as {keep_ms, free_percent, obstacle}; or NULL. */
static json_t *promise_of(struct remote *r, const json_t *volume)
{
	json_auto_t *answer = NULL;
	struct peer peer;

	if (agent_address_by_id(r, value_str(volume, "agent_id"), &peer) != 0 ||
	    remote_send_to(r, &peer, (struct request){ 0 }, &answer,
			   "/paddock/volumes/persistent?undelete=%s",
			   remote_encode(r, value_str(volume, "id"))) != 0)
		return NULL;
	return json_incref(value_at(
		doc_find(value_at(answer, "volumes"), "id", value_str(volume, "id")), "undelete"));
}

static bool note(struct remote *r, const json_t *volume, const char *verb, const char *command)
{
	const char *name = value_str(volume, "name"),
		   *node = value_text_or(volume, "node", "its machine");
	json_auto_t *promise = promise_of(r, volume);
	const char *obstacle = value_text(promise, "obstacle");

	if (promise == NULL)
		cli_note("This %s %s on %s, perhaps for good: its agent could not be asked.", verb,
			 name, node);
	else if (obstacle != NULL)
		cli_note("This %s %s on %s for good, because %s.", verb, name, node, obstacle);
	else
		cli_note("This %s %s on %s. paddock volume %s can bring it back within %s, while "
			 "%d %% of that disk stays free.",
			 verb, name, node, command,
			 amount_age(value_real(promise, "keep_ms") / 1000).text,
			 (int)value_int(promise, "free_percent"));
	return promise == NULL || obstacle != NULL;
}

bool loss_note_volume(struct remote *r, const json_t *volume)
{
	if (!value_is(volume, "kind", "external"))
		return note(r, volume, "destroys", "undelete");
	cli_note("This destroys %s for good, through its plugin.", value_str(volume, "name"));
	return true;
}

bool loss_note_replace(struct remote *r, const json_t *volume)
{
	return note(r, volume, "replaces the data of", "undelete --replace");
}

int loss_ask(struct remote *r, bool is_confirmed, const char *sentence)
{
	int rc = is_confirmed ? 0 : terminal_confirm(&r->err, sentence);

	net_loop_turn(r->loop, false); /* the loop's clock stood still while the person typed */
	return rc;
}

int loss_confirm(struct remote *r, const char *name)
{
	return terminal_has_person() ? image_confirm(r, name) : 0;
}

/* Only the scheduler is asked at first, so that an app without volumes costs one request. */
bool loss_note_service(struct remote *r, const json_t *definition)
{
	bool is_final = false;
	json_auto_t *answer = NULL, *all = json_array();

	/* Marathon has no such list. */
	if (remote_scheduler(r, &(struct request){ .target = "/v2/volumes" }, &answer) != 0 &&
	    backup_service_volumes(definition) > 0) {
		cli_note("This destroys the volumes of %s, perhaps for good: the scheduler does "
			 "not list them.",
			 value_str(definition, "id"));
		return true;
	}
	volumes_add_owners(all, value_at(answer, "persistent"), NULL);
	DOC_EACH (each, all) {
		if (!value_is(each.at, "owner", value_str(definition, "id")) ||
		    value_at(each.at, "users") != NULL)
			continue;
		pk_ignore(remote_masters_of_scheduler(r),
			  "the note says that the agent was not asked");
		is_final |= loss_note_volume(r, each.at);
	}
	return is_final;
}

void loss_note_ids(const char *machine, const json_t *ids)
{
	if (json_array_size(ids) == 0)
		return;
	cli_note("The cluster loses these volumes with %s, unless paddock volume move or export "
		 "saves them first:",
		 machine);
	DOC_EACH (id, ids)
		cli_note("  %s", json_is_string(id.at) ? json_string_value(id.at) : "");
}

size_t loss_note_machine(const struct remote *r, const char *name, const char *address)
{
	struct remote cluster = remote_on(r->cli,
					  r->loop); /* `r` has the identity for paddock-node */
	json_auto_t *agents = NULL, *answer = NULL, *all = json_array(), *ids = json_array();

	if (agent_list(&cluster, &agents) != 0 ||
	    remote_scheduler(&cluster, &(struct request){ .target = "/v2/volumes" }, &answer) != 0)
		cli_note("The list of the volumes on %s may be incomplete: %s", name,
			 cluster.err.text);
	remote_release(&cluster);
	DOC_EACH (agent, agents)
		volumes_add_persistent(all, agent.at, NULL);
	volumes_add_owners(all, value_at(answer, "persistent"), NULL);
	DOC_EACH (each, all) {
		if (value_is(each.at, "node", name) || value_is(each.at, "node", address))
			json_array_append(ids, value_at(each.at, "name"));
	}
	loss_note_ids(name, ids);
	return json_array_size(ids);
}
