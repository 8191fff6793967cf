/*
 * seed/site.h - checks of the keys that fit an appliance to its site: links, proxy, ports and disks.
 */
#ifndef PK_SEED_SITE_H
#define PK_SEED_SITE_H

#include "seed/seed.h"

#define SITE_MOUNT_DISKS_MAX 32

/* Checks a new or changed seed, without knowing its machine. Returns PK_EINVAL or PK_ELIMIT. */
PK_CHECKED int seed_site_check(const json_t *seed, struct pk_err *err);
/* Returns "store" or "agent" for a key that names a disk of that daemon, and NULL for any other key. */
const char *seed_disk_service(const char *key);
/* Returns whether disk.erase or disk.encrypt lists the disk, in the spelling that its own key has. */
bool seed_lists_disk(const json_t *seed, const char *list, const char *disk);

#endif
