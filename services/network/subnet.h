/*
 * network/subnet.h - IPv4 networks, and addresses as text. Pure.
 *
 * An IPv4 address as a number is in the host's byte order.
 */
#ifndef PK_NETWORK_SUBNET_H
#define PK_NETWORK_SUBNET_H

#include "base/err.h"

#define IP_TEXT_BYTES 46 /* an IPv4 or IPv6 address, or an IPv4 network, and a NUL */

struct subnet {
	uint32_t first;
	unsigned bits; /* the length of the prefix, from 0 to 32 */
};

struct ip_text {
	char text[IP_TEXT_BYTES];
};

/* Reads "10.208.0.0/12". PK_EINVAL: it has another form, or its address is not the network's first. */
PK_CHECKED int subnet_parse(struct subnet *out, const char *text, struct pk_err *err);
struct ip_text subnet_text(struct subnet s);
uint64_t subnet_size(struct subnet s); /* the number of its addresses */
bool subnet_equals(struct subnet a, struct subnet b);
bool subnet_contains(struct subnet outer, struct subnet inner);
bool subnet_overlaps(struct subnet a, struct subnet b);
/* Returns whether the internet does not route the network (RFC 1918, 6598 and 2544). */
bool subnet_is_private(struct subnet s);

struct ip_text ipv4_text(uint32_t address);
/* Returns the text of an address of 4 or 16 bytes, and "" for any other length. */
struct ip_text ip_text_of(const void *bytes, size_t len);
/* Reads an IPv4 or IPv6 address. Returns its length, which is 4 or 16, or 0 if it is neither. */
size_t ip_parse(uint8_t bytes[16], const char *text);

#endif
