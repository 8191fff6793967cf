/*
 * probe/tasks_io.h - the containers of Paddock's two containerizers, from their records (container/record.h).
 *
 * The probe needs no flag and no agent for this: each container has a process `paddock-container supervise FOLDER`,
 * and a Docker container has that folder in a label, which counts only if the container's name fits it. The probe
 * only reads, and offers no control for a task.
 */
#ifndef PK_PROBE_TASKS_IO_H
#define PK_PROBE_TASKS_IO_H

#include <time.h>

#include "api/value.h"
#include "probe/inventory_io.h"

struct supervision {        /* zero at first */
	char *container_id; /* of the processes below the supervisor; NULL if Docker runs them */
	char *dir;          /* NULL unless the container has a node of its own */
	struct timespec read_version; /* the time of the folder's last change that was read */
};

/* Returns whether the name is that of a program that runs beside a task: paddock-container or the executor. */
bool tasks_is_helper(const char *comm);
/* Returns whether the process supervises a container. If so, it fills *s and adds the container. */
bool tasks_supervise(struct probe *p, struct supervision *s, int pid, struct pk_bytes arguments);
/* Returns the id of the container in which `paddock-container run` starts a command, borrowed from the arguments;
 * NULL for another program. */
const char *tasks_container_of_runner(struct pk_bytes arguments);
/* Reads the record again if it has changed. */
void tasks_refresh(struct probe *p, struct supervision *s);
/* Removes the container, whose supervisor has ended. */
void tasks_end(struct probe *p, const struct supervision *s);
void tasks_release(struct supervision *s);

/* If Docker runs the container for an agent, this sets `is_task`, prepares the mask, and adds the task's ids. */
void tasks_describe_docker(struct probe_container *c, const json_t *inspected,
			   struct map_node *draft);

#endif
