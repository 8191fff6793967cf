/*
 * shelf/routes_io.h - the part of the app that serves /api/views and /api/tags.
 */
#ifndef PK_SHELF_ROUTES_IO_H
#define PK_SHELF_ROUTES_IO_H

#include "hub/hub_io.h"

extern const struct hub_part shelf_part;

#endif
