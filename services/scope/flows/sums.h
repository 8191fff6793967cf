/*
 * flows/sums.h - the flows of this host, each with its sums over a window that moves.
 *
 * The window has 15 slices and the one that is being filled, so an event counts for at least the
 * window's length, and for at most a fifteenth more.
 */
#ifndef PK_FLOWS_SUMS_H
#define PK_FLOWS_SUMS_H

#include "flowproto/message.h"
#include "flows/owner.h"

/* With more flows than this, new clients from the internet share one flow for each server. */
#define SUMS_FOLD_FROM (FLOWS_MAX / 4)

struct sums;
struct sum;

struct sum_name {
	enum flow_protocol protocol;
	enum flow_role role;
	uint32_t netns;
	struct flow_owner *owner; /* NULL for a forwarder */
	struct flow_route socket, wire;
};

struct sums *sums_new(int64_t window_ms); /* returns owned */
void sums_free(struct sums *s);

/* Moves the window. All later calls count for this time. */
void sums_advance(struct sums *s, int64_t now_ms);

/* Returns the flow with that name, which lives at least until sum_drop. NULL if there are FLOWS_MAX. */
struct sum *sum_get(struct sums *s, const struct sum_name *name);
void sum_drop(struct sum *f);

void sum_open(struct sum *f);
/* With `is_stale`, the connection has been silent for a whole window, and stops counting at once. */
void sum_close(struct sum *f, bool is_stale);
void sum_note_client_port(struct sum *f, uint16_t port);
/* A connect that has waited long counts as a timeout while it waits. Each call with `is_hanging` needs one
 * without it. */
void sum_set_hanging(struct sum *f, bool is_hanging);
/* `was_hanging` says that the total includes this connect already. */
void sum_fail(struct sum *f, enum flow_failure cause, bool was_hanging);
/* Negative bytes correct an earlier call. An `rtt_us` of 0 is no measurement. */
void sum_add(struct sum *f, int64_t sent, int64_t received, uint32_t retransmits, uint32_t rtt_us);

/* Adds what has changed since the last call to the message, and forgets the flows that have ended. */
void sums_write_changes(struct sums *s, struct pk_arena *arena, Flowproto__Update *out);
/* Adds all that sums_write_changes has told so far. */
void sums_write_whole(const struct sums *s, struct pk_arena *arena, Flowproto__Update *out);

size_t sums_count(const struct sums *s);
/* Returns how many references sum_get has given out that were not dropped. */
size_t sums_references(const struct sums *s);

#endif
