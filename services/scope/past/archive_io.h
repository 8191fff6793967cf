/*
 * past/archive_io.h - the moments of the map on the disk. The archive does not know what their bytes mean.
 *
 * A moment that is written survives the death of the process. Files are not synced, so a power cut may take the
 * last moments; checksums keep a damaged one from being shown.
 */
#ifndef PK_PAST_ARCHIVE_IO_H
#define PK_PAST_ARCHIVE_IO_H

#include "past/index.h"
#include "past/worker_io.h"

#define ARCHIVE_READS_MAX 32 /* that may wait for the disk */
/* The first moment comes a few seconds after the app's start, and stands for those seconds too. */
#define ARCHIVE_AHEAD_MS  10000

struct archive;

/* Loads the index of `dir`, which must exist, and blocks meanwhile. Returns owned, or NULL. It borrows the worker,
 * which must be freed first. */
struct archive *archive_open(struct worker *w, const char *dir, uint64_t bytes_max,
			     struct pk_err *err);
void archive_close(struct archive *a); /* NULL is allowed */

/* Returns whether the last moment is still being written. No other may be added meanwhile. */
bool archive_is_writing(const struct archive *a);
/* Takes the content of `raw`, and writes it in the background. A failure is logged, and shown by archive_problem. */
void archive_add(struct archive *a, int64_t time_ms, struct moment_summary summary,
		 struct pk_buf *raw);

const struct past_index *archive_index(const struct archive *a);
/* Returns why the last moment could not be kept, or NULL. It is borrowed until the loop's next turn. */
const char *archive_problem(const struct archive *a);
uint64_t archive_moments_lost(const struct archive *a); /* since the start */

struct archive_reader {
	/* Builds the caller's form of the bytes, on the worker's thread. It returns NULL with `err` set if it cannot. */
	void *(*decode)(struct pk_bytes raw, struct pk_err *err);
	void (*free)(void *decoded);
	/* Runs on the loop, and takes `decoded`. That is NULL after a failure, and `err` says why. */
	void (*done)(void *owner, void *decoded, const struct pk_err *err);
};
/*
 * Reads the moment that past_index_find names for `time_ms`, or else for ARCHIVE_AHEAD_MS later. `reader` is
 * borrowed for life. No callback follows an error: PK_ENOENT if there is no such moment, or PK_ELIMIT.
 */
PK_CHECKED int archive_read(struct archive *a, int64_t time_ms, const struct archive_reader *reader,
			    void *owner, struct pk_err *err);

#endif
