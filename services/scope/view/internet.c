#include "view/internet.h"

#include <arpa/inet.h>

#include "base/mem.h"

#define V4_BITS_BEFORE 96 /* an IPv4 address is kept as ::ffff:a.b.c.d */
#define V4(a, b, bits)                                                                             \
	{                                                                                          \
		{ [10] = 0xff, 0xff, (a), (b) }, V4_BITS_BEFORE + (bits)                           \
	}

struct ip_network {
	uint8_t ip[16];
	unsigned bits;
};

/* RFC 1918, 6598, 3927, 4193 and 4291; multicast and broadcast do not leave a site either. */
static const struct ip_network private_networks[] = {
	V4(10, 0, 8),           V4(172, 16, 12), V4(192, 168, 16), V4(100, 64, 10), V4(127, 0, 8),
	V4(169, 254, 16),       V4(0, 0, 8),     V4(224, 0, 3),    { { 0 }, 127 },  { { 0xfc }, 7 },
	{ { 0xfe, 0x80 }, 10 }, { { 0xff }, 8 },
};

/* Reads "ADDRESS" or "ADDRESS/BITS". */
static bool parse(const char *text, struct ip_network *out)
{
	char address[INET6_ADDRSTRLEN] = { 0 };
	size_t len = strcspn(text, "/%");
	bool is_v4 = strchr(text, ':') == NULL;
	const char *slash = strchr(text, '/');

	if (len >= sizeof(address))
		return false;
	memcpy(address, text, len);
	*out = (struct ip_network)V4(0, 0, 32);
	if (slash != NULL)
		out->bits = (unsigned)(uint8_t)strtoul(slash + 1, NULL, 10) +
			    (is_v4 ? V4_BITS_BEFORE : 0);
	return out->bits <= 128 &&
	       inet_pton(is_v4 ? AF_INET : AF_INET6, address, out->ip + (is_v4 ? 12 : 0)) == 1;
}

static bool lies_in(const struct ip_network *a, const struct ip_network *networks, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		const struct ip_network *n = &networks[i];
		unsigned whole = n->bits / 8, rest = n->bits % 8;

		if (a->bits >= n->bits && memcmp(a->ip, n->ip, whole) == 0 &&
		    (rest == 0 || (a->ip[whole] ^ n->ip[whole]) >> (8 - rest) == 0))
			return true;
	}
	return false;
}

static bool is_known(const struct known_networks *known, const struct ip_network *a)
{
	return lies_in(a, private_networks, PK_COUNT(private_networks)) ||
	       lies_in(a, known->all, known->count);
}

static void read_networks(struct known_networks *known, const struct graph *g)
{
	known->is_read = true;
	for (const struct map_node *n = NULL; (n = graph_next(g, TOPOLOGY_HOST, n)) != NULL;) {
		struct facts networks = map_node_facts(n, FACTS_SETS, "local_networks");
		struct ip_network one;

		for (uint32_t i = 0; i < networks.count; i++) {
			if (!parse(networks.all[i]->value, &one) || is_known(known, &one))
				continue;
			known->all = pk_realloc(known->all, (known->count + 1) * sizeof(one));
			known->all[known->count++] = one;
		}
	}
}

bool is_internet(struct known_networks *known, const struct graph *g, const char *address)
{
	struct ip_network a;

	if (!parse(address, &a) || is_known(known, &a))
		return false;
	if (!known->is_read)
		read_networks(known, g);
	return !is_known(known, &a);
}

void known_networks_release(struct known_networks *known)
{
	free(known->all);
	*known = (struct known_networks){ 0 };
}
