/*
 * cli/tasks/copy_archive_io.h - the local end of paddock cp: one file or directory as a tar stream. Blocks.
 *
 * `path` is the local file or directory, and `name` is what the archive calls it. Descriptors are borrowed.
 */
#ifndef PK_CLI_COPY_ARCHIVE_IO_H
#define PK_CLI_COPY_ARCHIVE_IO_H

#include "base/err.h"

/* Symbolic links below `path` stay links. */
PK_CHECKED int copy_archive_pack(const char *path, const char *name, int fd, struct pk_err *err);
/*
 * Changes the working directory. The archive comes from a container and is not trusted: an entry outside `name`, one
 * behind a link and a device are errors. Owners and set-id bits are dropped. PK_ENOENT: the archive is empty.
 */
PK_CHECKED int copy_archive_unpack(const char *path, const char *name, int fd, struct pk_err *err);

#endif
