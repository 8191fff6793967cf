/*
 * marathon/definition/id.h - the ids of apps, pods and groups: paths such as /shop/web. The root group is "/".
 */
#ifndef PK_MARATHON_ID_H
#define PK_MARATHON_ID_H

#include "api/schema.h"

/* Only this many bytes of a volume's name go into the volume's id. */
#define ID_VOLUME_NAME_BYTES 150
#define ID_BYTES_MAX         200 /* task ids contain the id, and become file names on agents */

/* Returns owned: `text` made absolute against the group `base`, without ".", ".." and empty parts. */
char *id_resolve(const char *base, const char *text);
/* Returns whether an absolute id is well formed. If it is not, adds a fault at `member`. */
bool id_check(const char *id, const char *member, struct faults *f);
char *id_parent(const char *id); /* returns owned */
bool id_is_below(const char *id, const char *group);
bool id_is_child(const char *id, const char *group);
/* Returns owned: the first id in order that could be below the group. */
char *id_first_below(const char *group);
char *id_task_name(const char *id); /* returns owned: "web.shop" */

#endif
