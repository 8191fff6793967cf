/*
 * gateway/system_host_io.h - gives the module `system` the gateway's leaders, certificates and surveys.
 */
#ifndef PK_GATEWAY_SYSTEM_HOST_IO_H
#define PK_GATEWAY_SYSTEM_HOST_IO_H

#include "gateway/gateway_io.h"
#include "system/system_io.h"

void system_host_open(struct gateway *g); /* sets g->system, and mounts its routers */

#endif
