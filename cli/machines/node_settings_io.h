/*
 * cli/machines/node_settings_io.h - what other commands say about a node's settings.
 */
#ifndef PK_CLI_NODE_SETTINGS_IO_H
#define PK_CLI_NODE_SETTINGS_IO_H

#include "cli/remote_io.h"

/* Prints, on standard error, which settings a node has taken back, has on trial, or holds for its next
 * boot. `status` is the answer of GET /v1/status. */
void node_settings_note(const json_t *status);

/* Sends lines of KEY=VALUE to a node, and prints its warnings. It does not wait for their trial. */
PK_CHECKED int node_settings_send(struct remote *r, const char *node, struct pk_bytes lines);

#endif
