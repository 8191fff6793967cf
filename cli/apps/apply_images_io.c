/* Chooses the edition of a Compose project, and asks agents about its images. */
#include "base/encode.h"
#include "cli/apps/apply_io.h"
#include "cli/apps/apply_ports_io.h"
#include "cli/compose/edition.h"
#include "cli/compose/keys.h"
#include "cli/compose/unchecked.h"
#include "cli/tasks/task_io.h"

#define AGENTS_ASKED_MAX 3 /* for one image; machines can differ in their logins and processors */
#define INSPECT_MS       60000

static int ask_agent(struct apply *a, const json_t *agent, const char *image, json_t **facts)
{
	struct pk_buf target = PK_BUF_INIT;
	struct peer peer;

	if (agent_address(a->remote, agent, &peer) != 0)
		return a->remote->err.code;
	pk_buf_printf(&target, "/paddock/images?path=%s&name=", a->release.group);
	pk_percent_encode(image, PK_PERCENT_UNRESERVED, &target);
	int rc = remote_ask(
		a->remote, &peer,
		&(struct request){ .target = pk_buf_str(&target), .timeout_ms = INSPECT_MS },
		facts);

	pk_buf_release(&target);
	return rc;
}

/* Adds the image to a->images. Returns PK_ENOENT if no agent can inspect images, PK_EAUTH if the user
 * may not run it, PK_EAGAIN if none has reached its registry, and PK_ESTATE if none has read this one. */
static int inspect(struct apply *a, const json_t *agents, const char *image, struct pk_err *why)
{
	size_t asked = 0, failed = 0, unreached = 0;

	pk_err_set(why, PK_ESTATE, "you can see no active agent");
	DOC_EACH (agent, agents) {
		json_auto_t *facts = NULL;

		if (!value_flag(agent.at, "active") || failed == AGENTS_ASKED_MAX)
			continue;
		if (ask_agent(a, agent.at, image, &facts) == 0 &&
		    json_object_set(a->images, image, facts) == 0)
			return 0;
		if (a->remote->status == 403)
			return PK_EAUTH;
		asked++;
		unreached += a->remote->status == 424;
		if (a->remote->status != 404 && a->remote->status != 501 && failed++ == 0)
			pk_err_set(why, PK_ESTATE, "%s: %s", value_str(agent.at, "hostname"),
				   a->remote->err.text);
	}
	if (unreached > 0 && unreached == failed)
		return PK_EAGAIN;
	return asked > 0 && failed == 0 ? PK_ENOENT : PK_ESTATE;
}

/* As in Compose, a tag stands for the same image until the file asks to pull it. Returns PK_ENOENT as inspect does. */
static int gather_images(struct apply *a, struct project *p)
{
	const json_t *known = value_at(a->before, "release.images");
	json_auto_t *agents = NULL;
	const char *ignored;
	json_t *service;
	int rc = 0;

	if (remote_masters_of_scheduler(a->remote) != 0 ||
	    remote_master_list(a->remote, "/slaves", "slaves", &agents) != 0)
		return a->remote->err.code;
	json_object_foreach (value_at(a->release.model, "services"), ignored, service) {
		const char *image = value_str(service, "image");
		struct pk_err why = PK_ERR_INIT;

		if (json_object_get(a->images, image) == NULL)
			json_object_set(a->images, image, json_object_get(known, image));
		if (value_is(service, "pull_policy", "never") ||
		    (json_object_get(known, image) != NULL &&
		     !value_is(service, "pull_policy", "always")) ||
		    !value_set_add(a->asked, image))
			continue;
		cli_progress("inspecting %s", image);
		rc = inspect(a, agents, image, &why);
		cli_progress_end();
		if (rc == PK_ENOENT || rc == PK_EAUTH)
			return rc;
		if (rc == 0)
			value_set_add(a->asked,
				      value_str(json_object_get(a->images, image), "pinned"));
		else if (rc == PK_EAGAIN && a->remote->cli->set.apply_dry_run)
			unchecked_add(a->unchecked,
				      "the image %s exists, and which volumes it has. The release "
				      "is refused until an agent reaches its registry (%s)",
				      image, why.text);
		else
			project_problem(p, keys_place(service, "image"),
					"%s cannot be read: %s. If the machines have the image "
					"already, add pull_policy: never",
					image, why.text);
	}
	return 0;
}

/* Returns 1 or 0, or a negative code if the user may not make this release at all. */
static int scheduler_records_images(struct apply *a)
{
	json_auto_t *empty = json_pack("{s{s{}}}", "release", "images");
	const struct request q = { .method = "PUT", .target = "?dryRun=true", .json = empty };
	int rc = apply_ask(a, q, NULL);

	return rc == 0 ? 1 : a->remote->status == 422 ? 0 : rc;
}

/* Returns the edition, or a negative code. */
static int choose_edition(struct apply *a, struct project *p)
{
	enum edition present = edition_of(a->before);

	if (present == EDITION_1 && !a->remote->cli->set.apply_upgrade) {
		project_note(
			p, "",
			"%s runs as Paddock 0.2.0 made it: its images are not checked, a restart "
			"deletes the data in their VOLUMEs, and other projects can reach it. "
			"--upgrade gives it Docker's defaults, and restarts it",
			a->release.group);
		return EDITION_1;
	}
	int rc = scheduler_records_images(a);

	if (rc < 0)
		return rc;
	a->images = json_object();
	if (rc > 0 && (rc = gather_images(a, p)) != PK_ENOENT)
		return rc == 0 ? EDITION_2 : rc;
	if (present != EDITION_NONE)
		return pk_err_set(
			&a->remote->err, PK_ESTATE,
			"the cluster cannot inspect images: upgrade its schedulers and agents");
	project_note(
		p, "",
		"the cluster is too old to inspect images, or only a Docker Engine pulls them. "
		"They are not checked, and a restart deletes the data in their VOLUMEs");
	json_object_clear(a->asked);
	json_decref(a->images);
	a->images = NULL;
	return EDITION_1;
}

int apply_complete(struct apply *a, struct project *p)
{
	const struct cli_settings *set = &a->remote->cli->set;

	if (a->release.model == NULL)
		return set->apply_upgrade ? pk_err_set(&a->remote->err, PK_EINVAL,
						       "--upgrade is only for Compose files")
					  : 0;
	int edition = set->apply_render ? EDITION_1 : choose_edition(a, p);

	if (edition < 0)
		return edition;
	json_auto_t *volumes = NULL;

	if (!set->apply_render &&
	    remote_scheduler(a->remote, &(struct request){ .target = "/v2/volumes" }, &volumes) !=
		    0)
		return a->remote->err.code;
	if (set->apply_render)
		project_note(p, "",
			     "on a cluster, a new project also gets Docker's defaults and its "
			     "images' volumes; --dry-run --json shows them");
	else if (apply_settle_ports(a, p) != 0)
		return a->remote->err.code;
	if (!project_has_problems(p))
		edition_complete(&a->release, p,
				 &(struct edition_input){ edition, a->before, a->images,
							  set->apply_wait_ms,
							  value_at(volumes, "persistent") });
	return 0;
}
