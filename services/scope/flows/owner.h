/* flows/owner.h - the process to which a socket belongs. */
#ifndef PK_FLOWS_OWNER_H
#define PK_FLOWS_OWNER_H

#include "flowproto/flow.h"

/* The process may have ended by the time that somebody reads this. */
struct flow_process {
	uint32_t pid, ppid;           /* in the probe's PID namespace; 0 if unknown */
	char name[FLOW_NAME_BYTES];   /* its first argument, up to the first blank */
	char cgroup[FLOW_NAME_BYTES]; /* the last part of its path in cgroup v2; "" if unknown */
};

/* Writes the id of the process's container to `id`, or "" if the process is in none. It may also mask secrets
 * in the process's name. */
typedef void flow_container_f(void *owner, struct flow_process *process, char id[FLOW_NAME_BYTES]);

/* Takes the ports on which a process listens, as in "80/tcp, 53/udp". */
typedef void flow_ports_f(void *owner, uint32_t pid, const char *ports);

/* A process with its container. All sockets of one process share one owner, which counts references. */
struct flow_owner {
	uint64_t id; /* never used twice */
	struct flow_process process;
	char container[FLOW_NAME_BYTES];
};

struct flow_owners;

struct flow_owners *flow_owners_new(flow_container_f *container_of,
				    void *owner); /* returns owned */
void flow_owners_free(struct flow_owners *all);   /* every reference must have been dropped */

/* Returns a new reference to the owner for that process. */
struct flow_owner *flow_owner_get(struct flow_owners *all, const struct flow_process *process);
/* Returns a new reference to an owner without a process, for that container or "" for the host. */
struct flow_owner *flow_owner_get_container(struct flow_owners *all, const char *container);
struct flow_owner *flow_owner_hold(struct flow_owner *o); /* returns another reference */
void flow_owner_drop(struct flow_owner *o);               /* NULL is allowed */

#endif
