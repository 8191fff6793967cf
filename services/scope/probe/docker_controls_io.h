/*
 * probe/docker_controls_io.h - the controls of a Docker container. docker_streams_io.h has those with output.
 */
#ifndef PK_PROBE_DOCKER_CONTROLS_IO_H
#define PK_PROBE_DOCKER_CONTROLS_IO_H

#include "probe/calls_io.h"
#include "probe/inventory_io.h"

/* Adds the controls that fit the state that the node has. */
void docker_controls_offer(struct map_node *n);
/* Takes the call. The Engine decides whether the control fits the container's state. */
void docker_controls_run(struct call *c, const struct probe_container *container);

#endif
