#include "flows/holders_io.h"

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "base/mem.h"

#define PATH_BYTES 64

struct search {
	DIR *proc;
	const struct pk_buf *inodes;
	bool *is_found; /* for each inode */
	size_t missing;
	struct findings *found;
};

void holders_list_pids(DIR *proc, struct pk_buf *pids)
{
	rewinddir(proc);
	for (const struct dirent *entry; (entry = readdir(proc));)
		if (entry->d_name[0] >= '1' && entry->d_name[0] <= '9')
			numbers_add(pids, (uint32_t)strtoul(entry->d_name, NULL, 10));
	numbers_sort(pids);
}

/* Returns N of a link to "PREFIXN]", or 0. */
static uint32_t linked_inode(int dir_fd, const char *path, const char *prefix)
{
	char target[PATH_BYTES];
	ssize_t len = readlinkat(dir_fd, path, target, sizeof(target) - 1);

	if (len <= 0)
		return 0;
	target[len] = '\0';
	if (strncmp(target, prefix, strlen(prefix)) != 0)
		return 0;
	return (uint32_t)strtoul(target + strlen(prefix), NULL, 10);
}

uint32_t holders_netns(DIR *proc, uint32_t pid)
{
	char path[PATH_BYTES];

	snprintf(path, sizeof(path), "%u/ns/net", pid);
	return linked_inode(dirfd(proc), path, "net:[");
}

/* Reads the start of a file of the process as a text. Returns false if that is empty. */
static bool read_start(DIR *proc, uint32_t pid, const char *name, char *out, size_t out_bytes)
{
	char path[PATH_BYTES];

	snprintf(path, sizeof(path), "%u/%s", pid, name);

	int fd = openat(dirfd(proc), path, O_RDONLY | O_CLOEXEC);
	ssize_t len = fd >= 0 ? read(fd, out, out_bytes - 1) : 0;

	if (fd >= 0)
		close(fd);
	out[len > 0 ? len : 0] = '\0';
	return out[0] != '\0';
}

/* The cgroup makes the process equal to the one that BPF describes. */
static void read_cgroup(DIR *proc, struct flow_process *process)
{
	char text[4096] = "\n";

	pk_ignore(read_start(proc, process->pid, "cgroup", text + 1, sizeof(text) - 1),
		  "it may be unknown");

	char *line = strstr(text, "\n0::/");

	if (!line)
		return;
	line[1 + strcspn(line + 1, "\n")] = '\0';

	const char *leaf = strrchr(line, '/') + 1;

	memcpy(process->cgroup, leaf, strnlen(leaf, sizeof(process->cgroup) - 1));
}

bool holders_describe(DIR *proc, uint32_t pid, struct flow_process *out)
{
	*out = (struct flow_process){ .pid = pid };
	read_cgroup(proc, out);
	return read_start(proc, pid, "cmdline", out->name, sizeof(out->name)) ||
	       read_start(proc, pid, "comm", out->name, sizeof(out->name));
}

static void search_process(struct search *s, uint32_t pid)
{
	struct holder_finding holder = { 0 };
	char path[PATH_BYTES];

	snprintf(path, sizeof(path), "%u/fd", pid);

	int fd = openat(dirfd(s->proc), path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	DIR *descriptors = fd >= 0 ? fdopendir(fd) : NULL;

	if (!descriptors) {
		if (fd >= 0)
			close(fd);
		return;
	}
	for (const struct dirent *entry; s->missing > 0 && (entry = readdir(descriptors));) {
		holder.inode = entry->d_name[0] == '.'
				       ? 0
				       : linked_inode(fd, entry->d_name, "socket:[");

		ptrdiff_t index = holder.inode ? numbers_find(s->inodes, holder.inode) : -1;

		if (index < 0 || s->is_found[index])
			continue;
		if (holder.process.pid == 0 && !holders_describe(s->proc, pid, &holder.process))
			break;
		pk_buf_add(&s->found->holders, &holder, sizeof(holder));
		s->is_found[index] = true;
		s->missing--;
	}
	closedir(descriptors);
}

void holders_find(DIR *proc, const struct pk_buf *inodes, struct findings *found)
{
	size_t count = FINDINGS_COUNT(*inodes, uint32_t),
	       pids = FINDINGS_COUNT(found->pids, uint32_t);

	if (count == 0)
		return;

	struct search s = { proc, inodes, pk_alloc(count * sizeof(bool)), count, found };

	for (size_t i = 1; i <= pids && s.missing > 0; i++)
		search_process(&s, *FINDINGS_AT(found->pids, uint32_t, i % pids));
	free(s.is_found);
	findings_sort_holders(found);
}
