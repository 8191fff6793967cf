#include "transfer/writer_io.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sys/param.h>
#include <unistd.h>

#include "base/mem.h"
#include "container/sys.h"
#include "download/unpack.h"

#define PAGE_BYTES      4096
#define INODE_BYTES     256       /* each file counts so much against a tenant's limit */
#define WRITEBACK_BYTES (8 << 20) /* the disk starts writing after so much of one file */

/* An open directory. The innermost one is the working directory. */
struct level {
	struct level *above;
	int fd;
	char *path;
	struct archive_entry *entry; /* the metadata that it has yet to get, or NULL */
};

struct writer {
	const struct transfer_job *job;
	struct archive *in;
	struct level *level;
	int top;
	struct pk_arena memory; /* for one entry */
};

bool writer_is_zero(const void *data, size_t len)
{
	const char *bytes = data;

	return len == 0 || (bytes[0] == 0 && memcmp(bytes, bytes + 1, len - 1) == 0);
}

/* ---- directories ---- */

/* Returns the names in a path. Unlike arena_split, it keeps the spaces around them. */
static struct words names_of(struct writer *w, const char *path)
{
	char *rest = pk_arena_text(&w->memory, pk_bytes_str(path));
	struct words names = { 0 };

	for (const char *name; (name = strsep(&rest, "/")) != NULL;)
		if (*name != 0)
			ARENA_ADD(&w->memory, &names, all, name);
	return names;
}

static int push(struct writer *w, const char *name, struct pk_err *err)
{
	struct level *above = w->level;
	int fd = open(name, O_RDONLY | O_DIRECTORY | O_CLOEXEC | (above != NULL ? O_NOFOLLOW : 0));

	if (fd < 0 && (errno == ENOTDIR || errno == ELOOP))
		return pk_err_set(err, PK_EINVAL,
				  "it lies behind %.100s, which is a link or a file", name);
	if (fd < 0)
		return pk_err_sys(err, errno, "open %.200s", name);
	w->level = pk_alloc(sizeof(*w->level));
	*w->level = (struct level){ .above = above,
				    .fd = fd,
				    .path = above != NULL ? pk_asprintf("%s/%s", above->path, name)
							  : pk_strdup(".") };
	return fchdir(fd) == 0 ? 0 : pk_err_sys(err, errno, "enter %.200s", name);
}

static void drop_level(struct writer *w)
{
	struct level *l = w->level;

	w->level = l->above;
	archive_entry_free(l->entry);
	close(l->fd);
	free(l->path);
	free(l);
}

static int apply_to_level(struct writer *w, struct pk_err *err)
{
	if (w->level->entry != NULL &&
	    metadata_apply(".", w->level->entry, w->job->first_id, err) != 0)
		return pk_err_wrap(err, "%.200s", w->level->path);
	return 0;
}

/* Makes `directory` the working directory, and creates what is missing of it. */
static int enter(struct writer *w, const char *directory, struct pk_err *err)
{
	while (w->level->above != NULL && !walk_is_within(directory, w->level->path)) {
		if (apply_to_level(w, err) != 0)
			return err->code;
		drop_level(w);
		if (fchdir(w->level->fd) != 0)
			return pk_err_sys(err, errno, "enter %.200s", w->level->path);
	}
	struct words rest = names_of(w, directory + strlen(w->level->path));

	for (size_t i = 0; i < rest.n_all; i++) {
		if (mkdir(rest.all[i], 0755) == 0)
			w->job->report->files++;
		else if (errno != EEXIST)
			return pk_err_sys(err, errno, "make %.100s", rest.all[i]);
		if (push(w, rest.all[i], err) != 0)
			return err->code;
	}
	return 0;
}

/* Splits a path into its directory, as "./a", and its last name, which is "." only for the top. Returns the name, or
 * NULL with err. */
static const char *split(struct writer *w, const char *path, const char **directory,
			 struct pk_err *err)
{
	if (path == NULL || strlen(path) > WALK_PATH_BYTES_MAX + strlen("/")) {
		pk_err_set(err, PK_EINVAL, "a path must have 1 to %d bytes", WALK_PATH_BYTES_MAX);
		return NULL;
	}
	struct words parts = names_of(w, path);
	char *text = pk_arena_alloc(&w->memory, strlen(path) + sizeof("./")),
	     *end = stpcpy(text, ".");

	for (size_t i = 0; i < parts.n_all; i++) {
		if (strcmp(parts.all[i], "..") == 0) {
			pk_err_set(err, PK_EINVAL, "a path with '..' could lead out of the volume");
			return NULL;
		}
		if (strcmp(parts.all[i], ".") != 0)
			end = stpcpy(stpcpy(end, "/"), parts.all[i]);
	}
	*directory = text;
	end = strrchr(text, '/');
	if (end == NULL)
		return ".";
	*end = 0;
	return end + 1;
}

static int check_limit(const struct writer *w, struct pk_err *err)
{
	const struct transfer_job *job = w->job;

	if (job->tenant_bytes_max == 0 ||
	    job->report->bytes + job->report->files * INODE_BYTES <= job->tenant_bytes_max)
		return 0;
	return pk_err_set(err, PK_ELIMIT,
			  "the archive holds more than the volume's %" PRId64
			  " MiB: give the app a larger volume",
			  job->tenant_bytes_max >> 20);
}

/* Enters the path's directory, and returns its last name, or NULL with err. */
static const char *reach(struct writer *w, const char *path, bool is_directory, struct pk_err *err)
{
	const char *directory;

	pk_arena_reset(&w->memory);
	const char *name = split(w, path, &directory, err);

	if (name != NULL && !is_directory && strcmp(name, ".") == 0) {
		pk_err_set(err, PK_EINVAL, "the top of a volume must be a directory");
		return NULL;
	}
	return name != NULL && check_limit(w, err) == 0 && enter(w, directory, err) == 0 ? name
											 : NULL;
}

static int remove_name(const char *name, struct pk_err *err)
{
	if (unlink(name) == 0 || errno == ENOENT)
		return 0;
	sys_remove(name);
	return rmdir(name) == 0 || errno == ENOENT ? 0 : pk_err_sys(err, errno, "remove it");
}

/* ---- regular files ---- */

/* Returns the length of the first pages that are all zeros, or all not. */
static size_t run_length(const char *data, size_t len, int64_t offset, bool *zero)
{
	size_t run = MIN(len, (size_t)(PAGE_BYTES - offset % PAGE_BYTES));

	*zero = writer_is_zero(data, run);
	while (run < len && writer_is_zero(data + run, MIN(len - run, PAGE_BYTES)) == *zero)
		run += MIN(len - run, PAGE_BYTES);
	return run;
}

static int write_block(int fd, const char *data, size_t len, int64_t offset, bool sparse,
		       struct pk_err *err)
{
	if ((offset + (int64_t)len) / WRITEBACK_BYTES != offset / WRITEBACK_BYTES)
		pk_ignore(sync_file_range(fd, 0, offset, SYNC_FILE_RANGE_WRITE),
			  "writer_finish reports errors");
	while (len > 0) {
		bool zero = false;
		ssize_t done = (ssize_t)(sparse ? run_length(data, len, offset, &zero) : len);

		if (!zero ||
		    fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, offset, done) != 0)
			done = pwrite(fd, data, (size_t)done, offset);
		if (done < 0)
			return pk_err_sys(err, errno, "write");
		data += done;
		offset += done;
		len -= (size_t)done;
	}
	return 0;
}

static int write_data(struct writer *w, int fd, struct writer_patch patch, struct pk_err *err)
{
	const void *block;
	la_int64_t at;
	size_t len;
	int rc;

	if (patch.offset < 0 || patch.offset > patch.size)
		return pk_err_set(err, PK_EINVAL, "its data lies outside the file");
	while ((rc = archive_read_data_block(w->in, &block, &len, &at)) == ARCHIVE_OK) {
		if (at < 0 || at > patch.size - patch.offset - (int64_t)len)
			return pk_err_set(err, PK_EINVAL, "its data lies outside the file");
		w->job->report->bytes += (int64_t)len;
		if (check_limit(w, err) != 0 ||
		    write_block(fd, block, len, patch.offset + at, patch.sparse, err) != 0)
			return err->code;
	}
	if (rc != ARCHIVE_EOF)
		return unpack_failure(w->in, "read the archive", err);
	if (patch.finishes && lseek(fd, 0, SEEK_END) != patch.size &&
	    ftruncate(fd, patch.size) != 0)
		return pk_err_sys(err, errno, "set the size");
	return 0;
}

static int write_file(struct writer *w, const char *name, struct writer_patch patch,
		      struct pk_err *err)
{
	struct stat st;
	bool exists = lstat(name, &st) == 0;

	if (exists && !S_ISREG(st.st_mode))
		return pk_err_set(err, PK_EINVAL, "it is not a regular file");
	if (exists && (st.st_mode & S_IWUSR) == 0)
		pk_ignore(chmod(name, 0600), "only an agent that is not root needs it");
	int fd = open(name, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
	int rc = fd >= 0 ? write_data(w, fd, patch, err) : pk_err_sys(err, errno, "create it");

	if (fd >= 0 && close(fd) != 0 && rc == 0)
		rc = pk_err_sys(err, errno, "write");
	return rc;
}

/* ---- entries ---- */

static int put_directory(struct writer *w, const char *name, struct archive_entry *entry,
			 struct pk_err *err)
{
	if (strcmp(name, ".") != 0) {
		pk_ignore(unlink(name), "a directory stays");
		if (mkdir(name, 0700) != 0 && errno != EEXIST)
			return pk_err_sys(err, errno, "make it");
		if (push(w, name, err) != 0)
			return err->code;
	}
	if (geteuid() != 0)
		pk_ignore(chmod(".", 0700), "a write then tells the cause");
	archive_entry_free(w->level->entry);
	w->level->entry = archive_entry_clone(entry);
	return 0;
}

static int put_hard_link(struct writer *w, const char *name, const char *target, struct pk_err *err)
{
	const char *directory, *first = split(w, target, &directory, err);
	int dir = first != NULL ? sys_open_at(w->top, directory, 0, err) : -1, rc = 0;
	struct stat a, b;

	if (dir < 0 || fstatat(dir, first, &a, AT_SYMLINK_NOFOLLOW) != 0)
		rc = pk_err_set(err, PK_EINVAL,
				"it is a hard link to %.200s, which is not in the volume", target);
	else if ((lstat(name, &b) != 0 || a.st_ino != b.st_ino) &&
		 (rc = remove_name(name, err)) == 0 && linkat(dir, first, AT_FDCWD, name, 0) != 0)
		rc = pk_err_sys(err, errno, "link it to %.200s", target);
	sys_close(dir);
	return rc;
}

static int put(struct writer *w, const char *name, struct archive_entry *entry, struct pk_err *err)
{
	const char *target = archive_entry_symlink(entry);
	mode_t type = archive_entry_filetype(entry);

	w->job->report->files++;
	if (type == AE_IFDIR)
		return put_directory(w, name, entry, err);
	if (archive_entry_hardlink(entry) != NULL)
		return put_hard_link(w, name, archive_entry_hardlink(entry), err);
	int rc = remove_name(name, err);

	if (rc == 0 && type == AE_IFREG)
		rc = write_file(w, name,
				(struct writer_patch){ .size = archive_entry_size(entry),
						       .finishes = true },
				err);
	else if (rc == 0 &&
		 (type == AE_IFLNK ? symlink(target != NULL ? target : "", name)
				   : mknod(name, type | 0600, archive_entry_rdev(entry))) != 0)
		rc = pk_err_sys(err, errno, "create it");
	return rc == 0 ? metadata_apply(name, entry, w->job->first_id, err) : rc;
}

int writer_put(struct writer *w, const char *path, struct archive_entry *entry, struct pk_err *err)
{
	const char *name = reach(w, path, archive_entry_filetype(entry) == AE_IFDIR, err);

	return name != NULL && put(w, name, entry, err) == 0 ? 0 : pk_err_wrap(err, "%.200s", path);
}

int writer_patch(struct writer *w, const char *path, struct archive_entry *entry,
		 struct writer_patch patch, struct pk_err *err)
{
	const char *name = reach(w, path, false, err);

	w->job->report->files += patch.finishes;
	if (name == NULL || write_file(w, name, patch, err) != 0 ||
	    (patch.finishes && metadata_apply(name, entry, w->job->first_id, err) != 0))
		return pk_err_wrap(err, "%.200s", path);
	return 0;
}

int writer_remove(struct writer *w, const char *path, struct pk_err *err)
{
	const char *name = reach(w, path, false, err);

	return name != NULL && remove_name(name, err) == 0 ? 0 : pk_err_wrap(err, "%.200s", path);
}

struct writer *writer_open(const char *top, const struct transfer_job *job, struct archive *in,
			   struct pk_err *err)
{
	struct writer *w = pk_alloc(sizeof(*w));

	*w = (struct writer){ .job = job, .in = in };
	if (push(w, top, err) != 0 || w->level == NULL) {
		writer_close(w);
		return NULL;
	}
	w->top = w->level->fd;
	return w;
}

int writer_finish(struct writer *w, struct pk_err *err)
{
	if (enter(w, ".", err) != 0 || apply_to_level(w, err) != 0)
		return err->code;
	return syncfs(w->top) == 0 ? 0 : pk_err_sys(err, errno, "write the volume to its disk");
}

void writer_close(struct writer *w)
{
	if (w == NULL)
		return;
	while (w->level != NULL)
		drop_level(w);
	pk_arena_release(&w->memory);
	free(w);
}
