#include "flows/netlink.h"

#include <arpa/inet.h>
#include <libmnl/libmnl.h>
#include <linux/if_addr.h>
#include <linux/inet_diag.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>
#include <linux/sock_diag.h>
#include <linux/tcp.h>

/* The kernel's numbers for the states of TCP. <netinet/tcp.h> has them, but an old struct tcp_info. */
enum {
	ESTABLISHED = 1,
	SYN_SENT,
	SYN_RECV,
	FIN_WAIT1,
	FIN_WAIT2,
	TIME_WAIT,
	CLOSE,
	CLOSE_WAIT,
	LAST_ACK,
	LISTEN,
	CLOSING
};

/* Returns the bytes behind a message's fixed header, or false if the message is shorter than that. */
static bool attributes_of(const struct nlmsghdr *message, size_t header_bytes, struct pk_bytes *out)
{
	size_t len = mnl_nlmsg_get_payload_len(message);

	if (len < MNL_ALIGN(header_bytes))
		return false;
	*out = pk_bytes(mnl_nlmsg_get_payload_offset(message, header_bytes),
			len - MNL_ALIGN(header_bytes));
	return true;
}

/* Returns the payload of the first attribute of that type, which is empty if there is none. */
static struct pk_bytes find(struct pk_bytes attributes, uint16_t type)
{
	size_t at = 0;

	while (at < attributes.len) {
		const struct nlattr *a = (const void *)(attributes.data + at);

		if (!mnl_attr_ok(a, (int)(attributes.len - at)))
			break;
		if (mnl_attr_get_type(a) == type)
			return pk_bytes(mnl_attr_get_payload(a), mnl_attr_get_payload_len(a));
		at += MNL_ALIGN(mnl_attr_get_len(a));
	}
	return PK_BYTES_NONE;
}

static bool read_protocol(struct pk_bytes number, enum flow_protocol *out)
{
	if (number.len != 1 || (number.data[0] != IPPROTO_TCP && number.data[0] != IPPROTO_UDP))
		return false;
	*out = number.data[0] == IPPROTO_TCP ? FLOW_TCP : FLOW_UDP;
	return true;
}

/* ---- sockets ------------------------------------------------------------------------------ */

/* The acknowledged bytes include a client's SYN, but not a server's, and they include the FIN. */
static enum socket_side side_by_counters(const struct tcp_info *info, uint64_t sent, unsigned state)
{
	uint64_t flags = info->tcpi_bytes_acked - sent;

	if (info->tcpi_unacked != 0 || flags > 2)
		return SOCKET_SIDE_UNKNOWN;
	if (flags == 1)
		return state == ESTABLISHED || state == CLOSE_WAIT ? SOCKET_SIDE_CLIENT
								   : SOCKET_SIDE_UNKNOWN;
	return flags == 0 ? SOCKET_SIDE_SERVER : SOCKET_SIDE_CLIENT;
}

static void read_counters(const struct tcp_info *info, unsigned state, struct socket_sample *s)
{
	/* A destroyed socket no longer tells whether the peer's FIN has arrived. Mostly it has. */
	bool has_fin = state == CLOSE_WAIT || state == LAST_ACK || state == CLOSING ||
		       state == CLOSE;

	if (info->tcpi_bytes_sent > info->tcpi_bytes_retrans)
		s->sent = info->tcpi_bytes_sent - info->tcpi_bytes_retrans;
	s->sent_limit = info->tcpi_unacked == 0 && state != CLOSE ? info->tcpi_bytes_acked
								  : UINT64_MAX;
	s->received = info->tcpi_bytes_received - (has_fin && info->tcpi_bytes_received > 0);
	s->retransmits = info->tcpi_total_retrans;
	s->rtt_us = info->tcpi_rtt;
	s->side = side_by_counters(info, s->sent, state);
	s->side_is_guess = true;
}

static bool read_destroyed(const struct tcp_info *info, struct socket_sample *s)
{
	/* HAProxy ends its health checks by a connect() to AF_UNSPEC. That wipes the port and the counters, as a
	 * failed connect does, but keeps the shortest round trip, which only a completed handshake measures. */
	bool has_measured = info->tcpi_min_rtt != 0 && info->tcpi_min_rtt != UINT32_MAX;

	s->state = SOCKET_CLOSED;
	if (has_measured || info->tcpi_bytes_acked > 0 || info->tcpi_bytes_received > 0 ||
	    info->tcpi_rtt > 0)
		return s->tuple.destination_port != 0;
	/* No handshake was completed. A blocking connect that failed has lost its port and its counters,
	 * and is nearly always one that was refused. */
	s->state = SOCKET_FAILED;
	s->side = SOCKET_SIDE_CLIENT;
	s->side_is_guess = false;
	s->failure = info->tcpi_segs_in > 0 || s->tuple.destination_port == 0 ? FLOW_REFUSED
									      : FLOW_TIMEOUT;
	return !flow_ip_is_any(&s->tuple.destination);
}

static bool read_tcp(unsigned state, struct pk_bytes counters, struct socket_sample *s)
{
	struct tcp_info info = { 0 };

	if (state == LISTEN) {
		s->state = SOCKET_LISTENING;
		return true;
	}
	if (counters.len == 0) /* only a remnant of the socket is left, as in TIME_WAIT */
		return false;
	memcpy(&info, counters.data, counters.len < sizeof(info) ? counters.len : sizeof(info));
	read_counters(&info, state, s);
	if (s->source == SOCKET_FROM_DESTROY)
		return read_destroyed(&info, s);
	s->state = state == ESTABLISHED || state == CLOSE_WAIT ? SOCKET_OPEN : SOCKET_CLOSING;
	if (state == SYN_SENT) {
		s->state = SOCKET_CONNECTING;
		s->side = SOCKET_SIDE_CLIENT;
		s->side_is_guess = false;
	}
	return true;
}

static bool read_udp(struct socket_sample *s)
{
	bool is_connected = s->tuple.destination_port != 0;

	s->sent_limit = UINT64_MAX;
	if (s->source == SOCKET_FROM_DESTROY) {
		s->state = SOCKET_CLOSED;
		return is_connected;
	}
	s->state = is_connected ? SOCKET_OPEN : SOCKET_LISTENING;
	return true;
}

bool netlink_read_socket(const struct nlmsghdr *message, enum socket_source source,
			 enum flow_protocol protocol, struct socket_sample *out)
{
	const struct inet_diag_msg *m = mnl_nlmsg_get_payload(message);
	struct pk_bytes attributes;

	if (message->nlmsg_type != SOCK_DIAG_BY_FAMILY ||
	    !attributes_of(message, sizeof(*m), &attributes))
		return false;
	if (source == SOCKET_FROM_DESTROY &&
	    !read_protocol(find(attributes, INET_DIAG_PROTOCOL), &protocol))
		return false;

	size_t ip_bytes = m->idiag_family == AF_INET ? 4 : 16;

	*out = (struct socket_sample){
		.cookie = m->id.idiag_cookie[0] | (uint64_t)m->id.idiag_cookie[1] << 32,
		.inode = m->idiag_inode,
		.uid = m->idiag_uid,
		.tuple.source_port = ntohs(m->id.idiag_sport),
		.tuple.destination_port = ntohs(m->id.idiag_dport),
		.protocol = protocol,
		.source = source,
	};
	flow_ip_read(&out->tuple.source, pk_bytes(m->id.idiag_src, ip_bytes));
	flow_ip_read(&out->tuple.destination, pk_bytes(m->id.idiag_dst, ip_bytes));
	if (protocol == FLOW_UDP)
		return read_udp(out);
	return read_tcp(m->idiag_state, find(attributes, INET_DIAG_INFO), out);
}

/* ---- conntrack ---------------------------------------------------------------------------- */

static bool read_port(struct pk_bytes in, uint16_t *out)
{
	if (in.len != 2)
		return false;
	*out = (uint16_t)(in.data[0] << 8 | in.data[1]);
	return true;
}

static bool read_tuple(struct pk_bytes in, enum flow_protocol *protocol, struct flow_tuple *out)
{
	struct pk_bytes ips = find(in, CTA_TUPLE_IP), ports = find(in, CTA_TUPLE_PROTO);
	bool is_v4 = find(ips, CTA_IP_V4_SRC).len > 0;

	return read_protocol(find(ports, CTA_PROTO_NUM), protocol) &&
	       flow_ip_read(&out->source, find(ips, is_v4 ? CTA_IP_V4_SRC : CTA_IP_V6_SRC)) &&
	       flow_ip_read(&out->destination, find(ips, is_v4 ? CTA_IP_V4_DST : CTA_IP_V6_DST)) &&
	       read_port(find(ports, CTA_PROTO_SRC_PORT), &out->source_port) &&
	       read_port(find(ports, CTA_PROTO_DST_PORT), &out->destination_port);
}

bool netlink_read_translation(const struct nlmsghdr *message, struct translation *out)
{
	struct pk_bytes attributes;
	struct flow_tuple reply;

	*out = (struct translation){ 0 };
	if (message->nlmsg_type != (NFNL_SUBSYS_CTNETLINK << 8 | IPCTNL_MSG_CT_NEW) ||
	    !attributes_of(message, sizeof(struct nfgenmsg), &attributes) ||
	    !read_tuple(find(attributes, CTA_TUPLE_ORIG), &out->protocol, &out->before) ||
	    !read_tuple(find(attributes, CTA_TUPLE_REPLY), &out->protocol, &reply))
		return false;
	out->after = flow_tuple_reversed(&reply);
	return memcmp(&out->before, &out->after, sizeof(reply)) != 0;
}

/* ---- addresses ---------------------------------------------------------------------------- */

bool netlink_read_network(const struct nlmsghdr *message, struct flow_network *out)
{
	const struct ifaddrmsg *m = mnl_nlmsg_get_payload(message);
	struct pk_bytes attributes;

	if (!attributes_of(message, sizeof(*m), &attributes))
		return false;

	/* On a point-to-point link IFA_ADDRESS is the peer's. */
	struct pk_bytes address = find(attributes, IFA_LOCAL);

	if (address.len == 0)
		address = find(attributes, IFA_ADDRESS);
	if (!flow_ip_read(&out->address, address) || m->ifa_prefixlen > address.len * 8)
		return false;
	out->prefix_bits = 128 - (uint32_t)address.len * 8 + m->ifa_prefixlen;
	return !flow_ip_is_loopback(&out->address) && !flow_ip_is_link_local(&out->address);
}
