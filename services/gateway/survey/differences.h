/*
 * survey/differences.h - finds the machines whose settings are not the cluster's. Pure.
 *
 * A node reports "settings": {"differs": [KEY], "checksums": {KEY: N}}. `differs` has the keys of `paddock cluster settings`
 * that are not in effect there. A control machine adds the checksums of the other keys on which all must agree.
 */
#ifndef PK_SURVEY_DIFFERENCES_H
#define PK_SURVEY_DIFFERENCES_H

#include "api/value.h"

/* Adds to each `differs` the keys whose value most control machines do not share. It removes the checksums, because some are
 * those of secrets. `daemons` is the array of a daemon list. */
void differences_find(json_t *daemons);

#endif
