/*
 * cause/blame.h - which change comes into question for a broken link. Pure.
 *
 * Only changes to the link's two ends count, from HISTORY_BEFORE_MS before the first failure. The sentence then says that the
 * change happened just before the break, which was seen, and never that it was the reason.
 */
#ifndef PK_CAUSE_BLAME_H
#define PK_CAUSE_BLAME_H

#include "api/value.h"

#define BLAME_CHANGES_MAX 8 /* that an incident lists */

bool change_is_minor(const json_t *change);
/* Returns the change of `list` that has the same time, kind and party, or NULL. */
json_t *change_find(const json_t *list, const json_t *change);

/* Sets the incident's members "changes" and "cause" from both lists. Returns whether they have changed. */
bool blame(json_t *incident, const json_t *changes, const json_t *minor);

#endif
