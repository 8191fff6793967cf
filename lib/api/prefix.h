/*
 * api/prefix.h - IPv4 and IPv6 addresses with a prefix length. Pure.
 */
#ifndef PK_API_PREFIX_H
#define PK_API_PREFIX_H

#include "base/check.h"

struct prefix {
	uint8_t ip[16]; /* an IPv4 address fills the first four bytes */
	unsigned bits;
	bool is_v6;
};

struct prefix_text {
	char text[52];
};

/* Parses ADDRESS/BITS, or an ADDRESS alone, which gets its full length. */
bool prefix_parse(struct prefix *out, const char *text);
/* Parses an IPv4 ADDRESS/BITS, whose length must be written. The address is in the host's byte order. */
bool prefix_parse_v4(const char *text, uint32_t *address, unsigned *bits);
/* Parses like prefix_parse, but always gives a prefix of IPv6, in which a.b.c.d is ::ffff:a.b.c.d. */
bool prefix_parse_mapped(struct prefix *out, const char *text);
/* Returns whether the address of `inner` lies in `network`. The length of `inner` is ignored. */
bool prefix_contains(const struct prefix *network, const struct prefix *inner);
bool prefix_same_ip(const struct prefix *a, const struct prefix *b);
/* Returns the prefix with all bits after its length cleared. */
struct prefix prefix_network(const struct prefix *p);
/* Returns the canonical text of the address, with or without "/BITS". */
struct prefix_text prefix_format(const struct prefix *p, bool with_bits);

#endif
