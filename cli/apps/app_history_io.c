/* paddock app history, and the rollback of a whole group. */
#include "base/mem.h"
#include "cli/apps/app_io.h"
#include "cli/apps/app_preview_io.h"
#include "cli/apps/masking.h"
#include "cli/apps/release_io.h"
#include "cli/table.h"

#define DETAILED_MAX 10 /* the newest entries, whose differences are shown */

/* Reads the list, or with `version` that one entry with its definitions. *answer is owned. */
static int read_history(struct remote *r, const char *version, json_t **answer)
{
	const char *id = r->cli->args.items[0];

	if (id[strspn(id, "/")] == '\0')
		return pk_err_set(&r->err, PK_EINVAL, "name an app, a pod or a group below /");
	pk_text_auto_t *query = version != NULL
					? pk_asprintf("?version=%s", remote_encode(r, version))
					: NULL;
	int rc = app_read(r, "history", id, query != NULL ? query : "", answer);

	DOC_EACH (entry, value_at(*answer, "history"))
		masking_hide_changes(NULL, entry.at);
	return rc;
}

static void show_entry(const struct cli *c, const json_t *entry)
{
	cli_say("%s  by %s  %s%s", value_str(entry, "version"),
		value_text_or(entry, "author", "the scheduler"), value_str(entry, "state"),
		value_flag(entry, "rollback") ? ", a rollback" : "");
	DOC_EACH (change, value_at(entry, "changes")) {
		cli_say("  %s %s", value_str(change.at, "id"), value_str(change.at, "action"));
		if (value_at(change.at, "from") != NULL)
			app_show_difference(c, value_at(change.at, "from"),
					    value_at(change.at, "to"));
	}
}

/* ---- the releases of a project ---- */

/* Returns the answer of GET /v2/releases for the first argument, owned; or NULL unless that is a project. */
static json_t *read_project(struct remote *r)
{
	json_auto_t *answer = NULL;

	pk_ignore(app_read(r, "releases", r->cli->args.items[0], "", &answer),
		  "the next request reports a failure");
	return value_count(answer, "releases") > 0 ? json_incref(answer) : NULL;
}

/* Returns the release that the second argument names by its number or its time, or NULL. */
static const json_t *named_release(const struct remote *r, const json_t *project)
{
	const char *name = r->cli->args.count > 1 ? r->cli->args.items[1] : "";
	char *end;
	long long number = strtoll(name, &end, 10);

	DOC_EACH (each, value_at(project, "releases"))
		if (*end == '\0' ? value_int(each.at, "number") == number
				 : value_is(each.at, "startedAt", name))
			return each.at;
	return NULL;
}

static void show_releases(const json_t *project)
{
	struct table t = table_new("release started author result images");

	DOC_EACH (each, value_at(project, "releases")) {
		struct pk_buf result = PK_BUF_INIT, images = PK_BUF_INIT;

		pk_buf_add_str(&result,
			       value_int(each.at, "number") == value_int(project, "inForce")
				       ? "in force"
				       : value_str(each.at, "phase"));
		if (!value_is(each.at, "kind", "apply"))
			pk_buf_printf(&result, ", a %s", value_str(each.at, "kind"));
		if (value_at(each.at, "returnsTo") != NULL)
			pk_buf_printf(&result, " to %d", (int)value_int(each.at, "returnsTo"));
		DOC_EACH (image, value_at(each.at, "images"))
			pk_buf_printf(&images, "%s%s", image.index > 0 ? "," : "",
				      json_is_string(image.at) ? json_string_value(image.at) : "");
		table_cell(&t, "%d", (int)value_int(each.at, "number"));
		table_members(&t, each.at, "startedAt author");
		table_take(&t, &result);
		table_take(&t, &images);
	}
	table_print(&t, "");
}

static int show_release(struct remote *r, const char *group, const json_t *release)
{
	pk_text_auto_t *query = pk_asprintf("?definitions=true&number=%d",
					    (int)value_int(release, "number"));
	json_auto_t *answer = NULL;
	int rc = release_ask(r, group, (struct request){ .target = query }, &answer);

	if (rc != 0)
		return rc;
	masking_hide_changes(NULL, answer);
	if (r->cli->set.json) {
		doc_print(answer);
		return 0;
	}
	cli_say("release %d  %s  by %s  %s", (int)value_int(answer, "number"),
		value_str(answer, "startedAt"), value_text_or(answer, "author", "the scheduler"),
		value_str(answer, "phase"));
	if (value_at(answer, "reason") != NULL)
		cli_say("%s", value_str(answer, "reason"));
	app_show_preview(r->cli, answer, NULL);
	return 0;
}

/* ---- the commands ---- */

int cmd_app_history(struct remote *r)
{
	json_auto_t *project = read_project(r);
	const struct pk_strs *args = &r->cli->args;
	const char *version = args->count > 1 ? args->items[1] : NULL;
	json_auto_t *answer = NULL;

	if (named_release(r, project) != NULL)
		return show_release(r, value_str(project, "id"), named_release(r, project));
	if (project != NULL && version == NULL && !r->cli->set.json) {
		show_releases(project);
		return 0;
	}
	if (read_history(r, version, &answer) != 0)
		return r->err.code;
	if (version != NULL && value_count(answer, "history") == 0)
		return pk_err_set(&r->err, PK_ESTATE,
				  "%s has no version %s: see paddock app history %s",
				  args->items[0], version, args->items[0]);
	json_object_set(answer, "releases", value_at(project, "releases"));
	if (r->cli->set.json) {
		doc_print(answer);
		return 0;
	}
	if (value_count(answer, "history") == 0)
		cli_note("none of the stored deployments (see --zk_max_versions) has changed %s",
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

static int cancel_release(struct remote *r, const json_t *project)
{
	const char *group = value_str(project, "id");
	const struct request cancel = { .method = "DELETE", .target = "" };
	json_auto_t *release = NULL;

	cli_note("release %d of %s has not ended, so it goes back",
		 (int)value_int(project, "running.number"), group);
	if (r->cli->set.rollback_dry_run)
		return 0;
	if (release_ask(r, group, cancel, &release) != 0 ||
	    (!r->cli->set.no_wait && release_await_end(r, group, &release) != 0))
		return r->err.code;
	release_report(r, group, release, "is rolled back");
	return 0;
}

static int roll_back_project(struct remote *r, const json_t *project)
{
	const struct cli_settings *set = &r->cli->set;
	const char *group = value_str(project, "id");
	const json_t *named = named_release(r, project);
	json_auto_t *body = json_pack("{sI}", "rollback", (json_int_t)value_int(named, "number")),
		    *plan = NULL, *release = NULL;

	if (r->cli->args.count > 1 && named == NULL)
		return pk_err_set(&r->err, PK_ESTATE,
				  "%s has no release %s: see paddock app history %s", group,
				  r->cli->args.items[1], group);
	if (named == NULL && value_at(project, "running") != NULL)
		return cancel_release(r, project);
	release_add_limits(r, body);
	int rc = release_ask(
		r, group,
		(struct request){ .method = "PUT", .target = "?dryRun=true", .json = body }, &plan);

	doc_note_faults(plan);
	if (rc != 0)
		return rc;
	cli_note("%s returns to its release %d", group, (int)value_int(plan, "returnsTo"));
	if (set->rollback_dry_run || !set->json)
		app_print_plan(r, plan);
	json_object_set(body, "rollback", value_at(plan, "returnsTo"));
	if (set->rollback_dry_run ||
	    (set->force_deploy && value_at(project, "running") != NULL &&
	     (rc = release_await_other(r, group, value_at(project, "running"), true)) != 0))
		return rc;
	rc = release_submit(r, group,
			    &(struct submission){ body, "", named == NULL || set->force_deploy },
			    &release);
	if (rc == 0 && (set->no_wait || (rc = release_watch(r, group, &release)) == 0))
		release_report(r, group, release, "is rolled back");
	return rc;
}

/* A group without releases returns to one of its versions. */
static int return_to(struct remote *r, const char *group, const char *version, bool force)
{
	json_auto_t *body = json_pack("{so}", "version", value_string(version)), *plan = NULL,
		    *answer = NULL;
	struct request put = { .method = "PUT", .json = body };

	put.target = "?keepVolumes=true&force=true&dryRun=true&definitions=true";
	int rc = app_ask(r, "groups", group, put, &plan);

	if (rc == 0 && (r->cli->set.rollback_dry_run || !r->cli->set.json))
		app_print_plan(r, plan);
	if (rc != 0 || r->cli->set.rollback_dry_run) {
		doc_note_faults(plan);
		return rc;
	}
	put.target = force ? "?keepVolumes=true&force=true" : "?keepVolumes=true";
	rc = app_ask(r, "groups", group, put, &answer);
	doc_note_faults(answer);
	app_note_kept(answer);
	if (r->status == 409)
		return app_refuse_busy(r, group);
	if (rc != 0)
		return rc;
	cli_note("%s returns to its version %s", group, version);
	return app_follow(r, &(struct app_wait){ .deployment = value_str(answer, "deploymentId") },
			  group, "is rolled back");
}

int app_roll_back_group(struct remote *r)
{
	json_auto_t *project = read_project(r);

	if (project != NULL)
		return roll_back_project(r, project);
	const struct pk_strs *args = &r->cli->args;
	json_auto_t *history = NULL, *group = NULL;
	int rc = app_read(r, "groups", args->items[0], "?embed=group.groups", &group);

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
