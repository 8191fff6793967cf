#include "vips/endpoint.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

uint32_t address_parse(const char *text)
{
	struct in_addr address;

	return text != NULL && inet_pton(AF_INET, text, &address) == 1 ? ntohl(address.s_addr) : 0;
}

struct address_text address_text(uint32_t address)
{
	struct address_text out;

	snprintf(out.text, sizeof(out.text), "%u.%u.%u.%u", address >> 24, address >> 16 & 255,
		 address >> 8 & 255, address & 255);
	return out;
}

bool address_is_in(uint32_t address, struct vip_network network)
{
	return address >= network.first && address - network.first < network.size;
}

struct address_text endpoint_text(struct endpoint e)
{
	struct address_text out = address_text(e.address);
	size_t len = strlen(out.text);

	if (e.protocol != PROTOCOL_ALL)
		snprintf(out.text + len, sizeof(out.text) - len, ":%u", e.port);
	return out;
}

const char *endpoint_protocol(struct endpoint e)
{
	return e.protocol == IPPROTO_UDP ? "udp" : e.protocol == PROTOCOL_ALL ? "all" : "tcp";
}

struct endpoint endpoint_whole(struct endpoint e)
{
	return (struct endpoint){ e.address, 0, PROTOCOL_ALL };
}

static uint64_t rank(const struct endpoint *e)
{
	return (uint64_t)e->address << 24 | (uint64_t)e->protocol << 16 | e->port;
}

int endpoint_compare(const void *a, const void *b)
{
	return (rank(a) > rank(b)) - (rank(a) < rank(b));
}

void endpoints_sort(struct pk_buf *array)
{
	if (array->len > 0)
		qsort(array->data, array->len / sizeof(struct endpoint), sizeof(struct endpoint),
		      endpoint_compare);
}

bool endpoints_have(const struct pk_buf *array, struct endpoint e)
{
	return array->len > 0 && bsearch(&e, array->data, array->len / sizeof(e), sizeof(e),
					 endpoint_compare) != NULL;
}
