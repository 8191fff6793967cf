/*
 * A framework that runs each argument as a shell command, and tries a failed one three times.
 * Build it with: cc -o run_commands run_commands.c $(pkg-config --cflags --libs paddock jansson)
 */
#include <jansson.h>
#include <paddock.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { ATTEMPTS = 3, MILLI_CPUS = 100, MEM_MB = 32 };

static struct paddock_driver *driver;
static json_t *waiting, *running; /* a list of {"line", "failures"}, and the same by task id */
static int launches, unfinished;

#define AT(object, key)   json_object_get(object, key)
#define TEXT(object, key) (AT(object, key) ? json_string_value(AT(object, key)) : "")

/* Sends {"type": type, member: body}, and frees the body. */
static void call(const char *type, const char *member, json_t *body)
{
	json_auto_t *message = json_pack("{ss so*}", "type", type, member, body);
	char *text = json_dumps(message, 0);
	struct paddock_error error;

	if (paddock_send(driver, text, strlen(text), &error) != 0)
		fprintf(stderr, "%s: %s\n", type, error.text);
	free(text);
}

/* Updates may have been lost while there was no master, so this asks for the state of each task. */
static void on_subscribed(void)
{
	json_t *tasks = json_array(), *command;
	const char *id;

	json_object_foreach (running, id, command)
		json_array_append_new(tasks, json_pack("{s{ss}}", "task_id", "value", id));
	call("RECONCILE", "reconcile", json_pack("{so}", "tasks", tasks));
}

static double offered(json_t *offer, const char *name)
{
	json_t *r;
	size_t i;

	json_array_foreach (AT(offer, "resources"), i, r)
		if (strcmp(TEXT(r, "name"), name) == 0)
			return json_number_value(AT(AT(r, "scalar"), "value"));
	return 0;
}

static json_t *scalar(const char *name, double value)
{
	return json_pack("{ss ss s{sf}}", "name", name, "type", "SCALAR", "scalar", "value", value);
}

static void on_offer(json_t *offer)
{
	double cpus = offered(offer, "cpus") * 1000 + 0.5, mem = offered(offer, "mem");
	json_t *tasks = json_array(), *command;
	char id[32];

	while ((command = json_array_get(waiting, 0)) && (cpus -= MILLI_CPUS) >= 0 &&
	       (mem -= MEM_MB) >= 0) {
		snprintf(id, sizeof(id), "command-%d", ++launches); /* a new id for each attempt */
		json_t *task = json_pack("{ss s{ss} sO s{sO} s[oo]}", "name", id, "task_id",
					 "value", id, "agent_id", AT(offer, "agent_id"), "command",
					 "value", AT(command, "line"), "resources",
					 scalar("cpus", MILLI_CPUS / 1e3), scalar("mem", MEM_MB));
		json_array_append_new(tasks, task);
		json_object_set(running, id, command);
		json_array_remove(waiting, 0);
	}
	if (json_array_size(waiting) == 0)
		call("SUPPRESS", "suppress", NULL);
	/* An ACCEPT declines the resources that it leaves unused. */
	call("ACCEPT", "accept",
	     json_pack("{s[O] s[{ss s{so}}]}", "offer_ids", AT(offer, "id"), "operations", "type",
		       "LAUNCH", "launch", "task_infos", tasks));
}

static void on_update(json_t *status)
{
	const char *id = TEXT(AT(status, "task_id"), "value"), *state = TEXT(status, "state");
	json_auto_t *command = json_incref(AT(running, id)); /* NULL if the update came twice */

	if (!command || strstr("TASK_STAGING TASK_STARTING TASK_RUNNING TASK_KILLING", state))
		return;
	json_object_del(running, id);
	if (strcmp(state, "TASK_FINISHED") == 0) {
		printf("finished: %s\n", TEXT(command, "line"));
		unfinished--;
		return;
	}
	json_int_t failures = json_integer_value(AT(command, "failures"));
	if (strcmp(TEXT(status, "reason"), "REASON_CONTAINER_PREEMPTED") != 0) /* not its fault */
		json_object_set_new(command, "failures", json_integer(++failures));
	printf("%s: %s (%s)\n", failures < ATTEMPTS ? "retrying" : "failed", TEXT(command, "line"),
	       TEXT(status, "message"));
	if (failures < ATTEMPTS) {
		json_array_append(waiting, command);
		call("REVIVE", "revive", NULL);
	}
}

static void on_event(const char *text)
{
	json_auto_t *event = json_loads(text, JSON_ALLOW_NUL, NULL);

	if (AT(event, "subscribed"))
		on_subscribed();
	for (size_t i = 0; i < json_array_size(AT(AT(event, "offers"), "offers")); i++)
		on_offer(json_array_get(AT(AT(event, "offers"), "offers"), i));
	if (AT(event, "update"))
		on_update(AT(AT(event, "update"), "status"));
	if (AT(event, "error"))
		fprintf(stderr, "%s\n", TEXT(AT(event, "error"), "message"));
	if (json_array_size(waiting) + json_object_size(running) == 0)
		call("TEARDOWN", "teardown", NULL);
}

int main(int argc, char **argv)
{
	const char *master = getenv("MESOS_MASTER") ? getenv("MESOS_MASTER") : "127.0.0.1:5050";
	struct paddock_error error = { "usage: run_commands COMMAND..." };
	enum paddock_result result;
	const char *data;

	if (argc < 2 || !(driver = paddock_scheduler_open(master, getenv("PRINCIPAL"),
							  getenv("SECRET"), 0, &error))) {
		fprintf(stderr, "%s\n", error.text);
		return 1;
	}
	waiting = json_array();
	running = json_object();
	for (unfinished = 0; unfinished < argc - 1; unfinished++)
		json_array_append_new(waiting, json_pack("{ss}", "line", argv[unfinished + 1]));
	call("SUBSCRIBE", "subscribe",
	     json_pack("{s{ss si sb}}", "framework_info", "name", "run-commands",
		       "failover_timeout", 60, "checkpoint", 1));
	while ((result = paddock_receive(driver, &data, NULL, -1)) != PADDOCK_STOPPED)
		if (result == PADDOCK_EVENT)
			on_event(data);
	paddock_close(driver);
	return unfinished > 0;
}
