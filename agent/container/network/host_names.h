/*
 * container/network/host_names.h - the files for name resolution of a container without an image.
 *
 * Such a container sees the host's /etc, with its own files mounted over some entries. When a program on the host replaces
 * an entry by a rename, as DHCP clients do, the kernel drops that mount in every container.
 */
#ifndef PK_CONTAINER_HOST_NAMES_H
#define PK_CONTAINER_HOST_NAMES_H

#include "container/record.h"

/* Writes an nsswitch.conf without systemd-resolved, which ignores resolv.conf, if the host's file names it. */
PK_CHECKED int host_names_write_nsswitch(const struct record *r, struct pk_err *err);
/* Mounts the container's files. The caller is in the container's new mount namespace. */
PK_CHECKED int host_names_mount(const struct record *r, struct pk_err *err);
/* Returns a number that changes when the host replaces one of the files. */
uint64_t host_names_version(void);
/* Mounts the files again that the running containers in `dir` have lost. */
PK_CHECKED int host_names_repair(struct pk_arena *a, const char *dir, struct pk_err *err);

#endif
