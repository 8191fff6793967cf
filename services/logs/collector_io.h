/*
 * logs/collector_io.h - the thread that reads all sources for one receiver, and saves their positions.
 *
 * The collector reads ahead only as far as its window allows. Everything else waits in the files that it was
 * written to, so a receiver that is down costs neither memory nor a second copy on the disk.
 * All functions belong to the loop's thread.
 */
#ifndef PK_LOGS_COLLECTOR_IO_H
#define PK_LOGS_COLLECTOR_IO_H

#include "logs/source_io.h"
#include "net/loop.h"

#define COLLECTOR_WINDOW_BYTES (12u << 20) /* of batches that are made and not yet confirmed */

struct collector;

struct collector_counts {
	uint64_t dropped_lines[DROP_REASONS];
	int64_t waiting_lines; /* that the loop has not taken yet */
	uint64_t position_errors;
};

/* Starts the thread, which copies `in` and borrows what it points to. `on_batches` is called on the loop when there
 * are batches to take. Returns owned, or NULL with err. */
struct collector *collector_new(struct net_loop *loop, const struct intake *in,
				net_call_f *on_batches, void *owner, struct pk_err *err);
/* Saves the confirmed positions, and ends the thread. NULL is allowed. */
void collector_free(struct collector *c);

/* Moves the new batches to the end of `to`. */
void collector_take(struct collector *c, struct batches *to);
/* Takes a batch back after the receiver has confirmed it. Batches must come back in their order. */
void collector_confirm(struct collector *c, struct batch *b);
struct collector_counts collector_counts(struct collector *c);

#endif
