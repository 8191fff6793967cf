/* flows/bpf_io.h - loads the programs of bpf/hooks.c, attaches them to the root cgroup, and reads them. */
#ifndef PK_FLOWS_BPF_IO_H
#define PK_FLOWS_BPF_IO_H

#include "flows/means.h"
#include "flows/tracker.h"

struct hooks;

/*
 * Returns owned, or NULL with *why_not and err filled. It blocks for some tens of milliseconds. The programs
 * see the processes below the root of the cgroup2 mount. The kernel detaches them when the probe ends.
 */
struct hooks *hooks_open(uint32_t pid_namespace, enum bpf_obstacle *why_not, struct pk_err *err);
void hooks_close(struct hooks *h); /* NULL is allowed */

/* Returns a descriptor that becomes readable when events pile up. It does not do so for each event. */
int hooks_fd(const struct hooks *h);
/* Gives the tracker the events that have come, but no more than the ring can hold. */
void hooks_read_events(struct hooks *h, struct tracker *t);
/* Gives the tracker the counters of all UDP conversations, and removes the silent ones. */
void hooks_read_conversations(struct hooks *h, struct tracker *t);
/* Returns how many events and datagrams the programs had no room for. */
uint64_t hooks_lost(const struct hooks *h);

#endif
