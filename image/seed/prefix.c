#include "seed/prefix.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "seed/form.h"

bool prefix_parse(struct prefix *out, const char *text)
{
	size_t len = strcspn(text, "/");
	char *ip = pk_strndup(text, len);
	struct prefix p = { .is_v6 = strchr(ip, ':') != NULL };
	bool valid = inet_pton(p.is_v6 ? AF_INET6 : AF_INET, ip, p.ip) == 1;
	unsigned bits_max = p.is_v6 ? 128 : 32;

	free(ip);
	if (!valid || (text[len] == '/' && !form_spelled(text + len + 1, "0123456789", 3)))
		return false;
	p.bits = text[len] == '/' ? (unsigned)strtoul(text + len + 1, NULL, 10) : bits_max;
	if (p.bits > bits_max)
		return false;
	*out = p;
	return true;
}

struct prefix prefix_network(const struct prefix *p)
{
	struct prefix network = *p;

	for (unsigned bit = p->bits; bit < 8 * sizeof(p->ip); bit++)
		network.ip[bit / 8] &= (uint8_t) ~(0x80u >> bit % 8);
	return network;
}

bool prefix_same_ip(const struct prefix *a, const struct prefix *b)
{
	return a->is_v6 == b->is_v6 && memcmp(a->ip, b->ip, sizeof(a->ip)) == 0;
}

bool prefix_contains(const struct prefix *network, const struct prefix *inner)
{
	struct prefix cut = *inner, base = prefix_network(network);

	cut.bits = network->bits;
	cut = prefix_network(&cut);
	return prefix_same_ip(&base, &cut);
}

struct prefix_text prefix_format(const struct prefix *p, bool with_bits)
{
	struct prefix_text out;
	const char *ip = inet_ntop(p->is_v6 ? AF_INET6 : AF_INET, p->ip, out.text,
				   sizeof(out.text));

	PK_ASSERT(ip != NULL);
	size_t len = strlen(ip);
	if (with_bits)
		snprintf(out.text + len, sizeof(out.text) - len, "/%u", p->bits);
	return out;
}
