/*
 * container/plan/plan.h - from what a task asks for to what will be done. Pure: every rule about what
 * is allowed, and every default, is here and holds for both containerizers.
 */
#ifndef PK_CONTAINER_PLAN_H
#define PK_CONTAINER_PLAN_H

#include "container/record.h"
#include "container/setup.h"

#define CONTAINER_NAME_BYTES_MAX 242
#define BRIDGE_NETWORK           "mesos-bridge"

/* Returns the container's name: its ids from the top down, joined by dots. Returns NULL with
 * PK_EINVAL if no directory can have that name. */
const char *plan_name(struct pk_arena *a, const Mesos__ContainerID *id, struct pk_err *err);

/* Makes the plan for a spec. Results live in the arena and borrow from the arguments. Returns NULL
 * with PK_EINVAL and the reason if the spec is refused. */
Ct__Plan *plan_make(struct pk_arena *a, const struct setup *s, const struct container_spec *spec,
		    const struct record *parent, uint64_t free_gpus, struct pk_err *err);
Ct__Limits *plan_limits(struct pk_arena *a, const struct setup *s,
			const struct container_resources *r);
/* Returns the amount of a scalar in thousandths, without persistent volumes. */
int64_t plan_milli(const struct container_resources *r, const char *name);
/* Applies Docker parameters such as `cpus` and `memory` to `limits`, and returns `limits`. */
Ct__Limits *plan_adjust_limits(const Ct__Plan *plan, Ct__Limits *limits);
/* Returns the values of a parameter that the plan keeps as text, such as sysctl. */
struct words plan_parameter_values(struct pk_arena *a, const Ct__Plan *plan, const char *key);
/* Replaces each list of `dns` that the parameters, which may be NULL, have set. */
void plan_override_dns(Ct__Dns *dns, const Ct__Dns *parameters);
/* Adds the variables of a file in the format of `docker run --env-file`. PK_EINVAL names the line. */
PK_CHECKED int plan_env_file(struct pk_arena *a, const char *text, Ct__Command *to,
			     struct pk_err *err);
/* Adds program, arguments and environment to `to`. */
PK_CHECKED int plan_command(struct pk_arena *a, const Mesos__CommandInfo *info, Ct__Command *to,
			    struct pk_err *err);
/*
 * Returns the command to execute: `command` combined with the image's entry point and arguments.
 * The environments of the image, the container and the command are merged, and the last wins. Both
 * argv and env end with NULL. `image` may be NULL.
 */
Ct__Command *plan_resolve(struct pk_arena *a, const Ct__Plan *plan, const Ct__Command *command,
			  const Ct__ImageConfig *image, struct pk_err *err);

const char *plan_image_user(const Ct__Plan *plan, const Ct__ImageConfig *image); /* USER[:GROUP] */
const char *plan_work_dir(const Ct__Plan *plan, const Ct__ImageConfig *image);
/*
 * Returns the number of a signal written as SIGQUIT, quit, 3 or SIGRTMIN+3, or 0 if it is unknown.
 */
int plan_signal(const char *text);
/* Returns the grace period that the Docker parameter stop-timeout asks for, or -1. `info` may be NULL. */
int64_t plan_stop_timeout_ms(const Mesos__ContainerInfo *info);

/* Returns the bit of a capability written as NET_RAW or cap_net_raw, or 0 if it is unknown. */
uint64_t plan_capability(const char *name);
const char *plan_capability_name(int number); /* NULL: unknown */

/* Write the request bodies of the Engine's POST /containers/create, ID/update and ID/exec. */
void plan_docker_create(const struct record *r, struct pk_buf *out);
void plan_docker_update(const Ct__Limits *limits, struct pk_buf *out);
void plan_docker_exec(const Ct__Command *command, bool tty, struct pk_buf *out);
#define DOCKER_LABEL "paddock.container" /* its value is the container's folder */

#endif
