/*
 * master/server/outline_io.h - the routes of master/views/outline.h, and the list of all masters that the summary has.
 */
#ifndef PK_MASTER_OUTLINE_IO_H
#define PK_MASTER_OUTLINE_IO_H

#include "master/server/server_impl.h"

#define OUTLINE_PATH "/paddock/outline"

route_f outline_request; /* for OUTLINE_PATH "/PART", and for /paddock/verdicts */

/* Stops following the election's candidates. Call it before the store's client is freed. */
void outline_forget_candidates(struct master_server *s);

#endif
