/*
 * gateway/origins.h - the groups of apps whose pages have an origin of their own: --group_pages. Pure.
 *
 * A browser lets a page read and call everything of its own origin. An origin is a scheme, a host and a port, and a gateway
 * has only one host name, so each further origin costs a port.
 */
#ifndef PK_GATEWAY_ORIGINS_H
#define PK_GATEWAY_ORIGINS_H

#include "base/err.h"

#define ORIGINS_MAX        64
#define ORIGIN_GROUP_BYTES 256

struct origins {
	struct origin {
		char group[ORIGIN_GROUP_BYTES]; /* "shop/eu", without outer slashes */
		uint16_t port;
	} all[ORIGINS_MAX];
	size_t count;
};

/* Reads "shop=9445,/mail=9446". A NULL text gives no origins. PK_EINVAL names the item and its fault. */
PK_CHECKED int origins_parse(struct origins *out, const char *text, struct pk_err *err);
/* Returns the port of the innermost group that holds the app with this id, or 0. */
uint16_t origins_port_of(const struct origins *o, const char *app_id);
bool origins_have_port(const struct origins *o, uint16_t port);

#endif
