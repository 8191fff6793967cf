/*
 * base/file.h - small files, whole, and names that outlive a crash. For start-up: it blocks.
 */
#ifndef PK_BASE_FILE_H
#define PK_BASE_FILE_H

#include "base/bytes.h"
#include "base/err.h"

/* Append the whole of a regular file (a FIFO would hang us) of at most bytes_max. PK_ENOENT,
 * PK_EINVAL (not a regular file), PK_ELIMIT, PK_EIO, with the path in the text; out may have grown
 * then. */
PK_CHECKED int pk_file_read(const char *path, size_t bytes_max, struct pk_buf *out,
			    struct pk_err *err);

/* Maps a regular file for reading, with the errors of pk_file_read. Release *out with pk_file_unmap.
 * The bytes stay valid if the file is removed or replaced. If it is shortened in place, reading
 * them raises SIGBUS. */
PK_CHECKED int pk_file_map(const char *path, size_t bytes_max, struct pk_bytes *out,
			   struct pk_err *err);
void pk_file_unmap(struct pk_bytes mapped); /* Empty bytes are allowed. */

/*
 * Replaces the file, or makes it: a reader finds the old content or the new, never a part. `durable`: after a
 * power cut too, which takes two syncs. Uses PATH.new meanwhile. The code of the errno, with the path.
 */
PK_CHECKED int pk_file_replace(const char *path, struct pk_bytes content, unsigned mode,
			       bool durable, struct pk_err *err);

/* What was made, renamed or removed in the directory is durable when it returns. The code of the
 * errno, with the path in the text. */
PK_CHECKED int pk_dir_sync(const char *path, struct pk_err *err);

/* The directory with all that is missing above it, each made durable in its parent. `mode` is of those
 * that are made. PK_EINVAL: something on the way is no directory; else the code of the errno. */
PK_CHECKED int pk_dir_make(const char *path, unsigned mode, struct pk_err *err);

#endif
