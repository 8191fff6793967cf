/*
 * transfer/writer_io.h - writes the entries of an archive below one directory, which nobody else changes meanwhile.
 *
 * Paths come from outside. A leading slash is dropped; a path with "..", or behind a symbolic link, is refused with
 * PK_EINVAL. A directory gets its metadata when the writer leaves it.
 */
#ifndef PK_TRANSFER_WRITER_IO_H
#define PK_TRANSFER_WRITER_IO_H

#include "transfer/metadata_io.h"
#include "transfer/transfer.h"

struct writer;

/* A change to a regular file, which is made if it is missing. */
struct writer_patch {
	int64_t offset, size; /* where the entry's data goes; the size of the whole file */
	bool sparse;          /* pages of zeros become holes */
	bool finishes;        /* the entry has the file's metadata */
};

/* Returns owned, or NULL with err. The job and the archive, from which data is read, are borrowed for life. */
struct writer *writer_open(const char *top, const struct transfer_job *job, struct archive *in,
			   struct pk_err *err);
/* Leaves all directories, and makes everything durable. */
PK_CHECKED int writer_finish(struct writer *w, struct pk_err *err);
void writer_close(struct writer *w); /* NULL is allowed */

/* Writes the entry in place of whatever has that path. A directory keeps its content. */
PK_CHECKED int writer_put(struct writer *w, const char *path, struct archive_entry *entry,
			  struct pk_err *err);
PK_CHECKED int writer_patch(struct writer *w, const char *path, struct archive_entry *entry,
			    struct writer_patch patch, struct pk_err *err);
PK_CHECKED int writer_remove(struct writer *w, const char *path, struct pk_err *err);

/* Returns whether all bytes are zero. */
bool writer_is_zero(const void *data, size_t len);

#endif
