/*
 * paddock events: the scheduler's event log.
 */
#include <inttypes.h>
#include <stdio.h>

#include "cli/apps/app_group_io.h"
#include "cli/local/local_io.h"
#include "cli/tasks/state.h"

#define POLL_MS       500
#define LINES_DEFAULT 20

static void print_event(const struct cli *c, json_t *event)
{
	json_auto_t *task = json_pack("{ss}", "id", value_str(event, "taskId"));
	struct short_id id = task_short_id(task);

	if (c->set.json)
		doc_print_line(json_incref(event));
	else
		cli_say("%.19sZ  %-7s  %s  %-8s  %s", value_str(event, "time"),
			value_flag(event, "warning") ? "warning" : "normal", value_str(event, "id"),
			id.text[0] != '\0' ? id.text : "-", value_str(event, "text"));
}

/* Prints the newest events after *cursor, and advances it. Returns their number, or a negative code. */
static int print_after(struct remote *r, const char *id, int64_t *cursor, int limit)
{
	json_auto_t *answer = NULL;

	int rc = remote_get(r, remote_scheduler, &answer,
			    "/v2/eventlog?after=%" PRId64 "&limit=%d&id=%s", *cursor, limit,
			    remote_encode(r, id));

	if (rc == PK_ENOENT)
		return pk_err_set(&r->err, PK_ESTATE,
				  "this scheduler keeps no events; Paddock's does");
	if (rc != 0)
		return rc;
	DOC_EACH (event, value_at(answer, "events"))
		print_event(r->cli, event.at);
	*cursor = value_int(answer, "cursor");
	return (int)value_count(answer, "events");
}

int cmd_events(struct remote *r)
{
	const struct cli *c = r->cli;
	const char *id = c->args.count > 0 ? c->args.items[0] : "/";
	int64_t cursor = 0;
	int rc = print_after(r, id, &cursor, c->set.lines >= 0 ? c->set.lines : LINES_DEFAULT);

	if (rc == 0 && !c->set.follow && (rc = app_check_exists(r, id)) == 0)
		cli_note("there are no recent events");
	for (bool was_away = false;
	     rc >= 0 && c->set.follow && fflush(stdout) == 0 && !ferror(stdout);) {
		local_pause(r->loop, POLL_MS);
		rc = print_after(r, id, &cursor, INT32_MAX);
		bool is_away = rc == PK_ETIMEDOUT || r->status >= 500;
		if (is_away && !was_away)
			cli_note("%s; trying again", r->err.text);
		was_away = is_away;
		rc = was_away ? 0 : rc;
	}
	return rc < 0 ? rc : 0;
}
