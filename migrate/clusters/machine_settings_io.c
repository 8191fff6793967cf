#include "migrate/clusters/machine_settings_io.h"

#include "migrate/clusters/machine_settings.h"
#include "migrate/clusters/machines_io.h"
#include "seed/shared.h"

#define POLL_MS    1000
#define SILENCE_MS 120000 /* for a node that restarts */

/* Returns the machine in the form of machine_settings.h, owned; or NULL. */
static json_t *describe(struct mig_run *run, enum mig_side side, const json_t *machine,
			struct pk_strs *notes)
{
	const char *name = value_str(machine, "name");
	json_auto_t *answer = NULL;
	struct pk_err err = PK_ERR_INIT;
	int status = mig_machine_call(run, side, machine,
				      (struct mig_request){ "GET", SHARED_ROUTE, NULL }, &answer,
				      &err);

	if (status != 200) {
		pk_strs_printf(notes, "The settings of %s could not be examined: %s.", name,
			       err.text);
		return NULL;
	}
	return json_pack("{ss ss ss so*}", "name", name, "address", value_str(machine, "address"),
			 "role", value_str(machine, "role"), "settings",
			 json_incref(value_at(answer, "own")));
}

json_t *mig_machine_settings_compare(struct mig_run *run, struct pk_strs *notes)
{
	json_auto_t *sources = json_array(), *all = json_object();
	json_t *machine;
	size_t i;

	json_array_foreach (mig_machines(run, MIG_SOURCE), i, machine)
		if (json_array_append_new(sources, describe(run, MIG_SOURCE, machine, notes)) != 0)
			return NULL;
	json_array_foreach (mig_machines(run, MIG_TARGET), i, machine) {
		json_auto_t *target = describe(run, MIG_TARGET, machine, notes);

		if (target == NULL)
			return NULL;
		json_auto_t *lacking = mig_machine_settings_lacking(sources, target, notes);

		if (json_object_size(lacking) > 0)
			json_object_set(all, value_str(machine, "name"), lacking);
	}
	return json_incref(all);
}

/* Returns the machine's status once it has no trial, owned; or NULL. The node itself limits the time of a trial. */
static json_t *await_trial(struct mig_run *run, const json_t *machine, struct pk_err *err)
{
	struct mig_progress progress = { 0 };
	json_t *last = NULL;

	for (int64_t heard_ms = mig_now_ms(); mig_now_ms() - heard_ms < SILENCE_MS;
	     mig_sleep(run->loop, POLL_MS)) {
		json_auto_t *status = NULL;

		if (mig_machine_call(run, MIG_TARGET, machine,
				     (struct mig_request){ "GET", "/v1/status", NULL }, &status,
				     err) != 200)
			continue;
		if (value_count(status, "settings.trial") == 0) {
			last = json_incref(status);
			break;
		}
		heard_ms = mig_now_ms();
		mig_progress_show(&progress, 0, 0, "%s has its new settings on trial %s",
				  value_str(machine, "name"), value_str(status, "problem"));
	}
	mig_progress_end(&progress);
	return last;
}

int mig_machine_settings_copy(struct mig_run *run, const json_t *lacking, struct pk_err *err)
{
	json_t *machine;
	size_t i;

	json_array_foreach (mig_machines(run, MIG_TARGET), i, machine) {
		json_t *changes = json_object_get(lacking, value_str(machine, "name"));

		if (changes != NULL &&
		    mig_machine_set(run, MIG_TARGET, machine, changes, true, err) != 0)
			return mig_fail(err, PK_ESTATE,
					"Set the others with `paddock node settings`, and add "
					"--settings=keep.",
					"the settings cannot be copied: %s", err->text);
	}
	json_array_foreach (mig_machines(run, MIG_TARGET), i, machine) {
		json_auto_t *status = await_trial(run, machine, err);
		const char *name = value_str(machine, "name");

		if (status == NULL)
			return err->code;
		if (json_object_get(lacking, name) != NULL &&
		    value_at(status, "settings.reverted") != NULL)
			return pk_err_set(err, PK_ESTATE,
					  "%s took the new settings back, because %s", name,
					  value_str(status, "settings.reverted.reason"));
		if (value_count(status, "settings.next_boot") > 0)
			return mig_fail(
				err, PK_ESTATE, "Reboot it, and run the same command again.",
				"%s has settings that take effect only at its next boot", name);
	}
	return 0;
}
