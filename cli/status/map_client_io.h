/*
 * cli/status/map_client_io.h - requests to the app of the map, and its links as rows of a table.
 *
 * The app meant is that of --scope, else the one behind the cluster's gateway (cli/gateway_io.h), else one at
 * 127.0.0.1:4040.
 */
#ifndef PK_CLI_MAP_CLIENT_IO_H
#define PK_CLI_MAP_CLIENT_IO_H

#include "cli/remote_io.h"
#include "cli/table.h"

#define LINK_HEADINGS "state from to port open failed sent received rtt via"

struct map_client { /* zero at first, but for `r` */
	struct remote *r;
	struct peers apps;
};

/* Sends a GET. `at_ms` becomes timestamp=, unless it is 0. `target` must have a query already. */
PK_CHECKED int map_get(struct map_client *m, const char *target, int64_t at_ms, json_t **answer);
/*
 * Sets *links to an owned array of the links of the view that --view names, broken ones first. Each is a link of /api/map,
 * with the labels of its ends in "from_label" and "to_label". *map is the owned answer itself.
 */
PK_CHECKED int map_get_links(struct map_client *m, int64_t at_ms, json_t **map, json_t **links);
void map_add_link_row(struct table *t, const json_t *link);

#endif
