#include "past/files_io.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/log.h"
#include "base/mem.h"

#define SUFFIX        ".moments"
#define NUMBER_DIGITS 12

char *segment_path(const char *dir, uint64_t number)
{
	return pk_asprintf("%s/%0*" PRIu64 SUFFIX, dir, NUMBER_DIGITS, number);
}

/* Returns the bytes that could be read, which are fewer than `len` at the file's end or after an error. */
static struct pk_bytes read_at(int fd, uint64_t offset, uint8_t *to, size_t len)
{
	size_t got = 0;

	errno = 0;
	while (got < len) {
		ssize_t n = pread(fd, to + got, len - got, (off_t)(offset + got));

		if (n <= 0)
			break;
		got += (size_t)n;
	}
	return pk_bytes(to, got);
}

/* Adds the file's whole moments to the index, and returns where they end; 0 if there are none. */
static uint64_t load_moments(int fd, uint64_t size, uint64_t number, struct past_index *x)
{
	uint8_t head[SEGMENT_HEAD_BYTES];
	uint64_t end = SEGMENT_START_BYTES;
	struct moment m;

	while (moment_read_head(&m, read_at(fd, end, head, sizeof(head)))) {
		m.offset = end;
		if (moment_end(&m) > size)
			break;
		past_index_add(x, number, &m);
		end = moment_end(&m);
	}
	return end > SEGMENT_START_BYTES ? end : 0;
}

static void load_segment(const char *dir, uint64_t number, struct past_index *x)
{
	char *path = segment_path(dir, number);
	int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	uint8_t start[SEGMENT_START_BYTES];
	struct pk_err err = PK_ERR_INIT;
	struct stat st = { 0 };
	int rc = fd >= 0 && fstat(fd, &st) == 0
			 ? segment_check_start(read_at(fd, 0, start, sizeof(start)), &err)
			 : pk_err_sys(&err, errno, "it cannot be read");
	uint64_t end = rc == 0 ? load_moments(fd, (uint64_t)st.st_size, number, x) : 0;

	if (rc == 0 && errno != 0)
		rc = pk_err_sys(&err, errno, "it cannot be read to its end");
	if (rc != 0 && rc != PK_ECORRUPT) {
		LOG_WARN("past.skipped", "file=\"%s\" reason=\"%s\"", path, err.text);
	} else if (end == 0 || end < (uint64_t)st.st_size) {
		LOG_WARN("past.torn", "file=\"%s\" bytes_kept=%" PRIu64, path, end);
		segment_cut(dir, &(struct cut){ number, end });
	}
	if (fd >= 0)
		close(fd);
	free(path);
}

static int is_segment(const struct dirent *entry)
{
	return strspn(entry->d_name, "0123456789") == NUMBER_DIGITS &&
	       strcmp(entry->d_name + NUMBER_DIGITS, SUFFIX) == 0;
}

int segments_load(const char *dir, struct past_index *x, uint64_t *number_last, struct pk_err *err)
{
	struct dirent **entries = NULL;
	int count = scandir(dir, &entries, is_segment, alphasort);

	if (count < 0)
		return pk_err_sys(err, errno, "%s", dir);
	*number_last = 0;
	for (int i = 0; i < count; i++) {
		*number_last = strtoull(entries[i]->d_name, NULL, 10);
		load_segment(dir, *number_last, x);
		free(entries[i]);
	}
	free(entries);
	return 0;
}

int segment_read(const char *path, const struct moment *m, struct pk_bytes key, struct pk_buf *raw,
		 struct pk_err *err)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);

	if (fd < 0)
		return pk_err_sys(err, errno, "%s", path);
	uint8_t *frame = pk_alloc((size_t)m->packed_bytes + 1);
	int rc = moment_unpack(m,
			       read_at(fd, m->offset + SEGMENT_HEAD_BYTES, frame, m->packed_bytes),
			       key, raw, err);

	free(frame);
	close(fd);
	return rc == 0 ? 0 : pk_err_wrap(err, "%s", path);
}

int file_write_at(const char *path, uint64_t offset, struct pk_bytes data, struct pk_err *err)
{
	int fd = open(path, O_WRONLY | O_CLOEXEC | (offset == 0 ? O_CREAT : 0), PAST_FILE_MODE);
	int rc = 0;

	if (fd < 0)
		return pk_err_sys(err, errno, "%s", path);
	for (size_t done = 0; rc == 0 && done < data.len;) {
		ssize_t n = pwrite(fd, data.data + done, data.len - done, (off_t)(offset + done));

		if (n > 0)
			done += (size_t)n;
		else
			rc = pk_err_sys(err, n < 0 ? errno : EIO, "%s", path);
	}
	if (rc != 0)
		pk_ignore(offset == 0 ? unlink(path) : ftruncate(fd, (off_t)offset),
			  "the next start cuts off what is torn");
	close(fd);
	return rc;
}

void segment_cut(const char *dir, const struct cut *cut)
{
	char *path = segment_path(dir, cut->number);
	int rc = cut->bytes_kept == 0 ? unlink(path) : truncate(path, (off_t)cut->bytes_kept);

	if (rc != 0 && errno != ENOENT)
		LOG_WARN("past.cut", "file=\"%s\" reason=\"%s\"", path, strerror(errno));
	free(path);
}
