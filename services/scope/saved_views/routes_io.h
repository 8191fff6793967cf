/*
 * saved_views/routes_io.h - the part of the app that serves /api/views and /api/tags.
 */
#ifndef PK_SAVED_VIEWS_ROUTES_IO_H
#define PK_SAVED_VIEWS_ROUTES_IO_H

#include "hub/hub_io.h"

extern const struct hub_part saved_views_part;

#endif
