/*
 * past/lives.h - notices that containers start, stop and run out of memory, and that hosts fall silent. A core.
 */
#ifndef PK_PAST_LIVES_H
#define PK_PAST_LIVES_H

#include "cause/history.h"
#include "graph/graph.h"

struct lives { /* zero at first */
	struct life *all;
	uint64_t revision, round;
};

void lives_release(struct lives *l);
/* Compares the graph with that of the last call, and tells the history what has changed. */
void lives_observe(struct lives *l, const struct graph *g, struct history *h);
/* Finds the party of a container as it was last observed, also if it has gone lately. The result is borrowed until the
 * next lives_observe. `id` may be NULL. */
bool lives_find_party(const struct lives *l, const char *id, struct party *out);

#endif
