#include "probe/cgroups_io.h"

#include <fcntl.h>
#include <sched.h>
#include <unistd.h>

#include "base/mem.h"
#include "probe/readings_io.h"

#define V2 CGROUP_USES /* the index of the one mount of cgroup v2 */

static const char *const v1_controllers[CGROUP_USES] = {
	[USE_CPU_TIME] = "cpuacct", [USE_CPU_LIMIT] = "cpu",   [USE_MEMORY] = "memory",
	[USE_DISK] = "blkio",       [USE_FREEZER] = "freezer",
};

struct cgroup_mounts {
	struct {
		char *root; /* without a last slash, so "" is the whole hierarchy */
		char *point;
	} of[CGROUP_USES + 1];
};

/* A probe in a container would otherwise see the host's cgroups as paths such as "/../../other". */
static void join_cgroup_namespace_of_host(void)
{
	int fd = open("/proc/1/ns/cgroup", O_RDONLY | O_CLOEXEC);

	if (fd < 0)
		return;
	pk_ignore(setns(fd, CLONE_NEWCGROUP), "figures then come from the processes");
	close(fd);
}

/* Keeps the mount that shows most of its hierarchy; of equal ones the last, which lies on top. */
static void keep_mount(struct cgroup_mounts *m, size_t use, const struct cgroup_mount *mount)
{
	size_t root_bytes = mount->root.len > 1 ? mount->root.len : 0;

	if (m->of[use].root != NULL && strlen(m->of[use].root) < root_bytes)
		return;
	free(m->of[use].root);
	free(m->of[use].point);
	m->of[use].root = pk_strndup((const char *)mount->root.data, root_bytes);
	m->of[use].point = pk_strndup((const char *)mount->point.data, mount->point.len);
}

struct cgroup_mounts *cgroup_mounts_new(struct probe *p)
{
	struct cgroup_mounts *m = pk_alloc(sizeof(*m));
	struct pk_buf text = PK_BUF_INIT;
	struct cgroup_mount mount;

	join_cgroup_namespace_of_host();
	for (const char *line = reading_of(&text, "/proc/self/mountinfo"); line != NULL;
	     line = text_next_line(line)) {
		if (!cgroup_mount_parse(line, &mount))
			continue;
		if (mount.options.len == 0)
			keep_mount(m, V2, &mount);
		for (size_t use = 0; use < CGROUP_USES; use++)
			if (comma_list_has(mount.options, v1_controllers[use]))
				keep_mount(m, use, &mount);
	}
	pk_buf_release(&text);
	if (m->of[V2].point == NULL && m->of[USE_MEMORY].point == NULL)
		probe_set_blind_spot(
			p, BLIND_CGROUPS,
			"No cgroups are mounted, so a container's figures are the sums "
			"of its processes, and its limits are unknown; mount the host's "
			"/sys/fs/cgroup for the probe.");
	return m;
}

void cgroup_mounts_free(struct cgroup_mounts *m)
{
	for (size_t i = 0; m != NULL && i < PK_COUNT(m->of); i++) {
		free(m->of[i].root);
		free(m->of[i].point);
	}
	free(m);
}

/* Returns the owned directory of the last cgroup in `path` whose name holds the container's, or NULL. */
static char *dir_of(const struct cgroup_mounts *m, size_t use, struct pk_bytes path,
		    const char *container_name)
{
	const char *root = m->of[use].root;

	if (root == NULL || !pk_bytes_starts(path, pk_bytes_str(root)))
		return NULL;
	for (size_t end = path.len, start; end > strlen(root); end = start > 0 ? start - 1 : 0) {
		const uint8_t *slash = memrchr(path.data, '/', end);

		start = slash != NULL ? (size_t)(slash - path.data) + 1 : 0;
		if (memmem(path.data + start, end - start, container_name, strlen(container_name)))
			return pk_asprintf("%s%.*s", m->of[use].point, (int)(end - strlen(root)),
					   (const char *)path.data + strlen(root));
	}
	return NULL;
}

void cgroup_dirs_find(struct cgroup_dirs *dirs, const struct cgroup_mounts *m, int pid,
		      const char *container_name)
{
	struct pk_buf buffer = PK_BUF_INIT;
	const char *text = reading_of(&buffer, "/proc/%d/cgroup", pid);

	cgroup_dirs_release(dirs);
	for (size_t use = 0; text != NULL && use < CGROUP_USES; use++) {
		struct pk_bytes v1_path = cgroup_path_of(text, v1_controllers[use]);

		dirs->is_v2[use] = v1_path.len == 0;
		dirs->of[use] = dirs->is_v2[use]
					? dir_of(m, V2, cgroup_path_of(text, ""), container_name)
					: dir_of(m, use, v1_path, container_name);
	}
	pk_buf_release(&buffer);
}

void cgroup_dirs_release(struct cgroup_dirs *dirs)
{
	for (size_t use = 0; use < CGROUP_USES; use++)
		free(dirs->of[use]);
	*dirs = (struct cgroup_dirs){ 0 };
}

/* Reads the file that the cgroup's version has. Returns NULL if there is none. */
static const char *read_file(const struct cgroup_dirs *dirs, enum cgroup_use use,
			     struct pk_buf *text, const char *v1_name, const char *v2_name)
{
	if (dirs->of[use] == NULL)
		return NULL;
	return reading_of(text, "%s/%s", dirs->of[use], dirs->is_v2[use] ? v2_name : v1_name);
}

void cgroup_read_use(const struct cgroup_dirs *dirs, struct pk_buf *text, struct cgroup_figures *f)
{
	const char *s;

	if ((s = read_file(dirs, USE_CPU_TIME, text, "cpuacct.usage", "cpu.stat")) != NULL)
		f->cpu_us = dirs->is_v2[USE_CPU_TIME] ? text_number(s, "usage_usec ", 0)
						      : text_number(s, "", 0) / 1000;
	if ((s = read_file(dirs, USE_MEMORY, text, "memory.usage_in_bytes", "memory.current"))) {
		uint64_t used = text_number(s, "", 0), cache = 0;

		if ((s = read_file(dirs, USE_MEMORY, text, "memory.stat", "memory.stat")) != NULL)
			cache = text_number(s,
					    dirs->is_v2[USE_MEMORY] ? "inactive_file "
								    : "total_inactive_file ",
					    0);
		f->memory_bytes = used > cache ? used - cache : used;
	}
	if ((s = read_file(dirs, USE_DISK, text, "blkio.throttle.io_service_bytes", "io.stat")))
		f->disk = cgroup_traffic_parse(s);
	if ((s = read_file(dirs, USE_MEMORY, text, "memory.oom_control", "memory.events")) != NULL)
		f->oom_kills = text_number(s, "oom_kill ", 0);
}

void cgroup_read_limits(const struct cgroup_dirs *dirs, struct pk_buf *text,
			struct cgroup_figures *f)
{
	const char *s;

	/* The words for no limit, "max" and "-1", read as 0. */
	if ((s = read_file(dirs, USE_MEMORY, text, "memory.limit_in_bytes", "memory.max")) != NULL)
		f->memory_limit_bytes = text_number(s, "", 0);
	if ((s = read_file(dirs, USE_CPU_LIMIT, text, "cpu.cfs_quota_us", "cpu.max")) != NULL) {
		uint64_t quota_us = text_number(s, "", 0), period_us = text_number(s, "", 1);

		if (quota_us > 0 && period_us == 0 &&
		    (s = read_file(dirs, USE_CPU_LIMIT, text, "cpu.cfs_period_us", "cpu.max")))
			period_us = text_number(s, "", 0);
		f->cpu_limit_milli = period_us > 0 ? quota_us * 1000 / period_us : 0;
	}
	if ((s = read_file(dirs, USE_FREEZER, text, "freezer.state", "cgroup.freeze")) != NULL)
		f->is_frozen = s[0] == '1' || s[0] == 'F';
}
