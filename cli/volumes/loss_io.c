#include "cli/volumes/loss_io.h"

#include "cli/tasks/task_io.h"
#include "cli/volumes/volumes.h"

/* Returns how long the volume's agent keeps destroyed volumes, or -1 if it cannot be asked. */
static int64_t keep_ms_of(struct remote *r, const json_t *volume)
{
	json_auto_t *agent = NULL, *answer = NULL;
	struct peer peer;

	if (agent_by_id(r, doc_text(volume, "agent_id"), &agent) != 0 ||
	    agent_address(r, agent, &peer) != 0)
		return -1;
	if (remote_ask(r, &peer, &(struct request){ .target = "/paddock/volumes/deleted" },
		       &answer) != 0)
		return r->status == 404 ? 0 : -1;
	return value_int(answer, "keep_ms");
}

void loss_note_volume(struct remote *r, const json_t *volume)
{
	const char *name = doc_text(volume, "name"), *node = doc_text(volume, "node");
	bool is_mount = value_is(volume, "resource.disk.source.type", "MOUNT") ||
			value_is(volume, "type", "mount");
	int64_t keep_ms = is_mount ? 0 : keep_ms_of(r, volume);

	if (keep_ms > 0)
		cli_note("This destroys %s on %s. paddock volume undelete can bring it back within "
			 "%s.",
			 name, node, amount_age((double)keep_ms / 1000).text);
	else if (keep_ms < 0)
		cli_note("This destroys %s on %s, perhaps for good: its agent could not be asked.",
			 name, node);
	else
		cli_note("This destroys %s on %s for good, because %s.", name, node,
			 is_mount ? "the data of a MOUNT disk cannot be kept"
				  : "its agent has no --paddock.keepDeletedVolumes");
}

/* Only the scheduler is asked at first, so that an app without volumes costs one request. */
void loss_note_service(struct remote *r, const char *id)
{
	json_auto_t *answer = NULL, *all = json_array();

	pk_ignore(remote_scheduler(r, &(struct request){ .target = "/v2/volumes" }, &answer),
		  "Marathon has no such list");
	volumes_add_owners(all, value_at(answer, "persistent"), NULL);
	DOC_EACH (each, all) {
		if (strcmp(doc_text(each.at, "owner") +
				   (*id != '/' && *doc_text(each.at, "owner") == '/'),
			   id) != 0)
			continue;
		pk_ignore(remote_masters_of_scheduler(r),
			  "the note says that the agent was not asked");
		loss_note_volume(r, each.at);
	}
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
