/*
 * system/health.h - DC/OS's documents about nodes and units, made from a daemon list. Pure.
 *
 * A node is a machine: the daemons that share a name or an address. A unit is one kind of daemon. Their `health`
 * is 0 if all is well, and else 1. Every function but health_daemon returns owned.
 */
#ifndef PK_SYSTEM_HEALTH_H
#define PK_SYSTEM_HEALTH_H

#include <jansson.h>

#include "base/bytes.h"

/* Returns the nodes of a concluded daemon list, for the functions below. */
json_t *health_nodes_of(const json_t *daemon_list);
/* Returns the node with that address or name, borrowed; or NULL. */
const json_t *health_node_named(const json_t *nodes, const char *name);
/* Returns the node of the agent with that id, or with NULL of the leading master; borrowed, or NULL. */
const json_t *health_node_of(const json_t *nodes, const char *agent_id);
/* Returns a daemon of the node, borrowed from the daemon list; or NULL. With an id it is that agent, and
 * otherwise the leader if the node has several. */
const json_t *health_daemon(const json_t *node, const char *kind, const char *agent_id);

json_t *health_node_list(const json_t *nodes);
json_t *health_node(const json_t *node);
json_t *health_node_units(const json_t *node);                  /* with the node's own facts */
json_t *health_node_unit(const json_t *node, const char *unit); /* NULL: it has no such unit */
json_t *health_unit_list(const json_t *nodes);
/* These two return NULL if no node has the unit. */
json_t *health_unit(const json_t *nodes, const char *unit);
json_t *health_unit_nodes(const json_t *nodes, const char *unit);
json_t *health_report(const json_t *nodes);
/* Returns the answer of /net/v1/nodes. */
json_t *health_addresses(const json_t *nodes, int64_t now_ms);

#endif
