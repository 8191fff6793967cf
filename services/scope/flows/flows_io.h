/*
 * flows/flows_io.h - watches every TCP and UDP flow of this host, by the best means that it may use.
 *
 * The results are messages Update of flowproto/flows.proto, which the probe passes on unread.
 */
#ifndef PK_FLOWS_FLOWS_IO_H
#define PK_FLOWS_FLOWS_IO_H

#include "flows/owner.h"
#include "net/loop.h"

struct flows;

struct flows_config {
	bool without_bpf;
	int64_t window_ms; /* over which sums are made */
	/* Gets each change, for every app that has the whole state. Borrows `update` for the call. */
	void (*changed)(void *owner, struct pk_bytes update);
	flow_container_f *container_of;
	void *owner;
};

/* Returns owned. It never fails: flows_blind_spots tells what it has to do without. */
struct flows *flows_open(struct net_loop *loop, const struct flows_config *config);
/* Detaches from the kernel. No callback comes afterwards. NULL is allowed. */
void flows_close(struct flows *f);

/* Appends the whole state, for an app that has just connected. Later changes build on it. */
void flows_write_whole(struct flows *f, struct pk_buf *out);

/* Returns the means in use, such as "BPF, sock_diag, conntrack". */
const char *flows_means(const struct flows *f);
/* Returns sentences that say what cannot be seen and how to get it, or "" if all is seen. */
const char *flows_blind_spots(const struct flows *f);
/* Returns how many events were lost since the start, because a buffer or a table was full. */
uint64_t flows_lost_events(const struct flows *f);

/* Calls `each` once for every process that listens on some port. */
void flows_each_listening(const struct flows *f, flow_ports_f *each, void *owner);

#endif
