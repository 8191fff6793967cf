/*
 * app/parts_io.h - the parts of paddock-scope, in the order in which they are opened.
 */
#ifndef PK_APP_PARTS_IO_H
#define PK_APP_PARTS_IO_H

#include "hub/hub_io.h"

extern const struct hub_part *const app_parts[];
extern const size_t app_part_count;

extern const struct hub_part app_views_part, app_reports_part;
extern const struct hub_part app_about_part; /* the app itself, its metrics and its page */

#endif
