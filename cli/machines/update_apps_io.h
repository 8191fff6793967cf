/*
 * cli/machines/update_apps_io.h - asks the cluster itself which apps are healthy, for a paddock cluster update
 * whose nodes cannot tell. The cluster is the one that other commands use: see cli/remote_io.h.
 */
#ifndef PK_CLI_UPDATE_APPS_IO_H
#define PK_CLI_UPDATE_APPS_IO_H

#include "cli/remote_io.h"

/* Sets *services to an owned document as in framework/availability.h. It fails if the cluster has no agent at
 * `address`, because it is then another cluster. Of `r` it uses only the command line, the loop and the error. */
PK_CHECKED int update_apps_read(struct remote *r, const char *address, json_t **services);

#endif
