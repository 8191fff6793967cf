/*
 * graph/link.h - the traffic from one client to one port of one server, over the last LINK_WINDOW_MS.
 *
 * A link names its ends as exactly as they are known, and each view draws it between the nodes that it shows.
 */
#ifndef PK_GRAPH_LINK_H
#define PK_GRAPH_LINK_H

#include "base/check.h"

#define LINK_WINDOW_MS 15000

/* The numbers are stored. */
enum link_failure { LINK_WORKS, LINK_REFUSED, LINK_TIMEOUT, LINK_UNREACHABLE };

struct map_end {          /* any member may be NULL; an end without ids is shown by its address */
	const char *host; /* "host-a;<host>" */
	const char *container; /* "FULLID;<container>"; NULL: that of `process`, if it has one */
	const char *process;   /* "host-a;241" */
	const char *name;      /* of the process; the views need it once the process has ended */
	const char *address;   /* "203.0.113.9", "2001:db8::1" */
};

struct map_link {
	struct map_end from, to; /* client and server */
	uint16_t port;           /* the server's own port */
	bool is_udp;
	bool is_unmeasured;        /* only `count` is known: Weave Scope's probe has reported it */
	enum link_failure failure; /* of the failed connects */
	uint64_t count;            /* connections that were open at some time in the window */
	uint64_t failed;           /* connects */
	uint64_t bytes_sent, bytes_received; /* payload, as the client sees it */
	uint64_t retransmits;
	uint32_t rtt_us;             /* the mean; 0: not measured */
	uint64_t server_retransmits; /* these two as the server sees them */
	uint32_t server_rtt_us;

	const char *dialled; /* the address that the client called, if it was translated; or NULL */
	uint16_t dialled_port; /* the same; or 0 */
	const char *via;       /* a word on what lies between, such as "balancer"; or NULL */
	/* The id of the app that the client means, where `to` does not show it: the app behind a
	 * balancer or a VIP, or that of a container that has gone. Else NULL. */
	const char *service;
	const char *from_service; /* the app of a client whose container has gone, or NULL */
};

const char *link_failure_name(enum link_failure failure); /* "refused"; NULL for LINK_WORKS */

#endif
