/* paddock node settings and reboot: changing a node's settings, and waiting for the end of their trial. */
#include "cli/machines/node_settings_io.h"

#include <stdio.h>

#include "base/mem.h"
#include "cli/machines/image_io.h"
#include "cli/machines/node_io.h"
#include "seed/seed.h"

struct key_list {
	char text[400];
};

static struct key_list keys_at(const json_t *status, const char *path)
{
	struct key_list list = { "" };
	size_t len = 0;

	DOC_EACH (key, value_at(status, path))
		if (len < sizeof(list.text) && json_is_string(key.at))
			len += (size_t)snprintf(list.text + len, sizeof(list.text) - len, "%s%s",
						len > 0 ? ", " : "", json_string_value(key.at));
	return list;
}

void node_settings_note(const json_t *status)
{
	const char *name = value_str(status, "name");

	if (value_at(status, "settings.reverted") != NULL)
		cli_note("%s took back %s, because %s", name,
			 keys_at(status, "settings.reverted.keys").text,
			 value_str(status, "settings.reverted.reason"));
	if (value_count(status, "settings.trial") > 0)
		cli_note("%s has on trial: %s", name, keys_at(status, "settings.trial").text);
	if (value_count(status, "settings.next_boot") > 0)
		cli_note("%s has saved for its next boot: %s", name,
			 keys_at(status, "settings.next_boot").text);
}

/* Waits until a boot other than `old_boot` has no trial. The node need not answer all the time. */
static int await_verdict(struct remote *r, const char *node, const char *old_boot)
{
	int64_t deadline_ms = net_now_ms(r->loop) + r->cli->set.node_wait_ms;
	json_auto_t *status = NULL;
	bool is_over;

	do {
		json_decref(status);
		status = node_status(r, node);
		is_over = status != NULL && !value_is(status, "boot_id", old_boot) &&
			  value_count(status, "settings.trial") == 0;
		if (status != NULL && !is_over)
			pk_err_set(&r->err, PK_ETIMEDOUT, "%s: the trial goes on; %s", node,
				   value_flag(status, "healthy") ? "the node is healthy"
								 : value_str(status, "problem"));
	} while (!is_over && node_wait_on(r, deadline_ms));
	cli_progress_end();
	if (!is_over)
		return r->err.code;
	if (value_at(status, "settings.reverted") != NULL)
		return pk_err_set(&r->err, PK_ESTATE,
				  "%s took back %s, because %s. --no-trial saves settings whatever "
				  "the node's health is",
				  node, keys_at(status, "settings.reverted.keys").text,
				  value_str(status, "settings.reverted.reason"));
	cli_say("%s has kept the new settings", node);
	return 0;
}

static void print_warnings(const char *answer)
{
	pk_strs_auto_t lines = pk_strs_split(answer, "\n");

	for (size_t i = 0; i < lines.count; i++)
		if (seed_suffix(lines.items[i], SEED_WARNING) != NULL)
			cli_note("Warning: %s", seed_suffix(lines.items[i], SEED_WARNING));
}

int node_settings_send(struct remote *r, const char *node, struct pk_bytes lines)
{
	const struct cli *c = r->cli;
	pk_buf_auto_t answer = PK_BUF_INIT;
	pk_text_auto_t *target = pk_asprintf("/v1/settings?%s%s",
					     c->set.next_boot ? "later" : "now",
					     c->set.no_trial ? "&no_trial" : "");
	const struct node_request q = {
		.method = "PATCH", .target = target, .body = lines, .timeout_ms = NODE_TOOLS_MS
	};
	int rc = node_ask(r, node, q, &answer);

	print_warnings(pk_buf_str(&answer));
	return rc;
}

static void tell_of_boot(const char *node, const json_t *status)
{
	if (value_flag(status, "packaged"))
		cli_say("saved; in effect after this on %s: sudo systemctl restart paddock-node",
			node);
	else
		cli_say("saved; in effect after: paddock node reboot %s", node);
	if (value_count(status, "settings.next_boot") > 0)
		cli_say("Only these settings wait for that: %s",
			keys_at(status, "settings.next_boot").text);
	if (value_flag(status, "settings.needs_administrator"))
		cli_say("The node then goes back unless it is healthy and a command of paddock "
			"node reaches it.");
}

int cmd_node_settings(struct remote *r)
{
	const char *node = r->cli->args.items[0];
	pk_buf_auto_t lines = PK_BUF_INIT;

	if (r->cli->args.count == 1)
		return node_ask_and_print(r, (struct node_request){ .target = "/v1/settings" });
	if (image_seed_lines(r, 1, &lines) != 0 ||
	    node_settings_send(r, node, pk_buf_bytes(&lines)) != 0)
		return r->err.code;
	json_auto_t *status = node_status(r, node);
	if (status == NULL) {
		cli_say("saved; paddock node status %s tells when it takes effect", node);
		return 0;
	}
	bool needs_boot = value_count(status, "settings.next_boot") > 0;
	bool on_trial = value_count(status, "settings.trial") > 0;

	if (needs_boot)
		tell_of_boot(node, status);
	if (on_trial)
		cli_say("in effect, and on trial until the node has been healthy for health.hold: "
			"%s",
			keys_at(status, "settings.trial").text);
	if ((on_trial && !r->cli->set.no_wait) || value_at(status, "settings.reverted") != NULL)
		return await_verdict(r, node, "");
	if (!needs_boot && !on_trial)
		cli_say("saved, and in effect");
	return 0;
}

int cmd_node_reboot(struct remote *r)
{
	const char *node = r->cli->args.items[0];
	json_auto_t *before = node_status(r, node);

	if (before == NULL ||
	    node_ask_and_print(
		    r, (struct node_request){ .method = "POST", .target = "/v1/reboot" }) != 0)
		return r->err.code;
	if (!value_flag(before, "settings.needs_administrator"))
		return 0;
	cli_say("The node keeps its new network settings only if a command of paddock node reaches "
		"it after the boot.");
	fflush(stdout);
	return r->cli->set.no_wait ? 0 : await_verdict(r, node, value_str(before, "boot_id"));
}
