/*
 * controls/containers_io.h - the routes that name containers as people do: by id, short id or name. The owner of each
 * handler is the struct controls.
 */
#ifndef PK_CONTROLS_CONTAINERS_IO_H
#define PK_CONTROLS_CONTAINERS_IO_H

#include "controls/controls_io.h"

#define BATCH_NODES_MAX 500

/* Serves /api/containers/{container}/ACTION; the row's data is the action's name. */
route_f containers_act;
route_f containers_exec, containers_batch;

#endif
