/*
 * view/exposition.h - the graph's probes, nodes and links as metrics for Prometheus. Pure.
 */
#ifndef PK_VIEW_EXPOSITION_H
#define PK_VIEW_EXPOSITION_H

#include "graph/graph.h"

#define EXPOSED_PROBES_MAX 5000 /* hosts; silent ones come first */
#define EXPOSED_LINKS_MAX  500  /* pairs of services; failing ones come first, then the busiest */

void exposition_write(const struct graph *g, struct pk_buf *out);

#endif
