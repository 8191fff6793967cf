#include "base/file.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/mem.h"

int pk_file_read(const char *path, size_t most, struct pk_buf *out, struct pk_err *err)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	struct stat st;
	ssize_t n = 1;
	int rc = 0;

	if (fd < 0)
		return pk_err_sys(err, errno, "read %s", path);
	if (fstat(fd, &st) != 0)
		rc = pk_err_sys(err, errno, "read %s", path);
	else if (!S_ISREG(st.st_mode))
		rc = pk_err_set(err, PK_EINVAL, "%s is not a file", path);
	while (rc == 0 && n > 0) {
		uint8_t *to = pk_buf_reserve(out, 4096);

		n = read(fd, to, 4096);
		if (n < 0)
			rc = pk_err_sys(err, errno, "read %s", path);
		else if (n > 0)
			out->len += (size_t)n;
		if (rc == 0 && out->len > most)
			rc = pk_err_set(err, PK_ELIMIT, "%s: more than %zu bytes", path, most);
	}
	pk_ignore(close(fd), "it was only read");
	return rc;
}

int pk_file_map(const char *path, size_t most, struct pk_bytes *out, struct pk_err *err)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	void *data = NULL;
	struct stat st = { 0 };
	int rc = 0;

	if (fd < 0 || fstat(fd, &st) != 0)
		rc = pk_err_sys(err, errno, "read %s", path);
	else if (!S_ISREG(st.st_mode))
		rc = pk_err_set(err, PK_EINVAL, "%s is not a file", path);
	else if ((uintmax_t)st.st_size > most)
		rc = pk_err_set(err, PK_ELIMIT, "%s: more than %zu bytes", path, most);
	else if (st.st_size > 0)
		data = mmap(NULL, (size_t)st.st_size, PROT_READ, MAP_PRIVATE, fd, 0);
	if (data == MAP_FAILED)
		rc = pk_err_sys(err, errno, "map %s", path);
	*out = rc == 0 ? pk_bytes(data, (size_t)st.st_size) : PK_BYTES_NONE;
	if (fd >= 0)
		pk_ignore(close(fd), "it was only read");
	return rc;
}

void pk_file_unmap(struct pk_bytes mapped)
{
	if (mapped.len > 0)
		pk_ignore(munmap((void *)(uintptr_t)mapped.data, mapped.len),
			  "it is a whole mapping");
}

int pk_dir_sync(const char *path, struct pk_err *err)
{
	int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (fd < 0)
		return pk_err_sys(err, errno, "open %s", path);
	int rc = fsync(fd) == 0 ? 0 : pk_err_sys(err, errno, "sync directory %s", path);
	pk_ignore(close(fd), "it was only read");
	return rc;
}

/* `path` ends at `end`; makes that much of it. */
static int make_one(char *path, char *end, unsigned mode, struct pk_err *err)
{
	char cut = *end;
	struct stat st;
	int rc = 0;

	*end = '\0';
	if (mkdir(path, mode) == 0) {
		char *slash = strrchr(path, '/');

		if (slash == NULL) {
			rc = pk_dir_sync(".", err);
		} else {
			char first = slash == path ? slash[1] : '/';
			char *at = slash == path ? slash + 1 : slash;

			*at = '\0';
			rc = pk_dir_sync(path, err);
			*at = first;
		}
	} else if (errno != EEXIST) {
		rc = pk_err_sys(err, errno, "make %s", path);
	} else if (stat(path, &st) != 0 || !S_ISDIR(st.st_mode)) {
		rc = pk_err_set(err, PK_EINVAL, "%s is not a directory", path);
	}
	*end = cut;
	return rc;
}

int pk_dir_make(const char *path, unsigned mode, struct pk_err *err)
{
	char *whole = pk_strdup(path);
	int rc = 0;

	for (char *c = whole + 1; rc == 0 && *whole != '\0'; c++) {
		if (*c == '/' || *c == '\0')
			rc = make_one(whole, c, mode, err);
		if (*c == '\0')
			break;
	}
	free(whole);
	return rc;
}

static bool write_all(int fd, struct pk_bytes content)
{
	while (content.len > 0) {
		ssize_t n = write(fd, content.data, content.len);

		if (n < 0 && errno != EINTR)
			return false;
		if (n > 0)
			content = pk_bytes(content.data + n, content.len - (size_t)n);
	}
	return true;
}

int pk_file_replace(const char *path, struct pk_bytes content, unsigned mode, bool durable,
		    struct pk_err *err)
{
	char *fresh = pk_asprintf("%s.new", path);
	int fd = open(fresh, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, mode);
	int rc = 0;

	if (fd < 0 || !write_all(fd, content) || (durable && fsync(fd) != 0) ||
	    rename(fresh, path) != 0) {
		rc = pk_err_sys(err, errno, "write %s", path);
		pk_ignore(unlink(fresh), "it may never have been made");
	} else if (durable) {
		rc = pk_dir_sync(dirname(fresh), err);
	}
	if (fd >= 0)
		close(fd);
	free(fresh);
	return rc;
}
