#include "transfer/walk_io.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <search.h>
#include <unistd.h>

#include "base/mem.h"
#include "container/sys.h"

struct first_name {
	ino_t inode;
	char path[];
};

struct walk {
	walk_f *visit;
	void *owner;
	struct pk_buf path;
	dev_t device;
	void *first_names; /* a tree of tsearch(3), for the files with several names */
};

static bool is_gone(int error)
{
	return error == ENOENT || error == ENOTDIR || error == ELOOP || error == ENXIO;
}

int walk_compare(const char *a, const char *b)
{
	for (; *a == *b && *a != 0; a++)
		b++;
	if (*a != 0 && *b != 0 && (*a == '/' || *b == '/'))
		return *a == '/' ? -1 : 1;
	return (uint8_t)*a - (uint8_t)*b;
}

bool walk_is_within(const char *path, const char *directory)
{
	const char *rest = text_after(path, directory);

	return rest != NULL && (*rest == 0 || *rest == '/');
}

static int by_inode(const void *first, const void *second)
{
	const struct first_name *a = first, *b = second;

	return (a->inode > b->inode) - (a->inode < b->inode);
}

static const char *earlier_name(struct walk *w, const struct walk_file *f)
{
	struct first_name *name = pk_alloc(sizeof(*name) + w->path.len + 1);

	name->inode = f->st.st_ino;
	memcpy(name->path, f->path, w->path.len);
	struct first_name **found = tsearch(name, &w->first_names, by_inode);

	PK_ASSERT(found != NULL);
	if (*found == name)
		return NULL;
	free(name);
	return (*found)->path;
}

static int walk_directory(struct walk *w, int dir, struct pk_err *err);

static int walk_name(struct walk *w, int dir, const char *name, struct pk_err *err)
{
	struct walk_file f = { .path = pk_buf_str(&w->path), .name = name, .fd = -1 };
	int rc = 0;

	if (w->path.len > WALK_PATH_BYTES_MAX)
		return pk_err_set(err, PK_ELIMIT, "the path %.200s... has more than %d bytes",
				  f.path, WALK_PATH_BYTES_MAX);
	if (fstatat(dir, name, &f.st, AT_SYMLINK_NOFOLLOW) != 0 ||
	    (S_ISDIR(f.st.st_mode) &&
	     (f.fd = openat(dir, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)) < 0))
		return is_gone(errno) ? 0 : pk_err_sys(err, errno, "read %.300s", f.path);
	if (S_ISDIR(f.st.st_mode)) {
		rc = walk_directory(w, f.fd, err);
		if (rc == 0 && fchdir(dir) != 0)
			rc = pk_err_sys(err, errno, "leave %.300s", pk_buf_str(&w->path));
	} else if (!S_ISSOCK(f.st.st_mode)) {
		f.first_path = f.st.st_nlink > 1 ? earlier_name(w, &f) : NULL;
		rc = w->visit(w->owner, &f, err);
	}
	sys_close(f.fd);
	return rc;
}

static int is_content(const struct dirent *e)
{
	return strcmp(e->d_name, ".") != 0 && strcmp(e->d_name, "..") != 0;
}

static int by_name(const struct dirent **a, const struct dirent **b)
{
	return strcmp((*a)->d_name, (*b)->d_name);
}

static int walk_directory(struct walk *w, int dir, struct pk_err *err)
{
	struct walk_file f = { .path = pk_buf_str(&w->path), .name = ".", .fd = -1 };
	struct dirent **entries = NULL;
	size_t len = w->path.len;

	if (fstat(dir, &f.st) != 0 || fchdir(dir) != 0)
		return pk_err_sys(err, errno, "enter %.300s", f.path);
	if (strcmp(f.path, ".") == 0)
		w->device = f.st.st_dev;
	if (f.st.st_dev != w->device)
		return pk_err_set(err, PK_EINVAL, "%.300s is another file system: unmount it",
				  f.path);
	int count = scandirat(dir, ".", &entries, is_content, by_name);
	int rc = count < 0 && !is_gone(errno) ? pk_err_sys(err, errno, "read %.300s", f.path)
					      : w->visit(w->owner, &f, err);

	for (int i = 0; i < count; i++) {
		pk_buf_printf(&w->path, "/%s", entries[i]->d_name);
		if (rc == 0)
			rc = walk_name(w, dir, entries[i]->d_name, err);
		w->path.len = len;
		free(entries[i]);
	}
	free(entries);
	return rc;
}

int walk_volume(const char *volume, walk_f *visit, void *owner, struct pk_err *err)
{
	struct walk w = { .visit = visit, .owner = owner };
	int top = open(volume, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (top < 0)
		return pk_err_sys(err, errno, "open %s", volume);
	pk_buf_add_str(&w.path, ".");
	int rc = walk_directory(&w, top, err);

	tdestroy(w.first_names, free);
	pk_buf_release(&w.path);
	close(top);
	return rc;
}

/* Returns false with errno if the name no longer leads to a regular file. */
static bool open_file(struct walk_file *f)
{
	struct stat now;

	if (f->fd >= 0)
		return true;
	f->fd = open(f->name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
	if (f->fd >= 0 && (fstat(f->fd, &now) != 0 || !S_ISREG(now.st_mode))) {
		close(f->fd);
		f->fd = -1;
		errno = ENOENT;
	}
	f->changed |= f->fd >= 0 && now.st_ino != f->st.st_ino;
	return f->fd >= 0;
}

int walk_read(struct walk_file *f, int64_t offset, void *to, size_t len, struct pk_err *err)
{
	ssize_t got = open_file(f) ? 1 : is_gone(errno) ? 0 : -1;
	size_t done = 0;

	while (got > 0 && done < len) {
		got = pread(f->fd, (char *)to + done, len - done, offset + (int64_t)done);
		done += got > 0 ? (size_t)got : 0;
	}
	if (got < 0)
		return pk_err_sys(err, errno, "read %.300s", f->path);
	f->changed |= done < len;
	memset((char *)to + done, 0, len - done);
	return 0;
}

bool walk_is_sparse(const struct walk_file *f)
{
	return f->st.st_blocks * S_BLKSIZE < f->st.st_size;
}

/* In doubt everything counts as data, so that walk_read meets and reports the error. */
int64_t walk_seek(struct walk_file *f, int64_t offset, int whence)
{
	int64_t size = f->st.st_size, found = whence == SEEK_DATA ? offset : size;

	if (walk_is_sparse(f) && open_file(f)) {
		int64_t answer = lseek(f->fd, offset, whence);

		found = answer >= 0 ? answer : errno == ENXIO ? size : found;
	}
	return found < size ? found : size;
}
