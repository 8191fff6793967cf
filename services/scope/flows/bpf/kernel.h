/*
 * The few fields of the kernel's structs that hooks.c reads. When libbpf loads the programs, it finds
 * each field by its name in the running kernel's BTF, so the order and the gaps here do not matter.
 */
#ifndef PK_FLOWS_BPF_KERNEL_H
#define PK_FLOWS_BPF_KERNEL_H

#include <linux/errno.h>
#include <linux/in.h>
#include <linux/types.h>

#define AF_INET     2
#define SOCK_STREAM 1
#define SOCK_DGRAM  2
#define SOCK_DONE   1 /* the bit of skc_flags that says that the peer's FIN has arrived */

#pragma clang attribute push(__attribute__((preserve_access_index)), apply_to = record)

struct ns_common {
	unsigned int inum;
};

struct net {
	struct ns_common ns;
};

typedef struct {
	struct net *net;
} possible_net_t;

struct sock_common {
	possible_net_t skc_net;
	unsigned long skc_flags;
};

struct sock {
	struct sock_common __sk_common;
	int sk_err, sk_err_soft;
};

struct tcp_sock {
	__u64 bytes_sent, bytes_retrans, bytes_acked, bytes_received;
	__u32 snd_una, snd_nxt, write_seq, total_retrans, srtt_us;
	__u8 bpf_sock_ops_cb_flags;
};

struct pid_namespace {
	struct ns_common ns;
};

struct upid {
	int nr;
	struct pid_namespace *ns;
};

struct pid {
	unsigned int level;
	struct upid numbers[1];
};

struct kernfs_node {
	const char *name;
};

struct cgroup {
	struct kernfs_node *kn;
};

struct css_set {
	struct cgroup *dfl_cgrp;
};

struct mm_struct {
	unsigned long arg_start;
};

struct task_struct {
	int tgid;
	char comm[16];
	struct task_struct *group_leader, *real_parent;
	struct pid *thread_pid;
	struct mm_struct *mm;
	struct css_set *cgroups;
};

#pragma clang attribute pop

#endif
