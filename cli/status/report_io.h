/*
 * cli/status/report_io.h - a gateway's report of all daemons (/paddock/v1/daemons), in the terms of paddock status.
 */
#ifndef PK_CLI_REPORT_IO_H
#define PK_CLI_REPORT_IO_H

#include "cli/remote_io.h"
#include "cli/status/health.h"

/* Fetches the report, which is owned. */
PK_CHECKED int report_fetch(struct remote *r, json_t **report);
/* Fills *h, which is zero, with the store's servers and their verdict. */
void report_store_health(const json_t *report, struct health *h);
/* Returns owned: the other daemons, with the members of a local cluster's, and "node" and "problems". */
json_t *report_daemons(const json_t *report);
void report_print(
	const json_t *report); /* the other daemons, their versions, and offered settings */
void report_print_problems(const json_t *report);
/* Returns owned: {"VERSION (commit COMMIT)": {"daemons": COUNT, "nodes": [NAME]}}. */
json_t *report_builds(const json_t *report);

#endif
