#include "output/reader_io.h"

#include <errno.h>
#include <sys/param.h>
#include <unistd.h>
#include <zlib.h>

#include "base/crc.h"
#include "base/mem.h"
#include "base/utf8.h"
#include "output/files_io.h"
#include "output/index_io.h"

#define READ_BYTES       65536
#define USUAL_LINE_BYTES 100 /* for an estimate without a sample */

struct output_reader {
	struct output_stream stream;
	struct output_reading how;
	int folder;                /* -1 until it is needed */
	struct output_file *files; /* room for a listing */

	/* The open file. `end` is the position of the buffer's end, except for its `lines`. */
	int fd;
	gzFile gz; /* owns fd; NULL for a plain file */
	struct output_file file;
	struct output_position end;
	bool is_complete; /* it was rotated before the last read, so nothing is added any more */
	struct output_mark *marks;
	size_t mark_count;

	struct pk_buf buffer; /* may begin with the end of an earlier file */
	size_t taken;         /* bytes of the buffer that were returned */
	struct output_position position;
	int64_t lost_lines;
	bool has_gap;
};

struct output_reader *output_reader_open(const struct output_stream *stream,
					 const struct output_reading *how)
{
	struct output_reader *r = pk_alloc(sizeof(*r));

	r->stream = *stream;
	r->how = *how;
	r->folder = r->fd = -1;
	r->files = pk_realloc(NULL, OUTPUT_FILES_MAX * sizeof(*r->files));
	r->position = r->end = how->from;
	return r;
}

static void close_file(struct output_reader *r)
{
	if (r->gz != NULL)
		gzclose(r->gz);
	else if (r->fd >= 0)
		close(r->fd);
	r->gz = NULL;
	r->fd = -1;
}

void output_reader_close(struct output_reader *r)
{
	if (r == NULL)
		return;
	close_file(r);
	if (r->folder >= 0)
		close(r->folder);
	pk_buf_release(&r->buffer);
	free(r->marks);
	free(r->files);
	free(r);
}

/* Turns errno into the reader's error. */
static int fail(const struct output_reader *r, struct pk_err *err)
{
	if (errno == EAGAIN)
		return pk_err_set(err, PK_EAGAIN, "%s is being rotated", r->stream.name);
	return pk_err_sys(err, errno, "read %s/%s%s%s", r->stream.root, r->stream.folder,
			  *r->stream.folder != '\0' ? "/" : "", r->stream.name);
}

/* ---- one file -------------------------------------------------------------------------------- */

static bool open_file(struct output_reader *r, const struct output_file *f)
{
	close_file(r);
	r->fd = output_file_open(r->folder, r->stream.name, f);
	r->file = *f;
	r->is_complete = false;
	if (r->fd >= 0 && f->compressed && (r->gz = gzdopen(r->fd, "rb")) == NULL)
		close_file(r);
	return r->fd >= 0;
}

/* Reads as pread(2) does. A damaged compressed file ends where the damage begins. */
static ssize_t read_at(const struct output_reader *r, void *to, size_t len, int64_t offset)
{
	if (r->gz == NULL)
		return pread(r->fd, to, len, offset);
	int got = gzseek(r->gz, offset, SEEK_SET) == offset ? gzread(r->gz, to, (unsigned)len) : 0;

	return MAX(got, 0);
}

/* Returns whether the open file has the content that r->end belongs to, and extends the fingerprint if so. */
static bool verify(struct output_reader *r)
{
	uint8_t first[OUTPUT_FINGERPRINT_BYTES];
	ssize_t got = read_at(r, first, sizeof(first), 0);

	if (got < (ssize_t)r->end.fingerprint_bytes ||
	    pk_crc32c(0, first, r->end.fingerprint_bytes) != r->end.fingerprint)
		return false;
	if (r->gz == NULL && output_file_describe(r->fd, &r->file) && r->file.bytes < r->end.offset)
		return false;
	r->end.fingerprint_bytes = (uint32_t)got;
	r->end.fingerprint = pk_crc32c(0, first, (size_t)got);
	return true;
}

static void load_marks(struct output_reader *r, int64_t offset)
{
	if (r->stream.index == NULL)
		return;
	free(r->marks);
	r->marks = output_index_load(r->stream.index, r->file.id, offset, &r->mark_count);
}

/* Goes to the beginning of a file. The index tells whether lines before it were missed. */
static int begin_file(struct output_reader *r, const struct output_file *f, struct pk_err *err)
{
	bool was_truncated = f->id == r->end.file;

	if (!open_file(r, f))
		return fail(r, err);
	r->end = (struct output_position){ .file = f->id };
	pk_ignore(verify(r), "every file matches an empty fingerprint");
	load_marks(r, 0);
	int64_t lines = r->position.lines;

	if (r->mark_count > 0 && r->marks[0].offset == 0)
		lines = MAX(r->marks[0].lines, was_truncated ? lines : 0);
	if (lines > r->position.lines) {
		r->lost_lines += lines - r->position.lines;
		r->taken = r->buffer.len; /* the beginning of a line whose end is lost */
	}
	if (r->position.file == 0 && r->how.since_ms > 0)
		r->end.offset = output_marks_offset_since(r->marks, r->mark_count, r->how.since_ms);
	if (r->taken == r->buffer.len)
		r->position = r->end;
	r->position.lines = lines;
	return 1;
}

/* ---- from file to file ----------------------------------------------------------------------- */

static int list_files(struct output_reader *r, uint64_t until, struct pk_err *err)
{
	if (r->folder < 0)
		r->folder = output_folder_open(r->stream.root, r->stream.folder);
	int count = r->folder < 0 ? -1
				  : output_files_list(r->folder, r->stream.name, until, r->files);

	return count >= 0 ? count : fail(r, err);
}

/* Opens the file and returns 1 if r->end is a place in it. Returns 0 if it has other content. */
static int resume_in(struct output_reader *r, const struct output_file *f, struct pk_err *err)
{
	if (!open_file(r, f))
		return fail(r, err);
	if (!verify(r)) {
		close_file(r);
		return 0;
	}
	r->end.file = f->id;
	load_marks(r, r->end.offset);
	return 1;
}

/* Looks among the rotated files for a copy that another program has made of the file of r->end. */
static int resume_in_copy(struct output_reader *r, int count, struct pk_err *err)
{
	int rc = 0;

	for (int i = 0; rc == 0 && r->end.fingerprint_bytes > 0 && i < count; i++) {
		if (r->files[i].number > 0)
			rc = resume_in(r, &r->files[i], err);
	}
	return rc;
}

/* Opens the file of r->end, or else the oldest file that follows it. Returns 1, or 0 if there is no file. */
static int locate(struct output_reader *r, struct pk_err *err)
{
	struct output_totals totals;
	int count = list_files(r, r->end.file, err);

	if (count <= 0)
		return count;
	struct output_file next = r->files[count - 1];
	bool exists = next.id == r->end.file;
	int rc = exists ? resume_in(r, &next, err) : 0;

	if (rc != 0)
		return rc;
	bool has_index = r->stream.index != NULL && output_index_totals(r->stream.index, &totals);

	/* The executor's own files keep their ids, and two of them may well begin alike. */
	if (exists || !has_index) {
		count = list_files(r, 0, err);
		rc = count <= 0 ? count : resume_in_copy(r, count, err);
		if (rc != 0 || count == 0)
			return rc;
		r->has_gap |= r->end.fingerprint_bytes > 0 && !has_index;
	}
	if (exists)
		return begin_file(r, &next, err);
	while (r->end.file == 0 && count > 1 && r->files[count - 1].modified_ms < r->how.since_ms)
		count--;
	return begin_file(r, &r->files[count - 1], err);
}

/* Handles the end of the open file. Returns 1 if reading goes on, and 0 at the end of the stream. */
static int advance(struct output_reader *r, struct pk_err *err)
{
	int count = list_files(r, r->end.file, err);

	if (count <= 0)
		return count;
	bool exists = r->files[count - 1].id == r->end.file;

	if (exists && count == 1)
		return 0;
	if (!r->is_complete) { /* bytes may have come between our last read and the rotation */
		r->is_complete = true;
		return 1;
	}
	if (exists)
		return begin_file(r, &r->files[count - 2], err);
	close_file(r);
	return 1;
}

/* Adds bytes to the buffer. Returns 1, or 0 at the end of the stream. */
static int fill(struct output_reader *r, struct pk_err *err)
{
	for (int steps = 0; steps < 4 * OUTPUT_FILES_MAX; steps++) {
		int rc = r->fd < 0 ? locate(r, err) : 1;

		if (rc <= 0)
			return rc;
		pk_buf_drop(&r->buffer, r->taken);
		r->taken = 0;
		ssize_t got = read_at(r, pk_buf_reserve(&r->buffer, READ_BYTES), READ_BYTES,
				      r->end.offset);
		if (got < 0)
			return fail(r, err);
		if (r->gz == NULL && !verify(r)) { /* it was truncated */
			close_file(r);
			continue;
		}
		if (got > 0) {
			if (r->gz == NULL &&
			    (r->mark_count == 0 ||
			     r->marks[r->mark_count - 1].offset < r->end.offset + got))
				load_marks(r, r->end.offset);
			r->buffer.len += (size_t)got;
			r->end.offset += got;
			return 1;
		}
		rc = advance(r, err);
		if (rc <= 0)
			return rc;
	}
	errno = EAGAIN;
	return fail(r, err);
}

/* ---- lines ----------------------------------------------------------------------------------- */

static struct pk_bytes unread(const struct output_reader *r)
{
	return r->taken == r->buffer.len
		       ? PK_BYTES_NONE
		       : pk_bytes(r->buffer.data + r->taken, r->buffer.len - r->taken);
}

/* Returns the next `len` bytes as a line, and skips the line feed behind them if `has_end`. */
static void take(struct output_reader *r, size_t len, bool has_end, struct output_line *line)
{
	int64_t lines = r->position.lines + has_end;

	*line = (struct output_line){ .text = pk_bytes(unread(r).data, len),
				      .first_ms = r->file.modified_ms,
				      .last_ms = r->file.modified_ms };
	if (has_end && len > 0 && line->text.data[len - 1] == '\r')
		line->text.len--;
	r->taken += len + has_end;
	int64_t offset = r->end.offset - (int64_t)unread(r).len;

	if (offset >= 0) { /* else the piece has ended in the file before */
		r->position = r->end;
		r->position.offset = offset;
	}
	r->position.lines = lines;
	if (r->mark_count > 0) {
		const struct output_mark *m = output_marks_find(r->marks, r->mark_count,
								offset - 1);

		line->first_ms = m->first_ms;
		line->last_ms = m->last_ms;
	}
}

int output_reader_next(struct output_reader *r, struct output_line *line, struct pk_err *err)
{
	size_t most = r->how.line_bytes_max;

	for (;;) {
		struct pk_bytes rest = unread(r);
		const uint8_t *end = rest.len > 0 ? memchr(rest.data, '\n', MIN(rest.len, most + 1))
						  : NULL;

		if (end != NULL) {
			take(r, (size_t)(end - rest.data), true, line);
			return 1;
		}
		if (rest.len > most) {
			take(r, pk_utf8_cut(rest, most).len, false, line);
			line->continues = true;
			return 1;
		}
		int rc = fill(r, err);
		if (rc <= 0)
			return rc;
	}
}

bool output_reader_has_rest(const struct output_reader *r)
{
	return unread(r).len > 0;
}

bool output_reader_take_rest(struct output_reader *r, struct output_line *line)
{
	if (!output_reader_has_rest(r))
		return false;
	take(r, unread(r).len, false, line);
	return true;
}

struct output_position output_reader_position(const struct output_reader *r)
{
	return r->position;
}

int64_t output_reader_reopen_bytes(const struct output_reader *r)
{
	return r->gz != NULL ? r->position.offset : 0;
}

int64_t output_reader_take_lost(struct output_reader *r)
{
	int64_t lines = r->lost_lines;

	r->lost_lines = 0;
	return lines;
}

bool output_reader_take_gap(struct output_reader *r)
{
	bool has_gap = r->has_gap;

	r->has_gap = false;
	return has_gap;
}

/* Takes the mean length of a line from the bytes that follow the position. */
static int64_t estimate_lines(struct output_reader *r)
{
	struct pk_err err = PK_ERR_INIT;

	if (fill(r, &err) <= 0)
		return 0;
	int64_t sampled = (int64_t)r->buffer.len, bytes = sampled - r->end.offset;
	int64_t lines = output_count_lines(pk_buf_bytes(&r->buffer));

	for (int i = list_files(r, r->end.file, &err) - 1; i >= 0; i--)
		bytes += r->files[i].bytes;
	if (bytes <= sampled)
		return lines;
	return bytes / (lines > 0 ? sampled / lines : USUAL_LINE_BYTES);
}

int64_t output_lines_after(const struct output_stream *stream, const struct output_position *p)
{
	struct output_totals totals;

	if (stream->index != NULL && output_index_totals(stream->index, &totals))
		return MAX(totals.lines - p->lines, 0);
	struct output_reader *r = output_reader_open(stream,
						     &(struct output_reading){ .from = *p });
	int64_t lines = estimate_lines(r);

	output_reader_close(r);
	return lines;
}
