#include "flows/netlink_io.h"

#include <arpa/inet.h>
#include <errno.h>
#include <libmnl/libmnl.h>
#include <linux/filter.h>
#include <linux/inet_diag.h>
#include <linux/netfilter/nf_conntrack_common.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>
#include <linux/rtnetlink.h>
#include <linux/sock_diag.h>
#include <netinet/tcp.h>
#include <stdalign.h>
#include <unistd.h>

#include "flows/netlink.h"
#include "flows/translations.h"

#define DUMP_BUFFER_BYTES 32768
#define FEED_BUFFER_BYTES (8 << 20) /* the kernel takes the memory only while events wait */
#define EVENT_BYTES_MAX   1024
#define EVENTS_AT_ONCE    32
#define EVENTS_EACH_MAX   8192
#define CONNECTED_STATES                                                                           \
	(1 << TCP_ESTABLISHED | 1 << TCP_SYN_SENT | 1 << TCP_FIN_WAIT1 | 1 << TCP_FIN_WAIT2 |      \
	 1 << TCP_CLOSE_WAIT | 1 << TCP_LAST_ACK | 1 << TCP_CLOSING)

typedef void message_f(void *owner, const struct nlmsghdr *message);

struct dump {
	uint32_t netns;
	enum flow_protocol protocol;
	struct pk_buf *out;
};

int netlink_open(int protocol)
{
	return socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, protocol);
}

/* Lets only those entries of conntrack through whose status has a bit of NAT. */
static void keep_only_translations(int fd)
{
	struct sock_filter program[] = {
		BPF_STMT(BPF_LD | BPF_IMM, NLMSG_LENGTH(sizeof(struct nfgenmsg))),
		BPF_STMT(BPF_LDX | BPF_IMM, CTA_STATUS),
		BPF_STMT(BPF_LD | BPF_B | BPF_ABS, (uint32_t)(SKF_AD_OFF + SKF_AD_NLATTR)),
		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, 0, 3,
			 0), /* a message without a status passes */
		BPF_STMT(BPF_MISC | BPF_TAX, 0),
		BPF_STMT(BPF_LD | BPF_W | BPF_IND, NLA_HDRLEN),
		BPF_JUMP(BPF_JMP | BPF_JSET | BPF_K, IPS_NAT_MASK, 0, 1),
		BPF_STMT(BPF_RET | BPF_K, UINT32_MAX),
		BPF_STMT(BPF_RET | BPF_K, 0),
	};
	struct sock_fprog filter = { PK_COUNT(program), program };

	pk_ignore(setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &filter, sizeof(filter)),
		  "the decoder drops the others too");
}

int netlink_subscribe(enum netlink_feed feed)
{
	bool is_conntrack = feed == NETLINK_FEED_TRANSLATIONS;
	struct sockaddr_nl address = {
		.nl_family = AF_NETLINK,
		.nl_groups = is_conntrack ? 1U << (NFNLGRP_CONNTRACK_NEW - 1)
					  : (1U << SKNLGRP_INET6_UDP_DESTROY) - 1, /* all four */
	};
	int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK,
			is_conntrack ? NETLINK_NETFILTER : NETLINK_SOCK_DIAG);
	int bytes = FEED_BUFFER_BYTES;

	if (fd < 0)
		return -1;
	if (setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, &bytes, sizeof(bytes)) != 0)
		pk_ignore(setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &bytes, sizeof(bytes)),
			  "a small buffer only loses events, and those are counted");
	if (is_conntrack)
		keep_only_translations(fd);
	if (bind(fd, (struct sockaddr *)&address, sizeof(address)) == 0)
		return fd;
	close(fd);
	return -1;
}

/* Sends a request for a dump, and passes each message of the answer on, unless `each` is NULL. */
static bool dump(int fd, uint16_t type, const void *request, size_t request_bytes, message_f *each,
		 void *owner)
{
	alignas(struct nlmsghdr) char buffer[DUMP_BUFFER_BYTES];
	struct nlmsghdr *m = mnl_nlmsg_put_header(buffer);

	m->nlmsg_type = type;
	m->nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP;
	memcpy(mnl_nlmsg_put_extra_header(m, request_bytes), request, request_bytes);
	if (send(fd, m, m->nlmsg_len, 0) < 0)
		return false;
	for (;;) {
		/* The kernel fills the next part during each call, so there is never anything to wait for. */
		int len = (int)recv(fd, buffer, sizeof(buffer), MSG_DONTWAIT);

		if (len <= 0)
			return false;
		for (m = (struct nlmsghdr *)buffer; mnl_nlmsg_ok(m, len);
		     m = mnl_nlmsg_next(m, &len)) {
			if (m->nlmsg_type == NLMSG_DONE || m->nlmsg_type == NLMSG_ERROR)
				return mnl_nlmsg_get_payload_len(m) < sizeof(int) ||
				       *(const int *)mnl_nlmsg_get_payload(m) == 0;
			if (each)
				each(owner, m);
		}
	}
}

static void add_socket(void *owner, const struct nlmsghdr *message)
{
	const struct dump *d = owner;
	struct socket_sample s;

	if (FINDINGS_COUNT(*d->out, struct socket_sample) < TRACKER_CONNECTIONS_MAX &&
	    netlink_read_socket(message, SOCKET_FROM_DUMP, d->protocol, &s)) {
		s.netns = d->netns;
		pk_buf_add(d->out, &s, sizeof(s));
	}
}

static bool dump_sockets(int fd, struct dump *d, uint32_t states)
{
	struct inet_diag_req_v2 request = {
		.sdiag_family = AF_INET,
		.sdiag_protocol = d->protocol == FLOW_TCP ? IPPROTO_TCP : IPPROTO_UDP,
		.idiag_ext = states == CONNECTED_STATES ? 1 << (INET_DIAG_INFO - 1) : 0,
		.idiag_states = states,
	};
	bool is_complete = dump(fd, SOCK_DIAG_BY_FAMILY, &request, sizeof(request), add_socket, d);

	request.sdiag_family = AF_INET6;
	return is_complete &&
	       dump(fd, SOCK_DIAG_BY_FAMILY, &request, sizeof(request), add_socket, d);
}

bool netlink_dump_listeners(int diag_fd, uint32_t netns, struct pk_buf *sockets)
{
	pk_ignore(dump_sockets(diag_fd, &(struct dump){ netns, FLOW_UDP, sockets }, UINT32_MAX),
		  "a kernel without udp_diag still tells about TCP");
	return dump_sockets(diag_fd, &(struct dump){ netns, FLOW_TCP, sockets }, 1 << TCP_LISTEN);
}

bool netlink_dump_connections(int diag_fd, uint32_t netns, struct pk_buf *sockets)
{
	return dump_sockets(diag_fd, &(struct dump){ netns, FLOW_TCP, sockets }, CONNECTED_STATES);
}

static void add_translation(void *owner, const struct nlmsghdr *message)
{
	const struct dump *d = owner;
	struct translation one;

	if (FINDINGS_COUNT(*d->out, struct translation) < TRANSLATIONS_MAX &&
	    netlink_read_translation(message, &one)) {
		one.netns = d->netns;
		pk_buf_add(d->out, &one, sizeof(one));
	}
}

bool netlink_dump_translations(int netfilter_fd, uint32_t netns, struct pk_buf *translations)
{
	return dump(netfilter_fd, NFNL_SUBSYS_CTNETLINK << 8 | IPCTNL_MSG_CT_GET,
		    &(struct nfgenmsg){ 0 }, sizeof(struct nfgenmsg), add_translation,
		    &(struct dump){ .netns = netns, .out = translations });
}

static void add_network(void *owner, const struct nlmsghdr *message)
{
	struct namespace_finding *n = owner;

	if (n->network_count < FLOW_NETWORKS_MAX &&
	    netlink_read_network(message, &n->networks[n->network_count]))
		n->network_count++;
}

bool netlink_dump_networks(int route_fd, struct namespace_finding *out)
{
	return dump(route_fd, RTM_GETADDR, &(struct ifaddrmsg){ 0 }, sizeof(struct ifaddrmsg),
		    add_network, out);
}

static bool answers(int protocol, uint16_t type, const void *request, size_t request_bytes)
{
	int fd = netlink_open(protocol);
	bool has_answered = fd >= 0 && dump(fd, type, request, request_bytes, NULL, NULL);

	if (fd >= 0)
		close(fd);
	return has_answered;
}

bool netlink_has_diag(void)
{
	struct inet_diag_req_v2 no_sockets = { .sdiag_family = AF_INET,
					       .sdiag_protocol = IPPROTO_TCP };

	return answers(NETLINK_SOCK_DIAG, SOCK_DIAG_BY_FAMILY, &no_sockets, sizeof(no_sockets));
}

bool netlink_has_conntrack(void)
{
	return answers(NETLINK_NETFILTER, NFNL_SUBSYS_CTNETLINK << 8 | IPCTNL_MSG_CT_GET_STATS_CPU,
		       &(struct nfgenmsg){ 0 }, sizeof(struct nfgenmsg));
}

static void take_event(const struct nlmsghdr *message, enum netlink_feed feed, uint32_t netns,
		       struct tracker *t)
{
	struct translation one;
	struct socket_sample s;

	if (feed == NETLINK_FEED_TRANSLATIONS && netlink_read_translation(message, &one)) {
		one.netns = netns;
		tracker_take_translation(t, &one);
	} else if (feed == NETLINK_FEED_DESTROYED &&
		   netlink_read_socket(message, SOCKET_FROM_DESTROY, FLOW_TCP, &s)) {
		s.netns = netns;
		tracker_take_event(t, &s, NULL);
	}
}

void netlink_read_feed(int fd, enum netlink_feed feed, uint32_t netns, struct tracker *t)
{
	alignas(struct nlmsghdr) char buffers[EVENTS_AT_ONCE][EVENT_BYTES_MAX];
	struct iovec parts[EVENTS_AT_ONCE];
	struct mmsghdr events[EVENTS_AT_ONCE];

	for (size_t i = 0; i < EVENTS_AT_ONCE; i++) {
		parts[i] = (struct iovec){ buffers[i], EVENT_BYTES_MAX };
		events[i] = (struct mmsghdr){ .msg_hdr = { .msg_iov = &parts[i],
							   .msg_iovlen = 1 } };
	}
	for (size_t round = 0; round < EVENTS_EACH_MAX / EVENTS_AT_ONCE; round++) {
		int count = recvmmsg(fd, events, EVENTS_AT_ONCE, 0, NULL);

		if (count < 0 && errno != ENOBUFS) /* which only announces a loss */
			return;
		for (int i = 0; i < count; i++) {
			const struct nlmsghdr *m = (const struct nlmsghdr *)buffers[i];

			if (mnl_nlmsg_ok(m, (int)events[i].msg_len))
				take_event(m, feed, netns, t);
		}
	}
}

uint32_t netlink_lost(int fd)
{
	uint32_t figures[SK_MEMINFO_VARS] = { 0 };
	socklen_t bytes = sizeof(figures);

	pk_ignore(getsockopt(fd, SOL_SOCKET, SO_MEMINFO, figures, &bytes), "then no loss is known");
	return figures[SK_MEMINFO_DROPS];
}
