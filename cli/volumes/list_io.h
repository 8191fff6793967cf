/*
 * cli/volumes/list_io.h - the list of paddock volume list, for other commands.
 */
#ifndef PK_CLI_LIST_IO_H
#define PK_CLI_LIST_IO_H

#include "cli/remote_io.h"

/* Sets *all to the owned list of cli/volumes/volumes.h. A server that cannot be asked only causes a note. */
PK_CHECKED int volume_list_all(struct remote *r, json_t **all);

#endif
