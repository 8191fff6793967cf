/*
 * transfer/metadata_io.h - a file's type, owner, mode, time and extended attributes, as an entry of libarchive.
 *
 * Access control lists and capabilities travel as the extended attributes that hold them. SELinux labels belong
 * to their machine, and are neither read nor changed.
 */
#ifndef PK_TRANSFER_METADATA_IO_H
#define PK_TRANSFER_METADATA_IO_H

#include <archive.h>
#include <archive_entry.h>
#include <xxhash.h>

#include "transfer/walk_io.h"

/* Returns an owned writer of pax archives, which has no buffer and is not yet open. */
struct archive *metadata_archive_new(void);

/* Clears `entry`, and fills it from the file. */
PK_CHECKED int metadata_read(struct walk_file *f, struct archive_entry *entry, struct pk_err *err);
/* Returns a hash of what metadata_read has found, which does not depend on the range of ids that a group has. */
XXH128_hash_t metadata_hash(struct archive_entry *entry);
/* Gives `name` exactly the metadata of an entry from an archive. `first_id` is that of struct transfer_job. */
PK_CHECKED int metadata_apply(const char *name, struct archive_entry *entry, uint32_t first_id,
			      struct pk_err *err);
/* Returns the privilege that the entry would give to the group of `first_id`, as "a device", or NULL. */
const char *metadata_privilege(struct archive_entry *entry, uint32_t first_id);

#endif
