/* paddock cluster recover: explains and confirms what paddock-node on the surviving machine then does. */
#include <stdio.h>
#include <unistd.h>

#include "cli/machines/image_io.h"
#include "cli/machines/machine_io.h"
#include "cli/machines/node_io.h"

#define RECOVERY_MS  (INT64_C(20) * 60 * 1000)
#define CONFIRMATION "they are off"

/* Returns the node's answer, owned; or NULL. */
static json_t *ask(struct remote *r, const char *node, const char *target)
{
	const struct node_request q = { .method = "POST",
					.target = target,
					.timeout_ms = RECOVERY_MS };

	return node_ask_json(r, node, q);
}

static void explain(const json_t *plan)
{
	cli_say("%s becomes the only control machine. These do not answer, and are removed for "
		"good:",
		value_str(plan, "name"));
	DOC_EACH (machine, value_at(plan, "lost"))
		cli_say("  %s at %s", value_str(machine.at, "name"),
			value_str(machine.at, "address"));
	cli_say("Changes that had not reached %s are lost, even if they were acknowledged: apps, "
		"secrets, users and znodes.",
		value_str(plan, "name"));
	cli_say("Volumes on the removed machines are given up. All other volumes stay.");
	cli_say("Tasks that those lost changes had started are stopped, and paddock status then "
		"names their volumes.");
	cli_say("If you can start enough of these machines for a majority, do that instead: it "
		"loses nothing.");
	fflush(stdout);
}

static int confirm(struct remote *r)
{
	if (r->cli->set.others_are_off)
		return 0;
	if (!isatty(STDIN_FILENO))
		return pk_err_set(&r->err, PK_EINVAL,
				  "nothing was changed; confirm with --yes that those machines are "
				  "switched off, and not only cut off");
	cli_note("Machines that are only cut off would go on as a second cluster. Switch them off, "
		 "and type \"" CONFIRMATION "\":");
	if (!image_user_types(r, CONFIRMATION))
		return pk_err_set(&r->err, PK_ESTATE, "not confirmed; nothing was changed");
	return 0;
}

static int say_result(const json_t *result)
{
	cli_say("The cluster is running again, with %s as its only control machine. Add two more "
		"soon.",
		value_str(result, "name"));
	if (value_flag(result, "secure"))
		cli_say("The removed machines are locked out, but knew the cluster's keys: run "
			"paddock security rotate all.");
	else
		cli_say("An open cluster cannot lock machines out. Erase the removed machines' "
			"disks before they start again.");
	DOC_EACH (name, value_at(result, "unreached"))
		cli_note("%s was not reached, and trusts the removed machines until it reaches %s.",
			 json_is_string(name.at) ? json_string_value(name.at) : "",
			 value_str(result, "name"));
	if (*value_str(result, "agent_problem") == '\0')
		return CLI_OK;
	cli_note("The removed machines' agents were not marked as gone (%s), so services with "
		 "volumes on them still wait.",
		 value_str(result, "agent_problem"));
	return CLI_FAILED;
}

int cmd_cluster_recover(struct remote *r)
{
	json_auto_t *own = r->cli->args.count == 0 ? machine_seed(r) : NULL;

	if (r->cli->args.count == 0 && (own == NULL || !seed_runs(own, "store")))
		return pk_err_set(&r->err, PK_EINVAL,
				  "run this as root on the surviving control machine, or name that "
				  "machine and give --secrets");
	const char *node = own != NULL ? seed_text(own, "address") : r->cli->args.items[0];
	json_auto_t *plan = ask(r, node, "/v1/recover?dry_run");

	if (plan == NULL)
		return r->err.code;
	explain(plan);
	if (confirm(r) != 0)
		return r->err.code;
	cli_note(
		"Recovering. This takes about a minute, and goes on even if you end this command.");
	json_auto_t *result = ask(r, node, "/v1/recover");
	return result != NULL ? say_result(result) : r->err.code;
}
