/* The status of pods and their instances. */
#include "marathon/api/view.h"

static const char *const resource_names[] = { "cpus", "mem", "disk", "gpus" };

static void write_status(struct pk_json *j, const char *status, int64_t since)
{
	pk_json_str(j, "status", status);
	stamp_write(j, "statusSince", since);
	stamp_write(j, "lastUpdated", since);
	stamp_write(j, "lastChanged", since);
}

static const struct check_state *health_of_task(const struct instance *i, size_t task)
{
	for (size_t k = 0; k < i->spec->health_count; k++)
		if ((size_t)value_int(json_array_get(i->spec->checks, k), "task") == task)
			return &i->checks[k];
	return NULL;
}

static void write_conditions(struct pk_json *j, const struct instance *i,
			     const struct check_state *health)
{
	pk_json_array(j, "conditions");
	if (health != NULL) {
		int64_t checked_at = most(i->staged_at,
					  most(health->success_at, health->failure_at));

		pk_json_object(j, NULL);
		pk_json_str(j, "name", "healthy");
		pk_json_str(j, "value", health->passing ? "true" : "false");
		stamp_write(j, "lastChanged", checked_at);
		stamp_write(j, "lastUpdated", checked_at);
		pk_json_end(j);
	}
	pk_json_end(j);
}

static void write_endpoints(struct pk_json *j, const struct instance *i, const json_t *ports,
			    size_t task)
{
	const struct check_state *health = health_of_task(i, task);
	json_t *port;
	size_t k;

	pk_json_array(j, "endpoints");
	json_array_foreach (ports, k, port) {
		if ((size_t)value_int(port, "task") != task)
			continue;
		pk_json_object(j, NULL);
		pk_json_str(j, "name", value_text(port, "name"));
		if (i->ports[k] != 0)
			pk_json_int(j, "allocatedHostPort", i->ports[k]);
		if (health != NULL)
			pk_json_bool(j, "healthy", health->passing);
		pk_json_end(j);
	}
	pk_json_end(j);
}

/* `task` NULL: of the whole instance. */
static void write_resources(struct pk_json *j, const json_t *workload, const json_t *task)
{
	pk_json_object(j, "resources");
	for (size_t k = 0; k < PK_COUNT(resource_names); k++) {
		const char *name = resource_names[k];
		double amount = task != NULL ? value_real(task, name)
					     : workload_total(workload, name);

		if (strcmp(name, "gpus") == 0)
			pk_json_int(j, name, (int64_t)amount);
		else
			pk_json_real(j, name, amount);
	}
	pk_json_end(j);
}

static void write_container(struct pk_json *j, const struct instance *i, const json_t *workload,
			    size_t task)
{
	pk_json_object(j, NULL);
	pk_json_str(j, "name", spec_task_name(i->spec, task));
	pk_json_str(j, "containerId", instance_task_id(i, task).text);
	write_status(j, calls_state_name(view_task_state(i, task)), i->tasks[task].changed_at);
	write_conditions(j, i, health_of_task(i, task));
	write_endpoints(j, i, value_at(workload, "ports"), task);
	write_resources(j, workload, json_array_get(value_at(workload, "tasks"), task));
	pk_json_end(j);
}

static const char *instance_status(const struct instance *i)
{
	if (i->goal != GOAL_RUN || i->phase == PHASE_ENDING || i->phase == PHASE_IDLE)
		return "TERMINAL";
	if (i->phase == PHASE_STAGING)
		return i->confirmed ? "STAGING" : "PENDING";
	return instance_is_good(i) ? "STABLE" : "DEGRADED";
}

static void write_location(struct pk_json *j, const struct instance *i, const json_t *workload)
{
	json_t *name = value_at(json_array_get(value_at(workload, "networks"), 0), "name");
	json_auto_t *networks = json_pack("[{sO* s[o* o*]}]", "name", name, "addresses",
					  value_string(i->ip[0]), value_string(i->ip[1]));

	pk_json_str(j, "agentHostname", instance_host(i));
	pk_json_str(j, "agentId", instance_agent(i));
	if (value_at(i->place, "@region") != NULL) {
		pk_json_str(j, "agentRegion", value_text(i->place, "@region"));
		pk_json_str(j, "agentZone", value_text(i->place, "@zone"));
	}
	value_write(j, "networks", networks);
}

void view_pod_instance(struct pk_json *j, const struct instance *i)
{
	json_auto_t *workload = spec_workload(i->spec);

	pk_json_object(j, NULL);
	pk_json_str(j, "id", instance_id(i).text);
	write_status(j, instance_status(i), i->phase_at);
	write_conditions(j, i, NULL);
	write_location(j, i, workload);
	write_resources(j, workload, NULL);
	pk_json_array(j, "containers");
	for (size_t k = 0; k < i->spec->task_count; k++)
		write_container(j, i, workload, k);
	pk_json_end(j);
	pk_json_printf(j, "specReference", "/v2/pods%s::versions/%s", i->spec->id,
		       stamp_time(i->spec->version).text);
	view_local_volumes(j, i);
	pk_json_str(j, "role", i->spec->role);
	pk_json_end(j);
}

static json_t *termination_history(const json_t *failure)
{
	const char *task = value_text(failure, "taskId");

	if (task == NULL)
		return json_array();
	return json_pack("[{ss% sO sO s[{ss sO}]}]", "instanceID", task, instance_id_len(task),
			 "terminatedAt", value_at(failure, "timestamp"), "message",
			 value_at(failure, "message"), "containers", "containerId", task,
			 "lastKnownState", value_at(failure, "state"));
}

void view_pod_status(struct pk_json *j, const struct marathon *m, const struct service *s)
{
	json_auto_t *history = termination_history(s->last_failure);
	struct instance_counts c = count_instances(m, s);
	bool stable = c.fresh_good == s->wanted->instances && c.fresh + c.old == c.fresh_good;
	int64_t since = s->wanted->version;
	const struct instance *i;

	pk_json_object(j, NULL);
	pk_json_str(j, "id", s->id);
	view_spec(j, "spec", s->wanted);
	pk_json_array(j, "instances");
	TAILQ_FOREACH (i, &s->instances, next) {
		view_pod_instance(j, i);
		since = most(since, i->phase_at);
	}
	pk_json_end(j);
	write_status(j, stable ? "STABLE" : "DEGRADED", since);
	value_write(j, "terminationHistory", history);
	pk_json_end(j);
}
