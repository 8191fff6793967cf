/*
 * cli/local/local_io.h - what up, down and demo share.
 */
#ifndef PK_CLI_LOCAL_IO_H
#define PK_CLI_LOCAL_IO_H

#include "base/file.h"
#include "cli/cmd.h"
#include "cli/local/cluster_io.h"

#define LOCAL_KILL_AFTER_MS 15000 /* from SIGTERM to SIGKILL */

/* Opens the cluster in the folder asked for and locks it. *found tells whether there is one. */
PK_CHECKED int local_open(const struct cli *cli, struct cluster *c, bool *found,
			  struct pk_err *err);
/* How many servers a new cluster gets. */
size_t local_count(const struct cli_settings *set);
/* Runs a program with our standard streams, and waits. Returns 0, 1 if it has failed, or PK_ENOENT if it is missing. */
PK_CHECKED int local_run(const char *const *argv, struct pk_err *err);
/* Runs the loop for so long. */
void local_pause(struct net_loop *l, int64_t ms);
/* The same, but no longer than until *flag is set. */
void local_await(struct net_loop *l, const bool *flag, int64_t ms);
/* Starts those that are down and waits; PK_EIO: one of them ended. */
PK_CHECKED int local_up(struct cluster *c, struct net_loop *l, const char *store,
			int64_t timeout_ms, size_t *started, struct pk_err *err);
/* The same for a new cluster, which is made first, as `set` asks: with other ports when somebody
 * takes those it had chosen meanwhile. */
PK_CHECKED int local_make(struct cluster *c, struct net_loop *l, const char *store,
			  const struct cli_settings *set, int64_t timeout_ms, size_t *started,
			  struct pk_err *err);
/* Until all serve and a session can be had. PK_ETIMEDOUT; PK_EIO: a server that we started ended.
 */
PK_CHECKED int local_wait(struct cluster *c, struct net_loop *l, int64_t timeout_ms,
			  struct pk_err *err);
void local_show_logs(const struct cluster *c, bool only_ended);
/* Did a process that we started end because somebody else had its port? */
bool local_port_was_taken(const struct cluster *c);

#endif
