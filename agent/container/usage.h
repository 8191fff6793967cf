/*
 * container/usage.h - the resource usage of a container, read from its folder alone.
 *
 * container_usage serves the agent's loop. These functions touch nothing of the containerizer, so
 * another thread may call them for many containers.
 */
#ifndef PK_CONTAINER_USAGE_H
#define PK_CONTAINER_USAGE_H

#include "container/pids.h"

/* All processes of the machine. They are read when the first container without cgroups needs them,
 * and serve all later containers until the owner clears `is_read`. Zero at first. */
struct usage_processes {
	struct pid_table table; /* the owner releases it */
	bool is_read;
};

/* Returns the usage of the container whose container_dir is `dir`, in the arena, or NULL if its
 * record is gone. The usage includes that of nested containers. */
Mesos__ResourceStatistics *usage_read(const char *dir, struct usage_processes *processes,
				      struct pk_arena *a);

/* Returns when the work on the container began, in milliseconds since 1970, or 0 if that is unknown. */
int64_t usage_read_began_ms(const char *dir);

struct usage_pull {
	int64_t began_ms, ended_ms; /* since 1970 */
	bool failed;
};

/* Reads when the container's image was pulled. Call it when the container was launched or has ended.
 * Returns false if no pull was needed. */
bool usage_read_pull(const char *dir, struct usage_pull *out);

#endif
