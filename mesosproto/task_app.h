/*
 * mesosproto/task_app.h - the app that a task belongs to, for labels of metrics and logs. Pure.
 */
#ifndef PK_MESOSPROTO_TASK_APP_H
#define PK_MESOSPROTO_TASK_APP_H

#include "mesosproto/mesos.pb-c.h"

/*
 * Returns, borrowed, the first of these that exists: the group path (mesosproto/group_path.h), which
 * a secure master has checked; the id of the app, pod or job, from the variables that our schedulers
 * set; the framework's name. `task` and `executor` may be NULL.
 */
const char *task_app_of(const Mesos__TaskInfo *task, const Mesos__ExecutorInfo *executor,
			const Mesos__FrameworkInfo *framework);

#endif
