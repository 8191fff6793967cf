/*
 * cli/adopt/adopt_io.h - reads a running cluster into the report of cli/adopt/adopt.h. Nothing is written to the cluster.
 *
 * A part that cannot be read becomes a remark, and the reading goes on. The functions that return a code fail as
 * source_session_open does.
 */
#ifndef PK_CLI_ADOPT_IO_H
#define PK_CLI_ADOPT_IO_H

#include "cli/adopt/adopt.h"
#include "cli/adopt/import_source_io.h"

/* The answers of the leading master, owned. Both are NULL if it did not give them. */
struct adopt_lists {
	json_t *agents, *frameworks;
};

/* ---- adopt_zk_io.c ---- */

/* Adds the candidates of the masters' election. */
PK_CHECKED int adopt_read_election(struct remote *r, json_t *report);
/* Searches the tree and the URLs of --scheduler for the state of old schedulers, and for Paddock's schedulers. */
void adopt_read_schedulers(struct remote *r, json_t *report, const struct adopt_lists *lists);

/* ---- adopt_store_io.c ---- */

/* Asks the servers of the URL, and those of Paddock's store if that is another one. */
PK_CHECKED int adopt_read_stores(struct remote *r, json_t *report);

/* ---- adopt_daemons_io.c ---- */

/* These two ask each daemon for its version, and have Paddock's programs judge the flags of Mesos's. */
PK_CHECKED int adopt_read_masters(struct remote *r, json_t *report, struct adopt_lists *out);
PK_CHECKED int adopt_read_agents(struct remote *r, json_t *report);
/* Asks Paddock's schedulers for their frameworks and imports. */
PK_CHECKED int adopt_read_imports(struct remote *r, json_t *report);

#endif
