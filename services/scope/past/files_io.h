/*
 * past/files_io.h - the files of the past. Every function blocks, so it runs at the start or on the worker's thread.
 */
#ifndef PK_PAST_FILES_IO_H
#define PK_PAST_FILES_IO_H

#include "past/index.h"

#define PAST_FILE_MODE 0600 /* moments hold command lines and environments */

char *segment_path(const char *dir, uint64_t number); /* returns owned */
/*
 * Reads the heads of all segments into an empty index, and sets *number_last to the highest number in use. It cuts off a
 * tail that was not written whole, and removes a file without a whole moment. A file of a later format is left alone.
 */
PK_CHECKED int segments_load(const char *dir, struct past_index *x, uint64_t *number_last,
			     struct pk_err *err);
/* Reads and unpacks a moment. `key` is the raw content of the file's key, or empty for the key itself. */
PK_CHECKED int segment_read(const char *path, const struct moment *m, struct pk_bytes key,
			    struct pk_buf *raw, struct pk_err *err);
/* Writes at an offset, and creates the file if that is 0. After a failure the file ends at the offset again. */
PK_CHECKED int file_write_at(const char *path, uint64_t offset, struct pk_bytes data,
			     struct pk_err *err);
void segment_cut(const char *dir, const struct cut *cut); /* logs a failure */

#endif
