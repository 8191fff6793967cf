/*
 * app/watchers_io.h - the readers that follow a view by WebSocket, in Scope's form or in the page's.
 *
 * A watcher gets its next message only when it has taken the last one, so one that stalls costs one message.
 */
#ifndef PK_APP_WATCHERS_IO_H
#define PK_APP_WATCHERS_IO_H

#include "app/asking_io.h"

#define WATCHERS_MAX       256
#define WATCHERS_BYTES_MAX (128u << 20) /* unsent, of all; above it the longest stall is ended */

struct watchers;

struct watchers *watchers_new(struct hub *h);
void watchers_free(struct watchers *all);
/* Completes the handshake of the asking's request, or refuses it. A graph of the past is sent once. */
void watchers_add(struct watchers *all, struct asking *a, const struct graph *g);
size_t watchers_count(const struct watchers *all);

/* Writes the members of /api/map that stand beside its nodes and links, into the open object. */
void watchers_write_map_head(struct watchers *all, const struct view *v, struct pk_json *out);

#endif
