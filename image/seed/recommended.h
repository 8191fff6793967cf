/*
 * seed/recommended.h - the settings that only newly made clusters get (seed/recommended.tbl). Pure.
 *
 * A released default never changes. A better value is written into the seeds of a new secure cluster instead,
 * a machine that joins inherits the values of the machine that admits it, and `paddock status` offers the
 * setting to machines that lack the key. Any value that a person has set counts as a decision, and stays.
 *
 * A seed file may meet an image that is older than its writer, and whose daemons refuse unknown flags. The file
 * therefore has only the line "#recommended=N", which stands for the table's first N rows. A reader takes those
 * that it has, and a reader without the table sees a comment.
 *
 * Settings are JSON objects of strings, like a seed.
 */
#ifndef PK_SEED_RECOMMENDED_H
#define PK_SEED_RECOMMENDED_H

#include "seed/seed.h"

#define RECOMMENDED_MARK "#recommended"

size_t recommended_count(void);
/* Sets the keys of the first `count` rows, as far as the table has them and `seed` lacks them. PK_ELIMIT. */
PK_CHECKED int recommended_add(json_t *seed, size_t count, struct pk_err *err);
/* Copies the table's keys, and those of the overlay that must be the same everywhere, from `from`, which may be NULL.
 * A key that `seed` has already stays. PK_EINVAL. */
PK_CHECKED int recommended_inherit(json_t *seed, const json_t *from, struct pk_err *err);
/* Returns whether the seed has every key that version 0.2.0 gave to new clusters. Nothing else marks such a cluster. */
bool recommended_since_0_2(const json_t *seed);
/* Returns owned: {"KEY=VALUE": benefit} for each key that the seed lacks although it runs the daemon. */
json_t *recommended_missing(const json_t *seed);

#endif
