/*
 * Mesos's names for --isolation. Source: Mesos 1.12, docs/mesos-containerizer.md.
 */
#include "container/setup.h"

#include <stdlib.h>

#define QUOTA_HEADROOM_BYTES (10 << 20) /* lets a container get above its disk, and be seen there */
#define OTHER_CONTROLLER     "the controllers here are cgroups/cpu, cpuset, mem, pids and devices"

static const struct {
	const char *name;
	unsigned bits; /* 0: it is always on */
	const char *refusal;
} known[] = {
	{ "posix/cpu", 0, NULL },
	{ "posix/mem", 0, NULL },
	{ "process", 0, NULL }, /* the old name of posix/cpu and posix/mem */
	{ "cgroups", ISOLATE_CPU | ISOLATE_MEMORY, NULL },
	{ "posix/rlimits", 0, NULL },
	{ "filesystem/posix", 0, NULL },
	{ "environment_secret", 0, NULL },
	{ "volume/sandbox_path", 0, NULL },
	{ "docker/runtime", 0, NULL },
	{ "network/cni", 0, NULL },
	{ "linux/devices", 0, NULL },
	{ "cgroups/all", ISOLATE_CGROUPS, NULL },
	{ "cgroups/cpu", ISOLATE_CPU, NULL },
	{ "cgroups/mem", ISOLATE_MEMORY, NULL },
	{ "cgroups/pids", ISOLATE_PIDS, NULL },
	{ "cgroups/devices", ISOLATE_DEVICES, NULL },
	{ "disk/du", ISOLATE_DISK, NULL },
	{ "posix/disk", ISOLATE_DISK, NULL },
	{ "disk/xfs", ISOLATE_DISK | ISOLATE_QUOTA, NULL },
	{ "filesystem/linux", ISOLATE_FILESYSTEM, NULL },
	{ "filesystem/shared", ISOLATE_FILESYSTEM, NULL },
	{ "volume/host_path", ISOLATE_FILESYSTEM, NULL },
	{ "docker/volume", ISOLATE_FILESYSTEM, NULL },
	{ "volume/secret", ISOLATE_FILESYSTEM, NULL },
	{ "namespaces/pid", ISOLATE_PID_NAMESPACE, NULL },
	{ "namespaces/ipc", ISOLATE_IPC_NAMESPACE, NULL },
	{ "linux/capabilities", ISOLATE_CAPABILITIES, NULL },
	{ "linux/seccomp", ISOLATE_SECCOMP, NULL },
	{ "linux/nnp", ISOLATE_NO_NEW_PRIVILEGES, NULL },
	{ "gpu/nvidia", ISOLATE_GPUS | ISOLATE_DEVICES, NULL },
	{ "cgroups/blkio", 0, OTHER_CONTROLLER },
	{ "cgroups/cpuset", ISOLATE_CPUSET, NULL },
	{ "cgroups/hugetlb", 0, OTHER_CONTROLLER },
	{ "cgroups/net_cls", 0, OTHER_CONTROLLER },
	{ "cgroups/net_prio", 0, OTHER_CONTROLLER },
	{ "cgroups/perf_event", 0, OTHER_CONTROLLER },
	{ "network/port_mapping", 0, "use the network mesos-bridge with port mappings" },
	{ "network/ports", 0, "use the network mesos-bridge, where only mapped ports are reached" },
	{ "volume/image", 0, "an image can be a container's root, not a volume" },
	{ "volume/csi", 0,
	  "CSI plugins are not run; use a volume plugin of Docker, or a host path" },
	{ "docker-default", 0,
	  "that is an AppArmor profile and no isolator; the Docker Engine applies it by itself "
	  "with --containerizers=docker" },
	{ "appc/runtime", 0, "only Docker and OCI images are run" },
};

static int add_one(const char *name, unsigned *isolators, struct pk_err *err)
{
	struct pk_nearest nearest = pk_nearest_to(name);

	for (size_t i = 0; i < PK_COUNT(known); i++) {
		pk_nearest_try(&nearest, known[i].name);
		if (strcmp(known[i].name, name) != 0)
			continue;
		if (known[i].refusal != NULL)
			return pk_err_set(err, PK_EINVAL, "--isolation: %s is not supported: %s",
					  name, known[i].refusal);
		*isolators |= known[i].bits;
		return 0;
	}
	return pk_err_set(err, PK_EINVAL, "--isolation: unknown isolator '%s'; %s%s", name,
			  nearest.best != NULL ? "the nearest is "
					       : "see docs/reference/containers.md",
			  nearest.best != NULL ? nearest.best : "");
}

int isolators_parse(struct pk_arena *a, const char *text, unsigned *isolators, struct pk_err *err)
{
	struct words names = arena_split(a, text, ",\n");
	int rc = 0;

	*isolators = 0;
	for (size_t i = 0; i < names.n_all && rc == 0; i++)
		rc = add_one(names.all[i], isolators, err);
	return rc;
}

/* Parses a project number. Returns 0 if the text is not a valid number. */
static uint32_t project_number(const char *text)
{
	char *end;
	unsigned long long number = strtoull(text, &end, 10);

	return *end == '\0' && number < UINT32_MAX ? (uint32_t)number : 0;
}

Ct__Quota *isolators_quota(struct pk_arena *a, const struct container_options *o,
			   struct pk_err *err)
{
	struct words ends = arena_split(a, o->project_range, "[-]");
	Ct__Quota *q = ARENA_NEW(a, ct__quota);

	if (ends.n_all == 2) {
		q->project_first = project_number(ends.all[0]);
		q->project_last = project_number(ends.all[1]);
	}
	q->headroom_bytes = o->quota_kills ? QUOTA_HEADROOM_BYTES : 0;
	if (q->project_first > 0 && q->project_first <= q->project_last)
		return q;
	pk_err_set(err, PK_EINVAL,
		   "--xfs_project_range=%s: want one range above 0, such as [5000-10000]",
		   o->project_range);
	return NULL;
}
