#include "container/sys.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/mem.h"
#include "base/text.h"

void sys_close(int fd)
{
	if (fd >= 0)
		close(fd);
}

bool sys_exists(const char *path)
{
	return access(path, F_OK) == 0;
}

static char *read_text(struct pk_arena *a, const char *path, bool typed, struct pk_err *err)
{
	struct pk_buf buf = PK_BUF_INIT;
	int rc = pk_file_read(path, SYS_FILE_BYTES_MAX, &buf, err);
	struct pk_bytes bytes = pk_buf_bytes(&buf);

	if (rc == 0 && typed && pk_text_unmark(&bytes, err) != 0)
		rc = pk_err_wrap(err, "%s", path);
	char *text = rc == 0 ? pk_arena_text(a, bytes) : NULL;

	pk_buf_release(&buf);
	return text;
}

char *sys_read(struct pk_arena *a, const char *path, struct pk_err *err)
{
	return read_text(a, path, false, err);
}

const char *sys_read_typed(struct pk_arena *a, const char *path, struct pk_err *err)
{
	return read_text(a, path, true, err);
}

bool sys_send(int fd, struct pk_bytes bytes)
{
	while (bytes.len > 0) {
		ssize_t n = write(fd, bytes.data, bytes.len);

		if (n >= 0)
			bytes = pk_bytes(bytes.data + n, bytes.len - (size_t)n);
		else if (errno == EAGAIN)
			poll(&(struct pollfd){ .fd = fd, .events = POLLOUT }, 1, -1);
		else if (errno != EINTR)
			return false;
	}
	return true;
}

int sys_write(const char *path, struct pk_bytes bytes, mode_t mode, struct pk_err *err)
{
	int fd = open(path, O_WRONLY | O_CLOEXEC | (mode != 0 ? O_CREAT : 0), mode);
	bool ok = fd >= 0 && sys_send(fd, bytes) &&
		  (mode == 0 || (ftruncate(fd, (off_t)bytes.len) == 0 && fchmod(fd, mode) == 0));
	int rc = ok ? 0 : pk_err_sys(err, errno, "write %s", path);

	sys_close(fd);
	return rc;
}

int sys_mkdirs(const char *path, mode_t mode, struct pk_err *err)
{
	const char *slash = strrchr(path, '/');

	if (mkdir(path, mode) == 0 || errno == EEXIST)
		return 0;
	if (errno == ENOENT && slash != NULL && slash != path) {
		char *above = pk_strndup(path, (size_t)(slash - path));
		int rc = sys_mkdirs(above, 0755, err);

		free(above);
		if (rc != 0 || mkdir(path, mode) == 0 || errno == EEXIST)
			return rc;
	}
	return pk_err_sys(err, errno, "make %s", path);
}

struct words sys_list(struct pk_arena *a, const char *path)
{
	struct words names = { 0 };
	struct dirent **entries = NULL;
	int count = scandir(path, &entries, NULL, alphasort);

	for (int i = 0; i < count; i++) {
		const char *name = entries[i]->d_name;

		if (strcmp(name, ".") != 0 && strcmp(name, "..") != 0)
			ARENA_ADD(a, &names, all, pk_arena_text(a, pk_bytes_str(name)));
		free(entries[i]);
	}
	free(entries);
	return names;
}

int sys_lock(const char *path, int how, struct pk_err *err)
{
	int fd = open(path, O_RDONLY | O_CREAT | O_CLOEXEC, 0600);

	if (fd >= 0 && flock(fd, how) == 0)
		return fd;
	int rc = pk_err_sys(err, errno, "lock %s", path);

	sys_close(fd);
	return rc;
}

/* Cuts `path` at its slashes. A dangling link counts as the file, since a mount can cover it. */
static int make_in(int root, char *path, mode_t make)
{
	int fd = sys_resolve_in(root, path);
	char *slash = strrchr(path, '/');
	const char *name = slash != NULL ? slash + 1 : path;
	struct stat owner;

	if (fd >= 0 || errno != ENOENT || make == 0)
		return fd;
	if (slash != NULL)
		*slash = '\0';
	int above = slash != NULL ? make_in(root, path, S_IFDIR) : sys_resolve_in(root, ".");

	if (above < 0 || name[0] == '\0')
		return above;
	if (strcmp(name, "..") == 0) {
		close(above);
		errno = EINVAL;
		return -1;
	}
	int rc = make == S_IFDIR ? mkdirat(above, name, 0755)
				 : mknodat(above, name, make | 0644, 0);

	if (rc == 0 && fstat(root, &owner) == 0)
		pk_ignore(fchownat(above, name, owner.st_uid, owner.st_gid, AT_SYMLINK_NOFOLLOW),
			  "without root's rights it is ours, as the sandbox is");
	if (rc == 0 || errno == EEXIST)
		fd = openat(above, name,
			    O_PATH | O_NOFOLLOW | O_CLOEXEC | (make == S_IFDIR ? O_DIRECTORY : 0));
	close(above);
	return fd;
}

int sys_open_at(int root, const char *path, mode_t make, struct pk_err *err)
{
	char *copy = pk_strdup(path);
	int fd = make_in(root, copy, make);

	if (fd < 0)
		fd = pk_err_sys(err, errno, "open %s", path);
	free(copy);
	return fd;
}

int sys_open_in(const char *root, const char *path, mode_t make, struct pk_err *err)
{
	int root_fd = open(root, O_PATH | O_DIRECTORY | O_CLOEXEC);

	if (root_fd < 0)
		return pk_err_sys(err, errno, "open %s", root);
	int fd = sys_open_at(root_fd, path, make, err);

	close(root_fd);
	return fd;
}

int sys_open_sandbox(const char *path, struct pk_err *err)
{
	int fd = sys_resolve_without_links(path);

	return fd >= 0 ? fd : pk_err_sys(err, errno, "open %s", path);
}

int sys_open_in_sandbox(const char *sandbox, const char *path, mode_t make, struct pk_err *err)
{
	int root = sys_open_sandbox(sandbox, err);
	int fd = root < 0 ? root : sys_open_at(root, path, make, err);

	sys_close(root);
	return fd;
}

const char *sys_fd_path(struct pk_arena *a, int fd)
{
	return arena_printf(a, "/proc/self/fd/%d", fd);
}
