/* The commands that send bundles to nodes. An update goes on from wherever an earlier run stopped. */
#include <errno.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/mem.h"
#include "cli/machines/node_io.h"
#include "cli/machines/recovery_key_io.h"
#include "cli/machines/rollout.h"
#include "cli/tasks/drain.h"
#include "framework/placement/availability.h"
#include "seed/form.h"

#define MANIFEST_BYTES 4096   /* a bundle's first page: image/bundle.h */
#define SETTLE_MS      120000 /* for the others to recover from one node's reboot */

struct update {
	struct remote *remote;
	void *bundle; /* mapped */
	size_t bundle_bytes;
	json_t *manifest;
	const char *version;
	struct pk_strs nodes;
	json_t *statuses; /* in the order of nodes */
};

static int open_bundle(struct update *u, const char *path)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);

	if (fd < 0)
		return pk_err_sys(&u->remote->err, errno, "%s", path);
	off_t size = lseek(fd, 0, SEEK_END);
	void *map = size > MANIFEST_BYTES ? mmap(NULL, (size_t)size, PROT_READ, MAP_PRIVATE, fd, 0)
					  : MAP_FAILED;
	close(fd);
	if (map != MAP_FAILED) {
		u->bundle = map;
		u->bundle_bytes = (size_t)size;
		u->manifest = json_loadb(map, MANIFEST_BYTES, 0, NULL);
	}
	u->version = value_str(u->manifest, "version");
	return *u->version != '\0'
		       ? 0
		       : pk_err_set(&u->remote->err, PK_EINVAL, "%s is no update bundle", path);
}

static int open_update(struct update *u, const char *path)
{
	int rc = open_bundle(u, path);

	if (rc != 0 || value_at(u->manifest, "extension") == NULL)
		return rc;
	return pk_err_set(&u->remote->err, PK_EINVAL,
			  "%s is an extension: paddock node extend installs it", path);
}

static void update_release(struct update *u)
{
	if (u->bundle != NULL)
		munmap(u->bundle, u->bundle_bytes);
	json_decref(u->manifest);
	json_decref(u->statuses);
	pk_strs_release(&u->nodes);
}

static int order(struct update *u, const char *node, const char *method, const char *target)
{
	struct node_request q = { .method = method,
				  .target = target,
				  .timeout_ms = u->remote->cli->set.node_wait_ms };

	return node_ask(u->remote, node, q, NULL);
}

static int upload(struct update *u, const char *node, const char *target)
{
	const struct node_request q = {
		.method = "POST",
		.target = target,
		.body = pk_bytes(u->bundle, u->bundle_bytes),
		.upload = true,
		.timeout_ms = u->remote->cli->set.node_wait_ms,
	};

	return node_ask(u->remote, node, q, NULL);
}

static int install(struct update *u, const char *node)
{
	cli_say("%s: installing %s", node, u->version);
	return upload(u, node,
		      u->remote->cli->set.force_update ? "/v1/update?force" : "/v1/update");
}

/* Checks how the node's update has ended. Returns PK_EAGAIN while the outcome is open. */
static int judge(struct update *u, const char *node, const char *old_boot_id)
{
	struct pk_err *err = &u->remote->err;
	json_auto_t *status = node_status(u->remote, node);

	if (value_at(status, "slot") == NULL || value_is(status, "boot_id", old_boot_id))
		return pk_err_set(err, PK_EAGAIN, "%s is not back from its reboot", node);
	if (!value_is(status, "slot.version", u->version))
		return pk_err_set(
			err, PK_ESTATE,
			"%s went back to %s: %s failed; see paddock node logs %s paddock-node",
			node, value_str(status, "slot.version"), u->version, node);
	if (!value_is(status, "slot.state", "good"))
		return pk_err_set(err, PK_EAGAIN, "%s has %s on trial; %s", node, u->version,
				  value_flag(status, "healthy") ? "healthy"
								: value_str(status, "problem"));
	recovery_key_save(u->remote, node, status);
	return 0;
}

static int await_verdict(struct update *u, const char *node, const char *old_boot_id)
{
	struct remote *r = u->remote;
	int64_t deadline_ms = net_now_ms(r->loop) + r->cli->set.node_wait_ms;
	int rc;

	do
		rc = judge(u, node, old_boot_id);
	while (rc == PK_EAGAIN && node_wait_on(r, deadline_ms));
	cli_progress_end();
	if (rc == 0)
		cli_say("%s: runs %s", node, u->version);
	return rc == PK_EAGAIN ? PK_ETIMEDOUT : rc;
}

static int reboot_into(struct update *u, const char *node, const json_t *before)
{
	cli_say("%s: rebooting", node);
	int rc = order(u, node, "POST", "/v1/reboot");

	if (rc != 0 || u->remote->cli->set.no_wait)
		return rc;
	return await_verdict(u, node, value_str(before, "boot_id"));
}

static int check_bundle(struct update *u, const char *node, const json_t *status)
{
	struct pk_err *err = &u->remote->err;

	return rollout_check(status, u->manifest, err) == 0 ? 0 : pk_err_wrap(err, "%s", node);
}

static int update_alone(struct update *u, const char *node)
{
	json_auto_t *before = node_status(u->remote, node);

	if (before == NULL || check_bundle(u, node, before) != 0)
		return u->remote->err.code;
	if (value_is(before, "slot.version", u->version))
		return u->remote->cli->set.no_wait ? 0 : await_verdict(u, node, "");
	return install(u, node) == 0 ? reboot_into(u, node, before) : u->remote->err.code;
}

int cmd_node_update(struct remote *r)
{
	struct update u = { .remote = r };
	int rc = open_update(&u, r->cli->args.items[1]);

	if (rc == 0)
		rc = update_alone(&u, r->cli->args.items[0]);
	update_release(&u);
	return rc;
}

static int remove_extension(struct update *u, const char *node, const char *name)
{
	if (!form_spelled(name, FORM_ALNUM "-", UINT8_MAX))
		return pk_err_set(&u->remote->err, PK_EINVAL,
				  "%s: want the name of an extension, such as docker", name);
	pk_text_auto_t *target = pk_asprintf("/v1/extensions?name=%s", name);

	return order(u, node, "DELETE", target);
}

int cmd_node_extend(struct remote *r)
{
	const char *node = r->cli->args.items[0], *what = r->cli->args.items[1];
	struct update u = { .remote = r };
	int rc;

	if (r->cli->set.remove_extension)
		rc = remove_extension(&u, node, what);
	else if ((rc = open_bundle(&u, what)) == 0)
		rc = upload(&u, node, "/v1/extensions");
	if (rc == 0)
		cli_say("saved; in effect after: paddock node reboot %s", node);
	update_release(&u);
	return rc;
}

static int survey_once(struct update *u)
{
	json_array_clear(u->statuses);
	for (size_t i = 0; i < u->nodes.count; i++) {
		const char *node = u->nodes.items[i];
		json_t *status = node_status(u->remote, node);

		if (status == NULL)
			return u->remote->err.code;
		json_array_append_new(u->statuses, status);
		if (node_check_settled(node, status, &u->remote->err) != 0)
			return u->remote->err.code;
	}
	return 0;
}

/* Polls the nodes until all are healthy, for at most patience_ms. */
static int survey(struct update *u, int64_t patience_ms)
{
	int64_t deadline_ms = net_now_ms(u->remote->loop) + patience_ms;
	int rc;

	do
		rc = survey_once(u);
	while (rc != 0 && node_wait_on(u->remote, deadline_ms));
	cli_progress_end();
	return rc;
}

static int check_quorum(struct update *u)
{
	DOC_EACH (node, u->statuses)
		if (rollout_is_due(node.at, u->version) &&
		    !rollout_keeps_quorum(u->statuses, node.at))
			return pk_err_set(
				&u->remote->err, PK_ESTATE,
				"without %s, the named nodes are not a majority of the store: name "
				"all control machines, or accept a pause with paddock node update",
				u->nodes.items[node.index]);
	return 0;
}

/* Installing and draining take long, so the others are looked at again just before the reboot. */
static int reboot_if_safe(struct update *u, size_t index)
{
	if (survey(u, SETTLE_MS) != 0 || check_quorum(u) != 0)
		return u->remote->err.code;
	return reboot_into(u, u->nodes.items[index], json_array_get(u->statuses, index));
}

/* Ends the node's drain, also after a failure, whose code and text are kept. A node that rolled
 * back needs time to register. */
static int undrain(struct update *u, const char *node, int outcome)
{
	struct remote *r = u->remote;
	struct pk_err first = r->err;
	int64_t deadline_ms = net_now_ms(r->loop) + SETTLE_MS;
	int rc;

	do
		rc = order(u, node, "DELETE", "/v1/drain");
	while (rc == PK_ESTATE && node_wait_on(r, deadline_ms));
	cli_progress_end();
	if (rc != 0)
		cli_note("%s stays drained until paddock drain --undo", node);
	if (outcome == 0)
		return rc;
	r->err = first;
	return outcome;
}

/* Makes the node run paddock drain, and prints the lines of its output from the words `news` on, unless those are
 * NULL. *preview becomes the owned document that a dry run prints. */
static int ask_drain(struct update *u, const char *node, const char *news, json_t **preview)
{
	static const char *const wishes[] = { "auto", "keep", "stop" };
	const struct cli_settings *set = &u->remote->cli->set;
	pk_text_auto_t *target = pk_asprintf("/v1/drain?%sunreplaced=%s",
					     preview != NULL ? "dry_run&" : "",
					     wishes[set->unreplaced]);
	const struct node_request q = { .method = "PUT",
					.target = target,
					.timeout_ms = set->node_wait_ms };
	pk_buf_auto_t output = PK_BUF_INIT;
	int rc = node_ask(u->remote, node, q, &output);
	pk_strs_auto_t lines = pk_strs_split(pk_buf_str(&output), "\n");

	for (size_t i = 0; rc == 0 && i < lines.count; i++) {
		if (lines.items[i][0] == '{' && preview != NULL && *preview == NULL)
			*preview = json_loads(lines.items[i], 0, NULL);
		else if (news != NULL && strstr(lines.items[i], news) != NULL)
			cli_note("%s: %s", node, strstr(lines.items[i], news));
	}
	return rc;
}

/* `before` is a document as in framework/placement/availability.h. */
static int check_apps(struct update *u, size_t index, json_t *before)
{
	json_auto_t *baseline = availability_baseline(before), *preview = NULL;
	pk_buf_auto_t losses = PK_BUF_INIT;
	struct pk_err *err = &u->remote->err;

	if (ask_drain(u, u->nodes.items[index], NULL, &preview) != 0)
		return err->code;
	json_t *services = value_at(preview, "services");
	if (services == NULL)
		return pk_err_set(err, PK_ESTATE, "no scheduler tells which apps are healthy");
	if (availability_losses(baseline, services, true, &losses) > 0 ||
	    availability_not_back(before, services, &losses) > 0)
		return pk_err_set(err, PK_ESTATE, "%s", pk_buf_str(&losses));
	return 0;
}

/* The next node may have the only other instance of an app, so each app must first be as healthy as it was. */
static int await_apps(struct update *u, size_t index, json_t *before)
{
	struct remote *r = u->remote;
	int64_t deadline_ms = net_now_ms(r->loop) + r->cli->set.node_wait_ms;
	int rc;

	if (json_object_size(before) == 0)
		return 0;
	do
		rc = check_apps(u, index, before);
	while (rc != 0 && node_wait_on(r, deadline_ms));
	cli_progress_end();
	return rc == 0 ? 0
		       : pk_err_wrap(&r->err, "the update stops after %s", u->nodes.items[index]);
}

static bool is_out_of_service(const json_t *preview)
{
	return value_is(preview, "state", "drained") || value_is(preview, "state", "draining") ||
	       value_is(preview, "state", "deactivated");
}

static void note_held_members(const char *node, const json_t *preview)
{
	DOC_MEMBERS (value_at(preview, "services"), id, service)
		if (value_text(service, "held") != NULL)
			cli_note("%s: in %s, %s", node, id, value_text(service, "held"));
}

static int update_in_turn(struct update *u, size_t index)
{
	const char *node = u->nodes.items[index];
	struct pk_err *err = &u->remote->err;
	json_auto_t *preview = NULL;

	if (check_quorum(u) != 0 || install(u, node) != 0)
		return err->code;
	if (!value_flag(json_array_get(u->statuses, index), "agent"))
		return reboot_if_safe(u, index);
	cli_say("%s: draining", node);
	if (ask_drain(u, node, DRAIN_DOWNTIME, &preview) != 0)
		return pk_err_wrap(err, "drain");
	note_held_members(node, preview);
	if (ask_drain(u, node, DRAIN_UNREPLACED, NULL) != 0)
		return pk_err_wrap(err, "drain");
	int rc = reboot_if_safe(u, index);

	if (is_out_of_service(preview)) {
		cli_note("%s was drained before, and stays drained until paddock drain --undo",
			 node);
		return rc;
	}
	rc = undrain(u, node, rc);
	if (rc != 0)
		return rc;
	return await_apps(u, index, value_at(preview, "services"));
}

static void report(const struct update *u)
{
	size_t updated = 0;

	DOC_EACH (node, u->statuses) {
		if (value_flag(node.at, "packaged"))
			cli_say("%s: has the package, and was left alone",
				u->nodes.items[node.index]);
		else
			updated++;
	}
	cli_say("%zu of %zu nodes run %s", updated, u->nodes.count, u->version);
}

int cmd_cluster_update(struct remote *r)
{
	struct update u = { .remote = r, .statuses = json_array() };
	int rc = open_update(&u, r->cli->args.items[0]);

	if (rc == 0)
		rc = node_names(r, 1, &u.nodes);
	if (rc == 0)
		rc = survey(&u, r->timeout_ms);
	for (size_t i = 0; rc == 0 && i < u.nodes.count; i++)
		rc = check_bundle(&u, u.nodes.items[i], json_array_get(u.statuses, i));
	for (int next; rc == 0 && (next = rollout_next(u.statuses, u.version)) >= 0;) {
		rc = update_in_turn(&u, (size_t)next);
		if (rc == 0)
			rc = survey(&u, SETTLE_MS);
	}
	if (rc == 0)
		report(&u);
	update_release(&u);
	return rc;
}
