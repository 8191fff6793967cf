/*
 * cli/compose/capabilities.h - lets a service keep some of Docker's default capabilities without a grant.
 */
#ifndef PK_CLI_CAPABILITIES_H
#define PK_CLI_CAPABILITIES_H

#include "cli/doc.h"

/*
 * If the parameters of a definition's `docker` add only default capabilities, this replaces them by parameters that
 * reach the same set by dropping alone.
 */
void capabilities_only_drop(json_t *docker);

#endif
