/*
 * cli/machines/node_names_io.h - from what a person calls a node to where its API answers.
 */
#ifndef PK_CLI_NODE_NAMES_IO_H
#define PK_CLI_NODE_NAMES_IO_H

#include "cli/remote_io.h"

/*
 * Parses NODE or NODE:PORT, where NODE is a node's name, an address or a DNS name. A word without a dot is
 * looked up among the seeds of the key folder, and then among the running nodes; failing both, it is left
 * to DNS. r->tls must be set. Runs the loop. PK_EINVAL: the text is malformed.
 */
PK_CHECKED int node_find(struct remote *r, const char *node, struct peer *out);

#endif
