#include "migrate/checks/mesos_counts.h"

#include "base/url.h"
#include "mesosproto/extensions/drain.h"

#define SCALAR_MAX 1e12

static const json_t *member(const json_t *object, const char *outer, const char *inner)
{
	return json_object_get(json_object_get(object, outer), inner);
}

static const char *id_of(const json_t *object, const char *key)
{
	return value_str(json_object_get(object, key), "value");
}

static bool is(const json_t *object, const char *key, const char *value)
{
	return strcmp(value_str(object, key), value) == 0;
}

static const char *label_of(const json_t *holder, const char *key)
{
	const json_t *label;
	size_t i;

	json_array_foreach (value_at(holder, "labels.labels"), i, label)
		if (is(label, "key", key))
			return value_str(label, "value");
	return NULL;
}

/* Returns the entry of the task's framework in out->frameworks. */
static json_t *framework_of(const json_t *task, struct mig_mesos *out)
{
	return value_ensure(out->frameworks, id_of(task, "framework_id"), json_object());
}

static void count_for_framework(const json_t *task, const char *key, struct mig_mesos *out)
{
	json_t *framework = framework_of(task, out);

	json_object_set_new(framework, key, json_integer(value_int(framework, key) + 1));
}

void mig_side_map_add(struct mig_side_map *map, const char *host, unsigned port, enum mig_side side)
{
	char *key = pk_asprintf("%s:%u", host, port);

	json_object_set_new(map->sides, key, json_integer(side));
	free(key);
}

int mig_side_map_find(const struct mig_side_map *map, const char *hostname, const char *pid)
{
	const char *at = strchr(pid, '@');
	const json_t *side = NULL;
	struct pk_url url;

	if (at == NULL || !pk_url_parse(at + 1, &url))
		return map->unlisted;
	for (int i = 0; i < 4 && side == NULL; i++) {
		char *key = pk_asprintf("%s:%d", i % 2 == 0 ? hostname : url.host,
					i < 2 ? url.port : 0);

		side = json_object_get(map->sides, key);
		free(key);
	}
	return side != NULL ? (int)json_integer_value(side) : map->unlisted;
}

static void add_resources(struct mig_resources *sum, const json_t *resources)
{
	for (size_t i = 0; i < json_array_size(resources); i++) {
		const json_t *resource = json_array_get(resources, i);
		double value = json_number_value(member(resource, "scalar", "value"));
		int64_t thousandths = value > 0 && value < SCALAR_MAX
					      ? (int64_t)(value * 2000 + 1) / 2
					      : 0;

		sum->cpus += is(resource, "name", "cpus") ? thousandths : 0;
		sum->mem += is(resource, "name", "mem") ? thousandths : 0;
		sum->disk += is(resource, "name", "disk") ? thousandths : 0;
	}
}

/* Returns the agents' sides by their ids, owned. */
static json_t *count_agents(const json_t *agents, const struct mig_side_map *map,
			    struct mig_mesos *out)
{
	json_t *sides = json_object();

	out->agents = pk_alloc((json_array_size(agents) + 1) * sizeof(*out->agents));
	for (size_t i = 0; i < json_array_size(agents); i++) {
		const json_t *doc = json_array_get(agents, i),
			     *info = json_object_get(doc, "agent_info");
		const json_t *drain = json_object_get(doc, "drain_info");
		int side = mig_side_map_find(map, value_str(info, "hostname"),
					     value_str(doc, "pid"));

		out->agents_connected += value_flag(doc, "active") ||
					 value_flag(doc, "deactivated");
		if (side < 0)
			continue;
		struct mig_agent agent = { .id = pk_strdup(id_of(info, "id")),
					   .side = (enum mig_side)side,
					   .deactivated = value_flag(doc, "deactivated"),
					   .draining = is(drain, "state", "DRAINING"),
					   .drained = is(drain, "state", "DRAINED") };
		out->agents[out->agent_count++] = agent;
		json_object_set_new(sides, agent.id, json_integer(side));
		out->side[side].agents++;
		out->side[side].agents_drained += agent.drained;
		if (value_flag(doc, "active") && !agent.deactivated) {
			out->side[side].agents_offering++;
			add_resources(&out->side[side].total,
				      json_object_get(doc, "total_resources"));
		}
	}
	return sides;
}

/* Returns the FrameworkInfo of each framework that has subscribed to this master, by id; owned. */
static json_t *count_frameworks(const json_t *doc, int64_t since_ms, struct mig_mesos *out)
{
	const json_t *live = json_object_get(doc, "frameworks"),
		     *ended = json_object_get(doc, "completed_frameworks");
	json_t *ids = json_object();

	out->frameworks = json_object();
	for (size_t i = 0; i < json_array_size(live); i++) {
		const json_t *framework = json_array_get(live, i),
			     *info = value_at(framework, "framework_info");

		json_object_set_new(out->frameworks, id_of(info, "id"),
				    json_pack("{ss sb sb}", "name", value_str(info, "name"),
					      "moves", label_of(info, DRAIN_MOVES_LABEL) != NULL,
					      "finishes",
					      label_of(info, DRAIN_FINISHES_LABEL) != NULL));
		out->frameworks_active += value_flag(framework, "active");
		if (!value_flag(framework, "recovered"))
			json_object_set(ids, value_str(framework, "framework_info.id.value"),
					value_at(framework, "framework_info"));
	}
	for (size_t i = 0; i < json_array_size(ended); i++)
		out->frameworks_ended += json_number_value(member(json_array_get(ended, i),
								  "unregistered_time",
								  "nanoseconds")) /
						 1e6 >=
					 (double)since_ms;
	return ids;
}

/* The command executor has the id of its task. */
static void note_failure(const json_t *task, double at_s, struct mig_mesos *out)
{
	out->failed++;
	if (at_s < value_real(out->last_failure, "at") ||
	    value_flag(framework_of(task, out), "finishes"))
		return;
	const char *id = id_of(task, "task_id"), *executor = id_of(task, "executor_id");
	bool in_pod = *executor != '\0' && strcmp(executor, id) != 0;

	json_decref(out->last_failure);
	out->last_failure = json_pack("{sf ss ss so}", "at", at_s, "task", id, "agent",
				      id_of(task, "agent_id"), "sandbox",
				      json_sprintf("/frameworks/%s/executors/%s/runs/latest%s%s",
						   id_of(task, "framework_id"),
						   in_pod ? executor : id, in_pod ? "/tasks/" : "",
						   in_pod ? id : ""));
}

static void count_ended(const json_t *tasks, int64_t since_ms, struct mig_mesos *out)
{
	for (size_t i = 0; i < json_array_size(tasks); i++) {
		const json_t *task = json_array_get(tasks, i),
			     *statuses = json_object_get(task, "statuses");
		const json_t *last = json_array_get(statuses, json_array_size(statuses) - 1);

		/* A drained task counts as neither failed nor ended: its framework is expected to
		 * start it again. */
		if (json_number_value(json_object_get(last, "timestamp")) * 1000 <
			    (double)since_ms ||
		    strstr(value_str(last, "reason"), "_DRAINING") != NULL)
			continue;
		if (is(task, "state", "TASK_FINISHED") || is(task, "state", "TASK_KILLED")) {
			out->ended++;
			count_for_framework(task, "ended", out);
		} else {
			note_failure(task, value_real(last, "timestamp"), out);
		}
	}
}

/* Returns the URL of a framework that replaces its tasks before a drain, or NULL. */
static const char *scheduler_of(const json_t *framework)
{
	return label_of(framework, DRAIN_MOVES_LABEL) != NULL ? value_text(framework, "webui_url")
							      : NULL;
}

/* Marathon's id shop_db#data#UUID belongs to /shop/db. Returns owned. */
static char *owner_of(const char *id)
{
	char *owner = pk_asprintf("/%.*s", (int)strcspn(id, "#"), id);

	for (char *c = owner; (c = strchr(c, '_')) != NULL;)
		*c = '/';
	return owner;
}

static void add_volumes(const json_t *agent, json_t *side, const json_t *frameworks, json_t *out)
{
	const json_t *resource;
	size_t i;

	json_array_foreach (value_at(agent, "total_resources"), i, resource) {
		const json_t *reservations = value_at(resource, "reservations");
		const char *id = value_text(resource, "disk.persistence.id");
		const char *maker = label_of(
			json_array_get(reservations, json_array_size(reservations) - 1),
			"marathon_framework_id");

		if (id == NULL || side == NULL)
			continue;
		char *owner = maker != NULL ? owner_of(id)
					    : pk_asprintf("the task with the volume %s", id);
		json_array_append_new(
			out,
			json_pack("{ss ss sO ss ss sf ss*}", "id", id, "owner", owner, "side", side,
				  "agent", value_str(agent, "agent_info.id.value"), "host",
				  value_str(agent, "agent_info.hostname"), "size_mb",
				  value_real(resource, "scalar.value"), "scheduler",
				  maker != NULL ? scheduler_of(json_object_get(frameworks, maker))
						: NULL));
		free(owner);
	}
}

/* Finds the volumes, and the frameworks that move their tasks and those that do not. */
static void find_what_moves(const json_t *get_state, const json_t *sides, json_t *frameworks,
			    struct mig_mesos *out)
{
	const char *id;
	json_t *item;
	size_t i;

	out->volumes = json_array();
	out->killed_frameworks = json_object();
	json_array_foreach (member(get_state, "get_agents", "agents"), i, item) {
		const char *at = strchr(value_str(item, "pid"), '@');

		if (at != NULL &&
		    value_is(out->last_failure, "agent", value_str(item, "agent_info.id.value")))
			json_object_set_new(out->last_failure, "address", json_string(at + 1));
		add_volumes(item, json_object_get(sides, value_str(item, "agent_info.id.value")),
			    frameworks, out->volumes);
	}
	json_object_foreach (frameworks, id, item)
		if (out->scheduler == NULL && scheduler_of(item) != NULL)
			out->scheduler = pk_strdup(scheduler_of(item));
	json_array_foreach (member(get_state, "get_tasks", "tasks"), i, item) {
		const json_t *framework = json_object_get(frameworks, id_of(item, "framework_id"));
		const json_t *side = json_object_get(sides, id_of(item, "agent_id"));

		if (side != NULL && label_of(framework, DRAIN_FINISHES_LABEL) != NULL)
			pk_strs_printf(&out->side[json_integer_value(side)].jobs, "%s",
				       value_str(item, "name"));
		else if (framework != NULL && scheduler_of(framework) == NULL && side != NULL &&
			 json_integer_value(side) == MIG_SOURCE)
			value_set_add(out->killed_frameworks, value_str(framework, "name"));
	}
}

void mig_mesos_count(const json_t *get_state, const struct mig_side_map *agents, int64_t since_ms,
		     struct mig_mesos *out)
{
	json_t *sides = count_agents(member(get_state, "get_agents", "agents"), agents, out);
	json_t *frameworks = count_frameworks(json_object_get(get_state, "get_frameworks"),
					      since_ms, out);
	const json_t *tasks = member(get_state, "get_tasks", "tasks");

	for (size_t i = 0; i < json_array_size(tasks); i++) {
		const json_t *task = json_array_get(tasks, i),
			     *side = json_object_get(sides, id_of(task, "agent_id"));

		out->running += is(task, "state", "TASK_RUNNING");
		if (is(task, "state", "TASK_RUNNING"))
			count_for_framework(task, "running", out);
		out->orphans += json_object_get(frameworks, id_of(task, "framework_id")) == NULL;
		if (side != NULL) {
			out->side[json_integer_value(side)].tasks++;
			add_resources(&out->side[json_integer_value(side)].used,
				      json_object_get(task, "resources"));
		}
	}
	out->orphans += (int64_t)json_array_size(
		member(get_state, "get_tasks", "unreachable_tasks"));
	count_ended(member(get_state, "get_tasks", "completed_tasks"), since_ms, out);
	find_what_moves(get_state, sides, frameworks, out);
	json_decref(sides);
	json_decref(frameworks);
}

void mig_mesos_release(struct mig_mesos *mesos)
{
	for (size_t i = 0; i < mesos->agent_count; i++)
		free(mesos->agents[i].id);
	free(mesos->agents);
	free(mesos->scheduler);
	json_decref(mesos->volumes);
	json_decref(mesos->killed_frameworks);
	json_decref(mesos->frameworks);
	json_decref(mesos->last_failure);
	json_decref(mesos->services);
	for (int side = 0; side < MIG_SIDES; side++) {
		pk_strs_release(&mesos->rivals[side]);
		pk_strs_release(&mesos->side[side].jobs);
	}
	*mesos = (struct mig_mesos){ 0 };
}
