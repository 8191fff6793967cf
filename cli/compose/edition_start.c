/* When a Compose service counts as started, what it waits for, and whether it may end. */
#include "cli/compose/edition.h"

#include <sys/param.h>

#include "cli/compose/service.h"
#include "mesosproto/container_labels.h"

#define PORTS_MAX         32 /* that one check looks for */
#define FIRST_CHECK_S_MAX 30
/* An image's port is awaited only so long, because a worker often has the image of a server. */
#define IMAGE_PORT_S      30
#define OWN_COMMAND_S     10

static bool is_awaited_healthy(const struct edition_service *s, const char *name)
{
	const char *ignored;
	json_t *other;

	json_object_foreach (value_at(s->release->model, "services"), ignored, other)
		if (value_is(json_object_get(value_at(other, "depends_on"), name), "condition",
			     "service_healthy"))
			return true;
	return false;
}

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
static void add_image_check(const struct edition_service *s, const char *name)
{
	json_t *own = value_at(s->keys, "healthcheck");
	json_auto_t *check = json_copy(value_at(s->image, "healthcheck"));

	if (value_count(own, "test") > 0 || value_flag(own, "disable") ||
	    (own == NULL && !is_awaited_healthy(s, name)))
		return;
	if (!json_is_string(json_array_get(value_at(check, "test"), 0))) {
		project_note(s->project, keys_place(s->keys, "healthcheck"),
			     "no command checks the health of %s, because %s: add healthcheck.test",
			     name,
			     s->image != NULL ? "its image has no HEALTHCHECK"
					      : "the image's HEALTHCHECK is not read");
		return;
	}
	json_object_update(check, own);
	json_object_set_new(s->definition, "healthChecks",
			    json_pack("[o]", service_command_check(check)));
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

static void add_declared(json_t *ports, const struct edition_service *s)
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

static void complete_port_check(const struct edition_service *s)
{
	const json_t *check = check_of(s->definition);
	json_auto_t *ports = json_array();
	struct pk_buf label = PK_BUF_INIT;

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
	edition_add_label(s, json_string(pk_buf_str(&label)));
	pk_buf_release(&label);
	if (check != NULL)
		return;
	int first = (int)json_integer_value(json_array_get(ports, 0));

	json_object_set_new(s->definition, "healthChecks",
			    json_pack("[o]", service_port_check(first)));
	edition_add_label(s, json_sprintf(CONTAINER_LABEL_PORTS_WAIT "%d",
					  has_own_command(s->keys) ? OWN_COMMAND_S : IMAGE_PORT_S));
}

/* Without a policy in the file, a server that ends is still started again, and fails its release. */
static bool may_end(const struct edition_service *s)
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

static void add_restart_policy(const struct edition_service *s)
{
	const char *key = value_at(s->keys, "restart") != NULL ? "restart"
							       : "deploy.restart_policy";
	bool can_end = s->in->edition >= EDITION_2 && !edition_is_replicated(s->definition);

	if (!may_end(s))
		return;
	if (s->in->edition >= EDITION_2) /* also for replicas, so that scaling restarts none */
		json_object_set_new(value_at(s->definition, "labels"), EDITION_MAY_END_LABEL,
				    json_string("true"));
	if (value_at(s->keys, key) != NULL && !(can_end && value_is(s->keys, key, "on-failure")))
		project_note(s->project, keys_place(s->keys, key),
			     "a service is started again whenever it %s; for work that runs once, "
			     "write deploy: {mode: replicated-job}",
			     can_end ? "fails" : "ends");
}

void edition_complete_start(const struct edition_service *s, const char *name)
{
	add_restart_policy(s);
	add_image_check(s, name);
	if (s->in->edition < EDITION_2)
		return;
	complete_port_check(s);
	json_t *check = check_of(s->definition);

	/* Docker only marks an unhealthy container. */
	json_object_set_new(check, "maxConsecutiveFailures", json_integer(0));
	/* An earlier check than Docker's could meet the temporary server with which a database sets itself up. */
	if (value_is(check, "protocol", "COMMAND") && is_awaited_healthy(s, name))
		json_object_set_new(
			check, "delaySeconds",
			json_integer(MIN(value_int(check, "intervalSeconds"), FIRST_CHECK_S_MAX)));
}

/* ---- dependencies ---- */

/* A plain depends_on must not wait for a check, because that may pass only when the dependent runs. */
static bool needs_only_start(const struct edition_service *s, const json_t *other)
{
	const char *name = value_str(other, "service");
	const json_t *dependency = json_object_get(value_at(s->keys, "depends_on"), name);

	return dependency != NULL && !value_is(dependency, "condition", "service_healthy") &&
	       value_is(check_of(value_at(other, "definition")), "protocol", "COMMAND");
}

static void add_once(json_t *list, json_t *path)
{
	if (!value_lists(list, json_string_value(path)))
		json_array_append(list, path);
}

void edition_loosen_dependencies(const struct edition_service *s)
{
	json_t *member = s->member;
	json_auto_t *awaited = json_array();

	DOC_EACH (path, value_at(member, s->is_job ? "needs" : "definition.dependencies")) {
		const json_t *other = json_object_get(s->release->members,
						      json_string_value(path.at));

		if (!needs_only_start(s, other)) {
			add_once(awaited, path.at);
			continue;
		}
		add_once(value_ensure(member, "started", json_array()), path.at);
		DOC_EACH (inherited, value_at(other, "definition.dependencies"))
			add_once(awaited, inherited.at);
	}
	if (!s->is_job && value_at(member, "started") != NULL)
		json_object_set(s->definition, "dependencies", awaited);
}
