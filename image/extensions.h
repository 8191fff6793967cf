/*
 * image/extensions.h - signed additions to the root, such as the Docker Engine. Each is kept as its
 * bundle on the data partition, so it outlives updates and goes with a reset. At each boot
 * root/usr/lib/paddock/extend opens them by dm-verity and lays them under /usr.
 *
 * All calls block; paths are relative to the node's root. Writers hold the lock of slots.h.
 */
#ifndef PK_IMAGE_EXTENSIONS_H
#define PK_IMAGE_EXTENSIONS_H

#include "base/opt.h"
#include "image/bundle.h"

/* Verifies the bundle, and replaces an extension of the same name. PK_ESTATE: it is an update. */
PK_CHECKED int extensions_install(const char *path, struct manifest *out, struct pk_err *err);
/* PK_ENOENT: there is none of this name. */
PK_CHECKED int extensions_remove(const char *name, struct pk_err *err);

struct pk_strs extensions_names(void); /* sorted; returns owned */
/* The manifest of an installed one, if a key that the node trusts now has signed it. */
PK_CHECKED int extensions_read(const char *name, struct manifest *out, struct pk_err *err);

#endif
