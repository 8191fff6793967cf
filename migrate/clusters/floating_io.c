#include "migrate/clusters/floating_io.h"

#include "migrate/clusters/machines_io.h"

#define ADDRESS     "floating.address"
#define ROUTER_ID   "floating.id"
#define PATIENCE_MS 60000
#define POLL_MS     300

static bool has_address(struct mig_run *run, enum mig_side side, const json_t *machine)
{
	json_auto_t *seed = mig_machine_seed(run, side, machine, &PK_ERR_INIT);

	return json_equal(json_object_get(seed, ADDRESS),
			  value_at(run->state.record.floating, "address"));
}

/* Returns owned: the target's machines that have the setting. */
static json_t *contenders(struct mig_run *run)
{
	json_t *found = json_array(), *machine;
	size_t i;

	json_array_foreach (mig_machines(run, MIG_TARGET), i, machine)
		if (has_address(run, MIG_TARGET, machine))
			json_array_append(found, machine);
	return found;
}

/* The record gets {"address", "id", "roles"}, where `roles` is the set of the roles of the machines that have it. */
static void find_address(struct mig_run *run, struct pk_strs *notes)
{
	json_auto_t *found = NULL;
	json_t *machine;
	size_t i;

	if (value_at(run->state.record.floating, "machines") != NULL)
		return; /* the address has begun to move */
	json_array_foreach (mig_machines(run, MIG_SOURCE), i, machine) {
		json_auto_t *seed = mig_machine_seed(run, MIG_SOURCE, machine, &PK_ERR_INIT);
		json_t *address = json_object_get(seed, ADDRESS);

		if (seed == NULL)
			return;
		if (address != NULL && found == NULL)
			found = json_pack("{sO sO* s{}}", "address", address, "id",
					  json_object_get(seed, ROUTER_ID), "roles");
		if (json_equal(address, value_at(found, "address")))
			value_set_add(value_at(found, "roles"), value_str(machine, "role"));
		else if (address != NULL)
			pk_strs_printf(notes,
				       "The further floating address %s of %s does not move: give "
				       "it to machines of the target before the end.",
				       json_string_value(address), value_str(machine, "name"));
	}
	json_decref(run->state.record.floating);
	run->state.record.floating = json_incref(found);
}

void mig_floating_survey(struct mig_run *run, struct pk_strs *notes)
{
	find_address(run, notes);
	const char *address = value_text(run->state.record.floating, "address");

	if (address == NULL)
		return;
	pk_strs_printf(notes,
		       "The floating address %s moves to the target at the end of the migration.",
		       address);
	json_auto_t *early = run->state.record.phase == MIG_PHASE_NONE ? contenders(run) : NULL;

	if (json_array_size(early) > 0)
		pk_strs_printf(notes,
			       "The empty target has that address too, and can take it from the "
			       "source now: remove it with `paddock node settings %s " ADDRESS
			       "=`.",
			       value_str(json_array_get(early, 0), "name"));
}

/* Returns owned: the target's machines with a role that has the address on the source, or else all. A machine with
 * another floating address keeps that. */
static json_t *choose_machines(struct mig_run *run)
{
	const json_t *roles = value_at(run->state.record.floating, "roles");
	json_auto_t *alike = json_array(), *others = json_array();
	json_t *machine;
	size_t i;

	json_array_foreach (mig_machines(run, MIG_TARGET), i, machine) {
		json_auto_t *seed = mig_machine_seed(run, MIG_TARGET, machine, &PK_ERR_INIT);

		if (json_object_get(seed, ADDRESS) == NULL)
			json_array_append(json_object_get(roles, value_str(machine, "role")) != NULL
						  ? alike
						  : others,
					  machine);
	}
	return json_incref(json_array_size(alike) > 0 ? alike : others);
}

static int set_address(struct mig_run *run, enum mig_side side, const json_t *machine,
		       const json_t *floating, struct pk_err *err)
{
	json_auto_t *changes = json_pack("{ss ss}", ADDRESS, value_str(floating, "address"),
					 ROUTER_ID, value_str(floating, "id"));

	return mig_machine_set(run, side, machine, changes, false, err);
}

/* Waits until all machines take part in the election and, with `held`, one of them has won it. */
static int await_election(struct mig_run *run, const json_t *machines, bool held,
			  struct pk_err *err)
{
	for (int64_t end_ms = mig_now_ms() + PATIENCE_MS; mig_now_ms() < end_ms;
	     mig_sleep(run->loop, POLL_MS)) {
		size_t i, standbys = 0, holders = 0;
		json_t *machine;

		json_array_foreach (machines, i, machine) {
			json_auto_t *report = NULL;

			pk_ignore(mig_machine_call(
					  run, MIG_TARGET, machine,
					  (struct mig_request){ "GET", "/v1/migration", NULL },
					  &report, err),
				  "a silent machine is asked again");
			if (value_is(report, "floating.state", "failed"))
				return pk_err_set(err, PK_ESTATE, "%s: %s",
						  value_str(machine, "name"),
						  value_str(report, "floating.problem"));
			standbys += value_is(report, "floating.state", "standby");
			holders += value_is(report, "floating.state", "holder");
		}
		if (standbys + holders == json_array_size(machines) && (holders > 0 || !held))
			return 0;
	}
	return pk_err_set(err, PK_ESTATE,
			  "the target's machines have not taken it within a minute");
}

/* The choice is stored first, so that a repeated call can tell a half-done change from the owner's own setting. */
static int join_election(struct mig_run *run, struct pk_err *err)
{
	json_t *floating = run->state.record.floating, *machine;
	size_t i;

	if (value_at(floating, "machines") == NULL) {
		json_auto_t *given = contenders(run);

		json_object_set_new(floating, "machines",
				    json_array_size(given) > 0 ? json_incref(given)
							       : choose_machines(run));
	}
	const json_t *machines = value_at(floating, "machines");
	int rc = json_array_size(machines) > 0
			 ? mig_run_save(run, err)
			 : pk_err_set(err, PK_ESTATE,
				      "all machines of the target have another one");

	json_array_foreach (machines, i, machine)
		if (rc == 0)
			rc = set_address(run, MIG_TARGET, machine, floating, err);
	if (rc == 0 && await_election(run, machines, false, err) == 0)
		return 0;
	json_array_foreach (machines, i, machine)
		pk_ignore(set_address(run, MIG_TARGET, machine, NULL, &PK_ERR_INIT),
			  "paddock status reports a setting that does not work");
	json_object_del(floating, "machines");
	pk_ignore(mig_run_save(run, &PK_ERR_INIT), "the same machines are then tried again");
	return err->code;
}

static bool is_in_state(struct mig_run *run, const json_t *source_machine, const char *state)
{
	json_auto_t *report = NULL;

	return mig_machine_call(run, MIG_SOURCE, source_machine,
				(struct mig_request){ "GET", "/v1/migration", NULL }, &report,
				&PK_ERR_INIT) == 200 &&
	       value_is(report, "floating.state", state);
}

/* The holder leaves last, so that the address moves only once. */
static int leave_election(struct mig_run *run, struct pk_err *err)
{
	json_auto_t *ordered = json_array();
	json_t *machine;
	size_t i;

	json_array_foreach (mig_machines(run, MIG_SOURCE), i, machine)
		if (has_address(run, MIG_SOURCE, machine))
			json_array_insert(
				ordered,
				is_in_state(run, machine, "holder") ? json_array_size(ordered) : 0,
				machine);
	json_array_foreach (ordered, i, machine) {
		int64_t end_ms = mig_now_ms() + PATIENCE_MS;

		if (set_address(run, MIG_SOURCE, machine, NULL, err) != 0)
			return err->code;
		while (is_in_state(run, machine, "leaving") && mig_now_ms() < end_ms)
			mig_sleep(run->loop, POLL_MS);
	}
	return 0;
}

int mig_floating_move(struct mig_run *run, struct pk_err *err)
{
	struct mig_record *record = &run->state.record;
	struct pk_strs notes = PK_STRS_INIT;

	if (record->floating != NULL)
		find_address(run, &notes);
	pk_strs_release(&notes);
	if (record->floating == NULL)
		return 0;
	const char *address = value_str(record->floating, "address");

	if (join_election(run, err) != 0 || leave_election(run, err) != 0 ||
	    await_election(run, value_at(record->floating, "machines"), true, err) != 0)
		return mig_fail(err, PK_ESTATE,
				"Remove the cause, or give the address up with `paddock node "
				"settings MACHINE " ADDRESS "=` on the source.",
				"the floating address %s cannot move: %s", address, err->text);
	mig_audit(run, "done", "move the floating address %s", address);
	json_decref(record->floating);
	record->floating = NULL;
	return 0;
}
