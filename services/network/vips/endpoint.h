/*
 * vips/endpoint.h - an IPv4 address with a protocol and a port. All numbers are in the host's byte order.
 */
#ifndef PK_VIPS_ENDPOINT_H
#define PK_VIPS_ENDPOINT_H

#include <netinet/in.h>

#include "base/bytes.h"
#include "framework/vip.h"

struct endpoint {
	uint32_t address;
	uint16_t port;
	uint8_t protocol; /* IPPROTO_TCP, IPPROTO_UDP or PROTOCOL_ALL */
};

/* An endpoint with this protocol has the port 0, and stands for its whole address. */
#define PROTOCOL_ALL 0
struct endpoint endpoint_whole(struct endpoint e);

struct address_text {
	char text[sizeof("255.255.255.255:65535")];
};

/* Returns 0 if `text` is NULL or is no IPv4 address. */
uint32_t address_parse(const char *text);
struct address_text address_text(uint32_t address);
bool address_is_in(uint32_t address, struct vip_network network);

struct address_text endpoint_text(struct endpoint e); /* "10.1.2.3:80" */
const char *endpoint_protocol(struct endpoint e);     /* "tcp", "udp" or "all" */
/* Orders two endpoints, or two structs that begin with one, for qsort and bsearch. */
int endpoint_compare(const void *a, const void *b);

/* Sort an array of endpoints, and search a sorted one. */
void endpoints_sort(struct pk_buf *array);
bool endpoints_have(const struct pk_buf *array, struct endpoint e);

#endif
