/*
 * jobs/zone_io.h - time zones, from the C library and the package tzdata.
 *
 * The C library knows one zone at a time, so this sets TZ: the process must not use local time for
 * anything else. Call zone_setup before other threads read the environment, the rest on one thread.
 */
#ifndef PK_JOBS_ZONE_IO_H
#define PK_JOBS_ZONE_IO_H

#include "jobs/schedule.h"

void zone_setup(void);
/* Takes the names of tzdata and Java's short names. "", "UT", "UTC" and "GMT" may have an offset. */
zone_offset_f zone_offset;

#endif
