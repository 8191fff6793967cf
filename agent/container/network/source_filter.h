/*
 * container/network/source_filter.h - lets a container send only from its own addresses. Blocks.
 *
 * The filter belongs to the host's end of the container's link. It ends with that link, and neither the container nor a
 * reload of the firewall can remove it. It passes only IPv4 and ARP.
 */
#ifndef PK_CONTAINER_SOURCE_FILTER_H
#define PK_CONTAINER_SOURCE_FILTER_H

#include "base/err.h"

/* `link` names the host's end. `mac` and `address` are the container's, and the address may end with /BITS. */
PK_CHECKED int source_filter_attach(const char *link, const char *mac, const char *address,
				    struct pk_err *err);

#endif
