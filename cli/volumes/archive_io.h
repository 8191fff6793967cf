/*
 * cli/volumes/archive_io.h - a persistent volume's data as a tar archive, streamed from and to its agent.
 *
 * A volume is an element of the list of cli/volumes/volumes.h. Descriptors are borrowed, and may be pipes.
 */
#ifndef PK_CLI_ARCHIVE_IO_H
#define PK_CLI_ARCHIVE_IO_H

#include "cli/remote_io.h"

/* Finds a persistent volume by its id, its name, or the id of an app that has only one. *volume is owned. */
PK_CHECKED int volume_find(struct remote *r, const char *word, json_t **volume);
/* Also takes an app whose one instance has several volumes, and gives any of them. */
PK_CHECKED int volume_find_of_instance(struct remote *r, const char *word, json_t **volume);
/* Writes the archive. After a failure a part of it may have been written. It ends with the error `stop` as soon as a callback
 * of the loop sets that error. If `fd` does not block, the loop's timers keep running while its reader is slow. */
PK_CHECKED int volume_export_until(struct remote *r, const json_t *volume, int fd,
				   const struct pk_err *stop);
/* Makes the archive the content of a volume that no task uses. Without `replace` the volume must be empty.
 * `stop` is as above. */
PK_CHECKED int volume_import_until(struct remote *r, const json_t *volume, int fd, bool replace,
				   const struct pk_err *stop);

#endif
