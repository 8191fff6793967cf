/*
 * probe/inventory_io.h - the containers of all runtimes: their nodes, their secrets and their figures.
 *
 * A runtime's shell adds a container and describes it. The scan of processes then tells which processes are in it,
 * and the oldest of them leads to the container's cgroups, network and files.
 */
#ifndef PK_PROBE_INVENTORY_IO_H
#define PK_PROBE_INVENTORY_IO_H

#include "probe/kernel_text.h"
#include "probe/probe_io.h"
#include "probe/secret_files_io.h"
#include "report/mask.h"

#define INVENTORY_CONTAINERS_MAX 10000

enum container_runtime { RUNTIME_DOCKER, RUNTIME_MESOS, RUNTIME_CONTAINERD };

struct probe_container { /* owns its members; the runtime's shell sets those after `node` */
	char *id;
	struct map_node *node;
	enum container_runtime runtime;
	char *cgroup_name; /* the part of its cgroups' names that is its own; NULL: the id */
	struct mask mask;
	struct secret_files secret_files;
	bool is_task;    /* it belongs to a Mesos agent, so the probe must not act on it */
	bool is_running; /* or paused */
	uint64_t oom_events;
	uint64_t memory_limit_bytes,
		cpu_limit_milli; /* count where no cgroup has a limit; 0: none */
	char *bundle;            /* the folder of containerd's config.json; else NULL */
};

struct inventory *inventory_new(struct probe *p);
void inventory_free(struct inventory *v); /* NULL is allowed */

struct probe_container *inventory_find(const struct inventory *v, struct pk_bytes id); /* or NULL */
/* Returns the first container for NULL, else the next one; NULL at the end. */
struct probe_container *inventory_next(const struct inventory *v, const struct probe_container *c);
/* Returns the container, which is new if there was none; NULL at the limit. inventory_describe must follow. */
struct probe_container *inventory_add(struct inventory *v, enum container_runtime runtime,
				      const char *id);
void inventory_remove(struct inventory *v, struct probe_container *c);
/* Returns a number that grows whenever a container is added or begins to run. */
uint64_t inventory_generation(const struct inventory *v);

/* Initializes a node for the runtime's facts about the container. */
void inventory_draft(const struct probe_container *c, struct map_node *draft);
/* Makes the draft, which it releases, the container's facts. */
void inventory_describe(struct inventory *v, struct probe_container *c, struct map_node *draft);

/* Tells of a process in the container. The first one gives the container its first figures. */
void inventory_note_process(struct inventory *v, struct probe_container *c, int pid,
			    uint64_t start_ticks);
/* Counts a process into the present round of figures. `cpu_ticks` is its use since the round before. */
void inventory_count_process(struct inventory *v, struct probe_container *c, int pid,
			     const struct process_stat *stat, uint64_t cpu_ticks);
/* Ends the round for a few containers at a time. Returns true when all are done, and a new round begins. */
bool inventory_finish_round(struct inventory *v);

/* Returns an O_PATH descriptor of the container's root directory, or a negative code. A container that shares
 * the host's root has none. */
PK_CHECKED int inventory_open_root(const struct probe_container *c, struct pk_err *err);

#endif
