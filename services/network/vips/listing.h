/*
 * vips/listing.h - a node's VIPs and policies, for people to read. A core.
 */
#ifndef PK_VIPS_LISTING_H
#define PK_VIPS_LISTING_H

#include "api/caller.h"
#include "vips/plan.h"

/* Appends {vips, policies, problems} as JSON, with the apps and pods that the caller may see. */
void listing_write(const struct directory *d, const struct plan *p, const struct caller *caller,
		   struct pk_buf *out);

#endif
