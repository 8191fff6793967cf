/*
 * cli/volumes/deleted_io.h - destroyed volumes whose data the agents still have.
 */
#ifndef PK_CLI_DELETED_IO_H
#define PK_CLI_DELETED_IO_H

#include "cli/remote_io.h"

PK_CHECKED int deleted_list(struct remote *r); /* runs paddock volume list --deleted */

#endif
