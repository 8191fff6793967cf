/*
 * The BPF programs that the probe attaches to the root cgroup. They read the headers of packets and the
 * counters of sockets, never payload, and they let everything pass.
 *
 * They have no loops, because the verifier of Linux 6.1 rejects some that newer ones accept.
 */
#include <linux/bpf.h>
#include <stdbool.h>

#include <bpf/bpf_core_read.h>
#include <bpf/bpf_endian.h>
#include <bpf/bpf_helpers.h>

#include "../event.h"
#include "kernel.h"

#define PASS                  1
#define UDP_HEADER_BYTES      8
#define PID_LEVELS_MASK       7 /* bounds a level for the verifier */
#define INITIAL_PID_NAMESPACE 0xEFFFFFFCU

/* The kernel offers the helpers that read its memory only to programs with such a licence. */
char licence[] SEC("license") = "Dual BSD/GPL";

/* The inode number of the probe's PID namespace, which the loader sets. */
const volatile __u32 own_pid_namespace;
/* The address and the level of that namespace, unless it is the initial one. Both are 0 until pid_of meets it. */
static volatile __u64 own_address;
static volatile __u32 own_level;

struct {
	__uint(type, BPF_MAP_TYPE_RINGBUF);
	__uint(max_entries, HOOK_RING_BYTES);
} events SEC(".maps");

struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, __u64);
} lost SEC(".maps");

struct {
	__uint(type, BPF_MAP_TYPE_HASH);
	__uint(max_entries, HOOK_CONVERSATIONS_MAX);
	__uint(map_flags, BPF_F_NO_PREALLOC);
	__type(key, struct hook_conversation_key);
	__type(value, struct hook_conversation);
} conversations SEC(".maps");

struct udp_maker {
	struct hook_process process;
	__u32 has_talked;
};

struct {
	__uint(type, BPF_MAP_TYPE_SK_STORAGE);
	__uint(map_flags, BPF_F_NO_PREALLOC);
	__type(key, int);
	__type(value, struct udp_maker);
} udp_makers SEC(".maps");

static __always_inline void count_lost(void)
{
	__u32 first = 0;
	__u64 *count = bpf_map_lookup_elem(&lost, &first);

	if (count)
		__sync_fetch_and_add(count, 1);
}

/* Returns a record whose short form is zeroed, or NULL if the ring is full. */
static __always_inline void *begin(enum hook_kind kind, __u64 bytes)
{
	struct hook_event *e = bpf_ringbuf_reserve(&events, bytes, 0);

	if (!e) {
		count_lost();
		return NULL;
	}
	*e = (struct hook_event){ .kind = kind };
	return e;
}

/* The probe reads on a timer, so a connection pays for a wake-up only when the ring fills up. */
static __always_inline void submit(void *event)
{
	__u64 used = bpf_ringbuf_query(&events, BPF_RB_AVAIL_DATA);
	bool crossed = used > HOOK_RING_BYTES / 8 && used % (HOOK_RING_BYTES / 8) < 1024;

	bpf_ringbuf_submit(event, crossed ? BPF_RB_FORCE_WAKEUP : BPF_RB_NO_WAKEUP);
}

static __always_inline struct upid *number_at(struct pid *pid, __u32 level)
{
	/* The verifier does not let a program index beyond the array's declared end, so helpers read the entry. */
	return (void *)pid + bpf_core_field_offset(struct pid, numbers) +
	       (level & PID_LEVELS_MASK) * bpf_core_type_size(struct upid);
}

/* Returns true and remembers the level if the probe's PID namespace is at this level of the pid. */
static __always_inline bool learn_level(struct pid *pid, __u32 level)
{
	struct upid *number = number_at(pid, level);

	if (level > pid->level || BPF_CORE_READ(number, ns, ns.inum) != own_pid_namespace)
		return false;
	own_address = (__u64)BPF_CORE_READ(number, ns);
	own_level = level;
	return true;
}

/* Returns the task's pid in the probe's PID namespace, or 0 if the task is outside it. */
static __always_inline __u32 pid_of(struct task_struct *task)
{
	if (own_pid_namespace == INITIAL_PID_NAMESPACE)
		return task->tgid;

	struct pid *pid = task->group_leader->thread_pid;

	if ((!own_level || !own_address) &&
	    !(learn_level(pid, 1) || learn_level(pid, 2) || learn_level(pid, 3) ||
	      learn_level(pid, 4) || learn_level(pid, 5) || learn_level(pid, 6)))
		return 0;

	__u32 level = own_level;
	struct upid *number = number_at(pid, level);

	if (level > pid->level || (__u64)BPF_CORE_READ(number, ns) != own_address)
		return 0;
	return BPF_CORE_READ(number, nr);
}

/* Sets nothing but the pid, to 0, for a process outside the probe's PID namespace. */
static __always_inline void describe_process(struct hook_process *out)
{
	struct task_struct *task = bpf_get_current_task_btf();

	out->pid = pid_of(task);
	if (!out->pid)
		return;
	out->ppid = pid_of(task->real_parent);
	if (bpf_probe_read_user_str(out->name, sizeof(out->name), (void *)task->mm->arg_start) <= 1)
		bpf_core_read_str(out->name, sizeof(out->name), &task->comm);
	bpf_probe_read_kernel_str(out->cgroup, sizeof(out->cgroup),
				  task->cgroups->dfl_cgrp->kn->name);
}

static __always_inline void map_ip4(__u32 out[4], __u32 ip4)
{
	out[0] = out[1] = 0;
	out[2] = bpf_htonl(0xffff);
	out[3] = ip4;
}

/* Each word is read alone, because a program may not take the address of a field of its context. */
#define COPY_IP6(to, from)                                                                         \
	do {                                                                                       \
		(to)[0] = *(volatile __u32 *)&(from)[0];                                           \
		(to)[1] = *(volatile __u32 *)&(from)[1];                                           \
		(to)[2] = *(volatile __u32 *)&(from)[2];                                           \
		(to)[3] = *(volatile __u32 *)&(from)[3];                                           \
	} while (0)

static __always_inline bool is_mapped(const __u32 ip[4])
{
	return ip[0] == 0 && ip[1] == 0 && ip[2] == bpf_htonl(0xffff);
}

/* Returns the kernel's socket behind a program's view of it, for reading with BPF_CORE_READ. */
static __always_inline struct sock *kernel_socket(struct bpf_sock *view)
{
	struct sock *sk;

	bpf_probe_read_kernel(&sk, sizeof(sk), &view);
	return sk;
}

/* ---- TCP ---------------------------------------------------------------------------------- */

static __always_inline __u32 netns_of(struct tcp_sock *tp)
{
	return ((struct sock *)tp)->__sk_common.skc_net.net->ns.inum;
}

static __always_inline void describe_socket(struct hook_socket *out, struct bpf_sock_ops *ops,
					    struct tcp_sock *tp)
{
	out->cookie = bpf_get_socket_cookie(ops);
	out->netns = netns_of(tp);
	out->local_port = ops->local_port;
	out->remote_port = bpf_ntohl(ops->remote_port);
	COPY_IP6(out->local, ops->local_ip6);
	COPY_IP6(out->remote, ops->remote_ip6);
	if (ops->family == AF_INET || is_mapped(out->remote)) {
		map_ip4(out->local, ops->local_ip4);
		map_ip4(out->remote, ops->remote_ip4);
	}
}

static __always_inline void describe_end(struct hook_event *e, struct tcp_sock *tp, __u32 state)
{
	struct sock *sk = (struct sock *)tp;
	bool is_closing = state == BPF_TCP_FIN_WAIT1 || state == BPF_TCP_FIN_WAIT2 ||
			  state == BPF_TCP_CLOSING || state == BPF_TCP_LAST_ACK;
	bool has_sent_fin = is_closing && tp->snd_nxt == tp->write_seq;

	e->error = sk->sk_err ? sk->sk_err : sk->sk_err_soft;
	e->sent = tp->bytes_sent - tp->bytes_retrans;
	e->sent_limit = tp->bytes_acked + (tp->snd_nxt - tp->snd_una) - has_sent_fin;
	e->received = tp->bytes_received - (sk->__sk_common.skc_flags >> SOCK_DONE & 1);
	e->retransmits = tp->total_retrans;
	e->rtt_us = tp->srtt_us >> 3;
}

static __always_inline void tell_with_process(enum hook_kind kind, struct bpf_sock_ops *ops,
					      struct tcp_sock *tp)
{
	struct hook_owned_event *e = begin(kind, sizeof(*e));

	if (!e)
		return;
	describe_socket(&e->event.socket, ops, tp);
	describe_process(&e->process);
	submit(e);
}

static __always_inline void tell(enum hook_kind kind, struct bpf_sock_ops *ops, struct tcp_sock *tp,
				 __u32 state)
{
	struct hook_event *e = begin(kind, sizeof(*e));

	if (!e)
		return;
	describe_socket(&e->socket, ops, tp);
	describe_end(e, tp, state);
	submit(e);
}

static __always_inline void follow_states(struct bpf_sock_ops *ops)
{
	bpf_sock_ops_cb_flags_set(ops, ops->bpf_sock_ops_cb_flags | BPF_SOCK_OPS_STATE_CB_FLAG);
}

SEC("sockops")
int on_tcp(struct bpf_sock_ops *ops)
{
	__u32 op = ops->op, from = ops->args[0], to = ops->args[1];

	if (op != BPF_SOCK_OPS_TCP_CONNECT_CB && op != BPF_SOCK_OPS_TCP_LISTEN_CB &&
	    op != BPF_SOCK_OPS_ACTIVE_ESTABLISHED_CB && op != BPF_SOCK_OPS_PASSIVE_ESTABLISHED_CB &&
	    !(op == BPF_SOCK_OPS_STATE_CB && to == BPF_TCP_CLOSE && from != BPF_TCP_LISTEN &&
	      from != BPF_TCP_CLOSE))
		return PASS;

	struct bpf_sock *view = ops->sk;
	struct tcp_sock *tp = view ? bpf_skc_to_tcp_sock(view) : NULL;

	if (!tp)
		return PASS;
	if (op == BPF_SOCK_OPS_TCP_CONNECT_CB || op == BPF_SOCK_OPS_PASSIVE_ESTABLISHED_CB)
		follow_states(ops);
	if (op == BPF_SOCK_OPS_TCP_CONNECT_CB)
		tell_with_process(HOOK_CONNECT, ops, tp);
	else if (op == BPF_SOCK_OPS_TCP_LISTEN_CB)
		tell_with_process(HOOK_LISTEN, ops, tp);
	else if (op == BPF_SOCK_OPS_STATE_CB)
		tell(from == BPF_TCP_SYN_SENT ? HOOK_FAILED : HOOK_CLOSED, ops, tp, from);
	else
		tell(op == BPF_SOCK_OPS_ACTIVE_ESTABLISHED_CB ? HOOK_CONNECTED : HOOK_ACCEPTED, ops,
		     tp, BPF_TCP_ESTABLISHED);
	return PASS;
}

/* A connect that finds no route never reaches on_tcp. The probe notices it by the release. */
static __always_inline int tell_attempt(struct bpf_sock_addr *call, const __u32 remote[4])
{
	struct bpf_sock *view = call->sk;
	struct tcp_sock *tp = view ? bpf_skc_to_tcp_sock(view) : NULL;

	if (!tp)
		return PASS;

	struct hook_event *e = pid_of(bpf_get_current_task_btf()) ? begin(HOOK_ATTEMPT, sizeof(*e))
								  : NULL;

	if (!e)
		return PASS;
	e->socket.cookie = bpf_get_socket_cookie(call);
	e->socket.netns = netns_of(tp);
	e->socket.remote_port = bpf_ntohs(call->user_port);
	COPY_IP6(e->socket.remote, remote);
	submit(e);
	return PASS;
}

SEC("cgroup/connect4")
int on_connect4(struct bpf_sock_addr *call)
{
	__u32 remote[4];

	map_ip4(remote, call->user_ip4);
	return tell_attempt(call, remote);
}

SEC("cgroup/connect6")
int on_connect6(struct bpf_sock_addr *call)
{
	__u32 remote[4];

	COPY_IP6(remote, call->user_ip6);
	return tell_attempt(call, remote);
}

/* Gives the last figures of a socket whose states on_tcp does not follow. */
SEC("cgroup/sock_release")
int on_release(struct bpf_sock *view)
{
	if (view->protocol != IPPROTO_TCP || view->type != SOCK_STREAM)
		return PASS;

	struct sock *sk = kernel_socket(view);
	struct tcp_sock *tp = (struct tcp_sock *)sk;

	if (BPF_CORE_READ(tp, bpf_sock_ops_cb_flags) & BPF_SOCK_OPS_STATE_CB_FLAG)
		return PASS;

	struct hook_owned_event *owned = begin(HOOK_RELEASED, sizeof(*owned));

	if (!owned)
		return PASS;

	struct hook_event *e = &owned->event;

	describe_process(&owned->process);
	e->socket.cookie = bpf_get_socket_cookie(view);
	e->sent = BPF_CORE_READ(tp, bytes_sent) - BPF_CORE_READ(tp, bytes_retrans) +
		  (BPF_CORE_READ(tp, write_seq) - BPF_CORE_READ(tp, snd_nxt));
	e->sent_limit = ~0ULL;
	e->received = BPF_CORE_READ(tp, bytes_received) -
		      (BPF_CORE_READ(sk, __sk_common.skc_flags) >> SOCK_DONE & 1);
	e->retransmits = BPF_CORE_READ(tp, total_retrans);
	submit(e);
	return PASS;
}

/* ---- UDP ---------------------------------------------------------------------------------- */

SEC("cgroup/sock_create")
int on_create(struct bpf_sock *view)
{
	if (view->type != SOCK_DGRAM || view->protocol != IPPROTO_UDP)
		return PASS;

	struct udp_maker *maker = bpf_sk_storage_get(&udp_makers, view, NULL,
						     BPF_SK_STORAGE_GET_F_CREATE);

	if (maker)
		describe_process(&maker->process);
	return PASS;
}

struct datagram {
	__u32 source[4], destination[4];
	__u16 ports[2]; /* source and destination, in the network's byte order */
	__u32 payload_bytes;
};

/* Moves on by one extension header of IPv6, unless the next header is UDP's. */
static __always_inline void skip_extension(struct __sk_buff *skb, __u32 *offset, __u8 *next)
{
	__u8 head[2];

	if (*next == IPPROTO_UDP || bpf_skb_load_bytes(skb, *offset, head, sizeof(head)))
		return;
	*next = head[0];
	*offset += (head[1] + 1) * 8;
}

static __always_inline bool read_headers(struct __sk_buff *skb, struct datagram *d)
{
	__u32 offset;
	__u8 next, head[12];

	if (bpf_skb_load_bytes(skb, 0, head, sizeof(head)))
		return false;
	if (head[0] >> 4 == 4) {
		__u32 addresses[2];

		if (bpf_skb_load_bytes(skb, 12, addresses, sizeof(addresses)))
			return false;
		map_ip4(d->source, addresses[0]);
		map_ip4(d->destination, addresses[1]);
		offset = (head[0] & 15) * 4;
		next = head[9];
	} else {
		if (bpf_skb_load_bytes(skb, 8, d->source, sizeof(d->source)) ||
		    bpf_skb_load_bytes(skb, 24, d->destination, sizeof(d->destination)))
			return false;
		offset = 40;
		next = head[6];
		skip_extension(skb, &offset, &next);
		skip_extension(skb, &offset, &next);
	}
	d->payload_bytes = skb->len - offset - UDP_HEADER_BYTES;
	return next == IPPROTO_UDP && skb->len >= offset + UDP_HEADER_BYTES &&
	       !bpf_skb_load_bytes(skb, offset, d->ports, sizeof(d->ports));
}

static __always_inline void begin_conversation(struct bpf_sock *view,
					       const struct hook_conversation_key *key,
					       const __u32 local[4], __u64 flags)
{
	struct udp_maker *maker = bpf_sk_storage_get(&udp_makers, view, NULL, 0);

	if (maker && !maker->process.pid)
		return; /* it was made outside the probe's PID namespace */

	struct sock *sk = kernel_socket(view);
	struct hook_conversation fresh = { .flags = flags };

	if (maker && !maker->has_talked) {
		maker->has_talked = 1;
		fresh.flags |= HOOK_FIRST_EVER;
	}
	fresh.socket.cookie = key->cookie;
	fresh.socket.netns = BPF_CORE_READ(sk, __sk_common.skc_net.net, ns.inum);
	fresh.socket.local_port = view->src_port;
	fresh.socket.remote_port = key->remote_port;
	COPY_IP6(fresh.socket.local, local);
	COPY_IP6(fresh.socket.remote, key->remote);

	long failure = bpf_map_update_elem(&conversations, key, &fresh, BPF_NOEXIST);

	if (failure) {
		if (failure != -EEXIST)
			count_lost();
		return;
	}

	struct hook_owned_event *e = begin(HOOK_CONVERSATION, sizeof(*e));

	if (!e)
		return;
	e->event.flags = fresh.flags;
	e->event.socket = fresh.socket;
	e->process.pid = 0;
	if (maker)
		e->process = maker->process;
	submit(e);
}

/* A connected socket names its peer itself, because a header on its way out is already translated. */
static __always_inline bool read_peer(struct bpf_sock *view, struct hook_conversation_key *key)
{
	if (view->state != BPF_TCP_ESTABLISHED)
		return false;
	key->remote_port = bpf_ntohs(view->dst_port);
	COPY_IP6(key->remote, view->dst_ip6);
	if (view->family == AF_INET)
		map_ip4(key->remote, view->dst_ip4);
	return true;
}

/* Every TCP packet of the host passes the two programs below, so this test reads in place and calls no helper. */
static __always_inline bool is_tcp(struct __sk_buff *skb)
{
	const __u8 *head = (void *)(long)skb->data, *end = (void *)(long)skb->data_end;

	if (head + 10 > end)
		return false;

	__u8 protocol = *(volatile __u8 *)&head[9], next_header = *(volatile __u8 *)&head[6];

	return (head[0] >> 4 == 4 ? protocol : next_header) == IPPROTO_TCP;
}

static __always_inline int count_datagram(struct __sk_buff *skb, bool is_inbound)
{
	struct bpf_sock *view = skb->sk;
	struct datagram d;

	view = view ? bpf_sk_fullsock(view) : NULL;
	if (!view || view->protocol != IPPROTO_UDP || view->type != SOCK_DGRAM ||
	    !read_headers(skb, &d))
		return PASS;

	struct hook_conversation_key key = { .cookie = bpf_get_socket_cookie(skb) };
	__u64 flags = is_inbound ? HOOK_FIRST_INBOUND : 0;

	if (read_peer(view, &key)) {
		flags |= HOOK_IS_CONNECTED;
	} else {
		key.remote_port = bpf_ntohs(d.ports[!is_inbound]);
		COPY_IP6(key.remote, is_inbound ? d.source : d.destination);
	}

	struct hook_conversation *c = bpf_map_lookup_elem(&conversations, &key);

	if (!c) {
		begin_conversation(view, &key, is_inbound ? d.destination : d.source, flags);
		c = bpf_map_lookup_elem(&conversations, &key);
	}
	if (c) {
		__sync_fetch_and_add(&c->datagrams, 1);
		__sync_fetch_and_add(is_inbound ? &c->received : &c->sent, d.payload_bytes);
	}
	return PASS;
}

SEC("cgroup_skb/ingress")
int on_ingress(struct __sk_buff *skb)
{
	return is_tcp(skb) ? PASS : count_datagram(skb, true);
}

SEC("cgroup_skb/egress")
int on_egress(struct __sk_buff *skb)
{
	return is_tcp(skb) ? PASS : count_datagram(skb, false);
}
