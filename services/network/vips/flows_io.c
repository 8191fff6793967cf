#include "vips/flows_io.h"

#include <arpa/inet.h>
#include <errno.h>
#include <libmnl/libmnl.h>
#include <linux/netfilter/nf_conntrack_tcp.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>

#include "base/mem.h"
#include "vips/script.h"

#define ANSWER_BYTES  (64 << 10)
#define REQUEST_BYTES 512

struct dump {
	struct sweep *sweep;
	struct pk_buf deletions; /* netlink requests */
};

/* Returns the attribute of that type in a nest, or NULL. The nest may be NULL. */
static const struct nlattr *child(const struct nlattr *nest, uint16_t type)
{
	const struct nlattr *a;

	if (nest == NULL)
		return NULL;
	mnl_attr_for_each_nested(a, nest) if (mnl_attr_get_type(a) == type) return a;
	return NULL;
}

/* Returns a big-endian number of any width; 0 for NULL. */
static uint32_t number_of(const struct nlattr *a)
{
	uint32_t number = 0;

	for (size_t k = 0; a != NULL && k < mnl_attr_get_payload_len(a); k++)
		number = number << 8 | ((const uint8_t *)mnl_attr_get_payload(a))[k];
	return number;
}

static struct endpoint end_of(const struct nlattr *tuple, uint16_t address_type, uint16_t port_type)
{
	const struct nlattr *proto = child(tuple, CTA_TUPLE_PROTO);

	return (struct endpoint){ number_of(child(child(tuple, CTA_TUPLE_IP), address_type)),
				  (uint16_t)number_of(child(proto, port_type)),
				  (uint8_t)number_of(child(proto, CTA_PROTO_NUM)) };
}

static struct nlmsghdr *begin_request(void *buffer, uint16_t type, uint16_t flags)
{
	struct nlmsghdr *request = mnl_nlmsg_put_header(buffer);
	struct nfgenmsg *head = mnl_nlmsg_put_extra_header(request, sizeof(*head));

	request->nlmsg_type = type;
	request->nlmsg_flags = NLM_F_REQUEST | flags;
	head->nfgen_family = AF_INET;
	return request;
}

static void plan_deletion(struct dump *d, const struct nlattr *tuple)
{
	uint32_t buffer[REQUEST_BYTES / sizeof(uint32_t)] = { 0 };
	struct nlmsghdr *request = begin_request(
		buffer, NFNL_SUBSYS_CTNETLINK << 8 | IPCTNL_MSG_CT_DELETE, NLM_F_ACK);

	/* A request without a tuple would delete every flow. */
	if (mnl_attr_put_check(request, sizeof(buffer), CTA_TUPLE_ORIG | NLA_F_NESTED,
			       mnl_attr_get_payload_len(tuple), mnl_attr_get_payload(tuple)))
		pk_buf_add(&d->deletions, request, request->nlmsg_len);
}

static int take_flow(const struct nlmsghdr *message, void *arg)
{
	const struct nlattr *a, *original = NULL;
	struct dump *d = arg;
	struct flow f = { 0 };
	uint32_t state = TCP_CONNTRACK_NONE;

	mnl_attr_for_each(a, message, sizeof(struct nfgenmsg))
	{
		if (mnl_attr_get_type(a) == CTA_TUPLE_ORIG)
			original = a;
		else if (mnl_attr_get_type(a) == CTA_TUPLE_REPLY)
			f.reached = end_of(a, CTA_IP_V4_SRC, CTA_PROTO_SRC_PORT);
		else if (mnl_attr_get_type(a) == CTA_PROTOINFO)
			state = number_of(
				child(child(a, CTA_PROTOINFO_TCP), CTA_PROTOINFO_TCP_STATE));
	}
	f.asked = end_of(original, CTA_IP_V4_DST, CTA_PROTO_DST_PORT);
	f.is_unanswered = state == TCP_CONNTRACK_SYN_SENT;
	/* A client that has closed its own side may still wait for an answer. */
	f.is_open = state >= TCP_CONNTRACK_SYN_SENT && state <= TCP_CONNTRACK_CLOSE_WAIT;
	if (original != NULL && sweep_judge(d->sweep, &f))
		plan_deletion(d, original);
	return MNL_CB_OK;
}

/* Sends a request, and reads its answers to their end. Returns false with errno set. */
static bool exchange(struct mnl_socket *socket, const struct nlmsghdr *request, void *buffer,
		     mnl_cb_t take, void *arg)
{
	int rc = mnl_socket_sendto(socket, request, request->nlmsg_len) < 0 ? MNL_CB_ERROR
									    : MNL_CB_OK;

	while (rc == MNL_CB_OK) {
		ssize_t len = mnl_socket_recvfrom(socket, buffer, ANSWER_BYTES);

		rc = len < 0 ? MNL_CB_ERROR : mnl_cb_run(buffer, (size_t)len, 0, 0, take, arg);
	}
	return rc == MNL_CB_STOP;
}

int flows_sweep(struct sweep *s, struct pk_err *err)
{
	uint32_t request[REQUEST_BYTES / sizeof(uint32_t)] = { 0 };
	void *buffer = pk_alloc(ANSWER_BYTES);
	struct dump d = { .sweep = s };

	struct mnl_socket *socket = mnl_socket_open2(NETLINK_NETFILTER, SOCK_CLOEXEC);
	bool ok = socket != NULL && mnl_socket_bind(socket, 0, MNL_SOCKET_AUTOPID) == 0 &&
		  exchange(socket,
			   begin_request(request, NFNL_SUBSYS_CTNETLINK << 8 | IPCTNL_MSG_CT_GET,
					 NLM_F_DUMP),
			   buffer, take_flow, &d);
	for (size_t at = 0; ok && at < d.deletions.len;) {
		const struct nlmsghdr *deletion = (const void *)(d.deletions.data + at);

		ok = exchange(socket, deletion, buffer, NULL, NULL) || errno == ENOENT;
		at += deletion->nlmsg_len;
	}
	if (!ok)
		pk_err_sys(
			err, errno,
			"cannot read the tracked connections (kernel module nf_conntrack_netlink)");
	if (socket != NULL)
		mnl_socket_close(socket);
	pk_buf_release(&d.deletions);
	free(buffer);
	return ok ? 0 : err->code;
}

/* ---- the sets of handshakes ---- */

/* A key is an address and a port, each padded to four bytes. */
static int take_elements(const struct nlmsghdr *message, void *arg)
{
	const struct nlattr *a, *element;

	mnl_attr_for_each(a, message, sizeof(struct nfgenmsg))
	{
		if (mnl_attr_get_type(a) != NFTA_SET_ELEM_LIST_ELEMENTS)
			continue;
		mnl_attr_for_each_nested(element, a)
		{
			const struct nlattr *key = child(child(element, NFTA_SET_ELEM_KEY),
							 NFTA_DATA_VALUE);

			if (key == NULL || mnl_attr_get_payload_len(key) != 8)
				continue;
			const uint8_t *bytes = mnl_attr_get_payload(key);
			const struct endpoint at = { pk_get_be32(bytes),
						     (uint16_t)(pk_get_be32(bytes + 4) >> 16),
						     IPPROTO_TCP };

			pk_buf_add(arg, &at, sizeof(at));
		}
	}
	return MNL_CB_OK;
}

static bool read_set(struct mnl_socket *socket, const char *name, struct pk_buf *out)
{
	uint32_t room[REQUEST_BYTES / sizeof(uint32_t)] = { 0 };
	struct nlmsghdr *request = begin_request(
		room, NFNL_SUBSYS_NFTABLES << 8 | NFT_MSG_GETSETELEM, NLM_F_DUMP);
	void *buffer = pk_alloc(ANSWER_BYTES);

	mnl_attr_put_strz(request, NFTA_SET_ELEM_LIST_TABLE, SCRIPT_SERVICES_TABLE);
	mnl_attr_put_strz(request, NFTA_SET_ELEM_LIST_SET, name);
	bool ok = exchange(socket, request, buffer, take_elements, out);

	free(buffer);
	return ok;
}

void flows_list_unanswered(struct pk_buf *out)
{
	struct mnl_socket *socket = mnl_socket_open2(NETLINK_NETFILTER, SOCK_CLOEXEC);
	struct pk_buf called = PK_BUF_INIT, accepted = PK_BUF_INIT;

	if (socket == NULL)
		return;
	if (read_set(socket, SCRIPT_CALLED_SET, &called) && called.len > 0 &&
	    read_set(socket, SCRIPT_ACCEPTED_SET, &accepted)) {
		const struct endpoint *all = (const void *)called.data;

		endpoints_sort(&accepted);
		for (size_t k = 0; k < called.len / sizeof(*all); k++)
			if (!endpoints_have(&accepted, all[k]))
				pk_buf_add(out, &all[k], sizeof(all[k]));
	}
	mnl_socket_close(socket);
	pk_buf_release(&called);
	pk_buf_release(&accepted);
}
