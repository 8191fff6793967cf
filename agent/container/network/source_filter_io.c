#include "container/network/source_filter.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/filter.h>
#include <linux/pkt_cls.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <netinet/ether.h>
#include <stdio.h>

#include "container/sys.h"

#define INGRESS         TC_H_MAKE(TC_H_INGRESS, 0)
/* These are offsets in an Ethernet frame. */
#define AT_SOURCE_MAC   6
#define AT_TYPE         12
#define AT_IP_SOURCE    26
#define AT_ARP_SENDER   28
#define FRAME_BYTES_MIN 34

#define LOAD(size, at) BPF_STMT(BPF_LD | (size) | BPF_ABS, (uint32_t)(at))
#define DROP_UNLESS(test, value)                                                                   \
	BPF_JUMP(BPF_JMP | (test), value, 1, 0), BPF_STMT(BPF_RET, TC_ACT_SHOT)

static void add_attribute(struct pk_buf *out, uint16_t type, const void *data, size_t len)
{
	const struct rtattr head = { (unsigned short)RTA_LENGTH(len), type };

	pk_buf_add(out, &head, sizeof(head));
	pk_buf_add(out, data, len);
	while (out->len % RTA_ALIGNTO != 0)
		pk_buf_add_u8(out, 0);
}

/* A load beyond the frame's end would let it pass. A frame with a VLAN tag would pass the bridge's rules unseen. */
static void write_program(const uint8_t mac[ETH_ALEN], uint32_t address, struct pk_buf *out)
{
	const struct sock_filter program[] = {
		BPF_STMT(BPF_LD | BPF_LEN, 0),
		DROP_UNLESS(BPF_JGE, FRAME_BYTES_MIN),
		LOAD(BPF_B, SKF_AD_OFF + SKF_AD_VLAN_TAG_PRESENT),
		DROP_UNLESS(BPF_JEQ, 0),
		LOAD(BPF_H, AT_SOURCE_MAC),
		DROP_UNLESS(BPF_JEQ, pk_get_be32(mac) >> 16),
		LOAD(BPF_W, AT_SOURCE_MAC + 2),
		DROP_UNLESS(BPF_JEQ, pk_get_be32(mac + 2)),
		LOAD(BPF_H, AT_TYPE),
		BPF_JUMP(BPF_JMP | BPF_JEQ, ETH_P_ARP, 0, 2),
		LOAD(BPF_W, AT_ARP_SENDER),
		BPF_STMT(BPF_JMP | BPF_JA, 3), /* to the comparison of the address */
		DROP_UNLESS(BPF_JEQ, ETH_P_IP),
		LOAD(BPF_W, AT_IP_SOURCE),
		DROP_UNLESS(BPF_JEQ, address),
		BPF_STMT(BPF_RET, TC_ACT_OK),
	};
	const uint16_t count = PK_COUNT(program);
	const uint32_t flags = TCA_BPF_FLAG_ACT_DIRECT;

	add_attribute(out, TCA_BPF_OPS_LEN, &count, sizeof(count));
	add_attribute(out, TCA_BPF_OPS, program, sizeof(program));
	add_attribute(out, TCA_BPF_FLAGS, &flags, sizeof(flags));
}

/* Creates a queueing discipline or a filter. Returns 0 or an errno. */
static int create(uint16_t type, struct tcmsg place, const char *kind, struct pk_bytes options)
{
	struct nlmsghdr head = { .nlmsg_type = type,
				 .nlmsg_flags = NLM_F_REQUEST | NLM_F_ACK | NLM_F_CREATE };
	struct {
		struct nlmsghdr head;
		struct nlmsgerr result;
	} answer = { .result.error = -EPROTO };
	struct pk_buf request = PK_BUF_INIT;

	pk_buf_grow(&request, sizeof(head));
	pk_buf_add(&request, &place, sizeof(place));
	add_attribute(&request, TCA_KIND, kind, strlen(kind) + 1);
	if (options.len > 0)
		add_attribute(&request, TCA_OPTIONS, options.data, options.len);
	head.nlmsg_len = (uint32_t)request.len;
	memcpy(request.data, &head, sizeof(head));

	int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);
	bool is_answered = fd >= 0 && send(fd, request.data, request.len, 0) >= 0 &&
			   recv(fd, &answer, sizeof(answer), 0) >= 0;
	int error = is_answered ? -answer.result.error : errno;

	sys_close(fd);
	pk_buf_release(&request);
	return error;
}

int source_filter_attach(const char *link, const char *mac, const char *address, struct pk_err *err)
{
	int index = (int)if_nametoindex(link);
	const struct tcmsg queue = { .tcm_ifindex = index,
				     .tcm_handle = INGRESS,
				     .tcm_parent = TC_H_INGRESS };
	const struct tcmsg filter = { .tcm_ifindex = index,
				      .tcm_parent = INGRESS,
				      .tcm_info = htons(ETH_P_ALL) };
	struct pk_buf program = PK_BUF_INIT;
	char ip_text[INET_ADDRSTRLEN];
	struct ether_addr own_mac;
	struct in_addr own_ip;

	snprintf(ip_text, sizeof(ip_text), "%.*s", (int)strcspn(address, "/"), address);
	if (index == 0 || ether_aton_r(mac, &own_mac) == NULL ||
	    inet_pton(AF_INET, ip_text, &own_ip) != 1)
		return pk_err_set(err, PK_EPROTO,
				  "the CNI plugin has not named the container's link and "
				  "addresses: update containernetworking-plugins");
	write_program(own_mac.ether_addr_octet, ntohl(own_ip.s_addr), &program);
	int error = create(RTM_NEWQDISC, queue, "ingress", PK_BYTES_NONE);

	if (error == 0)
		error = create(RTM_NEWTFILTER, filter, "bpf", pk_buf_bytes(&program));
	pk_buf_release(&program);
	if (error == 0)
		return 0;
	return pk_err_sys(err, error,
			  "network.strict_addresses needs the kernel modules sch_ingress and "
			  "cls_bpf: filter the link %s",
			  link);
}
