/*
 * probe/containerd_io.h - the containers of containerd, which Kubernetes uses.
 *
 * The probe does not speak containerd's API. A container is a child of a shim, and its cgroup gives its id and its
 * pod. The rest is in config.json of its bundle, which lies beside the shim's working directory.
 */
#ifndef PK_PROBE_CONTAINERD_IO_H
#define PK_PROBE_CONTAINERD_IO_H

#include "api/value.h"
#include "probe/inventory_io.h"

/* Returns whether a process is a shim. Those of Docker do not count, since its Engine tells more. */
bool containerd_is_shim(const char *comm, struct pk_bytes arguments);

/* Adds the container of a shim's child, and returns it; NULL if the child is not in a container. `outer_id` is an
 * id that all cgroups of this host may hold. */
struct probe_container *containerd_notice(struct probe *p, int shim_pid, int pid,
					  const struct process_stat *stat,
					  struct pk_bytes cgroup_path, const char *outer_id);

/* Returns the owned and masked config.json, or NULL. */
json_t *containerd_definition(const struct probe_container *c, struct pk_err *err);

#endif
