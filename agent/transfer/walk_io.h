/*
 * transfer/walk_io.h - visits the files of a volume in sorted order, each directory before its content.
 *
 * A task may change the volume meanwhile. No link is followed, so the walk cannot be led outside.
 */
#ifndef PK_TRANSFER_WALK_IO_H
#define PK_TRANSFER_WALK_IO_H

#include <sys/stat.h>

#include "base/err.h"

#define WALK_PATH_BYTES_MAX 4095

struct walk_file {
	const char *path; /* "." or "./a/b" */
	const char *name; /* relative to the working directory */
	struct stat st;
	const char *first_path; /* the earlier name of a file with several, or NULL */
	int fd;                 /* open from the first read on, else -1 */
	bool changed;           /* the file has vanished or shrunk since `st` was taken */
};

typedef int walk_f(void *owner, struct walk_file *f, struct pk_err *err);

/* Calls `visit` for everything but sockets, until it fails. Another file system in the volume is an error. */
PK_CHECKED int walk_volume(const char *volume, walk_f *visit, void *owner, struct pk_err *err);
/* Compares two paths in the order of the walk, as strcmp does. */
int walk_compare(const char *a, const char *b);
/* Returns whether `path` is `directory` or lies below it. */
bool walk_is_within(const char *path, const char *directory);

/* Reads from a regular file. Bytes that are gone read as zeros, and set `changed`. */
PK_CHECKED int walk_read(struct walk_file *f, int64_t offset, void *to, size_t len,
			 struct pk_err *err);
/* Returns the next offset from `offset` on with data (SEEK_DATA) or a hole (SEEK_HOLE), at most the size. */
int64_t walk_seek(struct walk_file *f, int64_t offset, int whence);
bool walk_is_sparse(const struct walk_file *f);

#endif
