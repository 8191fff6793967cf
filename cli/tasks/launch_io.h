/*
 * cli/tasks/launch_io.h - a framework for one task or one task group: what run, execute and demo share.
 *
 * It subscribes, takes the first offer that fits, acknowledges updates and follows the master
 * through fail-overs. Messages are in Mesos's v1 JSON form.
 */
#ifndef PK_CLI_LAUNCH_IO_H
#define PK_CLI_LAUNCH_IO_H

#include "cli/remote_io.h"

struct launch;

struct launch_spec {
	json_t *framework; /* FrameworkInfo, from launch_framework */
	json_t *tasks;     /* TaskInfo without agent_id; several only in a group */
	bool group;
	bool revocable; /* a single task takes revocable resources where they suffice */
	int ports;      /* number of free ports for a single task, in $PORT0... */
	const char *principal, *secret; /* optional */
	/* How long to wait for a place. 0: without end, unless no agent is large enough. */
	int64_t wait_ms;
	bool patient; /* wait even if no agent is large enough */
};

/* All return owned. */
json_t *launch_framework(const char *name, const char *role, double failover_s);
json_t *launch_resources(json_t *scalars); /* {"cpus": 1} as a list of Resource */
json_t *launch_container(const char *image, bool docker, bool force_pull); /* image: or NULL */
void launch_add_capability(json_t *framework, const char *name);
void launch_add_variable(json_t *task, const char *name, const char *value);

struct scheduler_driver_config;
/* Waits for a leading master that takes the login, and fills *out with the way to it. *out borrows from `r`
 * and from `masters`, which the caller releases. */
PK_CHECKED int launch_find_master(struct remote *r, struct scheduler_driver_config *out,
				  struct pk_buf *masters);

/* Starts the framework, and takes the spec's JSON. From here on SIGINT, SIGTERM and SIGHUP kill the
 * tasks. */
PK_CHECKED int launch_open(struct launch **out, struct remote *r, const struct launch_spec *spec);
/*
 * Waits a moment for the next status update: *status is owned, or NULL. Meanwhile it says on standard
 * error why the task has no place. PK_ECLOSED: interrupted before the launch, or twice.
 */
PK_CHECKED int launch_next(struct launch *l, json_t **status);
bool launch_over(const struct launch *l); /* all have ended, and their updates were taken */
const char *launch_framework_id(const struct launch *l); /* "" until subscribed */
const char *launch_agent_id(const struct launch *l);     /* "" until launched */
void launch_kill(struct launch *l);
/* Removes the framework with its tasks, unless they are to stay. NULL is allowed. */
void launch_close(struct launch *l, bool stay);

#endif
