/*
 * Deletes tracked UDP flows by netlink: one dump of the table, then a request for each flow that
 * goes to a published port. Source: Linux, include/uapi/linux/netfilter/nfnetlink_conntrack.h.
 */
#include "container/network/network.h"

#include <errno.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>
#include <linux/netlink.h>

#include "container/sys.h"

#define REPLY_BYTES (32 << 10) /* the most that the kernel sends of a dump at once */

struct head {
	struct nlmsghdr netlink;
	struct nfgenmsg netfilter;
};

/* Returns the attribute of that type with its header; empty if the list has none. */
static struct pk_bytes find_attribute(struct pk_bytes list, unsigned type)
{
	struct nlattr at;

	for (size_t next = 0; next + sizeof(at) <= list.len; next += NLA_ALIGN(at.nla_len)) {
		memcpy(&at, list.data + next, sizeof(at));
		if (at.nla_len < sizeof(at) || at.nla_len > list.len - next)
			break;
		if ((at.nla_type & NLA_TYPE_MASK) == type)
			return pk_bytes(list.data + next, at.nla_len);
	}
	return (struct pk_bytes){ 0 };
}

static struct pk_bytes find_value(struct pk_bytes list, unsigned type)
{
	struct pk_bytes at = find_attribute(list, type);

	return at.len > 0
		       ? pk_bytes(at.data + sizeof(struct nlattr), at.len - sizeof(struct nlattr))
		       : at;
}

/* Returns whether the UDP port is published. Port 0 stands for any port. */
static bool is_published(const Ct__Networking *net, unsigned port)
{
	for (size_t i = 0; i < net->n_networks; i++) {
		for (size_t k = 0; k < net->networks[i]->n_port_mappings; k++) {
			const Mesos__NetworkInfo__PortMapping *m =
				net->networks[i]->port_mappings[k];

			if (strcmp(m->protocol, "udp") == 0 && (port == 0 || m->host_port == port))
				return true;
		}
	}
	return false;
}

static bool is_local(const uint8_t *address)
{
	struct sockaddr_in here = { .sin_family = AF_INET };
	int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);

	memcpy(&here.sin_addr, address, sizeof(here.sin_addr));
	bool local = fd >= 0 && bind(fd, (struct sockaddr *)&here, sizeof(here)) == 0;

	sys_close(fd);
	return local;
}

/* A flow to the same port of another machine is left alone. */
static bool goes_to_us(const Ct__Networking *net, struct pk_bytes flow)
{
	struct pk_bytes tuple = find_value(flow, CTA_TUPLE_ORIG);
	struct pk_bytes protocol = find_value(tuple, CTA_TUPLE_PROTO);
	struct pk_bytes number = find_value(protocol, CTA_PROTO_NUM);
	struct pk_bytes port = find_value(protocol, CTA_PROTO_DST_PORT);
	struct pk_bytes address = find_value(find_value(tuple, CTA_TUPLE_IP), CTA_IP_V4_DST);

	return number.len == 1 && number.data[0] == IPPROTO_UDP && port.len == 2 &&
	       address.len == 4 && is_published(net, (unsigned)port.data[0] << 8 | port.data[1]) &&
	       is_local(address.data);
}

static bool send_request(int fd, unsigned type, unsigned flags, struct pk_bytes tuple,
			 struct pk_bytes zone)
{
	struct head head = {
		.netlink = { .nlmsg_len = (uint32_t)(sizeof(head) + tuple.len + zone.len),
			     .nlmsg_type = (uint16_t)(NFNL_SUBSYS_CTNETLINK << 8 | type),
			     .nlmsg_flags = (uint16_t)(NLM_F_REQUEST | flags) },
		.netfilter = { .nfgen_family = AF_INET, .version = NFNETLINK_V0 },
	};
	struct iovec parts[] = { { &head, sizeof(head) },
				 { (void *)tuple.data, tuple.len },
				 { (void *)zone.data, zone.len } };

	return sendmsg(fd, &(struct msghdr){ .msg_iov = parts, .msg_iovlen = PK_COUNT(parts) },
		       0) >= 0;
}

/* Takes one piece of the dump. Returns 1 if more follow, 0 after the last, or a negative errno. */
static int take_piece(const Ct__Networking *net, struct pk_bytes piece, int deleter)
{
	struct nlmsghdr h;

	for (size_t at = 0; at + sizeof(struct head) <= piece.len; at += NLMSG_ALIGN(h.nlmsg_len)) {
		int code;

		memcpy(&h, piece.data + at, sizeof(h));
		if (h.nlmsg_len < sizeof(struct head) || h.nlmsg_len > piece.len - at)
			return -EPROTO;
		memcpy(&code, piece.data + at + sizeof(h), sizeof(code));
		if (h.nlmsg_type == NLMSG_DONE || h.nlmsg_type == NLMSG_ERROR)
			return code < 0 ? code : 0;
		struct pk_bytes flow = pk_bytes(piece.data + at + sizeof(struct head),
						h.nlmsg_len - sizeof(struct head));

		/* The only answer would say that the flow has just expired, so none is read. */
		if (goes_to_us(net, flow) && !send_request(deleter, IPCTNL_MSG_CT_DELETE, 0,
							   find_attribute(flow, CTA_TUPLE_ORIG),
							   find_attribute(flow, CTA_ZONE)))
			return -errno;
	}
	return 1;
}

int conntrack_forget_udp(const Ct__Networking *net, struct pk_err *err)
{
	const struct pk_bytes none = { 0 };
	uint8_t reply[REPLY_BYTES];

	if (!is_published(net, 0))
		return 0;
	int dump = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_NETFILTER);
	int deleter = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_NETFILTER);
	int rc = dump >= 0 && deleter >= 0 &&
				 send_request(dump, IPCTNL_MSG_CT_GET, NLM_F_DUMP, none, none)
			 ? 1
			 : -errno;

	while (rc > 0) {
		ssize_t n = recv(dump, reply, sizeof(reply), 0);

		rc = n < 0 ? -errno : take_piece(net, pk_bytes(reply, (size_t)n), deleter);
	}
	sys_close(dump);
	sys_close(deleter);
	return rc == 0 ? 0 : pk_err_sys(err, -rc, "delete the kernel's tracked flows");
}
