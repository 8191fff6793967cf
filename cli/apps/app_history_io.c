#include "cli/apps/app_history_io.h"

#include "base/mem.h"
#include "cli/apps/app_io.h"
#include "cli/apps/app_preview_io.h"
#include "cli/apps/apply_jobs_io.h"
#include "net/relay.h"

#define DETAILED_MAX 10 /* the newest entries, whose differences are shown */

/* Reads the list, or with `version` that one entry with its definitions. *answer is owned. */
static int read_history(struct remote *r, const char *version, json_t **answer)
{
	const char *id = r->cli->args.items[0];
	struct pk_buf query = PK_BUF_INIT;

	if (id[strspn(id, "/")] == '\0')
		return pk_err_set(&r->err, PK_EINVAL, "name an app, a pod or a group below /");
	if (version != NULL) {
		pk_buf_add_str(&query, "?version=");
		net_url_add(&query, version);
	}
	char *target = app_target("history", id, pk_buf_str(&query));
	int rc = remote_scheduler(r, &(struct request){ .target = target }, answer);

	free(target);
	pk_buf_release(&query);
	return rc;
}

static void show_entry(const struct cli *c, const json_t *entry)
{
	cli_say("%s  by %s  %s%s%s", value_str(entry, "version"),
		value_text_or(entry, "author", "the scheduler"), value_str(entry, "state"),
		value_flag(entry, "rollback") ? ", a rollback" : "",
		value_flag(entry, "partial") ? ", a step before a migration" : "");
	DOC_EACH (change, value_at(entry, "changes")) {
		cli_say("  %s %s", value_str(change.at, "id"), value_str(change.at, "action"));
		if (value_at(change.at, "from") != NULL)
			app_show_difference(c, value_at(change.at, "from"),
					    value_at(change.at, "to"));
	}
}

int cmd_app_history(struct remote *r)
{
	const struct pk_strs *args = &r->cli->args;
	const char *version = args->count > 1 ? args->items[1] : NULL;
	json_auto_t *answer = NULL;

	if (read_history(r, version, &answer) != 0)
		return r->err.code;
	if (version != NULL && value_count(answer, "history") == 0)
		return pk_err_set(&r->err, PK_ESTATE,
				  "%s has no version %s: see paddock app history %s",
				  args->items[0], version, args->items[0]);
	if (r->cli->set.json) {
		doc_print(answer);
		return 0;
	}
	if (value_count(answer, "history") == 0)
		cli_note("the deployments that the scheduler keeps (--zk_max_versions) do not "
			 "change %s",
			 args->items[0]);
	DOC_EACH (entry, value_at(answer, "history")) {
		json_auto_t *details = NULL;

		if (version == NULL && entry.index < DETAILED_MAX &&
		    read_history(r, value_str(entry.at, "version"), &details) != 0)
			return r->err.code;
		show_entry(r->cli, value_count(details, "history") > 0
					   ? doc_last(value_at(details, "history"))
					   : entry.at);
	}
	return 0;
}

/* Jobs follow at once, because the group has its earlier release from the moment that the change is accepted. */
static int return_to(struct remote *r, const char *group, const char *version, bool force)
{
	char *target = app_target("groups", group,
				  force ? "?keepVolumes=true&force=true" : "?keepVolumes=true");
	json_auto_t *body = json_pack("{so}", "version", value_string(version)), *answer = NULL;
	int rc = remote_scheduler(
		r, &(struct request){ .method = "PUT", .target = target, .json = body }, &answer);

	free(target);
	doc_note_faults(answer);
	app_note_kept(answer);
	if (r->status == 409)
		return pk_err_set(
			&r->err, PK_ESTATE,
			"%s is being deployed: wait, or replace that deployment with --force",
			group);
	if (rc != 0)
		return rc;
	cli_note("%s returns to its version %s", group, version);
	if (apply_restore_jobs(r, group) != 0)
		return pk_err_wrap(&r->err, "the services go back, but the jobs do not");
	return app_follow(r, value_str(answer, "deploymentId"), group, "is rolled back", NULL,
			  NULL);
}

int app_roll_back_group(struct remote *r)
{
	const struct pk_strs *args = &r->cli->args;
	char *target = app_target("groups", args->items[0], "?embed=group.groups");
	json_auto_t *history = NULL, *group = NULL;
	int rc = remote_scheduler(r, &(struct request){ .target = target }, &group);

	free(target);
	if (rc != 0 || read_history(r, NULL, &history) != 0)
		return r->err.code;
	const char *id = value_str(group, "id");

	if (args->count > 1)
		return return_to(r, id, args->items[1], r->cli->set.force_deploy);
	if (value_text(history, "previous") == NULL)
		return pk_err_set(
			&r->err, PK_ESTATE,
			"the scheduler has no earlier release of %s: apply the earlier files", id);
	return return_to(r, id, value_text(history, "previous"), true);
}
