/*
 * probe/kernel_text.h - the texts of /proc and of cgroups, as numbers and names. Pure.
 *
 * Every text ends with a NUL, and may be cut off anywhere.
 * Source: proc(5), and Linux's Documentation/admin-guide/cgroup-v1/ and cgroup-v2.rst.
 */
#ifndef PK_PROBE_KERNEL_TEXT_H
#define PK_PROBE_KERNEL_TEXT_H

#include "base/bytes.h"

#define PROCESS_COMM_BYTES 16

struct process_stat {
	char comm[PROCESS_COMM_BYTES];
	bool has_ended; /* it is a zombie whose last thread is gone */
	bool is_kernel_thread;
	int parent;
	uint64_t cpu_ticks; /* its own, without those of its children */
	uint64_t threads, start_ticks, rss_pages;
};

/* Parses /proc/PID/stat. Returns false if the text is something else. */
bool process_stat_parse(const char *text, struct process_stat *out);

/* Returns the start of the line after `line`, or NULL after the last. */
const char *text_next_line(const char *line);
/* Returns the `index`th number, from 0, in the line that begins with `key`; or 0 if there is none. */
uint64_t text_number(const char *text, const char *key, unsigned index);

/* Two counters that only grow: bytes received and sent, or read and written. */
struct traffic {
	uint64_t in, out;
};

#define DEVICE_NAME_BYTES 32

/* These parse one line of /proc/net/dev or /proc/diskstats. They return false for a heading. */
bool interface_line_parse(const char *line, char name[DEVICE_NAME_BYTES], struct traffic *out);
bool disk_line_parse(const char *line, char name[DEVICE_NAME_BYTES], struct traffic *out);
/* Adds up all devices of io.stat (cgroup v2) or blkio.throttle.io_service_bytes (v1). */
struct traffic cgroup_traffic_parse(const char *text);

/* Appends the IPv4 addresses in /proc/net/fib_trie, other than loopback's, each with a NUL. */
void local_addresses_parse(const char *text, struct pk_buf *out);

/* Returns the path of the cgroup in /proc/PID/cgroup for a v1 controller, or with "" for v2. The result is empty if
 * the text has no such line. */
struct pk_bytes cgroup_path_of(const char *text, const char *controller);

#define CONTAINER_ID_BYTES 64
#define POD_UID_TEXT_BYTES 37

/*
 * Returns the last container id in a cgroup's path, and cuts *path off before it, so that another call finds the
 * container around that one. The result is empty if there is no id. Both drivers are understood:
 * /docker/ID and /system.slice/docker-ID.scope.
 */
struct pk_bytes cgroup_last_container_id(struct pk_bytes *path);
/* Writes the UID of the Kubernetes pod that the path names. Returns false if it names none. */
bool cgroup_pod_uid(struct pk_bytes path, char out[POD_UID_TEXT_BYTES]);

struct cgroup_mount {            /* borrows from the line */
	struct pk_bytes root;    /* the cgroup that is mounted */
	struct pk_bytes point;   /* where it is mounted */
	struct pk_bytes options; /* the controllers of v1, among others; empty for v2 */
};

/* Parses one line of /proc/self/mountinfo. Returns false unless it is a mount of cgroups. */
bool cgroup_mount_parse(const char *line, struct cgroup_mount *out);
/* Returns whether a list such as "rw,cpu,cpuacct" holds the word. */
bool comma_list_has(struct pk_bytes list, const char *word);

#endif
