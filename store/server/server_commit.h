/*
 * store/server/server_commit.h - when LMDB gets the next commit, and when we must wait for it.
 *
 *   applied ─► due? ─► begin ─► (written off the loop) ─► end: durable
 *                 ▲                                        └► no room: undone, tried again later
 *                 └── wanted, quiet, much log, much memory
 *
 * While a commit is under way changes go on gathering. When they need all the memory they may have,
 * nothing more is taken until it has ended: that is a wait. It knows the state's store (struct kv) but
 * owns nothing of it; times are monotonic milliseconds.
 */
#ifndef PK_STORE_SERVER_COMMIT_H
#define PK_STORE_SERVER_COMMIT_H

#include "store/server/server.h"
#include "tree/kv.h"
#include "tree/tree.h"

struct commits;

/* Returns owned. cfg is borrowed for its life; what is open now is durable. */
struct commits *commits_new(const struct server_config *cfg, const struct tree_meta *durable);
void commits_free(struct commits *c); /* NULL does nothing */
/* Call this when another state was opened in place of the present one. */
void commits_state_is(struct commits *c, const struct tree_meta *durable);

/* Notes that a log entry of that size was applied. */
void commits_applied(struct commits *c, size_t log_bytes, int64_t now_ms);
/* Notes the size of one set or create. Call it before commits_applied is called for its entry. */
void commits_value_applied(struct commits *c, size_t value_bytes);
/* Asks for a commit as soon as none is under way. */
void commits_want(struct commits *c);
/* Lets a pause in the writes make a commit due, since that is the cheapest moment. */
void commits_tick(struct commits *c, int64_t now_ms);
/* Saves disk space: at most pages_bytes of pages gather, and each change is committed at once. 0
 * restores the configured behaviour. */
void commits_spare(struct commits *c, uint64_t pages_bytes);
/* While disk space is scarce, a commit is due when it changes commit_pages_bytes. */
void commits_confine(struct commits *c, bool confined);

bool commits_are_due(const struct commits *c, const struct kv *kv, int64_t now_ms);
/* Returns true if no commit is under way and the waiting changes use all the memory that they
 * may. */
bool commits_are_late(const struct commits *c, const struct kv *kv, int64_t now_ms);

/* Begins a commit. Returns NULL if there is nothing to write, or not now. The job belongs to the
 * kv, and lasts until commits_end or commits_undo. */
struct kv_job *commits_begin(struct commits *c, struct kv *kv, struct tree *tree, int64_t now_ms);
/* Ends a commit that succeeded. Returns true if the previous commit had found no room. */
bool commits_end(struct commits *c, struct kv *kv, struct kv_job *job, int64_t now_ms);
/* Undoes a commit that found no room. Returns true if the previous commit had found room. */
bool commits_undo(struct commits *c, struct kv *kv, struct kv_job *job, int64_t now_ms);

bool commits_under_way(const struct commits *c);
int64_t commits_running_ms(const struct commits *c, int64_t now_ms); /* 0: none is under way */
bool commits_have_room(const struct commits *c);
const struct tree_meta *commits_durable(const struct commits *c); /* what a restart would find */

/* commits_wait returns whether the server must wait for a commit; call it before taking any work.
 * `step` says what is worth logging about the wait. */
enum commits_wait_step {
	COMMITS_WAIT_AS_BEFORE,
	COMMITS_WAIT_BEGINS,
	COMMITS_WAIT_IS_LONG, /* once in each, with the bytes that wait and the commit's age */
	COMMITS_WAIT_ENDS,    /* with how long it was, and whether it was told as long */
};
struct commits_wait {
	enum commits_wait_step step;
	uint64_t bytes;
	int64_t ms;
	bool was_long;
};
bool commits_wait(struct commits *c, const struct kv *kv, int64_t now_ms, struct commits_wait *out);
int64_t commits_waited_ms(const struct commits *c, int64_t now_ms); /* below 0: there is no wait */
/* Returns the sum, over all waits, of the time by which each exceeded one tick. */
int64_t commits_forgiven_ms(const struct commits *c, int64_t now_ms);

void commits_check(const struct commits *c);

#endif
