/*
 * agent/catalog_io.h - keeps the catalog of task output (output/catalog_io.h), and applies
 * --paddock.outputRetention to the output of ended tasks. Executors apply it to running tasks.
 */
#ifndef PK_AGENT_CATALOG_IO_H
#define PK_AGENT_CATALOG_IO_H

#include "agent/server_impl.h"

/* Refuses output flags that could have no effect. */
PK_CHECKED int catalog_check_flags(struct agent_server *s, struct pk_err *err);
/* Starts the sweeps, after recovery. Returns owned. */
struct catalog_keeper *catalog_keeper_new(struct agent_server *s);
void catalog_keeper_free(struct catalog_keeper *k); /* NULL is allowed */

/* Adds an entry if the launch is that of an executor or of a group's task. A failure is logged, and
 * a later sweep adds an executor's entry. */
void catalog_note_launch(const struct agent_server *s, const struct launch_request *r);
void catalog_note_end(const struct agent_server *s, const Mesos__ContainerID *id);

#endif
