/*
 * container/plan/plan_impl.h - the steps of plan_make. Each returns 0, or PK_EINVAL with p->err.
 */
#ifndef PK_CONTAINER_PLAN_IMPL_H
#define PK_CONTAINER_PLAN_IMPL_H

#include "container/plan/plan.h"

#define CAPS_ALL ((UINT64_C(1) << 41) - 1)

struct planner {
	struct pk_arena *a;
	const struct setup *s;
	const struct container_spec *spec;
	const Mesos__ContainerInfo *info; /* neither this nor linux_info is NULL */
	const Mesos__LinuxInfo *linux_info;
	const struct record *parent; /* NULL: not nested */
	const char *name;
	uint64_t free_gpus;
	uint64_t caps_added, caps_dropped;   /* by parameters */
	const char *network;                 /* by a parameter; NULL: as the ContainerInfo says */
	Mesos__NetworkInfo *published;       /* the ports of the parameter `publish`; may be NULL */
	int64_t cpu_quota_us, cpu_period_us; /* by parameters; 0: not given */
	uint64_t exposed_count;              /* ports that the parameter `expose` has named */
	bool engine;                         /* the docker containerizer runs it */
	Ct__Limits *limits;
	Ct__Plan *plan;
	struct pk_err *err;
};

#define PLAN_REFUSE(p, ...) pk_err_set((p)->err, PK_EINVAL, __VA_ARGS__)

int plan_group(struct planner *p);
int plan_volumes(struct planner *p);
int plan_confinement(struct planner *p);
int plan_devices(struct planner *p);
int plan_check_gpus(struct planner *p);
int plan_labels(struct planner *p);
int plan_networks(struct planner *p);
int plan_parameters(struct planner *p);
int plan_unprivileged(struct planner *p);
int plan_yield(struct planner *p);

int plan_add_volume(struct planner *p, const Mesos__Volume *volume);
void plan_add_device(struct planner *p, const char *source, const char *target, const char *access);
int plan_add_rlimit(struct planner *p, Mesos__RLimitInfo__RLimit *limit);
/* Makes `path` the source of `m`, unless --paddock.hostPaths forbids it. */
int plan_host_source(struct planner *p, Ct__Mount *m, const char *path);
/* Has the source of `m` labelled for SELinux, or tells the user why it is not. */
void plan_set_relabel(struct planner *p, Ct__Mount *m, Ct__Mount__Relabel how);
/* Refuses `what` if the ACLs forbid root. */
int plan_need_root(struct planner *p, const char *what);
/* Refuses `what` if the ACLs forbid root, or if the agent does not allow privileged containers. */
int plan_need_privilege(struct planner *p, const char *what);

/* The handlers of those Docker parameters that are read outside plan_parameters.c. */
typedef int plan_parameter_f(struct planner *p, const char *value);
plan_parameter_f plan_set_volume, plan_set_mount, plan_set_tmpfs, plan_set_env_file;
plan_parameter_f plan_set_executable_file, plan_set_copy_from_image;
plan_parameter_f plan_set_gpus, plan_set_label;
plan_parameter_f plan_set_network, plan_set_publish, plan_set_expose;
plan_parameter_f plan_set_cpus, plan_set_cpu_quota, plan_set_cpu_period, plan_set_cpu_shares,
	plan_set_memory, plan_set_memory_reservation;
/* Keeps a parameter as text, for plan_parameter_values. */
void plan_keep_parameter(struct planner *p, const char *key, const char *value);
/* Tells the user, in the task's stderr, why a parameter has no effect. */
void plan_pass_over(struct planner *p, const char *key, const char *why);
/* Takes a parameter that goes to the Engine as it is. */
int plan_add_engine_parameter(struct planner *p, const char *key, const char *value);

/* Returns the secret's value. Returns NULL with err if the secret is a reference, since no store of
 * secrets exists to look it up in. */
const ProtobufCBinaryData *plan_secret(const Mesos__Secret *secret, struct pk_err *err);
/* Parses a number as `docker run` does: 64m, 1g, -1. Returns false if it is malformed. */
bool plan_number(const char *text, int64_t *number);
bool plan_switched_on(const char *text);

struct port_range {
	uint32_t first, count;
	const char *protocol;
};
/* Reads a value of the parameter `expose`. The protocol borrows from `value`. */
bool plan_read_exposed(struct pk_arena *a, const char *value, struct port_range *range);

#endif
