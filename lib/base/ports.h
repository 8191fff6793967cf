/*
 * base/ports.h - the daemons' usual ports as constants, such as USUAL_PORT_MASTER, from base/daemons.tbl.
 */
#ifndef PK_BASE_PORTS_H
#define PK_BASE_PORTS_H

enum {
#define PORT(id, name, key, usual, ...) USUAL_PORT_##name = (usual),
#include "base/daemons.tbl"
};

#endif
