/*
 * cli/backup/backup_znodes_io.h - the znodes of the store's other clients in a backup: all outside trust/zones.h.
 *
 * The gateway names the store's servers, but may not read past an ACL. So these functions connect to the servers
 * themselves, with the administrator's certificate in a secure cluster, and else with --auth.
 */
#ifndef PK_CLI_BACKUP_ZNODES_IO_H
#define PK_CLI_BACKUP_ZNODES_IO_H

#include "cli/remote_io.h"

/* Sets the member `znodes` of the state. */
PK_CHECKED int backup_znodes_read(struct remote *r, json_t *state);
/* Returns 0 if the store can be reached and, without `replace`, has none of the state's znodes. */
PK_CHECKED int backup_znodes_check(struct remote *r, const json_t *state, bool replace);
/* Creates or overwrites the state's znodes. All others stay. */
PK_CHECKED int backup_znodes_write(struct remote *r, const json_t *state);

#endif
