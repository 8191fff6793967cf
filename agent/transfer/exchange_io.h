/*
 * transfer/exchange_io.h - exchanging a volume's directory with another one on its file system.
 *
 * NFS, FUSE and older versions of ZFS cannot do that in one step. There it takes three renames, and the first one
 * decides: `other` gets a spare name, `volume` becomes `other`, and the spare name becomes `volume`.
 */
#ifndef PK_TRANSFER_EXCHANGE_IO_H
#define PK_TRANSFER_EXCHANGE_IO_H

#include "base/err.h"

/* Erases nothing, also if it fails. Nothing is synced. */
PK_CHECKED int exchange_directories(const char *other, const char *volume, struct pk_err *err);
/* Completes an exchange that was interrupted, if there is one. Call it before either directory is used. */
PK_CHECKED int exchange_finish(const char *other, const char *volume, struct pk_err *err);

#endif
