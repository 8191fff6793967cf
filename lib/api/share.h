/*
 * api/share.h - divides a table that several teams fill, so that none of them can take all of it. Pure.
 */
#ifndef PK_API_SHARE_H
#define PK_API_SHARE_H

#include <jansson.h>

#include "base/bytes.h"

/* Returns the top-level group of "/shop/web" or "shop/password", borrowed. It is empty for "/web". */
struct pk_bytes share_team(const char *path);
bool share_same_team(const char *path, const char *other);

/* Returns whether a holder may have `own` of the places: three quarters of what the others leave, rounded up. */
bool share_allows(size_t places, size_t own, size_t others);

/* A tally is a JSON object with a sum for each team. Adds to that of the path's team, and returns the new sum. */
size_t share_count(json_t *tally, const char *path, size_t amount);
/* For a list that is cut at `places`: returns how many entries each team may keep, at least one. Only the largest
 * teams lose entries. */
size_t share_level(json_t *tally, size_t places);

#endif
