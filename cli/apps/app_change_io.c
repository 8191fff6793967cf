/*
 * paddock app deploy, scale, resize, restart, rollback, rm, pause, resume and approve: each sends one change
 * and then follows its deployment.
 */
#include <stdio.h>

#include "base/mem.h"
#include "cli/apps/app_balancer_io.h"
#include "cli/apps/app_group_io.h"
#include "cli/apps/app_io.h"
#include "cli/apps/app_preview_io.h"
#include "cli/apps/release_io.h"
#include "cli/files_io.h"
#include "cli/machines/machine_io.h"
#include "cli/tasks/scalars.h"
#include "cli/volumes/loss_io.h"

#define INSTANCES_MAX 1000000

/* ---- following a deployment ---- */

static void report(const json_t *deployment, const char *subject, const char *done)
{
	if (value_is(deployment, "state", "awaitingApproval"))
		cli_say("%s waits for paddock app approve, or rollback", subject);
	else if (value_is(deployment, "state", "paused"))
		cli_say("%s is paused until paddock app resume", subject);
	else if (value_is(deployment, "state", "ended"))
		cli_say("%s: the deployment has ended", subject);
	else
		cli_say("%s %s", subject, done);
}

int app_follow(struct remote *r, const struct app_wait *w, const char *subject, const char *done)
{
	const struct cli_settings *set = &r->cli->set;
	json_auto_t *deployment = NULL;

	if (set->no_wait && set->json)
		doc_print_line(json_pack("{s:s}", "id", w->deployment));
	else if (set->no_wait)
		cli_say("%s: deployment %s has begun", subject, w->deployment);
	if (set->no_wait)
		return 0;
	int rc = app_wait(r, w, &deployment);
	if (value_at(deployment, "state") == NULL)
		return rc;
	if (set->json)
		doc_print(deployment);
	else if (rc == 0)
		report(deployment, subject, done);
	if (rc == PK_ESTATE && w->watch == NULL && !value_is(deployment, "state", "failed"))
		cli_note("the scheduler keeps trying until you deploy a correction, or run paddock "
			 "app rollback");
	return rc;
}

/* ---- sending a change ---- */

struct change {
	const char *method;
	char *target;               /* taken */
	const json_t *body;         /* may be NULL */
	const char *subject, *done; /* "/web", "is scaled" */
	app_watch_f *watch;         /* may be NULL; its owner is the id of the deployment */
	/* NULL, or an array of the ids whose definitions the change replaces. Such a change also replaces a deployment in
	 * which they fail. */
	const json_t *defined;
};

int app_refuse_busy(struct remote *r, const char *subject)
{
	return pk_err_set(&r->err, PK_ESTATE,
			  "%s is being deployed: wait, or replace that deployment with --force",
			  subject);
}

static const char *kind_of(const json_t *definition)
{
	if (value_at(definition, "containers") != NULL)
		return "pods";
	if (value_at(definition, "apps") != NULL || value_at(definition, "groups") != NULL ||
	    value_at(definition, "enforceRole") != NULL)
		return "groups";
	return "apps";
}

/* Returns owned: the ids of the apps and pods that a deployment or a dry run removes. */
static json_t *removals_of(const json_t *plan)
{
	json_t *ids = json_array();

	DOC_EACH (step, value_at(plan, "steps")) {
		DOC_EACH (action, value_at(step.at, "actions")) {
			if (value_is(action.at, "action", "StopApplication") ||
			    value_is(action.at, "action", "StopPod"))
				json_array_append_new(ids, json_string(value_text_or(
								   action.at, "app",
								   value_str(action.at, "pod"))));
		}
	}
	return ids;
}

/* A group's lists replace those that it had, which removes every member that they leave out. */
static void note_removals(struct remote *r, const char *id)
{
	json_auto_t *deployment = NULL;

	pk_ignore(app_read_deployment(r, id, &deployment), "the change is made all the same");
	json_auto_t *ids = removals_of(deployment);
	DOC_EACH (each, ids)
		cli_note("this deployment removes %s", json_string_value(each.at));
}

/* Fails if the scheduler would destroy volumes with the members that the group leaves out. */
static int check_group(struct remote *r, const json_t *group)
{
	json_auto_t *plan = NULL;
	int rc = app_scheduler_has(r, "keep_volumes");

	if (rc != 0)
		return rc < 0 ? rc : 0;
	rc = app_ask(r, "groups", value_str(group, "id"),
		     (struct request){ .method = "PUT", .target = "?dryRun=true", .json = group },
		     &plan);
	json_auto_t *ids = removals_of(plan);
	if (rc == 0)
		return app_refuse_loss(r, ids);
	doc_note_faults(plan);
	return rc;
}

static int send_change(struct remote *r, struct change c)
{
	pk_text_auto_t *target = c.target;
	const struct request request = { .method = c.method, .target = target, .json = c.body };
	json_auto_t *answer = NULL;
	int rc = remote_scheduler(r, &request, &answer);

	if (r->status == 409 && c.defined != NULL && app_corrects_failure(r, answer, c.defined)) {
		cli_note("this replaces a deployment that is failing");
		json_decrefp(&answer);
		/* The last parameter of change_target is force. */
		rc = remote_send(r, remote_scheduler, request, &answer, "%.*s=true",
				 (int)(strrchr(target, '=') - target), target);
	}
	pk_text_auto_t *id = pk_strdup(value_text_or(answer, "deploymentId", r->deployment_id));
	doc_note_faults(answer);
	app_note_kept(answer);
	if (rc != 0)
		return value_count(answer, "deployments") > 0 ? app_refuse_busy(r, c.subject) : rc;
	if (strcmp(kind_of(c.body), "groups") == 0)
		note_removals(r, id);
	machine_note_fixed_ports(c.body);
	return app_follow(r, &(struct app_wait){ id, c.defined, c.watch, id }, c.subject, c.done);
}

static char *change_target(const struct remote *r, const char *kind, const char *id,
			   const char *rest)
{
	pk_text_auto_t *query = pk_asprintf("%sforce=%s", rest,
					    r->cli->set.force_deploy ? "true" : "false");

	return app_target(kind, id, query);
}

/* The app of the first argument. It is looked up first, for a PUT would create a mistyped one. */
static int change_app(struct remote *r, const char *method, const char *rest, const json_t *body,
		      const char *done)
{
	const char *id = r->cli->args.items[0];

	if (app_get(r, id, "", NULL) != 0)
		return r->err.code;
	return send_change(r, (struct change){ method, change_target(r, "apps", id, rest), body, id,
					       .done = done });
}

/* ---- the commands ---- */

/* Marathon ignores dryRun for an app and makes the change, so the scheduler is asked first what it is. */
static int preview(struct remote *r, const json_t *definition)
{
	json_auto_t *answer = NULL;
	int rc = app_require(r, "keep_volumes",
			     "this scheduler cannot show a preview; Paddock's can");

	if (rc != 0)
		return rc;
	rc = app_ask(r, kind_of(definition), value_str(definition, "id"),
		     (struct request){ .method = "PUT",
				       .target = "?dryRun=true&definitions=true&partialUpdate="
						 "false&keepVolumes=true&force=true",
				       .json = definition },
		     &answer);
	doc_note_faults(answer);
	if (rc == 0)
		app_print_plan(r, answer);
	return rc;
}

int app_deploy(struct remote *r, json_t *definition, const char *done)
{
	const char *id = value_str(definition, "id"), *kind = kind_of(definition);
	bool several = json_is_array(definition);

	if (*id == '\0' && value_at(definition, "services") != NULL)
		return pk_err_set(&r->err, PK_ESTATE,
				  "this is a Compose file: give it to paddock apply");
	if (!several && *id == '\0')
		return pk_err_set(
			&r->err, PK_ESTATE,
			"the definition has no \"id\": write {\"id\": \"web\", \"cmd\": ...}");
	/* With a version Marathon would go back to it; a saved answer has one by accident. */
	json_object_del(definition, "version");
	json_auto_t *ids = several ? json_array() : json_pack("[s]", id);
	DOC_EACH (app, definition) {
		json_object_del(app.at, "version");
		json_array_append(ids, value_at(app.at, "id"));
	}
	if (r->cli->set.package_dry_run)
		return preview(r, definition);
	if (strcmp(kind, "groups") == 0 && check_group(r, definition) != 0)
		return r->err.code;
	char *target = change_target(r, kind, id, "?partialUpdate=false&keepVolumes=true&");
	return send_change(r, (struct change){ "PUT", target, definition, several ? "the list" : id,
					       done, .defined = ids });
}

int cmd_app_deploy(struct remote *r)
{
	json_auto_t *file = file_read_definition(r->cli->args.items[0], &r->err);

	if (file == NULL)
		return PK_ESTATE;
	/* The answers of GET /v2/apps/ID and GET /v2/apps are taken as they were saved. */
	json_t *inner = value_at(file, value_at(file, "app") != NULL ? "app" : "apps");
	json_t *definition = inner != NULL && value_at(file, "id") == NULL ? inner : file;
	int rc = app_deploy(r, definition, "is deployed");

	if (rc == 0 && !r->cli->set.package_dry_run)
		app_note_balancer_problems(r, definition);
	return rc;
}

static int scale_one(struct remote *r)
{
	const char *text = r->cli->args.items[1];
	long count = strtol(text, NULL, 10);

	if (*text == '\0' || text[strspn(text, "0123456789")] != '\0' || count > INSTANCES_MAX)
		return pk_err_set(&r->err, PK_EINVAL, "%s is no number of instances from 0 to %d",
				  text, INSTANCES_MAX);
	json_auto_t *body = json_pack("{s:i}", "instances", (int)count);
	return change_app(r, "PUT", "?", body, "is scaled");
}

int cmd_app_scale(struct remote *r)
{
	return app_for_each(r, scale_one);
}

/* Adds the app's limits to `size`. A limit follows its request if it has equalled it, or would lie below it. */
static int add_limits(struct remote *r, json_t *size)
{
	json_auto_t *answer = NULL;
	int rc = app_get(r, r->cli->args.items[0], "", &answer);

	if (rc != 0)
		return rc;
	json_t *app = value_at(answer, "app"), *limits = value_at(app, "resourceLimits");

	DOC_MEMBERS (size, name, amount) {
		double limit = value_real(limits, name);

		if (limit > 0 &&
		    (limit == value_real(app, name) || limit < json_number_value(amount)))
			json_object_set(limits, name, amount);
	}
	if (json_object_size(limits) > 0)
		json_object_set(size, "resourceLimits", limits);
	return 0;
}

static int resize_one(struct remote *r)
{
	const struct cli_settings *set = &r->cli->set;
	json_auto_t *size = json_object();

	if ((set->resize_cpus != NULL &&
	     scalars_set(size, "cpus", set->resize_cpus, &r->err) != 0) ||
	    (set->resize_mem != NULL && scalars_set(size, "mem", set->resize_mem, &r->err) != 0))
		return r->err.code;
	if (json_object_size(size) == 0)
		return pk_err_set(&r->err, PK_EINVAL, "give --cpus, --mem or both");
	if (app_require(r, "resize_in_place",
			"this scheduler cannot resize running tasks: "
			"deploy the new size with a restart") != 0 ||
	    add_limits(r, size) != 0)
		return r->err.code;
	return change_app(r, "PUT", "?inPlace=true&", size, "is resized");
}

int cmd_app_resize(struct remote *r)
{
	return app_for_each(r, resize_one);
}

int app_restart(struct remote *r, const char *id)
{
	return send_change(r, (struct change){ "POST", change_target(r, "apps", id, "/restart?"),
					       .subject = id, .done = "is restarted" });
}

static int restart_one(struct remote *r)
{
	return change_app(r, "POST", "/restart?", NULL, "is restarted");
}

int cmd_app_restart(struct remote *r)
{
	return app_for_each(r, restart_one);
}

int cmd_app_proceed(struct remote *r)
{
	const char *id = r->cli->args.items[0];
	json_auto_t *answer = NULL;
	int rc = app_ask(r, "apps", id, (struct request){ .method = "POST", .target = "::proceed" },
			 &answer);

	if (rc == 0 && r->cli->set.json)
		doc_print(answer);
	else if (rc == 0 && value_int(answer, "number") >= 0)
		cli_say("member %d of %s waits no longer", (int)value_int(answer, "number"), id);
	else if (rc == 0)
		cli_say("the next instance of %s waits no longer", id);
	return rc;
}

/* Stops are a deployment's first step. Any later step belongs to the deployments that the removal has replaced. */
static int watch_removal(struct remote *r, void *id)
{
	json_auto_t *deployment = NULL;
	int rc = app_read_deployment(r, id, &deployment);

	return rc == 0 && value_int(deployment, "currentStep") > 1 ? APP_WATCH_DONE : rc;
}

/* Reads the app or pod of the first argument. `rest` follows its id. */
static int service_get(struct remote *r, bool is_pod, const char *rest, json_t **answer)
{
	return is_pod ? app_read(r, "pods", r->cli->args.items[0], rest, answer)
		      : app_get(r, r->cli->args.items[0], rest, answer);
}

int cmd_app_rm(struct remote *r)
{
	const struct cli_settings *set = &r->cli->set;
	const char *id = r->cli->args.items[0];
	const char *kind = set->group ? "groups" : set->pod ? "pods" : "apps";
	json_auto_t *service = NULL;

	if (*id == '\0')
		return pk_err_set(&r->err, PK_EINVAL, "the name is empty");
	int rc = set->group ? 0 : service_get(r, set->pod, "", &service);
	json_auto_t *members = rc == PK_ENOENT && !set->pod ? app_group_members(r, id) : NULL;
	if (members != NULL)
		return pk_err_set(&r->err, rc,
				  "%s is a group: add --group to remove all that is in it", id);
	if (rc == PK_ENOENT && app_has_kept(r, id))
		return pk_err_set(&r->err, rc,
				  "%s is removed already, and its volumes are kept: paddock volume "
				  "rm %s destroys them",
				  id, id);
	json_auto_t *ids = json_pack("[o]", value_string(id));
	bool keeps = set->group || set->keep_volumes;
	if (rc == 0 && keeps && (rc = app_scheduler_has(r, "keep_volumes")) == 0)
		rc = app_refuse_loss(r, ids);
	if (rc < 0)
		return rc;
	if (!keeps && loss_note_service(r, set->pod ? service : value_at(service, "app")) &&
	    loss_confirm(r, id) != 0)
		return r->err.code;
	char *target = app_target(kind, id, keeps ? "?force=true&keepVolumes=true" : "?force=true");
	rc = send_change(r, (struct change){ "DELETE", target, NULL, id, "is removed",
					     .watch = watch_removal });
	return rc == 0 && set->group && !set->no_wait ? release_await_removals(r, id) : rc;
}

static int read_version(struct remote *r, bool is_pod, const char *version, json_t **definition)
{
	pk_text_auto_t *rest = pk_asprintf("%sversions/%s", is_pod ? "::" : "/",
					   remote_encode(r, version));
	int rc = service_get(r, is_pod, rest, definition);

	json_object_del(*definition, "version");
	return rc;
}

/* A stored version without what scaling and restarting change. *definition is owned. */
static int read_definition(struct remote *r, bool is_pod, const char *version, json_t **definition)
{
	int rc = read_version(r, is_pod, version, definition);

	json_object_del(*definition, is_pod ? "scaling" : "instances");
	json_object_del(*definition, "versionInfo");
	return rc;
}

/* NULL when there is none. Versions are times that sort as text. */
static const char *version_before(const json_t *versions, const char *later)
{
	const char *best = NULL;

	DOC_EACH (each, versions) {
		const char *version = json_string_value(each.at);

		if (version != NULL && strcmp(version, later) < 0 &&
		    (best == NULL || strcmp(version, best) > 0))
			best = version;
	}
	return best;
}

/* The latest definition that differs from that of `version`. *previous is owned. */
static int read_previous(struct remote *r, bool is_pod, const char *version, json_t **previous)
{
	json_auto_t *list = NULL, *present = NULL;
	int rc = service_get(r, is_pod, is_pod ? "::versions" : "/versions", &list);

	if (rc == 0)
		rc = read_definition(r, is_pod, version, &present);
	for (bool same = true; rc == 0 && same; same = json_equal(*previous, present)) {
		json_decrefp(previous);
		version = version_before(is_pod ? list : value_at(list, "versions"), version);
		if (version == NULL)
			return pk_err_set(&r->err, PK_ESTATE, "%s has no earlier definition",
					  r->cli->args.items[0]);
		rc = read_definition(r, is_pod, version, previous);
	}
	return rc;
}

/* Unless a version is named, the app keeps its present size. */
static int go_back(struct remote *r, const json_t *app)
{
	const struct pk_strs *args = &r->cli->args;
	json_auto_t *body = NULL;

	if (args->count > 1) {
		body = json_pack("{s:o}", "version", value_string(args->items[1]));
		return change_app(r, "PUT", "?", body, "is rolled back");
	}
	if (read_previous(r, false, value_str(app, "version"), &body) != 0)
		return r->err.code;
	json_object_set(body, "instances", value_at(app, "instances"));
	return change_app(r, "PUT", "?partialUpdate=false&", body, "is rolled back");
}

/* *id borrows from *answer; NULL when no deployment is under way. */
static int find_deployment(struct remote *r, json_t **answer, const char **id)
{
	int rc = app_get(r, r->cli->args.items[0], "?embed=app.deployments", answer);

	*id = value_text(doc_last(value_at(*answer, "app.deployments")), "id");
	return rc;
}

/* Marathon can only roll back a whole deployment. */
static int check_alone(struct remote *r, const char *id)
{
	json_auto_t *all = NULL;
	int rc = remote_scheduler(r, &(struct request){ .target = "/v2/deployments" }, &all);
	const json_t *deployment = doc_find(all, "id", id);

	if (value_count(deployment, "affectedApps") + value_count(deployment, "affectedPods") > 1)
		return pk_err_set(
			&r->err, PK_ESTATE,
			"this scheduler would roll back the other apps of deployment %s too: "
			"name a VERSION and add --force",
			id);
	return rc;
}

/* Takes the app of the first argument out of the deployment `id`, and undoes only its change. */
static int undo_change(struct remote *r, const char *id)
{
	const char *app = r->cli->args.items[0];
	int has = app_scheduler_has(r, "keep_volumes");

	if (has < 0 || (has == 0 && check_alone(r, id) != 0))
		return r->err.code;
	pk_text_auto_t *rest = pk_asprintf("/changes?id=%s", remote_encode(r, app));
	return send_change(r, (struct change){ "DELETE",
					       app_target("deployments", id, has > 0 ? rest : ""),
					       .subject = app, .done = "is rolled back" });
}

/* Returns PK_ENOENT if the first argument names no pod. */
static int roll_back_pod(struct remote *r)
{
	const struct pk_strs *args = &r->cli->args;
	json_auto_t *pod = NULL, *deployments = NULL, *earlier = NULL;
	int rc = service_get(r, true, "", &pod);

	if (rc == PK_ENOENT)
		return pk_err_set(&r->err, rc,
				  "there is no app %s, and no such pod: see paddock app list",
				  args->items[0]);
	if (rc != 0 || remote_scheduler(r, &(struct request){ .target = "/v2/deployments" },
					&deployments) != 0)
		return r->err.code;
	DOC_EACH (each, deployments)
		if (args->count == 1 &&
		    value_lists(value_at(each.at, "affectedPods"), value_str(pod, "id")))
			return undo_change(r, value_str(each.at, "id"));
	rc = args->count > 1 ? read_version(r, true, args->items[1], &earlier)
			     : read_previous(r, true, value_str(pod, "version"), &earlier);
	if (args->count == 1)
		json_object_set(earlier, "scaling", value_at(pod, "scaling"));
	return rc == 0 ? app_deploy(r, earlier, "is rolled back") : rc;
}

int cmd_app_rollback(struct remote *r)
{
	if (r->cli->set.rollback_group)
		return app_roll_back_group(r);
	if (r->cli->set.rollback_dry_run)
		return pk_err_set(&r->err, PK_EINVAL,
				  "--dry-run needs --group; paddock app history APP shows the "
				  "changes of one app");
	json_auto_t *answer = NULL;
	const char *id;
	int rc = find_deployment(r, &answer, &id);

	if (rc != 0)
		return rc == PK_ENOENT ? roll_back_pod(r) : rc;
	if (id != NULL && r->cli->args.count == 1)
		return undo_change(r, id);
	return go_back(r, value_at(answer, "app"));
}

/* pause, resume and approve: the command's last word is the route's. */
int cmd_app_steer(struct remote *r)
{
	const char *app = r->cli->args.items[0], *id;
	pk_text_auto_t *verb = pk_asprintf("/%s", strrchr(r->cli->command, ' ') + 1);
	json_auto_t *answer = NULL;
	int rc = find_deployment(r, &answer, &id);
	json_auto_t *members = rc == PK_ENOENT ? app_group_members(r, app) : NULL;

	if (rc != 0 && members == NULL)
		return rc;
	DOC_EACH (member, members) {
		const char *own = value_text(doc_last(value_at(member.at, "deployments")), "id");

		if (own != NULL && id != NULL && strcmp(own, id) != 0)
			return pk_err_set(&r->err, PK_ESTATE,
					  "%s has several deployments: name one app", app);
		id = own != NULL ? own : id;
	}
	if (id == NULL)
		return pk_err_set(&r->err, PK_ESTATE, "no deployment of %s is under way", app);
	rc = app_ask(r, "deployments", id, (struct request){ .method = "POST", .target = verb },
		     NULL);
	return rc == 0 ? app_follow(r, &(struct app_wait){ .deployment = id }, app, "is deployed")
		       : rc;
}
