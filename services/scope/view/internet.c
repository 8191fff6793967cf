#include "view/internet.h"

#include "api/prefix.h"
#include "base/mem.h"

#define V4_BITS_BEFORE 96 /* an IPv4 address is kept as ::ffff:a.b.c.d */
#define V4(a, b, bits)                                                                             \
	{                                                                                          \
		{ [10] = 0xff, 0xff, (a), (b) }, V4_BITS_BEFORE + (bits), true                     \
	}

/* RFC 1918, 6598, 3927, 4193 and 4291; multicast and broadcast do not leave a site either. */
static const struct prefix private_networks[] = {
	V4(10, 0, 8),
	V4(172, 16, 12),
	V4(192, 168, 16),
	V4(100, 64, 10),
	V4(127, 0, 8),
	V4(169, 254, 16),
	V4(0, 0, 8),
	V4(224, 0, 3),
	{ { 0 }, 127, true },
	{ { 0xfc }, 7, true },
	{ { 0xfe, 0x80 }, 10, true },
	{ { 0xff }, 8, true },
};

/* Reads "ADDRESS" or "ADDRESS/BITS", and skips a zone such as "%eth0". */
static bool parse(const char *text, struct prefix *out)
{
	char *plain = pk_asprintf("%.*s%s", (int)strcspn(text, "/%"), text,
				  text + strcspn(text, "/"));
	bool valid = prefix_parse_mapped(out, plain);

	free(plain);
	return valid;
}

static bool lies_in(const struct prefix *a, const struct prefix *networks, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (a->bits >= networks[i].bits && prefix_contains(&networks[i], a))
			return true;
	return false;
}

static bool is_known(const struct known_networks *known, const struct prefix *a)
{
	return lies_in(a, private_networks, PK_COUNT(private_networks)) ||
	       lies_in(a, known->all, known->count);
}

static void read_networks(struct known_networks *known, const struct graph *g)
{
	known->is_read = true;
	for (const struct map_node *n = NULL; (n = graph_next(g, TOPOLOGY_HOST, n)) != NULL;) {
		struct facts networks = map_node_facts(n, FACTS_SETS, "local_networks");
		struct prefix one;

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
	struct prefix a;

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
