/*
 * flows/findings.h - a survey is one round over /proc and the network namespaces. It runs on another
 * thread, so the tracker hands it a plan, and later takes its findings.
 *
 * Each pk_buf here holds an array of the type that its comment names.
 */
#ifndef PK_FLOWS_FINDINGS_H
#define PK_FLOWS_FINDINGS_H

#include "flows/owner.h"
#include "flows/sample.h"

#define FINDINGS_COUNT(buf, type) ((buf).len / sizeof(type))
#define FINDINGS_AT(buf, type, i) ((type *)(void *)(buf).data + (i))

struct survey_plan {
	bool is_regular;       /* otherwise only new namespaces are dumped */
	bool dumps_everything; /* otherwise only the connections of `busy` namespaces are dumped */
	struct pk_buf busy;    /* uint32_t: namespaces with open connections, sorted */
	struct pk_buf inodes;  /* uint32_t: sockets whose process is wanted, sorted */
};

struct namespace_finding {
	uint32_t netns;
	struct flow_process member;          /* a process in it; known only when it is dumped */
	bool has_listeners, has_connections; /* these were dumped completely */
	bool has_networks;
	size_t network_count;
	struct flow_network networks[FLOW_NETWORKS_MAX];
};

struct holder_finding {
	uint32_t inode;
	struct flow_process process;
};

struct findings {
	struct pk_buf
		namespaces;    /* struct namespace_finding: all that exist, the probe's own first */
	struct pk_buf sockets; /* struct socket_sample, in each namespace the listeners first */
	struct pk_buf translations; /* struct translation, of new namespaces */
	struct pk_buf holders;      /* struct holder_finding, sorted by inode */
	struct pk_buf pids;         /* uint32_t: all processes, sorted */
};

void survey_plan_release(struct survey_plan *plan);
void findings_release(struct findings *found);

/* These work on an array of uint32_t. Sorting also removes what occurs twice. */
void numbers_add(struct pk_buf *numbers, uint32_t number);
void numbers_sort(struct pk_buf *numbers);
/* Returns the number's index in the sorted array, or -1. */
ptrdiff_t numbers_find(const struct pk_buf *numbers, uint32_t number);

/* Returns the process that holds the socket, or NULL if none was found. */
const struct flow_process *findings_holder(const struct findings *found, uint32_t inode);
void findings_sort_holders(struct findings *found);

#endif
