/*
 * vips/drain.h - decides which tracked connections to look at after a change, and which leaving instances a
 * node must still report as busy. A core.
 *
 *     the instance leaves the plan's VIPs ─► busy ─► a sweep finds no connection, or the time is up ─► drained
 */
#ifndef PK_VIPS_DRAIN_H
#define PK_VIPS_DRAIN_H

#include "vips/plan.h"

struct vip_route {
	struct endpoint vip, backend;
};

struct drain { /* set timeout_ms, and zero the rest */
	int64_t timeout_ms;
	json_t *deadlines;     /* instance id -> the end of its wait; 0 once it is drained */
	struct pk_buf changed; /* struct endpoint: the VIPs whose flows have yet to be examined */
};

/* The question to the kernel's table of connections, and its answer. Each buffer is an array. */
struct sweep {
	struct pk_buf vips;    /* struct endpoint: the VIPs whose flows are examined */
	struct pk_buf routes;  /* struct vip_route: the present backends of those VIPs */
	struct pk_buf leaving; /* struct endpoint: backends whose connections are looked for */
	json_t *instances;     /* set: the instances that those belong to */
	struct pk_buf
		busy; /* struct endpoint: the answer, those of `leaving` that have a connection */
};

/* One tracked connection. */
struct flow {
	struct endpoint asked, reached; /* where the client sent it, and where it went */
	bool is_unanswered, is_open;    /* for TCP */
};

/* Takes note that the plan `now` has replaced `before`, which may be NULL. `whole` says that the kernel may have
 * been without any rules in between. */
void drain_follow(struct drain *d, const struct plan *before, const struct plan *now, bool whole,
		  int64_t now_ms);
/* Returns owned: an array of the ids of the instances that are busy. */
json_t *drain_busy(const struct drain *d);
void drain_release(struct drain *d);

/* Fills a zeroed sweep. Returns false, and leaves it empty, if there is nothing to look for. */
bool sweep_begin(struct sweep *s, struct drain *d, const struct plan *p);
/* Judges one flow, and returns whether it must be deleted. It uses only the sweep, so any thread may call it. */
bool sweep_judge(struct sweep *s, const struct flow *f);
/* Takes the answer, and releases the sweep. If the sweep has `failed`, instances stay busy until their time is up. */
void sweep_end(struct sweep *s, struct drain *d, const struct plan *p, bool failed, int64_t now_ms);

#endif
