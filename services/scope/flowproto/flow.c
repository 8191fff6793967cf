#include "flowproto/flow.h"

#include <arpa/inet.h>

#define V4(a, b, bits)                                                                             \
	{                                                                                          \
		{ { [10] = 0xff, 0xff, a, b } }, 96 + (bits)                                       \
	}
#define V6(a, b, bits)                                                                             \
	{                                                                                          \
		{ { a, b } }, bits                                                                 \
	}

static const struct flow_network all_v4 = V4(0, 0, 0);
static const struct flow_network loopback[] = { V4(127, 0, 8), { { { [15] = 1 } }, 128 } };
static const struct flow_network link_local[] = { V4(169, 254, 16), V6(0xfe, 0x80, 10) };
static const struct flow_network unrouted[] = { V4(10, 0, 8),    V4(172, 16, 12), V4(192, 168, 16),
						V4(100, 64, 10), V4(224, 0, 3),   V6(0xfc, 0, 7),
						V6(0xff, 0, 8) };

bool flow_network_has(const struct flow_network *network, const struct flow_ip *ip)
{
	uint32_t whole = network->prefix_bits / 8, rest = network->prefix_bits % 8;

	if (memcmp(network->address.bytes, ip->bytes, whole) != 0)
		return false;
	return rest == 0 || (network->address.bytes[whole] ^ ip->bytes[whole]) >> (8 - rest) == 0;
}

static bool is_in(const struct flow_network *networks, size_t count, const struct flow_ip *ip)
{
	for (size_t i = 0; i < count; i++)
		if (flow_network_has(&networks[i], ip))
			return true;
	return false;
}

bool flow_ip_read(struct flow_ip *out, struct pk_bytes in)
{
	if (in.len != 4 && in.len != sizeof(out->bytes))
		return false;
	*out = all_v4.address;
	memcpy(out->bytes + sizeof(out->bytes) - in.len, in.data, in.len);
	return true;
}

struct pk_bytes flow_ip_bytes(const struct flow_ip *ip)
{
	return flow_ip_is_v4(ip) ? pk_bytes(ip->bytes + 12, 4) : pk_bytes(ip->bytes, 16);
}

bool flow_ip_parse(struct flow_ip *out, const char *text)
{
	uint8_t bytes[16];

	if (inet_pton(AF_INET, text, bytes) == 1)
		return flow_ip_read(out, pk_bytes(bytes, 4));
	return inet_pton(AF_INET6, text, bytes) == 1 && flow_ip_read(out, pk_bytes(bytes, 16));
}

const char *flow_ip_text(const struct flow_ip *ip, char out[FLOW_IP_TEXT_BYTES])
{
	return inet_ntop(flow_ip_is_v4(ip) ? AF_INET : AF_INET6, flow_ip_bytes(ip).data, out,
			 FLOW_IP_TEXT_BYTES);
}

bool flow_ip_eq(const struct flow_ip *a, const struct flow_ip *b)
{
	return memcmp(a, b, sizeof(*a)) == 0;
}

bool flow_ip_is_v4(const struct flow_ip *ip)
{
	return flow_network_has(&all_v4, ip);
}

bool flow_ip_is_any(const struct flow_ip *ip)
{
	return flow_ip_eq(ip, &all_v4.address) || flow_ip_eq(ip, &(struct flow_ip){ 0 });
}

bool flow_ip_is_loopback(const struct flow_ip *ip)
{
	return is_in(loopback, PK_COUNT(loopback), ip);
}

bool flow_ip_is_link_local(const struct flow_ip *ip)
{
	return is_in(link_local, PK_COUNT(link_local), ip);
}

bool flow_ip_is_private(const struct flow_ip *ip)
{
	return is_in(unrouted, PK_COUNT(unrouted), ip) || flow_ip_is_loopback(ip) ||
	       flow_ip_is_link_local(ip);
}

void flow_ip_bindings(const struct flow_ip *ip, struct flow_ip out[FLOW_BINDINGS])
{
	out[0] = *ip;
	out[2] = (struct flow_ip){ 0 }; /* a socket on :: gets IPv4 too */
	out[1] = flow_ip_is_v4(ip) ? all_v4.address : out[2];
}

const char *flow_protocol_name(enum flow_protocol protocol)
{
	return protocol == FLOW_UDP ? "udp" : "tcp";
}

const char *flow_failure_name(enum flow_failure failure)
{
	static const char *const names[] = { "", "refused", "timeout", "unreachable" };

	PK_ASSERT((size_t)failure < PK_COUNT(names));
	return names[failure];
}

void flow_counts_add(struct flow_counts *sum, const struct flow_counts *more)
{
	sum->connections += more->connections;
	sum->failed += more->failed;
	sum->bytes_sent += more->bytes_sent;
	sum->bytes_received += more->bytes_received;
	sum->retransmits += more->retransmits;
}
