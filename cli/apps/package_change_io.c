/* paddock package install, update, rollback and uninstall. */
#include "base/mem.h"
#include "cli/apps/app_balancer_io.h"
#include "cli/apps/app_io.h"
#include "cli/apps/app_preview_io.h"
#include "cli/apps/package_io.h"
#include "cli/machines/machine_io.h"
#include "cli/volumes/loss_io.h"

#define FAILURES_MAX 2 /* a first start may fail for a port that is still in use */

/* ---- waiting for the tasks ---- */

struct watch {
	const json_t *ids; /* of the service's apps */
	json_t *failed;    /* a set of task ids */
	const char *service, *advice;
};

/* The agent has then tried several times. Only a pull that was too slow goes on with the next task. */
static bool is_pull_failure(const char *message)
{
	return strstr(message, "Failed to pull image") != NULL &&
	       strstr(message, "--docker_pull_timeout") == NULL;
}

static int refuse_image(struct remote *r, const struct watch *w, const json_t *app)
{
	cli_progress_end();
	cli_note("Let the agents reach that registry, or give them a mirror or a login: "
		 "agent.paddock.registryMirrors, agent.docker_config.");
	if (value_is(app, "labels.DCOS_PACKAGE_SOURCE", "builtin:paddock"))
		cli_note("Or run paddock package update %s --force --set service.image=IMAGE with "
			 "an image "
			 "that they reach. An empty IMAGE runs the agents' own programs.",
			 w->service);
	return pk_err_set(
		&r->err, PK_ESTATE, "%s has no image: %.300s. The scheduler keeps trying; %s",
		value_str(app, "id"), value_str(app, "lastTaskFailure.message"), w->advice);
}

static int watch_app(struct remote *r, struct watch *w, const char *id)
{
	json_auto_t *answer = NULL;

	if (app_get(r, id, "", &answer) != 0)
		return 0; /* the deployment tells what became of it */
	const json_t *failure = value_at(answer, "app.lastTaskFailure");
	if (!value_is(failure, "version", value_str(answer, "app.version")))
		return 0;
	if (is_pull_failure(value_str(failure, "message")))
		return refuse_image(r, w, value_at(answer, "app"));
	json_auto_t *when = json_sprintf("%s %s", value_str(failure, "taskId"),
					 value_str(failure, "timestamp"));
	value_set_add(w->failed, json_string_value(when));
	if (json_object_size(w->failed) < FAILURES_MAX)
		return 0;
	cli_progress_end();
	app_note_last_lines(r, value_str(failure, "taskId"));
	return pk_err_set(&r->err, PK_ESTATE,
			  "the tasks of %s fail: %.200s. The scheduler keeps trying; %s", id,
			  value_str(failure, "message"), w->advice);
}

static int watch_apps(struct remote *r, void *owner)
{
	struct watch *w = owner;
	int rc = 0;

	DOC_EACH (id, w->ids)
		if (rc == 0 && json_is_string(id.at))
			rc = watch_app(r, w, json_string_value(id.at));
	return rc;
}

/* The note comes before the wait, because members that cannot reach each other never become ready. */
static void note_firewall(struct remote *r, const json_t *ids)
{
	json_auto_t *apps = json_array();

	DOC_EACH (id, machine_has_firewall() ? ids : NULL) {
		json_auto_t *shown = NULL;

		if (json_is_string(id.at) && app_get(r, json_string_value(id.at), "", &shown) == 0)
			json_array_append(apps, value_at(shown, "app"));
	}
	machine_note_fixed_ports(apps);
}

static int follow(struct remote *r, const json_t *answer, const char *done, const char *advice)
{
	json_auto_t *failed = json_object();
	struct watch w = { value_at(answer, "appIds"), failed, value_str(answer, "appId"), advice };
	const struct app_wait wait = { value_str(answer, "marathonDeploymentId"), NULL, watch_apps,
				       &w };

	note_firewall(r, w.ids);
	int rc = app_follow(r, &wait, w.service, done);

	DOC_EACH (id, r->cli->set.no_wait ? NULL : w.ids) {
		json_auto_t *shown = NULL;

		if (rc == 0 && json_is_string(id.at) &&
		    app_get(r, json_string_value(id.at), "", &shown) == 0 &&
		    value_at(shown, "app.labels.HAPROXY_GROUP") != NULL)
			rc = app_check_balancer_ports(r, value_at(shown, "app"));
	}
	return rc;
}

/* ---- installing ---- */

static int report_dry_run(struct remote *r, const json_t *answer)
{
	const json_t *fits = value_at(answer, "fit.fits");
	const char *reason = value_str(answer, "fit.reason");

	doc_print(r->cli->set.json ? answer : value_at(answer, "marathonJson"));
	DOC_EACH (secret, value_at(answer, "secrets"))
		cli_note("the secret %s would be generated, unless it exists",
			 value_str(secret.at, "name"));
	if (json_is_false(fits))
		return pk_err_set(&r->err, PK_ESTATE, "it does not fit the cluster now: %s",
				  reason);
	cli_note("%s: %s; nothing was changed",
		 fits != NULL ? "it fits the cluster now" : "whether it fits was not checked",
		 reason);
	return 0;
}

int cmd_package_install(struct remote *r)
{
	json_t *request = package_request(r);
	json_auto_t *answer = NULL;

	if (request == NULL)
		return PK_EINVAL;
	json_object_set_new(request, "dryRun", json_boolean(r->cli->set.package_dry_run));
	int rc = package_ask(r, "/package/install", request, &answer);
	if (rc != 0 || r->cli->set.package_dry_run)
		return rc != 0 ? rc : report_dry_run(r, answer);
	pk_text_auto_t *done = pk_asprintf("runs %s %s", value_str(answer, "packageName"),
					   value_str(answer, "packageVersion"));
	rc = follow(r, answer, done,
		    "paddock package update --force changes options, and uninstall removes it");
	if (rc == 0 && !r->cli->set.json)
		package_say_lines(value_str(answer, "postInstallNotes"));
	return rc;
}

/* ---- updating ---- */

/* Takes the request. It is sent twice: for the difference, and then for the change that was shown. */
static int change(struct remote *r, json_t *request, const char *done)
{
	const struct cli_settings *set = &r->cli->set;
	json_auto_t *body = request, *preview = NULL, *answer = NULL;

	json_object_set_new(body, "force", json_boolean(set->package_force));
	json_object_set_new(body, "dryRun", json_true());
	int rc = package_ask(r, "/cosmos/service/update", json_incref(body), &preview);
	bool is_same = value_count(preview, "difference") == 0;
	if (rc == 0 && set->json && (set->package_dry_run || is_same))
		doc_print(value_at(preview, "difference"));
	DOC_EACH (each, set->json ? NULL : value_at(preview, "difference")) {
		const char *path = value_str(each.at, "path");

		app_show_value(r->cli, "-", path, json_object_get(each.at, "before"));
		app_show_value(r->cli, "+", path, json_object_get(each.at, "after"));
	}
	if (rc == 0 && is_same && !set->json)
		cli_say("%s is up to date", value_str(preview, "appId"));
	if (rc != 0 || is_same || set->package_dry_run ||
	    (rc = loss_ask(r, set->package_yes, "This deploys the change.")) != 0)
		return rc;
	json_object_del(body, "dryRun");
	json_object_set(body, "stamp", value_at(preview, "stamp"));
	if (value_flag(body, "latest"))
		json_object_set(body, "packageVersion", value_at(preview, "packageVersion"));
	rc = package_ask(r, "/cosmos/service/update", json_incref(body), &answer);
	return rc == 0 ? follow(r, answer, done, "paddock package rollback undoes the change") : rc;
}

int cmd_package_update(struct remote *r)
{
	json_t *request = package_request(r);
	bool replaces = r->cli->set.package_replace;

	if (request == NULL)
		return PK_EINVAL;
	json_object_set_new(request, "replace", json_boolean(replaces));
	json_object_set_new(request, "latest",
			    json_boolean(!replaces && r->cli->set.package_options == NULL &&
					 value_at(request, "options") == NULL));
	return change(r, request, "is updated");
}

int cmd_package_rollback(struct remote *r)
{
	json_t *request = package_request(r);

	json_object_set_new(request, "rollback", json_true());
	return change(r, request, "is rolled back");
}

/* ---- uninstalling ---- */

int cmd_package_uninstall(struct remote *r)
{
	const struct cli_settings *set = &r->cli->set;
	json_auto_t *answer = NULL;
	int rc = set->package_volumes
			 ? loss_ask(r, set->package_yes, "This destroys the service's volumes.")
			 : 0;

	if (rc == 0)
		rc = package_ask(r, "/package/uninstall",
				 json_pack("{so sb sb so*}", "packageName",
					   value_string(r->cli->args.items[0]), "all",
					   set->package_all, "deleteVolumes", set->package_volumes,
					   "frameworkId", value_string(set->package_framework)),
				 &answer);
	if (rc == 0 && set->json)
		doc_print(value_at(answer, "results"));
	DOC_EACH (each, value_at(answer, "results")) {
		if (value_flag(each.at, "unfinished"))
			rc = pk_err_set(&r->err, PK_ESTATE, "%s is only partly removed",
					value_str(each.at, "appId"));
		if (set->json || value_flag(each.at, "unfinished"))
			continue;
		cli_say("%s is uninstalled", value_str(each.at, "appId"));
		package_say_lines(value_str(each.at, "postUninstallNotes"));
	}
	return rc;
}
