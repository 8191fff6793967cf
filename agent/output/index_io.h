/*
 * output/index_io.h - writing and reading the file that holds an index (output/index.h).
 *
 * The executor writes a mark before the bytes that the mark covers, so a reader that has the bytes also finds their
 * mark. The index is an aid: no failure is reported, and a reader without marks falls back on the file's time.
 */
#ifndef PK_OUTPUT_INDEX_IO_H
#define PK_OUTPUT_INDEX_IO_H

#include "output/index.h"

struct output_index;

/* Returns an owned writer, which starts the index at `path` anew. */
struct output_index *output_index_open(const char *path);
/* The next three accept NULL, for a stream without an index. */
void output_index_close(struct output_index *x);
/* Notes that bytes are about to be written to the file at this offset. */
void output_index_mark(struct output_index *x, uint64_t file, int64_t offset, int64_t now_ms);
/* Adds the lines of both texts to the totals. */
void output_index_count(struct output_index *x, struct pk_bytes written, struct pk_bytes refused);

/* Returns false if there is no valid index at `path`. */
bool output_index_totals(const char *path, struct output_totals *totals);
/* Returns the owned marks of one file, as output_marks_select leaves them. Those before the mark that covers
 * `offset` may be left out. */
struct output_mark *output_index_load(const char *path, uint64_t file, int64_t offset,
				      size_t *count);

#endif
