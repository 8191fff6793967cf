/*
 * paddock execute, also installed as mesos-execute: that program's flags, and the lines that
 * scripts read from it. Source: Apache Mesos, src/cli/execute.cpp.
 */
#include <stdio.h>

#include "api/units.h"
#include "cli/files_io.h"
#include "cli/tasks/launch_io.h"
#include "cli/tasks/state.h"
#include "mesosproto/resources/resources.h"

/* Reads a flag's JSON, which is written out or is in a file named by file:// or an absolute
 * path. */
static json_t *read_json(const char *flag, const char *value, struct pk_err *err)
{
	bool url = strncmp(value, "file://", 7) == 0;
	json_t *doc = url || value[0] == '/' ? file_read_json(value + (url ? 7 : 0), err)
					     : value_parse(pk_bytes_str(value), err);

	if (doc == NULL)
		pk_err_wrap(err, "--%s", flag);
	return doc;
}

static int add_resources(json_t *task, const char *text, struct pk_err *err)
{
	json_t *list = value_ensure(task, "resources", json_array());
	struct resource_kinds *kinds = resource_kinds_new();
	struct resources parsed = { 0 };
	struct pk_arena a = { 0 };
	Mesos__Resource **all = NULL;
	size_t count = 0;
	int rc = resources_parse(&parsed, kinds, text, "*", err);

	if (rc == 0)
		resources_to_messages(&parsed, NULL, &a, &all, &count);
	for (size_t i = 0; i < count; i++)
		json_array_append_new(list, doc_of_message(all[i]));
	pk_arena_release(&a);
	resources_release(&parsed);
	resource_kinds_free(kinds);
	return rc == 0 ? 0 : pk_err_wrap(err, "--resources");
}

static int add_environment(json_t *task, const char *text, struct pk_err *err)
{
	json_auto_t *variables = read_json("env", text, err);
	bool texts = json_is_object(variables);

	if (variables == NULL)
		return PK_EINVAL;
	DOC_MEMBERS (variables, name, value) {
		texts = texts && json_is_string(value);
		if (texts)
			launch_add_variable(task, name, json_string_value(value));
	}
	return texts ? 0 : pk_err_set(err, PK_EINVAL, "--env: write {\"NAME\": \"VALUE\"}");
}

static void each_word(const char *list, void (*add)(json_t *to, const char *word), json_t *to)
{
	pk_strs_auto_t words = pk_strs_split(list, ",");

	for (size_t i = 0; i < words.count; i++)
		add(to, words.items[i]);
}

static void add_network(json_t *container, const char *name)
{
	json_array_append_new(value_ensure(container, "network_infos", json_array()),
			      json_pack("{s:o}", "name", value_string(name)));
	json_object_set_new(value_at(container, "docker"), "network", json_string("USER"));
}

static int add_container(json_t *task, const struct cli_settings *set, struct pk_err *err)
{
	const struct {
		const char *flag, *value, *member;
		bool of_linux;
	} parts[] = {
		{ "volumes", set->volumes, "volumes", false },
		{ "rlimits", set->rlimits, "rlimit_info", false },
		{ "effective_capabilities", set->effective, "effective_capabilities", true },
		{ "bounding_capabilities", set->bounding, "bounding_capabilities", true },
	};
	json_auto_t *container = launch_container(set->docker_image, set->docker != 0,
						  set->force_pull);
	int rc = 0;

	for (size_t i = 0; rc == 0 && i < PK_COUNT(parts); i++) {
		if (parts[i].value == NULL)
			continue;
		json_t *parent = parts[i].of_linux
					 ? value_ensure(container, "linux_info", json_object())
					 : container;
		rc = json_object_set_new(parent, parts[i].member,
					 read_json(parts[i].flag, parts[i].value, err));
	}
	each_word(set->networks, add_network, container);
	if (set->task_tty)
		json_object_set_new(container, "tty_info", json_object());
	if (json_object_size(container) > 1)
		json_object_set(task, "container", container);
	return rc == 0 ? 0 : PK_EINVAL;
}

static json_t *task_from_flags(const struct cli_settings *set, struct pk_err *err)
{
	json_auto_t *task = json_pack("{s:o, s:{s:o}, s:{s:b, s:o*}}", "name",
				      value_string(set->name), "task_id", "value",
				      value_string(set->name), "command", "shell", set->shell,
				      "value", value_string(set->command));

	if (add_resources(task, set->resources, err) == 0 && add_container(task, set, err) == 0 &&
	    (set->env_json == NULL || add_environment(task, set->env_json, err) == 0))
		return json_incref(task);
	return NULL;
}

static json_t *tasks_of(const struct cli_settings *set, struct pk_err *err)
{
	if (set->task_group == NULL)
		return json_pack("[o]", set->task != NULL ? read_json("task", set->task, err)
							  : task_from_flags(set, err));
	json_auto_t *group = read_json("task_group", set->task_group, err);
	json_t *tasks = group != NULL ? json_array() : NULL;

	json_array_extend(tasks, value_at(group, "tasks"));
	return tasks;
}

/* Returns why the flags cannot be used, or NULL if they make sense together. */
static const char *flags_fault(const struct cli_settings *set)
{
	if (set->package != NULL)
		return "--package needs Hadoop: name an http(s) address in the uris of --task";
	if (set->appc_image != NULL)
		return "appc images are not supported: use --docker_image";
	if ((set->task != NULL) + (set->task_group != NULL) + (set->name != NULL) != 1)
		return "give one of --name (with --command), --task and --task_group";
	if (set->name == NULL && (set->command != NULL || set->env_json != NULL ||
				  set->docker_image != NULL || set->volumes != NULL))
		return "--task and --task_group describe the whole task: put command and container "
		       "there";
	if (set->name != NULL && set->shell && set->command == NULL)
		return "--command is missing";
	if (set->docker != 0 && set->docker_image == NULL)
		return "--containerizer=docker needs --docker_image";
	if (set->secret != NULL && set->principal == NULL)
		return "--secret needs --principal";
	return NULL;
}

static int add_capabilities(json_t *framework, const struct cli_settings *set, struct pk_err *err)
{
	launch_add_capability(framework, "TASK_KILLING_STATE");
	if (set->partition_aware)
		launch_add_capability(framework, "PARTITION_AWARE");
	each_word(set->capabilities, launch_add_capability, framework);
	DOC_EACH (capability, value_at(framework, "capabilities")) {
		const char *name = value_str(capability.at, "type");

		if (protobuf_c_enum_descriptor_get_value_by_name(
			    &mesos__framework_info__capability__type__descriptor, name) == NULL)
			return pk_err_set(err, PK_EINVAL, "there is no framework capability %s",
					  name);
	}
	return 0;
}

static void print_submitted(const struct launch_spec *spec, const char *agent_id)
{
	pk_buf_auto_t ids = PK_BUF_INIT;

	DOC_EACH (task, spec->tasks)
		pk_buf_printf(&ids, "%s%s", task.index > 0 ? ", " : "",
			      value_str(task.at, "task_id.value"));
	cli_say(spec->group ? "Submitted task group with tasks [ %s ] to agent '%s'"
			    : "Submitted task '%s' to agent '%s'",
		pk_buf_str(&ids), agent_id);
}

static void print_update(const json_t *status)
{
	cli_say("Received status update %s for task '%s'", value_str(status, "state"),
		value_str(status, "task_id.value"));
	if (value_at(status, "message") != NULL)
		cli_say("  message: '%s'", value_str(status, "message"));
	if (value_at(status, "source") != NULL)
		cli_say("  source: %s", value_str(status, "source"));
	if (value_at(status, "reason") != NULL)
		cli_say("  reason: %s", value_str(status, "reason"));
	if (value_at(status, "healthy") != NULL)
		cli_say("  healthy?: %d", value_flag(status, "healthy"));
}

static void on_kill_due(void *launch)
{
	launch_kill(launch);
}

static bool is_failure(const json_t *status, bool kill_wanted)
{
	return task_state_is_final(value_str(status, "state")) &&
	       !value_is(status, "state", "TASK_FINISHED") &&
	       !(kill_wanted && value_is(status, "state", "TASK_KILLED"));
}

static int follow(struct remote *r, struct launch *l, const struct launch_spec *spec,
		  int64_t kill_after_ms)
{
	struct net_timer *kill = net_timer_new(r->loop, on_kill_due, l);
	bool subscribed = false, submitted = false, failed = false;
	json_t *status = NULL;
	int rc = 0;

	while (!launch_over(l) && (rc = launch_next(l, &status)) == 0) {
		if (!subscribed && *launch_framework_id(l) != '\0')
			cli_say("Subscribed with ID %s", launch_framework_id(l));
		if (!submitted && *launch_agent_id(l) != '\0')
			print_submitted(spec, launch_agent_id(l));
		subscribed = *launch_framework_id(l) != '\0';
		submitted = *launch_agent_id(l) != '\0';
		if (status == NULL)
			continue;
		print_update(status);
		if (kill_after_ms >= 0 && !net_timer_active(kill) &&
		    value_is(status, "state", "TASK_RUNNING"))
			net_timer_start(kill, kill_after_ms, 0);
		failed = failed || is_failure(status, kill_after_ms >= 0);
		json_decref(status);
	}
	net_timer_free(kill);
	return rc == 0 && failed ? CLI_FAILED : rc;
}

int cmd_execute(struct remote *r)
{
	const struct cli_settings *set = &r->cli->set;
	struct launch *l = NULL;
	int64_t kill_after_ms = -1;

	if (set->kill_after != NULL && !units_parse_ms(set->kill_after, &kill_after_ms))
		return pk_err_set(&r->err, PK_EINVAL, "--kill_after: write 10secs or 2mins");
	if (flags_fault(set) != NULL)
		return pk_err_set(&r->err, PK_EINVAL, "%s", flags_fault(set));
	struct launch_spec spec = {
		.framework = launch_framework("mesos-execute instance", set->role, 0),
		.tasks = tasks_of(set, &r->err),
		.group = set->task_group != NULL,
		.principal = set->principal,
		.secret = set->secret,
		.patient = true,
	};
	if (spec.tasks == NULL || add_capabilities(spec.framework, set, &r->err) != 0) {
		json_decref(spec.framework);
		json_decref(spec.tasks);
		return PK_EINVAL;
	}
	json_object_set_new(spec.framework, "checkpoint", json_boolean(set->checkpoint));
	if (set->secret != NULL)
		remote_login(r, set->principal, set->secret);
	int rc = launch_open(&l, r, &spec);
	if (rc == 0)
		rc = follow(r, l, &spec, kill_after_ms);
	launch_close(l, false);
	return rc;
}
