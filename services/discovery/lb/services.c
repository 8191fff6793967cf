#include "discovery/lb/services.h"

#include <stdio.h>
#include <sys/param.h>

#include "base/mem.h"
#include "discovery/lb/canary.h"
#include "discovery/lb/versions.h"

struct member {
	const char *id;
	const json_t *app;
};

struct update {
	struct services *next;
	services_resolve_f *resolve;
	void *owner;
};

static uint16_t port_or_zero(int64_t number)
{
	return number > 0 && number <= UINT16_MAX ? (uint16_t)number : 0;
}

static bool has_own_address(const json_t *app)
{
	const json_t *network = json_array_get(value_at(app, "networks"), 0);

	if (network != NULL)
		return strcmp(value_text_or(network, "mode", "container"), "container") == 0;
	return value_is(app, "container.docker.network", "USER") ||
	       value_count(app, "ipAddress") > 0;
}

static const json_t *ports_of(const json_t *app)
{
	static const char *const places[] = { "container.portMappings",
					      "container.docker.portMappings", "portDefinitions",
					      "ports", "ipAddress.discovery.ports" };

	for (size_t i = 0; i < PK_COUNT(places); i++)
		if (value_count(app, places[i]) > 0)
			return value_at(app, places[i]);
	return NULL;
}

uint16_t instance_port(const struct instance *i, size_t port_index)
{
	const json_t *port = json_array_get(ports_of(i->app), port_index);
	uint16_t inside = port_or_zero(
		MAX(value_int(port, "containerPort"), value_int(port, "number")));

	if (inside != 0 && has_own_address(i->app))
		return inside;
	return port_or_zero(
		json_integer_value(json_array_get(value_at(i->task, "ports"), port_index)));
}

bool service_take_port(struct service *s, const json_t *definition, size_t port_index)
{
	s->app = definition;
	s->port_index = port_index;
	s->port = json_array_get(ports_of(definition), port_index);
	s->service_port = port_or_zero(
		json_is_integer(s->port)
			? json_integer_value(s->port)
			: MAX(value_int(s->port, "servicePort"), value_int(s->port, "port")));
	return s->port != NULL;
}

bool service_is_metered(const json_t *definition)
{
	return value_at(definition, "autoscale.requestsPerSecond") != NULL &&
	       value_text(definition, "id") != NULL;
}

bool service_is_suspended(const json_t *definition)
{
	return value_at(definition, "instances") != NULL && value_int(definition, "instances") == 0;
}

const char *service_label(const struct service *s, const char *name)
{
	char path[128];

	snprintf(path, sizeof(path), "labels.HAPROXY_%zu_%s", s->port_index, name);
	return value_text(s->app, path);
}

static bool is_healthy(const json_t *app, const json_t *task, bool was)
{
	size_t passed = 0, i;
	json_t *result;

	json_array_foreach (value_at(task, "healthCheckResults"), i, result) {
		if (value_flag(result, "alive"))
			passed++;
		else if (json_is_object(result))
			return false;
	}
	return passed >= value_count(app, "healthChecks") || was;
}

/* Returns owned: for each host that has reachable tasks, the id of an agent there. */
static json_t *agents_by_host(const json_t *apps)
{
	json_t *agents = json_object();
	const json_t *app, *task;
	size_t a, i;

	json_array_foreach (apps, a, app)
		json_array_foreach (value_at(app, "tasks"), i, task)
			if (value_count(task, "ports") > 0 &&
			    !value_is(task, "state", "TASK_UNREACHABLE"))
				json_object_set(agents, value_str(task, "host"),
						value_at(task, "slaveId"));
	return agents;
}

/* Returns whether another agent runs tasks at the task's host. That agent gives out its ports anew. */
static bool has_new_agent(const json_t *agents, const json_t *task)
{
	const json_t *agent = json_object_get(agents, value_str(task, "host"));

	return agent != NULL && !json_equal(agent, value_at(task, "slaveId"));
}

static void keep_unreachable(json_t *fit, const json_t *agents, const json_t *app,
			     const json_t *before, bool has_others)
{
	const json_t *task;
	size_t i;

	json_array_foreach (value_at(app, "tasks"), i, task)
		if (value_is(task, "state", "TASK_UNREACHABLE") &&
		    json_object_get(before, value_str(task, "id")) != NULL &&
		    (!has_others || value_count(task, "localVolumes") > 0) &&
		    !service_is_suspended(app) && !has_new_agent(agents, task))
			value_set_add(fit, value_str(task, "id"));
}

json_t *services_fit_tasks(const json_t *apps, const json_t *before)
{
	json_auto_t *agents = agents_by_host(apps);
	json_t *fit = json_object(), *app, *item;
	size_t a, i;

	json_array_foreach (apps, a, app) {
		size_t earlier = json_object_size(fit);

		json_array_foreach (value_at(app, "tasks"), i, item) {
			const char *id = value_text_or(item, "id", "");

			if (strcmp(value_text_or(item, "state", "TASK_RUNNING"), "TASK_RUNNING") ==
				    0 &&
			    is_healthy(versions_definition(app, item), item,
				       json_object_get(before, id) != NULL))
				value_set_add(fit, id);
		}
		json_array_foreach (value_at(app, "readinessCheckResults"), i, item)
			if (!value_flag(item, "ready"))
				json_object_del(fit, value_text_or(item, "taskId", ""));
		keep_unreachable(fit, agents, app, before, json_object_size(fit) > earlier);
	}
	return fit;
}

/* Returns the task's address, or NULL while that is not known. */
static const char *address_of(const struct update *u, const json_t *app, const json_t *task)
{
	const char *host = has_own_address(app)
				   ? value_text(json_array_get(value_at(task, "ipAddresses"), 0),
						"ipAddress")
				   : value_text(task, "host");
	const struct pk_strs *ips = host != NULL && host[0] != '\0' ? u->resolve(u->owner, host)
								    : NULL;

	return ips != NULL && ips->count > 0
		       ? pk_arena_text(&u->next->memory, pk_bytes_str(ips->items[0]))
		       : NULL;
}

static int by_task_id(const void *a, const void *b)
{
	const struct instance *x = a, *y = b;

	return strcmp(value_text_or(x->task, "id", ""), value_text_or(y->task, "id", ""));
}

static bool same_or_absent(const json_t *a, const json_t *b)
{
	return a == b || json_equal(a, b);
}

/* Returns whether a balancer treats two versions as the same, as it does after scaling. */
static bool is_served_alike(const json_t *a, const json_t *b)
{
	return a == b ||
	       (same_or_absent(value_at(a, "labels"), value_at(b, "labels")) &&
		same_or_absent(value_at(a, "healthChecks"), value_at(b, "healthChecks")) &&
		same_or_absent(ports_of(a), ports_of(b)));
}

/*
 * Writes the app's tasks that should get traffic to `to`, and returns their number. With `version`, it
 * takes only those that are served like that definition.
 */
static size_t collect_instances(const struct update *u, const json_t *app, const json_t *version,
				struct instance *to)
{
	json_t *item;
	size_t count = 0, i;

	json_array_foreach (value_at(app, "tasks"), i, item) {
		const json_t *own = versions_definition(app, item);
		const char *id = value_text_or(item, "id", "");

		if (version != NULL && !is_served_alike(own, version))
			continue;
		const char *ip = address_of(u, own, item);
		if (value_is(item, "state", "TASK_KILLING"))
			json_array_append_new(u->next->leaving, json_string(id));
		if (ip == NULL || json_object_get(u->next->serving, id) == NULL)
			continue;
		to[count++] = (struct instance){
			.app = own, .task = item, .host = value_text_or(item, "host", ip), .ip = ip
		};
	}
	qsort(to, count, sizeof(*to), by_task_id);
	return count;
}

/* Each new instance takes the place of an old one, while the target number stays in service. */
static void drain_replaced(struct service *s, size_t old_count, const json_t *newest)
{
	size_t target = strtoul(
		value_text_or(newest, "labels.HAPROXY_DEPLOYMENT_TARGET_INSTANCES", "1"), NULL, 10);

	for (size_t i = 0;
	     i < MIN(old_count, s->instance_count - old_count) && s->instance_count - i > target;
	     i++)
		s->instances[i].draining = true;
}

/* The scheduler marks the canaries, each with the percentage that all of them get together. */
static void weigh_canaries(struct instance *all, size_t count)
{
	size_t canaries = 0;
	int64_t percent = 0;

	for (size_t i = 0; i < count; i++) {
		canaries += value_int(all[i].task, "canaryPercent") > 0;
		percent = MAX(percent, value_int(all[i].task, "canaryPercent"));
	}
	if (canaries == 0 || canaries == count || percent > 99)
		return;
	struct canary_weights w = canary_weights_for((unsigned)percent, canaries, count - canaries);
	for (size_t i = 0; i < count; i++)
		all[i].weight = value_int(all[i].task, "canaryPercent") > 0 ? w.canary : w.stable;
}

static void add_ports(const struct update *u, struct service s, const json_t *definition)
{
	if (s.instance_count == 0 && service_is_suspended(definition))
		return;
	for (size_t index = 0; service_take_port(&s, definition, index); index++)
		u->next->all[u->next->count++] = s;
}

static int newest_first(const void *a, const void *b)
{
	return strcmp(value_text_or(*(const json_t *const *)b, "version", ""),
		      value_text_or(*(const json_t *const *)a, "version", ""));
}

/* Adds the services of the app's earlier versions. `s.instances` has room for their tasks.
 * Returns the end of the tasks that it has written. */
static struct instance *add_earlier_versions(const struct update *u, struct service s)
{
	json_t *versions = value_at(s.listed, "taskVersions"), *definition;
	const json_t **all = pk_arena_alloc(&u->next->memory,
					    (json_object_size(versions) + 1) * sizeof(json_t *));
	const char *version;
	size_t count = 1;

	all[0] = s.listed;
	json_object_foreach (versions, version, definition)
		all[count++] = definition;
	qsort(all + 1, count - 1, sizeof(json_t *), newest_first);
	for (size_t i = 1; i < count; i++) {
		size_t alike = 0;

		while (!is_served_alike(all[alike], all[i]))
			alike++;
		if (alike < i)
			continue;
		s.instance_count = collect_instances(u, s.listed, all[i], s.instances);
		add_ports(u, s, all[i]);
		s.instances += s.instance_count;
	}
	return s.instances;
}

/* `members` share one id, the oldest first. */
static void add_services(const struct update *u, const struct member *members, size_t count)
{
	struct service s = { .id = members[0].id, .listed = members[0].app };
	size_t tasks = 1;

	for (size_t i = 0; i < count; i++)
		tasks += value_count(members[i].app, "tasks");
	s.instances = pk_arena_alloc(&u->next->memory, tasks * sizeof(*s.instances));
	size_t old_count = s.instance_count = collect_instances(u, s.listed, s.listed, s.instances);
	for (size_t i = 1; i < count; i++)
		s.instance_count += collect_instances(u, members[i].app, NULL,
						      s.instances + s.instance_count);
	drain_replaced(&s, old_count, members[count - 1].app);
	add_ports(u, s, s.listed);
	struct instance *first = s.instances;
	s.instances += s.instance_count;
	weigh_canaries(first, (size_t)(add_earlier_versions(u, s) - first));
}

static int by_id_and_age(const void *a, const void *b)
{
	static const char started[] =
		"labels.HAPROXY_DEPLOYMENT_STARTED_AT"; /* ISO 8601 sorts as text */
	static const char changed[] = "versionInfo.lastConfigChangeAt";
	const struct member *x = a, *y = b;
	int order = strcmp(x->id, y->id);

	if (order == 0)
		order = strcmp(value_text_or(x->app, started, ""),
			       value_text_or(y->app, started, ""));
	return order != 0 ? order
			  : strcmp(value_text_or(x->app, changed, ""),
				   value_text_or(y->app, changed, ""));
}

static const char *id_of(const json_t *app, struct pk_arena *memory)
{
	const char *name = value_text_or(app, "labels.HAPROXY_DEPLOYMENT_GROUP",
					 value_text_or(app, "id", ""));
	size_t bytes = strlen(name) + 2;
	char *id = pk_arena_alloc(memory, bytes);

	snprintf(id, bytes, "/%s", name + (name[0] == '/'));
	return id;
}

static size_t count_ports(const json_t *app)
{
	json_t *versions = value_at(app, "taskVersions"), *definition;
	size_t ports = json_array_size(ports_of(app));
	const char *version;

	json_object_foreach (versions, version, definition)
		ports += json_array_size(ports_of(definition));
	return ports;
}

void services_update(struct services *s, json_t *apps, services_resolve_f *resolve, void *owner)
{
	struct services next = { .leaving = json_array(),
				 .apps = json_incref(apps),
				 .serving = services_fit_tasks(apps, s->serving) };
	const struct update u = { &next, resolve, owner };
	size_t count = json_array_size(apps), ports = 1, i;
	struct member *members = pk_arena_alloc(&next.memory, (count + 1) * sizeof(*members));
	json_t *app;

	json_array_foreach (apps, i, app) {
		members[i] = (struct member){ id_of(app, &next.memory), app };
		ports += count_ports(app);
	}
	qsort(members, count, sizeof(*members), by_id_and_age);
	next.all = pk_arena_alloc(&next.memory, ports * sizeof(*next.all));
	for (size_t first = 0, end = 0; first < count; first = end) {
		while (end < count && strcmp(members[end].id, members[first].id) == 0)
			end++;
		add_services(&u, members + first, end - first);
	}
	services_release(s);
	*s = next;
}

void services_release(struct services *s)
{
	json_decref(s->leaving);
	json_decref(s->apps);
	json_decref(s->serving);
	pk_arena_release(&s->memory);
	*s = (struct services){ 0 };
}

static void strip_definition(json_t *app)
{
	static const char *const members[] = { "env",  "secrets",        "cmd", "args", "fetch",
					       "uris", "lastTaskFailure" };

	for (size_t k = 0; k < PK_COUNT(members); k++)
		json_object_del(app, members[k]);
	json_object_del(value_at(app, "container.docker"), "parameters");
	json_object_del(value_at(app, "container.docker"), "credential");
	json_object_del(value_at(app, "labels"), "DCOS_PACKAGE_OPTIONS");
}

void services_save(const struct services *s, struct pk_json *out, const char *name)
{
	json_auto_t *apps = json_deep_copy(s->apps);
	json_t *app, *earlier;
	const char *version;
	size_t i, k;

	json_array_foreach (apps, i, app) {
		strip_definition(app);
		json_object_foreach (value_at(app, "taskVersions"), version, earlier)
			strip_definition(earlier);
		json_array_foreach (value_at(app, "history"), k, earlier)
			strip_definition(earlier);
	}
	pk_json_object(out, name);
	value_write(out, "apps", apps);
	value_write(out, "serving", s->serving);
	pk_json_end(out);
}

json_t *services_restore(struct services *s, const json_t *saved)
{
	PK_ASSERT(s->serving == NULL);
	if (!json_is_array(value_at(saved, "apps")))
		return NULL;
	s->serving = json_incref(value_at(saved, "serving"));
	return json_incref(value_at(saved, "apps"));
}
