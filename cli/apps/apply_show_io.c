/* What paddock apply prints: its plan before a release, and the addresses after it. */
#include "cli/apps/app_balancer_io.h"
#include "cli/apps/app_preview_io.h"
#include "cli/apps/apply_io.h"
#include "cli/gateway_io.h"
#include "cli/local/local_io.h"
#include "cli/machines/machine_io.h"
#include "framework/fit.h"

#define BALANCER_WAIT_MS 10000
#define POLL_MS          200

/* ---- the plan ---- */

/* Returns owned: an app that stands for the room which the change takes beside what runs now; NULL for none. */
static json_t *additional_need(const json_t *from, const json_t *to)
{
	static const char *const resources[] = { "cpus", "mem", "disk", "gpus" };
	json_auto_t *need = json_copy((json_t *)to);
	int64_t had = value_int(from, "instances") + value_int(from, "scaling.instances");
	int64_t wanted = value_int(to, "instances") + value_int(to, "scaling.instances");
	bool restarts = !json_equal(value_at(from, "versionInfo.lastConfigChangeAt"),
				    value_at(to, "versionInfo.lastConfigChangeAt")) ||
			value_at(to, "containers") != NULL;
	bool overlaps = value_real(to, "upgradeStrategy.maximumOverCapacity") +
				value_real(to, "scheduling.upgrade.maximumOverCapacity") >
			0;
	bool only_grows = wanted <= had && !overlaps;

	for (size_t i = 0; i < PK_COUNT(resources); i++) {
		double amount = value_real(to, resources[i]) -
				(only_grows ? value_real(from, resources[i]) : 0);

		DOC_EACH (container, only_grows ? NULL : value_at(to, "containers"))
			amount += value_real(value_at(container.at, "resources"), resources[i]);
		json_object_set_new(need, resources[i], json_real(amount > 0 ? amount : 0));
	}
	if (only_grows) {
		json_object_del(need, "container");
		json_object_del(need, "portDefinitions");
	}
	json_object_set_new(need, "instances", json_integer(wanted > had ? wanted - had : 1));
	return wanted > had || (wanted > 0 && restarts) ? json_incref(need) : NULL;
}

/* Returns an owned verdict, as fit_judge does. */
static json_t *judge_room(struct apply *a)
{
	json_auto_t *needs = json_array(), *agents = apply_read_agents(a->remote);
	const char *path;
	json_t *member;

	if (json_array_size(agents) == 0)
		return json_pack("{ss}", "reason", "you can see no agent");
	DOC_EACH (change, value_at(a->preview, "changes"))
		json_array_append_new(needs, additional_need(value_at(change.at, "from"),
							     value_at(change.at, "to")));
	json_t *verdict = fit_judge(needs, agents);
	json_object_foreach (a->release.members, path, member) {
		if (!value_flag(member, "once") || !value_flag(verdict, "fits"))
			continue;
		json_auto_t *run = json_pack("[{ss sO* sO*}]", "id", path, "cpus",
					     value_at(member, "definition.run.cpus"), "mem",
					     value_at(member, "definition.run.mem"));
		json_decref(verdict);
		verdict = fit_judge(run, agents);
	}
	return verdict;
}

static void show_jobs(const struct apply *a)
{
	const char *path;
	json_t *member;

	DOC_EACH (change, a->job_changes) {
		const json_t *from = value_at(change.at, "from"), *to = value_at(change.at, "to");
		const char *id = value_str(change.at, "id");

		if (to == NULL) {
			cli_say("- the job %s is removed", id);
		} else if (from == NULL) {
			cli_say("+ the job %s is added, with %g cpus and %g MiB", id,
				value_real(to, "run.cpus"), value_real(to, "run.mem"));
		} else {
			cli_say("~ the job %s changes", id);
			app_show_difference(a->remote->cli, from, to);
		}
	}
	json_object_foreach (a->release.members, path, member)
		if (value_flag(member, "once"))
			cli_say("  the job %s runs once, before the services that wait for it",
				value_str(member, "definition.id"));
}

static void print_json(const struct apply *a, json_t *verdict)
{
	json_t *secrets = json_array(), *ignored;
	const char *name;

	json_object_foreach (a->secrets_before, name, ignored)
		json_array_append_new(secrets, json_string(name));
	json_auto_t *plan = json_pack("{ss sb sO so sO*}", "id", a->release.group, "changed",
				      apply_changes_something(a), "jobs", a->job_changes, "secrets",
				      secrets, "room", verdict);
	json_object_foreach (a->unchecked, name, ignored)
		json_array_append_new(value_ensure(plan, "unchecked", json_array()),
				      json_string(name));
	json_object_update(plan, a->preview);
	doc_print(plan);
}

static void show_unchecked(const struct apply *a)
{
	const char *clause;
	json_t *ignored;

	json_object_foreach (a->remote->cli->set.apply_dry_run ? a->unchecked : NULL, clause,
			     ignored)
		cli_say("not checked: %s", clause);
}

void apply_show_plan(struct apply *a)
{
	json_auto_t *verdict = apply_changes_something(a) ? judge_room(a) : NULL;
	const struct cli *c = a->remote->cli;
	const char *name;
	json_t *before;

	if (c->set.json) {
		print_json(a, verdict);
	} else if (verdict == NULL) {
		cli_say("nothing changes in %s", a->release.group);
		show_unchecked(a);
	}
	if (c->set.json || verdict == NULL)
		return;
	json_object_foreach (a->secrets_before, name, before)
		cli_say("%c the secret %s %s", json_is_null(before) ? '+' : '~', name,
			json_is_null(before) ? "is stored"
					     : "changes, also in the files of running instances");
	app_show_preview(c, a->preview);
	show_jobs(a);
	if (release_has_pinned(&a->release))
		cli_say("  the services that use a machine's paths or network run on %s",
			json_string_value(a->release.machine));
	if (json_is_false(value_at(verdict, "fits")))
		cli_say("the release does not fit now: %s", value_str(verdict, "reason"));
	else if (c->set.apply_dry_run)
		cli_say("%s: %s",
			value_flag(verdict, "fits") ? "the release fits"
						    : "it is not known whether the release fits",
			value_str(verdict, "reason"));
	show_unchecked(a);
}

/* ---- the addresses ---- */

static const char *port_label(const json_t *app, size_t index, const char *name, const char *absent)
{
	char *path = pk_asprintf("labels.HAPROXY_%zu_%s", index, name);
	const char *text = value_text_or(app, path, absent);

	free(path);
	return text;
}

static bool is_served(const json_t *app, const json_t *entries)
{
	DOC_EACH (port, value_int(app, "instances") > 0 ? value_at(app, "container.portMappings")
							: NULL) {
		bool lacks = value_flag(port.at, "publish") &&
			     !value_is(port.at, "protocol", "udp");

		DOC_EACH (entry, entries)
			lacks &= !value_is(entry.at, "app", value_str(app, "id")) ||
				 value_int(entry.at, "port") != value_int(port.at, "servicePort") ||
				 value_int(entry.at, "servers") == 0;
		if (lacks)
			return false;
	}
	return true;
}

/* Replaces *answer, the balancer's entries, until they have the app's ports or the time is over. */
static void await_balancer(struct remote *r, const json_t *app, int64_t end_ms, json_t **answer)
{
	while (!is_served(app, value_at(*answer, "entries"))) {
		if (*answer != NULL)
			local_pause(r->loop, POLL_MS);
		json_decref(*answer);
		*answer = NULL;
		if (remote_gateway(r, &(struct request){ .target = "/balancer/v1/entries" },
				   answer) != 0) {
			cli_note("warning: no balancer confirms the ports of %s: %s",
				 value_str(app, "id"), r->err.text);
			return;
		}
		if (net_now_ms(r->loop) >= end_ms &&
		    !is_served(app, value_at(*answer, "entries"))) {
			cli_note("warning: the balancer does not serve all ports of %s: see "
				 "paddock app show",
				 value_str(app, "id"));
			return;
		}
	}
}

static void show_hosts(const json_t *app, size_t index, const json_t *entries)
{
	struct pk_strs hosts = pk_strs_split(port_label(app, index, "VHOST", ""), ", ");
	bool is_secure = strcmp(port_label(app, index, "REDIRECT_TO_HTTPS", ""), "true") == 0;

	for (size_t i = 0; i < hosts.count; i++) {
		int port = (int)value_int(doc_find(entries, "host", hosts.items[i]), "port");

		if (is_secure || port == 0 || port == 80)
			cli_say("  %s  http%s://%s", value_str(app, "id"), is_secure ? "s" : "",
				hosts.items[i]);
		else
			cli_say("  %s  http://%s:%d", value_str(app, "id"), hosts.items[i], port);
	}
	pk_strs_release(&hosts);
}

static void show_ports(const json_t *app, const char *machine, const json_t *entries)
{
	const json_t *mappings = value_at(app, "container.portMappings");

	DOC_EACH (port, mappings != NULL ? mappings : value_at(app, "portDefinitions")) {
		if (port_label(app, port.index, "VHOST", NULL) != NULL)
			show_hosts(app, port.index, entries);
		else if (value_flag(port.at, "publish"))
			cli_say("  %s  %s:%d -> %d/%s", value_str(app, "id"),
				port_label(app, port.index, "BIND_ADDR", machine),
				(int)value_int(port.at, "servicePort"),
				(int)value_int(port.at, "containerPort"),
				value_str(port.at, "protocol"));
	}
}

void apply_show_addresses(struct apply *a)
{
	struct remote *r = a->remote;
	int64_t end_ms = net_now_ms(r->loop) + BALANCER_WAIT_MS;
	json_auto_t *now = NULL, *balancer = NULL;

	cli_say("%s is up", a->release.group);
	if (apply_ask(a, (struct request){ .target = "" }, &now) != 0)
		cli_note("warning: its addresses are not known: %s", r->err.text);
	DOC_EACH (app, value_at(now, "members")) {
		if (value_lists(value_at(now, "ended"), value_str(app.at, "id"))) {
			cli_say("  %s  has ended with status 0; paddock app restart runs it again",
				value_str(app.at, "id"));
			continue;
		}
		if (json_object_get(a->release.members, value_str(app.at, "id")) == NULL)
			continue;
		await_balancer(r, app.at, end_ms, &balancer);
		show_ports(app.at, r->schedulers.current.host, value_at(balancer, "entries"));
		app_note_balancer_problems(r, app.at);
	}
	machine_note_own_ports();
}
