/*
 * cli/apps/app_search_io.h - paddock app logs with --since or --grep.
 */
#ifndef PK_CLI_APP_SEARCH_IO_H
#define PK_CLI_APP_SEARCH_IO_H

#include "cli/remote_io.h"

/* Searches the output of all instances that the agents still have, and prints the lines in the order of their times.
 * Returns CLI_FAILED after the other lines if an agent could not be searched. */
PK_CHECKED int app_search(struct remote *r);

#endif
