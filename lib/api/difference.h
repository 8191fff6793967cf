/*
 * api/difference.h - what an update changes. Pure.
 */
#ifndef PK_API_DIFFERENCE_H
#define PK_API_DIFFERENCE_H

#include "api/value.h"

/* Returns an owned array of {"path": "env.A", "before", "after"}. A side that has no such value lacks its member. */
json_t *difference_of(const json_t *before, const json_t *after);

#endif
