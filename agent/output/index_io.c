#include "output/index_io.h"

#include <fcntl.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/mem.h"

#define INDEX_MODE 0640
#define TAIL_MARKS 64 /* enough for a reader that keeps up */

struct output_index {
	char *path;
	int fd; /* -1 while the file cannot be made */
	size_t count;
	struct output_mark last;
	struct output_totals totals;
	struct pk_buf scratch;
};

static off_t place_of(size_t mark)
{
	return OUTPUT_HEAD_BYTES + (off_t)mark * OUTPUT_MARK_BYTES;
}

/* Returns the owned valid marks among `wanted` marks from number `first` on. */
static struct output_mark *read_marks(int fd, size_t first, size_t wanted, size_t *count)
{
	uint8_t *bytes = pk_alloc((wanted + 1) * OUTPUT_MARK_BYTES);
	struct output_mark *marks = pk_alloc((wanted + 1) * sizeof(*marks));
	ssize_t got = pread(fd, bytes, wanted * OUTPUT_MARK_BYTES, place_of(first));

	*count = output_marks_decode(pk_bytes(bytes, (size_t)MAX(got, 0)), marks);
	free(bytes);
	return marks;
}

/* ---- writing --------------------------------------------------------------------------------- */

/* Writes and empties the scratch buffer. Returns whether all of it was written. */
static bool write_scratch(struct output_index *x, off_t place)
{
	bool written = pwrite(x->fd, x->scratch.data, x->scratch.len, place) ==
		       (ssize_t)x->scratch.len;

	pk_buf_clear(&x->scratch);
	return written;
}

static void write_head(struct output_index *x)
{
	output_head_encode(&x->totals, &x->scratch);
	pk_ignore(write_scratch(x, 0), "the next write repeats the totals");
}

static void create(struct output_index *x)
{
	x->fd = open(x->path, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, INDEX_MODE);
	x->count = 0;
	write_head(x);
}

struct output_index *output_index_open(const char *path)
{
	struct output_index *x = pk_alloc(sizeof(*x));

	x->path = pk_strdup(path);
	create(x);
	return x;
}

void output_index_close(struct output_index *x)
{
	if (x == NULL)
		return;
	if (x->fd >= 0)
		close(x->fd);
	pk_buf_release(&x->scratch);
	free(x->path);
	free(x);
}

/* Replaces the file by a shorter one. On a full disk the old file stays. */
static void thin(struct output_index *x, int64_t now_ms)
{
	struct pk_buf content = PK_BUF_INIT;
	size_t count;
	struct output_mark *marks = read_marks(x->fd, 0, x->count, &count);

	count = output_marks_thin(marks, count, now_ms);
	output_head_encode(&x->totals, &content);
	for (size_t i = 0; i < count; i++)
		output_mark_encode(&marks[i], &content);
	if (pk_file_replace(x->path, pk_buf_bytes(&content), INDEX_MODE, false, &PK_ERR_INIT) ==
	    0) {
		close(x->fd);
		x->fd = open(x->path, O_RDWR | O_CLOEXEC);
		x->count = count;
	}
	pk_buf_release(&content);
	free(marks);
}

void output_index_mark(struct output_index *x, uint64_t file, int64_t offset, int64_t now_ms)
{
	if (x == NULL || (file == x->last.file && offset >= x->last.offset &&
			  now_ms >= x->last.first_ms && now_ms <= x->last.last_ms))
		return;
	x->last = (struct output_mark){ now_ms, now_ms + OUTPUT_MARK_MS, file, offset,
					x->totals.lines };
	if (x->fd < 0)
		create(x);
	if (x->count == OUTPUT_MARKS_MAX)
		thin(x, now_ms);
	if (x->count == OUTPUT_MARKS_MAX)
		return;
	output_mark_encode(&x->last, &x->scratch);
	if (write_scratch(x, place_of(x->count)))
		x->count++;
}

void output_index_count(struct output_index *x, struct pk_bytes written, struct pk_bytes refused)
{
	if (x == NULL)
		return;
	x->totals.lines += output_count_lines(written);
	x->totals.refused_lines += output_count_lines(refused);
	write_head(x);
}

/* ---- reading --------------------------------------------------------------------------------- */

/* Returns a descriptor of the index, or -1 if it is missing or has another format. */
static int open_valid(const char *path, struct output_totals *totals)
{
	uint8_t head[OUTPUT_HEAD_BYTES];
	int fd = open(path, O_RDONLY | O_CLOEXEC);

	if (fd < 0)
		return -1;
	if (pread(fd, head, sizeof(head), 0) == sizeof(head) &&
	    output_head_decode(pk_bytes(head, sizeof(head)), totals))
		return fd;
	close(fd);
	return -1;
}

bool output_index_totals(const char *path, struct output_totals *totals)
{
	int fd = open_valid(path, totals);

	if (fd >= 0)
		close(fd);
	return fd >= 0;
}

struct output_mark *output_index_load(const char *path, uint64_t file, int64_t offset,
				      size_t *count)
{
	struct output_totals totals;
	struct stat st;
	int fd = open_valid(path, &totals);

	*count = 0;
	if (fd < 0)
		return NULL;
	off_t bytes = fstat(fd, &st) == 0 ? MAX(st.st_size - OUTPUT_HEAD_BYTES, 0) : 0;
	size_t all = (size_t)MIN(bytes / OUTPUT_MARK_BYTES, OUTPUT_MARKS_MAX);
	size_t tail = MIN(all, TAIL_MARKS);
	struct output_mark *marks = read_marks(fd, all - tail, tail, count);

	*count = output_marks_select(marks, *count, file);
	if (tail < all && (*count == 0 || marks[0].offset > offset)) {
		free(marks);
		marks = read_marks(fd, 0, all, count);
		*count = output_marks_select(marks, *count, file);
	}
	close(fd);
	return marks;
}
