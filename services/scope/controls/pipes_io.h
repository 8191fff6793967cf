/*
 * controls/pipes_io.h - pipes between a user and a program: terminals, live output and downloads.
 *
 *     user ── WebSocket or download ── pipe ── a probe's WebSocket, or a provider
 *
 * Either end may connect first; bytes wait for the other. A slow end holds the other one up, and nobody else. A pipe
 * belongs to the user whose control made it, and is closed when it has lacked one of its ends for a minute.
 */
#ifndef PK_CONTROLS_PIPES_IO_H
#define PK_CONTROLS_PIPES_IO_H

#include "controls/controls_io.h"

#define PIPES_MAX 512

struct pipes *pipes_new(struct controls *c);
void pipes_free(struct pipes *all);
void pipes_sweep(struct pipes *all); /* call it once a second */
/* Returns whether the pool has room, and the caller has not used up a user's share of it. */
bool pipes_have_room(const struct pipes *all, const struct caller *caller);

/* Returns the pipe that a probe's answer names, which now belongs to the call's user; NULL at the limit. */
struct pipe *pipes_adopt(struct pipes *all, const char *id, const char *probe_id,
			 const struct control_call *call);
void pipes_close_of_probe(struct pipes *all, const char *probe_id);

bool pipes_is_resize(const char *control);
void pipes_resize(struct pipes *all, struct control_call *call); /* takes the call */

/* The handlers of the routes below /api/pipe/{pipe}. */
void pipes_serve_user(struct pipes *all, const struct request *q);
void pipes_serve_probe(struct pipes *all, const struct request *q);
void pipes_serve_check(struct pipes *all, const struct request *q);
void pipes_serve_delete(struct pipes *all, const struct request *q);

/* Takes the request, and answers it with the pipe's `bytes`. If fewer come, the connection is cut off. */
void pipe_download(struct pipe *p, struct net_http_req *r, int64_t bytes);

#endif
