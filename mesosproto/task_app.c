#include "mesosproto/task_app.h"

#include <string.h>

#include "mesosproto/group_path.h"

static const char *id_in(const Mesos__CommandInfo *command)
{
	static const char *const names[] = { "MARATHON_APP_ID", "METRONOME_JOB_ID",
					     "CHRONOS_JOB_NAME" };
	const Mesos__Environment *env = command != NULL ? command->environment : NULL;

	for (size_t k = 0; env != NULL && k < PK_COUNT(names); k++)
		for (size_t i = 0; i < env->n_variables; i++)
			if (env->variables[i]->value != NULL &&
			    strcmp(env->variables[i]->name, names[k]) == 0)
				return env->variables[i]->value;
	return NULL;
}

const char *task_app_of(const Mesos__TaskInfo *task, const Mesos__ExecutorInfo *executor,
			const Mesos__FrameworkInfo *framework)
{
	const char *app = group_path_of(task != NULL ? task->labels : NULL);

	if (strcmp(app, "/") == 0 && executor != NULL)
		app = group_path_of(executor->labels);
	if (strcmp(app, "/") != 0)
		return app;
	app = task != NULL ? id_in(task->command) : NULL;
	if (app == NULL && executor != NULL)
		app = id_in(executor->command);
	return app != NULL ? app : framework->name;
}
