/*
 * cli/apps/app_history_io.h - paddock app history, and the rollback of a whole group.
 */
#ifndef PK_CLI_APP_HISTORY_IO_H
#define PK_CLI_APP_HISTORY_IO_H

#include "cli/remote_io.h"

/* Returns the group of the first argument to the version of the second, or else to its previous release. */
PK_CHECKED int app_roll_back_group(struct remote *r);

#endif
