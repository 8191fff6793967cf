/*
 * paddock run: one command as a task, with its output and its exit status.
 */
#include <inttypes.h>
#include <stdio.h>

#include "base/mem.h"
#include "base/rng.h"
#include "cli/tasks/launch_io.h"
#include "cli/tasks/output_io.h"
#include "cli/tasks/scalars.h"
#include "mesosproto/group_path.h"

/* How long the task outlives this command: when it is killed, and when it has detached. */
#define FAILOVER_S          60.0
#define FAILOVER_DETACHED_S (10 * 365 * 86400.0)
#define EXITED              "exited with status "

/* One argument is a line for the shell; several are a program and its arguments. */
static json_t *command_of(const struct pk_strs *args)
{
	if (args->count == 1)
		return json_pack("{s:o}", "value", value_string(args->items[0]));
	return doc_program(args, 0);
}

static int add_variables(json_t *task, const struct pk_strs *pairs, struct pk_err *err)
{
	for (size_t i = 0; i < pairs->count; i++) {
		const char *pair = pairs->items[i], *equals = strchr(pair, '=');

		if (equals == NULL || equals == pair)
			return pk_err_set(err, PK_EINVAL, "--env %s: write NAME=VALUE", pair);
		pk_text_auto_t *name = pk_strndup(pair, (size_t)(equals - pair));
		launch_add_variable(task, name, equals + 1);
	}
	return 0;
}

static int add_resources(json_t *task, const struct cli_settings *set, struct pk_err *err)
{
	const struct {
		const char *name, *amount;
	} asked[] = { { "cpus", set->cpus },
		      { "mem", set->mem },
		      { "disk", set->disk },
		      { "gpus", set->gpus } };
	json_auto_t *scalars = json_object();
	int rc = 0;

	for (size_t i = 0; rc == 0 && i < PK_COUNT(asked); i++)
		rc = scalars_set(scalars, asked[i].name, asked[i].amount, err);
	json_object_set_new(task, "resources", launch_resources(scalars));
	return rc;
}

static json_t *task_of(const struct cli *c, struct pk_err *err)
{
	const struct cli_settings *set = &c->set;
	const char *name = set->name != NULL ? set->name : "run";
	uint32_t suffix;

	if (pk_random_secret(&suffix, sizeof(suffix), err) != 0)
		return NULL;
	pk_text_auto_t *id = pk_asprintf("%s.%08" PRIx32, name, suffix);
	json_auto_t *task = json_pack("{s:o, s:{s:o}, s:o}", "name", value_string(name), "task_id",
				      "value", value_string(id), "command", command_of(&c->args));
	if (set->image != NULL)
		json_object_set_new(task, "container",
				    launch_container(set->image, set->docker != 0, set->pull));
	if (add_resources(task, set, err) == 0 && add_variables(task, &set->env, err) == 0)
		return json_incref(task);
	return NULL;
}

/* `user` is NULL for the name of the local user. */
static int start(struct remote *r, const char *user, struct launch **out)
{
	const struct cli_settings *set = &r->cli->set;
	const char *login = cli_login(r->cli);
	const char *colon = login != NULL ? strchr(login, ':') : NULL;
	json_t *task = task_of(r->cli, &r->err);

	if (task == NULL)
		return PK_EINVAL;
	pk_text_auto_t *principal = colon != NULL ? pk_strndup(login, (size_t)(colon - login))
						  : NULL;
	struct launch_spec spec = {
		.framework = set->detach ? launch_framework(TASK_DETACHED_FRAMEWORK, set->role,
							    FAILOVER_DETACHED_S)
					 : launch_framework("paddock-run", set->role, FAILOVER_S),
		.tasks = json_pack("[o]", task),
		.revocable = set->revocable,
		.ports = set->ports,
		.principal = principal,
		.secret = colon != NULL ? colon + 1 : NULL,
		.wait_ms = set->wait_ms,
		.patient = set->wait_ms > 0,
	};
	if (user != NULL) {
		json_object_set_new(spec.framework, "user", value_string(user));
		json_object_set_new(
			spec.framework, "labels",
			json_pack("{s:[{s:s}]}", "labels", "key", FRAMEWORK_USER_LABEL));
	}
	if (doc_find(value_at(task, "resources"), "name", "gpus") != NULL)
		launch_add_capability(spec.framework, "GPU_RESOURCES");
	if (set->revocable)
		launch_add_capability(spec.framework, "REVOCABLE_RESOURCES");

	return launch_open(out, r, &spec);
}

struct run {
	struct remote *r;
	struct launch *launch;
	json_t *task; /* NULL before the first update; shaped as in /tasks, with "message" */
	struct output output;
	struct pk_buf gathered[OUTPUT_STREAMS];
};

static void note_status(struct run *run, const json_t *status)
{
	json_decref(run->task);
	run->task = json_pack("{s:s, s:s, s:s, s:s, s:s}", "id", value_str(status, "task_id.value"),
			      "framework_id", launch_framework_id(run->launch), "slave_id",
			      launch_agent_id(run->launch), "state", value_str(status, "state"),
			      "message", value_str(status, "message"));
}

static int pump(struct run *run)
{
	int rc = 0;

	if (run->output.agent.port == 0) {
		output_release(&run->output, run->r);
		rc = output_open(&run->output, run->r, run->task);
		run->output.gather = run->r->cli->set.json ? run->gathered : NULL;
	}
	return rc == 0 ? output_pump(&run->output, run->r) : rc;
}

static int follow(struct run *run)
{
	bool detach = run->r->cli->set.detach;

	while (!launch_over(run->launch) &&
	       !(detach && value_is(run->task, "state", "TASK_RUNNING"))) {
		json_auto_t *status = NULL;
		int rc = launch_next(run->launch, &status);

		if (rc != 0)
			return rc;
		if (status != NULL)
			note_status(run, status);
		rc = run->task != NULL && !detach ? pump(run) : 0;
		if (rc == PK_ECLOSED)
			return rc;
		if (rc != 0 && rc != PK_ENOENT && launch_over(run->launch))
			cli_note("the output may be incomplete: %s", run->r->err.text);
	}
	return 0;
}

/* Mesos reports a command's status only in the words of the message. */
static int exit_status_of(const json_t *task)
{
	const char *exited = strstr(value_str(task, "message"), EXITED);
	long status = exited != NULL ? strtol(exited + strlen(EXITED), NULL, 10) : 0;

	if (value_is(task, "state", "TASK_FINISHED") || value_is(task, "state", "TASK_RUNNING"))
		return CLI_OK;
	return status > 0 && status <= UINT8_MAX ? (int)status : CLI_FAILED;
}

static int report(const struct run *run)
{
	const struct cli *c = run->r->cli;
	int status = exit_status_of(run->task);

	if (c->set.json && c->set.detach)
		doc_print(run->task);
	else if (c->set.json)
		output_print_result(run->task, status, run->gathered);
	else if (status != CLI_OK)
		cli_note("%s: %s %s: %s", c->command, value_str(run->task, "id"),
			 task_state_word(value_str(run->task, "state")).text,
			 value_str(run->task, "message"));
	else if (c->set.detach)
		cli_say("%s", value_str(run->task, "id"));
	return status;
}

/* An appliance has none of its users' local names. The agent then refuses the task before anything has run. */
static bool lacks_local_user(const struct run *run)
{
	return run->r->cli->set.user == NULL && launch_over(run->launch) &&
	       strstr(value_str(run->task, "message"), "No such user '") != NULL;
}

static int run_as_nobody(struct run *run)
{
	cli_note("the agent has no user of your name, so the task runs as nobody; --user chooses "
		 "another");
	launch_close(run->launch, false);
	output_release(&run->output, run->r);
	json_decref(run->task);
	run->launch = NULL;
	run->task = NULL;
	int rc = start(run->r, "nobody", &run->launch);
	return rc == 0 ? follow(run) : rc;
}

int cmd_run(struct remote *r)
{
	const struct cli *c = r->cli;
	struct run run = { .r = r };

	if (c->args.count == 0 && c->set.image == NULL)
		return pk_err_set(&r->err, PK_EINVAL, "name a command: paddock run 'echo hello'");
	if ((c->set.docker != 0 || c->set.pull) && c->set.image == NULL)
		return pk_err_set(&r->err, PK_EINVAL, "--containerizer and --pull need an --image");
	int rc = start(r, c->set.user, &run.launch);
	if (rc == 0)
		rc = follow(&run);
	if (rc == 0 && lacks_local_user(&run))
		rc = run_as_nobody(&run);
	launch_close(run.launch, rc == 0 && !launch_over(run.launch));
	if (rc == 0 && c->set.detach)
		task_release_detached(r, false);
	if (rc == 0)
		rc = report(&run);
	output_release(&run.output, r);
	pk_buf_release(&run.gathered[OUTPUT_STDOUT]);
	pk_buf_release(&run.gathered[OUTPUT_STDERR]);
	json_decref(run.task);
	return rc;
}
