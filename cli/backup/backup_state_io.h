/*
 * cli/backup/backup_state_io.h - reads the state of cli/backup/backup_state.h from a cluster, and sends parts of it back.
 */
#ifndef PK_CLI_BACKUP_STATE_IO_H
#define PK_CLI_BACKUP_STATE_IO_H

#include "cli/backup/backup_state.h"
#include "cli/gateway_io.h"

#define BACKUPS_ROUTE  "/paddock/v1/backups"
#define BACKUP_WAIT_MS 120000 /* for one answer */

/* Reads the state, without znodes, through the gateway. *state is owned, also after a failure. */
PK_CHECKED int backup_state_read(struct remote *r, json_t **state);
/* Reads the state for a backup, with the clients' znodes if `znodes` is set. If those cannot be read, it sets the state's
 * "unsaved_znodes", and fails only for a cluster that is a store. */
PK_CHECKED int backup_state_take(struct remote *r, bool znodes, json_t **state);

/* Sends a request to the gateway. The first fault of a refusal goes into r->err. `answer` may be NULL. */
PK_CHECKED int backup_send(struct remote *r, const char *method, const char *target,
			   const json_t *body, json_t **answer);
/* Does the same for remote_send. */
remote_server_f backup_gateway;

/* Appends the passphrase of --password-file, or asks for it. A new one is asked for twice, and must be long enough. */
PK_CHECKED int backup_passphrase_read(struct remote *r, bool is_new, struct pk_buf *out);
/* Asks for the passphrase, and returns the owned state in the file; NULL with r->err. */
json_t *backup_state_load(struct remote *r, const char *path);
/* Returns PK_EINVAL if the path names something other than an earlier backup or an empty file. */
PK_CHECKED int backup_check_target(const char *path, struct pk_err *err);
/* Replaces the file by one that only its owner can read. */
PK_CHECKED int backup_state_save(const json_t *state, const char *path, struct pk_bytes passphrase,
				 struct pk_err *err);

#endif
