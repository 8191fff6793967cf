#include "cli/volumes/loss_io.h"

#include <unistd.h>

#include "base/encode.h"
#include "cli/machines/image_io.h"
#include "cli/tasks/task_io.h"
#include "cli/volumes/volumes.h"

/* Returns owned: what the volume's agent promises, as {keep_ms, free_percent, obstacle}; or NULL. */
static json_t *promise_of(struct remote *r, const json_t *volume)
{
	json_auto_t *agent = NULL, *answer = NULL;
	struct pk_buf target = PK_BUF_INIT;
	struct peer peer;

	if (agent_by_id(r, value_str(volume, "agent_id"), &agent) != 0 ||
	    agent_address(r, agent, &peer) != 0)
		return NULL;
	pk_buf_add_str(&target, "/paddock/volumes/persistent?undelete=");
	pk_percent_encode(value_str(volume, "id"), PK_PERCENT_UNRESERVED, &target);
	pk_ignore(remote_ask(r, &peer, &(struct request){ .target = pk_buf_str(&target) }, &answer),
		  "nothing is promised then");
	pk_buf_release(&target);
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
		cli_note("This %s %s on %s, perhaps for good: its agent could not be asked, or is "
			 "too old to tell.",
			 verb, name, node);
	else if (obstacle != NULL)
		cli_note("This %s %s on %s for good, because %s.", verb, name, node, obstacle);
	else
		cli_note("This %s %s on %s. paddock volume %s can bring it back within %s, while "
			 "%d %% of that disk stays free.",
			 verb, name, node, command,
			 amount_age(value_real(promise, "keep_ms") / 1000).text,
			 (int)value_int(promise, "free_percent"));
	return obstacle != NULL && value_int(promise, "keep_ms") > 0;
}

bool loss_note_volume(struct remote *r, const json_t *volume)
{
	return note(r, volume, "destroys", "undelete");
}

bool loss_note_replace(struct remote *r, const json_t *volume)
{
	return note(r, volume, "replaces the data of", "undelete --replace");
}

int loss_confirm(struct remote *r, const char *name)
{
	int rc = isatty(STDIN_FILENO) && isatty(STDERR_FILENO) ? image_confirm(r, name) : 0;

	net_loop_turn(r->loop, false); /* the loop's clock stood still while the person typed */
	return rc;
}

/* Only the scheduler is asked at first, so that an app without volumes costs one request. */
bool loss_note_service(struct remote *r, const char *id)
{
	bool is_final = false;
	json_auto_t *answer = NULL, *all = json_array();

	pk_ignore(remote_scheduler(r, &(struct request){ .target = "/v2/volumes" }, &answer),
		  "Marathon has no such list");
	volumes_add_owners(all, value_at(answer, "persistent"), NULL);
	DOC_EACH (each, all) {
		if (strcmp(value_str(each.at, "owner") +
				   (*id != '/' && *value_str(each.at, "owner") == '/'),
			   id) != 0)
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
