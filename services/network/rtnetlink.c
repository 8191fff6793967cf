#include "network/rtnetlink.h"

#include <arpa/inet.h>
#include <libmnl/libmnl.h>
#include <linux/if.h>
#include <linux/rtnetlink.h>

#define ATTRIBUTE_TYPES 32 /* we read no attribute with a higher number */

/* ---- reading --------------------------------------------------------------------------------- */

struct attributes {
	struct pk_bytes of[ATTRIBUTE_TYPES];
};

static int keep_attribute(const struct nlattr *a, void *arg)
{
	struct attributes *all = arg;

	if (mnl_attr_get_type(a) < ATTRIBUTE_TYPES)
		all->of[mnl_attr_get_type(a)] = pk_bytes(mnl_attr_get_payload(a),
							 mnl_attr_get_payload_len(a));
	return MNL_CB_OK;
}

static struct attributes attributes_in(struct pk_bytes payload)
{
	struct attributes all = { 0 };

	if (payload.len > 0)
		mnl_attr_parse_payload(payload.data, payload.len, keep_attribute, &all);
	return all;
}

/* Returns the message's fixed header and fills *all, or returns NULL if the message is too short. */
static const void *split_message(const struct nlmsghdr *m, size_t header_bytes,
				 struct attributes *all)
{
	size_t start = NLMSG_HDRLEN + NLMSG_ALIGN(header_bytes);

	if (m->nlmsg_len < start)
		return NULL;
	*all = attributes_in(pk_bytes((const uint8_t *)m + start, m->nlmsg_len - start));
	return mnl_nlmsg_get_payload(m);
}

static uint32_t number_of(struct pk_bytes value)
{
	uint32_t number = 0;

	if (value.len == sizeof(number))
		memcpy(&number, value.data, sizeof(number));
	return number;
}

static uint32_t ipv4_of(struct pk_bytes value)
{
	return ntohl(number_of(value));
}

static bool is_text(struct pk_bytes value, const char *text)
{
	return value.len == strlen(text) + 1 && memcmp(value.data, text, value.len) == 0;
}

static void copy_mac(uint8_t mac[MAC_BYTES], struct pk_bytes value)
{
	if (value.len == MAC_BYTES)
		memcpy(mac, value.data, MAC_BYTES);
}

static void read_vxlan(struct kernel_link *l, struct attributes a)
{
	struct pk_bytes port = a.of[IFLA_VXLAN_PORT], local = a.of[IFLA_VXLAN_LOCAL];

	if (local.len == 0)
		local = a.of[IFLA_VXLAN_LOCAL6];
	l->kind = LINK_VXLAN;
	l->vni = number_of(a.of[IFLA_VXLAN_ID]);
	l->port = port.len == 2 ? (uint16_t)(port.data[0] << 8 | port.data[1]) : 0;
	l->local = ip_text_of(local.data, local.len);
}

static void read_link(struct kernel_state *k, const struct nlmsghdr *m)
{
	struct attributes a;
	const struct ifinfomsg *head = split_message(m, sizeof(*head), &a);

	if (head == NULL || a.of[IFLA_IFNAME].len == 0 || a.of[IFLA_IFNAME].len > LINK_NAME_BYTES)
		return;
	struct attributes info = attributes_in(a.of[IFLA_LINKINFO]);
	struct kernel_link l = { .index = (uint32_t)head->ifi_index,
				 .master = number_of(a.of[IFLA_MASTER]),
				 .mtu = number_of(a.of[IFLA_MTU]),
				 .is_up = (head->ifi_flags & IFF_UP) != 0 };

	memcpy(l.name, a.of[IFLA_IFNAME].data, a.of[IFLA_IFNAME].len - 1);
	copy_mac(l.mac, a.of[IFLA_ADDRESS]);
	if (head->ifi_flags & IFF_LOOPBACK)
		l.kind = LINK_LOOPBACK;
	else if (is_text(info.of[IFLA_INFO_KIND], "bridge"))
		l.kind = LINK_BRIDGE;
	else if (is_text(info.of[IFLA_INFO_KIND], "wireguard"))
		l.kind = LINK_WIREGUARD;
	else if (is_text(info.of[IFLA_INFO_KIND], "vxlan"))
		read_vxlan(&l, attributes_in(info.of[IFLA_INFO_DATA]));
	pk_buf_add(&k->links, &l, sizeof(l));
}

static bool read_address(struct kernel_entry *e, const struct nlmsghdr *m)
{
	struct attributes a;
	const struct ifaddrmsg *head = split_message(m, sizeof(*head), &a);

	if (head == NULL || head->ifa_scope >= RT_SCOPE_LINK)
		return false;
	struct pk_bytes ip = a.of[a.of[IFA_LOCAL].len > 0 ? IFA_LOCAL : IFA_ADDRESS];

	*e = (struct kernel_entry){ ENTRY_ADDRESS, head->ifa_index, ip.len == 16,
				    .ip = ip_text_of(ip.data, ip.len) };
	if (e->is_ipv6)
		return (head->ifa_flags & IFA_F_TEMPORARY) == 0;
	e->to = (struct subnet){ ipv4_of(ip), head->ifa_prefixlen };
	return ip.len == 4 && e->to.bits <= 32;
}

/* Returns the link of a route's first next hop. */
static uint32_t link_of_route(const struct attributes *a)
{
	struct rtnexthop hop;

	if (a->of[RTA_MULTIPATH].len < sizeof(hop))
		return number_of(a->of[RTA_OIF]);
	memcpy(&hop, a->of[RTA_MULTIPATH].data, sizeof(hop));
	return (uint32_t)hop.rtnh_ifindex;
}

static bool read_route(struct kernel_entry *e, const struct nlmsghdr *m)
{
	struct attributes a;
	const struct rtmsg *head = split_message(m, sizeof(*head), &a);

	if (head == NULL || head->rtm_table != RT_TABLE_MAIN || (head->rtm_flags & RTM_F_CLONED) ||
	    head->rtm_dst_len > (head->rtm_family == AF_INET ? 32 : 0))
		return false;
	*e = (struct kernel_entry){
		.kind = ENTRY_ROUTE,
		.link = head->rtm_type == RTN_UNICAST ? link_of_route(&a) : 0,
		.is_ipv6 = head->rtm_family != AF_INET,
		.to = { ipv4_of(a.of[RTA_DST]), head->rtm_dst_len },
		.ip = ip_text_of(a.of[RTA_PREFSRC].data, a.of[RTA_PREFSRC].len),
		.gateway = ipv4_of(a.of[RTA_GATEWAY]),
		.metric = number_of(a.of[RTA_PRIORITY]),
		.mtu = number_of(attributes_in(a.of[RTA_METRICS]).of[RTAX_MTU]),
		.protocol = head->rtm_protocol,
	};
	return true;
}

static bool read_neighbour(struct kernel_entry *e, const struct nlmsghdr *m)
{
	struct attributes a;
	const struct ndmsg *head = split_message(m, sizeof(*head), &a);

	if (head == NULL || (head->ndm_state & NUD_PERMANENT) == 0 || a.of[NDA_DST].len == 0)
		return false;
	*e = (struct kernel_entry){ .kind = ENTRY_NEIGHBOUR, .link = (uint32_t)head->ndm_ifindex };
	copy_mac(e->mac, a.of[NDA_LLADDR]);
	if (head->ndm_family == AF_INET) {
		e->to = (struct subnet){ ipv4_of(a.of[NDA_DST]), 32 };
		return true;
	}
	e->kind = ENTRY_FORWARDING;
	e->ip = ip_text_of(a.of[NDA_DST].data, a.of[NDA_DST].len);
	return head->ndm_family == AF_BRIDGE && e->ip.text[0] != '\0';
}

void rtnetlink_read(struct kernel_state *k, const struct nlmsghdr *m)
{
	struct kernel_entry e;

	if (m->nlmsg_type == RTM_NEWLINK)
		read_link(k, m);
	else if ((m->nlmsg_type == RTM_NEWADDR && read_address(&e, m)) ||
		 (m->nlmsg_type == RTM_NEWROUTE && read_route(&e, m)) ||
		 (m->nlmsg_type == RTM_NEWNEIGH && read_neighbour(&e, m)))
		pk_buf_add(&k->entries, &e, sizeof(e));
}

/* ---- writing --------------------------------------------------------------------------------- */

static struct nlmsghdr *begin(struct rtnetlink_request *to, uint16_t type, uint16_t flags)
{
	*to = (struct rtnetlink_request){ 0 };
	struct nlmsghdr *m = mnl_nlmsg_put_header(to->bytes);

	m->nlmsg_type = type;
	m->nlmsg_flags = NLM_F_REQUEST | flags;
	return m;
}

struct nlmsghdr *rtnetlink_dump(struct rtnetlink_request *to, unsigned number)
{
	static const struct {
		uint16_t type;
		uint8_t family;
		size_t header_bytes;
	} dumps[RTNETLINK_DUMPS] = {
		{ RTM_GETLINK, AF_UNSPEC, sizeof(struct ifinfomsg) },
		{ RTM_GETADDR, AF_UNSPEC, sizeof(struct ifaddrmsg) },
		{ RTM_GETROUTE, AF_INET, sizeof(struct rtmsg) },
		{ RTM_GETROUTE, AF_INET6, sizeof(struct rtmsg) },
		{ RTM_GETNEIGH, AF_INET, sizeof(struct ndmsg) },
		{ RTM_GETNEIGH, AF_BRIDGE, sizeof(struct ndmsg) },
	};

	PK_ASSERT(number < RTNETLINK_DUMPS);
	struct nlmsghdr *m = begin(to, dumps[number].type, NLM_F_DUMP);
	uint8_t *family = mnl_nlmsg_put_extra_header(m, dumps[number].header_bytes);

	*family = dumps[number].family; /* each of these headers begins with it */
	return m;
}

static void put_ip(struct nlmsghdr *m, uint16_t ipv4_type, uint16_t ipv6_type, struct ip_text ip)
{
	uint8_t bytes[16];
	size_t len = ip_parse(bytes, ip.text);

	if (len > 0)
		mnl_attr_put(m, len == 4 ? ipv4_type : ipv6_type, len, bytes);
}

static void put_link_kind(struct nlmsghdr *m, const struct kernel_link *l)
{
	struct nlattr *info = mnl_attr_nest_start(m, IFLA_LINKINFO);

	mnl_attr_put_strz(m, IFLA_INFO_KIND,
			  l->kind == LINK_VXLAN       ? "vxlan"
			  : l->kind == LINK_WIREGUARD ? "wireguard"
						      : "bridge");
	if (l->kind == LINK_VXLAN) {
		struct nlattr *data = mnl_attr_nest_start(m, IFLA_INFO_DATA);

		mnl_attr_put_u32(m, IFLA_VXLAN_ID, l->vni);
		mnl_attr_put_u16(m, IFLA_VXLAN_PORT, htons(l->port));
		mnl_attr_put_u8(m, IFLA_VXLAN_LEARNING, 0);
		put_ip(m, IFLA_VXLAN_LOCAL, IFLA_VXLAN_LOCAL6, l->local);
		mnl_attr_nest_end(m, data);
	}
	mnl_attr_nest_end(m, info);
}

/* A link is created down and without its MTU, because a bridge keeps only an MTU that is set later. */
static struct nlmsghdr *write_link(struct rtnetlink_request *to, const struct kernel_change *c)
{
	struct nlmsghdr *m = begin(to, c->action == LINK_DELETE ? RTM_DELLINK : RTM_NEWLINK,
				   c->action == LINK_CREATE ? NLM_F_CREATE | NLM_F_EXCL : 0);
	struct ifinfomsg *head = mnl_nlmsg_put_extra_header(m, sizeof(*head));

	head->ifi_index = (int)c->link.index;
	if (c->action == LINK_DELETE)
		return m;
	if (c->link.kind != LINK_WIREGUARD)
		mnl_attr_put(m, IFLA_ADDRESS, MAC_BYTES, c->link.mac);
	if (c->action == LINK_CREATE) {
		mnl_attr_put_strz(m, IFLA_IFNAME, c->link.name);
		put_link_kind(m, &c->link);
	} else {
		head->ifi_flags = head->ifi_change = IFF_UP;
		mnl_attr_put_u32(m, IFLA_MTU, c->link.mtu);
	}
	return m;
}

static void put_address(struct nlmsghdr *m, const struct kernel_entry *e)
{
	struct ifaddrmsg *head = mnl_nlmsg_put_extra_header(m, sizeof(*head));

	head->ifa_family = AF_INET;
	head->ifa_prefixlen = (uint8_t)e->to.bits;
	head->ifa_index = e->link;
	mnl_attr_put_u32(m, IFA_LOCAL, htonl(e->to.first));
	mnl_attr_put_u32(m, IFA_ADDRESS, htonl(e->to.first));
}

static void put_neighbour(struct nlmsghdr *m, const struct kernel_entry *e)
{
	struct ndmsg *head = mnl_nlmsg_put_extra_header(m, sizeof(*head));

	head->ndm_ifindex = (int)e->link;
	head->ndm_state = NUD_PERMANENT;
	mnl_attr_put(m, NDA_LLADDR, MAC_BYTES, e->mac);
	if (e->kind == ENTRY_NEIGHBOUR) {
		head->ndm_family = AF_INET;
		mnl_attr_put_u32(m, NDA_DST, htonl(e->to.first));
	} else {
		head->ndm_family = AF_BRIDGE;
		head->ndm_flags = NTF_SELF;
		put_ip(m, NDA_DST, NDA_DST, e->ip);
	}
}

static void put_route(struct nlmsghdr *m, const struct kernel_entry *e)
{
	struct rtmsg *head = mnl_nlmsg_put_extra_header(m, sizeof(*head));

	head->rtm_family = AF_INET;
	head->rtm_dst_len = (uint8_t)e->to.bits;
	head->rtm_table = RT_TABLE_MAIN;
	head->rtm_protocol = e->protocol;
	mnl_attr_put_u32(m, RTA_DST, htonl(e->to.first));
	mnl_attr_put_u32(m, RTA_PRIORITY, e->metric);
	if (m->nlmsg_type == RTM_DELROUTE) {
		head->rtm_scope = RT_SCOPE_NOWHERE; /* matches every scope */
		return;
	}
	head->rtm_type = e->link != 0 ? RTN_UNICAST : RTN_UNREACHABLE;
	if (e->link == 0)
		return;
	mnl_attr_put_u32(m, RTA_OIF, e->link);
	if (e->gateway != 0) {
		head->rtm_flags = RTNH_F_ONLINK;
		mnl_attr_put_u32(m, RTA_GATEWAY, htonl(e->gateway));
	}
	put_ip(m, RTA_PREFSRC, RTA_PREFSRC, e->ip);
	if (e->mtu != 0) {
		struct nlattr *metrics = mnl_attr_nest_start(m, RTA_METRICS);

		mnl_attr_put_u32(m, RTAX_MTU, e->mtu);
		mnl_attr_nest_end(m, metrics);
	}
}

static struct nlmsghdr *write_entry(struct rtnetlink_request *to, const struct kernel_change *c)
{
	static const struct {
		uint16_t put, delete;
		void (*body)(struct nlmsghdr *m, const struct kernel_entry *e);
	} kinds[] = {
		[ENTRY_ADDRESS] = { RTM_NEWADDR, RTM_DELADDR, put_address },
		[ENTRY_FORWARDING] = { RTM_NEWNEIGH, RTM_DELNEIGH, put_neighbour },
		[ENTRY_NEIGHBOUR] = { RTM_NEWNEIGH, RTM_DELNEIGH, put_neighbour },
		[ENTRY_ROUTE] = { RTM_NEWROUTE, RTM_DELROUTE, put_route },
	};
	struct nlmsghdr *m = c->action == ENTRY_PUT ? begin(to, kinds[c->entry.kind].put,
							    NLM_F_CREATE | NLM_F_REPLACE)
						    : begin(to, kinds[c->entry.kind].delete, 0);

	kinds[c->entry.kind].body(m, &c->entry);
	return m;
}

struct nlmsghdr *rtnetlink_change(struct rtnetlink_request *to, const struct kernel_change *c)
{
	bool is_entry = c->action == ENTRY_PUT || c->action == ENTRY_DELETE;
	struct nlmsghdr *m = is_entry ? write_entry(to, c) : write_link(to, c);

	m->nlmsg_flags |= NLM_F_ACK;
	return m;
}
