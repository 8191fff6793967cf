#include "audit/files_io.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/file.h"
#include "base/mem.h"

#define ENDING     ".jsonl"
#define TAIL_BYTES (256u << 10) /* more than two of the longest lines */

struct chain_file {
	char *path;
	int fd;
	int64_t size;
};

static int fail(const struct chain_file *f, struct pk_err *err)
{
	return pk_err_set(err, errno == ENOENT ? PK_ENOENT : PK_EIO, "%s: %s", f->path,
			  strerror(errno));
}

/* Close the file in any case. */
static int file_open(struct chain_file *f, const char *dir, const char *id, int flags,
		     struct pk_err *err)
{
	struct stat s;

	f->path = pk_asprintf("%s/%s" ENDING, dir, id);
	f->size = 0;
	f->fd = open(f->path, flags | O_CLOEXEC | O_NONBLOCK, 0600);
	if (f->fd < 0 || fstat(f->fd, &s) != 0)
		return fail(f, err);
	f->size = s.st_size;
	return 0;
}

static void file_close(struct chain_file *f)
{
	if (f->fd >= 0)
		pk_ignore(close(f->fd), "what was written has been synced");
	free(f->path);
}

static int read_at(const struct chain_file *f, int64_t offset, size_t most, struct pk_buf *out,
		   struct pk_err *err)
{
	size_t left = MIN(most, (size_t)MAX(0, f->size - offset));

	while (left > 0) {
		ssize_t got = pread(f->fd, pk_buf_reserve(out, left), left, offset);

		if (got <= 0)
			return got == 0 ? 0 : fail(f, err);
		out->len += (size_t)got;
		offset += got;
		left -= (size_t)got;
	}
	return 0;
}

int chain_file_read(const char *dir, const char *id, int64_t offset, size_t most,
		    struct pk_buf *out, struct pk_err *err)
{
	struct chain_file f;
	int rc = file_open(&f, dir, id, O_RDONLY, err);

	if (rc == 0)
		rc = read_at(&f, offset, most, out, err);
	file_close(&f);
	return rc;
}

int chain_file_end(const char *dir, const char *id, struct chain_end *out, struct pk_err *err)
{
	struct pk_buf tail = PK_BUF_INIT;
	struct chain_file f;
	int rc = file_open(&f, dir, id, O_RDONLY, err);

	if (rc == 0 || rc == PK_ENOENT)
		rc = read_at(&f, MAX(0, f.size - (int64_t)TAIL_BYTES), TAIL_BYTES, &tail, err);
	if (rc == 0 && !chain_end_of(pk_buf_bytes(&tail), f.size, out))
		rc = pk_err_set(err, PK_ECORRUPT, "%s: its last line is damaged", f.path);
	pk_buf_release(&tail);
	file_close(&f);
	return rc;
}

int chain_file_write(const char *dir, const char *id, int64_t offset, struct pk_bytes lines,
		     struct pk_err *err)
{
	struct chain_file f;
	int rc = file_open(&f, dir, id, O_WRONLY | O_CREAT, err);

	if (rc == 0 && f.size < offset)
		rc = pk_err_set(err, PK_ECORRUPT, "%s: somebody has shortened it", f.path);
	for (size_t done = 0; rc == 0 && done < lines.len;) {
		ssize_t wrote = pwrite(f.fd, lines.data + done, lines.len - done,
				       offset + (int64_t)done);

		rc = wrote < 0 ? fail(&f, err) : 0;
		done += (size_t)MAX(0, wrote);
	}
	if (rc == 0 && fdatasync(f.fd) != 0)
		rc = fail(&f, err);
	if (rc == 0 && offset == 0)
		rc = pk_dir_sync(dir, err);
	file_close(&f);
	return rc;
}

void chain_file_remove(const char *dir, const char *id)
{
	char *path = pk_asprintf("%s/%s" ENDING, dir, id);

	pk_ignore(unlink(path), "the next sweep tries again");
	free(path);
}

struct pk_strs chain_file_ids(const char *dir)
{
	struct pk_strs ids = PK_STRS_INIT;
	DIR *d = opendir(dir);

	for (struct dirent *e; d != NULL && (e = readdir(d)) != NULL;) {
		char *ending = strrchr(e->d_name, '.');

		if (ending == NULL || strcmp(ending, ENDING) != 0)
			continue;
		*ending = '\0';
		if (chain_id_time_ms(e->d_name) > 0)
			pk_strs_add(&ids, pk_bytes_str(e->d_name));
	}
	if (d != NULL)
		closedir(d);
	return ids;
}

int64_t chain_files_free_bytes(const char *dir)
{
	struct statvfs disk;

	return statvfs(dir, &disk) == 0 ? (int64_t)(disk.f_bavail * disk.f_frsize) : 0;
}
