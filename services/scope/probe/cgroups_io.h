/*
 * probe/cgroups_io.h - a container's figures from its cgroups: v1, v2, or both on a hybrid machine.
 */
#ifndef PK_PROBE_CGROUPS_IO_H
#define PK_PROBE_CGROUPS_IO_H

#include "probe/kernel_text.h"
#include "probe/probe_io.h"

/* Finds the mounts. Returns owned, also if there are none; the host's panel then says so. */
struct cgroup_mounts *cgroup_mounts_new(struct probe *p);
void cgroup_mounts_free(struct cgroup_mounts *m); /* NULL is allowed */

enum cgroup_use { USE_CPU_TIME, USE_CPU_LIMIT, USE_MEMORY, USE_DISK, USE_FREEZER, CGROUP_USES };

struct cgroup_dirs {           /* zero at first */
	char *of[CGROUP_USES]; /* owned; NULL if the container has no such cgroup */
	bool is_v2[CGROUP_USES];
};

/* Finds the cgroups of the process whose names hold `container_name`. Others are shared, and are not used. */
void cgroup_dirs_find(struct cgroup_dirs *dirs, const struct cgroup_mounts *m, int pid,
		      const char *container_name);
void cgroup_dirs_release(struct cgroup_dirs *dirs);

struct cgroup_figures { /* a member stays as it is if no cgroup counts it */
	uint64_t cpu_us;
	uint64_t cpu_limit_milli; /* 0: none */
	uint64_t memory_bytes;    /* without the cache that the kernel would drop first */
	uint64_t memory_limit_bytes, oom_kills;
	struct traffic disk;
	bool is_frozen;
};

/* These read the figures that change all the time, and those that change seldom. `text` is scratch space. */
void cgroup_read_use(const struct cgroup_dirs *dirs, struct pk_buf *text, struct cgroup_figures *f);
void cgroup_read_limits(const struct cgroup_dirs *dirs, struct pk_buf *text,
			struct cgroup_figures *f);

#endif
