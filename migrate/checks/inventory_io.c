#include "migrate/checks/inventory_io.h"

#include "migrate/checks/interruptions.h"
#include "migrate/clusters/floating_io.h"
#include "migrate/clusters/machine_settings_io.h"
#include "migrate/clusters/machines_io.h"
#include "migrate/clusters/volumes_io.h"
#include "net/http/relay.h"

#define HOST_PATHS_MAX 200

struct inventory {
	struct mig_run *run;
	struct pk_strs notes, obstacles;
};

/* Returns the owned answer of a daemon, or NULL. A daemon without the route has no such things. */
static json_t *ask(struct inventory *v, const char *prefix, const char *path, const char *what)
{
	struct pk_err err = PK_ERR_INIT;
	json_t *answer = NULL;
	int status = mig_gateways_ask(v->run, prefix, (struct mig_request){ "GET", path, NULL },
				      &answer, &err);

	if (status != 200 && status != 404)
		pk_strs_printf(&v->notes, "The %s could not be examined: %s.", what, err.text);
	return answer;
}

/* Returns true only if every machine of the side that runs the service says that it lacks the path. */
static bool side_lacks(struct mig_run *run, enum mig_side side, const char *service,
		       const char *path)
{
	struct pk_buf target = PK_BUF_INIT;
	bool lacks = true;
	json_t *machine;
	size_t i;

	pk_buf_add_str(&target, "/v1/migration?path=");
	net_url_add(&target, path);
	json_array_foreach (mig_machines(run, side), i, machine) {
		json_auto_t *report = NULL;

		if (lacks && mig_machine_runs(machine, service))
			lacks = mig_machine_call(
					run, side, machine,
					(struct mig_request){ "GET", pk_buf_str(&target), NULL },
					&report, &PK_ERR_INIT) == 200 &&
				json_is_false(value_at(report, "has_path"));
	}
	pk_buf_release(&target);
	return lacks;
}

/* ---- host paths ---- */

/* Adds to `users` each absolute path of the definitions, with the id of one that has it. */
static void collect_paths(const json_t *definitions, const char *volumes_at, const char *key,
			  json_t *users)
{
	const json_t *definition, *volume;
	size_t i, j;

	json_array_foreach (definitions, i, definition)
		json_array_foreach (value_at(definition, volumes_at), j, volume)
			if (*value_str(volume, key) == '/')
				json_object_set_new(users, value_str(volume, key),
						    json_string(value_str(definition, "id")));
}

static void examine_host_paths(struct inventory *v, const json_t *apps, const json_t *pods,
			       const json_t *jobs)
{
	json_auto_t *users = json_object();
	size_t count = 0;
	const char *path;
	json_t *user;

	collect_paths(value_at(apps, "apps"), "container.volumes", "hostPath", users);
	collect_paths(pods, "volumes", "host", users);
	collect_paths(jobs, "run.volumes", "hostPath", users);
	json_object_foreach (users, path, user) {
		if (++count > HOST_PATHS_MAX)
			continue;
		if (side_lacks(v->run, MIG_TARGET, "agent", path) &&
		    !side_lacks(v->run, MIG_SOURCE, "agent", path))
			pk_strs_printf(
				&v->obstacles,
				"No agent of the target has the host path %s, which %s uses: "
				"copy or create it there.",
				path, json_string_value(user));
		else
			pk_strs_printf(&v->notes,
				       "The files in the host path %s, which %s uses, do not move.",
				       path, json_string_value(user));
	}
	if (count > HOST_PATHS_MAX)
		pk_strs_printf(&v->notes, "%zu more host paths do not move, and were not examined.",
			       count - HOST_PATHS_MAX);
}

/* ---- definitions that name a machine ---- */

static bool is_of_package(const json_t *definition)
{
	return value_at(definition, "labels.DCOS_PACKAGE_NAME") != NULL;
}

static void examine_constraints(struct inventory *v, const json_t *definition)
{
	const char *host = mig_required_host(definition);
	bool may_run = value_int(definition, "instances") > 0 ||
		       value_int(definition, "scaling.instances") > 0 ||
		       value_at(definition, "run") != NULL;

	if (host != NULL && may_run && mig_access_has_host(&v->run->access[MIG_SOURCE], host))
		pk_strs_printf(
			&v->obstacles, "A constraint ties %s to %s, a machine of the source: %s.",
			value_str(definition, "id"), host,
			is_of_package(definition)
				? "update its package, and clear the option that names the machine"
				: "remove the constraint");
}

/* Returns whether the text has a machine of the source as the host of an address or a URL. */
static bool names_source(const struct inventory *v, const char *text)
{
	struct pk_strs words = pk_strs_split(text, " ,;:/@=");
	bool found = false;

	for (size_t i = 0; i < words.count; i++)
		found |= mig_access_has_host(&v->run->access[MIG_SOURCE], words.items[i]);
	pk_strs_release(&words);
	return found;
}

/* The note leaves out the value, which may hold a password. */
static void examine_variables(struct inventory *v, const json_t *definition, json_t *variables)
{
	const char *name;
	json_t *value;

	json_object_foreach (variables, name, value)
		if (names_source(v, json_string_value(value)))
			pk_strs_printf(&v->notes,
				       "The variable %s of %s names a machine of the source: %s "
				       "before the end.",
				       name, value_str(definition, "id"),
				       is_of_package(definition) ? "update its package"
								 : "change it");
}

static void examine_definitions(struct inventory *v, const json_t *definitions,
				const char *variables_at)
{
	const json_t *definition;
	size_t i;

	json_array_foreach (definitions, i, definition) {
		examine_constraints(v, definition);
		examine_variables(v, definition, value_at(definition, variables_at));
	}
}

/* ---- volumes and backups ---- */

static void examine_unused_volumes(struct inventory *v)
{
	json_auto_t *answer = ask(v, "/marathon", "/v2/volumes", "volumes");
	const json_t *volume;
	size_t i;

	json_array_foreach (value_at(answer, "persistent"), i, volume)
		if (mig_volume_is_abandoned(volume))
			pk_strs_printf(&v->notes, "The volume %s is %s, and does not move.",
				       value_str(volume, "id"), value_str(volume, "state"));
	json_array_foreach (value_at(answer, "unknown"), i, volume)
		pk_strs_printf(&v->obstacles,
			       "The volume %s belongs to no app, so it cannot move: see `paddock "
			       "volume list`.",
			       value_str(volume, "id"));
}

static void examine_deleted_volumes(struct inventory *v, const struct mig_agent *agent)
{
	char *prefix = pk_asprintf("/agent/%s", agent->id);
	json_auto_t *answer = ask(v, prefix, "/paddock/volumes/deleted", "deleted volumes");
	const json_t *volume;
	size_t i;

	json_array_foreach (value_at(answer, "volumes"), i, volume)
		pk_strs_printf(&v->notes, "The deleted volume %s stays on the source%s.",
			       value_str(volume, "resource.disk.persistence.id"),
			       v->run->state.record.phase < MIG_PHASE_DRAIN
				       ? ", unless you undelete it before phase 5"
				       : ", like the original of each moved volume");
	free(prefix);
}

static void examine_backups(struct inventory *v)
{
	json_auto_t *status = ask(v, "", "/paddock/v1/backups/status", "backups");
	const char *repository = value_str(status, "schedule.repository");

	if (*repository == '/' && side_lacks(v->run, MIG_TARGET, "store", repository))
		pk_strs_printf(
			&v->obstacles,
			"No control machine of the target has the backup directory %s: mount "
			"or copy it there.",
			repository);
	else if (*repository == '/')
		pk_strs_printf(&v->notes, "The earlier backups in the directory %s do not move.",
			       repository);
	if (value_int(status, "dailyKept") > 0)
		pk_strs_printf(&v->notes,
			       "The daily backups stay on the source's control machines. "
			       "The target makes its own after the end.");
}

static void store_list(json_t **field, struct pk_strs *sentences)
{
	json_decref(*field);
	*field = mig_json_list(sentences);
	pk_strs_release(sentences);
}

void mig_inventory_take(struct mig_run *run)
{
	const struct mig_mesos *mesos = &run->state.survey.mesos;
	struct mig_record *record = &run->state.record;
	struct inventory v = { .run = run };

	if (!record->adopts || record->stage == MIG_STAGE_FINISHED)
		return;
	if (mesos->scheduler != NULL) {
		json_auto_t *apps = ask(&v, "/marathon", "/v2/apps", "apps"),
			    *pods = ask(&v, "/marathon", "/v2/pods", "pods"),
			    *jobs = ask(&v, "/service/metronome", "/v1/jobs", "jobs");

		examine_host_paths(&v, apps, pods, jobs);
		examine_definitions(&v, value_at(apps, "apps"), "env");
		examine_definitions(&v, pods, "environment");
		examine_definitions(&v, jobs, "run.env");
		examine_unused_volumes(&v);
	}
	for (size_t i = 0; i < mesos->agent_count; i++)
		if (mesos->agents[i].side == MIG_SOURCE)
			examine_deleted_volumes(&v, &mesos->agents[i]);
	examine_backups(&v);
	mig_floating_survey(run, &v.notes);
	json_decref(mig_machine_settings_compare(run, &v.notes));
	store_list(&record->left_behind, &v.notes);
	store_list(&record->obstacles, &v.obstacles);
}
