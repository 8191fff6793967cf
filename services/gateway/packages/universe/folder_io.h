/*
 * universe/folder_io.h - reads repositories from the disk. The functions block, and any thread may call them.
 *
 * A revision's folder has package.json, and may have config.json, resource.json, command.json and
 * marathon.json.mustache. Its name is its revision if it is a number. {{>FILE}} in the template is replaced by the
 * escaped text of a file in the same folder, so that a script can be kept as a file.
 *
 * Below the path that the caller names, no symbolic link is followed and only regular files are read. Somebody who
 * may write to a repository can therefore not make its reader show other files.
 */
#ifndef PK_UNIVERSE_FOLDER_IO_H
#define PK_UNIVERSE_FOLDER_IO_H

#include "universe/repository.h"

#define FOLDER_DEPTH_MAX   6 /* repo/packages/L/NAME/REVISION is five deep */
#define FOLDER_ENTRIES_MAX 200000

/* Gets a revision's folder, relative to the walk's, and either its definition (borrowed) or why it is unreadable.
 * A result other than 0 ends the walk. */
typedef int folder_visit_f(void *owner, const char *where, const json_t *package,
			   const struct pk_err *fault, struct pk_err *err);

/*
 * Calls `visit` for each revision at or below the folder, in the order of their names. With `only_public`, a file
 * that not every user may read is a fault. PK_ENOENT: there is no package.json. Or PK_EIO, PK_ELIMIT.
 */
PK_CHECKED int folder_walk(const char *path, bool only_public, folder_visit_f *visit, void *owner,
			   struct pk_err *err);
/* Reads a folder of revisions, or a file with a repository's document. Returns owned, or NULL. */
struct repository *folder_load(const char *path, bool only_public, struct pk_err *err);

#endif
