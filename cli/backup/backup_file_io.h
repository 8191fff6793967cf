/*
 * cli/backup/backup_file_io.h - the file of paddock backup: a JSON document, encrypted with a passphrase.
 *
 *     "paddock backup 1\n"    scrypt's cost (1 byte)    salt (16)    a sealed value (trust/keyring_io.h)
 *
 * The keyring is made from scrypt's key, and all that precedes the sealed value is its associated data.
 */
#ifndef PK_CLI_BACKUP_FILE_IO_H
#define PK_CLI_BACKUP_FILE_IO_H

#include "api/value.h"

#define BACKUP_COST      17 /* 128 MiB */
#define BACKUP_BYTES_MAX (1u << 30)

/* Appends the file's content. Blocks. */
PK_CHECKED int backup_seal(const json_t *state, struct pk_bytes passphrase, unsigned cost,
			   struct pk_buf *out, struct pk_err *err);
/* Returns 0 if the content begins as a backup does. PK_EINVAL: it is none, or has a later format. */
PK_CHECKED int backup_check(struct pk_bytes file, struct pk_err *err);
/* Returns the owned document. NULL with PK_EINVAL, PK_EAUTH (a wrong passphrase) or PK_ECORRUPT. Blocks. */
json_t *backup_open(struct pk_bytes file, struct pk_bytes passphrase, struct pk_err *err);

#endif
