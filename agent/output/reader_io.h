/*
 * output/reader_io.h - reads a stream line by line, through its rotated and compressed files, while it is written.
 *
 * A reader starts at a position and can be closed at any time; a new reader goes on from output_reader_position.
 * It follows the executor's rotation, and also logrotate's with numbered files, `copytruncate` included.
 * All functions block on the disk, and a reader belongs to one thread at a time.
 */
#ifndef PK_OUTPUT_READER_IO_H
#define PK_OUTPUT_READER_IO_H

#include "base/err.h"
#include "output/position.h"

struct output_reader;

/* Where a stream lies. The texts are borrowed for the life of a reader. */
struct output_stream {
	const char *root;   /* a trusted folder */
	const char *folder; /* relative to root, and without links; may be "" */
	const char *name;   /* of the current file: "stdout" */
	const char *index;  /* the path of its index, or NULL */
};

struct output_reading {
	struct output_position from;
	size_t line_bytes_max; /* a longer line comes in pieces; at least 4 */
	int64_t since_ms; /* from the very beginning only: most older lines are skipped unread */
};

struct output_line {
	struct pk_bytes text; /* without LF or CRLF; borrowed until the reader's next call */
	bool continues;       /* this is a piece, and the line goes on */
	/* The line was ended within this span. Without an index both are the time of the file's last write. */
	int64_t first_ms, last_ms;
};

struct output_reader *output_reader_open(const struct output_stream *stream,
					 const struct output_reading *how); /* returns owned */
void output_reader_close(struct output_reader *r);                          /* NULL is allowed */

/* Returns 1 with the next line, or 0 if no whole line is written yet. PK_ENOENT: the folder is gone. PK_EAGAIN: a
 * rotation got in the way. PK_EIO: a file cannot be read. The reader stays usable after each of these. */
PK_CHECKED int output_reader_next(struct output_reader *r, struct output_line *line,
				  struct pk_err *err);
/* After output_reader_next has returned 0: returns whether text without a line end is left, and takes that text. */
bool output_reader_take_rest(struct output_reader *r, struct output_line *line);
bool output_reader_has_rest(const struct output_reader *r);

/* Returns the position after the last line that was returned. */
struct output_position output_reader_position(const struct output_reader *r);
/* Returns how many bytes a new reader must decompress to reach that position; 0 in a plain file. */
int64_t output_reader_reopen_bytes(const struct output_reader *r);
/* Returns how many lines were removed before they could be read, since the last call. It needs an index. */
int64_t output_reader_take_lost(struct output_reader *r);
/* Without an index: returns whether the content at the position has vanished, since the last call. */
bool output_reader_take_gap(struct output_reader *r);

/* Returns the number of lines after the position. Without an index it is an estimate from the bytes of the files. */
int64_t output_lines_after(const struct output_stream *stream, const struct output_position *p);

#endif
