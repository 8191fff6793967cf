/*
 * discovery/dns/names_file_io.h - keeps the names of paddock-net's file (framework/group_names.h) in the zone.
 * While the file is missing or damaged, the last names stay.
 */
#ifndef PK_DISCOVERY_NAMES_FILE_IO_H
#define PK_DISCOVERY_NAMES_FILE_IO_H

#include <jansson.h>

#include "discovery/dns/zone.h"

struct names_file { /* zero at first */
	struct zone_set claims;
	uint64_t inode; /* these two identify the file that was read last */
	int64_t changed_ns;
};

/* Reads the file if it has changed. Otherwise it costs one stat, so it can be called before each answer. */
void names_file_refresh(struct names_file *n, struct zone *zone);
/* Replaces the published names by `records`, the parsed file. It skips what is no name and address. */
void names_file_publish(struct names_file *n, struct zone *zone, const json_t *records);

#endif
