/*
 * system/bundles_io.h - the diagnostics bundles of this gateway, and their routes. The routes' owner is the struct system.
 *
 * A bundle is the file WORK_DIR/diagnostics/ID.zip, and nothing else is stored. The list is read from that folder at
 * the first request. Bundles that were deleted, were cancelled or have failed are forgotten at a restart.
 */
#ifndef PK_SYSTEM_BUNDLES_IO_H
#define PK_SYSTEM_BUNDLES_IO_H

#include "system/pending_request_io.h"

#define BUNDLES_MAX 20 /* on disk; a further one is refused */

void bundles_free(struct bundles *b); /* NULL is allowed */

/* These serve dcos diagnostics. */
route_f bundles_list, bundles_create, bundles_get, bundles_download, bundles_delete;
/* These serve the older dcos node diagnostics, which names a bundle ID.zip. Download and deletion are shared. */
route_f bundles_list_files, bundles_create_for_nodes, bundles_get_job, bundles_cancel;

#endif
