/*
 * past/parties.h - finds the party that an incident names for a container or for the end of a link. Pure.
 *
 * It is the service or app if there is one, since that outlives its instances. Otherwise it is the container, the program,
 * the host or the address. Results borrow from the graph, the argument and `label`, until `label` is used again.
 */
#ifndef PK_PAST_PARTIES_H
#define PK_PAST_PARTIES_H

#include "cause/history.h"
#include "graph/graph.h"

struct party party_of_node(const struct graph *g, const struct map_node *n, struct pk_buf *label);
/* `service` is the one that the link names for this end, or NULL. */
struct party party_of_end(const struct graph *g, const struct map_end *end, const char *service,
			  struct pk_buf *label);

#endif
