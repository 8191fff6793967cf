/*
 * A machine's settings tell the flags of all its daemons. A paddock-node of this version reports those that matter, and an
 * older one shows them to an administrator. Without one, the daemons that can show their own flags are asked.
 */
#include "base/daemons.h"
#include "base/mem.h"
#include "cli/gateway_io.h"
#include "cli/machines/node_io.h"
#include "cli/security/security_check_io.h"
#include "cli/security/security_teams.h"
#include "seed/shared.h"

#define HIDES_GPUS "paddock.hideGpus" /* an older machine may give this flag without a setting */

/* Returns owned, or NULL with r->err. */
static json_t *settings_of_machine(struct remote *r, const json_t *node)
{
	pk_buf_auto_t text = PK_BUF_INIT;

	if (!security_is_older(node))
		return json_incref(value_at(node, "settings.protections"));
	json_auto_t *answer = node_ask(r, value_str(node, "host"),
				       (struct node_request){ .target = SHARED_ROUTE }, &text) == 0
				      ? value_parse(pk_buf_bytes(&text), &r->err)
				      : NULL;
	return json_incref(value_at(answer, "own"));
}

static void add_prefixed(json_t *flags, const char *prefix, json_t *own)
{
	DOC_MEMBERS (own, name, value) {
		pk_text_auto_t *key = pk_asprintf("%s%s", prefix, name);

		json_object_set(flags, key, value);
	}
}

static void add_dns_flags(json_t *flags, const json_t *config)
{
	pk_buf_auto_t sources = PK_BUF_INIT;

	DOC_EACH (source, value_at(config, "IPSources"))
		pk_buf_printf(&sources, "%s%s", source.index > 0 ? "," : "",
			      json_string_value(source.at));
	json_object_set_new(flags, "dns.ipsources", value_string(pk_buf_str(&sources)));
}

/* A gateway tells the effects of three flags. Only a setting, or a flag of this version, shows that "all" was chosen. */
static void add_gateway_flags(json_t *daemon, const json_t *info)
{
	json_t *flags = value_at(daemon, "flags");
	bool is_all = !value_flag(info, "balancers_are_chosen");

	if (json_object_get(flags, "gateway.balancers") == NULL) {
		json_object_set_new(flags, "gateway.balancers",
				    json_string(is_all ? "all" : "control"));
		json_object_set_new(daemon, "has_unchosen_balancers",
				    json_boolean(is_all && (security_is_older(daemon) ||
							    value_flag(daemon, "has_all_flags"))));
	}
	json_object_set_new(
		flags, "gateway.private_package_secrets",
		json_string(value_flag(info, "package_secrets_are_private") ? "true" : "false"));
	if (value_at(info, "pages_are_apart") != NULL)
		json_object_set_new(
			flags, "gateway.groups_share_pages",
			json_string(value_flag(info, "pages_are_apart") ? "false" : "true"));
}

/* The gateway passes such a request on to the leader of a kind, or to any of its daemons. Returns owned, or NULL. */
static char *target_of(const json_t *daemon, enum daemon_id id)
{
	static const char *const targets[DAEMON_ROWS] = {
		[DAEMON_MASTER] = "/mesos/flags",
		[DAEMON_MARATHON] = "/marathon/config",
		[DAEMON_DNS] = "/mesos_dns/v1/config",
		[DAEMON_GATEWAY] = "/paddock/v1/info",
	};

	if (id == DAEMON_AGENT && value_text(daemon, "id") != NULL)
		return pk_asprintf("/agent/%s/flags", value_str(daemon, "id"));
	return targets[id] != NULL ? pk_strdup(targets[id]) : NULL;
}

/* `answers` keeps each answer. */
static int ask_daemon(struct remote *r, json_t *daemon, json_t *answers)
{
	const struct pk_daemon *row = pk_daemon_of_kind(value_str(daemon, "kind"));
	enum daemon_id id = row != NULL ? (enum daemon_id)(row - pk_daemons) : DAEMON_NODE;
	pk_text_auto_t *target = target_of(daemon, id);
	json_auto_t *answer = json_incref(json_object_get(answers, target));
	json_t *flags = value_at(daemon, "flags");

	if (target != NULL && answer == NULL &&
	    remote_gateway(r, &(struct request){ .target = target }, &answer) != 0)
		return r->err.code;
	if (answer == NULL)
		return 0;
	json_object_set(answers, target, answer);
	if (id == DAEMON_AGENT && value_flag(daemon, "has_all_flags"))
		json_object_set(flags, "agent." HIDES_GPUS,
				json_object_get(value_at(answer, "flags"), HIDES_GPUS));
	else if (id == DAEMON_DNS)
		add_dns_flags(flags, answer);
	else if (id == DAEMON_GATEWAY)
		add_gateway_flags(daemon, answer);
	else
		add_prefixed(flags, pk_daemons[id].prefix,
			     id == DAEMON_MARATHON ? answer : value_at(answer, "flags"));
	return 0;
}

static void note_unread(struct remote *r, const json_t *daemon, json_t *notes)
{
	json_array_append_new(notes, json_sprintf("the flags of the %s on %s: %s",
						  value_str(daemon, "kind"),
						  value_str(daemon, "host"), r->err.text));
}

bool security_read_flags(struct remote *r, json_t *daemon_list, json_t *notes)
{
	json_auto_t *machines = json_object(), *answers = json_object();
	size_t noted = json_array_size(notes);

	DOC_EACH (node, value_at(daemon_list, "daemons")) {
		if (!value_is(node.at, "kind", "node") || value_is(node.at, "version", ""))
			continue;
		json_t *settings = settings_of_machine(r, node.at);

		if (settings != NULL)
			json_object_set_new(machines, value_str(node.at, "node"), settings);
		else if (security_is_older(node.at))
			note_unread(r, node.at, notes);
	}
	DOC_EACH (daemon, value_at(daemon_list, "daemons")) {
		json_t *settings = json_object_get(machines, value_str(daemon.at, "node"));
		json_t *flags = settings != NULL ? json_copy(settings) : json_object();
		/* A gateway may still be converting its secrets. */
		bool asks = settings == NULL || value_is(daemon.at, "kind", "gateway") ||
			    (value_is(daemon.at, "kind", "agent") && security_is_older(daemon.at));

		json_object_update_new(daemon.at, json_pack("{so sb}", "flags", flags,
							    "has_all_flags", settings != NULL));
		if (asks && value_is(daemon.at, "state", "ok") &&
		    ask_daemon(r, daemon.at, answers) != 0)
			note_unread(r, daemon.at, notes);
	}
	return json_array_size(notes) == noted;
}
