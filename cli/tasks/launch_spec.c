/*
 * The messages that describe a launch: the builders of cli/tasks/launch_io.h.
 */
#include <pwd.h>
#include <unistd.h>

#include "cli/tasks/launch_io.h"

void launch_add_capability(json_t *framework, const char *name)
{
	json_t *all = value_ensure(framework, "capabilities", json_array());

	if (doc_find(all, "type", name) == NULL)
		json_array_append_new(all, json_pack("{s:s}", "type", name));
}

json_t *launch_framework(const char *name, const char *role, double failover_s)
{
	const struct passwd *me = getpwuid(geteuid());
	json_t *framework = json_pack("{s:s, s:o, s:[o], s:f, s:b}", "name", name, "user",
				      value_string(me != NULL ? me->pw_name : "nobody"), "roles",
				      value_string(role), "failover_timeout", failover_s,
				      "checkpoint", true);

	launch_add_capability(framework, "MULTI_ROLE");
	launch_add_capability(framework, "RESERVATION_REFINEMENT");
	return framework;
}

json_t *launch_resources(json_t *scalars)
{
	json_t *list = json_array();

	DOC_MEMBERS (scalars, name, value) {
		if (json_number_value(value) > 0)
			json_array_append_new(list,
					      json_pack("{s:s, s:s, s:{s:O}}", "name", name, "type",
							"SCALAR", "scalar", "value", value));
	}
	return list;
}

json_t *launch_container(const char *image, bool docker, bool force_pull)
{
	if (image == NULL)
		return json_pack("{s:s}", "type", "MESOS");
	if (docker)
		return json_pack("{s:s, s:{s:o, s:b}}", "type", "DOCKER", "docker", "image",
				 value_string(image), "force_pull_image", force_pull);
	return json_pack("{s:s, s:{s:{s:s, s:{s:o}, s:b}}}", "type", "MESOS", "mesos", "image",
			 "type", "DOCKER", "docker", "name", value_string(image), "cached",
			 !force_pull);
}

void launch_add_variable(json_t *task, const char *name, const char *value)
{
	json_t *command = value_ensure(task, "command", json_object());
	json_t *environment = value_ensure(command, "environment", json_object());

	json_array_append_new(
		value_ensure(environment, "variables", json_array()),
		json_pack("{s:o, s:o}", "name", value_string(name), "value", value_string(value)));
}
