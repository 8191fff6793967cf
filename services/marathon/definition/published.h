/*
 * marathon/definition/published.h - the rules for published ports and for the fixed addresses of services.
 */
#ifndef PK_MARATHON_PUBLISHED_H
#define PK_MARATHON_PUBLISHED_H

#include "marathon/engine.h"

/* Adds a fault for each port that the draft newly publishes or fixes and that the cluster or another app has, and for
 * each new fixed address that another service has. */
void published_check(struct marathon *m, const struct deployment *draft, struct faults *f);

#endif
