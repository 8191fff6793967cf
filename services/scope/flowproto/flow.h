/*
 * flowproto/flow.h - the addresses and counts that both the probe and the app use for flows.
 *
 * The structs have no padding, so they can be parts of a hash table's key.
 */
#ifndef PK_FLOWPROTO_FLOW_H
#define PK_FLOWPROTO_FLOW_H

#include "base/bytes.h"

#define FLOW_IP_TEXT_BYTES    46
#define FLOW_NAME_BYTES       128   /* of a process's name or a container's id, with the NUL */
#define FLOW_CLIENT_PORTS_MAX 32    /* the sample by which the two ends of a flow are paired */
#define FLOWS_MAX             16384 /* of one probe */
#define FLOW_LISTENERS_MAX    8192
#define FLOW_NAMESPACES_MAX   1024
#define FLOW_NETWORKS_MAX     64 /* of one namespace */

/* These have the numbers of flows.proto. */
enum flow_protocol { FLOW_TCP, FLOW_UDP };
enum flow_role { FLOW_CLIENT, FLOW_SERVER, FLOW_FORWARDER };
enum flow_failure { FLOW_NO_FAILURE, FLOW_REFUSED, FLOW_TIMEOUT, FLOW_UNREACHABLE };

/* An IPv6 address, or an IPv4 address that is mapped into IPv6 (::ffff:1.2.3.4). */
struct flow_ip {
	uint8_t bytes[16];
};

struct flow_network {
	struct flow_ip address;
	uint32_t prefix_bits; /* of all 128, also for IPv4 */
};

struct flow_route {
	struct flow_ip client, server;
	uint32_t port; /* the server's */
};

struct flow_counts {
	uint64_t connections, failed, bytes_sent, bytes_received, retransmits;
};

/* Reads 4 or 16 bytes. Returns false, and leaves *out alone, for any other length. */
bool flow_ip_read(struct flow_ip *out, struct pk_bytes in);
/* Returns the 4 or 16 bytes of the address, which it borrows. */
struct pk_bytes flow_ip_bytes(const struct flow_ip *ip);
/* Reads "10.0.0.1" or "::1". Returns false for anything else. */
bool flow_ip_parse(struct flow_ip *out, const char *text);
const char *flow_ip_text(const struct flow_ip *ip, char out[FLOW_IP_TEXT_BYTES]); /* returns out */

bool flow_ip_eq(const struct flow_ip *a, const struct flow_ip *b);
bool flow_ip_is_v4(const struct flow_ip *ip);
bool flow_ip_is_any(const struct flow_ip *ip); /* 0.0.0.0 or :: */
bool flow_ip_is_loopback(const struct flow_ip *ip);
bool flow_ip_is_link_local(const struct flow_ip *ip);
/* True for addresses that the internet does not route: those of RFC 1918, 4193 and 6598, and
 * loopback, link-local, multicast and broadcast addresses. */
bool flow_ip_is_private(const struct flow_ip *ip);
/* Fills in the addresses to which a socket may be bound that gets packets for `ip`, the closest first. */
#define FLOW_BINDINGS 3
void flow_ip_bindings(const struct flow_ip *ip, struct flow_ip out[FLOW_BINDINGS]);
bool flow_network_has(const struct flow_network *network, const struct flow_ip *ip);

const char *flow_protocol_name(enum flow_protocol protocol); /* "tcp" or "udp" */
/* Returns "refused", "timeout" or "unreachable", and "" without a failure. */
const char *flow_failure_name(enum flow_failure failure);

void flow_counts_add(struct flow_counts *sum, const struct flow_counts *more);

#endif
