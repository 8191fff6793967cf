/*
 * cli/apps/folder_io.h - lets a Compose service's name stand for its app, in the directory of its file.
 */
#ifndef PK_CLI_FOLDER_IO_H
#define PK_CLI_FOLDER_IO_H

#include "cli/remote_io.h"

/*
 * Returns the owned id of the service's app in the project that was applied from the working directory, or else in the
 * project that the files name. Returns NULL if there is none, and leaves r->err alone unless there are several.
 */
char *folder_find_app(struct remote *r, const char *service);

#endif
