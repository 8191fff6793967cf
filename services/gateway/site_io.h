/*
 * gateway/site_io.h - the web site (web/src/site), and what it asks about its reader. The owner of these routes is the
 * struct gateway.
 */
#ifndef PK_GATEWAY_SITE_IO_H
#define PK_GATEWAY_SITE_IO_H

#include "gateway/gateway_io.h"

#define SITE_PATH "/ui"

route_f site_get_start;  /* for SITE_PATH */
route_f site_get_file;   /* for SITE_PATH "/{file}" */
route_f site_get_reader; /* the caller's name and rights */

#endif
