/*
 * A stored app as a definition of the API. The fields of Marathon 1.4 keep their old names, because the scheduler
 * converts them as it does in a request.
 */
#include "legacy/marathon.pb-c.h"
#include "legacy/reader.h"

struct app_reading {
	struct legacy *l;
	const char *subject;
	json_t *app;
};

/* A rest of less than a second is kept, so that the scheduler refuses it by name. */
static void to_seconds(json_t *object, const char *from, const char *to)
{
	json_auto_t *stored = reshape_take(object, from);
	json_int_t ms = json_integer_value(stored);

	if (stored != NULL)
		json_object_set_new(object, to,
				    ms % 1000 == 0 ? json_integer(ms / 1000)
						   : json_real((double)ms / 1000));
}

static void convert_constraints(json_t *holder)
{
	json_t *list = value_at(holder, "constraints"), *c;
	size_t k;

	json_array_foreach (list, k, c)
		json_array_set_new(
			list, k,
			json_pack("[O O O*]", value_at(c, "field"), value_at(c, "comparison"),
				  *value_str(c, "value") != '\0' ? value_at(c, "value") : NULL));
}

static void convert_resources(const struct app_reading *r, const json_t *list, json_t *to)
{
	json_auto_t *names = json_pack("[s s s s]", "cpus", "mem", "disk", "gpus");
	json_t *resource;
	size_t k;

	json_array_foreach (list, k, resource) {
		const char *name = value_str(resource, "name");
		json_t *amount = value_at(resource, "scalar.value");

		if (amount == NULL || !value_lists(names, name))
			legacy_problem(r->l, r->subject, "the resource '%.60s' is unknown", name);
		else if (strcmp(name, "gpus") != 0 || json_number_value(amount) != 0)
			json_object_set(to, name, amount);
	}
}

static void convert_environment(const struct app_reading *r, const json_t *command)
{
	json_auto_t *references = reshape_take(r->app, "secretVariables");
	json_auto_t *stored_secrets = reshape_take(r->app, "secrets");
	json_t *env = json_object(), *secrets = json_object(), *item;
	size_t k;

	json_array_foreach (value_at(command, "environment.variables"), k, item) {
		if (value_at(item, "value") == NULL)
			legacy_problem(r->l, r->subject, "the variable %.100s has no value",
				       value_str(item, "name"));
		json_object_set(env, value_str(item, "name"), value_at(item, "value"));
	}
	json_array_foreach (references, k, item)
		json_object_set_new(env, value_str(item, "name"),
				    json_pack("{ss}", "secret", value_str(item, "secret.id")));
	json_array_foreach (stored_secrets, k, item)
		json_object_set_new(secrets, value_str(item, "id"),
				    json_pack("{ss}", "source", value_str(item, "source")));
	json_object_set_new(r->app, "env", env);
	json_object_set_new(r->app, "secrets", secrets);
}

static void convert_command(const struct app_reading *r)
{
	json_auto_t *command = reshape_take(r->app, "command");
	json_t *artifact;
	size_t k;

	if (value_at(command, "arguments") != NULL)
		json_object_set(r->app, "args", value_at(command, "arguments"));
	else
		json_object_set(r->app, "cmd", value_at(command, "value"));
	json_object_set(r->app, "user", value_at(command, "user"));
	json_array_foreach (value_at(command, "uris"), k, artifact) {
		reshape_rename(artifact, "value", "uri");
		reshape_rename(artifact, "output_file", "destPath");
	}
	json_object_set(r->app, "fetch", value_at(command, "uris"));
	convert_environment(r, command);
}

/* ---- containers and ports ---- */

static void convert_volume(const struct app_reading *r, json_t *volume)
{
	json_auto_t *secret = reshape_take(volume, "secret");

	if (value_at(volume, "image") != NULL || value_at(volume, "csi") != NULL)
		legacy_problem(r->l, r->subject,
			       "the volume %.100s is %s volume, which is not imported",
			       value_str(volume, "containerPath"),
			       value_at(volume, "csi") != NULL ? "a CSI" : "an image");
	json_object_set(volume, "secret", value_at(secret, "secret"));
	convert_constraints(value_at(volume, "persistent"));
	reshape_pairs(value_at(volume, "external"), "options");
}

static void convert_mappings(json_t *holder)
{
	json_t *mapping;
	size_t k;

	json_array_foreach (value_at(holder, "portMappings"), k, mapping)
		reshape_pairs(mapping, "labels");
}

static void convert_container(const struct app_reading *r, json_t *container)
{
	json_t *image = value_at(container, "mesosImage"), *volume;
	size_t k;

	if (value_at(image, "pullConfig") != NULL)
		json_object_set_new(
			image, "pullConfig",
			json_pack("{ss}", "secret",
				  value_str(image, "pullConfig.secret.reference.name")));
	reshape_rename(container, "mesosImage", "docker");
	convert_mappings(container);
	convert_mappings(value_at(container, "docker"));
	json_array_foreach (value_at(container, "volumes"), k, volume)
		convert_volume(r, volume);
}

static void convert_mesos_ports(json_t *ports, const char *number_member)
{
	json_t *port;
	size_t k;

	json_array_foreach (ports, k, port) {
		json_auto_t *labels = reshape_take(port, "labels");

		json_object_set(port, "labels", value_at(labels, "labels"));
		reshape_pairs(port, "labels");
		reshape_rename(port, "number", number_member);
		json_object_del(port, "visibility"); /* Marathon derives it */
	}
}

static bool uses_host_network(const json_t *app)
{
	const json_t *network = json_array_get(value_at(app, "networks"), 0);

	if (network != NULL)
		return value_is(network, "mode", "host");
	return value_at(app, "ipAddress") == NULL &&
	       strcmp(value_text_or(app, "container.docker.network", "HOST"), "HOST") == 0;
}

/* The API gives a port to an app that names none, so an empty list must be spelled out. */
static void convert_ports(json_t *app)
{
	convert_mesos_ports(value_at(app, "portDefinitions"), "port");
	convert_mesos_ports(value_at(app, "ipAddress.discovery.ports"), "number");
	reshape_pairs(value_at(app, "ipAddress"), "labels");
	reshape_networks(app);
	if (value_at(app, "networks") != NULL)
		json_object_del(value_at(app, "container.docker"), "network");
	if (value_at(app, "ports") != NULL)
		json_object_del(app, "portDefinitions");
	else if (uses_host_network(app))
		value_ensure(app, "portDefinitions", json_array());
	if (!uses_host_network(app))
		value_ensure(value_ensure(app, "container", json_pack("{ss}", "type", "MESOS")),
			     "portMappings", json_array());
}

/* ---- checks ---- */

static json_int_t port_index(const json_t *app, const char *name)
{
	static const char *const lists[] = { "container.portMappings",
					     "container.docker.portMappings", "portDefinitions",
					     "ipAddress.discovery.ports" };
	json_t *port;
	size_t index;

	for (size_t k = 0; k < PK_COUNT(lists); k++) {
		json_array_foreach (value_at(app, lists[k]), index, port) {
			if (value_is(port, "name", name))
				return (json_int_t)index;
		}
	}
	return -1;
}

static void convert_health_check(const struct app_reading *r, json_t *check)
{
	json_auto_t *command = reshape_take(check, "command"),
		    *name = reshape_take(check, "portName");
	const char *protocol = value_str(check, "protocol");

	if (command != NULL)
		json_object_set_new(check, "command",
				    json_pack("{ss}", "value", value_str(command, "value")));
	if (strstr(protocol, "HTTP") == NULL)
		json_object_del(check, "path");
	if (name == NULL)
		return;
	json_int_t index = port_index(r->app, json_string_value(name));
	if (index < 0)
		legacy_problem(r->l, r->subject,
			       "a health check names the port '%.60s', which the app lacks",
			       json_string_value(name));
	json_object_set_new(check, "portIndex", json_integer(index));
}

static void convert_check(json_t *check)
{
	json_auto_t *protocol = reshape_take(check, "protocol"),
		    *command = reshape_take(check, "command");
	json_auto_t *path = reshape_take(check, "path");
	json_auto_t *target = json_pack("{so* so*}", "portIndex", reshape_take(check, "portIndex"),
					"port", reshape_take(check, "port"));
	json_t *argv = value_at(command, "arguments");

	if (strcmp(json_string_value(protocol), "COMMAND") == 0) {
		json_object_set_new(check, "exec",
				    json_pack("{s{sO*}}", "command",
					      argv != NULL ? "argv" : "shell",
					      argv != NULL ? argv : value_at(command, "value")));
	} else if (strcmp(json_string_value(protocol), "HTTP") == 0) {
		json_object_set(target, "path", path);
		json_object_set(check, "http", target);
	} else {
		json_object_set(check, "tcp", target);
	}
}

static void convert_checks(const struct app_reading *r)
{
	json_t *check;
	size_t k;

	json_array_foreach (value_at(r->app, "healthChecks"), k, check)
		convert_health_check(r, check);
	json_array_foreach (value_at(r->app, "readinessChecks"), k, check) {
		to_seconds(check, "intervalMs", "intervalSeconds");
		to_seconds(check, "timeoutMs", "timeoutSeconds");
	}
	if (value_at(r->app, "check") != NULL)
		convert_check(value_at(r->app, "check"));
}

/* ---- the app ---- */

static void convert_policies(json_t *app)
{
	json_auto_t *roles = reshape_take(app, "acceptedResourceRoles");
	const json_t *unreachable = value_at(app, "unreachableStrategy");

	json_object_set(app, "acceptedResourceRoles", value_at(roles, "role"));
	if (unreachable != NULL && json_object_size(unreachable) == 0)
		json_object_set_new(app, "unreachableStrategy", json_string("disabled"));
	if (value_at(app, "tty") != NULL)
		json_object_set_new(app, "tty", json_true());
	to_seconds(app, "backoffMs", "backoffSeconds");
	to_seconds(app, "maxLaunchDelayMs", "maxLaunchDelaySeconds");
	to_seconds(app, "taskKillGracePeriodMs", "taskKillGracePeriodSeconds");
	convert_constraints(app);
	reshape_pairs(app, "labels");
}

json_t *legacy_read_app(struct legacy *l, const char *subject, struct pk_bytes value)
{
	json_t *app = legacy_decode(l, subject, &legacy__marathon__app__descriptor, value);
	struct app_reading r = { l, subject, app };

	if (app == NULL)
		return NULL;
	json_auto_t *resources = reshape_take(app, "resources");
	json_auto_t *of_executor = reshape_take(app, "executorResources");
	convert_resources(&r, resources, app);
	if (of_executor != NULL)
		convert_resources(&r, of_executor,
				  value_ensure(app, "executorResources", json_object()));
	convert_command(&r);
	convert_container(&r, value_at(app, "container"));
	convert_ports(app);
	convert_checks(&r);
	convert_policies(app);
	return json_pack("{so* so* so}", "configuredAt", reshape_take(app, "configuredAt"),
			 "scaledAt", reshape_take(app, "scaledAt"), "definition", app);
}
