/*
 * cli/local/demo_task_io.h - the task of paddock demo: it counts while the daemons under it are killed.
 * Errors are in the remote's err.
 */
#ifndef PK_CLI_DEMO_TASK_IO_H
#define PK_CLI_DEMO_TASK_IO_H

#include "cli/local/daemons_io.h"

/* Prints one line of the demo's narration. */
void demo_say(const struct cli *c, const char *fmt, ...) PK_PRINTF(2, 3);

/* Starts masters, an agent and the task on a running store; kills the agent, then the leading
 * master, and starts each again. */
PK_CHECKED int demo_task_play(struct cluster *c, struct remote *r);
/* Checks that the same process still counts, and has left out no number. */
PK_CHECKED int demo_task_judge(struct cluster *c, struct remote *r);

#endif
