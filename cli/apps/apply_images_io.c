/* Asks agents about the images of a Compose project, and completes its release. */
#include "cli/apps/apply_io.h"
#include "cli/compose/adapt.h"
#include "cli/compose/keys.h"
#include "cli/compose/unchecked.h"
#include "cli/tasks/task_io.h"

#define AGENTS_ASKED_MAX 3 /* for one image; machines can differ in their logins and processors */
#define INSPECT_MS       60000

static const json_t *recorded_facts(const struct apply *a, const char *image)
{
	return json_object_get(value_at(a->before, "release.images"), image);
}

/* Somebody may have built another image under that name. */
static bool may_have_changed(const json_t *facts)
{
	return value_flag(facts, "engine") && value_at(facts, "pinned") == NULL;
}

static bool runs_local_copy(const struct apply *a, const json_t *service)
{
	return value_is(service, "pull_policy", "never") ||
	       (may_have_changed(recorded_facts(a, value_str(service, "image"))) &&
		!value_is(service, "pull_policy", "always"));
}

static int ask_agent(struct apply *a, const json_t *agent, const json_t *service, json_t **facts)
{
	struct peer peer;

	if (agent_address(a->remote, agent, &peer) != 0)
		return a->remote->err.code;
	return remote_send_to(a->remote, &peer, (struct request){ .timeout_ms = INSPECT_MS }, facts,
			      "/paddock/images?path=%s%s%s&name=%s", a->release.group,
			      runs_local_copy(a, service) ? "&local=true" : "",
			      adapt_needs_engine(service) ? "&engine=true" : "",
			      remote_encode(a->remote, value_str(service, "image")));
}

/* Adds the service's image to a->images. Returns PK_EAUTH if the user may not run it, PK_EAGAIN if no agent has reached
 * its registry, and PK_ESTATE if none has read it. */
static int inspect(struct apply *a, const json_t *agents, const json_t *service, struct pk_err *why)
{
	size_t failed = 0, unreached = 0;

	pk_err_set(why, PK_ESTATE, "you can see no active agent that runs images");
	DOC_EACH (agent, agents) {
		json_auto_t *facts = NULL;

		if (!value_flag(agent.at, "active") || failed == AGENTS_ASKED_MAX)
			continue;
		if (ask_agent(a, agent.at, service, &facts) == 0 &&
		    json_object_set(a->images, value_str(service, "image"), facts) == 0)
			return 0;
		if (a->remote->status == 403)
			return PK_EAUTH;
		unreached += a->remote->status == 424;
		if (a->remote->status != 404 && a->remote->status != 501 && failed++ == 0)
			pk_err_set(why, PK_ESTATE, "%s: %s", value_str(agent.at, "hostname"),
				   a->remote->err.text);
	}
	return unreached > 0 && unreached == failed ? PK_EAGAIN : PK_ESTATE;
}

/* Nothing tells which volumes such an image has, so each of its services must do without them. */
static void refuse_unread(struct apply *a, struct project *p, const char *image, const char *why)
{
	DOC_MEMBERS (value_at(a->release.model, "services"), ignored, service) {
		bool is_local = value_is(service, "pull_policy", "never");

		if (value_is(service, "image", image) &&
		    !(is_local &&
		      json_is_false(value_at(service, "x-paddock.keep_unnamed_volumes"))))
			project_problem(
				p, keys_place(service, "image"), "%s cannot be read: %s. %s", image,
				why,
				is_local ? "Give each of its VOLUMEs a named volume, and add "
					   "x-paddock: {keep_unnamed_volumes: false}"
					 : "If the machines have the image already, add "
					   "pull_policy: never");
	}
}

/* As in Compose, a tag stands for the same image until the file asks to pull it. */
static int gather_image(struct apply *a, struct project *p, const json_t *agents,
			const json_t *service)
{
	const char *image = value_str(service, "image");
	const json_t *recorded = recorded_facts(a, image);
	bool pulls = value_is(service, "pull_policy", "always");
	struct pk_err why = PK_ERR_INIT;

	if (json_object_get(a->images, image) == NULL)
		json_object_set(a->images, image, (json_t *)recorded);
	if ((recorded != NULL && !pulls && !may_have_changed(recorded)) ||
	    !value_set_add(a->asked, image))
		return 0;
	cli_progress("inspecting %s", image);
	int rc = inspect(a, agents, service, &why);

	cli_progress_end();
	if (rc == 0)
		value_set_add(a->asked, value_str(json_object_get(a->images, image), "pinned"));
	else if (rc == PK_EAGAIN && a->remote->cli->set.apply_dry_run)
		unchecked_add(a->unchecked,
			      "the image %s exists, and which volumes it has. The release is "
			      "refused until an agent reaches its registry (%s)",
			      image, why.text);
	else if (rc != PK_EAUTH && (recorded == NULL || pulls))
		refuse_unread(a, p, image, why.text);
	return rc == PK_EAUTH ? rc : 0;
}

static int ask_cluster(struct apply *a, struct project *p)
{
	json_auto_t *agents = NULL;

	a->images = json_object();
	if (remote_masters_of_scheduler(a->remote) != 0 || agent_list(a->remote, &agents) != 0)
		return a->remote->err.code;
	DOC_MEMBERS (value_at(a->release.model, "services"), ignored, service)
		if (gather_image(a, p, agents, service) != 0)
			return PK_EAUTH;
	return apply_settle_ports(a, p);
}

int apply_complete(struct apply *a, struct project *p)
{
	const struct cli_settings *set = &a->remote->cli->set;

	if (a->release.model == NULL)
		return set->apply_upgrade || set->apply_empty_volumes || set->apply_import_files
			       ? pk_err_set(&a->remote->err, PK_EINVAL,
					    "--upgrade, --empty-volumes and --import-files are "
					    "only for Compose files")
			       : 0;
	if (set->apply_render)
		project_note(p, "",
			     "on a cluster, the services also get their images' volumes and "
			     "checks; --dry-run --json shows them");
	else if (ask_cluster(a, p) != 0)
		return a->remote->err.code;
	if (!project_has_problems(p))
		adapt_release(&a->release, p,
			      &(struct adapt_input){ a->before, a->images, a->volumes,
						     set->apply_upgrade, set->apply_empty_volumes,
						     set->apply_import_files });
	return 0;
}
