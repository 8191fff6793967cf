/*
 * agent/volumes/pull_io.h - the receiving side of a move: one pass of the copy from another agent.
 *
 * The scheduler posts {address, ticket, last, back}, and repeats that request until the answer's `state` is no longer
 * "running" but "done", "interrupted" (another pass may succeed) or "failed". A pass that nobody asks about is ended.
 *
 * A pass overwrites the volume, so the volume must be empty, or a copy that no task has had. With `back` it
 * must be the original of a move, which no task has had since.
 */
#ifndef PK_AGENT_PULL_IO_H
#define PK_AGENT_PULL_IO_H

#include "agent/volumes/table_io.h"

route_f volume_route_pull;
void volume_pull_end(struct volume *v, const char *reason); /* there need not be a pass */
bool volume_is_unfinished_copy(const struct volume *v);

#endif
