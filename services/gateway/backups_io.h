/*
 * gateway/backups_io.h - the routes of gateway/backups.h, and its document in the store.
 *
 * The document is sealed, because it holds the passphrase. It is in no backup, so a cluster that is restored for a trial
 * does not write to the original's repository.
 */
#ifndef PK_GATEWAY_BACKUPS_IO_H
#define PK_GATEWAY_BACKUPS_IO_H

#include "documents/documents_io.h"
#include "gateway/gateway_io.h"

#define BACKUPS_PREFIX "/paddock/v1/backups"

struct backups;

/* Returns owned; borrows both for life. */
struct backups *backups_open(const struct gateway *g, struct documents *d);
/* Call it after the port is closed, and before documents_close. NULL is allowed. */
void backups_close(struct backups *b);
struct router *backups_router(struct backups *b);
/* Returns owned: backups_status as of now, or NULL until the store has been read. */
json_t *backups_present_status(const struct backups *b);

#endif
