/* flows/event.h - the records that the BPF programs of bpf/hooks.c share with bpf_io.c. */
#ifndef PK_FLOWS_EVENT_H
#define PK_FLOWS_EVENT_H

#include <linux/types.h>

#define HOOK_RING_BYTES        (4 << 20)
#define HOOK_CONVERSATIONS_MAX 32768
#define HOOK_NAME_BYTES        128

enum hook_kind {
	HOOK_ATTEMPT,   /* a process calls connect(); the kernel may still find no route */
	HOOK_CONNECT,   /* the SYN is about to leave */
	HOOK_CONNECTED, /* the client's handshake is complete */
	HOOK_ACCEPTED,  /* the server's handshake is complete */
	HOOK_FAILED,    /* the socket went from SYN_SENT to CLOSE */
	HOOK_CLOSED,    /* the socket went from any other state to CLOSE */
	HOOK_RELEASED, /* a socket is closed that never sent a SYN, or is older than the programs */
	HOOK_LISTEN,
	HOOK_CONVERSATION, /* the first datagram between a UDP socket and a peer */
};

/* IPv4 addresses are mapped into IPv6, and ports are in the host's byte order. */
struct hook_socket {
	__u64 cookie;
	__u32 local[4], remote[4];
	__u16 local_port, remote_port;
	__u32 netns;
};

struct hook_process {
	__u32 pid, ppid;
	char name[HOOK_NAME_BYTES], cgroup[HOOK_NAME_BYTES];
};

/* The direction of a UDP conversation, as far as it is known. */
enum {
	HOOK_FIRST_INBOUND = 1, /* its first datagram came from the peer */
	HOOK_IS_CONNECTED = 2,  /* the socket was connected to the peer at that time */
	HOOK_FIRST_EVER = 4,    /* that datagram was the first in the socket's life */
};

struct hook_event {
	__u16 kind, flags;
	__u32 error; /* an errno value, for HOOK_FAILED */
	struct hook_socket socket;
	__u64 sent, sent_limit, received; /* as in struct socket_sample */
	__u32 retransmits, rtt_us;
};

/* CONNECT, RELEASED, LISTEN and CONVERSATION have this longer form. */
struct hook_owned_event {
	struct hook_event event;
	struct hook_process process;
};

struct hook_conversation_key {
	__u64 cookie;
	__u32 remote[4];
	__u64 remote_port;
};

struct hook_conversation {
	struct hook_socket socket;
	__u64 flags, datagrams, sent, received;
};

#endif
