/* paddock volume use and paddock volume start-empty. */
#include "cli/tasks/task_io.h"
#include "cli/volumes/archive_io.h"
#include "cli/volumes/volume_io.h"

int volume_choose_data(struct remote *r, const char *target, json_t *body, json_t **answer)
{
	if (r->cli->set.volume_slot >= 0)
		json_object_set_new(body, "slot", json_integer(r->cli->set.volume_slot));
	int rc = remote_scheduler(r, &(struct request){ .target = target, .json = body }, answer);

	doc_note_faults(*answer);
	return rc;
}

void volume_note_choice(const json_t *answer)
{
	const char *app = value_str(answer, "id");

	if (value_at(answer, "setAside") != NULL)
		cli_note("The volume that %s had is set aside. paddock volume use takes it back, "
			 "and paddock volume rm destroys it.",
			 app);
	if (value_flag(answer, "needed"))
		cli_note("%s starts on the data as soon as its present task has ended.", app);
	else
		cli_note("The data belongs to %s now. Deploy that app's definition to use it.",
			 app);
}

int cmd_volume_use(struct remote *r)
{
	json_auto_t *volume = NULL, *agent = NULL, *answer = NULL;

	if (volume_find(r, r->cli->args.items[0], &volume) != 0)
		return r->err.code;
	if (agent_by_id(r, value_str(volume, "agent_id"), &agent) != 0)
		return pk_err_wrap(&r->err, "%s cannot be used until %s is back",
				   value_str(volume, "name"), value_str(volume, "node"));
	json_auto_t *body = json_pack("{ss so*}", "volume", value_str(volume, "id"), "id",
				      value_string(r->cli->set.volume_app));

	if (volume_choose_data(r, "/v2/volumes/use", body, &answer) != 0)
		return r->err.code;
	volume_note_choice(answer);
	if (r->cli->set.json)
		doc_print(answer);
	else
		cli_say("gave %s to %s", value_str(volume, "name"), value_str(answer, "id"));
	return 0;
}

int cmd_volume_start_empty(struct remote *r)
{
	json_auto_t *body = json_pack("{so}", "id", value_string(r->cli->args.items[0])),
		    *answer = NULL;

	if (remote_scheduler(r,
			     &(struct request){ .target = "/v2/volumes/start-empty", .json = body },
			     &answer) != 0)
		return r->err.code;
	if (r->cli->set.json)
		doc_print(answer);
	else
		cli_say("%s may start with empty volumes; the former ones are set aside",
			value_str(answer, "id"));
	return 0;
}
