/*
 * An executor that finishes each task at once, and returns the task's data in the update.
 *
 *     cc -o echo_executor echo_executor.c $(pkg-config --cflags --libs paddock jansson)
 */
#include <jansson.h>
#include <paddock.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void finish(struct paddock_driver *driver, json_t *task)
{
	json_auto_t *call = json_pack("{ss s{s{ss sO sO*}}}", "type", "UPDATE", "update", "status",
				      "state", "TASK_FINISHED", "task_id",
				      json_object_get(task, "task_id"), "data",
				      json_object_get(task, "data"));
	char *text = json_dumps(call, 0);
	struct paddock_error error;

	if (paddock_send(driver, text, strlen(text), &error) != 0)
		fprintf(stderr, "%s\n", error.text);
	free(text);
}

int main(void)
{
	struct paddock_error error;
	struct paddock_driver *driver = paddock_executor_open(0, &error);
	enum paddock_result result;
	const char *data;

	if (driver == NULL) {
		fprintf(stderr, "%s\n", error.text);
		return 1;
	}
	while ((result = paddock_receive(driver, &data, NULL, -1)) != PADDOCK_STOPPED) {
		if (result != PADDOCK_EVENT)
			continue;
		json_auto_t *event = json_loads(data, JSON_ALLOW_NUL, NULL);
		const char *type = json_string_value(json_object_get(event, "type"));
		if (strcmp(type, "LAUNCH") == 0)
			finish(driver, json_object_get(json_object_get(event, "launch"), "task"));
		else if (strcmp(type, "SHUTDOWN") == 0)
			paddock_stop(driver); /* returns when the agent has all updates */
	}
	paddock_close(driver);
	return 0;
}
