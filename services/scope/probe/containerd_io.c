#include "probe/containerd_io.h"

#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "api/stamp.h"
#include "base/file.h"
#include "base/mem.h"
#include "probe/describe.h"
#include "probe/readings_io.h"
#include "report/control.h"

#define CONFIG_BYTES_MAX (4u << 20)
#define DOCKER_NAMESPACE "moby" /* with remapped users, their ids follow */

bool containerd_is_shim(const char *comm, struct pk_bytes arguments)
{
	static const char flag[] = "\0-namespace\0" DOCKER_NAMESPACE;

	return strcmp(comm, "containerd-shim") == 0 && arguments.len > 0 &&
	       memmem(arguments.data, arguments.len, flag, sizeof(flag) - 1) == NULL;
}

static json_t *read_config(const char *bundle, struct pk_err *err)
{
	char *path = pk_asprintf("%s/config.json", bundle);
	struct pk_buf text = PK_BUF_INIT;
	json_t *config = pk_file_read(path, CONFIG_BYTES_MAX, &text, err) == 0
				 ? value_parse(pk_buf_bytes(&text), err)
				 : NULL;

	pk_buf_release(&text);
	free(path);
	return config;
}

json_t *containerd_definition(const struct probe_container *c, struct pk_err *err)
{
	json_auto_t *config = read_config(c->bundle, err);

	return config != NULL ? describe_definition(config, &c->mask) : NULL;
}

static void add_addresses(struct map_node *n, int pid)
{
	struct pk_buf text = PK_BUF_INIT, addresses = PK_BUF_INIT;

	if (reading_has_own_network(pid) && reading_of(&text, "/proc/%d/net/fib_trie", pid) != NULL)
		local_addresses_parse(pk_buf_str(&text), &addresses);
	for (size_t at = 0; at < addresses.len; at += strlen((char *)addresses.data + at) + 1)
		map_node_add(n, "docker_container_ips", (char *)addresses.data + at);
	pk_buf_release(&addresses);
	pk_buf_release(&text);
}

static void describe(struct probe *p, struct probe_container *c, int pid,
		     const struct process_stat *stat, struct pk_bytes cgroup_path)
{
	json_auto_t *config = read_config(c->bundle, &PK_ERR_INIT);
	int64_t started_ms = p->host_node->started_ms + reading_ticks_to_ms(stat->start_ticks);
	char pod_uid[POD_UID_TEXT_BYTES], short_id[13];
	struct map_node draft;

	snprintf(short_id, sizeof(short_id), "%s", c->id);
	inventory_draft(c, &draft);
	describe_oci_container(&draft, config, c->cgroup_name != NULL ? c->cgroup_name : short_id,
			       &c->mask);
	if (cgroup_pod_uid(cgroup_path, pod_uid)) {
		describe_pod(&draft, pod_uid);
		map_node_set(&draft, "docker_label_io.kubernetes.pod.uid", pod_uid);
	}
	add_addresses(&draft, pid);
	map_node_set_started(&draft, started_ms);
	map_node_set(&draft, "docker_container_created", stamp_time(started_ms).text);
	if (config != NULL && p->options.controls)
		map_node_add_control(&draft, CONTROL_DEFINITION);
	c->is_running = true;
	inventory_describe(p->inventory, c, &draft);
}

/* Returns the owned name of the shim's own container, if the last part of the cgroup's path is that name. */
static char *name_of_own_container(int shim_pid, struct pk_bytes cgroup_path)
{
	char link[32], bundle[PATH_MAX] = "";

	snprintf(link, sizeof(link), "/proc/%d/cwd", shim_pid);
	const char *name = readlink(link, bundle, sizeof(bundle) - 1) > 0 ? strrchr(bundle, '/')
									  : NULL;
	size_t len = name != NULL ? strlen(name) : 0;

	if (len < 2 || len > cgroup_path.len ||
	    memcmp(cgroup_path.data + cgroup_path.len - len, name, len) != 0)
		return NULL;
	return pk_strdup(name + 1);
}

struct probe_container *containerd_notice(struct probe *p, int shim_pid, int pid,
					  const struct process_stat *stat,
					  struct pk_bytes cgroup_path, const char *outer_id)
{
	struct pk_bytes rest = cgroup_path, digest = cgroup_last_container_id(&rest);
	bool has_digest = digest.len > 0 && !pk_bytes_is(digest, outer_id);
	char *name = has_digest ? NULL : name_of_own_container(shim_pid, cgroup_path);

	if (!has_digest && name == NULL)
		return NULL;
	/* A name that somebody gave to `ctr run` is unique on one host only. */
	char *id = has_digest ? pk_strndup((const char *)digest.data, digest.len)
			      : pk_asprintf("%s@%s", name, p->hostname);
	struct probe_container *c = inventory_find(p->inventory, pk_bytes_str(id));

	if (c == NULL && (c = inventory_add(p->inventory, RUNTIME_CONTAINERD, id)) != NULL) {
		c->bundle = pk_asprintf("/proc/%d/cwd/../%s", shim_pid, has_digest ? id : name);
		c->cgroup_name = name;
		name = NULL;
		describe(p, c, pid, stat, cgroup_path);
	}
	free(name);
	free(id);
	return c;
}
