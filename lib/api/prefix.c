#include "api/prefix.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

#include "base/bytes.h"
#include "base/mem.h"

static bool is_length(const char *text)
{
	size_t digits = strspn(text, "0123456789");

	return digits > 0 && digits <= 3 && text[digits] == '\0';
}

bool prefix_parse(struct prefix *out, const char *text)
{
	size_t len = strcspn(text, "/");
	char *ip = pk_strndup(text, len);
	struct prefix p = { .is_v6 = strchr(ip, ':') != NULL };
	bool valid = inet_pton(p.is_v6 ? AF_INET6 : AF_INET, ip, p.ip) == 1;
	unsigned bits_max = p.is_v6 ? 128 : 32;

	free(ip);
	if (!valid || (text[len] == '/' && !is_length(text + len + 1)))
		return false;
	p.bits = text[len] == '/' ? (unsigned)strtoul(text + len + 1, NULL, 10) : bits_max;
	if (p.bits > bits_max)
		return false;
	*out = p;
	return true;
}

bool prefix_parse_v4(const char *text, uint32_t *address, unsigned *bits)
{
	struct prefix p;

	if (strchr(text, '/') == NULL || !prefix_parse(&p, text) || p.is_v6)
		return false;
	*address = pk_get_be32(p.ip);
	*bits = p.bits;
	return true;
}

bool prefix_parse_mapped(struct prefix *out, const char *text)
{
	struct prefix p;

	if (!prefix_parse(&p, text))
		return false;
	const struct prefix mapped = { { [10] = 0xff, 0xff, p.ip[0], p.ip[1], p.ip[2], p.ip[3] },
				       96 + p.bits,
				       true };

	*out = p.is_v6 ? p : mapped;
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
	unsigned whole = network->bits / 8, rest = network->bits % 8;

	return network->is_v6 == inner->is_v6 && memcmp(network->ip, inner->ip, whole) == 0 &&
	       (rest == 0 || (network->ip[whole] ^ inner->ip[whole]) >> (8 - rest) == 0);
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
