/*
 * vips/reach.h - which backends of VIPs this node cannot reach. A core.
 *
 *     TCP   a client gets no answer ─► a probe connects ─► it fails: left out, and probed until it succeeds
 *     UDP   the address is pinged every second ─► it has answered before, and misses three: left out until it answers
 *     all   behind a service's own address: as for TCP, but the probes are pings
 *
 * A working task therefore sees no connection of ours. The only backend of a VIP is never probed.
 */
#ifndef PK_VIPS_REACH_H
#define PK_VIPS_REACH_H

#include "vips/plan.h"

#define REACH_PAUSE_MS     1000 /* between two probes of one backend */
#define REACH_PINGS_MISSED 3

struct reach {                     /* zero at first */
	struct pk_buf backends;    /* of a private type; empty if there is nothing to probe */
	size_t cursor;             /* private */
	struct pk_buf unreachable; /* struct endpoint, in the order of endpoint_compare */
};

/* Takes the plan's backends, and forgets all others. */
void reach_follow(struct reach *r, const struct plan *p);
/* Notes that a client's TCP connection to the backend was not accepted. */
void reach_suspect(struct reach *r, struct endpoint at);
/* Fills `due` with up to `most` backends to probe now, and returns their number. */
size_t reach_begin_probes(struct reach *r, int64_t now_ms, struct endpoint *due, size_t most);
/* Takes the result of a connection, or the answer to a ping. */
void reach_result(struct reach *r, struct endpoint at, bool answered);
/* Brings `unreachable` up to date, and returns whether it has changed. */
bool reach_conclude(struct reach *r);
void reach_release(struct reach *r);

#endif
