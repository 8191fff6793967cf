/*
 * cli/local/up_logs_io.h - paddock up --logs: the forwarder of a local cluster.
 *
 * The forwarder runs if the folder has the file logs.1/flags, which --logs writes and --logs off removes.
 */
#ifndef PK_CLI_UP_LOGS_IO_H
#define PK_CLI_UP_LOGS_IO_H

#include "base/opt.h"
#include "cli/local/cluster_io.h"

/* Refuses values of --logs that are malformed or hold a secret. No error repeats a value. */
PK_CHECKED int up_logs_check(const struct pk_strs *settings, struct pk_err *err);
/* Saves the settings, if there are any, and adds or removes the forwarder. It stops the daemons that must start anew. */
PK_CHECKED int up_logs_plan(struct cluster *c, const struct pk_strs *settings, struct pk_err *err);

#endif
