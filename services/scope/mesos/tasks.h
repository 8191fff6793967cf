/*
 * mesos/tasks.h - the tasks, frameworks and agents of a cluster, kept from the master's events. A core.
 *
 * Tasks and frameworks are nodes, which join.h puts into the graph. A task that has ended is removed.
 */
#ifndef PK_MESOS_TASKS_H
#define PK_MESOS_TASKS_H

#include "api/value.h"
#include "mesosproto/libprocess.h"
#include "mesosproto/master.pb-c.h"
#include "report/report.h"

struct tasks {
	struct report *nodes; /* owned */
	json_t *agents;       /* owned: an agent's id -> its pid, "slave(1)@10.0.0.7:5051" */
};

void tasks_init(struct tasks *t);
void tasks_release(struct tasks *t);
/* Applies an event. SUBSCRIBED replaces all that was known. */
void tasks_apply(struct tasks *t, const Mesos__Master__Event *e);

/* Returns false if the master has not named an address for the agent. */
bool tasks_find_agent(const struct tasks *t, const char *agent_id, struct pid *out);
/* Returns the node of the first connected framework with that name, or NULL. */
const struct map_node *tasks_find_framework(const struct tasks *t, const char *name);

#endif
