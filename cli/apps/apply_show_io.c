/* What paddock apply prints: its plan before a release, and the addresses after it. */
#include "cli/apps/app_balancer_io.h"
#include "cli/apps/app_preview_io.h"
#include "cli/apps/apply_io.h"
#include "cli/apps/release_io.h"
#include "cli/machines/machine_io.h"
#include "framework/placement/fit.h"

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

	if (json_array_size(agents) == 0)
		return json_pack("{ss}", "reason", "you can see no agent");
	DOC_EACH (change, value_at(a->preview, "changes"))
		json_array_append_new(needs, additional_need(value_at(change.at, "from"),
							     value_at(change.at, "to")));
	json_t *verdict = fit_judge(needs, agents);
	DOC_MEMBERS (a->release.members, path, member) {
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

static void show_migrations(const struct apply *a)
{
	DOC_EACH (each,
		  value_flag(a->preview, "changed") ? value_at(a->request, "migrations") : NULL)
		cli_say("  the job %s runs once, before the services that wait for it",
			value_str(each.at, "job"));
}

static void show_shared_volumes(const struct apply *a)
{
	DOC_EACH (volume, value_at(a->before, "volumes"))
		if (doc_find(value_at(a->request, "volumes"), "id", value_str(volume.at, "id")) ==
		    NULL)
			cli_say("- the shared volume %s has no user left, and keeps its data",
				value_str(volume.at, "id"));
	DOC_EACH (volume, value_at(a->request, "volumes")) {
		DOC_MEMBERS (value_at(volume.at, "disks"), name, disk) {
			const json_t *present = NULL;

			DOC_EACH (each, a->volumes)
				if (value_is(each.at, "set", value_str(volume.at, "id")) &&
				    value_is(each.at, "path", name))
					present = each.at;
			if (value_at(present, "users") == NULL ||
			    value_int(present, "size") != value_int(disk, "size"))
				cli_say("%c the shared volume %s (%d MiB) %s",
					present != NULL ? '~' : '+', name,
					(int)value_int(disk, "size"),
					present != NULL ? "keeps its data" : "is new");
		}
	}
}

static void show_imports(const struct apply *a)
{
	DOC_MEMBERS (a->release.imports, id, import)
		DOC_MEMBERS (value_at(import, "directories"), disk, path)
			cli_say("  the volume %s of %s starts with the files of %s", disk, id,
				json_string_value(path));
}

static void print_json(const struct apply *a, json_t *verdict)
{
	json_t *secrets = json_array();

	DOC_KEYS (a->secrets, name)
		json_array_append_new(secrets, json_string(name));
	json_auto_t *plan = json_pack("{ss sb so sO*}", "id", a->release.group, "changed",
				      apply_changes_something(a), "secrets", secrets, "room",
				      verdict);
	DOC_KEYS (a->unchecked, name)
		json_array_append_new(value_ensure(plan, "unchecked", json_array()),
				      json_string(name));
	json_object_update_missing(plan, a->preview);
	doc_print(plan);
}

static void show_unchecked(const struct apply *a)
{
	DOC_KEYS (a->remote->cli->set.apply_dry_run ? a->unchecked : NULL, clause)
		cli_say("not checked: %s", clause);
}

void apply_show_plan(struct apply *a)
{
	json_auto_t *verdict = apply_changes_something(a) ? judge_room(a) : NULL;
	const struct cli *c = a->remote->cli;

	if (c->set.json) {
		print_json(a, verdict);
	} else if (verdict == NULL) {
		cli_say("nothing changes in %s", a->release.group);
		show_unchecked(a);
	}
	if (c->set.json || verdict == NULL)
		return;
	DOC_MEMBERS (a->secrets, name, exists)
		cli_say("%c the secret %s %s", json_is_true(exists) ? '~' : '+', name,
			json_is_true(exists) ? "changes, and the services that use it restart"
					     : "is stored");
	app_show_preview(c, a->preview, a->volumes);
	show_shared_volumes(a);
	show_imports(a);
	show_migrations(a);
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

static void show_address(const json_t *address, const char *machine)
{
	const char *app = value_str(address, "app"), *host = value_text(address, "host");
	int port = (int)value_int(address, "port");
	bool is_secure = value_flag(address, "https");
	pk_buf_auto_t text = PK_BUF_INIT;

	if (host == NULL)
		pk_buf_printf(&text, "%s:%d -> %d/%s", value_text_or(address, "bind", machine),
			      port, (int)value_int(address, "containerPort"),
			      value_str(address, "protocol"));
	else
		pk_buf_printf(&text, "http%s://%s", is_secure ? "s" : "", host);
	if (host != NULL && strchr(host, ':') == NULL && port != 0 &&
	    port != (is_secure ? 443 : 80))
		pk_buf_printf(&text, ":%d", port);
	if (value_at(address, "unchecked") != NULL)
		pk_buf_printf(&text, "  (not checked: %s)", value_str(address, "unchecked"));
	cli_say("  %s  %s", app, pk_buf_str(&text));
}

void apply_show_addresses(struct apply *a, const json_t *result)
{
	struct remote *r = a->remote;
	json_auto_t *now = NULL;

	cli_say("%s is up", a->release.group);
	DOC_EACH (address, value_at(result, "addresses"))
		show_address(address.at, r->schedulers.current.host);
	pk_ignore(release_ask(r, a->release.group, (struct request){ .target = "" }, &now),
		  "the rest is only advice");
	DOC_EACH (app, value_at(now, "members")) {
		if (value_lists(value_at(now, "ended"), value_str(app.at, "id")))
			cli_say("  %s  has ended with status 0; paddock app restart runs it again",
				value_str(app.at, "id"));
		else if (json_object_get(a->release.members, value_str(app.at, "id")) != NULL)
			app_note_balancer_problems(r, app.at);
	}
	machine_note_own_ports();
}
