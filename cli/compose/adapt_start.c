/* When a Compose service counts as started, what it waits for, and whether it may end. */
#include "cli/compose/adapt.h"

#include <sys/param.h>

#include "cli/compose/service.h"
#include "mesosproto/extensions/container_labels.h"

#define PORTS_MAX         32 /* that one check looks for */
#define FIRST_CHECK_S_MAX 30
/* An image's port is awaited only so long, because a worker often has the image of a server. */
#define IMAGE_PORT_S      30
#define OWN_COMMAND_S     10

static bool has_own_command(const json_t *keys)
{
	return value_at(keys, "command") != NULL || value_at(keys, "entrypoint") != NULL;
}

static json_t *check_of(const json_t *definition)
{
	return json_array_get(value_at(definition, "healthChecks"), 0);
}

/* ---- checks ---- */

/* Docker sends traffic to an unhealthy container, so the image's check counts only where the file relies on it. */
static void add_image_check(const struct adapted_service *s)
{
	json_t *own = value_at(s->keys, "healthcheck");
	json_auto_t *check = json_copy(value_at(s->image, "healthcheck"));

	if (value_count(own, "test") > 0 || value_flag(own, "disable") ||
	    (own == NULL && !s->is_awaited_healthy))
		return;
	if (!json_is_string(json_array_get(value_at(check, "test"), 0))) {
		project_note(s->project, keys_place(s->keys, "healthcheck"),
			     "no command checks the health of %s, because %s: add healthcheck.test",
			     value_str(s->member, "service"),
			     s->image != NULL ? "its image has no HEALTHCHECK"
					      : "the image's HEALTHCHECK is not read");
		return;
	}
	json_object_update(check, own);
	service_set_command_check(s->definition, check);
}

static void add_port(json_t *ports, json_int_t number)
{
	if (number > 0 && number <= UINT16_MAX && json_array_size(ports) < PORTS_MAX)
		json_array_append_new(ports, json_integer(number));
}

/* Adds the TCP ports of a list of PORT or PORT/PROTOCOL. */
static void add_exposed(json_t *ports, const json_t *list)
{
	DOC_EACH (each, list) {
		const char *text = json_string_value(each.at);

		if (text != NULL && (strchr(text, '/') == NULL || strcasestr(text, "/tcp") != NULL))
			add_port(ports, strtol(text, NULL, 10));
	}
}

/* The host names have the last mapping. They lead to port 80 if neither the file nor the image names another. */
static void follow_exposed_port(const struct adapted_service *s)
{
	json_auto_t *ports = json_array();
	json_t *chosen = NULL;

	if (value_count(s->keys, "x-paddock.host") > 0 && service_named_port(s->keys) == 0)
		add_exposed(ports, value_at(s->image, "ports"));
	DOC_EACH (port, ports) {
		if (json_integer_value(port.at) == HTTP_PORT)
			return;
		if (chosen == NULL && json_integer_value(port.at) != HTTPS_PORT)
			chosen = port.at;
	}
	json_object_set(doc_last(value_at(s->definition, "container.portMappings")),
			"containerPort", chosen);
	if (value_is(check_of(s->definition), "protocol", "MESOS_TCP"))
		json_object_set(check_of(s->definition), "port", chosen);
	if (chosen != NULL && json_array_size(ports) > 1)
		project_note(s->project, keys_place(s->keys, "x-paddock"),
			     "the host leads to the image's port %d; x-paddock: {port: NUMBER} "
			     "chooses another",
			     (int)json_integer_value(chosen));
}

static void add_declared(json_t *ports, const struct adapted_service *s)
{
	if (value_at(s->keys, "x-paddock.port") != NULL ||
	    value_at(s->keys, "x-paddock.host") != NULL) {
		add_port(ports, value_int(check_of(s->definition), "port"));
		return;
	}
	DOC_EACH (port, value_at(s->keys, "ports"))
		if (value_is(port.at, "protocol", "tcp"))
			add_port(ports, value_int(port.at, "target"));
	add_exposed(ports, value_at(s->keys, "expose"));
}

static void complete_port_check(const struct adapted_service *s)
{
	const json_t *check = check_of(s->definition);
	json_auto_t *ports = json_array();
	pk_buf_auto_t label = PK_BUF_INIT;

	if (value_is(check, "protocol", "MESOS_TCP"))
		add_declared(ports, s);
	else if (check == NULL && value_at(s->keys, "healthcheck") == NULL &&
		 value_at(s->definition, "networks") != NULL)
		add_exposed(ports, value_at(s->image, "ports"));
	if (json_array_size(ports) == 0)
		return;
	DOC_EACH (port, ports)
		pk_buf_printf(&label, "%s%d", port.index == 0 ? CONTAINER_LABEL_PORTS : ",",
			      (int)json_integer_value(port.at));
	adapt_add_label(s, json_string(pk_buf_str(&label)));
	if (check != NULL)
		return;
	service_set_port_check(s->definition, (int)json_integer_value(json_array_get(ports, 0)));
	adapt_add_label(s, json_sprintf(CONTAINER_LABEL_PORTS_WAIT "%d",
					has_own_command(s->keys) ? OWN_COMMAND_S : IMAGE_PORT_S));
}

/* Without a policy in the file, a server that ends is still started again, and fails its release. */
static bool may_end(const struct adapted_service *s)
{
	if (value_at(s->keys, "restart") != NULL)
		return !value_is(s->keys, "restart", "always") &&
		       !value_is(s->keys, "restart", "unless-stopped");
	if (value_at(s->keys, "deploy.restart_policy") != NULL)
		return value_is(s->keys, "deploy.restart_policy.condition", "none") ||
		       value_is(s->keys, "deploy.restart_policy.condition", "on-failure");
	return value_count(s->definition, "container.portMappings") == 0 &&
	       (has_own_command(s->keys) || value_count(s->image, "ports") == 0);
}

static void add_restart_policy(const struct adapted_service *s)
{
	const char *key = value_at(s->keys, "restart") != NULL ? "restart"
							       : "deploy.restart_policy";
	bool can_end = !adapt_is_replicated(s->definition);

	if (!may_end(s))
		return;
	/* Replicas get the label too, so that scaling restarts none. */
	json_object_set_new(value_at(s->definition, "labels"), MAY_END_LABEL, json_string("true"));
	if (value_at(s->keys, key) != NULL && !(can_end && value_is(s->keys, key, "on-failure")))
		project_note(s->project, keys_place(s->keys, key),
			     "a service is started again whenever it %s; for work that runs once, "
			     "write deploy: {mode: replicated-job}",
			     can_end ? "fails" : "ends");
}

void adapt_start(const struct adapted_service *s)
{
	add_restart_policy(s);
	follow_exposed_port(s);
	add_image_check(s);
	complete_port_check(s);
	json_t *check = check_of(s->definition);

	/* Docker only marks an unhealthy container. */
	json_object_set_new(check, "maxConsecutiveFailures", json_integer(0));
	/* An earlier check than Docker's could meet the temporary server with which a database sets itself up. */
	if (value_is(check, "protocol", "COMMAND") && s->is_awaited_healthy)
		json_object_set_new(
			check, "delaySeconds",
			json_integer(MIN(value_int(check, "intervalSeconds"), FIRST_CHECK_S_MAX)));
}

/* ---- dependencies ---- */

/* A plain depends_on must not wait for a check, because that may pass only when the dependent runs. */
static bool needs_only_start(const struct adapted_service *s, const json_t *other)
{
	const char *name = value_str(other, "service");
	const json_t *dependency = json_object_get(value_at(s->keys, "depends_on"), name);

	return dependency != NULL && !value_is(dependency, "condition", "service_healthy") &&
	       value_is(check_of(value_at(other, "definition")), "protocol", "COMMAND");
}

void adapt_loosen_dependencies(const struct adapted_service *s)
{
	json_t *member = s->member;
	json_auto_t *awaited = json_array();

	DOC_EACH (path, value_at(member, s->is_job ? "needs" : "definition.dependencies")) {
		const json_t *other = json_object_get(s->release->members,
						      json_string_value(path.at));

		if (!needs_only_start(s, other)) {
			adapt_append_once(awaited, json_incref(path.at));
			continue;
		}
		adapt_append_once(value_ensure(member, "started", json_array()),
				  json_incref(path.at));
		DOC_EACH (inherited, value_at(other, "definition.dependencies"))
			adapt_append_once(awaited, json_incref(inherited.at));
	}
	if (!s->is_job && value_at(member, "started") != NULL)
		json_object_set(s->definition, "dependencies", awaited);
}
