/*
 * cli/apps/apply_ports_io.h - replaces the published ports of a Compose project that its user may not take.
 */
#ifndef PK_CLI_APPLY_PORTS_IO_H
#define PK_CLI_APPLY_PORTS_IO_H

#include "cli/apps/apply_io.h"

/* Asks the scheduler, and gives each such port a free one and a note, or a problem with --no-free-ports. */
PK_CHECKED int apply_settle_ports(struct apply *a, struct project *p);

#endif
