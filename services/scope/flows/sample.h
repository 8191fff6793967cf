/* flows/sample.h - one look at a socket, in the same form whichever part of the kernel gave it. */
#ifndef PK_FLOWS_SAMPLE_H
#define PK_FLOWS_SAMPLE_H

#include "flowproto/flow.h"

/* Both ends of a connection. It has no padding. */
struct flow_tuple {
	struct flow_ip source, destination;
	uint16_t source_port, destination_port;
};

enum socket_state {
	SOCKET_LISTENING,  /* for UDP: bound, and not connected */
	SOCKET_ATTEMPTING, /* connect() was called, and has sent nothing yet */
	SOCKET_CONNECTING,
	SOCKET_OPEN,
	SOCKET_CLOSING, /* this end has sent its FIN */
	SOCKET_CLOSED,
	SOCKET_FAILED,
};

enum socket_source {
	SOCKET_FROM_BPF,
	SOCKET_FROM_DUMP,
	SOCKET_FROM_DESTROY, /* sock_diag's event when the kernel frees a socket */
};

enum socket_side { SOCKET_SIDE_UNKNOWN, SOCKET_SIDE_CLIENT, SOCKET_SIDE_SERVER };

struct socket_sample {
	uint64_t cookie; /* the kernel's number of the socket, which it never uses twice */
	uint32_t netns;
	uint32_t inode;          /* 0 if unknown, or if no process holds the socket */
	uint32_t uid;            /* known only in a dump */
	struct flow_tuple tuple; /* the source is the local end */
	uint8_t protocol;        /* enum flow_protocol */
	uint8_t state;           /* enum socket_state */
	uint8_t source;          /* enum socket_source */
	uint8_t side;            /* enum socket_side */
	uint8_t failure;         /* enum flow_failure, in the state SOCKET_FAILED */
	bool side_is_guess;
	/* These count from the socket's birth, and bytes are payload. `sent` is too high if the host has
	 * dropped a packet itself. `sent_limit` bounds it, but includes a client's SYN. */
	uint64_t sent, sent_limit, received, datagrams;
	uint32_t retransmits, rtt_us;
};

/* One entry of conntrack whose addresses are translated, in the direction of its first packet. */
struct translation {
	uint32_t netns;
	enum flow_protocol protocol;
	struct flow_tuple before, after;
};

static inline struct flow_tuple flow_tuple_reversed(const struct flow_tuple *t)
{
	return (struct flow_tuple){ t->destination, t->source, t->destination_port,
				    t->source_port };
}

static inline struct flow_route flow_tuple_route(const struct flow_tuple *t)
{
	return (struct flow_route){ t->source, t->destination, t->destination_port };
}

/* Returns true for a port from which Linux picks a client's by default. */
static inline bool flow_port_is_ephemeral(uint16_t port)
{
	return port >= 32768 && port <= 60999;
}

#endif
