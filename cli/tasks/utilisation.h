/*
 * cli/tasks/utilisation.h - what `paddock stats` and a waiting launch say about slack and evictions. Pure.
 */
#ifndef PK_CLI_UTILISATION_H
#define PK_CLI_UTILISATION_H

#include "cli/doc.h"
#include "cli/table.h"

/*
 * Returns owned: for each agent of the master's /slaves, {"id", "name", "cpus", "mem"}. Both
 * resources are {"total", "allocated", "used", "revocable_total", "revocable_allocated"}, with memory
 * in MiB. `used` holds {"cpus", "mem"} by agent id. For an agent that has tasks and is missing there,
 * "used" is null.
 */
json_t *utilisation_of(const json_t *agents, const json_t *used);
/* Returns whether any agent of that list has revocable resources. */
bool utilisation_has_revocable(const json_t *list);
/* Returns a table of that list, with a last row for the sum if the list has several agents. */
struct table utilisation_table(const json_t *list);

/* Returns a table of the newest evictions in the master's /paddock/evictions. */
struct table evictions_table(const json_t *evictions, const json_t *agents, double now_s);

/* Adds a line that tells the most slack that any agent has free. Returns whether an agent's slack
 * could hold the cpus and memory of `wanted` once it is free. */
bool slack_explain(const json_t *wanted, const json_t *agents, struct pk_strs *lines);
/* Adds a line for each of the master's kept places, those of the framework first, up to five. */
void places_explain(const json_t *places, const char *framework_id, struct pk_strs *lines);

#endif
