/*
 * Removal of a tree that a task has made, and may still be changing. Every step goes by descriptor,
 * so a folder that turns into a link leads nowhere.
 */
#include "container/sys.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#define DEPTH_MAX 32 /* deeper folders are moved up, which bounds stack and descriptors */

struct removal {
	int top;
	unsigned long moved;
};

static DIR *open_folder(int above, const char *name, int depth)
{
	int fd = depth > 0 ? sys_open_same_mount(above, name)
			   : openat(above, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	DIR *dir = fd >= 0 ? fdopendir(fd) : NULL;

	if (dir == NULL)
		sys_close(fd);
	return dir;
}

static void move_up(struct removal *r, int above, const char *name)
{
	char fresh[64];

	snprintf(fresh, sizeof(fresh), "deep.%d.%lu", getpid(), r->moved);
	r->moved += renameat(above, name, r->top, fresh) == 0;
}

static void remove_at(struct removal *r, int above, const char *name, int depth)
{
	if (unlinkat(above, name, 0) == 0 || errno != EISDIR)
		return;
	if (geteuid() != 0)
		pk_ignore(fchmodat(above, name, 0700, AT_SYMLINK_NOFOLLOW), "then it stays");
	if (depth == DEPTH_MAX) {
		move_up(r, above, name);
		return;
	}
	DIR *dir = open_folder(above, name, depth);

	if (dir == NULL)
		return;
	if (depth == 0)
		r->top = dirfd(dir);
	for (const struct dirent *e; (e = readdir(dir)) != NULL;) {
		if (strcmp(e->d_name, ".") != 0 && strcmp(e->d_name, "..") != 0)
			remove_at(r, dirfd(dir), e->d_name, depth + 1);
	}
	closedir(dir);
	unlinkat(above, name, AT_REMOVEDIR);
}

void sys_remove(const char *path)
{
	struct removal r = { 0 };
	unsigned long before;

	do {
		before = r.moved;
		remove_at(&r, AT_FDCWD, path, 0);
	} while (r.moved != before);
}
