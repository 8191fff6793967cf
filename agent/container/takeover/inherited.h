/*
 * container/takeover/inherited.h - containers that an Apache Mesos agent started, and that we have taken over.
 *
 * Their processes are not our children, and nothing of them is moved or restarted. A record with
 * Plan.inherited says what Mesos had built. In place of a supervisor, `paddock-container watch` waits
 * for the first process, enforces the limits, and removes what Mesos would have removed.
 *
 * A watcher dies with the agent, and the next agent starts another. So nothing of ours touches the
 * container if the operator goes back to Mesos. No exit status is lost meanwhile, because Mesos's own
 * first process writes it to a file.
 *
 * All functions block. Source: Mesos 1.12, src/slave/containerizer/mesos/paths.hpp.
 */
#ifndef PK_CONTAINER_INHERITED_H
#define PK_CONTAINER_INHERITED_H

#include "container/record.h"
#include "container/setup.h"

/* ---- processes ---- */

struct seen_process {
	int pid, parent;
	/* The real path of the sandbox that its environment names, or NULL. */
	const char *sandbox;
};

struct seen_processes {
	struct seen_process **all;
	size_t n_all;
};

/* Lists all processes that have not ended, except the caller. */
struct seen_processes seen_processes_read(struct pk_arena *a);
/* Lists the descendants of `pid`, parents first. */
struct seen_processes seen_descendants(struct pk_arena *a, struct seen_processes from, int pid);
/* Returns the words of /proc/PID/environ or /proc/PID/cmdline; none if the file is unreadable. */
struct words process_words(struct pk_arena *a, int pid, const char *file);
/* Returns the value of `name` among words of the form NAME=value, or NULL. The last one counts. */
const char *words_value(struct words words, const char *name);
/* Returns whether `path` is `folder`, or lies below it. */
bool path_is_within(const char *path, const char *folder);

/* ---- taking a container over ---- */

struct inheritance { /* borrowed for the call */
	const Mesos__ContainerID *id;
	const char *sandbox;     /* absolute */
	const char *runtime_dir; /* Mesos's --runtime_dir */
	Ct__Process *process;    /* the first one; NULL: it has ended, or is not known */
	bool docker;             /* the Engine has, or had, a container named mesos-ID */
	int docker_pid;          /* the first process in that container; 0: it does not run */
	bool task_has_image;     /* it is a command task, whose executor stays outside the image */
	bool doomed;             /* it is ended at once */
	struct container_resources resources;
	Mesos__NetworkInfo **networks; /* its addresses, unless it uses the host's network */
	size_t n_networks;
	/* The user and the environment of checks and execs in the container. `user` may be NULL. */
	const char *user;
	struct words env;
};

/* Returns the container's folder in Mesos's --runtime_dir. */
const char *inherited_runtime_path(struct pk_arena *a, const char *runtime_dir,
				   const Mesos__ContainerID *id);
/* Looks at the container's processes, cgroups and namespaces, and returns its plan. */
Ct__Plan *inherited_plan(struct pk_arena *a, const struct setup *s, const struct inheritance *from,
			 struct seen_processes processes);
/* Records the container, which then behaves like one that was recovered. It replaces the record of
 * an earlier attempt. Call it before the loop runs, and for parents first. */
PK_CHECKED int container_inherit(struct containerizer *z, const struct inheritance *from,
				 struct seen_processes processes, struct pk_err *err);

/* ---- in paddock-container ---- */

void inherited_watch(struct record *r);
/* Kills the container's processes, and removes its cgroups, mounts, networks and root, or its Docker
 * container. Returns false if the Engine must be asked again. */
bool inherited_remove(const struct record *r);

#endif
