/*
 * output/index.h - the index of one stream of a task: when its bytes were written, and how many lines it has. Pure.
 *
 * The output files hold exactly what the task wrote, so the times are kept beside them. An index is a head
 * followed by marks, oldest first. All numbers are little-endian and 64 bits wide.
 *
 *     head   magic "PKOUTIX1", lines written, lines that the disk refused
 *     mark   first_ms, last_ms, file, offset, lines
 */
#ifndef PK_OUTPUT_INDEX_H
#define PK_OUTPUT_INDEX_H

#include "base/bytes.h"

#define OUTPUT_HEAD_BYTES 24
#define OUTPUT_MARK_BYTES 40
#define OUTPUT_MARKS_MAX  8192
#define OUTPUT_MARK_MS    100  /* a new mark covers the writes of this long */
#define OUTPUT_FILES_MAX  1000 /* of one stream, the current file included */

struct output_totals {
	int64_t lines, refused_lines;
};

/* The bytes from `offset` to the next mark were written between first_ms and last_ms, since 1970. */
struct output_mark {
	int64_t first_ms, last_ms;
	uint64_t file; /* the id of output/files_io.h */
	int64_t offset;
	int64_t lines; /* that the stream had before this offset, in all its files */
};

void output_head_encode(const struct output_totals *totals, struct pk_buf *out);
/* Returns false, and leaves *totals alone, if `in` does not begin with a valid head. */
bool output_head_decode(struct pk_bytes in, struct output_totals *totals);
void output_mark_encode(const struct output_mark *mark, struct pk_buf *out);
/* Decodes the whole marks of `in` into `marks`, which must have room for them. Returns how many were valid. */
size_t output_marks_decode(struct pk_bytes in, struct output_mark *marks);

/* Joins neighbouring marks as long as the joined mark spans less than 1/128 of its age. The first marks of the
 * newest OUTPUT_FILES_MAX files stay. Returns the new count, which is at most OUTPUT_MARKS_MAX / 2. */
size_t output_marks_thin(struct output_mark *marks, size_t count, int64_t now_ms);
/* Keeps only the marks of one file since it was last truncated, so that offsets ascend. Returns their count. */
size_t output_marks_select(struct output_mark *marks, size_t count, uint64_t file);
/* Returns the selected mark that covers the byte at `offset`; the first mark for bytes before it. count > 0. */
const struct output_mark *output_marks_find(const struct output_mark *marks, size_t count,
					    int64_t offset);
/* Returns an offset before which every line of the selected file ended earlier than since_ms. */
int64_t output_marks_offset_since(const struct output_mark *marks, size_t count, int64_t since_ms);

int64_t output_count_lines(struct pk_bytes text); /* counts line feeds */

#endif
