/*
 * paddock cluster settings. Each machine passes its own trial before the next one is changed, and the cluster record
 * (seed/shared.h) is written last. So only settings that have worked reach the machines that were away.
 */
#include <stdio.h>

#include "base/mem.h"
#include "cli/machines/fleet_io.h"
#include "cli/machines/image_io.h"
#include "cli/machines/node_settings_io.h"
#include "cli/table.h"
#include "seed/effect.h"
#include "seed/shared.h"

struct rollout {
	struct remote *r;
	struct fleet fleet;
	json_t *wishes;   /* the changes of this command */
	json_t *settings; /* those of the next record */
	size_t waiting;   /* machines on which the changes are not in effect yet */
};

static json_t *due_on(const struct fleet_machine *m, const json_t *settings)
{
	return shared_for(settings, m->is_control, value_flag(m->status, "packaged"));
}

/* ---- showing ---- */

/* Returns owned: the names of the machines that have this value of the key; "" is none. */
static json_t *holders(const struct fleet *f, const char *key, json_t *value)
{
	json_auto_t *setting = json_pack("{sO}", key, value);
	json_t *names = json_array();

	for (const struct fleet_machine *m = f->machines; m < f->machines + f->count; m++) {
		json_auto_t *missing = changes_missing(value_at(m->settings, "own"), setting);

		if (m->settings != NULL && json_object_size(missing) == 0)
			json_array_append_new(names, value_string(m->name));
	}
	return names;
}

static void add_rows(const struct fleet *f, json_t *settings, bool is_of_cluster, json_t *rows)
{
	DOC_MEMBERS (settings, key, value) {
		const char *text = json_is_string(value) ? json_string_value(value) : "";
		bool is_hidden = *text != '\0' &&
				 (seed_is_secret(key, text) || seed_is_content(key));
		pk_text_auto_t *id = pk_asprintf("%s=%s", key, text);

		if (json_object_get(rows, id) == NULL)
			json_object_set_new(rows, id,
					    json_pack("{ss ss? sb so}", "key", key, "value",
						      is_hidden ? NULL : text, "cluster",
						      is_of_cluster, "machines",
						      holders(f, key, value)));
	}
}

static void print_rows(const struct fleet *f, json_t *rows)
{
	struct table t = table_new("setting for on");
	pk_buf_auto_t names = PK_BUF_INIT;

	DOC_MEMBERS (rows, id, row) {
		pk_buf_clear(&names);
		doc_join(value_at(row, "machines"), &names);
		table_cell(&t, "%s=%s", value_str(row, "key"),
			   value_text_or(row, "value", "(not shown)"));
		table_text(&t, value_flag(row, "cluster") ? "cluster" : "machine");
		table_text(&t,
			   value_count(row, "machines") == f->count ? "all" : pk_buf_str(&names));
	}
	table_print(&t, "All settings have their defaults.");
}

static int show(const struct remote *r, const struct fleet *f)
{
	json_auto_t *rows = json_object();
	int status = CLI_OK;

	add_rows(f, value_at(f->newest->settings, "settings"), true, rows);
	for (const struct fleet_machine *m = f->machines; m < f->machines + f->count; m++) {
		add_rows(f, value_at(m->settings, "own"), false, rows);
		if (m->settings == NULL)
			status = cli_fail(r->cli, CLI_FAILED, "%s is left out: it does not answer",
					  m->name);
	}
	if (!r->cli->set.json)
		print_rows(f, rows);
	else
		DOC_MEMBERS (rows, id, row)
			doc_print_line(json_incref(row));
	return status;
}

/* ---- one machine ---- */

/* Returns owned: the wishes that concern the machine, and the files for them that it lacks. */
static json_t *changes_for(const struct rollout *job, const struct fleet_machine *m)
{
	json_auto_t *due = due_on(m, job->settings);
	json_t *changes = json_object();

	DOC_MEMBERS (due, key, value)
		if (json_object_get(job->wishes, key) != NULL ||
		    (seed_suffix(key, "file.") != NULL &&
		     json_object_get(value_at(m->settings, "own"), key) == NULL))
			json_object_set(changes, key, value);
	return changes;
}

static bool awaits_boot(const json_t *status, const json_t *changes)
{
	DOC_EACH (key, value_at(status, "settings.next_boot"))
		if (json_object_get(changes, json_string_value(key.at)) != NULL)
			return true;
	return false;
}

/* A machine with the package restarts only paddock-node, which ends tasks only for some flags of the agent. */
static bool boot_ends_tasks(const json_t *status)
{
	bool ends = !value_flag(status, "packaged");

	DOC_EACH (key, value_at(status, "settings.next_boot")) {
		const char *name = json_is_string(key.at) ? json_string_value(key.at) : "";

		ends |= seed_suffix(name, "agent.") != NULL && seed_effect(name) >= EFFECT_BOOT;
	}
	return ends && value_flag(status, "agent");
}

/* Returns 1 when the machine has kept the changes, 0 with the reason in r->err while it is too early to say, or a code. */
static int look_at_trial(struct remote *r, const struct fleet_machine *m, const json_t *changes)
{
	json_auto_t *status = node_status(r, m->address);

	if (status == NULL)
		return 0;
	if (value_at(status, "settings.reverted") != NULL)
		return pk_err_set(&r->err, PK_ESTATE, "%s took the settings back, because %s",
				  m->name, value_str(status, "settings.reverted.reason"));
	bool is_well = value_flag(status, "healthy") || !value_flag(m->status, "healthy");
	pk_err_set(&r->err, PK_ETIMEDOUT, "%s: the trial goes on; %s", m->name,
		   value_flag(status, "healthy") ? "it is healthy" : value_str(status, "problem"));
	return is_well && value_count(status, "settings.trial") == 0 &&
	       !awaits_boot(status, changes);
}

static int await_trial(struct remote *r, const struct fleet_machine *m, const json_t *changes)
{
	int64_t deadline_ms = net_now_ms(r->loop) + r->cli->set.node_wait_ms;
	int rc;

	do
		rc = look_at_trial(r, m, changes);
	while (rc == 0 && node_wait_on(r, deadline_ms));
	cli_progress_end();
	return rc == 1 ? 0 : r->err.code;
}

static int change_machine(struct rollout *job, const struct fleet_machine *m, const json_t *changes)
{
	const struct node_request restart = { .method = "POST", .target = "/v1/settings/apply" };
	pk_buf_auto_t lines = PK_BUF_INIT;
	struct remote *r = job->r;

	if (json_object_size(changes) == 0)
		return 0;
	changes_format(changes, &lines);
	int rc = node_settings_send(r, m->address, pk_buf_bytes(&lines));
	json_auto_t *status = rc == 0 ? node_status(r, m->address) : NULL;
	if (status == NULL)
		return r->err.code;
	bool boots = awaits_boot(status, changes), waits = boots && boot_ends_tasks(status);
	if ((boots && !waits && node_ask(r, m->address, restart, NULL) != 0) ||
	    await_trial(r, m, waits ? NULL : changes) != 0)
		return r->err.code;
	job->waiting += waits;
	if (waits)
		cli_say("%s: saved for its next boot, which ends its tasks; drain it first",
			m->name);
	else
		cli_say("%s: in effect", m->name);
	fflush(stdout);
	return 0;
}

/* ---- all machines ---- */

static int read_wishes(struct remote *r, json_t *wishes)
{
	const struct pk_strs *args = &r->cli->args;

	if (image_gather(r, 0, wishes) != 0)
		return r->err.code;
	/* A seed has no key for a removal. */
	for (size_t i = 0; i < args->count; i++) {
		size_t len = strcspn(args->items[i], "=");

		if (json_object_getn(wishes, args->items[i], len) == NULL)
			json_object_setn_new(wishes, args->items[i], len, json_string(""));
	}
	json_object_del(wishes, "format");
	DOC_KEYS (wishes, key)
		if (shared_is_own(key))
			return pk_err_set(
				&r->err, PK_EINVAL,
				"%s describes one machine; paddock node settings changes it", key);
	return 0;
}

static int check_machines(const struct rollout *job)
{
	const struct fleet *f = &job->fleet;
	struct pk_err *err = &job->r->err;
	size_t controls = 0, answering = 0;

	for (const struct fleet_machine *m = f->machines; m < f->machines + f->count; m++) {
		bool is_risky = !value_flag(m->status, "healthy") &&
				(m->is_control || m->status != NULL);

		if (is_risky && !job->r->cli->set.settings_force)
			return pk_err_set(
				err, PK_ESTATE,
				"%s is not healthy (%s), so restarts on the others may interrupt "
				"the cluster. Nothing was changed; --force goes on",
				m->name, value_text_or(m->status, "problem", "it does not answer"));
		controls += m->is_control;
		answering += m->is_control && m->status != NULL;
	}
	return 2 * answering > controls
		       ? 0
		       : pk_err_set(err, PK_ETIMEDOUT, "most control machines must answer");
}

static int check_effect(const struct rollout *job)
{
	json_auto_t *used = json_object();

	for (size_t i = 0; i < job->fleet.count; i++)
		json_object_update_new(used, due_on(&job->fleet.machines[i], job->wishes));
	DOC_KEYS (job->wishes, key)
		if (json_object_get(used, key) == NULL)
			return pk_err_set(&job->r->err, PK_EINVAL,
					  "%s is only for appliances, and this cluster has none",
					  key);
	return 0;
}

/* Gives the machines up to `failed` the values that they had. It stops at a machine that does not recover, to keep the quorum. */
static int undo(struct rollout *job, size_t failed)
{
	const struct pk_err cause = job->r->err;

	cli_note("Going back: %s", cause.text);
	for (size_t i = failed + 1; i-- > 0;) {
		const struct fleet_machine *m = &job->fleet.machines[i];
		json_auto_t *changes = changes_for(job, m), *back = json_object();

		changes_add_differences(back, changes, changes, value_at(m->settings, "own"));
		if (m->status != NULL && change_machine(job, m, back) != 0)
			return pk_err_wrap(
				&job->r->err,
				"the machines may differ now, as paddock cluster settings shows");
	}
	return pk_err_set(&job->r->err, PK_ESTATE, "%s. All machines have their former settings",
			  cause.text);
}

static int write_record(const struct rollout *job)
{
	const struct fleet *f = &job->fleet;
	json_auto_t *record = json_pack("{sI sO}", "serial",
					(json_int_t)value_int(f->newest->settings, "serial") + 1,
					"settings", job->settings);
	const struct node_request q = { .method = "PUT", .target = SHARED_ROUTE, .json = record };
	int rc = 0;
	for (const struct fleet_machine *m = f->machines; rc == 0 && m < f->machines + f->count;
	     m++)
		if (m->is_control && m->status != NULL)
			rc = node_ask(job->r, m->address, q, NULL);
	return rc == 0 ? 0
		       : pk_err_wrap(&job->r->err,
				     "the settings are not recorded for later machines");
}

static int roll_out(struct rollout *job)
{
	json_object_update(job->settings, value_at(job->fleet.newest->settings, "settings"));
	json_object_update(job->settings, job->wishes);
	if (check_machines(job) != 0 || check_effect(job) != 0)
		return job->r->err.code;
	for (size_t i = 0; i < job->fleet.count; i++) {
		const struct fleet_machine *m = &job->fleet.machines[i];
		json_auto_t *changes = changes_for(job, m);

		if (m->status == NULL && json_object_size(changes) > 0) {
			cli_say("%s: does not answer, and takes the settings when it is back",
				m->name);
			job->waiting++;
		} else if (change_machine(job, m, changes) != 0) {
			return undo(job, i);
		}
	}
	if (write_record(job) != 0)
		return job->r->err.code;
	if (job->waiting > 0)
		cli_say("The cluster has recorded the settings, but they are not yet in effect on "
			"%zu machine%s.",
			job->waiting, plural(job->waiting));
	else
		cli_say("The cluster has the settings, and new machines inherit them.");
	return 0;
}

int cmd_cluster_settings(struct remote *r)
{
	json_auto_t *wishes = json_object(), *settings = json_object();
	struct rollout job = { .r = r, .wishes = wishes, .settings = settings };
	int rc = read_wishes(r, wishes);

	if (rc == 0)
		rc = fleet_read(r, false, &job.fleet);
	if (rc == 0)
		rc = json_object_size(wishes) > 0 ? roll_out(&job) : show(r, &job.fleet);
	fleet_release(&job.fleet);
	return rc;
}
