/*
 * graph/owners.h - a probe that shows a machine's certificate belongs to that machine, and has a share of the graph.
 */
#ifndef PK_GRAPH_OWNERS_H
#define PK_GRAPH_OWNERS_H

#include "graph/graph.h"

#define GRAPH_PROBES_OF_MACHINE_MAX 16

/* Gives a probe's id to the machine with that node id; call it before the probe's hello or report. It does nothing if
 * `machine` is NULL. PK_EAUTH: the id is another's. PK_ELIMIT: too many probes. PK_EINVAL: a bad id. */
PK_CHECKED int graph_claim_probe(struct graph *g, const char *id, const char *machine,
				 struct pk_err *err);

#endif
