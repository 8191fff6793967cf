/*
 * cli/compose/unchecked.h - lists what a release needs of the machines, but no dry run has seen.
 */
#ifndef PK_CLI_UNCHECKED_H
#define PK_CLI_UNCHECKED_H

#include "cli/doc.h"

/*
 * Adds clauses such as "whether the image nginx exists" to the set. `definition` is an app, a pod or a job.
 * `asked` is the set of the images that a registry was just asked for, or NULL.
 */
void unchecked_add_definition(json_t *set, const json_t *definition, const json_t *asked);
/* Adds one clause, which it puts "whether " before. */
void unchecked_add(json_t *set, const char *fmt, ...) PK_PRINTF(2, 3);

#endif
