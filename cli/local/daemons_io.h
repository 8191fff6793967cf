/*
 * cli/local/daemons_io.h - the daemons of a local cluster: plan, start, probe, stop.
 *
 * A daemon's command line is made anew at each start, so a moved folder needs no repair. The lines
 * of KIND.N/flags, "--name=value" each, are a person's own and replace ours of the same name. A
 * function that changes anything needs the cluster's lock.
 */
#ifndef PK_CLI_DAEMONS_IO_H
#define PK_CLI_DAEMONS_IO_H

#include "cli/local/daemon_kinds_io.h"
#include "cli/remote_io.h"

/* ---- daemons_io.c ---- */

/* Adds daemons until there are `count` of the kind. PK_ENOENT: its program is not installed. */
PK_CHECKED int daemons_add(struct cluster *c, enum daemon_id kind, size_t count,
			   struct pk_err *err);
/*
 * Starts the daemons that are down, kind by kind, and waits until each kind is ready. It stops at
 * the first kind that fails. PK_EIO: a daemon exited; PK_ETIMEDOUT.
 */
PK_CHECKED int daemons_up(struct cluster *c, struct remote *r, int64_t timeout_ms, size_t *started);
/* Does the same for one kind. */
PK_CHECKED int daemons_up_kind(struct cluster *c, enum daemon_id id, struct remote *r,
			       int64_t timeout_ms, size_t *started);
void daemons_stop_kind(struct cluster *c, enum daemon_id kind);
/* Returns whether tasks may run as other users, and reach their sandboxes through the cluster's folder. */
bool daemons_share_folders(const struct cluster *c);
/* Lets an agent that is down end its containers and forget its identity, as far as it can. */
void daemon_reset_agent(struct cluster *c, size_t i, struct remote *r);

/* ---- daemons_status_io.c ---- */

enum daemon_state { DAEMON_DOWN, DAEMON_SILENT, DAEMON_INACTIVE, DAEMON_ACTIVE };
enum daemon_state daemon_probe(struct remote *r, const struct cluster_server *s);
/* Returns an owned array with an object for each daemon. *well becomes true if every daemon that
 * was started answers. */
json_t *daemons_status(struct remote *r, const struct cluster *c, bool *well);
void daemons_status_print(const json_t *status);
/* Appends the daemons that run: "2 masters, 1 agent, marathon". */
void daemons_describe(const struct cluster *c, struct pk_buf *out);

/* ---- daemons_down_io.c ---- */

/* Stops the frameworks, ends all tasks, stops the rest. Returns how many tasks there were. */
size_t daemons_down(struct cluster *c, struct remote *r);

#endif
