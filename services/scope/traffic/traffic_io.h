/*
 * traffic/traffic_io.h - the part of paddock-scope that gives the probes' flows to the module links, and puts
 * the resulting links into the graph.
 */
#ifndef PK_TRAFFIC_TRAFFIC_IO_H
#define PK_TRAFFIC_TRAFFIC_IO_H

#include "hub/hub_io.h"
#include "links/links.h"

extern const struct hub_part traffic_part;

/* The following are for parts that are opened after this one. */

/* Borrows until the part is closed. */
const struct links *traffic_links(const struct hub *h);
/* Returns the link as the graph has it. The result is borrowed until the next call or turn. */
const struct map_link *traffic_map_link(struct hub *h, const struct link *link);
/* Puts all links into the graph anew, some in each step. Call it when their names may have changed. */
void traffic_rename_links(struct hub *h);

#endif
