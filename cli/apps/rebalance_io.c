/* paddock cluster rebalance. The scheduler does the work, so it goes on if the command is interrupted. */
#include <stdio.h>

#include "cli/doc.h"
#include "cli/local/local_io.h"
#include "cli/remote_io.h"
#include "cli/table.h"

#define TARGET  "/v2/rebalance"
#define POLL_MS 300

static size_t count_moves(const json_t *run, const char *state)
{
	size_t count = 0;

	DOC_EACH (service, value_at(run, "services")) {
		DOC_EACH (move, value_at(service.at, "moves"))
			count += state == NULL || value_is(move.at, "state", state);
	}
	return count;
}

static void print_run(const json_t *run)
{
	struct table t = table_new("service from to state");

	DOC_EACH (service, value_at(run, "services")) {
		DOC_EACH (move, value_at(service.at, "moves")) {
			table_text(&t, value_str(service.at, "id"));
			table_members(&t, move.at, "from to state");
		}
	}
	table_print(&t, "no instance can move to a better place");
	DOC_EACH (service, value_at(run, "services")) {
		if (value_at(service.at, "reason") != NULL)
			printf("%s stays uneven: %s\n", value_str(service.at, "id"),
			       value_str(service.at, "reason"));
	}
}

/* Replaces *run by its later states, until it is done. */
static int follow(struct remote *r, json_t **run)
{
	json_auto_t *id = json_incref(value_at(*run, "id"));
	size_t told = SIZE_MAX;

	while (!value_is(*run, "state", "done")) {
		if (value_is(*run, "state", "moving") && count_moves(*run, "moved") != told) {
			told = count_moves(*run, "moved");
			cli_note("%zu of %zu instances have moved", told, count_moves(*run, NULL));
		}
		local_pause(r->loop, POLL_MS);
		json_decrefp(run);
		if (remote_scheduler(r, &(struct request){ .target = TARGET }, run) != 0)
			return r->err.code;
		if (!json_equal(id, value_at(*run, "id")))
			return pk_err_set(&r->err, PK_ESTATE,
					  "the run was cancelled, or another scheduler leads now: "
					  "run the command again");
	}
	return 0;
}

int cmd_cluster_rebalance(struct remote *r)
{
	const struct cli_settings *set = &r->cli->set;
	const char *id = r->cli->args.count > 0 ? r->cli->args.items[0] : "/";
	json_auto_t *run = NULL;

	if (set->rebalance_cancel && (set->rebalance_dry_run || r->cli->args.count > 0))
		return pk_err_set(&r->err, PK_EINVAL,
				  "--cancel ends the whole run: give neither an id nor --dry-run");
	int rc = set->rebalance_cancel
			 ? remote_send(r, remote_scheduler, (struct request){ .method = "DELETE" },
				       &run, TARGET)
			 : remote_send(r, remote_scheduler, (struct request){ .method = "POST" },
				       &run, TARGET "?%sid=%s",
				       set->rebalance_dry_run ? "dryRun=true&" : "",
				       remote_encode(r, id));
	if (rc != 0 || follow(r, &run) != 0)
		return r->err.code;
	if (set->json)
		doc_print(run);
	else if (set->rebalance_cancel)
		puts("no rebalancing is under way now");
	else
		print_run(run);
	return !set->rebalance_cancel && count_moves(run, "cancelled") > 0 ? CLI_FAILED : 0;
}
